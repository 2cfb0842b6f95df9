// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.edge;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.http.ServerTest;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.Reply;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.springframework.boot.test.web.server.LocalServerPort;

@ServerTest
class EdgeFilterTest {
    @LocalServerPort
    int port;

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
                    GET     | /ping                           | Accept | */*                       | 200
                    GET     | /actuator/health/liveness       | Accept | */*                       | 200
                    GET     | /streams/absent/topics/t/events | Accept | */*                       | 404
                    POST    | /streams/absent/topics/t/events | Origin | https://elsewhere.example | 403
                    POST    | /streams                        | Origin | https://elsewhere.example | 403
                    GET     | /?Action=ListQueues             | Accept | */*                       | 403
                    OPTIONS | /read-links/x                   | Origin | https://elsewhere.example | 200
                    GET     | /streams/a;b/topics/t/events    | Accept | */*                       | 400
                    POST    | /inboxes/x/../../streams        | Accept | */*                       | 400
                    """)
    void everyKindOfRequestGetsTheCommonRulesAlsoWhenItIsRefused(
            String method, String path, String header, String value, int status) {
        Reply reply = new Client("http://127.0.0.1:" + port)
                .send(method, path, "", header, value, "Access-Control-Request-Method", "GET", RequestId.HEADER, "mine")
                .expect(status);

        assertThat(reply.header("X-Content-Type-Options")).isEqualTo("nosniff");
        assertThat(reply.header("Cache-Control")).isEqualTo("no-store");
        assertThat(reply.header(RequestId.HEADER)).isEqualTo("mine");
    }
}

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.RawSocket;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.web.server.LocalServerPort;

/** The URLs that the server hands out begin with the scheme, host and port by which the client has reached the proxy. */
@ServerTest
class ForwardedOriginTest {
    @Autowired
    Client root;

    @LocalServerPort
    int port;

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            # Host           | Proto | X-Forwarded-Host   | Port  | origin
            log.example:8443 | https |                    |       | https://log.example:8443
            log.example:8080 | http  |                    |       | http://log.example:8080
            log.example:80   | https |                    |       | https://log.example:80
            log.example:443  | https |                    |       | https://log.example
            log.example      | https |                    |       | https://log.example
            log.example:8080 |       |                    |       | http://log.example:8080
            [::1]:8443       | https |                    |       | https://[::1]:8443
            [::1]            | https |                    |       | https://[::1]
            the_log:8443     | https |                    |       | https://the_log:8443
            inner:3000       | https | log.example:8443   |       | https://log.example:8443
            inner:3000       | https | [2001:db8::7]:8443 |       | https://[2001:db8::7]:8443
            inner:3000       |       | log.example:8080   |       | http://log.example:8080
            inner:3000       | https | log.example        |       | https://log.example
            inner:3000       |       | log.example        |       | http://log.example
            LOG.example:8443 | https | log.example        |       | https://log.example:8443
            inner:3000       | https | log.example        | 8443  | https://log.example:8443
            log.example      | https |                    | 8443  | https://log.example:8443
            log.example:8443 | https |                    | 443   | https://log.example:8443
            log.example      | https |                    | 99999 | https://log.example
            log.example      | https |                    | 0     | https://log.example
            log.example      | https |                    | ssl   | https://log.example
            """)
    void aTrustedProxySaysWhereTheClientCameIn(
            String host, String proto, String forwardedHost, String forwardedPort, String origin) {
        String headers = line("Host", host)
                + line("X-Forwarded-Proto", proto)
                + line("X-Forwarded-Host", forwardedHost)
                + line("X-Forwarded-Port", forwardedPort);
        assertThat(readLink(ServerTest.TRUSTED_PROXY, headers)).startsWith(origin + "/read-links/");
    }

    @Test
    void nobodyElseDoes() {
        String headers = line("Host", "inner:3000")
                + line("X-Forwarded-Proto", "https")
                + line("X-Forwarded-Host", "log.example:8443")
                + line("X-Forwarded-Port", "8443");
        assertThat(readLink("127.0.0.1", headers)).startsWith("http://inner:3000/read-links/");
    }

    private static String line(String name, String value) {
        return value == null ? "" : name + ": " + value + "\r\n";
    }

    private String readLink(String from, String headers) {
        if (root.get("/streams/forwarded").status() == 404) {
            root.createStream("forwarded");
            root.createTopic("forwarded", "origin", 1, "replicated");
        }
        try (var socket = new RawSocket(port, from, 0)) {
            return socket.send("POST /streams/forwarded/topics/origin/read-links HTTP/1.1\r\n" + headers
                            + RawSocket.ROOT + "\r\nContent-Length: 0\r\n\r\n")
                    .read()
                    .expect(200)
                    .text("/url");
        }
    }
}

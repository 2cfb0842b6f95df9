// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.edge;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.http.ServerTest;
import java.util.stream.Stream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.context.ApplicationContext;
import org.springframework.mock.web.MockHttpServletRequest;
import org.springframework.web.bind.annotation.RestController;

@ServerTest
class CatalogUseTest {
    @Autowired
    ApplicationContext beans;

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            NONE      | GET     | /ping / /actuator/health/liveness
            NONE      | OPTIONS | /streams
            IN_OUTAGE | GET     | /actuator /actuator/prometheus /metrics /stats /stats/history /attention /durability /archive /users/me
            IN_OUTAGE | HEAD    | /cluster/status /cluster/metadata /cluster/partitions /cluster/zookeeper /bookies /bookies/b:1/decommission-check
            IN_OUTAGE | POST    | /users/login /personal-access-tokens/login /snapshot
            READ      | GET     | /streams /users/0 /streams/s/topics/t/durability /absent
            READ      | POST    | /identities/explain /streams/s/topics/t/partitions/0/flush /streams/s/topics/t/read-links
            READ      | PUT     | /streams/s/topics/t/consumer-offsets
            READ      | DELETE  | /streams/s/topics/t/consumer-offsets/1
            CHANGE    | POST    | /streams /users/refresh-token /absent
            CHANGE    | DELETE  | /users/me /bookies/b:1 /streams/s/topics/consumer-offsets
            """)
    void eachRouteUsesTheCatalogAsItDeclares(CatalogUse use, String method, String paths) {
        var routes = new CatalogUse.Routes(
                Stream.of(beans.getBeanNamesForAnnotation(RestController.class)).map(beans::getType));

        assertThat(paths.split(" "))
                .allSatisfy(path -> assertThat(routes.of(new MockHttpServletRequest(method, path)))
                        .isEqualTo(use));
    }
}

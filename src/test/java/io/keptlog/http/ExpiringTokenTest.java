// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.system.harness.Client;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;

@ServerTest
class ExpiringTokenTest {
    @Autowired
    Client root;

    @Test
    @Tag("long")
    void aTokenThatWasMadeByHandIsAnnouncedInItsLastWeek() {
        String ending = create(6);
        String lasting = create(8);
        try {
            assertThat(findings()).contains(ending + " expires at").doesNotContain(lasting);
            Awaitility.await()
                    .atMost(Duration.ofMinutes(1))
                    .untilAsserted(
                            () -> assertThat(root.get("/actuator/prometheus").text())
                                    .containsPattern("keptlog_attention\\{.*reason=\"credential_expires\"")
                                    .containsPattern("keptlog_expiry_seconds\\{kind=\"credential\"} -?\\d"));
        } finally {
            Stream.of(ending, lasting)
                    .forEach(name ->
                            root.delete("/personal-access-tokens/" + name).expect(204));
        }
        assertThat(findings()).doesNotContain(ending);
    }

    private String create(int days) {
        String name = Client.freshName("token") + "-" + days + "d";
        root.post("/personal-access-tokens", "{'name': '%s', 'expiry': %d}", name, TimeUnit.DAYS.toMicros(days))
                .expect(200);
        return name;
    }

    private String findings() {
        return root.get("/attention").expect(200).at("/findings").toString();
    }
}

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.client;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.client.internal.Answer;
import io.keptlog.client.internal.Request;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class CommandAuthenticatorTest {
    private static final Answer BUSY_WITH_LOGINS = busy("application/json", "{\"field\":\"password\"}");

    private static Answer busy(String type, String body) {
        return new Answer(503, Map.of("Content-Type", List.of(type)), body.getBytes(UTF_8));
    }

    private static int statusAfter(Answer first, Duration timeout) throws Exception {
        var answers = List.of(first, new Answer(201, Map.of(), new byte[0])).iterator();
        return new CommandAuthenticator(() -> new Credentials("Basic YTpi", "", true))
                .send(Request.of("POST", "/streams", timeout), (request, header) -> answers.next())
                .status();
    }

    @Test
    void aCommandWaitsForItsTurnToLogInUntilItsTimeout() throws Exception {
        assertThat(statusAfter(BUSY_WITH_LOGINS, Duration.ofMinutes(1))).isEqualTo(201);
        assertThat(statusAfter(BUSY_WITH_LOGINS, Duration.ZERO)).isEqualTo(503);
    }

    @Test
    void aRequestThatMayHaveHadAnEffectIsNotRepeated() throws Exception {
        assertThat(statusAfter(busy("application/json", "{\"field\":null}"), Duration.ofMinutes(1)))
                .isEqualTo(503);
        assertThat(statusAfter(busy("text/html", "<h1>Busy</h1>"), Duration.ofMinutes(1)))
                .isEqualTo(503);
    }
}

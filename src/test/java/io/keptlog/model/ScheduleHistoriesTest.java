// SPDX-License-Identifier: Apache-2.0
package io.keptlog.model;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.model.server.Server;
import java.time.Duration;
import java.util.Map;
import org.junit.jupiter.api.Test;
import tools.jackson.databind.JsonNode;

/** What a schedule knows after a restore from the archive. */
class ScheduleHistoriesTest extends WrittenHistory {
    @Override
    boolean archives() {
        return true;
    }

    private JsonNode restoreAfterTwoDays(String expiry) {
        Topic topic = topic("t0", "message_expiry", expiry);
        String path = topic.path + "/schedules/daily";
        model.api
                .http("PUT", path, Map.of("cron", "@daily", "payload", "report"))
                .insist();
        model.node().end(Server.Ending.STOP);
        model.node().machine.setClockBy(Duration.ofHours(50));
        model.node().start();
        idle("3h");
        assertThat(model.api.get(path).path("missed").asLong()).isOne();
        Disturbances.restore(model);
        idle("10s");
        JsonNode restored = model.api.get(path);
        idle("1d");
        assertThat(model.api.get(path).at("/last_job/offset").asLong())
                .as("the second job is that of the next day")
                .isOne();
        Topics.delete(topic);
        return restored;
    }

    @Test
    void theLastTimeAndTheCountComeBackWithTheirJob() {
        JsonNode restored = restoreAfterTwoDays("30d");
        assertThat(restored.path("missed").asLong()).isOne();
        assertThat(restored.at("/last_job/scheduled_for").asString()).isEqualTo("2027-01-03T00:00:00Z");
    }

    @Test
    void aJobThatRetentionHasDeletedNeitherRunsAgainNorCountsAsMissed() {
        JsonNode restored = restoreAfterTwoDays("60s");
        assertThat(restored.path("last_job").isNull()).isTrue();
        assertThat(restored.path("missed").asLong()).isZero();
    }
}

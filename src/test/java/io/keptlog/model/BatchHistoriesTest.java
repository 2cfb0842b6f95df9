// SPDX-License-Identifier: Apache-2.0
package io.keptlog.model;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Comparator;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** A last job that waits for longer than its topic's retention still learns how its batch has ended. */
class BatchHistoriesTest extends WrittenHistory {
    private List<String> states(Group group, int count) {
        step("lookup");
        return model.api
                .http(
                        "POST",
                        group.path + "/jobs/lookup",
                        Map.of("jobs", List.of(Map.of("partition_id", 0, "offset", 0, "count", count))))
                .insist()
                .at("/jobs")
                .valueStream()
                .sorted(Comparator.comparingInt(job -> job.path("index").asInt()))
                .map(job -> job.path("state").asString("error") + (job.has("time") ? "" : " without message"))
                .toList();
    }

    @Test
    void theEndsOfABatchOutlastRetentionARestartAndAReset() {
        Topic topic = topic("t0", "message_expiry", "1h");
        Group group = group(topic, "g0", "max_deliveries", "1");
        step("batch");
        Batches.send(List.of(
                Sends.create(topic, "a", 0, false),
                Sends.create(topic, "b", 0, false),
                Sends.create(topic, "c", Swarm.LONGEST_SECONDS, false),
                Sends.create(topic, "d", 0, false)));
        Workers.poll(group, 1).acknowledge();
        failAll(group);
        decide(group, "skip");
        idle("1d");
        model.server.restart();
        List<String> expected = List.of("done without message", "skipped without message", "scheduled", "held");
        assertThat(states(group, 4)).isEqualTo(expected);
        assertThat(show(group).required("attention")).isEmpty();

        // The reset has a cause only in this job, but it also begins the carried jobs again.
        send(topic);
        work(group);
        Resets.back(group, 0);
        assertThat(states(group, 4)).isEqualTo(expected);
        assertThat(model.api.get(group.path + "/jobs/0/3").path("batch"))
                .hasToString("{\"from_offset\":0,\"total\":3,\"done\":1,\"failed\":1,\"open\":1}");
    }
}

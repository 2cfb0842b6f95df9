// SPDX-License-Identifier: Apache-2.0
package io.keptlog.model;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.model.server.Thresholds;
import io.keptlog.system.harness.Reply;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** A decision with a bound touches no job that its dry run has not counted. */
class BoundHistoriesTest extends WrittenHistory {
    private Reply post(Group group, String action, Map<String, ?> body) {
        step(action);
        return model.api.http("POST", group.path + "/jobs/" + action, body).insist();
    }

    @Test
    void aJobThatBecomesReadyBetweenMoreCountedJobsThanTheBoundListsStillRuns() {
        Topic topic = topic("t0");
        Group group = group(topic, "g0", "order", "none");
        List<Message> sent = IntStream.range(0, 9)
                .mapToObj(i -> send(topic, "a", i % 2 * 3_600))
                .toList();
        Thresholds.shrinkTo(2);
        Reply counted = post(group, "skip", Map.of("state", "ready", "dry_run", true));
        Thresholds.shrinkTo(1_000);
        post(group, "retry", Map.of("jobs", List.of(Map.of("partition_id", 0, "offset", 5))));
        group.job(sent.get(5)).mayBeRetried();

        post(group, "skip", Map.of("state", "ready", "bound", counted.text("/bound")));
        IntStream.of(0, 2, 4, 6, 8).forEach(i -> Cancellations.mayBeSkipped(group.job(sent.get(i))));

        assertThat(work(group)).containsExactlyInAnyOrder(sent.get(4), sent.get(5), sent.get(6));
    }
}

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.model;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Map;
import org.junit.jupiter.api.Test;

/** What a server still knows after it was restored from its archive. */
class RestoreHistoriesTest extends WrittenHistory {
    @Override
    boolean archives() {
        return true;
    }

    @Test
    void aCarriedJobThatARepairHasTakenRunsOrIsCountedAfterARestore() {
        Topic topic = topic("t0", "message_expiry", "60s");
        Message later = send(topic, "a", 3_600);
        idle("10m");
        assertThat(topic.read()).isEmpty();
        Group group = group(topic, "g", "order", "none");
        damage(later, true);
        idle("10m");

        Disturbances.restore(model);
        Disturbances.resolveReports(model);
        idle("1h");

        assertThat(work(group).size() + count(group, "lost")).isOne();
    }

    @Test
    void aLetterThatARepairHasCutOutOfItsQueueIsStillDeadAfterARestore() {
        Group queue = queue("t0");
        Topics.set(queue.topic, Map.of("message_expiry", "60s"));
        Group source = queue("t1");
        redrive(source, queue);
        Message job = send(source.topic);
        failAll(source);
        damage(queue.topic.identify(job.payload), true);
        assertThat(count(source, "dead")).isOne();
        Message next = send(queue.topic);
        assertThat(work(queue)).containsExactly(next);
        idle("10m");
        assertThat(queue.topic.read()).isEmpty();

        Disturbances.restore(model);
        Disturbances.resolveReports(model);

        decide(source, "retry");
        assertThat(work(source)).containsExactly(job);
    }
}

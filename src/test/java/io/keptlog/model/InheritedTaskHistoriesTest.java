// SPDX-License-Identifier: Apache-2.0
package io.keptlog.model;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;

/** The jobs with names, expiries and batches that release 0.9.0 has stored in the middle of their lives. */
class InheritedTaskHistoriesTest extends WrittenHistory {
    @Override
    EarlierRelease release() {
        return EarlierRelease.of("143b8f3", "first-tasks");
    }

    @Test
    void aRetryingJobThatWasReplacedGetsNoFurtherTry() {
        idle("13h");

        List<Message> ran = work(model.topics.get("replace").groups.getFirst());

        // These are the three snoozed jobs, which nothing replaces, and the one that was ready.
        assertThat(ran.stream().map(message -> message.payload))
                .contains("{\"price\":22}", "{\"price\":27}", "{\"price\":32}", "{\"price\":39}")
                .doesNotContain("{\"price\":20}", "{\"price\":25}", "{\"price\":30}");
    }

    /** The end of the history checks that the scheduled jobs run too. */
    @Test
    void retryingAndSnoozedJobsRunAgain() {
        idle("13h");
        for (String name : List.of("unique", "expiring", "summed")) {
            Group group = model.topics.get(name).groups.getFirst();
            List<Message> due = group.jobs()
                    .filter(job -> job.isOwed() && !job.message.mayHaveTime)
                    .map(job -> job.message)
                    .toList();

            Set<Message> ran = Set.copyOf(work(group));

            assertThat(due).isNotEmpty();
            assertThat(due.stream().filter(message -> !ran.contains(message)).map(message -> message.payload))
                    .as("the dead letter")
                    .hasSize(name.equals("expiring") ? 1 : 0);
        }
    }
}

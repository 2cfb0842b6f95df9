// SPDX-License-Identifier: Apache-2.0
package io.keptlog.model;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.junit.jupiter.api.Test;

/** Events that release 0.4.0 has scheduled 300 days ahead. */
class InheritedScheduleHistoriesTest extends WrittenHistory {
    @Override
    EarlierRelease release() {
        return EarlierRelease.of("4ff4f29", "first");
    }

    @Test
    void aNewGroupGetsThemAtTheirTimeAfterAReset() {
        Group group = group(model.topics.get("parked"), "new", "order", "none");
        Resets.back(group, 0);
        List<Message> scheduled =
                group.topic.messages().filter(message -> message.mayHaveTime).toList();

        assertThat(Checks.ready(group, null)).noneMatch(job -> scheduled.contains(job.message));
        assertThat(work(group)).doesNotContainAnyElementsOf(scheduled);
        idle("301d");
        assertThat(work(group)).containsExactlyInAnyOrderElementsOf(scheduled);
    }
}

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.model;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.model.server.Server.Ending;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;

/** What a group is owed after its creation, after resets, and when the clock or its options change. */
class StartHistoriesTest extends WrittenHistory {
    @Test
    void aSecondResetThatDropsKeepScheduledLeavesAQueueItsScheduledMessage() {
        Group queue = queue("t0");
        Message later = send(queue.topic, null, 900);
        Decisions.skipBacklog(queue);
        idle("10s");
        Resets.back(queue, model.now() - 1_000);

        idle("1000s");
        assertThat(work(queue)).containsExactly(later);
    }

    @Test
    void aResetDoesNotReviveTheSkippedBacklog() {
        Group queue = queue("t0");
        send(queue.topic, null, 0);
        Message later = send(queue.topic, null, 900);
        idle("10s");
        Decisions.skipBacklog(queue);
        Resets.back(queue, model.now() - 1_000);

        idle("1000s");
        assertThat(work(queue)).containsExactly(later);
    }

    @Test
    void settingTheStartToNowAgainDiscardsNothing() {
        Group group = group(topic("t0"), "g", "start", "now");
        List<Message> sent = List.of(send(group.topic), send(group.topic), send(group.topic));

        set(group, "start", "now");

        assertThat(work(group)).isEqualTo(sent);
    }

    @Test
    void aClockThatGoesBackChangesNothingAboutWhatAGroupIsOwed() {
        Topic topic = topic("t0");
        Group early = group(topic, "early", "start", "now");
        Disturbances.setClockBack(model, Duration.ofHours(1));
        Message first = send(topic);
        Disturbances.setClockBack(model, Duration.ofHours(1));
        Group late = group(topic, "late", "start", "now");
        Message second = send(topic);

        assertThat(work(early)).containsExactly(first, second);
        assertThat(work(late)).containsExactly(second);
    }

    @Test
    void aQueueKeepsItsNewDelayWhenTheClockIsSetBack() {
        Group queue = queue("t0");
        Queues.delay(queue, 900);
        Disturbances.setClockBack(model, Duration.ofHours(1));
        Message message = send(queue.topic);

        idle("14m");
        assertThat(work(queue)).isEmpty();
        idle("2m");
        assertThat(work(queue)).containsExactly(message);
    }

    @Test
    void aLeaseHoldsWhenTheClockIsSetBackWhileTheServerIsDown() {
        Group queue = queue("t0");
        set(queue, "lease", "1h");
        Message first = send(queue.topic);
        Workers.poll(queue, 1).retryIn(900);
        Message second = send(queue.topic, null, 5);
        assertThat(work(queue)).isEmpty();
        idle("6s");
        assertThat(work(queue)).containsExactly(second);

        model.node().end(Ending.KILL);
        Disturbances.setClockBack(model, Duration.ofDays(2));
        model.node().start();

        assertThat(work(queue)).isEmpty();
        idle("15m");
        assertThat(work(queue)).containsExactly(first);
    }

    @Test
    void aNewGroupIsNotOwedAnEventThatExpiredBeforeTheClockWasSetBack() {
        Topic topic = topic("t0", "message_expiry", "60s");
        send(topic, null, 1);
        idle("1h");
        Disturbances.setClockBack(model, Duration.ofDays(2));

        assertThat(work(group(topic, "g", "order", "none"))).isEmpty();
    }
}

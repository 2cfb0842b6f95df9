// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.client.Outcome.Kind;
import io.keptlog.client.internal.TaskRules;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import org.junit.jupiter.api.Test;

class TriesTest {
    private static final Duration SECOND = Duration.ofSeconds(1);
    private static final Duration MINUTE = Duration.ofMinutes(1);
    private static final Outcome FAILURE = Outcome.of(Kind.RETRY, "away");

    private static Tries tries(int own, boolean hasOnDead, int count, int queueLimit) {
        var rules = new TaskRules(true, MINUTE, own, hasOnDead, SECOND, MINUTE, null, failure -> true);
        return new Tries(rules, count, queueLimit, false, "");
    }

    @Test
    void aHookKeepsOneOfTheQueuesDeliveries() {
        assertThat(tries(0, true, 1, 5).limit()).isEqualTo(4);
        assertThat(tries(9, true, 1, 5).limit()).isEqualTo(4);
        assertThat(tries(3, false, 1, 5).limit()).isEqualTo(3);
        assertThat(tries(0, true, 1, 1).limit()).isOne();
    }

    @Test
    void onlyTheWorkerEndsAJobAtItsTasksOwnLimit() {
        assertThat(tries(0, false, 5, 5).afterFailure(FAILURE).kind()).isEqualTo(Kind.RETRY);
        assertThat(tries(3, false, 3, 5).afterFailure(FAILURE).kind()).isEqualTo(Kind.REJECT);
        assertThat(tries(3, true, 3, 5).afterFailure(FAILURE).onDead()).isTrue();
        assertThat(tries(3, true, 4, 5).isSpent()).isTrue();
        assertThat(tries(3, true, 4, 5).afterFailure(FAILURE).onDead()).isFalse();
    }

    @Test
    void aTasksBackOffDoublesUpToTheQueuesLimit() {
        assertThat(tries(0, false, 3, 9_000).afterFailure(FAILURE).delay())
                .isBetween(SECOND.multipliedBy(4), SECOND.multipliedBy(5));
        assertThat(tries(0, false, 5_000, 9_000).afterFailure(FAILURE).delay())
                .isBetween(MINUTE, MINUTE.plusSeconds(12));
    }

    @Test
    void theTriesOfAnUnknownEventCountOnceItHasBeenDueForAnHour() {
        Instant longAgo = Instant.now().minus(Duration.ofHours(2));
        var unknown = new UnknownEventException("No task.");

        assertThat(Outcome.failed(event(longAgo, longAgo), unknown).kind()).isEqualTo(Kind.RETRY);
        assertThat(Outcome.failed(event(longAgo, Instant.now()), unknown).kind())
                .isEqualTo(Kind.UNSTARTED);
        assertThat(Outcome.failed(event(Instant.now(), longAgo), unknown).kind())
                .isEqualTo(Kind.UNSTARTED);
    }

    private static Event event(Instant sent, Instant deliverAt) {
        var attributes = new Event.Attributes(null, null, List.of(), deliverAt);
        return new Event(new RecordDecoder.Run(0, sent, 1), 0, 0, 0, new byte[0], attributes);
    }
}

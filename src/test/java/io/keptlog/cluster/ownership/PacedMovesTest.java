// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.ownership;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.domain.Deadline;
import java.util.ArrayDeque;
import java.util.Queue;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(30)
class PacedMovesTest {
    private final Deadline never = Deadline.inMillis(600_000);
    private final Queue<Runnable> running = new ArrayDeque<>();
    private final PacedMoves moves = new PacedMoves(running::add);

    private void start(int count) {
        for (int i = 0; i < count; i++) {
            moves.start(() -> {});
        }
    }

    @Test
    void aMoveStartsAtOnceWhileFewAreRunning() {
        start(PacedMoves.FEW);
        running.remove().run();

        assertThat(moves.awaitTurn(never, never)).isTrue();
    }

    @Test
    void besideAFewSlowMovesTheNextOneStartsWhenItIsDue() {
        start(PacedMoves.FEW);
        var due = Deadline.inMillis(50);

        assertThat(moves.awaitTurn(due, never)).isTrue();
        assertThat(due.passed()).isTrue();
    }

    @Test
    void aMoveThatIsDueWaitsWhileTooManyAreRunning() {
        start(PacedMoves.MOST);

        assertThat(moves.awaitTurn(Deadline.inMillis(0), Deadline.inMillis(50))).isFalse();
    }

    @Test
    void theWaitForAllEndsWithTheLastMove() {
        start(2);
        running.remove().run();
        assertThat(moves.awaitAll(Deadline.inMillis(10))).isFalse();

        running.remove().run();
        assertThat(moves.awaitAll(never)).isTrue();
        assertThat(moves.durations().getCount()).isEqualTo(2);
    }
}

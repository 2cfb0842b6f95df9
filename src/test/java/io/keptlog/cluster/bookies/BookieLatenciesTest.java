// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.bookies;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.concurrent.TimeUnit;
import org.apache.bookkeeper.client.BookKeeperClientStats;
import org.junit.jupiter.api.Test;

class BookieLatenciesTest {
    private long nowMillis;
    private final BookieLatencies latencies =
            new BookieLatencies(Duration.ofSeconds(3), () -> TimeUnit.MILLISECONDS.toNanos(nowMillis));

    private void answer(String bookie, long afterMillis) {
        latencies
                .scopeLabel(BookKeeperClientStats.BOOKIE_LABEL, bookie)
                .getOpStatsLogger(BookKeeperClientStats.CHANNEL_ADD_OP)
                .registerSuccessfulEvent(afterMillis, TimeUnit.MILLISECONDS);
    }

    private void answerForThreeSeconds(long millisOfA, long millisOfB) {
        for (int i = 0; i < 3; i++) {
            nowMillis += 1_000;
            answer("a", millisOfA);
            answer("b", millisOfB);
        }
    }

    @Test
    void aBookieThatStaysSlowAloneIsNamedOnce() {
        answerForThreeSeconds(1_500, 5);

        assertThat(latencies.takeSlow()).contains("a");
        assertThat(latencies.takeSlow()).isEmpty();
    }

    @Test
    void oneStallDoesNotMakeABookieSlow() {
        answerForThreeSeconds(5, 5);
        nowMillis += 2_500;
        answer("a", 2_500);
        answer("a", 2_400);

        assertThat(latencies.takeSlow()).isEmpty();
    }

    @Test
    void noBookieIsNamedWhileOthersAreSlowToo() {
        answerForThreeSeconds(1_500, 600);

        assertThat(latencies.takeSlow()).isEmpty();
    }

    @Test
    void aBookieThatWasSlowLongAgoHidesNoOther() {
        answer("c", 2_000);
        nowMillis += 60_000;
        answerForThreeSeconds(1_500, 5);

        assertThat(latencies.takeSlow()).contains("a");
    }
}

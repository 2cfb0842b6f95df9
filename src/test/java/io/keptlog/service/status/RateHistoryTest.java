// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.status;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.service.status.JobTotals.Gain;
import io.keptlog.service.status.RateHistory.Group;
import io.keptlog.service.status.RateHistory.Sums;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import tools.jackson.databind.json.JsonMapper;

class RateHistoryTest {
    private static final Group A = new Group(0, 0, 0, 1);
    private static final Group B = new Group(0, 0, 1, 1);
    private static final Group C = new Group(0, 0, 2, 1);
    private static final long START = 1_000_000;
    private static final long HOUR = 3_600_000;

    private final RateHistory history = new RateHistory(START, 2);

    @Test
    void aGainIsSpreadOverTheIntervalsSinceThePreviousRound() {
        history.add(Map.of(A, new Gain(5, 0)), START + 5_000);
        history.add(Map.of(A, new Gain(20, 1), B, new Gain(4, 0)), START + 25_000);

        assertThat(history.sum(List.of(A))).isEqualTo(new Sums(100, List.of(10L, 10L, 5L), List.of(0L, 1L, 0L)));
        assertThat(history.sum(List.of(A, B, C)).done()).containsExactly(11L, 12L, 6L);
    }

    @Test
    void countsEndAfterAnHour() {
        history.add(Map.of(A, new Gain(7, 0), B, new Gain(7, 0)), START + 1);
        history.add(Map.of(), START + HOUR / 2);
        history.add(Map.of(A, new Gain(2, 0)), START + HOUR / 2 + 1);
        history.add(Map.of(), START + HOUR - 1);
        assertThat(done(A, B)).isEqualTo(16);

        history.add(Map.of(), START + HOUR);
        assertThat(done(A, B)).isEqualTo(2);
        history.add(Map.of(A, new Gain(1, 0)), START + HOUR + 1);
        assertThat(done(A, B)).isEqualTo(3);
        assertThat(history.sum(List.of(A)).done()).hasSize(RateHistory.INTERVALS);
    }

    @Test
    void theGroupThatWasIdleForLongestMakesRoom() {
        for (Group group : List.of(A, B, A, C)) {
            history.add(Map.of(group, new Gain(1, 0)), START);
        }
        assertThat(List.of(done(A), done(B), done(C))).containsExactly(2L, 0L, 1L);
    }

    @Test
    void aClockThatIsSetBackBeginsANewHistory() {
        history.add(Map.of(A, new Gain(9, 0)), START + 1);
        history.add(Map.of(A, new Gain(2, 0)), START - 50_000);

        assertThat(history.sum(List.of(A))).isEqualTo(new Sums(95, List.of(2L), List.of(0L)));
    }

    @Test
    void theCountsOfBrokersAreAddedByTheirTimes() {
        JsonMapper json = JsonMapper.shared();
        Sums sent =
                json.readValue(json.writeValueAsString(new Sums(100, List.of(1L, 2L), List.of(0L, 1L))), Sums.class);

        assertThat(GroupRates.total(List.of(sent, new Sums(101, List.of(10L, 20L), List.of(3L, 0L))), true))
                .isEqualTo(new GroupRates.Rates(
                        List.of(1_010L, 1_020L, 1_030L), List.of(1L, 12L, 20L), List.of(0L, 4L, 0L), 1_010, true));
    }

    private long done(Group... groups) {
        return history.sum(List.of(groups)).done().stream()
                .mapToLong(Long::longValue)
                .sum();
    }
}

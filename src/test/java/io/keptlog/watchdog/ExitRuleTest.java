// SPDX-License-Identifier: Apache-2.0
package io.keptlog.watchdog;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.domain.Stall;
import io.keptlog.domain.Stall.Cause;
import io.keptlog.watchdog.StallFinder.Found;
import java.util.List;
import java.util.OptionalInt;
import java.util.function.IntFunction;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class ExitRuleTest {
    private static Found found(Cause cause, boolean essential, boolean slow) {
        return new Found(List.of(new Stall("loop", cause, 10, essential, "")), slow);
    }

    private static OptionalInt roundOfExit(IntFunction<Found> rounds, boolean onTime, int turn) {
        var rule = new ExitRule();
        return IntStream.range(0, 1_000)
                .filter(i -> rule.round(rounds.apply(i), onTime, turn).isPresent())
                .findFirst();
    }

    @Test
    void nodesExitOneAfterAnother() {
        assertThat(IntStream.range(0, 3)
                        .map(turn -> roundOfExit(i -> found(Cause.BLOCKED, true, false), true, turn)
                                .orElseThrow()))
                .containsExactly(20, 30, 40);
    }

    @Test
    void aSlowServerNeverExits() {
        for (Cause cause : List.of(Cause.DISK, Cause.LOG, Cause.BUSY)) {
            assertThat(roundOfExit(i -> found(cause, true, false), true, 0))
                    .as(cause.name())
                    .isEmpty();
        }
        assertThat(roundOfExit(i -> found(Cause.BLOCKED, false, false), true, 0))
                .as("not essential")
                .isEmpty();
        assertThat(roundOfExit(i -> found(Cause.BLOCKED, true, false), false, 0))
                .as("late")
                .isEmpty();
        assertThat(roundOfExit(i -> found(i % 15 == 0 ? Cause.BUSY : Cause.BLOCKED, true, false), true, 0))
                .as("some progress")
                .isEmpty();
    }

    @Test
    void aThreadGetsItsTimeAfterADiskHasThawed() {
        assertThat(roundOfExit(i -> found(Cause.BLOCKED, true, i < 500), true, 0))
                .hasValue(520);
    }
}

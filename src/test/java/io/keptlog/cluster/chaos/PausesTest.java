// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.chaos;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** The judge of pauses, on made-up histories. */
class PausesTest {
    private long seconds = 1_000;
    private final Pauses pauses = new Pauses(1, () -> TimeUnit.SECONDS.toNanos(seconds));

    /** Only slot 0 pauses. */
    private void pass(int count) {
        for (int i = 0; i < count; i++) {
            seconds++;
            IntStream.range(1, ChaosPlan.SLOTS).forEach(pauses::acknowledged);
        }
    }

    @Test
    void aLongPauseIsAcceptedAndExplainedWhileFaultsOverlap() {
        pauses.disturbed("bookie-1", "KILL");
        pauses.disturbed("bookie-2", "CUT");
        pass(40);
        pauses.back("bookie-1");
        pass(6);
        pauses.back("bookie-2");
        pass(10);
        pauses.disturbed("broker-1", "FREEZE");
        pass(5);
        pauses.back("broker-1");
        pass(15);
        pauses.acknowledged(0);

        assertThat(pauses.violations()).isEmpty();
        assertThat(pauses.toString())
                .contains(
                        "slot 0 paused for 76.0 s",
                        "everything was back for at most 15.0 s",
                        "a new ledger for at most 16.0 s",
                        "CUT bookie-2 from 0.0 s to 46.0 s");
    }

    @Test
    void aPauseThatOutlastsItsFaultIsAViolationWhetherOrNotItEnds() {
        pauses.disturbed("bookie-1", "CUT");
        pass(5);
        pauses.back("bookie-1");
        pauses.failed(0, "504 produce_timeout");
        pass(16);
        assertThat(pauses.violations()).singleElement().asString().contains("CUT bookie-1", "504 produce_timeout");

        pauses.acknowledged(0);
        assertThat(pauses.violations()).hasSize(1);
    }
}

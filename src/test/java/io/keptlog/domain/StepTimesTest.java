// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;

class StepTimesTest {
    @Test
    void theStepsAddUpToTheWhole() {
        var nanos = new AtomicLong();
        var steps = new StepTimes(() -> nanos.addAndGet(1_600_000));

        steps.ended("first");
        steps.ended("second");

        assertThat(steps).hasToString("first_ms=1 second_ms=2");
        assertThat(steps.totalMillis()).isEqualTo(3);
    }
}

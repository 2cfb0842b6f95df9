// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims.steps;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.claims.steps.ClaimMemory.Owner;
import org.junit.jupiter.api.Test;

class ClaimMemoryTest {
    private static final Owner LARGE = new Owner(0, 0, 0);
    private static final Owner ALSO_LARGE = new Owner(0, 1, 0);
    private static final Owner SMALL = new Owner(0, 0, 1);

    private final ClaimMemory memory = new ClaimMemory(1_000_000);

    @Test
    void theLargestGroupsStopGrowingAndThenGiveUpWhileASmallOneGoesOn() {
        memory.charge(LARGE, 0, 450_000);
        memory.charge(ALSO_LARGE, 0, 350_000);
        assertThat(memory.isShortFor(LARGE)).isTrue();
        assertThat(memory.isShortFor(ALSO_LARGE)).isTrue();
        assertThat(memory.mustEvict(LARGE)).isFalse();
        assertThat(memory.hasRoomForAGroup(SMALL)).isTrue();

        memory.charge(SMALL, 0, 120_000);
        assertThat(memory.isShortFor(SMALL)).isFalse();
        assertThat(memory.mustEvict(SMALL)).isFalse();
        assertThat(memory.mustEvict(LARGE)).isTrue();
        assertThat(memory.largest(SMALL).getKey()).isEqualTo(LARGE);
    }

    @Test
    void oneTopicCannotFillItWithGroups() {
        for (int group = 0; memory.hasRoomForAGroup(new Owner(0, 0, group)); group++) {
            memory.charge(new Owner(0, 0, group), 0, ClaimMemory.GROUP_BYTES);
        }
        assertThat(memory.hasRoomForAGroup(ALSO_LARGE)).isTrue();
    }
}

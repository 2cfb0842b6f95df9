// SPDX-License-Identifier: Apache-2.0
package io.keptlog.model;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.model.server.Thresholds;
import org.junit.jupiter.api.Test;

/** The server really has the smaller thresholds that a history asks for. */
class ThresholdsTest extends WrittenHistory {
    @Test
    void aGroupWithItsLimitOfOpenClaimsHandsOutMoreOnceOneHasEnded() {
        Thresholds.shrinkTo(2);
        Group group = group(topic("t0"), "g", "order", "none");
        int limit = Thresholds.of(10_000);
        for (int i = 0; i <= limit; i++) {
            send(group.topic);
        }
        Delivery first = Workers.poll(group, 1);
        for (int i = 1; i < limit; i++) {
            assertThat(Workers.poll(group, 1)).isNotNull();
        }
        assertThat(Workers.poll(group, 1)).isNull();

        first.acknowledge();
        assertThat(Workers.poll(group, 1)).isNotNull();
    }
}

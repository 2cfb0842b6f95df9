// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class OffsetsTest {
    @Test
    void aRangeNamesItsLastOffset() {
        assertThat(Offsets.text(5, 10)).isEqualTo("offsets 5 to 9");
        assertThat(Offsets.text(5, 6)).isEqualTo("offset 5");
        assertThat(Offsets.text(5, 5)).isEqualTo(Offsets.text(5, -1)).isEqualTo("offsets from 5 on");
    }
}

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims.state;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.common.primitives.Bytes;
import java.util.Arrays;
import java.util.Random;
import org.junit.jupiter.api.Test;

class PageDeltaTest {
    private final Random random = new Random(1);

    private byte[] bytes(int length) {
        var bytes = new byte[length];
        random.nextBytes(bytes);
        return bytes;
    }

    @Test
    void aFewChangesTakeFewBytes() {
        byte[] base = bytes(9_000);
        byte[] changed =
                Bytes.concat(Arrays.copyOfRange(base, 30, 4_000), bytes(10), Arrays.copyOfRange(base, 4_040, 9_000));

        byte[] delta = PageDelta.between(base, changed);

        assertThat(delta).hasSizeLessThan(200);
        assertThat(PageDelta.apply(base, delta)).isEqualTo(changed);
    }

    @Test
    void unrelatedOrTinyPagesGetNoDelta() {
        assertThat(PageDelta.between(bytes(9_000), bytes(9_000))).isNull();
        assertThat(PageDelta.between(bytes(1), bytes(1))).isNull();
    }
}

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims.state;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.HashMap;
import java.util.Map;
import java.util.Random;
import org.junit.jupiter.api.Test;

class KeyIndexTest {
    /** Many keys share their tag, and the offsets cross the point at which their low bits begin again. */
    @Test
    void behavesLikeAMap() {
        var random = new Random(1);
        var index = new KeyIndex();
        Map<Long, Long> firstOfKey = new HashMap<>();
        long end = KeyIndex.SPAN_MAX - 10_000;
        for (int step = 0; step < 100_000; step++) {
            long key = ((random.nextInt(2_000) * 0x9E3779B97F4A7C15L) >>> 8) ^ random.nextInt(3);
            long first = firstOfKey.getOrDefault(key, Job.NONE);
            assertThat(index.find(key, end, offset -> offset == first)).isEqualTo(first);
            boolean emptying = step / 20_000 % 2 == 1;
            if (first == Job.NONE) {
                if (!emptying) {
                    index.add(key, end);
                    firstOfKey.put(key, end++);
                }
            } else if (emptying || random.nextBoolean()) {
                index.remove(key, first);
                firstOfKey.remove(key);
            } else {
                index.replace(key, first, end);
                firstOfKey.put(key, end++);
            }
        }
        assertThat(end).isGreaterThan(KeyIndex.SPAN_MAX);
    }
}

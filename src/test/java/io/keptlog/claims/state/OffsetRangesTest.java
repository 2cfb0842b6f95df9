// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims.state;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.Seeds;
import java.util.Arrays;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;

class OffsetRangesTest {
    @Test
    void offsetsInAnyOrderGiveTheFewestRangesWithTheSameMembers() {
        Seeds.check(500, random -> {
            long[] given = random.longs(random.nextInt(30), 0, 20).toArray();
            if (random.nextBoolean()) {
                Arrays.sort(given);
            }

            OffsetRanges ranges = OffsetRanges.of(given);

            assertThat(ranges.toArray())
                    .containsExactly(Arrays.stream(given).sorted().distinct().toArray());
            assertThat(ranges.ranges()).isEqualTo(ranges.toRangeSet().asRanges().size());
            long first = random.nextLong(21);
            long last = first + random.nextLong(4);
            assertThat(ranges.containsAll(first, last))
                    .isEqualTo(LongStream.rangeClosed(first, last).allMatch(ranges::contains));
        });
    }
}

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.carry;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.common.collect.Range;
import com.google.common.collect.RangeMap;
import com.google.common.collect.TreeRangeMap;
import io.keptlog.storage.carry.Spans.Span;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;

class SpansTest {
    private static List<Span> spansOf(RangeMap<Long, Long> ranges) {
        return ranges.asMapOfRanges().entrySet().stream()
                .map(one -> new Span(one.getKey().lowerEndpoint(), one.getKey().upperEndpoint(), one.getValue()))
                .toList();
    }

    @Test
    void behavesLikeATreeOfRanges() {
        var random = new Random(1);
        var spans = new Spans();
        RangeMap<Long, Long> expected = TreeRangeMap.create();
        for (long position = 0; position < 5_000; position++) {
            long from = random.nextInt(200);
            long to = from + random.nextInt(random.nextInt(10) == 0 ? 60 : 6);
            assertThat(spans.within(from, to))
                    .isEqualTo(from == to ? List.of() : spansOf(expected.subRangeMap(Range.closedOpen(from, to))));
            if (random.nextInt(4) == 0) {
                spans.remove(from, to);
                expected.remove(Range.closedOpen(from, to));
            } else {
                spans.put(new Span(from, to, position));
                expected.put(Range.closedOpen(from, to), position);
            }
            assertThat(spans.all()).isEqualTo(spansOf(expected));
        }
    }
}

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.ledgers;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.common.collect.Maps;
import io.keptlog.domain.ConsumerKey;
import io.keptlog.domain.PartitionRef;
import io.keptlog.storage.ArchivedCluster.OffsetChange;
import io.keptlog.storage.ArchivedCluster.OffsetChanges;
import io.keptlog.storage.ClaimRecord;
import io.keptlog.storage.ClaimRecords;
import io.keptlog.storage.OffsetStore.ConsumerOffset;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;

class OffsetChangeFeedTest {
    private static final PartitionRef REF = new PartitionRef(0, 0, 0);

    private record State(Map<ConsumerKey, ConsumerOffset> offsets, Map<ConsumerKey, ClaimRecords> claims) {
        State() {
            this(new HashMap<>(), new HashMap<>());
        }

        void apply(OffsetChange change) {
            ConsumerKey key = change.consumer();
            OffsetEntry.apply(
                    change.claims() != null
                            ? OffsetEntry.claims(key, change.claims())
                            : change.offset() == null
                                    ? OffsetEntry.delete(key)
                                    : OffsetEntry.store(key, change.offset()),
                    offsets,
                    claims);
        }

        Map<ConsumerKey, List<String>> records() {
            return Map.copyOf(Maps.transformValues(
                    claims,
                    all -> all.list().stream()
                            .map(one -> one.number() + " " + one.end())
                            .toList()));
        }
    }

    @Test
    void aReaderWithSmallAndLostAnswersHasTheStateWheneverItIsToldSo() {
        var random = new Random(1);
        var owner = new State();
        var feed = new OffsetChangeFeed(owner.offsets, owner.claims);
        var reader = new State();
        long mark = 0;
        int compared = 0;
        for (int step = 0; step < 20_000; step++) {
            var group = new ConsumerKey(ConsumerKey.Kind.CONSUMER_GROUP, random.nextInt(3));
            int what = random.nextInt(40);
            if (what < 2) {
                owner.apply(new OffsetChange(group, what == 0 ? null : Long.valueOf(step), null));
                feed.replaced(group);
            } else if (what < 25) {
                ClaimRecords before = owner.claims.get(group);
                long number = before == null ? 1 : before.last().number() + 1;
                long kept = before == null ? 1 : before.last().keepFrom();
                long keepFrom = random.nextInt(5) == 0 ? Math.max(kept, number - random.nextInt(3)) : kept;
                owner.apply(new OffsetChange(group, null, new ClaimRecord(number, keepFrom, step, step, new byte[8])));
                feed.claimed(group);
            } else {
                OffsetChanges answer = feed.take(REF, mark, new AtomicLong(random.nextInt(1, 800)));
                if (what == 39) {
                    continue;
                }
                reader = answer.fromStart() ? new State() : reader;
                answer.changes().forEach(reader::apply);
                mark = answer.mark();
                if (answer.complete()) {
                    assertThat(reader.offsets).isEqualTo(owner.offsets);
                    assertThat(reader.records()).isEqualTo(owner.records());
                    assertThat(feed.take(REF, mark, new AtomicLong(800)).changes())
                            .isEmpty();
                    compared++;
                }
            }
        }
        assertThat(compared).isGreaterThan(1_000);
    }
}

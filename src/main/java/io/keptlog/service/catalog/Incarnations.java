// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.catalog;

import com.google.common.base.Suppliers;
import io.keptlog.domain.PartitionRef;
import io.keptlog.domain.catalog.CatalogState;
import io.keptlog.domain.catalog.TopicEntry.PartitionEntry;
import io.keptlog.storage.Placement;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.SplittableRandom;
import java.util.function.Supplier;
import java.util.stream.IntStream;

/**
 * Gives new partitions their incarnation numbers. They are random, so that no incarnation is mistaken for another one.
 * In a cluster, the number also decides which broker owns the partition, so this class draws numbers until that is the
 * broker with the fewest. Use an object for one attempt at a change of the catalog, on one thread.
 */
public final class Incarnations {
    /** After so many draws for each broker, any owner will do. That happens once in 100,000 times at most. */
    private static final int DRAWS_PER_BROKER = 12;

    private final SplittableRandom random;
    private final Placement placement;

    /** The number of partitions that each broker would own, including those that this object has numbered. */
    private final Supplier<int[]> owned;

    private Incarnations(long seed, Placement placement, Supplier<int[]> before) {
        this.random = new SplittableRandom(seed);
        this.placement = placement;
        this.owned = Suppliers.memoize(() -> before.get().clone());
    }

    /** Returns a source of objects that all give the same numbers, because a request is decided several times. */
    static Supplier<Incarnations> forRequest(long seed, Placement placement, CatalogState state) {
        Supplier<int[]> before = Suppliers.memoize(() -> {
            var counts = new int[placement.brokers()];
            state.streams().values().stream()
                    .flatMap(stream -> stream.topics().values().stream())
                    .flatMap(topic -> topic.specs().stream())
                    .forEach(spec -> counts[placement.owner().applyAsInt(spec.ref(), spec.incarnation())]++);
            return counts;
        });
        return () -> new Incarnations(seed, placement, before);
    }

    /** For a change that will not be recorded. */
    public static Incarnations forDryRun() {
        return new Incarnations(0, Placement.ONE_SERVER, () -> new int[1]);
    }

    /** Entries for {@code count} new partitions of a topic, numbered from {@code firstId}. */
    List<PartitionEntry> entries(int streamId, int topicId, int firstId, int count, long nowMicros) {
        var entries = new ArrayList<PartitionEntry>(count);
        var added = new int[placement.brokers()];
        for (int id = firstId; id < firstId + count; id++) {
            long incarnation = added.length == 1 ? next() : nextFor(new PartitionRef(streamId, topicId, id), added);
            entries.add(new PartitionEntry(id, nowMicros, incarnation));
        }
        return entries;
    }

    /** @param added how many of the topic's new partitions each broker has got. That takes priority over its number of other partitions */
    private long nextFor(PartitionRef partition, int[] added) {
        int[] all = owned.get();
        int wanted = IntStream.range(0, all.length)
                .boxed()
                .min(Comparator.<Integer>comparingInt(broker -> added[broker]).thenComparingInt(broker -> all[broker]))
                .orElseThrow();
        long incarnation;
        int owner;
        int drawsLeft = DRAWS_PER_BROKER * all.length;
        do {
            incarnation = next();
            owner = placement.owner().applyAsInt(partition, incarnation);
        } while (owner != wanted && --drawsLeft > 0);
        added[owner]++;
        all[owner]++;
        return incarnation;
    }

    /** Never returns 0, which means "unknown" in reports. */
    long next() {
        long value = random.nextLong();
        while (value == 0) {
            value = random.nextLong();
        }
        return value;
    }
}

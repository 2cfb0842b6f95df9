// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.send;

import static java.nio.charset.StandardCharsets.US_ASCII;

import com.google.common.primitives.Bytes;
import io.keptlog.domain.ConsumerKey;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.domain.message.BatchBuilder;
import io.keptlog.domain.message.IdempotencyKey;
import io.keptlog.domain.message.JobOptions;
import io.keptlog.domain.message.MessageBatch;
import io.keptlog.domain.message.RecordLayout;
import io.keptlog.domain.message.RecordReader;
import io.keptlog.service.send.PartitionAppends.Share;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.OptionalInt;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * Stores a request with an idempotency key whose events have different keys, in a topic with several partitions. Each
 * partition gets its share as one batch under that idempotency key, so a repeat stores just the missing shares.
 *
 * <p>A repeat must divide the events as the first try did, even if partitions were added in between. So the stored key
 * includes the number of partitions, and a request first looks for shares under each number that the topic had within
 * its window. The share of the lowest partition is stored before the others. A request that has found nothing under an
 * earlier number blocks that share, so that a delayed first try stores nothing either. Not thread-safe.
 */
final class PartitionShares {
    private final PartitionAppends appends;
    private final MessageBatch all;
    private final IdempotencyKey once;
    private final byte[] sentKey;
    private final @Nullable RetracedEvents retraced;
    private final BatchBuilder builder;
    /** The hash that chooses each event's partition. */
    private final int[] hashes;
    /** The position of each event's record in {@link #all}. */
    private final int[] positions;

    /**
     * @param all the events, with their idempotency key
     * @param sentKey that key as it was sent. It also chooses the partition of the events without a key
     * @param builder is used to assemble the shares
     */
    PartitionShares(
            PartitionAppends appends,
            MessageBatch all,
            byte[] sentKey,
            @Nullable RetracedEvents retraced,
            BatchBuilder builder) {
        this.appends = appends;
        this.all = all;
        this.once = Objects.requireNonNull(all.idempotencyKey());
        this.sentKey = sentKey;
        this.retraced = retraced;
        this.builder = builder;
        this.hashes = new int[all.count()];
        this.positions = new int[all.count()];
        int withoutKey = ConsumerKey.hash(sentKey);
        RecordReader event = RepeatedMessages.reader(all);
        for (int i = 0; event.next(); i++) {
            byte[] key = event.routingKey();
            hashes[i] = key == null ? withoutKey : ConsumerKey.hash(key);
            positions[i] = (int) event.headersPosition() - RecordLayout.HEADER_BYTES;
        }
    }

    /**
     * Appends the shares that are not stored yet, and returns the partition of each event.
     *
     * @param atomic whether events that need several partitions are refused
     */
    int[] store(TopicEntry topic, long nowMicros, boolean atomic) {
        for (int count : PartitionAppends.earlierCounts(topic, nowMicros)) {
            var earlier = new Division(count);
            OptionalInt found = earlier.findStored();
            if (found.isPresent() || !appends.block(earlier.used[0], earlier.probe)) {
                return earlier.store(topic, found.orElse(earlier.used[0]));
            }
        }
        var present = new Division(topic.partitions().size());
        if (present.used.length == 1) {
            return present.store(topic, present.used[0]);
        }
        if (atomic) {
            throw new KeptlogException(
                    ErrorCode.BAD_REQUEST,
                    "A batch with a last job is stored in one partition, but the keys of these events need "
                            + present.used.length + ". Give them the same key or none, or name a partition.",
                    JobOptions.LAST);
        }
        return present.store(topic, present.findStored().orElse(present.used[0]));
    }

    /** The division of the events among a number of partitions. */
    private final class Division {
        private final int[] partitions;
        /** The partitions that get a share, in ascending order. */
        private final int[] used;

        /** Each event's partition in the high half and its index in the low half, in ascending order. */
        private final long[] sorted;

        private final IdempotencyKey key;
        /** One event with {@link #key}, which is enough to look for a share. */
        private final MessageBatch probe;

        /** The suffix is hashed into stored keys, so it must never change. No header contains a zero byte. */
        Division(int count) {
            partitions = Arrays.stream(hashes)
                    .map(hash -> Integer.remainderUnsigned(hash, count))
                    .toArray();
            used = Arrays.stream(partitions).distinct().sorted().toArray();
            sorted = IntStream.range(0, partitions.length)
                    .mapToLong(index -> (long) partitions[index] << Integer.SIZE | index)
                    .sorted()
                    .toArray();
            key = count == 1
                    ? once
                    : IdempotencyKey.of(
                            Bytes.concat(sentKey, ("\0/" + count).getBytes(US_ASCII)),
                            once.bodyHash(),
                            once.windowSeconds());
            probe = all.first(1).once(key);
        }

        OptionalInt findStored() {
            return Arrays.stream(used)
                    .filter(partition -> appends.hasKey(partition, probe))
                    .findFirst();
        }

        /** @param first is stored alone. If it has this key with another body, the request therefore stores nothing */
        int[] store(TopicEntry topic, int first) {
            appends.appendEach(topic, List.of(share(first)));
            List<Share> others = new ArrayList<>();
            for (int partition : used) {
                if (partition != first) {
                    others.add(share(partition));
                }
            }
            appends.appendEach(topic, others);
            return partitions;
        }

        private int startOf(int partition) {
            int found = Arrays.binarySearch(sorted, (long) partition << Integer.SIZE);
            return found < 0 ? -found - 1 : found;
        }

        private Share share(int partition) {
            int[] indexes = Arrays.stream(sorted, startOf(partition), startOf(partition + 1))
                    .mapToInt(place -> (int) place)
                    .toArray();
            builder.reset();
            for (int index : indexes) {
                builder.copy(all, positions[index]);
            }
            return new Share(
                    partition, builder.build().copy().once(key), retraced == null ? null : retraced.of(indexes));
        }
    }
}

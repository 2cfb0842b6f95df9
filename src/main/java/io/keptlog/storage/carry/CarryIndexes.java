// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.carry;

import com.github.benmanes.caffeine.cache.Cache;
import com.github.benmanes.caffeine.cache.Caffeine;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.storage.PartitionLog;
import java.time.Duration;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The indexes of the carry logs that a server uses, and their share of the heap. Thread-safe.
 *
 * <p>An index that is in use is never dropped, because reading it again can take longer than a call may wait. So the share
 * limits what is carried. When half of it is used, the cleaner merges small batches. At three quarters, the large logs take
 * no more messages, and the rest is left to the small ones. Messages that are not carried stay in their segments.
 */
public final class CarryIndexes {
    /** An index is small if it takes less than one part in so many of the share. */
    private static final int SMALL_PARTS = 64;

    private final long maxBytes;

    /** By the incarnation of the carry log. One that was dropped is read again. */
    private final Cache<Long, CarryIndex> byIncarnation =
            Caffeine.newBuilder().expireAfterAccess(Duration.ofHours(1)).build();

    public CarryIndexes(long maxBytes) {
        this.maxBytes = maxBytes;
    }

    public CarryLog open(PartitionLog log) {
        return new CarryLog(log, byIncarnation.get(log.spec().incarnation(), incarnation -> new CarryIndex()));
    }

    /** Drops the indexes of the carry logs that no longer exist. */
    public void keepOnly(Set<Long> incarnations) {
        byIncarnation.asMap().keySet().retainAll(incarnations);
    }

    public long heapBytes() {
        return byIncarnation.asMap().values().stream()
                .mapToLong(CarryIndex::heapBytes)
                .sum();
    }

    public boolean isHalfFull() {
        return heapBytes() >= maxBytes / 2;
    }

    /**
     * @param carry null if the partition has no carry log yet
     * @throws KeptlogException SERVER_BUSY if that log must take no more messages
     */
    public void requireRoom(@Nullable CarryLog carry) {
        boolean isSmall = carry == null || carry.index().heapBytes() < maxBytes / SMALL_PARTS;
        if (heapBytes() >= (isSmall ? maxBytes : maxBytes / 4 * 3)) {
            throw new KeptlogException(
                    ErrorCode.SERVER_BUSY,
                    "The index of carried jobs has used up its share of the heap, so further waiting jobs keep their"
                            + " segments. Let some of them end, or enlarge the heap.");
        }
    }
}

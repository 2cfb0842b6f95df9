// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims.steps;

import io.keptlog.claims.state.KeyLines;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;

/**
 * The heap budget that all groups of a server share. The sizes are estimates. When memory gets short, the largest
 * groups first stop growing and then evict jobs, so that the small groups keep working. Thread-safe.
 *
 * <p>The largest groups are those with at least half as much as the largest one. They stop reading ahead when 50 % of
 * the budget is in use, and stop reading at 80 %. At 90 %, they forget their newest undelivered jobs, which they read
 * again later.
 */
public final class ClaimMemory {
    /** The fixed memory cost of a group in one partition, including a thread that waits for work. */
    public static final int GROUP_BYTES = 4 << 10;

    private static final double LARGEST_STOP_AT = 0.8;
    private static final double LARGEST_EVICT_AT = 0.9;

    /**
     * The keys that have a rate limit may take these parts of the budget. Nothing can evict such keys, and a group needs the
     * rest to read past the jobs of the keys that wait.
     */
    private static final double LARGEST_KEYS_STOP_AT = 0.6;

    private static final double ALL_KEYS_STOP_AT = 0.65;

    /** Identifies a group. Its memory is summed over all of its partitions on this server. */
    public record Owner(int streamId, int topicId, int groupId) {
        private long topic() {
            return (long) streamId << Integer.SIZE | topicId;
        }
    }

    private final long maxBytes;
    private final AtomicLong usedBytes = new AtomicLong();
    private final Map<Owner, Long> byOwner = new ConcurrentHashMap<>();
    /** How many groups of each topic are in memory. A group counts once for each partition in which it is loaded. */
    private final Map<Long, Long> groupsByTopic = new ConcurrentHashMap<>();

    private final AtomicLong keyBytes = new AtomicLong();
    private final Map<Owner, Long> keyBytesByOwner = new ConcurrentHashMap<>();

    public ClaimMemory(long maxBytes) {
        this.maxBytes = maxBytes;
    }

    public long maxBytes() {
        return maxBytes;
    }

    /**
     * Records that a group's memory in one partition has changed from {@code bytesBefore} to {@code bytes}. A size of 0
     * means that the group is not loaded in that partition.
     */
    public void charge(Owner owner, long bytesBefore, long bytes) {
        if (bytes != bytesBefore) {
            usedBytes.addAndGet(bytes - bytesBefore);
            add(byOwner, owner, bytes - bytesBefore);
            if (bytes == 0 || bytesBefore == 0) {
                add(groupsByTopic, owner.topic(), bytes == 0 ? -1 : 1);
            }
        }
    }

    /** Records a change of {@link KeyLines#keyBytes} in one partition. Those bytes are part of the group's memory too. */
    void chargeKeys(Owner owner, long bytesBefore, long bytes) {
        if (bytes != bytesBefore) {
            keyBytes.addAndGet(bytes - bytesBefore);
            add(keyBytesByOwner, owner, bytes - bytesBefore);
        }
    }

    /** Returns how many more bytes this group's keys may take, which can be negative. The groups with the most keys stop first. */
    long roomForKeys(Owner owner) {
        long used = keyBytes.get();
        double part = used < maxBytes / 2 || hasMostKeys(owner) ? LARGEST_KEYS_STOP_AT : ALL_KEYS_STOP_AT;
        return (long) (maxBytes * part) - used;
    }

    private boolean hasMostKeys(Owner owner) {
        long most = keyBytesByOwner.values().stream().max(Long::compare).orElse(0L);
        return keyBytesByOwner.getOrDefault(owner, 0L) >= most / 2;
    }

    private static <K> void add(Map<K, Long> sums, K key, long amount) {
        sums.merge(key, amount, (before, more) -> before + more == 0 ? null : before + more);
    }

    /**
     * Returns whether one more group may be loaded. One topic may use at most half of the budget for the fixed costs of
     * its groups.
     */
    public boolean hasRoomForAGroup(Owner owner) {
        return usedBytes.get() < maxBytes && groupsByTopic.getOrDefault(owner.topic(), 0L) * GROUP_BYTES < maxBytes / 2;
    }

    /** Returns whether there is enough memory to read jobs from the log merely to count them. */
    public boolean hasRoomToReadAhead() {
        return usedBytes.get() < maxBytes / 3 * 2;
    }

    /**
     * Returns whether a group with fair delivery may read further ahead in the log to find jobs of other keys. The
     * largest groups must stop first, which leaves memory for the reads that count jobs.
     */
    public boolean hasRoomToLookAhead(Owner owner) {
        if (keyBytes.get() >= maxBytes / 2 && hasMostKeys(owner)) {
            return false;
        }
        long used = usedBytes.get();
        return used < maxBytes / 2 || (used < maxBytes * LARGEST_EVICT_AT && !isAmongLargest(owner));
    }

    /** Returns whether memory is so short that this group must not load more jobs. */
    public boolean isShortFor(Owner owner) {
        long used = usedBytes.get();
        return used >= maxBytes || (used >= maxBytes * LARGEST_STOP_AT && isAmongLargest(owner));
    }

    public boolean mustEvict(Owner owner) {
        return usedBytes.get() >= maxBytes * LARGEST_EVICT_AT && isAmongLargest(owner);
    }

    private boolean isAmongLargest(Owner owner) {
        return byOwner.getOrDefault(owner, 0L) >= largest(owner).getValue() / 2;
    }

    /**
     * Returns the group that uses the most memory, with its size in bytes.
     *
     * @param otherwise the group to return if no group uses any memory
     */
    public Map.Entry<Owner, Long> largest(Owner otherwise) {
        return byOwner.entrySet().stream().max(Map.Entry.comparingByValue()).orElse(Map.entry(otherwise, 0L));
    }
}

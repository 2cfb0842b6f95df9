// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.ownership;

import io.keptlog.cluster.metadata.ClusterMetadata;
import io.keptlog.cluster.metadata.ZooKeeperLimits;
import io.keptlog.cluster.support.ClusterErrors;
import java.nio.charset.StandardCharsets;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The locks of partitions: ephemeral values with the ID of the broker that holds them. A lock decides which broker tries to write; BookKeeper's fencing decides
 * which one can. A broker takes no more locks than ZooKeeper can delete at the end of its session. Thread-safe, but calls to {@link #lock} and {@link #unlock} for
 * one partition must not overlap.
 */
public final class PartitionLocks {
    private static final String OWNERS = ClusterMetadata.ROOT + "/owners/";
    /** Few names are longer. */
    private static final String LONG_NAME = "keptlog-99999-99999-9999-0123456789abcdef";

    private final ClusterMetadata metadata;
    private final ZooKeeperLimits limits;
    private final String brokerId;

    // Guarded by this.
    /** The locks that this broker may hold: the answer to a request can be lost. */
    private final Set<String> counted = new HashSet<>();

    private long countedBytes;

    PartitionLocks(ClusterMetadata metadata, String brokerId) {
        this.metadata = metadata;
        this.limits = metadata.limits();
        this.brokerId = brokerId;
    }

    /** The partition whose lock is stored at a path, or null. */
    public static @Nullable String lockedPartition(String path) {
        return path.startsWith(OWNERS) ? path.substring(OWNERS.length()) : null;
    }

    /** How many partitions a broker can be given. It can lock a few more, because shares are not quite equal. */
    int partitionsMax() {
        return (int) (limits.ephemeralPathsMaxBytes() / bytes(LONG_NAME) * 10 / 11);
    }

    private int bytes(String partition) {
        return limits.pathBytes(OWNERS + partition);
    }

    /**
     * Returns whether this broker's session holds the lock now.
     *
     * @throws io.keptlog.domain.KeptlogException QUORUM_UNAVAILABLE: this broker has too many locks
     */
    boolean lock(String partition) {
        count(partition);
        boolean held = metadata.createEphemeral(OWNERS + partition, brokerId.getBytes(StandardCharsets.UTF_8))
                || holdsLock(partition);
        if (!held) {
            forget(partition);
        }
        return held;
    }

    private synchronized void count(String partition) {
        if (counted.contains(partition)) {
            return;
        }
        if (countedBytes + bytes(partition) > limits.ephemeralPathsMaxBytes()) {
            throw ClusterErrors.unavailable(tooMany());
        }
        counted.add(partition);
        countedBytes += bytes(partition);
    }

    private synchronized void forget(String partition) {
        if (counted.remove(partition)) {
            countedBytes -= bytes(partition);
        }
    }

    /** Why this broker takes no more partitions; null if it does. */
    synchronized @Nullable String shortage() {
        return countedBytes + bytes(LONG_NAME) > limits.ephemeralPathsMaxBytes() ? tooMany() : null;
    }

    private String tooMany() {
        return "This broker owns " + counted.size()
                + " partitions, and ZooKeeper cannot hold more locks for one broker. Start another broker.";
    }

    private boolean holdsLock(String partition) {
        ClusterMetadata.Value lock = metadata.get(OWNERS + partition);
        return lock != null && lock.mine();
    }

    /** The ID of the broker that holds the lock, or null. */
    @Nullable
    String lockHolder(String partition) {
        ClusterMetadata.Value lock = metadata.get(OWNERS + partition);
        return lock == null ? null : lock.text();
    }

    /** The IDs of the brokers that hold these locks, in the same order. */
    List<Optional<String>> lockHolders(List<String> partitions) {
        return metadata.texts(partitions.stream().map(p -> OWNERS + p).toList());
    }

    /** Does nothing if this broker's session does not hold the lock. After an exception, call it again. */
    void unlock(String partition) {
        metadata.deleteOwn(OWNERS + partition);
        forget(partition);
    }
}

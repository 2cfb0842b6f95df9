// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.ownership;

import com.github.benmanes.caffeine.cache.Cache;
import com.github.benmanes.caffeine.cache.Caffeine;
import io.keptlog.cluster.ledgers.PartitionStorage;
import io.keptlog.cluster.ownership.Brokers.Broker;
import io.keptlog.cluster.support.ClusterErrors;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.LongComputation;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.catalog.CallerCheck;
import java.time.Duration;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Finds the owner of a partition and calls it. Thread-safe. A call throws NOT_PRIMARY if no owner has accepted it in
 * time, and has then had no effect.
 */
public final class PartitionRouter {
    private static final int FIRST_RETRY_MILLIS = 12;
    private static final int RETRY_MAX_MILLIS = 200;
    /**
     * A call is not retried with less time than this, because the retry would only time out. The timeout would hide the
     * real error, and leave the outcome of a write unknown.
     */
    private static final Duration ATTEMPT_MIN = Duration.ofMillis(25);

    private final Brokers brokers;
    private final PartitionOwnership ownership;
    /**
     * Caches the owners of the partitions that other brokers own. An outdated entry only costs one additional request.
     */
    private final Cache<String, Broker> otherOwners = Caffeine.newBuilder()
            .maximumSize(100_000)
            .expireAfterWrite(Duration.ofSeconds(2))
            .build();

    public PartitionRouter(Brokers brokers, PartitionOwnership ownership) {
        this.brokers = brokers;
        this.ownership = ownership;
    }

    /**
     * Returns the other broker to which this partition's requests must go, or null if this broker should serve them.
     */
    private @Nullable Broker otherOwner(PartitionSpec spec) {
        String name = PartitionStorage.name(spec);
        if (ownership.owns(name)) {
            return null;
        }
        Broker known = otherOwners.getIfPresent(name);
        if (known != null) {
            return known;
        }
        String ownerId = brokers.locks().lockHolder(name);
        if (ownerId == null) {
            Broker preferred = brokers.preferredOwner(name);
            return preferred.id().equals(brokers.self().id()) ? null : preferred;
        }
        if (ownerId.equals(brokers.self().id())) {
            return null;
        }
        Broker owner = brokers.find(ownerId);
        if (owner == null) {
            throw ClusterErrors.notPrimary(
                    "The broker that owned this partition is gone. Another one will take over in a few seconds.");
        }
        otherOwners.put(name, owner);
        return owner;
    }

    /** Forgets the cached owner of a partition. Call this when the owner has changed, or has refused a request. */
    public void forgetOtherOwner(String name) {
        otherOwners.invalidate(name);
    }

    /** Forgets all cached owners. Call this when this broker's session with the metadata store has ended. */
    void forgetOtherOwners() {
        otherOwners.invalidateAll();
    }

    /**
     * Calls the owner of a partition, which is this broker or another one. While the partition is moving, a call that
     * certainly had no effect is repeated until the deadline. A request that has waited, here or earlier, has its
     * caller checked again before the call.
     *
     * @param here makes the call if this broker is the owner
     * @param there makes the call to another broker, given that broker's peer address
     */
    <T> T callOwner(
            PartitionSpec spec, Deadline deadline, Function<OwnedPartition, T> here, Function<String, T> there) {
        CallerCheck.current().beforeOwnerCall(deadline);
        Supplier<T> callHere = () -> {
            OwnedPartition owned = ownership.acquire(spec);
            // Opening the partition can take seconds, in which the caller may have lost access.
            CallerCheck.current().beforeOwnerCall(deadline);
            return here.apply(owned);
        };
        return route(spec, deadline, callHere, there);
    }

    /**
     * Works like {@link #callOwner}, but if this broker is the owner, it checks its lease before and after the call.
     * Use it for a read whose answer would be wrong if another broker had taken over.
     */
    <T> T readFromOwner(
            PartitionSpec spec, Deadline deadline, Function<OwnedPartition, T> here, Function<String, T> there) {
        return route(spec, deadline, () -> ownership.current(here.apply(ownership.acquireForRead(spec))), there);
    }

    private <T> T route(PartitionSpec spec, Deadline deadline, Supplier<T> here, Function<String, T> there) {
        for (int retryMillis = FIRST_RETRY_MILLIS; ; retryMillis = Math.min(RETRY_MAX_MILLIS, retryMillis * 5 / 4)) {
            String outage = brokers.outage();
            if (outage != null) {
                throw ClusterErrors.unavailable(outage);
            }
            try {
                Broker other = otherOwner(spec);
                if (other == null) {
                    return callHere(here);
                }
                LongComputation.leavePlace();
                return there.apply(other.peerAddress());
            } catch (KeptlogException e) {
                if (e.code() != ErrorCode.PRODUCE_TIMEOUT && !ownership.exists(spec)) {
                    throw new KeptlogException(
                            ErrorCode.PARTITION_NOT_FOUND,
                            "Partition " + spec.ref() + " has been deleted.",
                            "partition_id");
                }
                boolean isLastBroker = ownership.isClosed() && brokers.active().isEmpty();
                if (e.code() != ErrorCode.NOT_PRIMARY || isLastBroker || deadline.passed()) {
                    throw e;
                }
                forgetOtherOwner(PartitionStorage.name(spec));
                LongComputation.leavePlace();
                pause(retryMillis, deadline, e);
                if (deadline.remainingNanos() >= ATTEMPT_MIN.toNanos()) {
                    CallerCheck.current().beforeOwnerCall(deadline);
                }
                if (deadline.remainingNanos() < ATTEMPT_MIN.toNanos()) {
                    throw e;
                }
            }
        }
    }

    private <T> T callHere(Supplier<T> here) {
        try {
            return here.get();
        } catch (KeptlogException e) {
            throw ownership.current(e);
        }
    }

    static void pause(int millis, Deadline deadline, KeptlogException last) {
        try {
            Thread.sleep(Math.min(millis, Math.max(1, deadline.remainingNanos() / 1_000_000)));
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw last;
        }
    }
}

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.groups;

import com.github.benmanes.caffeine.cache.Cache;
import com.github.benmanes.caffeine.cache.Caffeine;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.claims.ClaimId;
import io.keptlog.service.CatalogLookup;
import io.keptlog.service.OpenLogs;
import io.keptlog.service.groups.ClaimService.Group;
import io.keptlog.service.groups.ClaimService.GroupName;
import io.keptlog.storage.Catalog;
import io.keptlog.storage.PartitionLog;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** Finds a partition that has work for a claim or a receive. It tries the partitions in turn, and then waits in {@link ClaimWaiters}. Thread-safe. */
final class WorkFinder {
    private static final int TURNS_REMEMBERED_MAX = 10_000;
    /** A wait that ends empty reports a failure only if it is this recent, so that a finished failover causes no error. */
    private static final int FAILURE_COUNTS_MILLIS = 2_000;
    /** A request that has some work tries no further partition after this time, because its leases already run. */
    private static final int FILLING_MAX_MILLIS = 200;

    private final Catalog catalog;
    private final OpenLogs openLogs;
    private final ClaimWaiters waiters;
    private final Duration writeTimeout;
    /** The partition that each group tries first. */
    private final Cache<ClaimId.Group, Integer> turns = Caffeine.newBuilder()
            .maximumSize(TURNS_REMEMBERED_MAX)
            .executor(Runnable::run)
            .build();

    WorkFinder(Catalog catalog, OpenLogs openLogs, ClaimWaiters waiters, Duration writeTimeout) {
        this.catalog = catalog;
        this.openLogs = openLogs;
        this.waiters = waiters;
        this.writeTimeout = writeTimeout;
    }

    /** @param only a partition's id, or {@link ClaimWaiters#ANY_PARTITION} */
    record Request(GroupName name, Group group, int only, int userId, Duration waitFor) {}

    interface Taker<T> {
        /** Returns null if the partition has no work. */
        @Nullable
        T take(Group group, PartitionSpec partition, PartitionLog log, Deadline deadline);
    }

    /**
     * @param around as for {@link ClaimService#claim}
     * @param wantsMore gets what was taken so far, and says whether to try the other partitions too
     * @return what each partition gave; empty if there was no work in time, or the server stops
     */
    <T> List<T> find(Request request, Consumer<Runnable> around, Taker<T> taker, Predicate<List<T>> wantsMore) {
        var search = new Search<>(request, taker);
        // If others wait for any partition, none has work.
        if (request.waitFor.isZero() || !waiters.hasIdleWorkers(search.groupId)) {
            search.tryAll();
        }
        // A wait takes a thread in each partition, and only the memory budget of the groups limits these.
        if (search.found.isEmpty() && search.noMemory != null) {
            throw search.noMemory;
        }
        if (search.found.isEmpty() && !request.waitFor.isZero()) {
            waiters.await(
                    search.groupId,
                    request.only,
                    request.userId,
                    Deadline.in(request.waitFor),
                    around,
                    search::tryPartition);
        }
        if (!search.found.isEmpty()) {
            search.fill(wantsMore);
        } else if (search.failure != null && (request.waitFor.isZero() || !search.failureCounts.passed())) {
            throw search.failure;
        }
        return search.found;
    }

    /** One request's attempts. A partition that fails does not keep the others from being served. */
    private final class Search<T> {
        private final Request request;
        private final Taker<T> taker;
        private final ClaimId.Group groupId;
        private final int partitions;
        private final List<T> found = new ArrayList<>(1);
        private int lastTried;
        private @Nullable KeptlogException failure;
        private @Nullable KeptlogException noMemory;
        private Deadline failureCounts = Deadline.inMillis(0);

        Search(Request request, Taker<T> taker) {
            this.request = request;
            this.taker = taker;
            this.groupId = request.group.id();
            this.partitions = request.group.topic().partitions().size();
        }

        void tryAll() {
            if (request.only != ClaimWaiters.ANY_PARTITION) {
                tryPartition(request.only);
                return;
            }
            var deadline = Deadline.in(writeTimeout);
            int first = turns.get(groupId, id -> 0);
            for (int tried = 0; tried < partitions && found.isEmpty() && !deadline.passed(); tried++) {
                int partition = (first + tried) % partitions;
                if (partitions > 1) {
                    turns.put(groupId, partition + 1);
                }
                tryPartition(partition);
            }
        }

        void fill(Predicate<List<T>> wantsMore) {
            var deadline = Deadline.inMillis(FILLING_MAX_MILLIS);
            for (int tried = 1; tried < partitions && wantsMore.test(found) && !deadline.passed(); tried++) {
                tryPartition((lastTried + 1) % partitions);
            }
        }

        ClaimWaiters.Attempt tryPartition(int partitionId) {
            lastTried = partitionId;
            Group group = Group.find(catalog.state(), request.name);
            if (!group.id().equals(groupId)) {
                throw new KeptlogException(
                        ErrorCode.CONSUMER_GROUP_ID_NOT_FOUND,
                        "The group was deleted while this claim waited.",
                        "group_id");
            }
            if (request.only == ClaimWaiters.ANY_PARTITION
                    && partitionId >= group.topic().partitions().size()) {
                return ClaimWaiters.Attempt.EMPTY;
            }
            PartitionSpec partition = CatalogLookup.partition(group.topic(), partitionId);
            var deadline = Deadline.in(writeTimeout);
            try {
                T taken = taker.take(
                        group,
                        partition,
                        openLogs.require(partition, deadline, ErrorCode.TRANSIENT_NOT_ACCEPTED),
                        deadline);
                if (taken == null) {
                    return ClaimWaiters.Attempt.EMPTY;
                }
                found.add(taken);
                return ClaimWaiters.Attempt.CLAIMED;
            } catch (KeptlogException e) {
                if (e.code() == ErrorCode.SERVER_BUSY) {
                    noMemory = e;
                }
                // A purge has replaced the partition since it was looked up.
                if (e.code() != ErrorCode.PARTITION_NOT_FOUND) {
                    failure = e;
                    failureCounts = Deadline.inMillis(FAILURE_COUNTS_MILLIS);
                }
                return ClaimWaiters.Attempt.FAILED;
            }
        }
    }
}

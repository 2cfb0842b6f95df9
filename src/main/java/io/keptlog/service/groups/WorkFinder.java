// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.groups;

import com.github.benmanes.caffeine.cache.Cache;
import com.github.benmanes.caffeine.cache.Caffeine;
import io.keptlog.claims.ClaimRouter;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.catalog.CallerCheck;
import io.keptlog.domain.claims.ClaimCall;
import io.keptlog.domain.claims.ClaimId;
import io.keptlog.domain.claims.Grant;
import io.keptlog.domain.claims.GroupOptions;
import io.keptlog.domain.claims.Permit;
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
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Finds a partition that has work for a claim or a receive. It tries the partitions in turn, and then waits in {@link ClaimWaiters}. For a group with limits,
 * each try needs a {@link Permit}. Thread-safe.
 */
final class WorkFinder {
    private static final Logger LOG = LoggerFactory.getLogger(WorkFinder.class);
    private static final int GROUPS_REMEMBERED_MAX = 10_000;
    /** A wait that ends empty reports a failure only if it is this recent, so that a finished failover causes no error. */
    private static final int FAILURE_COUNTS_MILLIS = 2_000;
    /** A request that has some work tries no further partition after this time, because its leases already run. */
    private static final int FILLING_MAX_MILLIS = 200;

    private final Catalog catalog;
    private final OpenLogs openLogs;
    private final ClaimRouter router;
    private final ClaimWaiters waiters;
    private final Duration writeTimeout;
    /** The partition that each group tries first. */
    private final Cache<ClaimId.Group, Integer> nextPartitions = Caffeine.newBuilder()
            .maximumSize(GROUPS_REMEMBERED_MAX)
            .executor(Runnable::run)
            .build();

    WorkFinder(Catalog catalog, OpenLogs openLogs, ClaimRouter router, ClaimWaiters waiters, Duration writeTimeout) {
        this.router = router;
        this.catalog = catalog;
        this.openLogs = openLogs;
        this.waiters = waiters;
        this.writeTimeout = writeTimeout;
    }

    /**
     * @param only a partition's id, or {@link ClaimWaiters#ANY_PARTITION}
     * @param preferred is tried first, if it exists
     * @param fills whether the jobs may come from several partitions
     */
    record Request(
            GroupName name,
            Group group,
            int only,
            @Nullable Long preferred,
            int userId,
            Duration waitFor,
            int maxJobs,
            boolean fills) {}

    /** Makes the claim or the receive for one partition. */
    interface Taker {
        ClaimCall<Grant> call(GroupOptions options, int maxJobs);

        /** Returns the taker for a further partition of a request that has these jobs, or null if it wants no more. */
        default @Nullable Taker after(List<Taken> found) {
            return this;
        }

        /** Is told of a partition that may have granted jobs, although its reply has not come. */
        default void gotNoReply(PartitionSpec partition) {}
    }

    /** The jobs that one partition has granted. */
    record Taken(Group group, PartitionSpec partition, PartitionLog log, Grant grant) {}

    /**
     * @param sleepWrapper as for {@link ClaimService#claim}
     * @return empty if there was no work in time, or the server stops
     */
    List<Taken> find(Request request, Consumer<Runnable> sleepWrapper, Taker taker) {
        var search = new Search(request, taker);
        if (request.group.entry().options().hasLimits()) {
            // This does not queue behind waiting workers. They are woken one by one, which is too slow for a high
            // limit.
            search.tryWithPermit(request.group);
        } else if (request.waitFor.isZero() || !waiters.hasIdleWorkers(search.groupId)) {
            // If others wait for any partition, none has work.
            search.tryAll(request.maxJobs);
        }
        // A wait takes a thread in each partition, and only the memory budget of the groups limits these.
        if (search.found.isEmpty() && search.noMemory != null) {
            throw search.noMemory;
        }
        if (search.found.isEmpty() && !search.isOver && !request.waitFor.isZero()) {
            waiters.await(
                    search.groupId,
                    request.only,
                    request.userId,
                    Deadline.in(request.waitFor),
                    sleepWrapper,
                    search::tryOffer);
        }
        if (!search.found.isEmpty()) {
            search.fill();
        } else if (search.failure != null && (request.waitFor.isZero() || !search.failureCounts.passed())) {
            throw search.failure;
        }
        return search.found;
    }

    /** Ends at the request's first offer, which then passes to the next worker. */
    void awaitWork(Request request, Consumer<Runnable> sleepWrapper) {
        waiters.await(
                request.group.id(),
                request.only,
                request.userId,
                Deadline.in(request.waitFor),
                sleepWrapper,
                partitionId -> ClaimWaiters.Attempt.CLAIMED);
    }

    /** Takes back jobs that do not reach their worker. Does not throw, because their lease ends in any case. */
    void withdraw(Taken taken) {
        int groupId = taken.group.entry().id();
        try {
            var call = new ClaimCall.Withdraw(taken.grant.token(), taken.grant.offsets());
            CallerCheck.without(() -> router.call(taken.partition, groupId, call, Deadline.in(writeTimeout)));
        } catch (KeptlogException e) {
            LOG.info(
                    "Jobs that did not reach their worker wait for the end of their lease: partition={} group={}: {}",
                    taken.partition.ref(),
                    groupId,
                    e.reason());
        }
    }

    /** One request's attempts. A partition that fails does not keep the others from being served. */
    private final class Search {
        private final Request request;
        private Taker taker;
        private final ClaimId.Group groupId;
        private final List<Taken> found = new ArrayList<>(1);
        private int partitions;
        private int lastTried;
        private int failures;

        /** Whether a partition has said that this request must claim nothing more. */
        private boolean isOver;

        private @Nullable KeptlogException failure;
        private @Nullable KeptlogException noMemory;
        private Deadline failureCounts = Deadline.inMillis(0);

        Search(Request request, Taker taker) {
            this.request = request;
            this.taker = taker;
            this.groupId = request.group.id();
            this.partitions = request.group.topic().partitions().size();
        }

        /** A group with limits tries the partitions in turn here too, or else a busy one could take all the room. */
        ClaimWaiters.Attempt tryOffer(int partitionId) {
            Group group = currentGroup();
            return group.entry().options().hasLimits()
                    ? tryWithPermit(group)
                    : tryPartition(partitionId, request.maxJobs);
        }

        ClaimWaiters.Attempt tryWithPermit(Group group) {
            var permits = new Permits(router, group);
            Permit permit;
            try {
                permit = permits.acquire(request.maxJobs, Deadline.in(writeTimeout));
            } catch (KeptlogException e) {
                return failed(e);
            }
            if (permit.jobs() == 0) {
                return ClaimWaiters.Attempt.EMPTY;
            }
            int failuresBefore = failures;
            partitions = group.topic().partitions().size();
            try {
                tryAll(permit.jobs());
            } finally {
                if (found.isEmpty()) {
                    permits.giveBack(permit, Deadline.in(writeTimeout));
                }
            }
            if (found.isEmpty()) {
                return isOver
                        ? ClaimWaiters.Attempt.CLAIMED
                        : failures > failuresBefore ? ClaimWaiters.Attempt.FAILED : ClaimWaiters.Attempt.EMPTY;
            }
            if (permits.commit(permit, found.getFirst().partition, foundJobs(), Deadline.in(writeTimeout))) {
                return ClaimWaiters.Attempt.CLAIMED;
            }
            withdraw(found.removeFirst());
            return ClaimWaiters.Attempt.EMPTY;
        }

        private int foundJobs() {
            int jobs = 0;
            for (Taken taken : found) {
                jobs += taken.grant.offsets().length;
            }
            return jobs;
        }

        void tryAll(int maxJobs) {
            if (request.only != ClaimWaiters.ANY_PARTITION) {
                tryPartition(request.only, maxJobs);
                return;
            }
            var deadline = Deadline.in(writeTimeout);
            Long preferred = request.preferred;
            int first = preferred != null && preferred < partitions
                    ? preferred.intValue()
                    : nextPartitions.get(groupId, id -> 0);
            for (int tried = 0; tried < partitions && found.isEmpty() && !isOver && !deadline.passed(); tried++) {
                int partition = (first + tried) % partitions;
                if (partitions > 1 && preferred == null) {
                    nextPartitions.put(groupId, partition + 1);
                }
                tryPartition(partition, maxJobs);
            }
        }

        void fill() {
            if (!request.fills || found.getFirst().group.entry().options().hasLimits()) {
                return;
            }
            var deadline = Deadline.inMillis(FILLING_MAX_MILLIS);
            for (int tried = 1; tried < partitions && foundJobs() < request.maxJobs && !deadline.passed(); tried++) {
                Taker further = taker.after(found);
                if (further == null || isOver) {
                    return;
                }
                taker = further;
                tryPartition((lastTried + 1) % partitions, request.maxJobs - foundJobs());
            }
        }

        private Group currentGroup() {
            Group group = Group.find(catalog.state(), request.name);
            if (!group.id().equals(groupId)) {
                throw new KeptlogException(
                        ErrorCode.CONSUMER_GROUP_ID_NOT_FOUND,
                        "The group was deleted while this claim waited.",
                        "group_id");
            }
            return group;
        }

        private ClaimWaiters.Attempt tryPartition(int partitionId, int maxJobs) {
            lastTried = partitionId;
            Group group = currentGroup();
            if (request.only == ClaimWaiters.ANY_PARTITION
                    && partitionId >= group.topic().partitions().size()) {
                return ClaimWaiters.Attempt.EMPTY;
            }
            PartitionSpec partition = CatalogLookup.partition(group.topic(), partitionId);
            var deadline = Deadline.in(writeTimeout);
            try {
                PartitionLog log = openLogs.require(partition, deadline, ErrorCode.TRANSIENT_NOT_ACCEPTED);
                Grant grant = router.call(
                        partition, group.entry().id(), taker.call(group.entry().options(), maxJobs), deadline);
                if (grant.repeat() == Grant.Repeat.OVER) {
                    // This ends the request's wait, and the partition's work is offered to the next worker.
                    isOver = true;
                    return ClaimWaiters.Attempt.CLAIMED;
                }
                if (grant.isEmpty()) {
                    return ClaimWaiters.Attempt.EMPTY;
                }
                found.add(new Taken(group, partition, log, grant));
                return ClaimWaiters.Attempt.CLAIMED;
            } catch (KeptlogException e) {
                if (e.code() == ErrorCode.OFFSET_WRITE_TIMEOUT) {
                    taker.gotNoReply(partition);
                }
                return failed(e);
            }
        }

        private ClaimWaiters.Attempt failed(KeptlogException e) {
            failures++;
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

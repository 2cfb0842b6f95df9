// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.groups;

import com.github.benmanes.caffeine.cache.Cache;
import com.github.benmanes.caffeine.cache.Caffeine;
import io.keptlog.claims.ClaimRouter;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.Identifier;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.catalog.CatalogChange;
import io.keptlog.domain.catalog.CatalogState;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.domain.catalog.TopicEntry.GroupEntry;
import io.keptlog.domain.claims.ClaimCall;
import io.keptlog.domain.claims.ClaimId;
import io.keptlog.domain.claims.Grant;
import io.keptlog.domain.claims.GroupOptions.Order;
import io.keptlog.domain.claims.Settled;
import io.keptlog.service.CatalogLookup;
import io.keptlog.service.CatalogLookup.Missing;
import io.keptlog.service.FormatGate;
import io.keptlog.service.OpenLogs;
import io.keptlog.service.WaitingClients;
import io.keptlog.storage.Catalog;
import io.keptlog.storage.Format;
import java.time.Duration;
import java.util.function.Consumer;
import java.util.function.LongFunction;
import org.jspecify.annotations.Nullable;

/**
 * Claims: finds a partition that has work for a group, and takes a worker's answers to the partition of its claim. After OFFSET_WRITE_TIMEOUT and
 * SYNC_FAILED a call may have been carried out; after any other error nothing changed. Thread-safe.
 */
public final class ClaimService {
    private static final int TURNS_REMEMBERED_MAX = 10_000;

    /** A wait that ends empty reports a failure only if it is this recent: a failover that is over is no news. */
    private static final int FAILURE_COUNTS_MILLIS = 2_000;

    private final Catalog catalog;
    private final OpenLogs openLogs;
    private final ClaimRouter router;
    private final ClaimWaiters waiters;
    private final Duration writeTimeout;
    /** The partition that each group tries first. */
    private final Cache<ClaimId.Group, Integer> turns = Caffeine.newBuilder()
            .maximumSize(TURNS_REMEMBERED_MAX)
            .executor(Runnable::run)
            .build();

    public ClaimService(
            Catalog catalog,
            OpenLogs openLogs,
            ClaimRouter router,
            WaitingClients waitingClients,
            Duration writeTimeout) {
        this.catalog = catalog;
        this.openLogs = openLogs;
        this.router = router;
        this.waiters = new ClaimWaiters(catalog, router, waitingClients);
        this.writeTimeout = writeTimeout;
    }

    /** The group that a request names. */
    public record GroupName(Identifier stream, Identifier topic, Identifier group) {}

    /**
     * @param prefetch as for {@link ClaimCall.Claim}; null for none
     * @param maxBytes of the payloads; the first message is taken whatever its size
     * @param leaseMillis null for the group's lease
     * @param partitionId unsigned 32-bit number; null for any partition
     */
    public record ClaimRequest(
            GroupName name,
            int userId,
            int maxMessages,
            @Nullable Integer prefetch,
            long maxBytes,
            Duration waitFor,
            @Nullable Long leaseMillis,
            @Nullable Long partitionId) {}

    /** A claim and the way to its messages. */
    public record Claimed(String claimId, int partitionId, Order order, Grant grant, JobMessages messages) {}

    record Group(TopicEntry topic, GroupEntry entry) {
        static Group find(CatalogState state, GroupName name) {
            TopicEntry topic = CatalogLookup.topic(state, name.stream, name.topic, Missing.SPECIFIC);
            return new Group(topic, CatalogLookup.group(topic, name.group, Missing.SPECIFIC));
        }

        ClaimId.Group id() {
            return new ClaimId.Group(topic.streamId(), topic.id(), entry.id(), entry.createdAtMicros());
        }
    }

    /**
     * Claims messages of one partition, or waits for some.
     *
     * @param around runs each wait. Afterwards, before anything is claimed, it throws if the caller has gone or may no longer poll here
     * @return null if there was nothing to claim in time, or the server stops
     */
    public @Nullable Claimed claim(ClaimRequest request, Consumer<Runnable> around) {
        Group group = beginClaims(request.name);
        int only = request.partitionId == null
                ? ClaimWaiters.ANY_PARTITION
                : CatalogLookup.partition(group.topic, request.partitionId)
                        .ref()
                        .partitionId();
        var search = new Search(request, group.id());
        // If others wait for any partition, none has work.
        if (request.waitFor.isZero() || !waiters.hasIdleWorkers(group.id())) {
            search.tryAll(group.topic.partitions().size(), only);
        }
        // A wait takes a thread in each partition, and only the memory budget of the groups limits these.
        if (search.found == null && search.noMemory != null) {
            throw search.noMemory;
        }
        if (search.found == null && !request.waitFor.isZero()) {
            waiters.await(group.id(), only, request.userId, Deadline.in(request.waitFor), around, search::tryPartition);
        }
        if (search.found == null
                && search.failure != null
                && (request.waitFor.isZero() || !search.failureCounts.passed())) {
            throw search.failure;
        }
        return search.found;
    }

    /** One request's attempts. A partition that fails does not keep the others from being served. */
    private final class Search {
        private final ClaimRequest request;
        private final ClaimId.Group groupId;
        private @Nullable Claimed found;
        private @Nullable KeptlogException failure;
        private @Nullable KeptlogException noMemory;
        private Deadline failureCounts = Deadline.inMillis(0);

        Search(ClaimRequest request, ClaimId.Group groupId) {
            this.request = request;
            this.groupId = groupId;
        }

        void tryAll(int partitions, int only) {
            if (only != ClaimWaiters.ANY_PARTITION) {
                tryPartition(only);
                return;
            }
            var deadline = Deadline.in(writeTimeout);
            int first = turns.get(groupId, id -> 0);
            for (int tried = 0; tried < partitions && found == null && !deadline.passed(); tried++) {
                int partition = (first + tried) % partitions;
                if (partitions > 1) {
                    turns.put(groupId, partition + 1);
                }
                tryPartition(partition);
            }
        }

        ClaimWaiters.Attempt tryPartition(int partitionId) {
            Group group = Group.find(catalog.state(), request.name);
            if (!group.id().equals(groupId)) {
                throw new KeptlogException(
                        ErrorCode.CONSUMER_GROUP_ID_NOT_FOUND,
                        "The group was deleted while this claim waited.",
                        "group_id");
            }
            if (request.partitionId == null
                    && partitionId >= group.topic.partitions().size()) {
                return ClaimWaiters.Attempt.EMPTY;
            }
            PartitionSpec partition = CatalogLookup.partition(group.topic, partitionId);
            long leaseMillis = request.leaseMillis != null
                    ? request.leaseMillis
                    : group.entry.options().leaseMillis();
            var deadline = Deadline.in(writeTimeout);
            try {
                var log = openLogs.require(partition, deadline, ErrorCode.TRANSIENT_NOT_ACCEPTED);
                Grant grant = router.call(
                        partition,
                        groupId.groupId(),
                        new ClaimCall.Claim(
                                request.userId, request.maxMessages, request.maxBytes, leaseMillis, request.prefetch),
                        deadline);
                if (grant.isEmpty()) {
                    return ClaimWaiters.Attempt.EMPTY;
                }
                String claimId = new ClaimId(partitionId, partition.incarnation(), grant.token()).text(groupId);
                found = new Claimed(
                        claimId,
                        partitionId,
                        group.entry.options().order(),
                        grant,
                        new JobMessages(
                                catalog,
                                openLogs,
                                log,
                                grant.offsets(),
                                grant.pastOrNone().copies()));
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

    /** The first claim of a group is noted in the catalog. */
    Group beginClaims(GroupName name) {
        Group group = Group.find(catalog.state(), name);
        if (group.entry.claimed()) {
            return group;
        }
        new FormatGate(catalog).require(Format.EVENTS, "Claims");
        catalog.change(state -> {
            Group now = Group.find(state, name);
            return new CatalogChange.GroupUpdated(now.topic.streamId(), now.topic.id(), now.entry.afterFirstClaim());
        });
        return Group.find(catalog.state(), name);
    }

    /** @param partitionId the partition that answered */
    public record Receipt(int partitionId, Settled settled) {}

    /**
     * Acknowledges, extends or releases a claim.
     *
     * @param call gets the claim's token
     */
    public Receipt settle(GroupName name, String claimId, LongFunction<ClaimCall.Settling> call) {
        Group group = Group.find(catalog.state(), name);
        ClaimId id = ClaimId.parse(claimId, group.id());
        PartitionSpec partition = partitionOf(group, id);
        if (partition == null) {
            // Another broker may have added the partition a moment ago.
            partition = partitionOf(Group.find(catalog.latest(), name), id);
        }
        if (partition == null) {
            throw new KeptlogException(
                    ErrorCode.CLAIM_EXPIRED,
                    "The partition of this claim was purged or deleted. Nothing was changed.",
                    "claim_id");
        }
        return call(group, partition, call.apply(id.token()));
    }

    private static @Nullable PartitionSpec partitionOf(Group group, ClaimId id) {
        if (id.partitionId() < 0 || id.partitionId() >= group.topic.partitions().size()) {
            return null;
        }
        PartitionSpec partition = CatalogLookup.partition(group.topic, id.partitionId());
        return partition.incarnation() == id.incarnation() ? partition : null;
    }

    /** @param partitionId unsigned 32-bit number */
    public Receipt unblock(GroupName name, long partitionId, ClaimCall.Unblock call) {
        Group group = Group.find(catalog.state(), name);
        return call(group, CatalogLookup.partition(group.topic, partitionId), call);
    }

    private Receipt call(Group group, PartitionSpec partition, ClaimCall.Settling call) {
        new FormatGate(catalog).require(Format.EVENTS, "Claims");
        return new Receipt(
                partition.ref().partitionId(),
                router.call(partition, group.entry.id(), call, Deadline.in(writeTimeout)));
    }
}

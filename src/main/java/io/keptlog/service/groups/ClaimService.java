// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.groups;

import com.google.common.primitives.Ints;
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
import io.keptlog.domain.claims.GroupOptions;
import io.keptlog.domain.claims.GroupOptions.Order;
import io.keptlog.domain.claims.Settled;
import io.keptlog.service.CatalogLookup;
import io.keptlog.service.CatalogLookup.Missing;
import io.keptlog.service.OpenLogs;
import io.keptlog.service.WaitingClients;
import io.keptlog.storage.Catalog;
import io.keptlog.storage.Format;
import io.keptlog.storage.PartitionLog;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.function.Consumer;
import java.util.function.LongFunction;
import java.util.function.Predicate;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * Claims: finds a partition that has work for a group, and takes a worker's answers to the partition of its claim. After OFFSET_WRITE_TIMEOUT and
 * SYNC_FAILED a call may have been carried out; after any other error nothing changed. Thread-safe.
 */
public final class ClaimService {
    private final Catalog catalog;
    private final OpenLogs openLogs;
    private final ClaimRouter router;
    private final GroupStarts starts;
    private final WorkFinder finder;
    private final Duration writeTimeout;

    public ClaimService(
            Catalog catalog,
            OpenLogs openLogs,
            ClaimRouter router,
            GroupStarts starts,
            WaitingClients waitingClients,
            Duration writeTimeout) {
        this.catalog = catalog;
        this.openLogs = openLogs;
        this.router = router;
        this.starts = starts;
        this.finder = new WorkFinder(
                catalog, openLogs, router, new ClaimWaiters(catalog, router, waitingClients), writeTimeout);
        this.writeTimeout = writeTimeout;
    }

    /** The group that a request names. */
    public record GroupName(Identifier stream, Identifier topic, Identifier group) {}

    /**
     * @param prefetch as for {@link ClaimCall.Claim}; null for none
     * @param maxBytes of the payloads; the first message is taken whatever its size
     * @param leaseMillis null for the group's lease
     * @param partitionId unsigned 32-bit number; null for any partition
     * @param preferred the partition to try first; null for the next in turn
     */
    public record ClaimRequest(
            GroupName name,
            int userId,
            int maxMessages,
            @Nullable Integer prefetch,
            long maxBytes,
            Duration waitFor,
            @Nullable Long leaseMillis,
            @Nullable Long partitionId,
            @Nullable Long preferred) {}

    /**
     * A claim and the way to its messages.
     *
     * @param isLastDelivery whether a failure or an expired lease would make one of its jobs a dead letter
     * @param withdraw run it if the reply cannot be sent, so that the delivery does not count
     */
    public record Claimed(
            String claimId,
            int partitionId,
            Order order,
            Grant grant,
            boolean isLastDelivery,
            JobMessages messages,
            Runnable withdraw) {}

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
     * @param sleepWrapper runs each wait. Afterwards, before anything is claimed, it throws if the caller has gone or may no longer poll here
     * @return null if there was nothing to claim in time, or the server stops
     */
    public @Nullable Claimed claim(ClaimRequest request, Consumer<Runnable> sleepWrapper) {
        List<WorkFinder.Taken> found = finder.find(
                searchFor(request, false), sleepWrapper, (options, maxJobs) -> callFor(request, options, maxJobs));
        return found.isEmpty() ? null : claimed(found.getFirst());
    }

    /** Waits as {@link #claim} does, until a claim is worth trying. It claims nothing, so its caller may leave at any time. */
    public void awaitWork(ClaimRequest request, Consumer<Runnable> sleepWrapper) {
        finder.awaitWork(searchFor(request, false), sleepWrapper);
    }

    /** @param fills whether the jobs may come from several partitions */
    WorkFinder.Request searchFor(ClaimRequest request, boolean fills) {
        Group group = beginClaims(request.name);
        int only = request.partitionId == null
                ? ClaimWaiters.ANY_PARTITION
                : CatalogLookup.partition(group.topic, request.partitionId)
                        .ref()
                        .partitionId();
        return new WorkFinder.Request(
                request.name,
                group,
                only,
                request.preferred,
                request.userId,
                request.waitFor,
                request.maxMessages,
                fills);
    }

    static ClaimCall.Claim callFor(ClaimRequest request, GroupOptions options, int maxJobs) {
        // The lease of a queue can be shorter or longer than a claim allows.
        long leaseMillis = request.leaseMillis != null
                ? request.leaseMillis
                : Math.clamp(options.leaseMillis(), GroupOptions.LEASE_MIN_MILLIS, GroupOptions.LEASE_MAX_MILLIS);

        // Prefetched jobs would use up the limits while they wait in one worker, and then run in a burst.
        return new ClaimCall.Claim(
                request.userId, maxJobs, request.maxBytes, leaseMillis, options.hasLimits() ? null : request.prefetch);
    }

    Claimed claimed(WorkFinder.Taken taken) {
        Grant grant = taken.grant();
        int partitionId = taken.partition().ref().partitionId();
        return new Claimed(
                new ClaimId(partitionId, taken.partition().incarnation(), grant.token())
                        .text(taken.group().id()),
                partitionId,
                taken.group().entry.options().order(),
                grant,
                grant.deliveries().length > 0
                        && Ints.max(grant.deliveries())
                                >= taken.group().entry.options().maxDeliveries(),
                messages(taken.log(), grant, grant.offsets()),
                () -> finder.withdraw(taken));
    }

    /** @param offsets some of the grant's, ascending */
    JobMessages messages(PartitionLog log, Grant grant, long[] offsets) {
        return new JobMessages(
                catalog, openLogs, log, offsets, grant.pastOrNone().copies(), grant.messages());
    }

    /** Claims and receives of a group wait in the same line. */
    WorkFinder finder() {
        return finder;
    }

    /** The first claim of a group is noted in the catalog. */
    private Group beginClaims(GroupName name) {
        return note(name, GroupEntry::hasFixedOrder, GroupEntry::afterFirstClaim);
    }

    /** Lets the group store decisions about its jobs, such as a cancellation, although no worker may have claimed yet. */
    Group beginDecisions(GroupName name) {
        return note(name, GroupEntry::claimed, GroupEntry::afterFirstDecision);
    }

    private Group note(GroupName name, Predicate<GroupEntry> isNoted, UnaryOperator<GroupEntry> noted) {
        Group group = Group.find(catalog.state(), name);
        if (isNoted.test(group.entry)) {
            return group;
        }
        starts.change((state, lookup) -> {
            Group now = Group.find(state, name);
            GroupEntry entry = now.entry.protectsJobs() ? now.entry : lookup.protecting(now.topic, now.entry, null);
            return new CatalogChange.GroupUpdated(now.topic.streamId(), now.topic.id(), noted.apply(entry));
        });
        openLogs.topicChanged(group.topic, catalog.state());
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
        PartitionSpec partition = findPartition(name, group, id.partitionId(), id.incarnation());
        try {
            if (partition != null) {
                return call(group, partition, call.apply(id.token()));
            }
        } catch (KeptlogException e) {
            if (e.code() != ErrorCode.PARTITION_NOT_FOUND || catalog.latest().has(Objects.requireNonNull(partition))) {
                throw e;
            }
        }
        throw new KeptlogException(
                ErrorCode.CLAIM_EXPIRED,
                "The partition of this claim was purged or deleted. Nothing was changed.",
                "claim_id");
    }

    /** Null if the partition was purged or deleted. */
    @Nullable
    PartitionSpec findPartition(GroupName name, Group group, int partitionId, long incarnation) {
        PartitionSpec partition = partitionOf(group, partitionId, incarnation);
        // Another broker may have added the partition a moment ago.
        return partition != null
                ? partition
                : partitionOf(Group.find(catalog.latest(), name), partitionId, incarnation);
    }

    private static @Nullable PartitionSpec partitionOf(Group group, int partitionId, long incarnation) {
        if (partitionId < 0 || partitionId >= group.topic.partitions().size()) {
            return null;
        }
        PartitionSpec partition = CatalogLookup.partition(group.topic, partitionId);
        return partition.incarnation() == incarnation ? partition : null;
    }

    /** @param partitionId unsigned 32-bit number */
    public Receipt unblock(GroupName name, long partitionId, ClaimCall.Unblock call) {
        Group group = Group.find(catalog.state(), name);
        return call(group, CatalogLookup.partition(group.topic, partitionId), call);
    }

    private Receipt call(Group group, PartitionSpec partition, ClaimCall.Settling call) {
        ClaimCall.Settling sent = call instanceof ClaimCall.Release release && !catalog.uses(Format.BEGUN_JOBS)
                ? release.beforeBegunJobs()
                : call;
        Settled settled = router.call(partition, group.entry.id(), sent, Deadline.in(writeTimeout));
        if (!(call instanceof ClaimCall.Extend)) {
            new Permits(router, group).leasesEnded();
        }
        return new Receipt(partition.ref().partitionId(), settled);
    }
}

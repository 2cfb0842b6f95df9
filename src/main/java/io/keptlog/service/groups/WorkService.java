// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.groups;

import com.google.common.hash.Hashing;
import io.keptlog.claims.ClaimRouter;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.claims.ClaimCall;
import io.keptlog.domain.claims.ClaimId;
import io.keptlog.domain.claims.Grant;
import io.keptlog.domain.claims.GroupOptions;
import io.keptlog.domain.claims.JobOutcome;
import io.keptlog.domain.claims.JobValue;
import io.keptlog.domain.claims.Reported;
import io.keptlog.domain.claims.Worker;
import io.keptlog.service.CatalogLookup;
import io.keptlog.service.OpenLogs;
import io.keptlog.service.groups.ClaimService.ClaimRequest;
import io.keptlog.service.groups.ClaimService.Claimed;
import io.keptlog.service.groups.ClaimService.Group;
import io.keptlog.service.groups.WorkFinder.Taken;
import io.keptlog.service.send.ParallelTasks;
import io.keptlog.storage.Catalog;
import io.keptlog.storage.Format;
import io.keptlog.storage.PartitionLog;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Serves the call with which a worker reports outcomes, extends leases and fills its free slots. Each partition gets
 * its part of the report in one step, and all partitions get theirs at the same time, so that they share a sync.
 * Thread-safe.
 */
public final class WorkService {
    private final Catalog catalog;
    private final OpenLogs openLogs;
    private final ClaimRouter router;
    private final ClaimService claims;
    private final Duration writeTimeout;
    private final LostClaims lostClaims;
    private final EarlierClaims earlierClaims;

    public WorkService(
            Catalog catalog, OpenLogs openLogs, ClaimRouter router, ClaimService claims, Duration writeTimeout) {
        this.catalog = catalog;
        this.openLogs = openLogs;
        this.router = router;
        this.claims = claims;
        this.writeTimeout = writeTimeout;
        this.lostClaims = new LostClaims(router);
        this.earlierClaims = new EarlierClaims(openLogs, router, writeTimeout);
    }

    /**
     * @param wanted has the number of free slots as its {@code maxMessages}, which can be 0
     * @param callId lets a later call get the jobs of this one again, or take them back; null if the worker has sent none
     * @param hasVerdict whether the reply has a verdict, and therefore hides an error of the claiming
     * @param onDead whether the worker takes jobs that have failed for good, to run their hooks
     */
    public record Slots(ClaimRequest wanted, @Nullable String callId, boolean hasVerdict, boolean onDead) {}

    public record Outcome(String claimId, JobOutcome outcome) {}

    /**
     * @param outcomes in the order in which the jobs ended
     * @param extensions the ids of the claims to extend, each with the progress of some of its jobs
     * @param unanswered the ids of earlier calls whose replies have not reached the worker
     */
    public record Report(
            Worker worker, List<Outcome> outcomes, Map<String, List<JobValue>> extensions, List<String> unanswered) {
        /** Returns whether the worker waits for a verdict, which a wait for jobs must not delay. */
        public boolean needsVerdict() {
            return !outcomes.isEmpty() || !extensions.isEmpty();
        }
    }

    /** @param offset null if the extension of the claim was refused */
    public record Refusal(String claimId, @Nullable Long offset, String code, String reason) {}

    public record Effect(String claimId, Reported.Effect effect) {}

    /**
     * @param failure null unless a partition has failed. Its part of the report may then have been applied or not
     * @param claimed null unless the step of the report has also filled the slots
     */
    public record Verdict(
            List<Refusal> refused,
            List<Effect> effects,
            @Nullable String resultsNotKept,
            @Nullable String progressNotKept,
            @Nullable RuntimeException failure,
            @Nullable List<Claimed> claimed) {}

    public GroupOptions optionsOf(ClaimService.GroupName name) {
        return Group.find(catalog.state(), name).entry().options();
    }

    /** Applies a report. If it throws, it has changed nothing. */
    public Verdict report(Report report, Slots slots) {
        ClaimRequest wanted = slots.wanted;
        boolean claimsJobs = wanted.maxMessages() > 0 || !report.unanswered.isEmpty();
        Group group = claimsJobs ? claims.searchFor(wanted, false).group() : Group.find(catalog.state(), wanted.name());
        var sorted = new SortedReport(report, wanted.name(), group);
        List<Part> parts = List.copyOf(sorted.parts.values());
        Part only = parts.size() == 1 && canFillInOneStep(parts.getFirst(), wanted, group) ? parts.getFirst() : null;
        ClaimCall.Fill fill =
                only == null ? null : takerFor(slots).call(group.entry().options(), wanted.maxMessages());
        ParallelTasks.start(parts.size(), index -> parts.get(index).send(report, group, fill))
                .close();
        if (!report.outcomes.isEmpty() || !report.unanswered.isEmpty()) {
            new Permits(router, group).leasesEnded();
        }
        return verdict(sorted, parts, only == null ? null : only.claimed(group));
    }

    /**
     * A step can claim only from its own partition. If the worker may claim from others too, they must get their turn.
     * A group with limits needs a permit, for which the outcomes must first make room.
     */
    private static boolean canFillInOneStep(Part part, ClaimRequest wanted, Group group) {
        Long named = wanted.partitionId();
        return wanted.maxMessages() > 0
                && part.needsVerdict()
                && !group.entry().options().hasLimits()
                && (named == null
                        ? group.topic().partitions().size() == 1
                        : named == part.partition.ref().partitionId());
    }

    private Verdict verdict(SortedReport sorted, List<Part> parts, @Nullable List<Claimed> claimed) {
        List<Refusal> refused = sorted.refused;
        var effects = new ArrayList<Effect>();
        String resultsNotKept = sorted.dropsResultErrors
                ? "A 'result_error' is not kept until every broker of the cluster is upgraded."
                : null;
        String progressNotKept = null;
        RuntimeException failure = null;
        for (Part part : parts) {
            Reported reply = part.reply;
            if (reply != null) {
                reply.refused()
                        .forEach(one -> refused.add(new Refusal(
                                part.idOf(one.token()), one.offset(), one.code().code(), one.reason())));
                reply.effects().forEach(one -> effects.add(new Effect(part.idOf(one.token()), one)));
                resultsNotKept = resultsNotKept == null ? reply.resultsNotKept() : resultsNotKept;
                progressNotKept = progressNotKept == null ? reply.progressNotKept() : progressNotKept;
            } else if (part.failure instanceof KeptlogException e
                    && e.code() == ErrorCode.PARTITION_NOT_FOUND
                    && !catalog.latest().has(part.partition)) {
                part.refuseAll(refused, partitionIsGone());
            } else if (part.needsVerdict()) {
                failure = part.failure;
            }
        }
        return new Verdict(refused, effects, resultsNotKept, progressNotKept, failure, claimed);
    }

    private static KeptlogException partitionIsGone() {
        return new KeptlogException(ErrorCode.CLAIM_EXPIRED, "The partition of this claim was purged or deleted.");
    }

    /**
     * Claims jobs for the free slots, with at most one claim in each partition. A repeated call gets the claims of its
     * earlier attempt instead.
     *
     * @param sleepWrapper as for {@link ClaimService#claim}
     */
    public List<Claimed> fill(Slots slots, Consumer<Runnable> sleepWrapper) {
        ClaimRequest wanted = slots.wanted;
        WorkFinder.Request search = claims.searchFor(wanted, wanted.partitionId() == null);
        var taker = takerFor(slots);
        List<Taken> found;
        try {
            Long token = taker.token();
            List<Taken> earlier = token == null || !catalog.uses(Format.BEGUN_JOBS)
                    ? null
                    : earlierClaims.find(search, token, taker.attempt, taker::gotNoReply);
            found = earlier != null ? earlier : claims.finder().find(search, sleepWrapper, taker);
        } catch (KeptlogException e) {
            // A worker that gets the error names this call itself, or repeats it under the same id.
            if (slots.hasVerdict) {
                withdrawUnseen(taker, search.group(), List.of());
            }
            throw e;
        }
        withdrawUnseen(taker, search.group(), found);
        return found.stream().map(claims::claimed).toList();
    }

    /** Takes back what silent partitions may have granted to a call, except the claims that it has got after all. */
    private void withdrawUnseen(SlotTaker taker, Group group, List<Taken> found) {
        Long token = taker.token();
        if (token == null || taker.silent.isEmpty()) {
            return;
        }
        int userId = taker.slots.wanted.userId();
        for (PartitionSpec partition : taker.silent) {
            if (found.stream()
                    .noneMatch(taken -> taken.partition().ref().equals(partition.ref())
                            && taken.grant().token() == token)) {
                lostClaims.withdrawLater(partition, group.entry().id(), userId, List.of(token));
            }
        }
    }

    /** Derives the token of a call's claims from its id, so that a restart or a failover cannot forget the link. */
    private static long tokenOf(int userId, String callId) {
        return Hashing.farmHashFingerprint64()
                .hashUnencodedChars(userId + " " + callId)
                .asLong();
    }

    private SlotTaker takerFor(Slots slots) {
        boolean onDead = slots.onDead && catalog.uses(Format.BEGUN_JOBS);
        long attempt = ThreadLocalRandom.current().nextLong();
        return new SlotTaker(slots, onDead, attempt, slots.wanted.maxBytes(), true, new HashSet<>());
    }

    /**
     * @param attempt tells this request from its repeats
     * @param silent collects the partitions that have given no reply
     */
    private record SlotTaker(
            Slots slots, boolean onDead, long attempt, long maxBytes, boolean isFirst, Set<PartitionSpec> silent)
            implements WorkFinder.Taker {
        @Nullable
        Long token() {
            return slots.callId == null ? null : Long.valueOf(tokenOf(slots.wanted.userId(), slots.callId));
        }

        @Override
        public void gotNoReply(PartitionSpec partition) {
            silent.add(partition);
        }

        @Override
        public ClaimCall.Fill call(GroupOptions options, int maxJobs) {
            ClaimRequest wanted = slots.wanted;
            ClaimCall.Claim claim = ClaimService.callFor(wanted, options, maxJobs);
            return new ClaimCall.Fill(
                    wanted.userId(),
                    maxJobs,
                    Objects.requireNonNullElse(claim.prefetch(), 0),
                    maxBytes,
                    claim.leaseMillis(),
                    token(),
                    isFirst,
                    onDead,
                    attempt);
        }

        @Override
        public WorkFinder.@Nullable Taker after(List<Taken> found) {
            List<Grant.Filled> filled = found.stream()
                    .map(taken -> Objects.requireNonNull(taken.grant().filled()))
                    .toList();
            long bytesLeft = slots.wanted.maxBytes()
                    - filled.stream().mapToLong(Grant.Filled::payloadBytes).sum();
            return bytesLeft <= 0 || filled.getFirst().alone()
                    ? null
                    : new SlotTaker(slots, onDead, attempt, bytesLeft, false, silent);
        }
    }

    /** Sorts a report by partition, and refuses what belongs to no partition of the group. */
    private final class SortedReport {
        final Map<Integer, Part> parts = new TreeMap<>();
        final List<Refusal> refused = new ArrayList<>();
        boolean dropsResultErrors;

        private final ClaimService.GroupName name;
        private final Group group;
        private final Map<String, Place> places = new HashMap<>();

        private record Place(Part part, long token) {}

        SortedReport(Report report, ClaimService.GroupName name, Group group) {
            this.name = name;
            this.group = group;
            boolean knowsBegunJobs = catalog.uses(Format.BEGUN_JOBS);
            for (Outcome one : report.outcomes) {
                try {
                    Place place = places.computeIfAbsent(one.claimId, this::find);
                    JobOutcome outcome = knowsBegunJobs ? one.outcome : one.outcome.beforeBegunJobs();
                    dropsResultErrors |= one.outcome.hasResultError() && !knowsBegunJobs;
                    place.part.outcomes.add(new ClaimCall.Report.Entry(place.token, outcome));
                } catch (NoSuchClaim e) {
                    refuse(refused, one.claimId, one.outcome, e.why);
                }
            }
            report.extensions.forEach((claimId, progress) -> {
                try {
                    Place place = places.computeIfAbsent(claimId, this::find);
                    place.part.extensions.add(
                            new ClaimCall.Extend(report.worker.userId(), place.token, null, progress));
                } catch (NoSuchClaim e) {
                    refused.add(new Refusal(claimId, null, e.why.code().code(), e.why.reason()));
                }
            });
            for (int id = 0;
                    !report.unanswered.isEmpty()
                            && id < group.topic().partitions().size();
                    id++) {
                parts.putIfAbsent(id, new Part(CatalogLookup.partition(group.topic(), id)));
            }
        }

        private Place find(String claimId) {
            ClaimId id;
            try {
                id = ClaimId.parse(claimId, group.id());
            } catch (KeptlogException e) {
                throw e.code() == ErrorCode.CLAIM_NOT_FOUND ? new NoSuchClaim(e) : e;
            }
            PartitionSpec partition = claims.findPartition(name, group, id.partitionId(), id.incarnation());
            if (partition == null) {
                throw new NoSuchClaim(partitionIsGone());
            }
            Part part = parts.get(id.partitionId());
            // A purge can replace the partition while the report is being sorted.
            if (part != null && part.partition.incarnation() != partition.incarnation()) {
                throw KeptlogException.retryable(
                        ErrorCode.TRANSIENT_NOT_ACCEPTED, "The topic was purged just now. Nothing was changed.", 1);
            }
            part = parts.computeIfAbsent(id.partitionId(), first -> new Part(partition));
            part.claimIds.put(id.token(), claimId);
            return new Place(part, id.token());
        }
    }

    private static final class NoSuchClaim extends RuntimeException {
        final KeptlogException why;

        NoSuchClaim(KeptlogException why) {
            super(null, null, false, false);
            this.why = why;
        }
    }

    private static void refuse(List<Refusal> refused, String claimId, JobOutcome outcome, KeptlogException why) {
        outcome.offsets()
                .forEach(offset ->
                        refused.add(new Refusal(claimId, offset, why.code().code(), why.reason())));
    }

    /** One partition's part of a report, and then its reply. The end of the parallel tasks publishes the reply. */
    private final class Part {
        final PartitionSpec partition;
        final Map<Long, String> claimIds = new HashMap<>();
        final List<ClaimCall.Report.Entry> outcomes = new ArrayList<>();
        final List<ClaimCall.Extend> extensions = new ArrayList<>();

        @Nullable
        PartitionLog log;

        @Nullable
        Reported reply;

        @Nullable
        RuntimeException failure;

        Part(PartitionSpec partition) {
            this.partition = partition;
        }

        boolean needsVerdict() {
            return !claimIds.isEmpty();
        }

        String idOf(long token) {
            return Objects.requireNonNull(claimIds.get(token));
        }

        Part send(Report report, Group group, ClaimCall.@Nullable Fill fill) {
            int userId = report.worker.userId();
            List<Long> unanswered =
                    report.unanswered.stream().map(id -> tokenOf(userId, id)).toList();
            var call = new ClaimCall.Report(report.worker, outcomes, extensions, unanswered, fill);
            var deadline = Deadline.in(writeTimeout);
            try {
                if (fill != null) {
                    log = openLogs.require(partition, deadline, ErrorCode.TRANSIENT_NOT_ACCEPTED);
                }
                reply = router.call(partition, group.entry().id(), call, deadline);
            } catch (RuntimeException e) {
                failure = e;
                // A partition that is down must not stop the worker from claiming in the others.
                if (!needsVerdict()) {
                    lostClaims.withdrawLater(partition, group.entry().id(), userId, unanswered);
                }
            }
            return this;
        }

        @Nullable
        List<Claimed> claimed(Group group) {
            Grant grant = reply == null ? null : reply.grant();
            if (grant == null) {
                return null;
            }
            return grant.isEmpty()
                    ? List.of()
                    : List.of(claims.claimed(new Taken(group, partition, Objects.requireNonNull(log), grant)));
        }

        void refuseAll(List<Refusal> refused, KeptlogException why) {
            outcomes.forEach(one -> refuse(refused, idOf(one.token()), one.outcome(), why));
            extensions.forEach(one ->
                    refused.add(new Refusal(idOf(one.token()), null, why.code().code(), why.reason())));
        }
    }
}

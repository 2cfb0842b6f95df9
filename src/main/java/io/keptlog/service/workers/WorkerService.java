// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.workers;

import com.google.common.collect.Maps;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.catalog.UserEntry;
import io.keptlog.domain.claims.ClaimId;
import io.keptlog.domain.claims.Grant;
import io.keptlog.domain.claims.JobChoice;
import io.keptlog.domain.claims.JobPage.Listed;
import io.keptlog.domain.claims.JobState;
import io.keptlog.domain.claims.Worker;
import io.keptlog.service.groups.ClaimService.Claimed;
import io.keptlog.service.groups.ClaimService.GroupName;
import io.keptlog.service.groups.JobService;
import io.keptlog.service.groups.JobService.Position;
import io.keptlog.service.groups.Queue;
import io.keptlog.service.groups.QueueService.Delivery;
import io.keptlog.service.groups.QueueService.Received;
import io.keptlog.service.workers.WorkerRegistry.Census;
import io.keptlog.service.workers.WorkerRegistry.Held;
import io.keptlog.service.workers.WorkerRegistry.Snapshot;
import io.keptlog.storage.AllBrokers;
import io.keptlog.storage.Catalog;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Lists the workers of a group. The group says which jobs are running, and the registries of all brokers say who has claimed each, so an
 * acknowledgement through another broker leaves no wrong entry. Thread-safe.
 */
public final class WorkerService {
    private static final int WORKERS_LISTED_MAX = 1_000;
    private static final int JOBS_LISTED_MAX = 10;
    private static final int ASKING_MAX_MILLIS = 3_000;
    private static final int COUNTING_MAX_MILLIS = 1_000;

    private final Catalog catalog;
    private final JobService jobs;
    private final WorkerRegistry registry;
    private final AllBrokers.Query<ClaimId.Group, Snapshot> query;
    private final AllBrokers.Query<Boolean, Census> census;

    public WorkerService(Catalog catalog, JobService jobs, WorkerRegistry registry, AllBrokers brokers) {
        this.catalog = catalog;
        this.jobs = jobs;
        this.registry = registry;
        query = brokers.register("workers", ClaimId.Group.class, Snapshot.class, registry::snapshot);
        census = brokers.register("census", Boolean.class, Census.class, _ -> registry.census());
    }

    /** Asks no group, so a worker whose acknowledgement went to another broker counts until its lease would have ended. */
    public WorkerCounts count() {
        AllBrokers.Replies<Census> all = census.ask(true, Deadline.inMillis(COUNTING_MAX_MILLIS));
        Map<ClaimId.Group, Set<Long>> workers = all.replies().stream()
                .flatMap(broker -> broker.groups().stream())
                .collect(Collectors.groupingBy(
                        Census.Group::id,
                        Collectors.flatMapping(group -> group.workers().stream(), Collectors.toSet())));
        return new WorkerCounts(Maps.transformValues(workers, Set::size), all.complete());
    }

    /** Runs a claim, and remembers who has got its messages. */
    public @Nullable Claimed claiming(GroupName name, Worker worker, Supplier<@Nullable Claimed> claim) {
        ClaimId.Group group = idOf(name);
        Claimed got = registry.whileWaiting(group, worker, claim);
        if (got != null) {
            remember(group, worker, got);
        }
        return got;
    }

    /** The same for a call that fills a worker's slots with several claims. */
    public List<Claimed> filling(GroupName name, Worker worker, Supplier<List<Claimed>> fill) {
        ClaimId.Group group = idOf(name);
        List<Claimed> got = registry.whileWaiting(group, worker, fill);
        got.forEach(claim -> remember(group, worker, claim));
        return got;
    }

    private void remember(ClaimId.Group group, Worker worker, Claimed claim) {
        Grant grant = claim.grant();
        registry.granted(group, worker, claim.claimId(), claim.partitionId(), grant.offsets(), grant.leaseMillis());
    }

    /** The same for a receive from a queue. The handle of each message counts as the id of a claim. */
    public Received receiving(Queue queue, Worker worker, @Nullable Long leaseMillis, Supplier<Received> receive) {
        ClaimId.Group group = new NamedGroup(queue.topic(), queue.group()).id();
        Received got = registry.whileWaiting(group, worker, receive);
        long lease =
                Objects.requireNonNullElse(leaseMillis, queue.group().options().leaseMillis());
        for (Delivery one : got.deliveries()) {
            registry.granted(group, worker, one.handle(), one.partitionId(), new long[] {one.offset()}, lease);
        }
        return got;
    }

    private ClaimId.Group idOf(GroupName name) {
        return NamedGroup.find(catalog.state(), name).id();
    }

    /** @param sinceMillis Unix time of its claim; 0 if that is not known */
    public record RunningJob(int partitionId, long offset, long sinceMillis) {}

    /**
     * @param worker has only its user if no broker remembers the claims
     * @param user null if the user was deleted
     * @param waiting its claims that wait for a job
     * @param jobs those of the running ones that were claimed first
     * @param lastSeenMillis Unix time; 0 if that is not known
     */
    public record Row(
            Worker worker,
            @Nullable String user,
            int waiting,
            int running,
            List<RunningJob> jobs,
            long lastSeenMillis) {}

    /** @param complete false if a broker did not answer, or there is more than can be listed */
    public record Listing(List<Row> workers, boolean complete) {}

    private static final class Totals {
        final List<RunningJob> jobs = new ArrayList<>();
        int waiting;
        long lastSeenMillis;
    }

    /** The busiest first. */
    public Listing list(GroupName name) {
        AllBrokers.Replies<Snapshot> all = query.ask(idOf(name), Deadline.inMillis(ASKING_MAX_MILLIS));
        Map<Worker, Totals> workers = new HashMap<>();
        Map<Position, Held> newestClaims = new HashMap<>();
        for (Snapshot broker : all.replies()) {
            broker.workers()
                    .forEach(seen -> totals(workers, seen.worker(), seen.lastSeenMillis()).waiting += seen.waiting());
            for (Held claim : broker.claims()) {
                for (long offset : claim.offsets()) {
                    newestClaims.merge(
                            new Position(claim.partitionId(), offset),
                            claim,
                            (one, other) -> one.sinceMillis() >= other.sinceMillis() ? one : other);
                }
            }
        }
        boolean hasAllJobs = addRunningJobs(name, newestClaims, workers);
        return new Listing(
                workers.entrySet().stream()
                        .map(one -> row(one.getKey(), one.getValue()))
                        .sorted(Comparator.comparingInt((Row row) -> -row.running())
                                .thenComparing(row -> row.worker().toString()))
                        .limit(WORKERS_LISTED_MAX)
                        .toList(),
                all.complete() && hasAllJobs && workers.size() <= WORKERS_LISTED_MAX);
    }

    private static Totals totals(Map<Worker, Totals> workers, Worker worker, long seenMillis) {
        Totals totals = workers.computeIfAbsent(worker, first -> new Totals());
        totals.lastSeenMillis = Math.max(totals.lastSeenMillis, seenMillis);
        return totals;
    }

    /** Returns false if the time was over first. */
    private boolean addRunningJobs(GroupName name, Map<Position, Held> claims, Map<Worker, Totals> workers) {
        var running = new JobChoice(null, JobState.RUNNING, null, null);
        var enough = Deadline.inMillis(ASKING_MAX_MILLIS);
        Position from = Position.START;
        while (from != null && !enough.passed()) {
            JobService.Listing page = jobs.list(name, running, from, JobService.JOBS_MAX);
            for (JobService.Part part : page.parts()) {
                for (Listed job : part.jobs()) {
                    int userId = Objects.requireNonNullElse(job.userId(), -1);
                    Held claim = claims.get(new Position(part.partitionId(), job.offset()));
                    if (claim != null && claim.worker().userId() == userId) {
                        totals(workers, claim.worker(), claim.seenMillis())
                                .jobs
                                .add(new RunningJob(part.partitionId(), job.offset(), claim.sinceMillis()));
                    } else {
                        totals(workers, new Worker(userId, "", ""), 0)
                                .jobs
                                .add(new RunningJob(part.partitionId(), job.offset(), 0));
                    }
                }
            }
            from = page.next();
        }
        return from == null;
    }

    private Row row(Worker worker, Totals totals) {
        UserEntry user = catalog.state().users().get(worker.userId());
        return new Row(
                worker,
                user == null ? null : user.username(),
                totals.waiting,
                totals.jobs.size(),
                totals.jobs.stream()
                        .sorted(Comparator.comparingLong(RunningJob::sinceMillis))
                        .limit(JOBS_LISTED_MAX)
                        .toList(),
                totals.lastSeenMillis);
    }
}

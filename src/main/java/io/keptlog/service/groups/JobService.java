// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.groups;

import io.keptlog.claims.ClaimRouter;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.LongComputation;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.catalog.CatalogState;
import io.keptlog.domain.catalog.UserEntry;
import io.keptlog.domain.claims.ClaimCall;
import io.keptlog.domain.claims.ClaimCall.Decide.Action;
import io.keptlog.domain.claims.DeadLetterCopy;
import io.keptlog.domain.claims.JobChoice;
import io.keptlog.domain.claims.JobPage;
import io.keptlog.domain.claims.JobPage.Listed;
import io.keptlog.domain.claims.JobState;
import io.keptlog.domain.claims.QueueEntry;
import io.keptlog.domain.message.EventAttributes;
import io.keptlog.service.CatalogLookup;
import io.keptlog.service.OpenLogs;
import io.keptlog.service.groups.ClaimService.Group;
import io.keptlog.service.groups.ClaimService.GroupName;
import io.keptlog.storage.Catalog;
import io.keptlog.storage.PartitionLog;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** Lists, retries and skips the jobs of a group, partition by partition. After an error, a decision may have been carried out for some. Thread-safe. */
public final class JobService {
    /** Jobs on a page, and jobs that a decision names one by one. */
    public static final int JOBS_MAX = 1_000;
    /** A page ends with the job whose payload reaches this. */
    static final long PAGE_MAX_BYTES = 16 << 20;

    static final int LISTING_MAX_MILLIS = 3_000;
    private static final int DECIDING_MAX_MILLIS = 10_000;

    private final Catalog catalog;
    private final OpenLogs openLogs;
    private final ClaimRouter router;
    private final ClaimService claims;
    private final Duration writeTimeout;

    public JobService(
            Catalog catalog, OpenLogs openLogs, ClaimRouter router, ClaimService claims, Duration writeTimeout) {
        this.catalog = catalog;
        this.openLogs = openLogs;
        this.router = router;
        this.claims = claims;
        this.writeTimeout = writeTimeout;
    }

    /** A job, or a place in a list of jobs. */
    public record Position(long partitionId, long offset) {
        public static final Position START = new Position(0, 0);
    }

    /**
     * @param users the names of those who have claimed these jobs, by id
     * @param sourceQueue gives the name of the queue that a dead letter comes from
     */
    public record Part(
            int partitionId,
            List<Listed> jobs,
            JobMessages messages,
            Map<Integer, String> users,
            Function<EventAttributes, @Nullable String> sourceQueue) {}

    /** @param next null behind the last page */
    public record Listing(List<Part> parts, @Nullable Position next) {}

    /** By partition and offset. A search that takes long returns a short page. */
    public Listing list(GroupName name, JobChoice choice, Position from, int limit) {
        return LongComputation.run(() -> listInSlices(name, choice, from, limit));
    }

    private Listing listInSlices(GroupName name, JobChoice choice, Position from, int limit) {
        Group group = Group.find(catalog.state(), name);
        // The time begins with the first time slice, so that every page gets somewhere.
        LongComputation.awaitTimeSlice();
        var enough = Deadline.inMillis(LISTING_MAX_MILLIS);
        var parts = new ArrayList<Part>();
        int room = limit;
        long bytes = 0;
        Position at = from;
        while (at.partitionId < group.topic().partitions().size()) {
            if (enough.passed()) {
                return new Listing(parts, at);
            }
            PartitionSpec partition = CatalogLookup.partition(group.topic(), at.partitionId);
            // One more, so that the last page has no cursor even if it is full.
            JobPage page = call(group, partition, new ClaimCall.ListJobs(choice, at.offset, room + 1));
            int taken = 0;
            while (taken < Math.min(room, page.jobs().size()) && bytes < PAGE_MAX_BYTES) {
                bytes += page.jobs().get(taken++).payloadBytes();
            }
            room -= taken;
            if (taken > 0) {
                parts.add(part(group, partition, page.jobs().subList(0, taken)));
            }
            if (taken < page.jobs().size()) {
                return new Listing(
                        parts,
                        new Position(at.partitionId, page.jobs().get(taken).offset()));
            }
            Long next = page.nextOffset();
            at = next == null ? new Position(at.partitionId + 1, 0) : new Position(at.partitionId, next);
        }
        return new Listing(parts, null);
    }

    /**
     * The jobs whose messages match, including ready ones. Messages have no index, so it reads them. In a search by id,
     * a page ends at the first match.
     */
    public Listing find(GroupName name, JobChoice among, MessageSearch search, Position from, int limit) {
        return LongComputation.run(() -> findInSlices(name, among, search, from, limit));
    }

    private Listing findInSlices(GroupName name, JobChoice among, MessageSearch search, Position from, int limit) {
        var choice = new JobChoice(null, among.state(), among.key(), among.reason(), true, null);
        var enough = Deadline.inMillis(LISTING_MAX_MILLIS);
        var found = new ArrayList<Part>();
        int room = search.id() == null ? limit : 1;
        long bytes = 0;
        Position at = from;
        while (at != null && !enough.passed()) {
            Listing page = list(name, choice, at, JOBS_MAX);
            for (Part part : page.parts()) {
                List<Listed> matches = matches(part, search);
                int taken = 0;
                while (taken < Math.min(room, matches.size()) && bytes < PAGE_MAX_BYTES) {
                    bytes += matches.get(taken++).payloadBytes();
                }
                room -= taken;
                if (taken > 0) {
                    Group group = Group.find(catalog.state(), name);
                    PartitionSpec partition = CatalogLookup.partition(group.topic(), part.partitionId());
                    found.add(part(group, partition, matches.subList(0, taken)));
                    if (room == 0 || bytes >= PAGE_MAX_BYTES) {
                        return new Listing(
                                found,
                                new Position(
                                        part.partitionId(),
                                        matches.get(taken - 1).offset() + 1));
                    }
                }
            }
            at = page.next();
        }
        return new Listing(found, at);
    }

    private static List<Listed> matches(Part part, MessageSearch search) {
        var matches = new ArrayList<Listed>();
        var _ = part.messages().forEach((index, message, attributes) -> {
            LongComputation.awaitTimeSlice();
            if (search.matches(message)) {
                matches.add(part.jobs().get(index));
            }
        });
        return matches;
    }

    private Part part(Group group, PartitionSpec partition, List<Listed> jobs) {
        Map<Long, DeadLetterCopy> copies = new HashMap<>();
        Map<Integer, String> users = new HashMap<>();
        for (Listed job : jobs) {
            if (job.copy() != null) {
                copies.put(job.offset(), job.copy());
            }
            UserEntry user =
                    job.userId() == null ? null : catalog.state().users().get(job.userId());
            if (user != null) {
                users.put(user.id(), user.username());
            }
        }
        PartitionLog log = openLogs.require(partition, Deadline.in(writeTimeout), ErrorCode.TRANSIENT_NOT_ACCEPTED);
        long[] offsets = jobs.stream().mapToLong(Listed::offset).toArray();
        return new Part(
                partition.ref().partitionId(),
                jobs,
                new JobMessages(catalog, openLogs, log, offsets, copies),
                users,
                attributes -> sourceQueue(catalog.state(), group, attributes));
    }

    /** Any sender can write the headers of an origin, so only the server's own record counts. */
    static @Nullable String sourceQueue(CatalogState state, Group group, EventAttributes attributes) {
        QueueEntry listed = group.entry().options().queue();
        if (listed == null) {
            return null;
        }
        LetterSource source = LetterSource.find(state, new Queue(group.topic(), group.entry(), listed), attributes);
        QueueEntry queue =
                source != null && source.proven() ? source.group().options().queue() : null;
        return queue == null ? null : queue.name();
    }

    /** @param id says which id the job's message must have, because a purge or a restore can give its offset to another message */
    public record Named(Position position, MessageSearch id) {}

    /**
     * @param named null to choose by the other components
     * @param state with named jobs, only those of this state
     * @param before without a state, it chooses the backlog; see {@link JobChoice#beforeOffset}
     * @param task the whole name of the jobs' task
     * @param bound null for any offset
     */
    public record Selection(
            @Nullable List<Named> named,
            @Nullable JobState state,
            byte @Nullable [] key,
            @Nullable String reason,
            Backlogs.@Nullable Limit before,
            @Nullable String task,
            @Nullable JobBound bound) {
        boolean isWholeBacklog() {
            return before != null && state == null && key == null && reason == null && groupCanChoose();
        }

        /** Returns whether the group knows enough to choose the jobs, without their messages or a bound. */
        boolean groupCanChoose() {
            return task == null && bound == null;
        }

        Selection withState(JobState other) {
            return new Selection(named, other, key, reason, before, task, bound);
        }
    }

    /**
     * @param more whether the time was over before all jobs were looked at
     * @param bound the jobs that a dry run has counted, or those that another call has not reached. It is null for named
     *     jobs, and for a call that is complete
     */
    public record Outcome(
            long count,
            boolean more,
            boolean groupIsPaused,
            @Nullable JobBound bound) {}

    /** One call passes each job once, so it does not retry again what fails meanwhile. */
    public Outcome decide(GroupName name, Action action, Selection selection, boolean dryRun) {
        // A decision about named jobs is short, so it does not wait behind searches.
        return selection.named != null
                ? decideInSteps(name, action, selection, dryRun)
                : LongComputation.run(() -> decideInSteps(name, action, selection, dryRun));
    }

    private Outcome decideInSteps(GroupName name, Action action, Selection selection, boolean dryRun) {
        Group group = Group.find(catalog.state(), name);
        Map<PartitionSpec, JobChoice> choices = choices(group, selection);
        boolean paused = group.entry().options().paused();
        if (!dryRun && !group.entry().claimed()) {
            // A decision that is about nothing must not make the group hold back retention.
            Outcome tried = decide(name, action, selection, true);
            if (tried.count == 0 && !tried.more) {
                return new Outcome(0, false, paused, null);
            }
            group = claims.beginDecisions(name);
        }
        Group deciding = group;
        var decision = new Decision(
                action, selection, dryRun, (partition, call) -> call(deciding, partition, call), this::messages);
        boolean inTime = decision.run(choices, Deadline.inMillis(DECIDING_MAX_MILLIS));
        String limit = decision.limit();
        if (inTime && limit != null && decision.count() == 0) {
            throw KeptlogException.retryable(
                    ErrorCode.SERVER_BUSY,
                    "The chosen jobs may be among those that the group cannot read yet. " + limit,
                    1);
        }
        boolean more = !inTime || (limit != null && (!dryRun || selection.before != null));
        boolean hasBound = (dryRun || more) && selection.named == null;
        return new Outcome(decision.count(), more, paused, hasBound ? decision.bound() : null);
    }

    private JobMessages messages(PartitionSpec partition, long[] offsets) {
        PartitionLog log = openLogs.require(partition, Deadline.in(writeTimeout), ErrorCode.TRANSIENT_NOT_ACCEPTED);
        return new JobMessages(catalog, openLogs, log, offsets, Map.of());
    }

    /**
     * Skips scheduled jobs, for a user who may not skip others.
     *
     * @param refusal is thrown if the selection has others
     */
    public Outcome cancel(GroupName name, Selection selection, boolean dryRun, KeptlogException refusal) {
        Selection scheduled = selection.withState(JobState.SCHEDULED);
        boolean allowed = (selection.named == null || selection.state != null)
                ? selection.state == JobState.SCHEDULED
                : decide(name, Action.SKIP, scheduled, true).count >= decide(name, Action.SKIP, selection, true).count;
        if (!allowed) {
            throw refusal;
        }
        return decide(name, Action.SKIP, scheduled, dryRun);
    }

    /** An operator has dealt with the group's lost messages, so they no longer need attention. Returns how many there were. */
    public long clearLost(GroupName name) {
        Group found = Group.find(catalog.state(), name);
        // A call that is about nothing must not make the group hold back retention.
        if (!found.entry().claimed()
                && found.topic().specs().stream()
                        .allMatch(partition ->
                                call(found, partition, new ClaimCall.Inspect()).lost() == 0)) {
            return 0;
        }
        Group group = found.entry().claimed() ? found : claims.beginDecisions(name);
        return group.topic().specs().stream()
                .mapToLong(partition -> call(group, partition, new ClaimCall.ClearLost()))
                .sum();
    }

    private Map<PartitionSpec, JobChoice> choices(Group group, Selection selection) {
        Map<PartitionSpec, JobChoice> choices = new LinkedHashMap<>();
        if (selection.named != null) {
            selection.named.stream()
                    .collect(Collectors.groupingBy(job -> job.position.partitionId))
                    .forEach((partitionId, jobs) -> {
                        PartitionSpec partition = CatalogLookup.partition(group.topic(), partitionId);
                        requireIds(partition, jobs);
                        List<Long> offsets = jobs.stream()
                                .map(job -> job.position.offset)
                                .distinct()
                                .sorted()
                                .toList();
                        choices.put(partition, new JobChoice(offsets, selection.state, null, null));
                    });
        } else if (selection.before != null) {
            selection
                    .before
                    .ends()
                    .forEach((partition, end) -> choices.put(
                            partition,
                            new JobChoice(null, selection.state, selection.key, selection.reason, null, end, end)));
        } else {
            var choice = new JobChoice(null, selection.state, selection.key, selection.reason);
            group.topic().specs().forEach(partition -> choices.put(partition, choice));
        }
        return choices;
    }

    /** A message that retention has deleted passes, because no other message of this incarnation gets its offset. */
    private void requireIds(PartitionSpec partition, List<Named> jobs) {
        Map<Long, List<Named>> byOffset = jobs.stream()
                .filter(job -> !job.id.equals(MessageSearch.ANY))
                .collect(Collectors.groupingBy(job -> job.position.offset));
        long[] offsets =
                byOffset.keySet().stream().mapToLong(Long::longValue).sorted().toArray();
        if (offsets.length == 0) {
            return;
        }
        PartitionLog log = openLogs.require(partition, Deadline.in(writeTimeout), ErrorCode.TRANSIENT_NOT_ACCEPTED);
        if (offsets[offsets.length - 1] >= log.status().visibleEnd()) {
            throw otherMessage(partition, offsets[offsets.length - 1], "does not exist");
        }
        var _ = new JobMessages(catalog, openLogs, log, offsets, Map.of()).forEach((index, message, attributes) -> {
            if (!byOffset.getOrDefault(offsets[index], List.of()).stream().allMatch(job -> job.id.matches(message))) {
                throw otherMessage(partition, offsets[index], "has another id");
            }
        });
    }

    private static KeptlogException otherMessage(PartitionSpec partition, long offset, String finding) {
        return new KeptlogException(
                ErrorCode.NOT_FOUND,
                "Message " + partition.ref().partitionId() + "/" + offset + " " + finding
                        + ". A purge, a restore or a recovery may have removed the job. Nothing was changed.",
                "jobs");
    }

    private <R> R call(Group group, PartitionSpec partition, ClaimCall<R> call) {
        LongComputation.awaitTimeSlice();
        return router.call(partition, group.entry().id(), call, Deadline.in(writeTimeout));
    }
}

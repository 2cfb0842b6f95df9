// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.groups;

import io.keptlog.claims.ClaimRouter;
import io.keptlog.claims.steps.GroupStart;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.catalog.CallerCheck;
import io.keptlog.domain.claims.ClaimCall;
import io.keptlog.domain.claims.GroupOptions;
import io.keptlog.domain.claims.Repeatable;
import io.keptlog.service.OpenLogs;
import io.keptlog.service.groups.ClaimService.GroupName;
import io.keptlog.service.groups.GroupService.GroupView;
import io.keptlog.service.read.OffsetService;
import io.keptlog.storage.Catalog;
import io.keptlog.storage.PartitionLog;
import io.keptlog.storage.carry.CarryLog;
import java.time.Duration;
import java.time.InstantSource;
import java.util.OptionalLong;
import java.util.Set;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Moves a group back in all partitions, so that its messages come again, and purges queues. A reset never moves a group
 * forward. It is not atomic: after an error some partitions may have moved, and the call can be repeated.
 */
public final class GroupReset {
    private static final Logger LOG = LoggerFactory.getLogger(GroupReset.class);
    private static final String TO = "to";
    /** A purge must also work where the group cannot be loaded. Its balance then begins again. */
    private static final Set<ErrorCode> PURGED_BY_OFFSET = Set.of(ErrorCode.SERVER_BUSY, ErrorCode.PARTITION_DAMAGED);

    private final GroupService groups;
    private final OffsetService offsets;
    private final OpenLogs openLogs;
    private final ClaimRouter router;
    private final Catalog catalog;
    private final InstantSource clock;
    private final Duration timeout;

    public GroupReset(
            GroupService groups,
            OffsetService offsets,
            OpenLogs openLogs,
            ClaimRouter router,
            Catalog catalog,
            InstantSource clock,
            Duration timeout) {
        this.groups = groups;
        this.offsets = offsets;
        this.openLogs = openLogs;
        this.router = router;
        this.catalog = catalog;
        this.clock = clock;
        this.timeout = timeout;
    }

    /**
     * @param to as the option {@code start}
     * @param includeSkipped whether skipped and cancelled jobs run too
     * @param dryRun only throws what the reset would throw
     * @throws KeptlogException NOTHING_TO_REPEAT, JOB_ENDS_FORGOTTEN
     */
    public void reset(GroupName name, String to, boolean includeSkipped, boolean dryRun, int userId) {
        groups.requireMayMove(name, userId);
        StartPoint start = StartPoint.parse(to, TO, clock.instant(), ErrorCode.INVALID_FORMAT);
        GroupView group = groups.get(name.stream(), name.topic(), name.group());
        if (start.isNow()) {
            throw nothingToRepeat();
        }
        boolean hasJobs = group.entry().storesJobs();
        Repeatable found = logs(group)
                .map(log -> hasJobs
                        ? call(group, log, new ClaimCall.Repeat(start.micros(), includeSkipped, true))
                        : repeatableByOffset(group, log, start))
                .reduce(Repeatable.NOTHING, Repeatable::plus);
        requireNoneForgotten(found, "Nothing was changed.");
        if (!found.repeats()
                && found.hasOlderJobs()
                && start.micros() >= group.entry().options().startMicros()) {
            throw nothingToRepeat();
        }
        if (dryRun) {
            return;
        }
        if (hasJobs) {
            finishRemovalsFrom(group);
            // Where a group has no records, only its start says which earlier messages are its jobs. So the start moves
            // last.
            var repeat = new ClaimCall.Repeat(start.micros(), includeSkipped, false);
            logs(group)
                    .forEach(log -> requireNoneForgotten(
                            openLogs.rewind(log.spec(), Deadline.in(timeout), () -> call(group, log, repeat)),
                            "Other partitions may have moved."));
            groups.startNoLaterThan(name, start);
        } else {
            groups.startNoLaterThan(name, start);
            logs(group).forEach(log -> moveOffsetBack(group, log, start));
        }
    }

    /**
     * A source can still have to remove letters that have already left their queue, which would end them again after the
     * reset. A source that cannot answer does not prevent the reset, because it has those jobs itself.
     */
    private void finishRemovalsFrom(GroupView queue) {
        var deadline = Deadline.in(timeout);
        for (Queue source : Queue.all(catalog.state(), queue.topic().streamId())) {
            GroupOptions.DeadLetterTopic target = source.group().options().deadLetterTopic();
            if (target == null || target.topicId() != queue.topic().id()) {
                continue;
            }
            for (PartitionSpec partition : source.topic().specs()) {
                try {
                    CallerCheck.without(() ->
                            router.call(partition, source.group().id(), new ClaimCall.FinishRemovals(), deadline));
                } catch (KeptlogException e) {
                    LOG.warn(
                            "A reset may not repeat the dead letters that have returned to a source: partition={} group={}: {}",
                            partition.ref(),
                            source.group().id(),
                            e.reason());
                }
            }
        }
    }

    private static KeptlogException nothingToRepeat() {
        return new KeptlogException(
                ErrorCode.NOTHING_TO_REPEAT,
                "A reset only repeats jobs, and this group has none to repeat from that time on. Nothing was changed. To end"
                        + " the jobs before that time, skip them: 'keptlog group skip --before', or jobs/skip with 'before'.",
                TO);
    }

    private static void requireNoneForgotten(Repeatable found, String effect) {
        if (found.forgotten() > 0) {
            throw new KeptlogException(
                    ErrorCode.JOB_ENDS_FORGOTTEN,
                    "The group has forgotten how " + found.forgotten() + " of the jobs from that time on have ended, so"
                            + " they may have been skipped or cancelled. " + effect + " Choose a later time, or add"
                            + " 'include_skipped' (--include-skipped) to run all jobs.",
                    TO);
        }
    }

    private Repeatable repeatableByOffset(GroupView group, PartitionLog log, StartPoint start) {
        OptionalLong stored = offsets.find(place(group, log));
        long position = stored.isPresent() ? stored.getAsLong() + 1 : GroupStart.first(group.entry(), log);
        long target = nextOffset(log, start);
        return new Repeatable(target < position, Math.max(position, log.status().firstOffset()) < target, 0);
    }

    private void moveOffsetBack(GroupView group, PartitionLog log, StartPoint start) {
        boolean _ = openLogs.rewind(log.spec(), Deadline.in(timeout), () -> {
            long next = nextOffset(log, start);
            boolean movesBack = offsets.find(place(group, log)).orElse(-1) >= next;
            if (movesBack) {
                move(place(group, log), next);
            }
            if (!log.isOwnedHere()) {
                cancelDeletions(group, log);
                if (movesBack && next > 0 && next < log.status().firstOffset()) {
                    // The owner has deleted the first of those messages meanwhile, and they must not count as lost.
                    move(place(group, log), nextOffset(log, start));
                }
            }
            return true;
        });
    }

    /** No offset can say "before the first message" or "among the carried ones". Then this is 0, and the group's start decides. */
    private long nextOffset(PartitionLog log, StartPoint start) {
        long next = GroupStart.offset(start.micros(), log);
        CarryLog carry = next > 0 && next <= log.status().firstOffset() ? openLogs.carryLog(catalog, log.spec()) : null;
        return carry != null && carry.hasSince(start.micros()) ? 0 : next;
    }

    private void move(OffsetService.Place place, long nextOffset) {
        if (nextOffset > 0) {
            offsets.store(place, nextOffset - 1);
        } else {
            offsets.delete(place);
        }
    }

    /** Only this server's own deletions wait for a move. The partition's owner may have decided one before it. */
    private void cancelDeletions(GroupView group, PartitionLog log) {
        if (log.isOwnedHere() || !group.topic().options().hasRetention()) {
            return;
        }
        try {
            var call = new ClaimCall.CancelDeletions();
            CallerCheck.without(() -> router.call(log.spec(), group.id(), call, Deadline.in(timeout)));
        } catch (KeptlogException e) {
            // The offset is stored, and the group counts what is deleted after all as lost.
            LOG.warn(
                    "The owner of a partition was not told that a group has moved: partition={} group={}: {}",
                    log.spec().ref(),
                    group.id(),
                    e.reason());
        }
    }

    /** Whether a change of the options has named a start that the group has not taken. */
    public boolean hasIgnoredStart(GroupView before, GroupView after, String asked) {
        StartPoint start = StartPoint.parse(asked, TO, clock.instant(), ErrorCode.INVALID_OPTION_VALUE);
        long micros = after.entry().options().startMicros();
        return before.entry().protectsJobs()
                && micros == before.entry().options().startMicros()
                && (start.isNow() || start.micros() != micros);
    }

    /** Discards all jobs of a queue, up to the last message that is visible now, whatever the clock says. */
    public void toEnd(GroupName name, int userId) {
        groups.requireMayMove(name, userId);
        GroupView group = groups.get(name.stream(), name.topic(), name.group());
        logs(group).forEach(log -> {
            try {
                long _ = call(group, log, new ClaimCall.Purge());
            } catch (KeptlogException e) {
                if (!PURGED_BY_OFFSET.contains(e.code())) {
                    throw e;
                }
                long end = log.status().visibleEnd();
                if (end > 0) {
                    offsets.overwrite(place(group, log), end - 1);
                }
            }
        });
    }

    /** Opens each log only when the stream reaches it. */
    private Stream<PartitionLog> logs(GroupView group) {
        return group.topic().specs().stream()
                .map(partition -> openLogs.require(partition, Deadline.in(timeout), ErrorCode.TRANSIENT_NOT_ACCEPTED));
    }

    private <R> R call(GroupView group, PartitionLog log, ClaimCall<R> call) {
        return router.call(log.spec(), group.id(), call, Deadline.in(timeout));
    }

    private static OffsetService.Place place(GroupView group, PartitionLog log) {
        return OffsetService.Place.ofGroup(log.spec(), group.id());
    }
}

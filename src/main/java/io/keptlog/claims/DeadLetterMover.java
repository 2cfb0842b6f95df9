// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims;

import io.keptlog.claims.rules.ClaimMachine;
import io.keptlog.claims.steps.ClaimEnvironment;
import io.keptlog.claims.steps.GroupPartition;
import io.keptlog.claims.steps.GroupPartition.Group;
import io.keptlog.claims.steps.GroupStatus;
import io.keptlog.claims.steps.StepExecutor;
import io.keptlog.claims.steps.StepExecutor.Caller;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.claims.DeadLetterCopy;
import io.keptlog.domain.claims.GroupOptions;
import io.keptlog.domain.claims.Progress.DeadLetter;
import io.keptlog.domain.message.Slice.Gap;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Handles the dead letters of one group in one partition. It copies them to the dead letter topic or skips them, and
 * pauses the group after too many in a row. It never holds the group's lock while it waits for another topic, so the
 * group's workers can go on meanwhile. Thread-safe.
 */
final class DeadLetterMover {
    private static final Logger LOG = LoggerFactory.getLogger(DeadLetterMover.class);
    private static final int BATCH_MAX = 100;
    private static final long RETRY_AFTER_MILLIS = 5_000;

    private final GroupPartition partition;
    private final StepExecutor executor;
    private final LongPolls polls;
    private final DeadLetterCopies moved;
    private final ClaimEnvironment environment;
    /** Lets only one thread at a time move dead letters or pause the group. */
    private final ReentrantLock moving = new ReentrantLock();

    private final AtomicBoolean hasWaitingThread = new AtomicBoolean();

    private record Copied(
            GroupOptions.DeadLetterTopic target, List<DeadLetter> letters, List<Optional<DeadLetterCopy>> copies) {}

    /**
     * Copies that were written to the dead letter topic, but whose move the group could not record. The next attempt
     * reuses them, because the failure can last longer than the topic recognises duplicates. Guarded by
     * {@link #moving}.
     */
    private @Nullable Copied unrecorded;

    private volatile long retryAtMillis;
    private volatile @Nullable String failure;

    DeadLetterMover(
            GroupPartition partition,
            StepExecutor executor,
            LongPolls polls,
            DeadLetterCopies moved,
            ClaimEnvironment environment) {
        this.partition = partition;
        this.executor = executor;
        this.polls = polls;
        this.moved = moved;
        this.environment = environment;
    }

    /** Whether dead letters must be moved or skipped, or the group must be paused. */
    boolean hasWork(Group group) {
        GroupStatus status = executor.status();
        return status.mustPause()
                || (status.hasDeadLetters() && !group.options().blocks());
    }

    /** Returns whether there is work to do now. After a failure, it returns false for a few seconds. */
    boolean isDue(Group group) {
        return hasWork(group) && environment.nowMillis() >= retryAtMillis;
    }

    /**
     * Returns a sentence that says why dead letters cannot be moved or the group cannot pause itself, or null if
     * nothing is wrong.
     */
    @Nullable
    String failure() {
        Group group = partition.find();
        if (group != null && group.lacksDeadLetterQueue()) {
            return "The dead letter queue was deleted, so messages that fail keep coming. Create it again, or change the queue's RedrivePolicy.";
        }
        GroupStatus status = executor.status();
        return status.hasDeadLetters() || status.mustPause() ? failure : null;
    }

    /**
     * Moves or skips dead letters, or pauses the group, if any of that is due. A failure is not thrown: it is shown in
     * the group's progress, and a later call tries again.
     */
    void runIfDue(Group lastSeen, Deadline deadline) {
        if (!isDue(lastSeen) || !deadline.tryLock(moving)) {
            return;
        }
        try {
            for (Group group = partition.require(); isDue(group) && !deadline.passed(); group = partition.require()) {
                if (executor.status().mustPause()) {
                    pause(group, deadline);
                } else {
                    moveBatch(group, deadline);
                }
                failure = null;
                polls.wakeAll();
            }
        } catch (KeptlogException e) {
            String reason = (executor.status().mustPause()
                            ? "The group cannot pause itself: "
                            : "Dead letters cannot be moved: ")
                    + e.reason();
            if (!reason.equals(failure)) {
                LOG.warn("{}: {}", partition, reason);
            }
            failure = reason;
            retryAtMillis = environment.nowMillis() + RETRY_AFTER_MILLIS;
        } catch (StepExecutor.Unloaded e) {
            LOG.debug("Dead letters wait until their group is loaded again: {}", partition);
        } finally {
            moving.unlock();
        }
    }

    /**
     * Does on another thread what {@link #runIfDue} does. At most one such thread waits for its turn, and it moves all
     * letters that have come meanwhile together.
     */
    void startIfDue(Group lastSeen) {
        if (isDue(lastSeen) && hasWaitingThread.compareAndSet(false, true)) {
            Thread.ofVirtual().name("dead-letters").start(() -> {
                boolean isItsTurn = Deadline.in(environment.writeTimeout()).tryLock(moving);
                hasWaitingThread.set(false);
                if (isItsTurn) {
                    try {
                        runIfDue(lastSeen, Deadline.in(environment.writeTimeout()));
                    } finally {
                        moving.unlock();
                    }
                }
            });
        }
    }

    private void pause(Group group, Deadline deadline) {
        if (!group.options().paused()) {
            String reason = group.options().pauseAfter() + " messages in a row became dead letters in partition "
                    + partition.ref().partitionId() + ".";
            environment.actions().get().pause(group.topic(), group.entry(), reason);
            LOG.warn("A group has paused itself: {}: {}", partition, reason);
        }
        executor.run(Caller.SERVER, deadline, ClaimMachine::paused);
    }

    private void moveBatch(Group group, Deadline deadline) {
        List<DeadLetter> letters = executor.step(
                        Caller.SERVER, deadline, machine -> machine.state().deadLetters(BATCH_MAX))
                .result();
        if (letters.isEmpty()) {
            return;
        }
        GroupOptions.DeadLetterTopic target = group.options().deadLetterTopic();
        boolean skip = target == null;
        List<Optional<DeadLetterCopy>> copies =
                target == null ? Collections.nCopies(letters.size(), Optional.empty()) : copy(group, target, letters);

        moved.checkOffsetsOf(copies.stream().flatMap(Optional::stream), group.options());
        // Use a new deadline, because copying may have used up the caller's time.
        moved.stepAndRemove(Caller.SERVER, Deadline.in(environment.writeTimeout()), machine -> {
            for (int i = 0; !skip && i < copies.size(); i++) {
                if (copies.get(i).isEmpty()) {
                    long offset = letters.get(i).offset();
                    machine.intake.gone(new Gap(offset, offset + 1, Gap.Reason.DAMAGE));
                }
            }
            machine.decisions.moved(letters, copies);
            moved.noteMove();
            return true;
        });
        unrecorded = null;
        if (skip) {
            LOG.warn(
                    "Dead letters were skipped: {} offsets={}",
                    partition,
                    letters.stream().map(DeadLetter::offset).toList());
        }
    }

    private List<Optional<DeadLetterCopy>> copy(
            Group group, GroupOptions.DeadLetterTopic target, List<DeadLetter> letters) {
        Copied earlier = unrecorded;
        if (earlier != null
                && earlier.target.equals(target)
                && Collections.indexOfSubList(letters, earlier.letters) == 0) {
            return earlier.copies;
        }
        List<Optional<DeadLetterCopy>> copies = environment
                .actions()
                .get()
                .deadLetters()
                .copyDeadLetters(group.topic(), group.entry(), partition.log(), letters);
        unrecorded = new Copied(target, letters.subList(0, copies.size()), copies);
        return copies;
    }
}

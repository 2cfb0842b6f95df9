// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.sqs;

import io.keptlog.claims.ClaimRouter;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.PeriodicTask;
import io.keptlog.domain.catalog.CatalogState;
import io.keptlog.domain.claims.ClaimCall;
import io.keptlog.domain.claims.MovableOffsets;
import io.keptlog.service.CatalogLookup;
import io.keptlog.service.OpenLogs;
import io.keptlog.service.groups.DeadLetterService;
import io.keptlog.service.groups.GroupService;
import io.keptlog.service.groups.Queue;
import io.keptlog.service.sqs.MoveTask.Status;
import io.keptlog.storage.Catalog;
import io.keptlog.storage.PartitionLog;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Carries out the move tasks of the queues whose first partition this server owns, one batch of each in turn. A task stores no position, because what it has moved
 * is no longer in its queue. A message leaves that queue only after it has arrived, so a crash loses nothing.
 */
public final class MessageMover {
    private static final Logger LOG = LoggerFactory.getLogger(MessageMover.class);

    private static final int ROUNDS_PER_SECOND = 5;
    private static final int BATCH_MAX = MoveTask.RATE_MAX / ROUNDS_PER_SECOND;
    private static final Duration SAVE_EVERY = Duration.ofSeconds(5);

    /** Each failure in a row adds this to the pause, so a task gives up after about ten minutes. */
    private static final Duration PAUSE_STEP = Duration.ofSeconds(2);

    private static final int FAILURES_MAX = 25;

    private final Catalog catalog;
    private final OpenLogs openLogs;
    private final ClaimRouter router;
    private final GroupService groups;
    private final Redelivery redelivery;
    private final Duration timeout;
    private final PeriodicTask rounds =
            new PeriodicTask("move-tasks", Duration.ofSeconds(1).dividedBy(ROUNDS_PER_SECOND), this::runOnce);

    /** By the task's id. Only the thread of the rounds changes them. */
    private final Map<String, Run> runs = new ConcurrentHashMap<>();

    private @Nullable CatalogState searched;

    public MessageMover(
            Catalog catalog,
            OpenLogs openLogs,
            ClaimRouter router,
            GroupService groups,
            DeadLetterService letters,
            Duration timeout) {
        this.catalog = catalog;
        this.openLogs = openLogs;
        this.router = router;
        this.groups = groups;
        this.redelivery = new Redelivery(catalog, openLogs, router, letters, timeout);
        this.timeout = timeout;
    }

    public void start() {
        rounds.start(Duration.ZERO);
    }

    void wake() {
        rounds.wake();
    }

    /** With the messages that this server has moved since it last stored their number. */
    MoveTask withProgress(MoveTask task) {
        Run run = runs.get(task.id());
        MoveTask.State stored = task.state();
        return run == null
                ? task
                : task.with(stored.status(), Math.max(stored.moved(), run.moved.get()), stored.failure());
    }

    @SuppressWarnings("ReferenceEquality")
    private void runOnce() {
        CatalogState state = catalog.state();
        if (state != searched) {
            findTasks(state);
            searched = state;
        }
        runs.values().forEach(Run::runRound);
    }

    private void findTasks(CatalogState state) {
        var active = new HashSet<String>();
        for (int streamId : state.streams().keySet()) {
            for (Queue queue : Queue.all(state, streamId)) {
                MoveTask task = MoveTask.active(queue.entry());
                if (task != null) {
                    active.add(task.id());
                    runs.computeIfAbsent(task.id(), id -> new Run(queue, task)).update(queue, task);
                }
            }
        }
        runs.keySet().retainAll(active);
    }

    /** Call before the groups are closed. */
    public void stop() {
        if (rounds.end(Duration.ofSeconds(1))) {
            try {
                runs.values().forEach(Run::saveProgress);
            } catch (KeptlogException e) {
                LOG.info("A move task could not store how many messages it has moved: {}", e.reason());
            }
        }
    }

    private final class Run {
        private final AtomicLong moved = new AtomicLong();

        /** The messages that have arrived and are still in the queue, with their partition. */
        private final Map<PartitionSpec, List<Long>> arrived = new HashMap<>();

        private Queue queue;
        private MoveTask task;
        private int partitionId;
        private long nextOffset;
        private long leftBehind;
        private int failures;
        /** Whether another process may have moved messages without storing their number. */
        private boolean inherited = searched == null;

        private Deadline nextBatch = Deadline.inMillis(0);
        private Deadline nextAttempt = Deadline.inMillis(0);
        private Deadline nextSave = Deadline.in(SAVE_EVERY);

        Run(Queue queue, MoveTask task) {
            this.queue = queue;
            this.task = task;
        }

        void update(Queue currentQueue, MoveTask stored) {
            if (stored.state().status() != task.state().status()) {
                nextAttempt = Deadline.inMillis(0);
            }
            queue = currentQueue;
            task = stored;
            moved.accumulateAndGet(stored.state().moved(), Math::max);
        }

        void runRound() {
            try {
                if (!nextAttempt.passed()) {
                    return;
                }
                if (isOwnedHere()) {
                    advance();
                } else {
                    inherited = true;
                }
                failures = 0;
            } catch (KeptlogException e) {
                nextAttempt = Deadline.in(PAUSE_STEP.multipliedBy(Math.min(++failures, FAILURES_MAX)));
                if (e instanceof SqsException || e.code() == ErrorCode.PARTITION_DAMAGED || failures >= FAILURES_MAX) {
                    end(
                            Status.FAILED,
                            e instanceof SqsException named ? named.error().code() + ": " + e.reason() : e.reason());
                } else {
                    LOG.warn(
                            "A move task must wait: queue={}: {}", queue.entry().name(), e.reason());
                }
            }
        }

        private boolean isOwnedHere() {
            if (queue.topic().partitions().isEmpty()) {
                return true;
            }
            PartitionLog first = openLogs.require(
                    CatalogLookup.partition(queue.topic(), 0), Deadline.in(timeout), ErrorCode.TRANSIENT_NOT_ACCEPTED);
            // Asking gives the partition an owner if it has none.
            var _ = first.status();
            return first.isOwnedHere();
        }

        private void advance() {
            removeArrived();
            if (task.state().status() == Status.CANCELLING) {
                end(Status.CANCELLED, null);
            } else if (partitionId
                    < Math.min(
                            task.endOffsets().size(), queue.topic().partitions().size())) {
                if (nextBatch.passed()) {
                    moveBatch();
                }
            } else if (leftBehind > 0) {
                end(
                        Status.FAILED,
                        "CouldNotDetermineMessageSource: " + leftBehind
                                + " of the messages stay, because they are no dead letters, they or their source are gone, or they are notices of jobs that are no longer dead. A DestinationArn can move them to another queue.");
            } else {
                moved.accumulateAndGet(inherited ? task.toMove() : 0, Math::max);
                end(Status.COMPLETED, null);
            }
        }

        private void moveBatch() {
            PartitionSpec partition = CatalogLookup.partition(queue.topic(), partitionId);
            long endOffset = task.endOffsets().get(partitionId);
            Integer rate = task.rate();
            int max = rate == null ? BATCH_MAX : Math.max(1, rate / ROUNDS_PER_SECOND);
            MovableOffsets batch = call(partition, new ClaimCall.ListMovable(nextOffset, endOffset, max));
            int count = batch.offsets().length;
            if (rate != null) {
                nextBatch = Deadline.in(Duration.ofSeconds(count).dividedBy(rate));
            }
            if (count > 0) {
                var offsets = new ArrayList<Long>();
                arrived.put(partition, offsets);
                try {
                    leftBehind += redelivery.deliver(task, queue, partition, batch.offsets(), offsets::add);
                } finally {
                    removeArrived();
                }
            }
            boolean partitionDone = batch.nextOffset() >= endOffset;
            if (partitionDone || batch.nextOffset() > nextOffset) {
                rounds.wake();
            }
            partitionId += partitionDone ? 1 : 0;
            nextOffset = partitionDone ? 0 : batch.nextOffset();
            if (nextSave.passed()) {
                saveProgress();
            }
        }

        private void removeArrived() {
            arrived.forEach((partition, offsets) -> {
                if (!offsets.isEmpty() && catalog.state().has(partition)) {
                    call(
                            partition,
                            new ClaimCall.Remove(
                                    offsets.stream().mapToLong(Long::longValue).toArray()));
                }
                moved.addAndGet(offsets.size());
            });
            arrived.clear();
        }

        private <R> R call(PartitionSpec partition, ClaimCall<R> call) {
            return router.call(partition, queue.group().id(), call, Deadline.in(timeout));
        }

        void saveProgress() {
            nextSave = Deadline.in(SAVE_EVERY);
            if (moved.get() > task.state().moved()) {
                save(stored -> stored.with(stored.state().status(), moved.get(), null));
            }
        }

        private void end(Status status, @Nullable String failure) {
            save(stored -> stored.with(status, moved.get(), failure));
            LOG.info(
                    "A move task has ended: queue={} status={} moved={} failure={}",
                    queue.entry().name(),
                    status,
                    moved,
                    failure);
        }

        private void save(UnaryOperator<MoveTask> change) {
            groups.update(queue.groupName(), Map.of(), Set.of(), task.owner().userId(), entry -> {
                MoveTask stored = MoveTask.active(entry);
                return stored != null && stored.id().equals(task.id())
                        ? change.apply(stored).storeIn(entry)
                        : entry;
            });
        }
    }
}

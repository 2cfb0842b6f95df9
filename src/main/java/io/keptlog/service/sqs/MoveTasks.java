// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.sqs;

import io.keptlog.domain.Deadline;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.catalog.CatalogState;
import io.keptlog.domain.catalog.StreamEntry;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.domain.catalog.UserEntry;
import io.keptlog.domain.claims.QueueCounts;
import io.keptlog.service.OpenLogs;
import io.keptlog.service.groups.GroupService;
import io.keptlog.service.groups.Queue;
import io.keptlog.service.groups.QueueService;
import io.keptlog.service.sqs.MoveTask.Status;
import io.keptlog.storage.Catalog;
import java.time.Duration;
import java.time.InstantSource;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.UUID;
import org.jspecify.annotations.Nullable;

/** Starts, lists and cancels the move tasks of a dead letter queue, on any broker. {@link MessageMover} carries them out. It checks no permission. Thread-safe. */
public final class MoveTasks {
    private final Catalog catalog;
    private final OpenLogs openLogs;
    private final GroupService groups;
    private final QueueService queues;
    private final MessageMover mover;
    private final InstantSource clock;
    private final Duration timeout;

    public MoveTasks(
            Catalog catalog,
            OpenLogs openLogs,
            GroupService groups,
            QueueService queues,
            MessageMover mover,
            InstantSource clock,
            Duration timeout) {
        this.catalog = catalog;
        this.openLogs = openLogs;
        this.groups = groups;
        this.queues = queues;
        this.mover = mover;
        this.clock = clock;
        this.timeout = timeout;
    }

    /** The task is durable when this returns. */
    public MoveTask start(Account account, Queue source, @Nullable Queue destination, @Nullable Integer rate) {
        CatalogState state = catalog.state();
        if (!getsDeadLetters(state, source.topic())) {
            throw SqsException.invalid(
                    "SourceArn must be a dead letter queue, but no RedrivePolicy or dead_letter_topic names this one.");
        }
        if (destination != null
                && (destination.topic().id() == source.topic().id()
                        || destination.entry().fifo() != source.entry().fifo())) {
            throw SqsException.invalid("DestinationArn must be a "
                    + (source.entry().fifo() ? "FIFO" : "standard") + " queue on another topic than SourceArn.");
        }
        UserEntry user = state.users().get(account.userId());
        if (user == null) {
            throw new SqsException(SqsError.INVALID_CLIENT_TOKEN_ID, "The user of this access key was deleted.");
        }
        var deadline = Deadline.in(timeout);
        List<Long> ends = source.topic().specs().stream()
                .map(partition -> openLogs.require(partition, deadline, ErrorCode.TRANSIENT_NOT_ACCEPTED)
                        .status()
                        .visibleEnd())
                .toList();
        QueueCounts counts = queues.counts(source);
        var task = new MoveTask(
                UUID.randomUUID().toString(),
                clock.millis(),
                new MoveTask.Owner(user.id(), user.createdAtMicros()),
                destination == null ? null : destination.entry().name(),
                rate,
                ends,
                counts.visible() + counts.inFlight() + counts.delayed(),
                new MoveTask.State(Status.RUNNING, 0, null));
        groups.update(source.groupName(), Map.of(), Set.of(), account.userId(), entry -> {
            if (MoveTask.active(entry) != null) {
                throw SqsException.invalid(
                        "This queue already has an active move task. Wait for its end, or cancel it.");
            }
            return task.storeIn(entry);
        });
        mover.wake();
        return task;
    }

    private static boolean getsDeadLetters(CatalogState state, TopicEntry topic) {
        StreamEntry stream = state.streams().get(topic.streamId());
        return stream != null
                && stream.topics().values().stream()
                        .flatMap(other -> other.groups().values().stream())
                        .map(group -> group.options().deadLetterTopic())
                        .anyMatch(named -> named != null && named.topicId() == topic.id());
    }

    /** The newest first. */
    public List<MoveTask> list(Queue source) {
        Queue latest = Queue.find(
                catalog.latest(), source.topic().streamId(), source.entry().name());
        return MoveTask.all(Objects.requireNonNullElse(latest, source).entry()).stream()
                .map(mover::withProgress)
                .toList();
    }

    /** Returns about how many messages were moved. The batch that is under way is finished. */
    public long cancel(Account account, Queue source, String id) {
        groups.update(source.groupName(), Map.of(), Set.of(), account.userId(), entry -> {
            MoveTask task = MoveTask.active(entry);
            if (task == null || !task.id().equals(id)) {
                throw new SqsException(
                        SqsError.RESOURCE_NOT_FOUND_EXCEPTION, "The move task has ended, or does not exist.");
            }
            return task.with(Status.CANCELLING, task.state().moved(), null).storeIn(entry);
        });
        mover.wake();
        return list(source).stream()
                .filter(task -> task.id().equals(id))
                .mapToLong(task -> task.state().moved())
                .sum();
    }
}

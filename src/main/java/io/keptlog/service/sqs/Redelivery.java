// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.sqs;

import com.google.common.primitives.Longs;
import io.keptlog.claims.ClaimRouter;
import io.keptlog.claims.steps.LetterOwner;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.catalog.CatalogState;
import io.keptlog.domain.catalog.Permissions;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.domain.catalog.UserEntry;
import io.keptlog.domain.claims.ClaimCall;
import io.keptlog.domain.claims.ClaimCall.Recall.Action;
import io.keptlog.domain.claims.DeadLetterCopy;
import io.keptlog.domain.claims.DeadLetterHeaders;
import io.keptlog.domain.claims.GroupOptions;
import io.keptlog.domain.claims.QueueEntry;
import io.keptlog.domain.claims.Recalled;
import io.keptlog.domain.message.EventAttributes;
import io.keptlog.domain.message.Routing;
import io.keptlog.service.OpenLogs;
import io.keptlog.service.groups.DeadLetterService;
import io.keptlog.service.groups.JobMessages;
import io.keptlog.service.groups.LetterSource;
import io.keptlog.service.groups.Queue;
import io.keptlog.service.send.ProduceService.Pending;
import io.keptlog.storage.Catalog;
import io.keptlog.storage.PartitionLog;
import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.LongConsumer;
import java.util.stream.Collectors;

/**
 * Takes a batch of a move task to its destinations. The source of a dead letter is always asked first, because it may
 * have retried the letter already. It runs a letter that it still has in place. Any other message is appended for its
 * destination alone, with its id and without the deduplication of a FIFO queue. A task appends each message only once,
 * even if it has to repeat the batch. Thread-safe.
 */
final class Redelivery {
    private final Catalog catalog;
    private final OpenLogs openLogs;
    private final ClaimRouter router;
    private final DeadLetterService letters;
    private final Duration timeout;

    Redelivery(Catalog catalog, OpenLogs openLogs, ClaimRouter router, DeadLetterService letters, Duration timeout) {
        this.catalog = catalog;
        this.openLogs = openLogs;
        this.router = router;
        this.letters = letters;
        this.timeout = timeout;
    }

    /** The letters that one group is asked about in one partition. */
    private record Question(PartitionSpec partition, int groupId, Action action) {}

    private record Destination(TopicEntry topic, int groupId) {}

    /** What to do with a batch. Messages are named by their offsets in the dead letter queue. */
    private static final class Plan {
        /** With the offset of each letter's job. */
        final Map<Question, Map<Long, Long>> questions = new LinkedHashMap<>();
        /** For the messages that their source does not settle. */
        final NavigableMap<Long, Destination> appends = new TreeMap<>();
        /** The letters whose origin is proven. */
        final Set<Long> proven = new HashSet<>();
    }

    /**
     * Leaves out the messages that have no destination.
     *
     * @param arrived gets the offset of each message that is safe at its destination, also if others fail
     * @return how many messages stay in the queue
     * @throws SqsException the task cannot go on
     */
    int deliver(MoveTask task, Queue queue, PartitionSpec from, long[] offsets, LongConsumer arrived) {
        PartitionLog log = openLogs.require(from, Deadline.in(timeout), ErrorCode.TRANSIENT_NOT_ACCEPTED);
        Plan plan = plan(task, queue, log, offsets);
        var place = new DeadLetterCopy.Partition(
                from.ref().topicId(),
                from.ref().partitionId(),
                from.incarnation(),
                queue.group().id());
        var left = new TreeSet<>(Longs.asList(offsets));
        LongConsumer done = offset -> {
            left.remove(offset);
            arrived.accept(offset);
        };
        plan.questions.forEach((question, originals) -> {
            Recalled answer = ask(question, place, originals);
            answer.settled().forEach(done::accept);
            answer.unrecorded().stream().filter(plan.proven::contains).forEach(plan.appends::remove);
        });
        if (!left.isEmpty()) {
            // A source forgets a letter that it has retried only after that letter has left the queue.
            left.retainAll(stillThere(queue, from, left.first(), left.last() + 1));
            plan.appends.keySet().retainAll(left);
            append(task, log, plan.appends, done);
        }
        return left.size();
    }

    private Plan plan(MoveTask task, Queue queue, PartitionLog log, long[] offsets) {
        CatalogState state = catalog.state();
        int streamId = queue.topic().streamId();
        String name = task.destination();
        Queue named = name == null ? null : Queue.find(state, streamId, name);
        if (name != null && named == null) {
            throw new SqsException(SqsError.QUEUE_DOES_NOT_EXIST, "The destination was deleted.");
        }
        Permissions rights = rightsOf(state, task.owner());
        require(rights.on(streamId, queue.topic().id()).manageJobs());
        Set<Integer> deadLetterTopics = deadLetterTopics(state, streamId);
        var plan = new Plan();
        read(log, offsets, (index, message, attributes) -> {
            LetterSource source = LetterSource.find(state, queue, attributes);
            long offset = offsets[index];
            if (named != null) {
                require(rights.on(streamId, named.topic().id()).sendMessages());
            } else if (source == null
                    || !rights.on(streamId, source.topic().id()).sendMessages()) {
                // A claim of a sender must not stop the task.
                require(source == null || !source.proven());
                return;
            }
            boolean goesHome = source != null && (named == null || source.is(named));
            if (source != null && goesHome && source.queued()) {
                plan.appends.put(
                        offset, new Destination(source.topic(), source.group().id()));
            } else if (named != null && !(source != null && goesHome && source.proven())) {
                // A notice never goes home as a new message, because nobody knows whether its job has run since.
                plan.appends.put(
                        offset, new Destination(named.topic(), named.group().id()));
            }
            // What has become of a notice's job does not matter to another queue.
            if (source != null && (goesHome || isOwnedBy(queue, source, log.spec()))) {
                // In a dead letter queue, a new message would be without the origin of the one that it replaces.
                boolean inPlace = !mustKeepOrder(source)
                        || deadLetterTopics.contains(source.topic().id());
                addQuestion(plan, offset, source, goesHome && inPlace ? Action.RETRY : Action.HAND_OVER);
            }
        });
        return plan;
    }

    private boolean isOwnedBy(Queue queue, LetterSource source, PartitionSpec from) {
        if (source.proven()) {
            return source.queued();
        }
        var place =
                new DeadLetterCopy.Partition(from.ref().topicId(), from.ref().partitionId(), from.incarnation(), null);
        return letters.ownerOf(from.ref().streamId(), source.group(), place) instanceof LetterOwner.Queue owner
                && owner.groupId() == queue.group().id();
    }

    /** The ids of the topics to which a queue sends its dead letters. */
    private static Set<Integer> deadLetterTopics(CatalogState state, int streamId) {
        return Queue.all(state, streamId).stream()
                .map(queue -> queue.group().options().deadLetterTopic())
                .filter(Objects::nonNull)
                .map(GroupOptions.DeadLetterTopic::topicId)
                .collect(Collectors.toSet());
    }

    private static void addQuestion(Plan plan, long offset, LetterSource source, Action action) {
        PartitionSpec partition = source.partition();
        if (partition != null) {
            plan.questions
                    .computeIfAbsent(new Question(partition, source.group().id(), action), question -> new HashMap<>())
                    .put(offset, source.offset());
        }
        if (source.proven()) {
            plan.proven.add(offset);
        }
    }

    /** A letter that is retried in place would overtake the earlier ones of its key that must be appended. */
    private static boolean mustKeepOrder(LetterSource source) {
        QueueEntry queue = source.group().options().queue();
        return source.queued()
                && queue != null
                && queue.fifo()
                && source.topic().groups().size() == 1;
    }

    private Recalled ask(Question question, DeadLetterCopy.Partition place, Map<Long, Long> originals) {
        var recall = new ClaimCall.Recall(question.action, place, originals);
        return router.call(question.partition, question.groupId, recall, Deadline.in(timeout));
    }

    private Set<Long> stillThere(Queue queue, PartitionSpec partition, long fromOffset, long toOffset) {
        var list = new ClaimCall.ListMovable(fromOffset, toOffset, ClaimCall.MESSAGES_MAX);
        return Set.copyOf(Longs.asList(router.call(partition, queue.group().id(), list, Deadline.in(timeout))
                .offsets()));
    }

    private static Permissions rightsOf(CatalogState state, MoveTask.Owner owner) {
        UserEntry user = state.users().get(owner.userId());
        return user != null && user.active() && user.createdAtMicros() == owner.createdAtMicros()
                ? user.effectivePermissions()
                : Permissions.NONE;
    }

    private static void require(boolean allowed) {
        if (!allowed) {
            throw new SqsException(
                    SqsError.ACCESS_DENIED,
                    "The user who started the task needs manage_topic on the dead letter queue, and send_messages on each destination.");
        }
    }

    private void append(
            MoveTask task, PartitionLog log, NavigableMap<Long, Destination> destinations, LongConsumer arrived) {
        long[] offsets = Longs.toArray(destinations.keySet());
        List<Destination> targets = List.copyOf(destinations.values());
        int partitionId = log.spec().ref().partitionId();
        DeadLetterService.Copier copier = letters.newCopier();
        var appended = new LinkedHashMap<Long, Pending>();
        try {
            read(log, offsets, (index, message, attributes) -> {
                Destination target = targets.get(index);
                EventAttributes moved =
                        DeadLetterHeaders.removed(attributes).withRouting(new Routing.Recipient(target.groupId));
                // After a repair, another message can have this offset.
                String move = "keptlog-move " + task.id() + " " + log.spec().incarnation() + " " + offsets[index] + " "
                        + message.timestampMicros() + " " + target.groupId;
                appended.put(offsets[index], copier.append(message, moved, partitionId, target.topic, move));
            });
        } finally {
            appended.forEach((offset, pending) -> {
                letters.await(pending);
                arrived.accept(offset);
            });
        }
    }

    /** A message that is missing stays in its queue, whose next receive counts it as lost. */
    private void read(PartitionLog log, long[] offsets, JobMessages.Visitor<RuntimeException> visitor) {
        var _ = new JobMessages(catalog, openLogs, log, offsets, Map.of()).forEach(visitor);
    }
}

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.groups;

import io.keptlog.claims.ClaimRouter;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.catalog.CatalogState;
import io.keptlog.domain.claims.ClaimCall;
import io.keptlog.domain.claims.DeadLetterCopy;
import io.keptlog.domain.claims.Grant;
import io.keptlog.domain.claims.GroupOptions;
import io.keptlog.domain.claims.HandleResults;
import io.keptlog.domain.claims.HandleResults.Outcome;
import io.keptlog.domain.claims.QueueCounts;
import io.keptlog.domain.claims.ReceiptHandle;
import io.keptlog.domain.claims.Worker;
import io.keptlog.domain.message.EventAttributes;
import io.keptlog.domain.message.RecordReader;
import io.keptlog.domain.message.Slice.Gap;
import io.keptlog.service.groups.ClaimService.Group;
import io.keptlog.service.groups.ClaimService.Receipt;
import io.keptlog.storage.PartitionLog;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The consumer's side of an SQS queue: receive, delete, change visibility and count. It checks no permission. After OFFSET_WRITE_TIMEOUT and SYNC_FAILED a call
 * may have been carried out; after any other error nothing changed. Thread-safe.
 */
public final class QueueService {
    /** In one receive. */
    public static final int MESSAGES_MAX = 10;
    /** Of the payloads that one partition gives to a receive. The first message is taken whatever its size. */
    private static final long RECEIVE_MAX_BYTES = 16 << 20;

    /** The words of AWS, by which workers tell a message that they have lost from a real error. */
    private static final String NOT_CHANGEABLE =
            "Message does not exist or is not available for visibility timeout change. ";

    private static final int ASKING_MAX_MILLIS = 500;
    private static final Logger LOG = LoggerFactory.getLogger(QueueService.class);

    private final ClaimService claims;
    private final ClaimRouter router;
    private final Duration writeTimeout;

    public QueueService(ClaimService claims, ClaimRouter router, Duration writeTimeout) {
        this.claims = claims;
        this.router = router;
        this.writeTimeout = writeTimeout;
    }

    /** @param leaseMillis up to {@link GroupOptions#QUEUE_LEASE_MAX_MILLIS}; null for the group's lease */
    public record ReceiveRequest(
            int userId,
            int maxMessages,
            Duration waitFor,
            @Nullable Long leaseMillis) {}

    /**
     * @param receiveCount includes this receive
     * @param returnedMillis when it came back from a dead letter topic; 0 if it has not
     */
    public record Delivery(String handle, int partitionId, long offset, int receiveCount, long returnedMillis) {}

    public interface Visitor<X extends Exception> {
        /** @param message valid during this call */
        void visit(Delivery delivery, RecordReader message, EventAttributes attributes) throws X;
    }

    /** Messages of one partition with ascending offsets. */
    private record Part(List<Delivery> deliveries, JobMessages messages) {}

    /** The messages of one receive, whose payloads are read when they are visited. */
    public static final class Received {
        private final List<Part> parts = new ArrayList<>();
        private final List<Runnable> withdrawals = new ArrayList<>();

        private Received() {}

        public boolean isEmpty() {
            return parts.isEmpty();
        }

        public List<Delivery> deliveries() {
            return parts.stream().flatMap(part -> part.deliveries.stream()).toList();
        }

        public List<String> handles() {
            return deliveries().stream().map(Delivery::handle).toList();
        }

        /** Call if the reply cannot be sent, so that the receive does not count. */
        public void withdraw() {
            withdrawals.forEach(Runnable::run);
        }

        /** In the order of delivery. Leaves out a message that was deleted from the log since it was received. */
        public <X extends Exception> void forEach(Visitor<X> visitor) throws X {
            for (Part part : parts) {
                List<Gap> _ = part.messages.forEach(
                        (index, message, attributes) -> visitor.visit(part.deliveries.get(index), message, attributes));
            }
        }
    }

    /**
     * Receives what is visible in any partition, or waits for something.
     *
     * @param sleepWrapper as for {@link ClaimService#claim}
     */
    public Received receive(Queue queue, ReceiveRequest request, Consumer<Runnable> sleepWrapper) {
        var received = new Received();
        WorkFinder finder = claims.finder();
        List<WorkFinder.Taken> found = finder.find(
                new WorkFinder.Request(
                        queue.groupName(),
                        groupOf(queue),
                        ClaimWaiters.ANY_PARTITION,
                        null,
                        request.userId,
                        request.waitFor,
                        request.maxMessages,
                        true),
                sleepWrapper,
                (options, maxJobs) -> new ClaimCall.Receive(
                        request.userId,
                        maxJobs,
                        RECEIVE_MAX_BYTES,
                        Objects.requireNonNullElse(request.leaseMillis, options.leaseMillis())));
        for (WorkFinder.Taken taken : found) {
            received.parts.addAll(parts(taken.group(), taken.partition(), taken.log(), taken.grant()));
            received.withdrawals.add(() -> finder.withdraw(taken));
        }
        return received;
    }

    private static Group groupOf(Queue queue) {
        return new Group(queue.topic(), queue.group());
    }

    /** A FIFO queue delivers key by key, but the log is read in the order of the offsets. */
    private List<Part> parts(Group group, PartitionSpec partition, PartitionLog log, Grant grant) {
        var parts = new ArrayList<Part>();
        var deliveries = new ArrayList<Delivery>();
        long[] offsets = grant.offsets();
        int partitionId = partition.ref().partitionId();
        for (int i = 0; i < offsets.length; i++) {
            var handle = new ReceiptHandle(partitionId, partition.incarnation(), offsets[i], (int) grant.token());
            deliveries.add(new Delivery(
                    handle.text(group.id()),
                    partitionId,
                    offsets[i],
                    grant.deliveries()[i],
                    grant.pastOrNone().returnedAtMillis(offsets[i])));
            if (i + 1 == offsets.length || offsets[i + 1] < offsets[i]) {
                long[] ascending =
                        deliveries.stream().mapToLong(Delivery::offset).toArray();
                parts.add(new Part(List.copyOf(deliveries), claims.messages(log, grant, ascending)));
                deliveries.clear();
            }
        }
        return parts;
    }

    /**
     * @param errors for each entry, in order: null after a success, CLAIM_NOT_FOUND for a handle that is not of this queue, CLAIM_EXPIRED for one that is no
     *     longer valid, or the failure of the entry's partition
     * @param receipts of the partitions that have answered
     */
    public record Results(List<@Nullable KeptlogException> errors, List<Receipt> receipts) {}

    /** Deleting a message again succeeds. So does a handle of an earlier receive, which deletes nothing, except in a FIFO queue. */
    public Results delete(Queue queue, List<String> handles, @Nullable Worker worker) {
        return callPartitions(
                queue,
                handles,
                entries -> new ClaimCall.Delete(List.copyOf(entries.values()), worker),
                outcome -> outcome != Outcome.STALE || !queue.entry().fifo(),
                "");
    }

    /** @param leaseMillis from now on, up to {@link GroupOptions#QUEUE_LEASE_MAX_MILLIS} */
    public record VisibilityChange(String handle, long leaseMillis) {}

    public Results changeVisibility(Queue queue, int userId, List<VisibilityChange> changes) {
        return callPartitions(
                queue,
                changes.stream().map(VisibilityChange::handle).toList(),
                entries -> new ClaimCall.ChangeVisibility(
                        userId,
                        entries.entrySet().stream()
                                .map(entry -> new ClaimCall.ChangeVisibility.Entry(
                                        entry.getValue(), changes.get(entry.getKey()).leaseMillis))
                                .toList()),
                outcome -> outcome == Outcome.DONE,
                NOT_CHANGEABLE);
    }

    /**
     * @param call gets the handles of one partition, by their index in the request
     * @param prefix begins the refusal of a handle that is no longer valid
     */
    private Results callPartitions(
            Queue queue,
            List<String> handles,
            Function<SortedMap<Integer, ReceiptHandle>, ClaimCall<HandleResults>> call,
            Predicate<Outcome> succeeds,
            String prefix) {
        Group group = groupOf(queue);
        List<@Nullable KeptlogException> errors = new ArrayList<>(Collections.nCopies(handles.size(), null));
        Map<PartitionSpec, SortedMap<Integer, ReceiptHandle>> byPartition = new LinkedHashMap<>();
        for (int i = 0; i < handles.size(); i++) {
            ReceiptHandle handle;
            try {
                handle = ReceiptHandle.parse(handles.get(i), group.id());
            } catch (KeptlogException invalid) {
                errors.set(i, invalid);
                continue;
            }
            PartitionSpec partition =
                    claims.findPartition(queue.groupName(), group, handle.partitionId(), handle.incarnation());
            if (partition == null) {
                errors.set(i, refusal(Outcome.GONE, succeeds, prefix));
            } else {
                byPartition.computeIfAbsent(partition, _ -> new TreeMap<>()).put(i, handle);
            }
        }
        var receipts = new ArrayList<Receipt>();
        var deadline = Deadline.in(writeTimeout);
        byPartition.forEach((partition, entries) -> {
            try {
                HandleResults results = router.call(partition, group.entry().id(), call.apply(entries), deadline);
                Iterator<Outcome> outcomes = results.outcomes().iterator();
                entries.keySet().forEach(i -> errors.set(i, refusal(outcomes.next(), succeeds, prefix)));
                receipts.add(new Receipt(partition.ref().partitionId(), results.settled()));
            } catch (KeptlogException e) {
                // A purge may have replaced the partition since it was looked up.
                KeptlogException error =
                        e.code() == ErrorCode.PARTITION_NOT_FOUND ? refusal(Outcome.GONE, succeeds, prefix) : e;
                entries.keySet().forEach(i -> errors.set(i, error));
            }
        });
        new Permits(router, group).leasesEnded();
        return new Results(errors, receipts);
    }

    private static @Nullable KeptlogException refusal(Outcome outcome, Predicate<Outcome> succeeds, String prefix) {
        if (succeeds.test(outcome)) {
            return null;
        }
        return new KeptlogException(
                ErrorCode.CLAIM_EXPIRED,
                prefix
                        + (outcome == Outcome.GONE
                                ? "The message does not exist any more: it was deleted, purged or moved as a dead letter."
                                : "The receipt handle has expired: the message was received again, has become a dead letter, or is no longer in flight."));
    }

    /** The source of a received dead letter; null for any other message, whatever its headers claim. */
    public @Nullable LetterSource sourceOf(
            CatalogState state, Queue queue, Delivery delivery, EventAttributes attributes) {
        LetterSource source = LetterSource.find(state, queue, attributes);
        PartitionSpec partition = source == null ? null : source.partition();
        if (source == null || source.proven() || partition == null) {
            return source != null && source.proven() ? source : null;
        }
        var place = new DeadLetterCopy.Partition(
                queue.topic().id(),
                delivery.partitionId,
                queue.topic().partitions().get(delivery.partitionId).incarnation());
        var ask = new ClaimCall.Recall(ClaimCall.Recall.Action.ASK, place, Map.of(delivery.offset, source.offset()));
        try {
            return router.call(partition, source.group().id(), ask, Deadline.inMillis(ASKING_MAX_MILLIS))
                            .settled()
                            .isEmpty()
                    ? null
                    : source;
        } catch (KeptlogException e) {
            LOG.debug(
                    "A dead letter is delivered without the ARN of its source: queue={}: {}",
                    queue.entry().name(),
                    e.reason());
            return null;
        }
    }

    /** Behind a backlog of 10,000 messages, delayed ones count as visible until the queue gets there. */
    public QueueCounts counts(Queue queue) {
        var deadline = Deadline.in(writeTimeout);
        return queue.topic().specs().stream()
                .map(partition -> router.call(partition, queue.group().id(), new ClaimCall.CountMessages(), deadline))
                .reduce(QueueCounts.NONE, QueueCounts::plus);
    }
}

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.sns;

import io.keptlog.domain.ComputePlaces;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.LongComputation;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.catalog.CallerCheck;
import io.keptlog.domain.catalog.CatalogState;
import io.keptlog.domain.catalog.SnsTopicEntry;
import io.keptlog.domain.catalog.StreamEntry;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.service.CatalogLookup;
import io.keptlog.service.groups.Queue;
import io.keptlog.service.sns.Publication.Published;
import io.keptlog.service.sqs.Invocation;
import io.keptlog.storage.Catalog;
import io.keptlog.storage.PartitionOwners;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Function;
import java.util.stream.IntStream;

/**
 * Carries out SNS Publish. A call returns when every matching queue has its copy. After an error, some of the queues
 * may have their copies.
 *
 * <p>Any broker serves a standard topic. A FIFO topic is served by the broker that owns its sequence log. On that
 * broker, the calls for one message group wait in line twice: first to get their sequence numbers, and then, in the
 * same order, to append their copies. Thread-safe.
 */
public final class SnsPublisher {
    private final Catalog catalog;
    private final CopyWriter copies;
    private final SequenceLogs sequences;
    private final SnsActivity activity;
    private final Duration timeout;
    private final KeyedFairLock numbering = new KeyedFairLock();
    private final KeyedFairLock appending = new KeyedFairLock();
    private final PartitionOwners.OwnerCall<Publication, Published[]> atOwner;

    public SnsPublisher(
            Catalog catalog,
            Optional<PartitionOwners> owners,
            CopyWriter copies,
            SequenceLogs sequences,
            SnsActivity activity,
            ComputePlaces places,
            Duration timeout) {
        this.catalog = catalog;
        this.copies = copies;
        this.sequences = sequences;
        this.activity = activity;
        this.timeout = timeout;
        atOwner = owners.orElse(PartitionOwners.ONLY_THIS)
                .register(
                        "sns-publish",
                        Publication.class,
                        Published[].class,
                        publication ->
                                LongComputation.forForwardedCall(places).call(() -> publishInOrder(publication)));
    }

    /**
     * Publishes the messages of a request, and counts the call if it is refused as invalid. As at AWS, a missing topic is
     * reported before any mistake in the messages.
     *
     * @param read reads the messages for the topic, and throws if they are invalid
     */
    public List<Published> publish(
            int streamId, String name, Function<SnsTopicEntry, Publication> read, Invocation invocation) {
        SnsTopicEntry topic = SnsTopics.topic(SnsTopics.stream(catalog.state(), streamId), name);
        try {
            return publish(read.apply(topic), invocation);
        } catch (KeptlogException e) {
            if (e.code() == ErrorCode.BAD_REQUEST) {
                activity.refused(streamId, topic, e.reason());
            }
            throw e;
        }
    }

    /** Returns one result for each message, in the order of the messages. */
    public List<Published> publish(Publication publication, Invocation invocation) {
        SnsTopicEntry topic = topicOf(publication);
        SnsMessage.requireFit(topic, publication.messages());
        // Do nothing if an append finds a newer catalog, because an error at that point would count as a failure of
        // that queue. Instead, deliverToNewSubscribers looks at the newer catalog after the appends.
        CallerCheck.current().onNewerCatalog(() -> {});
        try {
            if (!topic.fifo()) {
                return publishHere(publication, topic, invocation);
            }
            PartitionSpec log = CatalogLookup.partition(sequences.require(publication.streamId(), topic.name()), 0);
            // Allow twice the write timeout. The owner writes the sequence log and then the copies, and needs time left
            // to report which queue has failed.
            return List.of(atOwner.call(log, publication, Deadline.in(timeout.multipliedBy(2))));
        } catch (KeptlogException e) {
            if (e.code() != ErrorCode.BAD_REQUEST) {
                activity.tally(publication.streamId(), topic)
                        .failed(publication.messages().size());
            }
            throw e;
        }
    }

    /**
     * What a subscription would make of a message.
     *
     * @param matches whether the message passes the subscription's filter
     */
    public record Match(String queue, boolean matches, boolean queueExists) {}

    /**
     * Checks one message as a Publish does, and returns the topic's subscriptions, sorted by their queues. It stores and
     * counts nothing.
     */
    public List<Match> match(int streamId, SnsTopicEntry topic, SnsMessage message) {
        SnsMessage.requireFit(topic, List.of(message));
        CatalogState state = catalog.state();
        DeliveryPlan plan = DeliveryPlan.of(state, streamId, topic, message.forTopic(topic));
        return topic.subscriptions().values().stream()
                .map(one -> new Match(
                        one.queue(), !plan.filtered().contains(one), Queue.find(state, streamId, one.queue()) != null))
                .sorted(Comparator.comparing(Match::queue))
                .toList();
    }

    private SnsTopicEntry topicOf(Publication publication) {
        return SnsTopics.topic(SnsTopics.stream(catalog.state(), publication.streamId()), publication.topic());
    }

    private List<DeliveryPlan> route(int streamId, SnsTopicEntry topic, List<SnsMessage> messages) {
        CatalogState state = catalog.state();
        return messages.stream()
                .map(message -> DeliveryPlan.of(state, streamId, topic, message.forTopic(topic)))
                .toList();
    }

    private List<Published> publishHere(Publication publication, SnsTopicEntry topic, Invocation invocation) {
        List<DeliveryPlan> plans = route(publication.streamId(), topic, publication.messages());
        List<Published> published = IntStream.range(0, plans.size())
                .mapToObj(i -> Published.of(topic.name() + " " + i + " " + invocation.id(), null))
                .toList();
        CopyWriter.Written written = copies.append(publication, plans, published);
        written.await();
        if (invocation.firstAttempt() && IntStream.range(0, plans.size()).anyMatch(i -> written.repeats(i) > 0)) {
            // A first attempt found duplicates, so a different call has used the same invocation id. Publish again
            // under a new id. If both calls ran at once, some queues may get this message twice.
            return publishHere(publication, topic, Invocation.unknown());
        }
        deliverToNewSubscribers(publication, topic, published);
        count(publication, topic, plans, written);
        return IntStream.range(0, plans.size())
                .mapToObj(
                        i -> published.get(i).withDuplicate(written.repeats(i) > 0 && storedNothing(written, plans, i)))
                .toList();
    }

    /**
     * Completes a Publish that was planned with an outdated catalog. A broker whose clocks have both missed a pause
     * learns that only from the owner of a queue, while it appends the copies.
     */
    private void deliverToNewSubscribers(Publication publication, SnsTopicEntry planned, List<Published> published) {
        StreamEntry stream = catalog.state().streams().get(publication.streamId());
        SnsTopicEntry now = stream == null ? null : stream.snsTopics().get(planned.name());
        if (now != null && !now.subscriptions().equals(planned.subscriptions())) {
            List<DeliveryPlan> plans = route(publication.streamId(), now, publication.messages());
            // The queues that have a copy already drop this one by its idempotency key.
            copies.append(publication, plans, published).await();
        }
    }

    private Published[] publishInOrder(Publication publication) {
        var deadline = Deadline.in(timeout);
        SnsTopicEntry topic = topicOf(publication);
        TopicEntry log = sequences.require(publication.streamId(), topic.name());
        List<DeliveryPlan> plans = route(publication.streamId(), topic, publication.messages());
        var groups = new HashSet<String>();
        for (DeliveryPlan one : plans) {
            String group = Objects.requireNonNull(one.message().metadata().groupId());
            one.targets().forEach(target -> copies.writablePartition(target.queue(), group));
            groups.add(log.streamId() + " " + log.id() + " " + group);
        }

        List<SequenceLogs.Numbered> numbered;
        KeyedFairLock.Ticket second;
        try (KeyedFairLock.Ticket first = numbering.lineUp(groups)) {
            first.await(deadline);
            numbered =
                    plans.stream().map(one -> sequences.append(log, topic, one)).toList();
            second = appending.lineUp(groups);
        }
        var due = new ArrayList<DeliveryPlan>();
        var published = new ArrayList<Published>();
        CopyWriter.Written written;
        try (second) {
            for (int i = 0; i < plans.size(); i++) {
                SequenceLogs.FirstAttempt before = sequences.await(numbered.get(i));
                due.add(
                        before == null
                                ? plans.get(i)
                                : asBefore(log.streamId(), topic, plans.get(i).message(), before));
                published.add(numbered.get(i).published());
            }
            second.await(deadline);
            written = copies.append(publication, due, published);
        }
        written.await();
        count(publication, topic, due, written);
        return IntStream.range(0, due.size())
                .mapToObj(i -> published
                        .get(i)
                        .withDuplicate(numbered.get(i).pending().duplicate() && storedNothing(written, due, i)))
                .toArray(Published[]::new);
    }

    /** Whether every queue that should get the message at this index already had its copy. */
    private static boolean storedNothing(CopyWriter.Written written, List<DeliveryPlan> plans, int index) {
        return written.repeats(index) == plans.get(index).targets().size();
    }

    /**
     * Plans the delivery of a repeated message so that it completes the first attempt. It uses the message group of the
     * first attempt, because the group decides in which partitions the copies are.
     */
    private DeliveryPlan asBefore(
            int streamId, SnsTopicEntry topic, SnsMessage repeat, SequenceLogs.FirstAttempt before) {
        SnsMessage message = repeat.withIds(before.groupId(), repeat.metadata().deduplicationId());
        return DeliveryPlan.of(catalog.state(), streamId, topic, message).completing(before.subscriptionIds());
    }

    private void count(
            Publication publication, SnsTopicEntry topic, List<DeliveryPlan> plans, CopyWriter.Written written) {
        SnsActivity.Tally tally = activity.tally(publication.streamId(), topic);
        for (int i = 0; i < plans.size(); i++) {
            if (written.repeats(i) > 0 && storedNothing(written, plans, i)) {
                tally.repeated();
            } else {
                tally.published(plans.get(i));
            }
        }
    }
}

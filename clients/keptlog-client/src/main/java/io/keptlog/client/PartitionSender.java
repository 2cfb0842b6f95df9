// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import io.keptlog.client.InFlightBatch.Attempt;
import io.keptlog.client.InFlightBatch.Result;
import io.keptlog.client.SendQueue.Wakeup;
import io.keptlog.client.internal.Backoff;
import io.keptlog.client.internal.Retry;
import io.keptlog.client.internal.Sequence;
import io.keptlog.client.internal.ServerRefused;
import io.keptlog.client.internal.Transport;
import java.io.IOException;
import java.lang.System.Logger.Level;
import java.net.HttpURLConnection;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Iterator;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;

/**
 * Keeps one partition's messages in order and free of duplicates: it forms batches, numbers them, and decides what to retry. It does no I/O. The
 * {@link RequestDispatcher} takes attempts with {@link #poll}, and brings their results to {@link #complete}.
 *
 * <p>Messages that arrive during a request form the next batch. A large one is pipelined: it is sent as a <em>follower</em> without waiting for the
 * reply, and the server stores it only after the batch before it. A message with an idempotency key is a batch of its own, and can follow another such
 * message only in the same request.
 *
 * <p>After a failure, the sender waits for all its requests and then sends one at a time. A batch is <em>in doubt</em> if the server may have stored
 * it. It is then repeated unchanged, with the same sequence numbers, until the server decides. Whenever messages fail, a new producer epoch begins, so
 * that a delayed request cannot be stored after later messages.
 *
 * <p>When its {@link PartitionLayout} is outdated, the sender forms no more batches. It repeats those in doubt until the server has said whether
 * they are stored, and then moves all other messages to the next layout.
 *
 * <p>Thread-safe. Futures complete under this object's lock.
 */
final class PartitionSender {
    private static final int BATCH_MESSAGES_MAX = 10_000;
    /** So many messages with idempotency keys share a request. After a lost reply, they are repeated one by one. */
    private static final int CHAIN_MAX = 64;
    /** A smaller batch waits for the reply, and grows meanwhile. */
    private static final int FOLLOW_FROM_BYTES = 256 << 10;
    /** During a long back-off, the sender checks this often for messages that are past their deadline. */
    private static final long EXPIRY_CHECK_NANOS = TimeUnit.MILLISECONDS.toNanos(250);

    private final ProducerContext producer;
    private final PartitionLayout layout;
    private final int partition;
    private final SendQueue queue;
    private final Backoff backoff = new Backoff();
    /** Oldest first. While no request is in flight, all of them are in doubt, and their oldest messages may have expired already. */
    private final Deque<InFlightBatch> batches = new ArrayDeque<>();
    /** Its next number is that of the oldest batch. */
    private Sequence sequence = new Sequence();
    /** An abandoned request may still arrive with higher numbers than the batches have, so a new batch must not use this epoch. */
    private boolean needsNewEpoch;

    private int requestsInFlight;
    private int batchBytes;
    /** Less than the maximum while the sender searches for the message that made the server refuse a batch. */
    private int batchMessages = BATCH_MESSAGES_MAX;

    private long notBeforeNanos = System.nanoTime();
    private long noPipeliningUntilNanos = notBeforeNanos;
    private @Nullable IOException lastFailure;

    PartitionSender(ProducerContext producer, PartitionLayout layout, int partition) {
        this.producer = producer;
        this.layout = layout;
        this.partition = partition;
        this.queue = new SendQueue(producer.buffer());
        this.batchBytes = producer.batchBytes();
    }

    SendQueue queue() {
        return queue;
    }

    ProduceRequests requests(int owner) {
        return layout.requestsFor(owner);
    }

    int partition() {
        return partition;
    }

    /** Returns false if this sender has moved its messages to the next layout, and takes no more. */
    boolean add(PendingMessage message) {
        Wakeup wakeup = queue.add(message);
        if (wakeup == null) {
            return false;
        }
        wake(wakeup);
        if (producer.threads().isShutdown()) {
            // The producer was closed meanwhile, perhaps before this queue existed.
            queue.abort();
        }
        return true;
    }

    void wake(Wakeup reason) {
        if (reason != Wakeup.NONE) {
            layout.dispatcherOf(partition).ready(this, reason == Wakeup.FULL_BATCH);
        }
    }

    /** Returns the next attempt, whose result must be passed to {@link #complete}, or null if there is nothing to send now. */
    synchronized @Nullable Attempt poll() {
        Attempt attempt = null;
        try {
            attempt = requestsInFlight == 0 ? oldest() : follower();
        } catch (RuntimeException | Error e) {
            crashed(e);
        }
        if (attempt != null) {
            requestsInFlight++;
        }
        scheduleNextPoll();
        return attempt;
    }

    /** As {@link #poll}, for a message with an idempotency key that goes directly behind this attempt, which has not been sent yet. */
    synchronized @Nullable Attempt pollBehind(Attempt previous, long bytesMax) {
        if (!previous.batch().equals(batches.peekLast())
                || previous.batch().hasFailed()
                || batches.size() >= CHAIN_MAX
                || System.nanoTime() - noPipeliningUntilNanos < 0
                || !queue.hasIdempotencyKeyNext(bytesMax)) {
            return null;
        }
        try {
            Attempt attempt = nextFollower();
            requestsInFlight += attempt == null ? 0 : 1;
            return attempt;
        } catch (RuntimeException | Error e) {
            crashed(e);
            return null;
        }
    }

    synchronized void complete(Result result) {
        requestsInFlight--;
        try {
            apply(result);
        } catch (RuntimeException | Error e) {
            crashed(e);
        }
        scheduleNextPoll();
    }

    /** Every change of state ends here, so a partition with messages always has a request in flight, a timer, or a place in the dispatcher's queue. */
    private void scheduleNextPoll() {
        long backoffNanos = notBeforeNanos - System.nanoTime();
        if (requestsInFlight > 0) {
            wake(queue.wakeOn(mayPipeline() ? Wakeup.FULL_BATCH : Wakeup.NONE, followFromBytes()));
        } else if (backoffNanos <= 0) {
            wake(queue.wakeOn(Wakeup.ANY_MESSAGE, 0));
        } else if (queue.wakeOn(Wakeup.ANY_MESSAGE, 0) != Wakeup.NONE) {
            CompletableFuture.delayedExecutor(
                            Math.min(backoffNanos, EXPIRY_CHECK_NANOS), TimeUnit.NANOSECONDS, Runnable::run)
                    .execute(() -> wake(Wakeup.ANY_MESSAGE));
        }
    }

    private @Nullable Attempt oldest() {
        expire();
        if (batches.isEmpty() && layout.isOutdated()) {
            layout.moveOn(queue);
            return null;
        }
        if (System.nanoTime() - notBeforeNanos < 0) {
            return null;
        }
        if (batches.isEmpty()) {
            List<PendingMessage> messages = queue.drain(batchMessages, batchBytes);
            if (messages.isEmpty()) {
                return null;
            }
            if (needsNewEpoch) {
                startNewEpoch();
            }
            batches.add(new InFlightBatch(messages));
        }
        return attempt(batches.getFirst(), 0);
    }

    private @Nullable Attempt follower() {
        return mayPipeline() && queue.hasFollower(followFromBytes()) ? nextFollower() : null;
    }

    private @Nullable Attempt nextFollower() {
        int ahead = messagesInBatches();
        List<PendingMessage> messages = queue.drain(batchMessages, batchBytes);
        if (messages.isEmpty()) {
            return null;
        }
        batches.add(new InFlightBatch(messages));
        return attempt(batches.getLast(), ahead);
    }

    /** @param ahead how many messages the batches before this one have */
    private Attempt attempt(InFlightBatch batch, int ahead) {
        return new Attempt(
                this,
                batch,
                sequence.stampAfter(ahead),
                ahead > 0,
                batches.getLast().last().deadlineNanos);
    }

    private int followFromBytes() {
        return Math.min(batchBytes, FOLLOW_FROM_BYTES);
    }

    private boolean mayPipeline() {
        long nowNanos = System.nanoTime();
        if (batches.isEmpty()
                || layout.isOutdated()
                || batches.size() >= producer.requestsPerPartition()
                || nowNanos - noPipeliningUntilNanos < 0
                || batchMessages < BATCH_MESSAGES_MAX) {
            return false;
        }
        for (InFlightBatch batch : batches) {
            // Messages expire only while no request is in flight.
            if (batch.hasFailed() || !batch.hasSequence() || nowNanos - batch.last().deadlineNanos >= 0) {
                return false;
            }
        }
        return true;
    }

    private int messagesInBatches() {
        int messages = 0;
        for (InFlightBatch batch : batches) {
            messages += batch.messages.size();
        }
        return messages;
    }

    private void expire() {
        int expired = queue.expired(System.nanoTime());
        if (expired == 0) {
            return;
        }
        String last = lastFailure == null ? "" : " The last failure was: " + lastFailure.getMessage();
        var timeout = new KeptlogException("timeout", 0, "The delivery timeout has passed." + last, lastFailure);
        if (expired < queue.inFlight()) {
            // The batches stay, because their other messages can only be repeated together with these.
            queue.fail(expired, timeout);
        } else {
            fail(expired, timeout);
        }
    }

    private void apply(Result result) {
        InFlightBatch batch = result.attempt().batch();
        if (!batches.contains(batch)) {
            // Its messages have failed meanwhile.
            return;
        }
        batch.result = result;
        layout.answered(partition);
        while (!batches.isEmpty()) {
            Result oldest = batches.getFirst().result;
            if (oldest == null || (oldest.failure() != null && requestsInFlight > 0)) {
                return;
            } else if (oldest.failure() == null) {
                confirm(oldest.confirmation());
            } else if (oldest.failure() instanceof IOException failure) {
                failed(oldest, failure);
            } else {
                crashed(oldest.failure());
            }
        }
    }

    private void confirm(JsonNode confirmation) {
        InFlightBatch batch = batches.removeFirst();
        sequence.advance(batch.hasSequence() ? batch.messages.size() : 0);
        lastFailure = null;
        batchMessages = Math.min(BATCH_MESSAGES_MAX, 2 * batchMessages);
        backoff.reset();
        long end = confirmation.path("end_offset").asLong();
        boolean exact = end - confirmation.path("base_offset").asLong() == batch.messages.size();
        queue.confirm(
                messagesInBatches(),
                Receipt.Batch.of(
                        confirmation,
                        partition,
                        batch.messages.size() == 1 && confirmation.hasNonNull("message_id")
                                ? UUID.fromString(
                                        confirmation.path("message_id").asString())
                                : null),
                exact ? end : -1);
    }

    /** The oldest batch has failed, and no request is in flight. */
    private void failed(Result result, IOException failure) {
        markBatchesInDoubt();
        requeueBatchesNotInDoubt();
        if (result.sendAgain()) {
            return;
        }
        lastFailure = failure;
        noPipeliningUntilNanos = System.nanoTime() + producer.pipeliningPause().toNanos();
        InFlightBatch batch = result.attempt().batch();
        boolean follows = result.attempt().follows();
        if (!follows
                && failure instanceof ServerRefused refused
                && (leaveLayout(batch, refused) || resetSequence(batch, refused) || splitBatch(batch, refused))) {
            return;
        }
        if (Retry.isTransient(failure)) {
            backOff(failure);
        } else if (!follows) {
            // A follower may only have come too early, so its next attempt decides.
            fail(batch.inDoubt ? queue.inFlight() : batch.messages.size(), KeptlogException.of(failure));
        }
    }

    /**
     * A batch that was confirmed after a failed one is repeated too, because the server may have lost both since. A batch that got a transient
     * refusal is in doubt if a later one is: a proxy may have sent it twice, so that the server stored it and refused only the copy.
     */
    private void markBatchesInDoubt() {
        boolean confirmed = false;
        boolean laterInDoubt = false;
        for (Iterator<InFlightBatch> all = batches.descendingIterator(); all.hasNext(); ) {
            InFlightBatch batch = all.next();
            Result result = batch.result;
            if (result != null) {
                confirmed |= result.failure() == null;
                batch.inDoubt |= confirmed || !result.changedNothing() || (laterInDoubt && result.isTransientRefusal());
            }
            laterInDoubt |= batch.inDoubt;
            batch.result = null;
        }
    }

    /** A batch that is certainly not stored goes back into the queue, and so do those after it, which cannot be stored without it. */
    private void requeueBatchesNotInDoubt() {
        boolean afterAGap = false;
        for (Iterator<InFlightBatch> all = batches.iterator(); all.hasNext(); ) {
            InFlightBatch batch = all.next();
            afterAGap |= !batch.inDoubt;
            if (afterAGap) {
                needsNewEpoch |= batch.inDoubt;
                queue.requeue(batch.messages.size());
                all.remove();
            }
        }
    }

    private void backOff(IOException failure) {
        notBeforeNanos = System.nanoTime() + TimeUnit.MILLISECONDS.toNanos(backoff.nextMillis(failure));
    }

    /**
     * Handles the refusal of an outdated number of partitions. The server would have confirmed a stored batch, so all messages go back into
     * the queue. Returns false if it could not look for a batch in doubt, because the partition is gone.
     */
    private boolean leaveLayout(InFlightBatch oldest, ServerRefused refused) {
        JsonNode count = refused.error().path("partitions_count");
        if (!refused.isCode("partitions_changed") || !count.isInt()) {
            return false;
        }
        layout.learn(count.asInt(), true);
        if (!refused.changedNothing() || (oldest.inDoubt && partition >= count.asInt())) {
            return false;
        }
        startNewEpoch();
        queue.requeue(queue.inFlight());
        return true;
    }

    /** Handles a refusal of the producer's id or sequence. Returns true if no batch is in the log, so that all can be sent with new numbers. */
    private boolean resetSequence(InFlightBatch oldest, ServerRefused refused) {
        if (refused.isCode("producer_fenced")) {
            // Somebody else writes under this id.
            sequence = new Sequence();
            backOff(refused);
            return !oldest.inDoubt;
        }
        long lost = sequence.next() - refused.error().path("expected_sequence").asLong(Long.MAX_VALUE);
        if (!refused.isCode("sequence_gap") || lost <= 0) {
            return false;
        }
        ClientContext.LOG.log(
                Level.WARNING,
                "The server has lost messages that it had confirmed, by a power failure or a restore: messages=" + lost
                        + " path=" + requests(Transport.ANY_SERVER).eventsPath() + "?partition_id=" + partition);
        startNewEpoch();
        queue.requeue(queue.inFlight());
        return true;
    }

    /** Halves the next batch if that may help, so that one bad message does not fail the others. Returns whether it did. */
    private boolean splitBatch(InFlightBatch oldest, ServerRefused refused) {
        if (oldest.messages.size() == 1 || oldest.inDoubt) {
            return false;
        }
        if (refused.status() == HttpURLConnection.HTTP_ENTITY_TOO_LARGE) {
            batchBytes = oldest.bodyBytes / 2;
            return true;
        }
        if (refused.error().path("field").asString("").startsWith("events[")) {
            batchMessages = oldest.messages.size() / 2;
            return true;
        }
        return false;
    }

    /** Fails messages after a bug or a lack of memory in the client, because their callers would otherwise wait for ever. */
    private void crashed(Throwable why) {
        fail(Math.max(1, queue.inFlight()), new KeptlogException("client_error", 0, why.toString(), why));
    }

    private void fail(int messages, KeptlogException why) {
        startNewEpoch();
        queue.fail(messages, why);
    }

    private void startNewEpoch() {
        sequence.restart();
        needsNewEpoch = false;
        batches.clear();
    }
}

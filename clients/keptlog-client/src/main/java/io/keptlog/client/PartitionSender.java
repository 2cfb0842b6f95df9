// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import io.keptlog.client.InFlightBatch.Attempt;
import io.keptlog.client.InFlightBatch.Result;
import io.keptlog.client.internal.Answer;
import io.keptlog.client.internal.Backoff;
import io.keptlog.client.internal.Retry;
import io.keptlog.client.internal.Sequence;
import io.keptlog.client.internal.ServerRefused;
import java.io.IOException;
import java.lang.System.Logger.Level;
import java.net.HttpURLConnection;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashMap;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.function.ObjLongConsumer;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;

/**
 * Sends the queue of one partition. What arrives during a request is the next batch, and a large one leaves without waiting for the reply: it
 * <em>follows</em>, and the server stores it only behind the batch before it. Each request has a thread. All else happens under this object's
 * lock, also the completion of futures.
 * <p>After a failure, the sender lets all requests end and then sends one at a time. A batch that may have been stored is repeated exactly as it
 * was, under the same sequence numbers, until the server decides. Whenever messages fail, the numbers start again in a new epoch, so that a
 * request that is still on its way cannot land behind later messages.
 */
final class PartitionSender implements Runnable {
    private static final int BATCH_MESSAGES_MAX = 10_000;
    /** A smaller batch waits for the reply, and grows meanwhile. */
    private static final int FOLLOW_FROM_BYTES = 256 << 10;
    /** During a long pause the sender looks this often for messages that are past their deadline. */
    private static final long CHECK_INTERVAL_NANOS = TimeUnit.MILLISECONDS.toNanos(250);

    private final Settings shared;
    private final WireFormat form;
    private final String eventsPath;
    private final String path;
    private final int partition;
    private final SendQueue queue;
    private final ObjLongConsumer<Answer> answers;
    private final Backoff backoff = new Backoff();
    /** Oldest first. While no request is under way, all of them are in doubt, and their oldest messages may have expired already. */
    private final Deque<InFlightBatch> flights = new ArrayDeque<>();
    /** Its next number is that of the oldest flight. */
    private Sequence sequence = new Sequence();
    /** A request that was given up may still arrive with numbers beyond the flights, so no new batch may lead up to them. */
    private boolean epochIsSpent;

    private int inFlight;
    private int batchBytes;
    /** Less than the maximum while the sender looks for the message that spoils a batch. */
    private int batchMessages = BATCH_MESSAGES_MAX;

    private long notBeforeNanos = System.nanoTime();
    private long noPipeliningUntilNanos = notBeforeNanos;
    private @Nullable IOException lastFailure;

    /**
     * What all senders of a producer use.
     *
     * @param headers of every request
     * @param pipeliningPause for how long no batch follows another after a failure
     */
    record Settings(
            ClientContext context,
            SenderThreads threads,
            Semaphore buffer,
            Map<String, String> headers,
            int batchBytes,
            int requestsPerPartition,
            Duration pipeliningPause) {}

    /** @param answers sees every response, with the System.nanoTime at which its request began */
    PartitionSender(
            Settings shared, WireFormat form, String topicPath, int partition, ObjLongConsumer<Answer> answers) {
        this.shared = shared;
        this.form = form;
        this.eventsPath = topicPath + "/events";
        this.path = eventsPath + "?partition_id=" + partition;
        this.partition = partition;
        this.queue = new SendQueue(shared.buffer());
        this.answers = answers;
        this.batchBytes = shared.batchBytes();
    }

    SendQueue queue() {
        return queue;
    }

    void add(PendingMessage message) {
        if (queue.add(message)) {
            shared.threads().execute(this);
        }
    }

    @Override
    public void run() {
        try {
            Attempt attempt = next(null);
            while (attempt != null) {
                attempt = next(send(attempt));
            }
        } catch (InterruptedException closed) {
            queue.abort();
        }
    }

    private Result send(Attempt attempt) throws InterruptedException {
        long sentNanos = System.nanoTime();
        Answer answer = null;
        try {
            shared.threads().requestBegins(sentNanos);
            answer = form.send(
                    shared.context()::send,
                    attempt.target(),
                    attempt.headers(),
                    attempt.flight().batch,
                    attempt.timeout());
            JsonNode confirmation = answer.json().path("confirmations").path(0);
            if (!confirmation.has("end_offset")) {
                throw new IOException("The reply has no confirmation. Is this the address of a Keptlog server?");
            }
            return new Result(attempt, sentNanos, answer, confirmation, null);
        } catch (IOException | RuntimeException | Error e) {
            return new Result(
                    attempt,
                    sentNanos,
                    e instanceof ServerRefused refused ? refused.answer() : answer,
                    Answer.NOTHING,
                    e);
        } finally {
            shared.threads().requestEnded();
        }
    }

    /** Takes in the result of this thread's request, and returns its next one, or null if the thread is free. */
    private synchronized @Nullable Attempt next(@Nullable Result ended) {
        for (Result result = ended; ; result = null) {
            boolean yields = false;
            try {
                if (result != null) {
                    takeIn(result);
                    yields = shared.threads().othersWait();
                }
                Attempt attempt = yields ? null : inFlight == 0 ? oldest() : follower();
                if (attempt != null) {
                    inviteFollower();
                    inFlight++;
                    return attempt;
                }
                if (inFlight > 0) {
                    inviteFollower();
                }
            } catch (RuntimeException | Error e) {
                // Without a result, the callers would wait for ever.
                crashed(e);
            }
            if (queue.senderLeaves()) {
                return null;
            }
            long pauseNanos = notBeforeNanos - System.nanoTime();
            if (pauseNanos > 0) {
                // A pause holds no thread, which other partitions may need.
                CompletableFuture.delayedExecutor(
                                Math.min(pauseNanos, CHECK_INTERVAL_NANOS), TimeUnit.NANOSECONDS, shared.threads())
                        .execute(this);
                return null;
            }
            if (yields) {
                shared.threads().execute(this);
                return null;
            }
        }
    }

    private @Nullable Attempt oldest() {
        expire();
        if (System.nanoTime() - notBeforeNanos < 0) {
            return null;
        }
        if (flights.isEmpty()) {
            List<PendingMessage> batch = queue.drain(batchMessages, batchBytes);
            if (batch.isEmpty()) {
                return null;
            }
            if (epochIsSpent) {
                restart();
            }
            flights.add(new InFlightBatch(batch));
        }
        return attempt(flights.getFirst(), 0);
    }

    private @Nullable Attempt follower() {
        if (!mayBeFollowed() || !queue.hasFollower(followFromBytes())) {
            return null;
        }
        int ahead = messagesInFlights();
        List<PendingMessage> batch = queue.drain(batchMessages, batchBytes);
        if (batch.isEmpty()) {
            return null;
        }
        flights.add(new InFlightBatch(batch));
        return attempt(flights.getLast(), ahead);
    }

    private void inviteFollower() {
        if (mayBeFollowed() && queue.invite(followFromBytes())) {
            shared.threads().execute(this);
        }
    }

    private int followFromBytes() {
        return Math.min(batchBytes, FOLLOW_FROM_BYTES);
    }

    private boolean mayBeFollowed() {
        long nowNanos = System.nanoTime();
        if (flights.isEmpty()
                || flights.size() >= shared.requestsPerPartition()
                || nowNanos - noPipeliningUntilNanos < 0
                || batchMessages < BATCH_MESSAGES_MAX) {
            return false;
        }
        for (InFlightBatch flight : flights) {
            // Messages expire only while no request is under way.
            if (!flight.isSmooth() || !flight.hasSequence() || nowNanos - flight.last().deadlineNanos >= 0) {
                return false;
            }
        }
        return true;
    }

    private int messagesInFlights() {
        int messages = 0;
        for (InFlightBatch flight : flights) {
            messages += flight.batch.size();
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
            // The rest of the flights can only be repeated together with these.
            queue.fail(expired, timeout);
        } else {
            fail(expired, timeout);
        }
    }

    /** @param ahead messages of the flights before this one */
    private Attempt attempt(InFlightBatch flight, int ahead) {
        Map<String, String> headers = new HashMap<>(shared.headers());
        PendingMessage first = flight.first();
        if (flight.hasSequence()) {
            sequence.stamp(headers, ahead);
        } else {
            // The server removes the quotes, which keep spaces and quotes at the ends of the key.
            headers.put("Idempotency-Key", '"' + first.idempotencyKey + '"');
        }
        // Only the server finds the first try of an idempotency key after partitions were added.
        String target = flight.hasSequence() || first.namesPartition ? path : eventsPath;
        long leftNanos = flights.getLast().last().deadlineNanos - System.nanoTime();
        long timeoutNanos =
                Math.min(shared.context().requestTimeout().toNanos(), Math.max(leftNanos, CHECK_INTERVAL_NANOS));
        // A server before 0.2.0 refuses the parameter, as it does every unknown one.
        return new Attempt(
                flight,
                ahead > 0 ? target + "&follows=true" : target,
                headers,
                Duration.ofNanos(timeoutNanos),
                ahead > 0);
    }

    private void takeIn(Result result) {
        inFlight--;
        InFlightBatch flight = result.attempt().flight();
        if (!flights.contains(flight)) {
            // Its messages have failed meanwhile.
            return;
        }
        flight.result = result;
        if (result.answer() != null) {
            answers.accept(result.answer(), result.sentNanos());
        }
        while (!flights.isEmpty()) {
            Result oldest = flights.getFirst().result;
            if (oldest == null || (oldest.failure() != null && inFlight > 0)) {
                return;
            } else if (oldest.failure() == null) {
                confirm(oldest.confirmation());
            } else if (oldest.failure() instanceof IOException failure) {
                failed(oldest.attempt(), failure);
            } else {
                crashed(oldest.failure());
            }
        }
    }

    private void confirm(JsonNode confirmation) {
        if (confirmation.path("content_differs").asBoolean(false)) {
            fail(
                    queue.inFlight(),
                    new KeptlogException(
                            "sequence_reused", 0, "The server has other messages under the same numbers.", null));
            return;
        }
        InFlightBatch flight = flights.removeFirst();
        sequence.advance(flight.hasSequence() ? flight.batch.size() : 0);
        lastFailure = null;
        batchMessages = Math.min(BATCH_MESSAGES_MAX, 2 * batchMessages);
        backoff.reset();
        long end = confirmation.path("end_offset").asLong();
        boolean exact = end - confirmation.path("base_offset").asLong() == flight.batch.size();
        queue.confirm(
                messagesInFlights(),
                new Receipt.Batch(
                        confirmation.path("partition_id").asInt(partition),
                        Durability.of(confirmation.path("durability")),
                        confirmation.path("stored_in").asString(""),
                        confirmation.path("copies").asInt(1)),
                exact ? end : -1);
    }

    /** The oldest flight has failed, and no request is under way. */
    private void failed(Attempt attempt, IOException failure) {
        lastFailure = failure;
        noPipeliningUntilNanos = System.nanoTime() + shared.pipeliningPause().toNanos();
        markFlightsInDoubt();
        keepOnlyFlightsInDoubt();
        InFlightBatch flight = attempt.flight();
        if (!attempt.follows()
                && failure instanceof ServerRefused refused
                && (renumbered(flight, refused) || divided(flight, refused))) {
            return;
        }
        if (Retry.isTransient(failure)) {
            pause(failure);
        } else if (!attempt.follows()) {
            // A follower may only have come too early, so its next attempt decides.
            fail(flight.inDoubt ? queue.inFlight() : flight.batch.size(), KeptlogException.of(failure));
        }
    }

    /**
     * A confirmation behind a failure is asked for again, because the server may have lost both since. A proxy may have repeated a request, so
     * that the server stored it and turned its copy away; such a batch and its followers must keep their numbers.
     */
    private void markFlightsInDoubt() {
        boolean confirmed = false;
        boolean laterInDoubt = false;
        for (Iterator<InFlightBatch> all = flights.descendingIterator(); all.hasNext(); ) {
            InFlightBatch flight = all.next();
            Result result = flight.result;
            if (result != null) {
                confirmed |= result.failure() == null;
                flight.inDoubt |= confirmed || !result.changedNothing() || (laterInDoubt && result.wasTurnedAway());
            }
            laterInDoubt |= flight.inDoubt;
            flight.result = null;
        }
    }

    /** A batch that is certainly not stored goes back into the queue, and so do those behind it, which cannot be stored without it. */
    private void keepOnlyFlightsInDoubt() {
        boolean behindAGap = false;
        for (Iterator<InFlightBatch> all = flights.iterator(); all.hasNext(); ) {
            InFlightBatch flight = all.next();
            behindAGap |= !flight.inDoubt;
            if (behindAGap) {
                epochIsSpent |= flight.inDoubt;
                queue.requeue(flight.batch.size());
                all.remove();
            }
        }
    }

    private void pause(IOException failure) {
        notBeforeNanos = System.nanoTime() + TimeUnit.MILLISECONDS.toNanos(backoff.nextMillis(failure));
    }

    /** Whether no flight is in the log, so that all can go again under other numbers. */
    private boolean renumbered(InFlightBatch oldest, ServerRefused refused) {
        if (refused.isCode("producer_fenced")) {
            // Somebody else writes under this id.
            sequence = new Sequence();
            pause(refused);
            return !oldest.inDoubt;
        }
        long lost = sequence.next() - refused.error().path("expected_sequence").asLong(Long.MAX_VALUE);
        if (!refused.isCode("sequence_gap") || lost <= 0) {
            return false;
        }
        ClientContext.LOG.log(
                Level.WARNING,
                "The server has lost messages that it had confirmed, by a power failure or a restore: messages=" + lost
                        + " path=" + path);
        restart();
        queue.requeue(queue.inFlight());
        return true;
    }

    /** Whether smaller batches may pass, so that one bad message does not take the others along. */
    private boolean divided(InFlightBatch oldest, ServerRefused refused) {
        if (oldest.batch.size() == 1 || oldest.inDoubt) {
            return false;
        }
        if (refused.status() == HttpURLConnection.HTTP_ENTITY_TOO_LARGE) {
            batchBytes =
                    oldest.batch.stream().mapToInt(PendingMessage::bodyBytes).sum() / 2;
            return true;
        }
        if (refused.error().path("field").asString("").startsWith("events[")) {
            batchMessages = oldest.batch.size() / 2;
            return true;
        }
        return false;
    }

    private void crashed(Throwable why) {
        fail(Math.max(1, queue.inFlight()), new KeptlogException("client_error", 0, why.toString(), why));
    }

    private void fail(int messages, KeptlogException why) {
        restart();
        queue.fail(messages, why);
    }

    private void restart() {
        sequence.restart();
        epochIsSpent = false;
        flights.clear();
    }
}

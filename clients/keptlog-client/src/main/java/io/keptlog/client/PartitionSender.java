// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import io.keptlog.client.internal.Answer;
import io.keptlog.client.internal.Backoff;
import io.keptlog.client.internal.Request;
import io.keptlog.client.internal.Retry;
import io.keptlog.client.internal.Sequence;
import io.keptlog.client.internal.ServerRefused;
import java.io.IOException;
import java.lang.System.Logger.Level;
import java.net.HttpURLConnection;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.function.ObjLongConsumer;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;

/**
 * Sends the queue of one partition, one request at a time; what arrives meanwhile is the next batch. Runs on one thread at a time.
 * <p>A batch that may have been stored is repeated exactly as it was, under the same sequence numbers, until the server decides. Whenever
 * messages fail, the numbers start again in a new epoch, so that a request that is still on its way cannot land behind later messages.
 */
final class PartitionSender implements Runnable {
    private static final int BATCH_MESSAGES_MAX = 10_000;
    /** During a long pause the sender looks this often for messages that are past their deadline. */
    private static final long LOOK_NANOS = TimeUnit.MILLISECONDS.toNanos(250);

    private final Shared shared;
    private final SendForm form;
    private final String eventsPath;
    private final String path;
    private final int partition;
    private final SendQueue queue;
    private final ObjLongConsumer<Answer> answers;
    private final Backoff backoff = new Backoff();
    private Sequence sequence = new Sequence();
    private int batchBytes;
    /** Less than the maximum while the sender looks for the message that spoils a batch. */
    private int batchMessages = BATCH_MESSAGES_MAX;
    /** The batch to repeat, or none. Its oldest messages may have expired already. */
    private List<Pending> inDoubt = List.of();

    private long notBeforeNanos = System.nanoTime();
    private @Nullable IOException lastFailure;

    /**
     * What all senders of a producer use.
     *
     * @param headers of every request
     */
    record Shared(
            Connection connection,
            SenderThreads threads,
            Semaphore buffer,
            Map<String, String> headers,
            int batchBytes) {}

    /** @param answers sees every response, with the System.nanoTime at which its request began */
    PartitionSender(Shared shared, SendForm form, String topicPath, int partition, ObjLongConsumer<Answer> answers) {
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

    void add(Pending message) {
        if (queue.add(message)) {
            shared.threads().execute(this);
        }
    }

    @Override
    public void run() {
        while (!queue.releaseIfEmpty()) {
            try {
                step();
            } catch (InterruptedException closed) {
                queue.abort();
                return;
            } catch (RuntimeException | Error e) {
                // Without a result, the callers would wait for ever.
                fail(Math.max(1, queue.exposed()), new KeptlogException("client_error", 0, e.toString(), e));
            }
            long pauseNanos = notBeforeNanos - System.nanoTime();
            if (pauseNanos > 0) {
                // A pause holds no thread, which other partitions may need.
                CompletableFuture.delayedExecutor(
                                Math.min(pauseNanos, LOOK_NANOS), TimeUnit.NANOSECONDS, shared.threads())
                        .execute(this);
                return;
            }
            if (shared.threads().othersWait()) {
                shared.threads().execute(this);
                return;
            }
        }
    }

    private void step() throws InterruptedException {
        expire();
        if (System.nanoTime() - notBeforeNanos < 0) {
            return;
        }
        List<Pending> batch = inDoubt.isEmpty() ? queue.expose(batchMessages, batchBytes) : inDoubt;
        if (batch.isEmpty()) {
            return;
        }
        long askedNanos = System.nanoTime();
        try {
            Answer answer = send(batch, askedNanos);
            answers.accept(answer, askedNanos);
            confirm(batch, answer.json().path("confirmations").path(0));
        } catch (IOException e) {
            failed(batch, e, askedNanos);
        }
    }

    private Answer send(Request request, long nowNanos) throws IOException, InterruptedException {
        shared.threads().requestBegins(nowNanos);
        try {
            return shared.connection().send(request);
        } finally {
            shared.threads().requestEnded();
        }
    }

    private void expire() {
        int expired = queue.expired(System.nanoTime());
        if (expired == 0) {
            return;
        }
        String last = lastFailure == null ? "" : " The last failure was: " + lastFailure.getMessage();
        var timeout = new KeptlogException("timeout", 0, "The delivery timeout has passed." + last, lastFailure);
        if (expired < queue.exposed()) {
            // The rest of the batch can only be repeated together with these.
            queue.fail(expired, timeout);
        } else {
            fail(expired, timeout);
        }
    }

    private Answer send(List<Pending> batch, long nowNanos) throws IOException, InterruptedException {
        Map<String, String> headers = new HashMap<>(shared.headers());
        Pending first = batch.get(0);
        if (first.idempotencyKey == null) {
            sequence.stamp(headers);
        } else {
            // The server removes the quotes, which keep spaces and quotes at the ends of the key.
            headers.put("Idempotency-Key", '"' + first.idempotencyKey + '"');
        }
        // Only the server finds the first try of an idempotency key after partitions were added.
        String target = first.idempotencyKey == null || first.namesPartition ? path : eventsPath;
        long leftNanos = batch.get(batch.size() - 1).deadlineNanos - System.nanoTime();
        long timeoutNanos = Math.min(shared.connection().requestTimeout().toNanos(), Math.max(leftNanos, LOOK_NANOS));
        return form.send(request -> send(request, nowNanos), target, headers, batch, Duration.ofNanos(timeoutNanos));
    }

    private void confirm(List<Pending> batch, JsonNode confirmation) throws IOException {
        if (!confirmation.has("end_offset")) {
            throw new IOException("The reply has no confirmation. Is this the address of a Keptlog server?");
        }
        if (confirmation.path("content_differs").asBoolean(false)) {
            fail(
                    queue.exposed(),
                    new KeptlogException(
                            "sequence_reused", 0, "The server has other messages under the same numbers.", null));
            return;
        }
        sequence.advance(batch.get(0).idempotencyKey == null ? batch.size() : 0);
        inDoubt = List.of();
        lastFailure = null;
        batchMessages = Math.min(BATCH_MESSAGES_MAX, 2 * batchMessages);
        backoff.reset();
        long end = confirmation.path("end_offset").asLong();
        boolean exact = end - confirmation.path("base_offset").asLong() == batch.size();
        queue.confirm(
                new Receipt.Batch(
                        confirmation.path("partition_id").asInt(partition),
                        Durability.of(confirmation.path("durability")),
                        confirmation.path("stored_in").asString(""),
                        confirmation.path("copies").asInt(1)),
                exact ? end : -1);
    }

    private void failed(List<Pending> batch, IOException failure, long askedNanos) {
        lastFailure = failure;
        int unfinished = queue.exposed();
        if (!Connection.changedNothing(failure)) {
            inDoubt = batch;
        } else if (inDoubt.isEmpty()) {
            queue.unexpose();
        }
        if (failure instanceof ServerRefused refused) {
            answers.accept(refused.answer(), askedNanos);
            if (renumbered(refused) || divided(batch, refused)) {
                return;
            }
        }
        if (Retry.isTransient(failure)) {
            pause(failure);
        } else {
            fail(unfinished, KeptlogException.of(failure));
        }
    }

    private void pause(IOException failure) {
        notBeforeNanos = System.nanoTime() + TimeUnit.MILLISECONDS.toNanos(backoff.nextMillis(failure));
    }

    /** Whether the batch is certainly not in the log, and can go again under other numbers. */
    private boolean renumbered(ServerRefused refused) {
        if (refused.isCode("producer_fenced")) {
            // Somebody else writes under this id.
            sequence = new Sequence();
            pause(refused);
            return inDoubt.isEmpty();
        }
        long lost = sequence.next() - refused.error().path("expected_sequence").asLong(Long.MAX_VALUE);
        if (!refused.isCode("sequence_gap") || lost <= 0) {
            return false;
        }
        Connection.LOG.log(
                Level.WARNING,
                "The server has lost messages that it had confirmed, by a power failure or a restore: messages=" + lost
                        + " path=" + path);
        sequence.restart();
        inDoubt = List.of();
        queue.unexpose();
        return true;
    }

    /** Whether smaller batches may pass, so that one bad message does not take the others along. */
    private boolean divided(List<Pending> batch, ServerRefused refused) {
        if (batch.size() == 1 || !inDoubt.isEmpty()) {
            return false;
        }
        if (refused.status() == HttpURLConnection.HTTP_ENTITY_TOO_LARGE) {
            batchBytes = batch.stream().mapToInt(Pending::bodyBytes).sum() / 2;
            return true;
        }
        if (refused.error().path("field").asString("").startsWith("events[")) {
            batchMessages = batch.size() / 2;
            return true;
        }
        return false;
    }

    private void fail(int messages, KeptlogException why) {
        sequence.restart();
        inDoubt = List.of();
        queue.fail(messages, why);
    }
}

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client.tasks;

import io.keptlog.client.KeptlogException;
import io.keptlog.client.Message;
import io.keptlog.client.Producer;
import io.keptlog.client.Receipt;
import io.keptlog.client.SendException;
import io.keptlog.client.internal.Answer;
import io.keptlog.client.internal.Body;
import io.keptlog.client.internal.Request;
import io.keptlog.client.tasks.JobAddress.Position;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Supplier;
import java.util.stream.Gatherers;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;

/**
 * Stores jobs in one queue at once, and waits for the server's confirmation. A lost reply stores no second job.
 * Thread-safe.
 *
 * <p>An ordinary single job goes through the producer, whose batches cost the server much less than a call for each
 * job. All other jobs need what only a request in JSON has, and each try of that request has the same idempotency key.
 */
final class DirectSends {
    private static final int CONCURRENT_MAX = 256;

    private final RemoteQueue queue;
    private final Supplier<Producer> producer;

    DirectSends(RemoteQueue queue, Supplier<Producer> producer) {
        this.queue = queue;
        this.producer = producer;
    }

    /**
     * Makes the requests in their order, and stops at the first failure.
     *
     * @param stored gets the address of each job that is confirmed, at the job's index among all requests
     */
    void store(List<SendRequest> requests, @Nullable JobAddress[] stored) {
        int jobs = requests.stream().mapToInt(request -> request.jobs().size()).sum();
        if (jobs > 1 && jobs == requests.size() && requests.stream().allMatch(DirectSends::hasOwnKey)) {
            storeConcurrently(requests, stored);
            return;
        }
        int first = 0;
        for (SendRequest request : requests) {
            store(request, stored, first);
            first += request.jobs().size();
        }
    }

    private static boolean hasOwnKey(SendRequest request) {
        return request.jobs().getFirst().options().idempotencyKey != null;
    }

    /** Lets single jobs share requests. Only the jobs of a key, and those of a name, keep their order. */
    private void storeConcurrently(List<SendRequest> requests, @Nullable JobAddress[] stored) {
        Map<Object, List<Integer>> lines = new LinkedHashMap<>();
        for (int index = 0; index < requests.size(); index++) {
            SendOptions options = requests.get(index).jobs().getFirst().options();
            Object line = options.key != null ? options.key : options.name != null ? options.name : index;
            lines.computeIfAbsent(line, first -> new ArrayList<>()).add(index);
        }
        var failure = new AtomicReference<@Nullable KeptlogException>();
        lines.values().stream()
                .gather(Gatherers.mapConcurrent(CONCURRENT_MAX, line -> {
                    try {
                        line.stream()
                                .takeWhile(index -> failure.get() == null)
                                .forEachOrdered(index -> store(requests.get(index), stored, index));
                    } catch (KeptlogException e) {
                        // The caller must learn if any of the jobs that are not confirmed may be stored.
                        failure.updateAndGet(earlier -> earlier == null || isUnknown(e) ? e : earlier);
                    }
                    return line;
                }))
                .forEach(line -> {});
        KeptlogException first = failure.get();
        if (first != null) {
            throw first;
        }
    }

    private static boolean isUnknown(KeptlogException failure) {
        return failure instanceof SendException send && send.outcome() == SendException.Outcome.UNKNOWN;
    }

    private void store(SendRequest request, @Nullable JobAddress[] stored, int first) {
        JobAddress produced = isOrdinary(request) ? produce(request) : null;
        if (produced != null) {
            stored[first] = produced;
            return;
        }
        JsonNode receipt = post(request);
        List<JobAddress> addresses = addressesIn(receipt);
        for (int index = 0; index < addresses.size(); index++) {
            stored[first + index] = addresses.get(index);
        }
        UUID cancelledId = null;
        for (JsonNode cancelled : receipt.path("cancelled")) {
            // A last job may run although others are cancelled, so only its own cancellation fails a repeat.
            if (!request.isBatch() || cancelled.asInt() == addresses.size() - 1) {
                stored[first + cancelled.asInt()] = null;
                cancelledId = Objects.requireNonNullElse(addresses.get(cancelled.asInt()).id, JobAddress.NO_ID);
            }
        }
        if (cancelledId != null) {
            String why = "It was cancelled, and this send only repeats it. Use another idempotency key for a new job.";
            throw new JobFailedException(cancelledId, JobState.SKIPPED, why, null);
        }
    }

    /** A delay is not ordinary, because it counts by the server's clock. */
    private static boolean isOrdinary(SendRequest request) {
        SendOptions options = request.jobs().getFirst().options();
        return request.jobs().size() == 1
                && !request.isBatch()
                && request.idempotencyKey() == null
                && options.name == null
                && options.expires == null
                && options.delay == null;
    }

    /** Returns null if nothing is stored because somebody has deleted the queue. */
    private @Nullable JobAddress produce(SendRequest request) {
        PreparedJob<?> job = request.jobs().getFirst();
        UUID id = Objects.requireNonNullElseGet(request.id(), () -> JobIds.next(Instant.now()));
        Message message = Message.of(job.payload().json())
                .withContentType("application/json")
                .withId(id.toString())
                .withKey(job.options().key)
                .withDeliverAt(job.options().at)
                .withTask(job.task());
        for (Map.Entry<String, String> header : request.headersOf(job).entrySet()) {
            message = message.withHeader(header.getKey(), header.getValue());
        }
        String topic;
        try {
            topic = queue.place().topic();
        } catch (KeptlogException e) {
            throw new SendException(SendException.Outcome.NOT_STORED, e);
        }
        try {
            // The producer completes each future within its delivery timeout.
            Receipt receipt = producer.get().send(queue.stream, topic, message).get();
            return new JobAddress(
                    id, receipt.offset() < 0 ? null : new Position(receipt.partition(), receipt.offset()));
        } catch (InterruptedException e) {
            throw new SendException(SendException.Outcome.UNKNOWN, KeptlogException.interrupted(e));
        } catch (ExecutionException e) {
            if (!(e.getCause() instanceof SendException failure)) {
                throw new IllegalStateException("The producer has failed.", e);
            }
            if (isUnknown(failure) || !RemoteQueue.isNotFound(failure)) {
                // Its stack should show the caller, and not the producer's thread.
                throw (SendException) failure.fillInStackTrace();
            }
            queue.forget();
            return null;
        }
    }

    /** Reads the receipt of a request with {@code ids=true}. */
    static List<JobAddress> addressesIn(JsonNode receipt) {
        return IntStream.range(0, receipt.path("offsets").size())
                .mapToObj(index -> {
                    String id = receipt.path("message_ids").path(index).stringValue(null);
                    var position = new Position(
                            receipt.path("partition_ids").path(index).asInt(),
                            receipt.path("offsets").path(index).asLong());
                    return new JobAddress(id == null ? null : UUID.fromString(id), position);
                })
                .toList();
    }

    private JsonNode post(SendRequest request) {
        byte[] body = request.body();
        String ownKey = request.idempotencyKey();
        String key = ownKey != null ? ownKey : UUID.randomUUID().toString();
        var mayBeStored = new AtomicBoolean();
        try {
            return queue.call(queue.client.retryTimeout(), (at, timeout) -> {
                // With the group, the receipt of a repeat says which jobs are cancelled.
                String query = "ids=true" + (request.isBatch() ? "&last=true" : "")
                        + (ownKey == null ? "" : "&group=" + Request.encoded(at.group()));
                boolean before = mayBeStored.getAndSet(true);
                CompletableFuture<Answer> answer = queue.posts().post(request(at, query, key, body, timeout));
                try {
                    JsonNode receipt = RemoteQueue.await(answer, timeout).json();
                    if (receipt.path("offsets").size() != request.jobs().size()) {
                        throw new IOException("The reply has no receipt. Is this the address of a Keptlog server?");
                    }
                    return receipt;
                } catch (IOException e) {
                    mayBeStored.set(before || !queue.client.changedNothing(e));
                    throw e;
                } finally {
                    answer.cancel(false);
                }
            });
        } catch (KeptlogException e) {
            throw new SendException(
                    mayBeStored.get() ? SendException.Outcome.UNKNOWN : SendException.Outcome.NOT_STORED, e);
        }
    }

    static Request request(RemoteQueue.Place at, String query, String key, byte[] body, Duration timeout) {
        return new Request(
                "POST",
                at.topicPath() + "/events?" + query,
                Map.of("Content-Type", SendRequest.CONTENT_TYPE, "Idempotency-Key", key),
                Body.of(body),
                timeout);
    }
}

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client.tasks;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.keptlog.client.internal.Answer;
import io.keptlog.client.internal.Body;
import io.keptlog.client.internal.Request;
import io.keptlog.client.internal.ServerRefused;
import io.keptlog.client.tasks.RemoteQueue.Place;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Semaphore;
import java.util.function.BiFunction;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JacksonException;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;

/** Makes one attempt at the request of a row, and says what has become of it. Thread-safe. */
final class RowSender {
    /** A round ends only with its slowest request, so none may take as long as a direct send. */
    private static final Duration TIMEOUT = Duration.ofSeconds(10);
    /** A large row takes memory, and a cancellation takes a connection of its own. */
    private static final int COSTLY_MAX = 4;

    private final BiFunction<String, String, RemoteQueue> queues;
    private final OutboxTable.Access table;
    private final Semaphore costly = new Semaphore(COSTLY_MAX);

    sealed interface Outcome {}

    /** @param jobs where the row's jobs are stored, if the server has said that */
    record Confirmed(List<JobAddress> jobs) implements Outcome {}

    /** The user's idempotency key has a job with other arguments, which stays the only one. */
    record KeyReused(String error) implements Outcome {}

    record Outage(String error) implements Outcome {}

    record Refused(String error) implements Outcome {}

    /** @param queues returns the queue of a stream and a name */
    RowSender(BiFunction<String, String, RemoteQueue> queues, OutboxTable.Access table) {
        this.queues = queues;
        this.table = table;
    }

    Outcome send(OutboxRow row) throws InterruptedException {
        if (!row.hasJobs() && !row.cancelsName() && !row.is(OutboxRow.CANCEL_JOB)) {
            return new Refused("This release does not know the kind " + row.kind() + ".");
        }
        boolean isCostly = row.body() == null || !row.hasJobs();
        if (isCostly) {
            // Each holder has a timeout.
            costly.acquire();
        }
        try {
            return sendAtLeastOnce(row);
        } catch (IOException e) {
            String error = OutboxTable.errorText(String.valueOf(e.getMessage()));
            if (row.idempotencyKey() != null
                    && e instanceof ServerRefused refused
                    && refused.isCode("idempotency_key_reused")) {
                return new KeyReused(error);
            }
            return RemoteQueue.isOutage(e) ? new Outage(error) : new Refused(error);
        } catch (IllegalArgumentException | JacksonException e) {
            return new Refused(OutboxTable.errorText("The row is not valid. " + e.getMessage()));
        } finally {
            if (isCostly) {
                costly.release();
            }
        }
    }

    private Confirmed sendAtLeastOnce(OutboxRow row) throws IOException, InterruptedException {
        RemoteQueue queue = queues.apply(row.stream(), row.queue());
        try {
            return new Confirmed(request(queue, row));
        } catch (IOException e) {
            if (!queue.forgetIfGone(e)) {
                throw e;
            }
            return new Confirmed(request(queue, row));
        }
    }

    private List<JobAddress> request(RemoteQueue queue, OutboxRow row) throws IOException, InterruptedException {
        Place at = queue.place(TIMEOUT);
        String body = row.is(OutboxRow.CANCEL_NAME) ? withBound(queue, at, row) : bodyOf(row);
        if (body == null) {
            // Another relay has sent and deleted the row.
            return List.of();
        }
        if (row.hasJobs()) {
            return store(queue, at, row, body);
        }
        if (row.cancelsName()) {
            var _ = post(queue, at.groupPath() + "/jobs/cancel-waiting", body);
            return List.of();
        }
        JsonNode answer = post(queue, at.groupPath() + "/jobs/cancel", body).at("/jobs/0");
        if (answer.isMissingNode()) {
            throw new IOException("The server has not answered for the job.");
        }
        if (answer.has("error")) {
            JsonNode error = answer.path("error");
            ServerRefused refused = queue.client.refusal(
                    RemoteQueue.answerOf(error.path("status").asInt(), error));
            if (!RemoteQueue.isNotFound(refused)) {
                throw refused;
            }
        }
        return List.of();
    }

    private static List<JobAddress> store(RemoteQueue queue, Place at, OutboxRow row, String body)
            throws IOException, InterruptedException {
        String query = "ids=true"
                + (row.is(OutboxRow.BATCH) ? "&last=true" : "")
                + (row.is(OutboxRow.WITHDRAWN) ? "&withdrawn=true" : "");
        String key = Objects.requireNonNullElse(row.idempotencyKey(), row.id());
        if (!key.chars().allMatch(c -> c >= ' ' && c <= '~')) {
            throw new IllegalArgumentException("Its idempotency key must be printable ASCII.");
        }
        CompletableFuture<Answer> answer =
                queue.posts().post(DirectSends.request(at, query, key, body.getBytes(UTF_8), TIMEOUT));
        try {
            List<JobAddress> jobs =
                    DirectSends.addressesIn(RemoteQueue.await(answer, TIMEOUT).json());
            if (jobs.isEmpty()) {
                throw new IOException("The reply has no receipt. Is this the address of a Keptlog server?");
            }
            return jobs;
        } finally {
            answer.cancel(false);
        }
    }

    /** Stores in the row how far the queue has got, so that no repeat of the cancellation ends a newer job. */
    private @Nullable String withBound(RemoteQueue queue, Place at, OutboxRow row)
            throws IOException, InterruptedException {
        String unbounded = bodyOf(row);
        if (unbounded == null) {
            return null;
        }
        JsonNode reply = queue.client
                .send(Request.of("GET", at.groupPath() + "/jobs/bound", TIMEOUT))
                .json();
        if (!reply.has("bound")) {
            throw new IOException("The reply has no bound. Is this the address of a Keptlog server?");
        }
        String bounded = JsonMapper.shared()
                .readTree(unbounded)
                .asObject()
                .set("bound", reply.path("bound"))
                .toString();
        return table.run(rows -> rows.storeBound(row.id(), bounded)) ? bounded : storedBody(row);
    }

    private @Nullable String bodyOf(OutboxRow row) {
        return row.body() != null ? row.body() : storedBody(row);
    }

    private @Nullable String storedBody(OutboxRow row) {
        List<OutboxRow> found = table.run(rows -> rows.wholeRows(List.of(row.id())));
        return found.isEmpty() ? null : found.getFirst().body();
    }

    private static JsonNode post(RemoteQueue queue, String path, String body) throws IOException, InterruptedException {
        Map<String, String> headers = Map.of("Content-Type", "application/json");
        // The server may take 20 s to read a backlog for a cancellation.
        Duration timeout = queue.client.requestTimeout();
        return queue.client
                .send(new Request("POST", path, headers, Body.of(body.getBytes(UTF_8)), timeout))
                .json();
    }
}

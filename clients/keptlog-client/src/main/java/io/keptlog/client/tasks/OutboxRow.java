// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client.tasks;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.time.Instant;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.UUID;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;

/**
 * A finished request in the outbox. docs/reference/outbox.md describes the columns.
 *
 * @param seq 0 until the database has the row
 * @param kind a text, because a newer release may write kinds that this one does not know
 * @param body null if it is large and has not been read
 */
record OutboxRow(
        long seq,
        String id,
        String tx,
        String stream,
        String queue,
        String kind,
        @Nullable String subject,
        @Nullable String keyHash,
        @Nullable String idempotencyKey,
        @Nullable String body,
        @Nullable String error) {
    static final String JOB = "job";
    static final String REPLACE = "replace";
    static final String JOBS = "jobs";
    static final String BATCH = "batch";
    static final String WITHDRAWN = "withdrawn";
    static final String CANCEL_JOB = "cancel_job";
    static final String CANCEL_NAME = "cancel_name";
    static final String CANCEL_BOUNDED = "cancel_bounded";

    private static final int HASH_BYTES = 16;

    /** @param request has no job with a name, unless that is its only one */
    static OutboxRow of(RemoteQueue queue, SendRequest request, Instant now) {
        UUID id = Objects.requireNonNullElseGet(request.id(), () -> JobIds.next(now));
        String ownKey = request.idempotencyKey();
        byte[] body = request.body(now, index -> ownKey == null ? JobIds.withIndex(id, index) : null);
        PreparedJob<?> first = request.jobs().getFirst();
        JobName name = first.name();
        // With the user's key, a replacing job may be only a repeat, which must withdraw nothing.
        String single = first.options().replaces && ownKey == null ? REPLACE : JOB;
        return new OutboxRow(
                0,
                id.toString(),
                "",
                queue.stream,
                queue.name,
                request.isBatch() ? BATCH : request.jobs().size() > 1 ? JOBS : single,
                name == null ? null : subjectOf(queue, name),
                name == null ? null : keyHashOf(name),
                ownKey,
                new String(body, UTF_8),
                null);
    }

    static OutboxRow cancelling(RemoteQueue queue, UUID job) {
        Map<String, ?> body = Map.of("jobs", List.of(Map.of("id", job.toString())), "batch", true);
        return cancellation(queue, CANCEL_JOB, JobIds.isOfSender(job) ? JobIds.rowOf(job) : null, body);
    }

    static OutboxRow cancelling(RemoteQueue queue, JobName name) {
        return cancellation(
                queue, CANCEL_NAME, subjectOf(queue, name), Map.of("task", name.task(), "name", name.name()));
    }

    private static OutboxRow cancellation(RemoteQueue queue, String kind, @Nullable String subject, Object body) {
        String id = JobIds.next(Instant.now()).toString();
        String json = JsonMapper.shared().writeValueAsString(body);
        return new OutboxRow(0, id, "", queue.stream, queue.name, kind, subject, null, null, json, null);
    }

    static String subjectOf(RemoteQueue queue, JobName name) {
        return hash(String.join("\0", queue.stream, queue.name, name.task(), name.name()));
    }

    /** For the server, a key that equals the name counts as none. */
    static @Nullable String keyHashOf(JobName name) {
        return name.key() == null || name.key().equals(name.name()) ? null : hash(name.key());
    }

    private static String hash(String text) {
        try {
            byte[] digest = MessageDigest.getInstance("SHA-256").digest(text.getBytes(UTF_8));
            return HexFormat.of().formatHex(digest, 0, HASH_BYTES);
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException("Every Java runtime must have SHA-256.", e);
        }
    }

    OutboxRow withKind(String other) {
        return new OutboxRow(seq, id, tx, stream, queue, other, subject, keyHash, idempotencyKey, body, error);
    }

    boolean is(String other) {
        return kind.equals(other);
    }

    boolean cancelsName() {
        return is(CANCEL_NAME) || is(CANCEL_BOUNDED);
    }

    /** Whether the row has one job that is still meant to run. */
    boolean isSingleJob() {
        return is(JOB) || is(REPLACE);
    }

    boolean hasJobs() {
        return isSingleJob() || is(JOBS) || is(BATCH) || is(WITHDRAWN);
    }

    /** Whether a later row, whose subject is this row's subject or id, means that this row's job must never run. */
    boolean isWithdrawnBy(OutboxRow later) {
        return isSingleJob()
                && later.seq > seq
                && (later.cancelsName()
                        || (later.is(CANCEL_JOB) && !replacesAhead())
                        || (later.is(REPLACE) && Objects.equals(later.keyHash, keyHash)));
    }

    /**
     * Whether the job replaces another, and is not due yet. It must be stored before it is cancelled, because a withdrawn
     * job replaces nothing.
     */
    private boolean replacesAhead() {
        if (body == null) {
            return false;
        }
        JsonNode event = JsonMapper.shared().readTree(body).path("events").path(0);
        Instant due = JobStatus.time(event, "deliver_at");
        return event.has("replace") && due != null && due.isAfter(Instant.now());
    }

    String queuePath() {
        return pathOf(stream, queue);
    }

    static String pathOf(String stream, String queue) {
        return stream + "/" + queue;
    }

    /** Leaves out the body, which may have secrets. */
    @Override
    public String toString() {
        return "row=" + id + " kind=" + kind + " queue=" + queuePath();
    }
}

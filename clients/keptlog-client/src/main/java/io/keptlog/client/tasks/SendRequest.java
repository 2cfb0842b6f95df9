// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client.tasks;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.ByteArrayOutputStream;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.UUID;
import java.util.function.IntFunction;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JsonGenerator;
import tools.jackson.databind.json.JsonMapper;

/**
 * The jobs that one request stores, whether it is sent at once or becomes a row of the outbox.
 *
 * @param isBatch whether the last of the jobs waits for the others
 * @param idempotencyKey the header for the key that the user has given, or null if there is none
 * @param headers those of the {@link SendObserver}
 * @param id that of the first job, from which those of the others follow. It is null until somebody needs to know it
 */
record SendRequest(
        List<PreparedJob<?>> jobs,
        boolean isBatch,
        @Nullable String idempotencyKey,
        Map<String, String> headers,
        @Nullable UUID id) {
    static final String CONTENT_TYPE = "application/vnd.keptlog.events+json";

    private static final int JOBS_MAX = 5_000;
    private static final int BATCH_MAX_JOBS = 10_000;
    /** A proxy often allows 1 MiB. */
    private static final int BODY_MAX_BYTES = 1_000_000;
    /** The size of a trace's headers is rounded up to this, so that a repeat in another trace has the same parts. */
    private static final int TRACE_STEP_BYTES = 256;

    /** The hooks of a send to this queue. */
    record Hooks(String queue, List<SendHook> all) {
        /** A repeat under the user's key must have the same bytes, so it can have no new id. */
        private @Nullable UUID newId(@Nullable String idempotencyKey) {
            return all.isEmpty() || idempotencyKey != null ? null : JobIds.next(Instant.now());
        }

        private PreparedJob<?> run(PreparedJob<?> job, @Nullable UUID first, int index) {
            return all.isEmpty() ? job : job.after(all, queue, first == null ? null : JobIds.withIndex(first, index));
        }
    }

    /** @param key the user's key for the whole batch */
    static SendRequest ofBatch(
            List<PreparedJob<?>> jobs, @Nullable String key, Map<String, String> headers, Hooks hooks) {
        if (jobs.size() > BATCH_MAX_JOBS + 1) {
            throw new IllegalArgumentException("A batch can have at most 10,000 jobs besides its last job.");
        }
        if (jobs.stream().anyMatch(job -> job.options().name != null)) {
            throw new IllegalArgumentException("The jobs of a batch cannot have unique or replace.");
        }
        if (jobs.getLast().options().expires != null) {
            throw new IllegalArgumentException("The last job of a batch cannot expire.");
        }
        UUID id = hooks.newId(key);
        List<PreparedJob<?>> all = new ArrayList<>(jobs.size());
        jobs.forEach(job -> all.add(hooks.run(job, id, all.size())));
        return new SendRequest(all, true, key == null ? null : header(":batch:" + key), headers, id);
    }

    /**
     * Divides jobs into requests, in their order. A job with an idempotency key of its own has a request to itself.
     * A job's id depends on its request, so its hooks run when it has joined one.
     *
     * @param key the user's key for all the jobs
     * @param namesGoAlone whether a job with a name has a request to itself too
     */
    static List<SendRequest> of(
            List<PreparedJob<?>> jobs,
            @Nullable String key,
            Map<String, String> headers,
            Hooks hooks,
            boolean namesGoAlone) {
        int traceBytes = Math.ceilDiv(PreparedJob.bytesOf(headers), TRACE_STEP_BYTES) * TRACE_STEP_BYTES;
        List<SendRequest> requests = new ArrayList<>();
        for (int next = 0; next < jobs.size(); ) {
            PreparedJob<?> first = jobs.get(next);
            String own = first.options().idempotencyKey;
            String prefix = requests.isEmpty() ? ":batch:" : ":batch-" + requests.size() + ":";
            String whole = own != null ? first.task() + ":" + own : key != null ? prefix + key : null;
            UUID id = hooks.newId(whole);
            List<PreparedJob<?>> part = new ArrayList<>();
            long bytes = 0;
            do {
                part.add(hooks.run(jobs.get(next++), id, part.size()));
                bytes += part.getLast().bytes() + traceBytes;
            } while (next < jobs.size()
                    && part.size() < JOBS_MAX
                    && !goesAlone(first, namesGoAlone)
                    && !goesAlone(jobs.get(next), namesGoAlone)
                    && bytes + jobs.get(next).bytes() + traceBytes <= BODY_MAX_BYTES);
            requests.add(new SendRequest(part, false, whole == null ? null : header(whole), headers, id));
        }
        return requests;
    }

    private static boolean goesAlone(PreparedJob<?> job, boolean namesGoAlone) {
        return job.options().idempotencyKey != null || (namesGoAlone && job.options().name != null);
    }

    /** A header can only hold printable ASCII. The percent sign is encoded too, so that different keys stay different. */
    private static String header(String key) {
        var text = new StringBuilder();
        for (byte unit : key.getBytes(UTF_8)) {
            if (unit > ' ' && unit <= '~' && unit != '%') {
                text.append((char) unit);
            } else {
                text.append('%').append(HexFormat.of().withUpperCase().toHexDigits(unit));
            }
        }
        return text.toString();
    }

    /** Returns the id of the job with this index, or null if the server is to make it. */
    @Nullable
    UUID idOf(int index) {
        return id == null ? null : JobIds.withIndex(id, index);
    }

    /** Returns the body for a request that is sent now. Its delays count by the server's clock. */
    byte[] body() {
        return body(null, this::idOf);
    }

    /**
     * @param now the time from which delays and expiries count, or null for that of the request's arrival
     * @param ids returns the id of the job with an index, or null if the server is to make it
     */
    byte[] body(@Nullable Instant now, IntFunction<@Nullable UUID> ids) {
        var bytes = new ByteArrayOutputStream();
        try (JsonGenerator json = JsonMapper.shared().createGenerator(bytes)) {
            json.writeStartObject().writeArrayPropertyStart("events");
            for (int index = 0; index < jobs.size(); index++) {
                writeEvent(json, jobs.get(index), ids.apply(index), now);
            }
            json.writeEndArray().writeEndObject();
        }
        return bytes.toByteArray();
    }

    private void writeEvent(JsonGenerator json, PreparedJob<?> job, @Nullable UUID id, @Nullable Instant now) {
        SendOptions options = job.options();
        json.writeStartObject();
        writeIfPresent(json, "id", id);
        json.writeStringProperty("task", job.task());
        writeIfPresent(json, "key", options.key);
        if (options.at != null) {
            writeIfPresent(json, "deliver_at", options.at);
        } else if (now != null && (options.delay != null || options.expires != null)) {
            writeIfPresent(json, "deliver_at", now.plus(Objects.requireNonNullElse(options.delay, Duration.ZERO)));
        } else if (options.delay != null) {
            json.writeStringProperty("deliver_after", SendOptions.wireText(options.delay));
        }
        if (options.expires != null) {
            json.writeStringProperty("expires", SendOptions.wireText(options.expires));
        }
        writeIfPresent(json, options.replaces ? "replace" : "unique", options.name);
        Map<String, String> all = headersOf(job);
        if (!all.isEmpty()) {
            json.writeObjectPropertyStart("headers");
            all.forEach(json::writeStringProperty);
            json.writeEndObject();
        }
        json.writeName("data").writeRawValue(new String(job.payload().json(), UTF_8));
        json.writeEndObject();
    }

    /** Returns all headers of one of the jobs, except that of its task. */
    Map<String, String> headersOf(PreparedJob<?> job) {
        Map<String, String> all = new TreeMap<>(headers);
        all.putAll(job.options().wireHeaders());
        if (job.payload().members() != null) {
            all.put(TaskCodec.MEMBERS_HEADER, job.payload().members());
        }
        return all;
    }

    private static void writeIfPresent(JsonGenerator json, String name, @Nullable Object value) {
        if (value != null) {
            json.writeStringProperty(name, value.toString());
        }
    }
}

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
 * @param headers those of the {@link SendHook}
 */
record SendRequest(
        List<PreparedJob<?>> jobs, boolean isBatch, @Nullable String idempotencyKey, Map<String, String> headers) {
    static final String CONTENT_TYPE = "application/vnd.keptlog.events+json";

    private static final int JOBS_MAX = 5_000;
    private static final int BATCH_MAX_JOBS = 10_000;
    /** A proxy often allows 1 MiB. */
    private static final int BODY_MAX_BYTES = 1_000_000;
    /** The size of a trace's headers is rounded up to this, so that a repeat in another trace has the same parts. */
    private static final int TRACE_STEP_BYTES = 256;

    /** @param key the user's key for the whole batch */
    static SendRequest ofBatch(List<PreparedJob<?>> jobs, @Nullable String key, Map<String, String> headers) {
        if (jobs.size() > BATCH_MAX_JOBS + 1) {
            throw new IllegalArgumentException("A batch can have at most 10,000 jobs besides its last job.");
        }
        if (jobs.stream().anyMatch(job -> job.options().name != null)) {
            throw new IllegalArgumentException("The jobs of a batch cannot have unique or replace.");
        }
        if (jobs.getLast().options().expires != null) {
            throw new IllegalArgumentException("The last job of a batch cannot expire.");
        }
        return new SendRequest(jobs, true, key == null ? null : header(":batch:" + key), headers);
    }

    /**
     * Divides jobs into requests, in their order. A job with an idempotency key of its own has a request to itself.
     *
     * @param key the user's key for all the jobs
     * @param namesGoAlone whether a job with a name has a request to itself too
     */
    static List<SendRequest> of(
            List<PreparedJob<?>> jobs, @Nullable String key, Map<String, String> headers, boolean namesGoAlone) {
        int hookBytes = Math.ceilDiv(PreparedJob.bytesOf(headers), TRACE_STEP_BYTES) * TRACE_STEP_BYTES;
        List<SendRequest> requests = new ArrayList<>();
        for (int from = 0, to; from < jobs.size(); from = to) {
            PreparedJob<?> first = jobs.get(from);
            to = from + 1;
            if (to < jobs.size() && !goesAlone(first, namesGoAlone)) {
                long bytes = (long) first.bytes() + hookBytes;
                while (to < jobs.size()
                        && to - from < JOBS_MAX
                        && !goesAlone(jobs.get(to), namesGoAlone)
                        && (bytes += jobs.get(to).bytes() + hookBytes) <= BODY_MAX_BYTES) {
                    to++;
                }
            }
            String own = first.options().idempotencyKey;
            String prefix = requests.isEmpty() ? ":batch:" : ":batch-" + requests.size() + ":";
            String whole = own != null ? first.task() + ":" + own : key != null ? prefix + key : null;
            requests.add(new SendRequest(jobs.subList(from, to), false, whole == null ? null : header(whole), headers));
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

    /** Returns the body for a request that is sent now. Its delays count by the server's clock. */
    byte[] body() {
        return body(null, index -> null);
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
        all.putAll(job.options().headers);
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

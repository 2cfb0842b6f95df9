// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.math.BigInteger;
import java.nio.ByteBuffer;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.UUID;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;

/** A stored message, as a reader or a worker gets it. Arrays are not copied. */
public final class Event {
    private final RecordDecoder.Run run;
    private final long offset;
    private final long idHigh;
    private final long idLow;
    private final byte[] payload;
    private final Attributes attributes;
    /** A claim sets this before any handler sees the event. */
    private @Nullable RunningJob job;

    record Attributes(
            byte @Nullable [] key,
            @Nullable String contentType,
            List<Header> headers,
            @Nullable Instant deliverAt) {
        static final Attributes NONE = new Attributes(null, null, List.of(), null);
    }

    Event(RecordDecoder.Run run, long offset, long idHigh, long idLow, byte[] payload, Attributes attributes) {
        this.run = run;
        this.offset = offset;
        this.idHigh = idHigh;
        this.idLow = idLow;
        this.payload = payload;
        this.attributes = attributes;
    }

    Event(JsonNode json) {
        run = new RecordDecoder.Run(
                json.path("partition_id").asInt(),
                Instant.parse(json.path("time").asString()),
                json.path("delivery_count").asInt(0));
        offset = json.path("offset").asLong();
        var id = new BigInteger(json.path("id").asString());
        idHigh = id.shiftRight(Long.SIZE).longValue();
        idLow = id.longValue();
        payload = bytes(json);
        List<Header> headers = new ArrayList<>();
        json.path("headers").forEachEntry((name, value) -> headers.add(new Header(name, bytes(value))));
        for (JsonNode other : json.path("other_headers")) {
            headers.add(new Header(new String(bytes(other.path("name")), UTF_8), bytes(other.path("value"))));
        }
        attributes = new Attributes(
                json.hasNonNull("key") ? bytes(json.path("key")) : null,
                json.path("content_type").stringValue(null),
                List.copyOf(headers),
                time(json, "deliver_at"));
    }

    static @Nullable Instant time(JsonNode json, String member) {
        return json.hasNonNull(member) ? Instant.parse(json.path(member).asString()) : null;
    }

    private static byte[] bytes(JsonNode value) {
        return value.isString()
                ? value.asString().getBytes(UTF_8)
                : Base64.getDecoder().decode(value.required("base64").asString());
    }

    public int partition() {
        return run.partition();
    }

    public long offset() {
        return offset;
    }

    /** The 128-bit id as a decimal number. */
    public String id() {
        byte[] bigEndian = ByteBuffer.allocate(2 * Long.BYTES)
                .putLong(idHigh)
                .putLong(idLow)
                .array();
        return new BigInteger(1, bigEndian).toString();
    }

    /** The same id as a UUID, which is how receipts, jobs and the console show it. */
    public UUID messageId() {
        return new UUID(idHigh, idLow);
    }

    /** The name of the task that the sender has set with {@link Message#withTask}, or null. */
    public @Nullable String task() {
        return Header.task(attributes.headers());
    }

    /**
     * The job that a worker's handler is running for this event.
     *
     * @throws IllegalStateException if the event comes from a reader or from a list of jobs
     */
    public RunningJob job() {
        if (job == null) {
            throw new IllegalStateException("Only an event that a group's worker has claimed is a running job.");
        }
        return job;
    }

    ClaimedJob claimedJob() {
        return (ClaimedJob) job();
    }

    void markClaimed(RunningJob claimed) {
        job = claimed;
    }

    /** When the server appended the message, to the millisecond. */
    public Instant time() {
        return run.time();
    }

    /** The time before which no group hands it out, if its sender has set one. */
    public @Nullable Instant deliverAt() {
        return attributes.deliverAt();
    }

    /** 1 when a worker of the group gets the event for the first time; 0 for a reader. */
    public int deliveryCount() {
        return run.deliveryCount();
    }

    /** Exactly the bytes that were sent. */
    public byte[] payload() {
        return payload;
    }

    /** The payload as UTF-8. */
    public String text() {
        return new String(payload(), UTF_8);
    }

    /** The key as UTF-8. */
    public @Nullable String key() {
        byte[] key = attributes.key();
        return key == null ? null : new String(key, UTF_8);
    }

    public byte @Nullable [] keyBytes() {
        return attributes.key();
    }

    public @Nullable String contentType() {
        return attributes.contentType();
    }

    /** All headers. Those that repeat a name come last, in their order. */
    public List<Header> headers() {
        return attributes.headers();
    }

    /** The last header with exactly this name, as UTF-8. */
    public @Nullable String header(String name) {
        return Header.last(attributes.headers(), name);
    }

    /** A message with the same payload, id, key, content type and headers, to send it on. */
    public Message toMessage() {
        return new Message(payload, keyBytes(), contentType(), headers(), id(), Message.Sending.PLAIN);
    }

    @Override
    public String toString() {
        return "Event[partition=" + partition() + " offset=" + offset + "]";
    }
}

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.time.Instant;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;

/** A stored message, as a reader or a worker gets it. Arrays are not copied. */
public final class Event {
    private final int partition;
    private final long offset;
    private final String id;
    private final Instant time;
    private final @Nullable Instant deliverAt;
    private final int deliveryCount;
    private final Message message;

    Event(JsonNode json) {
        partition = json.path("partition_id").asInt();
        offset = json.path("offset").asLong();
        id = json.path("id").asString();
        time = Instant.parse(json.path("time").asString());
        deliverAt = time(json, "deliver_at");
        deliveryCount = json.path("delivery_count").asInt(0);
        List<Header> headers = new ArrayList<>();
        json.path("headers").forEachEntry((name, value) -> headers.add(new Header(name, bytes(value))));
        for (JsonNode other : json.path("other_headers")) {
            headers.add(new Header(new String(bytes(other.path("name")), UTF_8), bytes(other.path("value"))));
        }
        message = new Message(
                bytes(json),
                json.hasNonNull("key") ? bytes(json.path("key")) : null,
                json.path("content_type").stringValue(null),
                List.copyOf(headers),
                id,
                Message.Sending.PLAIN);
    }

    static @Nullable Instant time(JsonNode json, String member) {
        return json.hasNonNull(member) ? Instant.parse(json.path(member).asString()) : null;
    }

    /** The events of a reply to a request with {@code payload=base64}. */
    static List<Event> allOf(JsonNode reply) {
        return reply.path("events").valueStream().map(Event::new).toList();
    }

    private static byte[] bytes(JsonNode value) {
        return value.isString()
                ? value.asString().getBytes(UTF_8)
                : Base64.getDecoder().decode(value.required("base64").asString());
    }

    public int partition() {
        return partition;
    }

    public long offset() {
        return offset;
    }

    /** The 128-bit id as a decimal number. */
    public String id() {
        return id;
    }

    /** When the server appended the message, to the millisecond. */
    public Instant time() {
        return time;
    }

    /** The time before which no group hands it out, if its sender has set one. */
    public @Nullable Instant deliverAt() {
        return deliverAt;
    }

    /** 1 when a worker of the group gets the event for the first time; 0 for a reader. */
    public int deliveryCount() {
        return deliveryCount;
    }

    /** Exactly the bytes that were sent. */
    public byte[] payload() {
        return message.payload();
    }

    /** The payload as UTF-8. */
    public String text() {
        return new String(payload(), UTF_8);
    }

    /** The key as UTF-8. */
    public @Nullable String key() {
        return message.key();
    }

    public byte @Nullable [] keyBytes() {
        return message.keyBytes();
    }

    public @Nullable String contentType() {
        return message.contentType();
    }

    /** All headers. Those that repeat a name come last, in their order. */
    public List<Header> headers() {
        return message.headers();
    }

    /** The last header with exactly this name, as UTF-8. */
    public @Nullable String header(String name) {
        return message.header(name);
    }

    /** A message with the same payload, id, key, content type and headers, to send it on. */
    public Message toMessage() {
        return message;
    }

    @Override
    public String toString() {
        return "Event[partition=" + partition + " offset=" + offset + "]";
    }
}

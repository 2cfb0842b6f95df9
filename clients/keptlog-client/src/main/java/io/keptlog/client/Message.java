// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.OptionalInt;
import org.jspecify.annotations.Nullable;

/** What a producer sends. Each {@code with} method returns a changed copy. Arrays are not copied before {@link Producer#send}. */
public final class Message {
    private final byte[] payload;
    private final byte @Nullable [] key;
    private final @Nullable String contentType;
    private final List<Header> headers;
    private final @Nullable String id;
    private final OptionalInt partition;

    Message(
            byte[] payload,
            byte @Nullable [] key,
            @Nullable String contentType,
            List<Header> headers,
            @Nullable String id,
            OptionalInt partition) {
        this.payload = Objects.requireNonNull(payload, "payload");
        this.key = key;
        this.contentType = contentType;
        this.headers = headers;
        this.id = id;
        this.partition = partition;
    }

    /** A message without a content type. The payload may be empty. */
    public static Message of(byte[] payload) {
        return new Message(payload, null, null, List.of(), null, OptionalInt.empty());
    }

    /** A message of type {@code text/plain; charset=utf-8}. */
    public static Message text(String text) {
        return of(text.getBytes(UTF_8)).withContentType("text/plain; charset=utf-8");
    }

    /** A message of type {@code application/json}. The text is not checked. */
    public static Message json(String json) {
        return of(json.getBytes(UTF_8)).withContentType("application/json");
    }

    /** Messages with the same key go to the same partition, in the order in which they were sent. Null means no key. */
    public Message withKey(@Nullable String key) {
        return withKeyBytes(key == null ? null : key.getBytes(UTF_8));
    }

    /** The same as {@link #withKey}, for a key that is not text. */
    public Message withKeyBytes(byte @Nullable [] key) {
        return new Message(payload, key, contentType, headers, id, partition);
    }

    public Message withContentType(@Nullable String contentType) {
        return new Message(payload, key, contentType, headers, id, partition);
    }

    /** Adds a header behind the others. */
    public Message withHeader(String name, String value) {
        return withHeader(name, value.getBytes(UTF_8));
    }

    /** Adds a header behind the others. */
    public Message withHeader(String name, byte[] value) {
        List<Header> more = new ArrayList<>(headers);
        more.add(new Header(Objects.requireNonNull(name, "name"), Objects.requireNonNull(value, "value")));
        return new Message(payload, key, contentType, List.copyOf(more), id, partition);
    }

    /** Sets the id: a UUID, 32 hex digits, or a decimal number below 2^128. Otherwise the server chooses one. Ids do not prevent duplicates. */
    public Message withId(@Nullable String id) {
        return new Message(payload, key, contentType, headers, id, partition);
    }

    /** Names the partition, whatever the key. */
    public Message withPartition(int partition) {
        Require.that(partition >= 0, "A partition must not be negative.");
        return new Message(payload, key, contentType, headers, id, OptionalInt.of(partition));
    }

    public byte[] payload() {
        return payload;
    }

    /** The key as UTF-8. */
    public @Nullable String key() {
        return key == null ? null : new String(key, UTF_8);
    }

    public byte @Nullable [] keyBytes() {
        return key;
    }

    public @Nullable String contentType() {
        return contentType;
    }

    public List<Header> headers() {
        return headers;
    }

    /** The last header with exactly this name, as UTF-8. */
    public @Nullable String header(String name) {
        return Header.last(headers, name);
    }

    public @Nullable String id() {
        return id;
    }

    public OptionalInt partition() {
        return partition;
    }

    @Override
    public String toString() {
        return "Message[" + payload.length + " bytes]";
    }
}

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.OptionalInt;
import org.jspecify.annotations.Nullable;

/** What a producer sends. Each {@code with} method returns a changed copy. Arrays are not copied before {@link Producer#send}. */
public final class Message {
    private static final int TASK_MAX_CHARS = 255;

    private final byte[] payload;
    private final byte @Nullable [] key;
    private final @Nullable String contentType;
    private final List<Header> headers;
    private final @Nullable String id;
    private final Sending sending;

    /** Where, when and how often the message is to arrive. An event that is sent on does not inherit these. */
    record Sending(
            OptionalInt partition,
            @Nullable Instant deliverAt,
            @Nullable String idempotencyKey,
            JobOptions job) {
        static final Sending PLAIN = new Sending(OptionalInt.empty(), null, null, JobOptions.NONE);
    }

    Message(
            byte[] payload,
            byte @Nullable [] key,
            @Nullable String contentType,
            List<Header> headers,
            @Nullable String id,
            Sending sending) {
        this.payload = Objects.requireNonNull(payload, "payload");
        this.key = key;
        this.contentType = contentType;
        this.headers = headers;
        this.id = id;
        this.sending = sending;
    }

    /** A message without a content type. The payload may be empty. */
    public static Message of(byte[] payload) {
        return new Message(payload, null, null, List.of(), null, Sending.PLAIN);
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
        return new Message(payload, key, contentType, headers, id, sending);
    }

    public Message withContentType(@Nullable String contentType) {
        return new Message(payload, key, contentType, headers, id, sending);
    }

    /** Adds a header behind the others. */
    public Message withHeader(String name, String value) {
        return withHeader(name, value.getBytes(UTF_8));
    }

    /** Adds a header behind the others. A message has only one task, so {@code keptlog-task} replaces the earlier one. */
    public Message withHeader(String name, byte[] value) {
        List<Header> more = new ArrayList<>(Header.TASK.equalsIgnoreCase(name) ? withoutHeader(name).headers : headers);
        more.add(new Header(Objects.requireNonNull(name, "name"), Objects.requireNonNull(value, "value")));
        return new Message(payload, key, contentType, List.copyOf(more), id, sending);
    }

    /** Removes all headers with this name, ignoring case. */
    public Message withoutHeader(String name) {
        List<Header> rest = headers.stream()
                .filter(header -> !name.equalsIgnoreCase(header.name()))
                .toList();
        return new Message(payload, key, contentType, rest, id, sending);
    }

    /**
     * Names the task that the message calls, in the header {@code keptlog-task}. Workers of the libraries for Python and
     * TypeScript choose their function by it, and lists of jobs show it.
     *
     * @param name 1 to 255 characters, with no control characters and no space at either end; null for no task
     */
    public Message withTask(@Nullable String name) {
        if (name == null) {
            return withoutHeader(Header.TASK);
        }
        Require.that(
                !name.isEmpty()
                        && name.codePointCount(0, name.length()) <= TASK_MAX_CHARS
                        && name.strip().equals(name)
                        && name.chars().noneMatch(Character::isISOControl),
                "A task's name must have 1 to " + TASK_MAX_CHARS
                        + " characters, without control characters and without a space at either end.");
        return withHeader(Header.TASK, name);
    }

    /** Sets the id: a UUID, 32 hex digits, or a decimal number below 2^128. Otherwise it gets a unique one. Ids do not prevent duplicates. */
    public Message withId(@Nullable String id) {
        return new Message(payload, key, contentType, headers, id, sending);
    }

    /** Names the partition, whatever the key. */
    public Message withPartition(int partition) {
        Require.that(partition >= 0, "A partition must not be negative.");
        return with(
                new Sending(OptionalInt.of(partition), sending.deliverAt(), sending.idempotencyKey(), sending.job()));
    }

    /**
     * Groups hand the event out no earlier than this, by the server's clock. Readers see it at once. The time may be at most 366 days ahead; null
     * or a time in the past means now. {@link Admin#cancelJob} cancels the event for a group.
     */
    public Message withDeliverAt(@Nullable Instant time) {
        return with(new Sending(sending.partition(), time, sending.idempotencyKey(), sending.job()));
    }

    /**
     * Stores the message once even if it is sent again, by any producer, within its topic's {@code idempotency_window}. The repeat gets the first
     * receipt, also if its trace headers differ; a different message fails with {@code idempotency_key_reused}. A partition takes one such message per request.
     *
     * @param key printable ASCII, or null for none
     */
    public Message withIdempotencyKey(@Nullable String key) {
        Require.that(
                key == null || (!key.isEmpty() && key.chars().allMatch(c -> c >= ' ' && c <= '~')),
                "An idempotency key must be printable ASCII, and not empty.");
        return with(new Sending(sending.partition(), sending.deliverAt(), key, sending.job()));
    }

    /**
     * Groups skip the job if it has not begun this long after it was due.
     *
     * @param time at most 366 days, or null for a job that never expires
     */
    public Message withExpires(@Nullable Duration time) {
        return with(sending.job().withExpires(time));
    }

    /**
     * Groups skip this job if one of the same task, key and name still waits for its first run. Jobs of one name never
     * run at once. Without a key, the name chooses the partition.
     *
     * @param name 1 to 255 bytes, or null for none. It takes the place of a name from {@link #withReplace}
     */
    public Message withUnique(@Nullable String name) {
        return with(sending.job().withName(name, false));
    }

    /** Works like {@link #withUnique}, but groups skip the older job. Together with a time of delivery, that is a debounce. */
    public Message withReplace(@Nullable String name) {
        return with(sending.job().withName(name, true));
    }

    private Message with(JobOptions job) {
        return with(new Sending(sending.partition(), sending.deliverAt(), sending.idempotencyKey(), job));
    }

    JobOptions jobOptions() {
        return sending.job();
    }

    private Message with(Sending changed) {
        return new Message(payload, key, contentType, headers, id, changed);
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

    /** The name from {@link #withTask}, or null. */
    public @Nullable String task() {
        return Header.task(headers);
    }

    public @Nullable String id() {
        return id;
    }

    public OptionalInt partition() {
        return sending.partition();
    }

    public @Nullable Instant deliverAt() {
        return sending.deliverAt();
    }

    public @Nullable String idempotencyKey() {
        return sending.idempotencyKey();
    }

    @Override
    public String toString() {
        return "Message[" + payload.length + " bytes]";
    }
}

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/** A message from {@link Producer#send} to its receipt. The sending thread encodes it, so its checksum covers it from then on. */
final class PendingMessage {
    /** About what the objects of a message take besides its bytes. */
    private static final int OVERHEAD_BYTES = 160;

    final CompletableFuture<Receipt> future = new CompletableFuture<>();
    final long deadlineNanos;
    final @Nullable String idempotencyKey;
    /** The partition that the caller has named, or -1. */
    final int namedPartition;
    /** The unsigned hash by which the server would choose the partition, or -1 if any partition will do. */
    final long routingHash;
    /** False if no record can hold the message. Its bytes are then JSON, which has room for job options, and lets the server say what is wrong. */
    final boolean isRecord;

    final byte[] bytes;
    /** For a record with an idempotency key: its JSON after the payload, which the record cannot reproduce exactly. Otherwise null. */
    final byte @Nullable [] jsonTail;
    /** For a record with an idempotency key: see {@link JsonEvents#fingerprint}. */
    final long fingerprint;
    /** The two halves of the message's id, which are both zero if the server draws it. */
    final long idHigh;

    final long idLow;

    // A full buffer does not fit the processor's caches, so the queue's bookkeeping must not touch the arrays.
    private final int bodyBytes;
    private final int bufferBytes;

    PendingMessage(Message message, long deadlineNanos) {
        this.deadlineNanos = deadlineNanos;
        this.idempotencyKey = message.idempotencyKey();
        this.namedPartition = message.partition().orElse(-1);
        byte[] key = routingKey(message);
        this.routingHash = key == null ? -1 : Integer.toUnsignedLong(Xxh32.hash(key));
        byte[] record = Records.of(message);
        this.isRecord = record != null;
        if (record != null) {
            this.bytes = record;
            this.idHigh = Records.littleEndian(record).getLong(Records.ID_HIGH);
            this.idLow = Records.littleEndian(record).getLong(Records.ID_LOW);
        } else {
            UUID id = idempotencyKey == null ? Records.storedId(message) : null;
            this.bytes = JsonEvents.of(id == null ? message : message.withId(id.toString()));
            this.idHigh = id == null ? 0 : id.getMostSignificantBits();
            this.idLow = id == null ? 0 : id.getLeastSignificantBits();
        }
        this.jsonTail = isRecord && idempotencyKey != null ? JsonEvents.tail(message) : null;
        this.fingerprint = jsonTail == null ? 0 : JsonEvents.fingerprint(message.payload(), jsonTail);
        this.bodyBytes = bytes.length;
        this.bufferBytes = bytes.length + (jsonTail == null ? 0 : jsonTail.length) + OVERHEAD_BYTES;
    }

    private static byte @Nullable [] routingKey(Message message) {
        String name = message.jobOptions().name();
        String instead = name != null ? name : message.idempotencyKey();
        return message.keyBytes() == null && instead != null ? instead.getBytes(UTF_8) : message.keyBytes();
    }

    boolean namesPartition() {
        return namedPartition >= 0;
    }

    /** Its part of a request's body. */
    int bodyBytes() {
        return bodyBytes;
    }

    int bufferBytes() {
        return bufferBytes;
    }
}

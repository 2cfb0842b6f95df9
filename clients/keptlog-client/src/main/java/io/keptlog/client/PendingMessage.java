// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/** A message from {@link Producer#send} to its receipt. The sending thread encodes it, so its checksum covers it from then on. */
final class PendingMessage {
    /** About what the objects of a message take besides its bytes. */
    private static final int OVERHEAD_BYTES = 160;

    final CompletableFuture<Receipt> future = new CompletableFuture<>();
    final long deadlineNanos;
    final @Nullable String idempotencyKey;
    final boolean namesPartition;
    /** False if no record can hold the message. Its bytes are then JSON, and the server says what is wrong with it. */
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
        this.namesPartition = message.partition().isPresent();
        byte[] record = Records.of(message);
        this.isRecord = record != null;
        this.bytes = record != null ? record : JsonEvents.of(message);
        this.idHigh = record == null ? 0 : Records.littleEndian(record).getLong(Records.ID_HIGH);
        this.idLow = record == null ? 0 : Records.littleEndian(record).getLong(Records.ID_LOW);
        this.jsonTail = isRecord && idempotencyKey != null ? JsonEvents.tail(message) : null;
        this.fingerprint = jsonTail == null ? 0 : JsonEvents.fingerprint(message.payload(), jsonTail);
        this.bodyBytes = bytes.length;
        this.bufferBytes = bytes.length + (jsonTail == null ? 0 : jsonTail.length) + OVERHEAD_BYTES;
    }

    /** Its part of a request's body. */
    int bodyBytes() {
        return bodyBytes;
    }

    int bufferBytes() {
        return bufferBytes;
    }
}

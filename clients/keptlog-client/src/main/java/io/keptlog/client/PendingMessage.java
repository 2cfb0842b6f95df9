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
    /**
     * Otherwise {@link #bytes} are JSON. A message with an idempotency key needs that, because its repeat may come from another release. So does one
     * that no record can hold, and the server then says what is wrong with it.
     */
    final boolean isRecord;

    final byte[] bytes;

    PendingMessage(Message message, long deadlineNanos) {
        this.deadlineNanos = deadlineNanos;
        this.idempotencyKey = message.idempotencyKey();
        this.namesPartition = message.partition().isPresent();
        byte[] record = idempotencyKey == null ? Records.of(message) : null;
        this.isRecord = record != null;
        this.bytes = record != null ? record : JsonEvents.of(message);
    }

    /** Its part of a request's body. */
    int bodyBytes() {
        return bytes.length;
    }

    int bufferBytes() {
        return bytes.length + OVERHEAD_BYTES;
    }
}

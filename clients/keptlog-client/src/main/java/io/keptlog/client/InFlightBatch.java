// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import io.keptlog.client.internal.Answer;
import io.keptlog.client.internal.Sequence;
import io.keptlog.client.internal.ServerRefused;
import java.io.IOException;
import java.util.List;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;

/** A batch that may have reached the server, and what is known about it. The lock of its {@link PartitionSender} guards the mutable fields. */
final class InFlightBatch {
    final List<PendingMessage> messages;
    final int bodyBytes;
    /** Whether the binary form can carry all its messages. */
    final boolean isBinary;
    /** Whether an earlier attempt may have been stored, or may still arrive. */
    boolean inDoubt;
    /** The result of the last attempt; null while that is in flight, and while the batch waits for a retry. */
    @Nullable
    Result result;

    /**
     * One try to store the batch.
     *
     * @param follows whether the batch before it has no confirmation yet
     * @param deadlineNanos the System.nanoTime at which the partition's newest message in flight expires
     */
    record Attempt(
            PartitionSender sender, InFlightBatch batch, Sequence.Stamp stamp, boolean follows, long deadlineNanos) {
        void confirmed(JsonNode confirmation) {
            if (confirmation.has("end_offset")) {
                sender.complete(new Result(this, confirmation, null, false));
            } else {
                failed(new IOException("The reply has no confirmation. Is this the address of a Keptlog server?"));
            }
        }

        void failed(Throwable failure) {
            if (failure instanceof ServerRefused refused && refused.confirmsRetry()) {
                confirmed(refused.error().path("confirmations").path(0));
            } else {
                sender.complete(new Result(this, Answer.NOTHING, failure, false));
            }
        }

        /** The server has refused only the form or the size of the request that carried this batch. */
        void sendAgain(ServerRefused refused) {
            sender.complete(new Result(this, Answer.NOTHING, refused, true));
        }
    }

    /**
     * How an attempt has ended.
     *
     * @param failure null if there is a confirmation; an IOException unless the client itself has failed
     * @param sendAgain whether the failure says nothing about this batch, which needs no back-off
     */
    record Result(
            Attempt attempt,
            JsonNode confirmation,
            @Nullable Throwable failure,
            boolean sendAgain) {
        boolean changedNothing() {
            return failure instanceof IOException known && ClientContext.changedNothing(known);
        }

        boolean isTransientRefusal() {
            return failure instanceof ServerRefused refused && refused.isTransient();
        }
    }

    InFlightBatch(List<PendingMessage> messages) {
        this.messages = messages;
        int bytes = 0;
        boolean allRecords = true;
        for (PendingMessage message : messages) {
            bytes += message.bodyBytes();
            allRecords &= message.isRecord;
        }
        this.bodyBytes = bytes;
        this.isBinary = allRecords;
    }

    PendingMessage first() {
        return messages.get(0);
    }

    PendingMessage last() {
        return messages.get(messages.size() - 1);
    }

    /** Otherwise it is a single message with an idempotency key. */
    boolean hasSequence() {
        return first().idempotencyKey == null;
    }

    /** Only the server can find the first try of an idempotency key after partitions were added, so it chooses the partition. */
    boolean isRoutedByServer() {
        return !hasSequence() && !first().namesPartition();
    }

    boolean hasFailed() {
        return inDoubt || (result != null && result.failure() != null);
    }
}

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import io.keptlog.client.internal.Answer;
import io.keptlog.client.internal.ServerRefused;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;

/** A batch that may have reached the server, and what is known about it. The lock of its {@link PartitionSender} guards it. */
final class InFlightBatch {
    final List<PendingMessage> batch;
    /** Whether an earlier attempt may have been stored, or may still arrive. */
    boolean inDoubt;
    /** Of the last attempt; null while that is under way, and while the batch waits for its next one. */
    @Nullable
    Result result;

    /**
     * One request for the batch.
     *
     * @param follows whether the batch before it had no confirmation yet
     */
    record Attempt(
            InFlightBatch flight, String target, Map<String, String> headers, Duration timeout, boolean follows) {}

    /**
     * How an attempt has ended.
     *
     * @param sentNanos the System.nanoTime at which it began
     * @param answer null if none came
     * @param failure null if there is a confirmation; an IOException unless the client itself has failed
     */
    record Result(
            Attempt attempt,
            long sentNanos,
            @Nullable Answer answer,
            JsonNode confirmation,
            @Nullable Throwable failure) {
        boolean changedNothing() {
            return failure instanceof IOException known && ClientContext.changedNothing(known);
        }

        boolean wasTurnedAway() {
            return failure instanceof ServerRefused refused && refused.isTransient();
        }
    }

    InFlightBatch(List<PendingMessage> batch) {
        this.batch = batch;
    }

    PendingMessage first() {
        return batch.get(0);
    }

    PendingMessage last() {
        return batch.get(batch.size() - 1);
    }

    boolean hasSequence() {
        return first().idempotencyKey == null;
    }

    /** Whether nothing has gone wrong with it so far. */
    boolean isSmooth() {
        return !inDoubt && (result == null || result.failure() == null);
    }
}

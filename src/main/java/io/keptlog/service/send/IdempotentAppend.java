// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.send;

import io.keptlog.domain.Deadline;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.message.MessageBatch;
import io.keptlog.durability.DurabilityStrategy;
import io.keptlog.service.send.ProduceService.Content;
import io.keptlog.service.send.ProduceService.Route;
import io.keptlog.storage.PartitionLog;
import io.keptlog.storage.PartitionLog.Appended;
import java.util.Objects;

/**
 * Appends one batch of an idempotent producer, and checks that messages with used sequence numbers are those that were stored. If they are
 * not, the batch is refused before any of it is stored. A batch that is new costs nothing extra.
 *
 * @param visible waits until readers can see a message of this topic
 */
record IdempotentAppend(PartitionLog log, Route route, DurabilityStrategy visible, Deadline deadline) {
    private static final String SEQUENCE = "Keptlog-Producer-Sequence";

    record Result(Appended appended, Content content) {}

    Result append(MessageBatch batch) {
        try {
            return compareThenAppend(batch);
        } catch (KeptlogException e) {
            throw switch (e.code()) {
                case SEQUENCE_GAP, SEQUENCE_REUSED, SEQUENCE_NOT_COMPARED, PRODUCER_FENCED -> inPartition(e);
                default -> e;
            };
        }
    }

    private Result compareThenAppend(MessageBatch batch) {
        MessageBatch rest =
                batch.expectedOffset() == MessageBatch.ANY_OFFSET ? batch.at(MessageBatch.ONLY_WHOLE) : batch;
        while (true) {
            Appended appended;
            try {
                appended = log.append(rest, deadline);
            } catch (KeptlogException e) {
                int used = usedSequences(rest, e);
                if (compareFirst(used, rest) == Content.NOT_COMPARED) {
                    throw new KeptlogException(
                            ErrorCode.SEQUENCE_NOT_COMPARED,
                            "The first " + used
                                    + " messages have used sequence numbers, whose stored messages cannot be"
                                    + " read to compare them. Nothing was stored. If this is a retry, go on with"
                                    + " expected_sequence.",
                            SEQUENCE,
                            0,
                            e.details(),
                            null);
                }
                rest = rest.after(used);
                continue;
            }
            return new Result(appended, appended.duplicate() ? compare(rest, appended) : Content.SAME);
        }
    }

    /** How many of the batch's first messages made the log refuse it; any other refusal is thrown again. */
    private static int usedSequences(MessageBatch batch, KeptlogException refusal) {
        if (refusal.code() == ErrorCode.SEQUENCE_GAP
                && refusal.details().get("expected_sequence") instanceof Number next) {
            long used =
                    next.longValue() - Objects.requireNonNull(batch.producer()).sequence();
            if (used > 0 && used < batch.count()) {
                return (int) used;
            }
        }
        throw refusal;
    }

    /** Sends the first messages again to learn where they are. This never stores them. */
    private Content compareFirst(int messages, MessageBatch batch) {
        MessageBatch first = batch.first(messages);
        try {
            return compare(first, log.append(first.onlyAsRepeat(), deadline));
        } catch (KeptlogException e) {
            throw e.code() == ErrorCode.OFFSET_MISMATCH
                    ? KeptlogException.retryable(
                            ErrorCode.TRANSIENT_NOT_ACCEPTED,
                            "The partition forgot this producer during the request. Nothing was stored; retry in 1 s.",
                            1)
                    : e;
        }
    }

    private Content compare(MessageBatch batch, Appended stored) {
        var _ = visible.await(stored.syncTarget(), stored.endOffset(), deadline);
        Content content;
        try {
            content = RepeatedMessages.compare(batch, log, stored.baseOffset(), stored.endOffset(), deadline);
        } catch (KeptlogException e) {
            if (e.code() != ErrorCode.PARTITION_DAMAGED) {
                throw e;
            }
            content = Content.NOT_COMPARED;
        }
        if (content == Content.DIFFERS) {
            throw new KeptlogException(
                    ErrorCode.SEQUENCE_REUSED,
                    "Other messages are already stored from sequence "
                            + Long.toUnsignedString(
                                    Objects.requireNonNull(batch.producer()).sequence())
                            + " on. A producer counts for each partition, not for each key, and needs a new epoch to"
                            + " count from 0 again. Nothing was stored.",
                    SEQUENCE);
        }
        return content;
    }

    private KeptlogException inPartition(KeptlogException e) {
        int partition = route.partition().ref().partitionId();
        return new KeptlogException(
                        e.code(), "Partition " + partition + ": " + e.reason(), e.field(), 0, e.details(), e)
                .with("partition_id", partition);
    }
}

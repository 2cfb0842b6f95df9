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
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Appends one batch of an idempotent producer, and checks that messages with used sequence numbers are those that were stored. If they are
 * not, a batch that was routed by key is refused before any of it is stored. A batch that is new costs nothing extra.
 *
 * @param visible waits until readers can see a message of this topic
 */
record IdempotentAppend(PartitionLog log, Route route, DurabilityStrategy visible, Deadline deadline) {
    private static final Logger LOG = LoggerFactory.getLogger(IdempotentAppend.class);
    private static final String SEQUENCE = "Keptlog-Producer-Sequence";

    record Result(Appended appended, Content content) {}

    Result append(MessageBatch batch) {
        try {
            return route.byKey() ? compareThenAppend(batch) : appendThenCompare(batch);
        } catch (KeptlogException e) {
            throw switch (e.code()) {
                case SEQUENCE_GAP, SEQUENCE_REUSED, PRODUCER_FENCED -> inPartition(e);
                default -> e;
            };
        }
    }

    private Result compareThenAppend(MessageBatch batch) {
        Content content = Content.SAME;
        MessageBatch rest = batch;
        while (rest.count() > 1) {
            Appended appended;
            try {
                appended = log.append(rest.at(MessageBatch.ONLY_WHOLE), deadline);
            } catch (KeptlogException e) {
                if (e.code() == ErrorCode.OFFSET_MISMATCH) {
                    // The partition's owner runs a release that takes ONLY_WHOLE for an offset.
                    break;
                }
                int used = usedSequences(rest, e);
                content = content.and(compareFirst(used, rest));
                rest = rest.without(used);
                continue;
            }
            return new Result(appended, appended.duplicate() ? content.and(compare(rest, appended)) : content);
        }
        Result last = appendThenCompare(rest);
        return new Result(last.appended(), content.and(last.content()));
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

    private Result appendThenCompare(MessageBatch batch) {
        Appended appended = log.append(batch, deadline);
        int used = appended.duplicate()
                ? batch.count()
                : batch.count() - (int) (appended.endOffset() - appended.baseOffset());
        try {
            Content content = used == 0
                    ? Content.SAME
                    : appended.duplicate() ? compare(batch, appended) : compareFirst(used, batch);
            return new Result(appended, content);
        } catch (KeptlogException e) {
            if (route.byKey() && appended.duplicate()) {
                throw e;
            }
            // An error would say that nothing was stored.
            LOG.debug(
                    "Repeated messages were not compared: partition={}: {}",
                    log.spec().ref(),
                    e.reason());
            return new Result(appended, e.code() == ErrorCode.SEQUENCE_REUSED ? Content.DIFFERS : Content.NOT_COMPARED);
        }
    }

    /** Sends the first messages again to learn where they are. No log reaches the expected offset, so this never stores them. */
    private Content compareFirst(int messages, MessageBatch batch) {
        MessageBatch first = batch.first(messages);
        try {
            return compare(first, log.append(first.at(Long.MAX_VALUE - messages), deadline));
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
        var unused = visible.await(stored.syncTarget(), stored.endOffset(), deadline);
        Content content;
        try {
            content = RepeatedMessages.compare(batch, log, stored.baseOffset(), stored.endOffset(), deadline);
        } catch (KeptlogException e) {
            if (e.code() != ErrorCode.PARTITION_DAMAGED) {
                throw e;
            }
            content = Content.NOT_COMPARED;
        }
        if (content == Content.DIFFERS && route.byKey()) {
            throw new KeptlogException(
                    ErrorCode.SEQUENCE_REUSED,
                    "Other messages are already stored from sequence "
                            + Long.toUnsignedString(
                                    Objects.requireNonNull(batch.producer()).sequence())
                            + " on. A producer counts for each partition, not for each key. Nothing was stored.",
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

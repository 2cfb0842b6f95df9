// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.send;

import io.keptlog.domain.Durability;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.message.MessageBatch;
import io.keptlog.domain.message.MessageBatch.ProducerStamp;
import io.keptlog.http.WireValues;
import io.keptlog.service.send.ProduceService.Partitioning;
import io.keptlog.service.send.WriteOptions;
import jakarta.servlet.http.HttpServletRequest;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/** Reads {@code ack} and the headers that say how messages or events are to be written. */
public final class WriteHeaders {
    static final String PRODUCER_ID = "Keptlog-Producer-Id";
    static final String PRODUCER_EPOCH = "Keptlog-Producer-Epoch";
    static final String PRODUCER_SEQUENCE = "Keptlog-Producer-Sequence";
    static final String EXPECTED_OFFSET = "Keptlog-Expected-Offset";
    public static final String DURABILITY_WANTED = "Keptlog-Durability";

    static final String FOLLOWS = "follows";
    static final String ARCHIVED = "archived";

    private WriteHeaders() {}

    static WriteOptions read(HttpServletRequest request) {
        boolean waits = request.getQueryString() == null || waits(request.getParameter("ack"));
        boolean archived = wantsArchived(request.getHeader(DURABILITY_WANTED));
        Durability wanted = archived ? Durability.PERSISTED : durability(request.getHeader(DURABILITY_WANTED));
        if (!waits && wanted != null) {
            throw new KeptlogException(
                    ErrorCode.BAD_REQUEST,
                    DURABILITY_WANTED + " cannot be combined with ack=none, which does not wait for storage.",
                    DURABILITY_WANTED);
        }
        return new WriteOptions(
                waits, wanted, archived, producer(request), expectedOffset(request.getHeader(EXPECTED_OFFSET)));
    }

    /** @throws KeptlogException BAD_REQUEST: the header names no level */
    static boolean wantsArchived(@Nullable String text) {
        if (ARCHIVED.equalsIgnoreCase(text)) {
            return true;
        }
        var _ = durability(text);
        return false;
    }

    /** Whether the request is answered when its messages are as durable as promised, and not already when they are appended. */
    private static boolean waits(@Nullable String ack) {
        return switch (ack == null ? "replicated" : ack.toLowerCase(Locale.ROOT)) {
            case "replicated" -> true;
            case "none" -> false;
            default ->
                throw new KeptlogException(
                        ErrorCode.BAD_REQUEST,
                        "ack must be replicated or none. To make one write more durable than its topic's policy, send the"
                                + " header "
                                + DURABILITY_WANTED + ": persisted.",
                        "ack");
        };
    }

    private static @Nullable Durability durability(@Nullable String text) {
        return text == null
                ? null
                : Durability.parse(text)
                        .orElseThrow(() -> new KeptlogException(
                                ErrorCode.BAD_REQUEST,
                                DURABILITY_WANTED + " must be replicated, persisted or archived.",
                                DURABILITY_WANTED));
    }

    /** The stamp of the request's first message, from all three headers of an idempotent producer; null when none of them is sent. */
    private static @Nullable ProducerStamp producer(HttpServletRequest request) {
        String id = request.getHeader(PRODUCER_ID);
        String epoch = request.getHeader(PRODUCER_EPOCH);
        String sequence = request.getHeader(PRODUCER_SEQUENCE);
        if (id == null && epoch == null && sequence == null) {
            return null;
        }
        long producerId = WireValues.u64(required(id, PRODUCER_ID), PRODUCER_ID);
        int producerEpoch = (int) WireValues.u32(required(epoch, PRODUCER_EPOCH), PRODUCER_EPOCH);
        long first = WireValues.u64(required(sequence, PRODUCER_SEQUENCE), PRODUCER_SEQUENCE);
        if (producerId == 0) {
            throw new KeptlogException(ErrorCode.BAD_REQUEST, PRODUCER_ID + " must not be 0.", PRODUCER_ID);
        }
        return new ProducerStamp(producerId, producerEpoch, first);
    }

    private static String required(@Nullable String value, String header) {
        if (value == null) {
            throw new KeptlogException(
                    ErrorCode.BAD_REQUEST,
                    "The header " + header + " is missing: an idempotent producer must send " + PRODUCER_ID + ", "
                            + PRODUCER_EPOCH + " and " + PRODUCER_SEQUENCE + ".",
                    header);
        }
        return value;
    }

    /** The only offset at which the request's first message may be stored. */
    private static long expectedOffset(@Nullable String text) {
        if (text == null) {
            return MessageBatch.ANY_OFFSET;
        }
        long offset = WireValues.u64(text, EXPECTED_OFFSET);
        if (offset < 0) {
            throw new KeptlogException(
                    ErrorCode.INVALID_FORMAT,
                    "'" + EXPECTED_OFFSET + "' must be a whole number from 0 to " + Long.MAX_VALUE + ".",
                    EXPECTED_OFFSET);
        }
        return offset;
    }

    static @Nullable Long expectedPartitions(HttpServletRequest request) {
        String text = request.getHeader(WriteOptions.EXPECTED_PARTITIONS);
        return text == null ? null : Long.valueOf(WireValues.u32(text, WriteOptions.EXPECTED_PARTITIONS));
    }

    static boolean follows(@Nullable String parameter) {
        if (parameter != null && !parameter.equalsIgnoreCase("true") && !parameter.equalsIgnoreCase("false")) {
            throw new KeptlogException(ErrorCode.BAD_REQUEST, "'follows' must be true or false.", FOLLOWS);
        }
        return "true".equalsIgnoreCase(parameter);
    }

    /** @param follows the parameter that says whether an earlier request of the producer may still be under way */
    static WriteOptions withFollows(
            WriteOptions options, @Nullable String follows, Partitioning partitioning, int userId) {
        if (!follows(follows)) {
            return options;
        }
        if (options.producer() == null
                || !(partitioning instanceof Partitioning.PartitionId)
                || options.expectedOffset() != MessageBatch.ANY_OFFSET) {
            throw new KeptlogException(
                    ErrorCode.BAD_REQUEST,
                    "'follows' needs the headers of an idempotent producer and 'partition_id', and cannot be combined with "
                            + EXPECTED_OFFSET + ".",
                    FOLLOWS);
        }
        return options.following(userId);
    }

    /** A retry must reach the partition of the first try, and an expected offset is that of one partition. */
    static void requireFixed(WriteOptions options, Partitioning partitioning, String field) {
        if (options.expectedOffset() != MessageBatch.ANY_OFFSET
                && !(partitioning instanceof Partitioning.PartitionId)) {
            throw new KeptlogException(
                    ErrorCode.BAD_REQUEST,
                    "A request with " + EXPECTED_OFFSET + " must name its partition, because each partition has its own"
                            + " offsets.",
                    field);
        }
        if (options.producer() != null && partitioning instanceof Partitioning.Balanced) {
            throw new KeptlogException(
                    ErrorCode.BAD_REQUEST,
                    "An idempotent producer must choose a partition or a key, so that a retry reaches the same"
                            + " partition.",
                    field);
        }
    }
}

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http;

import io.keptlog.domain.Durability;
import io.keptlog.domain.Durability.Evidence;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.message.MessageBatch;
import io.keptlog.domain.message.MessageBatch.ProducerStamp;
import io.keptlog.http.ProduceExtras.Form;
import io.keptlog.http.ResourceAccess.Topic;
import io.keptlog.http.codec.ProduceCodec;
import io.keptlog.http.codec.ProduceCodec.ProduceBody;
import io.keptlog.http.extras.Warnings;
import io.keptlog.service.ProduceService;
import io.keptlog.service.ProduceService.Content;
import io.keptlog.service.ProduceService.Partitioning;
import io.keptlog.service.ProduceService.Pending;
import io.keptlog.service.ProduceService.Receipt;
import io.keptlog.service.ProduceService.Route;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Locale;
import org.jspecify.annotations.Nullable;
import org.springframework.http.InvalidMediaTypeException;
import org.springframework.http.MediaType;
import org.springframework.stereotype.Component;
import org.springframework.web.HttpMediaTypeNotSupportedException;

/**
 * Handles one produce request, from its body to its reply. The body is encoded while it is read and the reply is written by hand; Spring's
 * message converters take no part. Keeps no state; request threads wait in the service for durability. The error code tells a client
 * whether anything was stored; a failed ndjson request also says how many lines stay stored.
 */
@Component
class ProduceHandler {
    static final String PRODUCER_ID = "Keptlog-Producer-Id";
    static final String PRODUCER_EPOCH = "Keptlog-Producer-Epoch";
    static final String PRODUCER_SEQUENCE = "Keptlog-Producer-Sequence";

    static final String EXPECTED_OFFSET = "Keptlog-Expected-Offset";

    private static final String DURABILITY_WANTED = "Keptlog-Durability";
    private static final String DURABILITY_REACHED = "Iggy-Durability";
    private static final String PARTITION = "Keptlog-Partition";
    private static final MediaType NDJSON = MediaType.parseMediaType("application/x-ndjson");
    private static final List<MediaType> SUPPORTED =
            List.of(MediaType.APPLICATION_JSON, MediaType.APPLICATION_OCTET_STREAM, NDJSON);
    private static final int REPLY_CHARS = 320;

    private final ProduceCodec codec;
    private final ProduceService produce;

    ProduceHandler(ProduceCodec codec, ProduceService produce) {
        this.codec = codec;
        this.produce = produce;
    }

    /**
     * @param check runs before messages are stored, because a body may take minutes to arrive; throws when the caller may no longer send
     */
    void serve(Topic at, Runnable check, HttpServletRequest request, HttpServletResponse response)
            throws IOException, HttpMediaTypeNotSupportedException {
        MediaType type = contentType(request);

        boolean waits = request.getQueryString() == null || waits(request.getParameter("ack"));
        Durability wanted = durability(request.getHeader(DURABILITY_WANTED));
        if (!waits && wanted != null) {
            throw new KeptlogException(
                    ErrorCode.BAD_REQUEST,
                    DURABILITY_WANTED + " cannot be combined with ack=none, which does not wait for storage.",
                    DURABILITY_WANTED);
        }
        ProducerStamp producer = producer(request);
        long expectedOffset = expectedOffset(request.getHeader(EXPECTED_OFFSET));
        if (NDJSON.isCompatibleWith(type)) {
            Partitioning partitioning = partitioning(request);
            requireFixed(producer, expectedOffset, partitioning, PARTITION);
            extras(Form.LINES, at, partitioning, waits, wanted).check(request, response, null);
            Route route = produce.route(at.stream(), at.topic(), partitioning, wanted);
            serveLines(new StoredLines(route, waits, producer, expectedOffset), check, request, response);
            return;
        }
        boolean json = MediaType.APPLICATION_JSON.isCompatibleWith(type);
        try (ProduceBody body = read(json, request)) {
            check.run();
            extras(json ? Form.JSON : Form.BYTES, at, body.partitioning(), waits, wanted)
                    .check(request, response, body.extras());
            requireFixed(producer, expectedOffset, body.partitioning(), json ? "partitioning" : PARTITION);
            MessageBatch batch = expectedAt(expectedOffset, stamped(body.batch(), producer, 0));
            if (!waits) {
                replyAccepted(response, produce.dispatch(at.stream(), at.topic(), body.partitioning(), batch));
            } else {
                Receipt receipt = produce.produce(at.stream(), at.topic(), body.partitioning(), batch, wanted);
                Durability level =
                        wanted == null ? receipt.policy() : receipt.policy().atLeast(wanted);
                replyStored(response, receipt, level, null);
            }
        }
    }

    // --- what the request says ---

    private ProduceExtras extras(
            Form form, Topic at, Partitioning partitioning, boolean waits, @Nullable Durability wanted) {
        return new ProduceExtras(
                form, partitioning, waits, wanted, () -> produce.destination(at.stream(), at.topic(), partitioning));
    }

    private static MediaType contentType(HttpServletRequest request) throws HttpMediaTypeNotSupportedException {
        String text = request.getContentType();
        if (MediaType.APPLICATION_JSON_VALUE.equals(text)) {
            return MediaType.APPLICATION_JSON;
        }
        try {
            MediaType type = text == null ? null : MediaType.parseMediaType(text);
            if (type != null && type.isConcrete() && SUPPORTED.stream().anyMatch(t -> t.isCompatibleWith(type))) {
                return type;
            }
            throw new HttpMediaTypeNotSupportedException(type, SUPPORTED);
        } catch (InvalidMediaTypeException e) {
            throw new HttpMediaTypeNotSupportedException((MediaType) null, SUPPORTED);
        }
    }

    /** Whether the request is answered when its messages are as durable as promised, and not already when they are appended. */
    private static boolean waits(@Nullable String ack) {
        return switch (ack == null ? "replicated" : ack.toLowerCase(Locale.ROOT)) {
            case "replicated" -> true;
            case "none" -> false;
            default -> throw new KeptlogException(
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
                                DURABILITY_WANTED + " must be replicated or persisted.",
                                DURABILITY_WANTED));
    }

    private static Partitioning partitioning(HttpServletRequest request) {
        return ProduceCodec.partitioning(request.getHeader("Keptlog-Key"), request.getHeader(PARTITION));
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

    /** A retry must reach the partition of the first try, and an expected offset is that of one partition. */
    private static void requireFixed(
            @Nullable ProducerStamp producer, long expectedOffset, Partitioning partitioning, String field) {
        if (expectedOffset != MessageBatch.ANY_OFFSET && !(partitioning instanceof Partitioning.PartitionId)) {
            throw new KeptlogException(
                    ErrorCode.BAD_REQUEST,
                    "A request with " + EXPECTED_OFFSET + " must name its partition, because each partition has its own"
                            + " offsets.",
                    field);
        }
        if (producer != null && partitioning instanceof Partitioning.Balanced) {
            throw new KeptlogException(
                    ErrorCode.BAD_REQUEST,
                    "An idempotent producer must choose a partition or a key, so that a retry reaches the same"
                            + " partition.",
                    field);
        }
    }

    /**
     * @param messagesBefore messages of the same request in earlier batches
     */
    private static MessageBatch stamped(MessageBatch batch, @Nullable ProducerStamp producer, long messagesBefore) {
        return producer == null ? batch : batch.by(producer.after(messagesBefore));
    }

    private static MessageBatch expectedAt(long offset, MessageBatch batch) {
        return offset == MessageBatch.ANY_OFFSET ? batch : batch.at(offset);
    }

    // --- bodies ---

    private ProduceBody read(boolean json, HttpServletRequest request) throws IOException {
        InputStream in = request.getInputStream();
        long length = request.getContentLengthLong();
        return json
                ? codec.readJson(in, length)
                : codec.readOctetStream(in, length, partitioning(request), request.getHeader("Keptlog-Message-Id"));
    }

    /** All lines go to one partition, in batches. Their durability is awaited once, after the last batch. */
    private void serveLines(
            StoredLines stored, Runnable check, HttpServletRequest request, HttpServletResponse response)
            throws IOException {
        long lines;
        try {
            lines = codec.readNdjson(request.getInputStream(), request.getContentLengthLong(), batch -> {
                check.run();
                stored.append(batch);
            });
        } catch (KeptlogException e) {
            stored.awaitBefore(e);
            throw e;
        }
        if (!stored.waits) {
            replyAccepted(response, stored.last == null ? Content.SAME : stored.last.content());
        } else {
            replyStored(response, stored.await(lines), stored.route.level(), lines);
        }
    }

    /** The batches of one ndjson request that are appended so far. Used by one thread. */
    private final class StoredLines {
        private final Route route;
        private final boolean waits;
        private final @Nullable ProducerStamp producer;
        private final long expectedOffset;
        private long baseOffset;
        private long lines;
        private boolean allDuplicates = true;
        private @Nullable Pending last;

        /** @param expectedOffset of the first batch */
        StoredLines(Route route, boolean waits, @Nullable ProducerStamp producer, long expectedOffset) {
            this.route = route;
            this.waits = waits;
            this.producer = producer;
            this.expectedOffset = expectedOffset;
        }

        void append(MessageBatch batch) {
            MessageBatch next = stamped(batch, producer, lines);
            Pending pending = produce.append(route, last == null ? expectedAt(expectedOffset, next) : next);
            lines += batch.count();
            allDuplicates &= pending.duplicate();
            if (last == null) {
                baseOffset = pending.baseOffset();
            }
            last = last == null ? pending : pending.after(last);
            if (!waits) {
                produce.begin(pending);
            }
        }

        Receipt await(long storedLines) {
            if (last == null) {
                throw new IllegalStateException(storedLines + " lines and no batch");
            }
            try {
                return produce.await(last).from(baseOffset, allDuplicates);
            } catch (KeptlogException e) {
                throw e.with("stored_lines", storedLines);
            }
        }

        /** Makes the lines that the error reports as stored as durable as promised. When that fails, its own error is the one to report. */
        void awaitBefore(KeptlogException error) {
            if (last != null && waits) {
                await(error.details().get("stored_lines") instanceof Number n ? n.longValue() : 0);
            }
        }
    }

    // --- replies ---

    private static void warn(HttpServletResponse response, Content content) {
        if (content == Content.DIFFERS) {
            Warnings.add(
                    response,
                    "content_differs",
                    "Other messages are stored under sequence numbers of this request. They stay, and these were not stored.");
        } else if (content == Content.NOT_COMPARED) {
            Warnings.add(
                    response,
                    "content_not_compared",
                    "Sequence numbers of this request were used before, and their messages could not be read to compare them.");
        }
    }

    private static void replyAccepted(HttpServletResponse response, Content content) {
        warn(response, content);
        response.setStatus(HttpServletResponse.SC_ACCEPTED);
        response.setHeader(DURABILITY_REACHED, "none");
        response.setContentLength(0);
    }

    /**
     * @param level the topic's policy, or the higher level that the request asked for
     * @param storedLines null when the request is not ndjson
     */
    private static void replyStored(
            HttpServletResponse response, Receipt receipt, Durability level, @Nullable Long storedLines)
            throws IOException {
        byte[] json = confirmations(receipt, storedLines);
        warn(response, receipt.content());
        response.setStatus(receipt.duplicate() ? HttpServletResponse.SC_OK : HttpServletResponse.SC_CREATED);
        response.setHeader(DURABILITY_REACHED, level.wireName());
        response.setContentType(MediaType.APPLICATION_JSON_VALUE);
        response.setContentLength(json.length);
        response.getOutputStream().write(json);
    }

    /** The confirmations of a request, as JSON. */
    private static byte[] confirmations(Receipt receipt, @Nullable Long storedLines) {
        Evidence evidence = receipt.evidence();
        var json = new StringBuilder(REPLY_CHARS);
        json.append("{\"confirmations\":[{\"stream_id\":")
                .append(receipt.partition().streamId());
        json.append(",\"topic_id\":").append(receipt.partition().topicId());
        json.append(",\"partition_id\":").append(receipt.partition().partitionId());
        json.append(",\"base_offset\":").append(Long.toUnsignedString(receipt.baseOffset()));
        json.append(",\"end_offset\":").append(Long.toUnsignedString(receipt.endOffset()));
        json.append(",\"durability\":\"").append(evidence.durability().wireName());
        json.append("\",\"stored_in\":\"").append(WireValues.word(evidence.storedIn()));
        json.append("\",\"copies\":").append(evidence.copies());
        json.append(",\"epoch\":").append(Long.toUnsignedString(receipt.epoch()));
        json.append(",\"persisted_end_offset\":").append(Long.toUnsignedString(receipt.persistedEndOffset()));
        if (evidence.ledgerId() != null && evidence.entryId() != null) {
            json.append(",\"ledger_id\":").append(evidence.ledgerId().longValue());
            json.append(",\"entry_id\":").append(evidence.entryId().longValue());
        }
        if (receipt.content() == Content.DIFFERS) {
            json.append(",\"content_differs\":true");
        }
        json.append("}]");
        if (storedLines != null) {
            json.append(",\"stored_lines\":").append(storedLines.longValue());
        }
        return json.append('}').toString().getBytes(StandardCharsets.US_ASCII);
    }
}

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.codec;

import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.Limits;
import io.keptlog.domain.message.BatchBuilder;
import io.keptlog.domain.message.BufferPool;
import io.keptlog.domain.message.EventAttributes;
import io.keptlog.domain.message.MessageBatch;
import io.keptlog.domain.message.RecordLayout;
import io.keptlog.http.codec.MessageIds.RandomIds;
import io.keptlog.service.Micros;
import io.keptlog.service.send.ProduceService.Partitioning;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.time.InstantSource;
import java.util.Arrays;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/**
 * Reads produce bodies in their three formats and encodes them as batches. Thread-safe; blocks only while it reads the body.
 *
 * <p>Every error is a KeptlogException that names the member, for example {@code messages[3].payload}. After an error nothing is stored,
 * except the batches of an ndjson body that the sink has already taken.
 *
 * <p>Content lengths are in bytes, −1 when unknown (chunked). A body that is too long is refused with PAYLOAD_TOO_LARGE, either by its
 * declared length or by counting. A body that ends before its declared length, or because the connection fails, is INVALID_FORMAT; a
 * timeout is REQUEST_TIMEOUT.
 */
public final class ProduceCodec {
    /** Largest value that can be configured: the largest payload has 86 MB in base64, and a body is held in one array. */
    private static final int REQUEST_BODY_MAX_BYTES = 256 << 20;

    private final int bodyMaxBytes;
    private final BufferPool pool;
    private final InstantSource clock;
    private final RandomIds randomIds = new RandomIds();

    /**
     * @param bodyMaxBytes maximum for a JSON or octet-stream body, and for one ndjson line
     * @param clock for origin timestamps
     */
    public ProduceCodec(int bodyMaxBytes, BufferPool pool, InstantSource clock) {
        if (bodyMaxBytes < 1 || bodyMaxBytes > REQUEST_BODY_MAX_BYTES) {
            throw new IllegalArgumentException("body maximum " + bodyMaxBytes);
        }
        this.bodyMaxBytes = bodyMaxBytes;
        this.pool = pool;
        this.clock = clock;
    }

    /**
     * Reads Iggy's SendMessages.
     *
     * @param memory is told before the batch takes this many more bytes than the body, as it does when many short messages get a key
     * @throws io.keptlog.domain.KeptlogException INVALID_FORMAT (not JSON, not base64), INVALID_COMMAND (not SendMessages),
     *     INVALID_MESSAGES_COUNT, TOO_MANY_MESSAGES, TOO_BIG_USER_HEADERS, INVALID_HEADER_KEY, INVALID_HEADER_VALUE,
     *     TOO_BIG_MESSAGE_PAYLOAD, EMPTY_MESSAGE_PAYLOAD, INVALID_KEY_VALUE_LENGTH, PAYLOAD_TOO_LARGE, REQUEST_TIMEOUT
     */
    public ProduceBody readJson(InputStream body, long contentLength, LongConsumer memory) {
        try (RequestBody whole = RequestBody.read(body, contentLength, bodyMaxBytes, pool)) {
            var batch = new BatchBuilder(pool, whole.length(), memory);
            try {
                var parser = new SendMessagesParser(whole.bytes(), whole.length(), batch, randomIds, Micros.now(clock));
                Partitioning partitioning = parser.parse();
                ExtraMembers extras = parser.hasExtras()
                        ? new ExtraMembers(
                                Arrays.copyOf(whole.bytes(), whole.length() + JsonScanner.SLACK_BYTES), whole.length())
                        : null;
                return new ProduceBody(partitioning, batch.build(), batch, extras);
            } catch (RuntimeException e) {
                batch.close();
                throw e;
            }
        }
    }

    /**
     * Reads one message whose payload is the body.
     *
     * @param messageId the value of {@code Keptlog-Message-Id}: decimal u128, 32 hex digits or a UUID; null or 0 = a random one
     * @throws io.keptlog.domain.KeptlogException EMPTY_MESSAGE_PAYLOAD, TOO_BIG_MESSAGE_PAYLOAD, INVALID_COMMAND (the id),
     *     INVALID_FORMAT, PAYLOAD_TOO_LARGE, REQUEST_TIMEOUT
     */
    public ProduceBody readOctetStream(
            InputStream body,
            long contentLength,
            Partitioning partitioning,
            EventAttributes attributes,
            @Nullable String messageId) {
        MessageIds id = messageId(messageId);
        try (RequestBody whole = RequestBody.read(body, contentLength, bodyMaxBytes, pool)) {
            if (whole.length() == 0) {
                throw new KeptlogException(
                        ErrorCode.EMPTY_MESSAGE_PAYLOAD, "The payload must not be empty.", "payload");
            }
            if (id.isZero()) {
                randomIds.next(id);
            }
            var batch = new BatchBuilder(pool, RecordLayout.HEADER_BYTES + whole.length() + attributes.storedLength());
            try {
                batch.attributes(attributes);
                batch.begin();
                batch.payload(whole.bytes(), 0, whole.length());
                batch.end(id.high(), id.low(), Micros.now(clock));
                return new ProduceBody(partitioning, batch.build(), batch, null);
            } catch (RuntimeException e) {
                batch.close();
                throw e;
            }
        }
    }

    /**
     * Reads an ndjson body, in which each line is one message, stored as it is. A line ends with LF; CR belongs to the line; an empty line
     * is an empty message; the last line needs no LF. Batches have at most {@link io.keptlog.domain.Limits#NDJSON_BATCH_LINES} lines and
     * {@link io.keptlog.domain.Limits#NDJSON_BATCH_BYTES} stored bytes; a longer line gets its own batch.
     *
     * @param raw whether to split even a body that is clearly not made of lines, such as gzip or indented JSON
     * @return the number of lines stored, at least 1
     * @throws io.keptlog.domain.KeptlogException INVALID_MESSAGES_COUNT (no lines), PAYLOAD_TOO_LARGE and TOO_BIG_MESSAGE_PAYLOAD (a line),
     *     INVALID_FORMAT, REQUEST_TIMEOUT, or an error of the sink. The detail {@code stored_lines} has the number of lines in the batches
     *     that the sink took
     */
    public long readNdjson(
            InputStream body, long contentLength, EventAttributes attributes, boolean raw, BatchSink sink) {
        byte[] buffer = pool.take(Limits.NDJSON_READ_BYTES);
        try (var batch = new BatchBuilder(pool, expectedOfLines(contentLength))) {
            batch.attributes(attributes);
            var lines = new LineReader(bodyMaxBytes, raw, batch, sink, randomIds, () -> Micros.now(clock));
            try {
                lines.read(body, contentLength, buffer);
            } catch (KeptlogException e) {
                throw e.with("stored_lines", lines.storedLines());
            }
            return lines.storedLines();
        } finally {
            pool.give(buffer);
        }
    }

    /** A short body does not need an array for a full batch. */
    private static int expectedOfLines(long contentLength) {
        return contentLength < 0 || contentLength > Limits.NDJSON_BATCH_BYTES
                ? Limits.NDJSON_BATCH_BYTES
                : (int) contentLength;
    }

    /**
     * The partitioning chosen by the headers of an octet-stream or ndjson request.
     *
     * @param key the value of {@code Keptlog-Key}, one char per byte (ISO 8859-1), as the container decodes it
     * @param partition the value of {@code Keptlog-Partition}
     * @throws io.keptlog.domain.KeptlogException INVALID_KEY_VALUE_LENGTH, INVALID_COMMAND (not a u32, or both are present)
     */
    public static Partitioning partitioning(@Nullable String key, @Nullable String partition) {
        if (key != null && partition != null) {
            throw refuse("Keptlog-Key", "Keptlog-Key and Keptlog-Partition cannot be combined.");
        }
        if (partition != null) {
            if (!partition.matches("[0-9]{1,10}") || Long.parseLong(partition) > 0xFFFF_FFFFL) {
                throw refuse("Keptlog-Partition", "Keptlog-Partition must be a number from 0 to 4294967295.");
            }
            return new Partitioning.PartitionId(Long.parseLong(partition));
        }
        if (key == null) {
            return Partitioning.BALANCED;
        }
        byte[] bytes = key.getBytes(StandardCharsets.ISO_8859_1);
        if (bytes.length == 0 || bytes.length > Limits.MESSAGE_KEY_MAX_BYTES) {
            throw new KeptlogException(
                    ErrorCode.INVALID_KEY_VALUE_LENGTH,
                    "Keptlog-Key must have 1 to " + Limits.MESSAGE_KEY_MAX_BYTES + " bytes, not " + bytes.length + ".",
                    "Keptlog-Key");
        }
        return new Partitioning.MessagesKey(bytes);
    }

    static MessageIds messageId(@Nullable String text) {
        var id = new MessageIds();
        if (text != null) {
            byte[] bytes = text.getBytes(StandardCharsets.ISO_8859_1);
            if (!id.readText(bytes, 0, bytes.length)) {
                throw refuse(
                        "Keptlog-Message-Id",
                        "Keptlog-Message-Id must be a decimal number up to 2^128 - 1, 32 hex digits or a UUID.");
            }
        }
        return id;
    }

    private static KeptlogException refuse(String header, String reason) {
        return new KeptlogException(ErrorCode.INVALID_COMMAND, reason, header);
    }

    /** Stores the batches of an ndjson body, in order. */
    @FunctionalInterface
    public interface BatchSink {
        /**
         * The batch is valid until this returns.
         *
         * @throws io.keptlog.domain.KeptlogException the batch was not stored, or the outcome is unknown; reading stops
         */
        void store(MessageBatch batch);
    }

    /**
     * A complete produce request, validated and encoded. The batch uses pooled memory and is valid until {@link #close}, which the receiver
     * must call after the append, successful or not. Not thread-safe.
     *
     * @param extras null unless a JSON body has members without an effect
     */
    public record ProduceBody(
            Partitioning partitioning,
            MessageBatch batch,
            BatchBuilder owner,
            @Nullable ExtraMembers extras) implements AutoCloseable {
        @Override
        public void close() {
            owner.close();
        }
    }
}

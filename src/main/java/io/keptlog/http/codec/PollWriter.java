// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.codec;

import static java.nio.charset.StandardCharsets.US_ASCII;

import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.message.BufferPool;
import io.keptlog.domain.message.EventAttributes;
import io.keptlog.domain.message.HeaderKind;
import io.keptlog.domain.message.RecordLayout;
import io.keptlog.domain.message.RecordReader;
import io.keptlog.domain.message.Slice;
import io.keptlog.domain.message.Slice.Gap;
import io.keptlog.domain.message.Slice.RecordRun;
import io.keptlog.domain.message.UserHeaderForms;
import io.keptlog.service.read.PollService.Polled;
import java.io.IOException;
import java.io.OutputStream;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;

/**
 * Writes polled messages from their stored bytes, with a small buffer and without creating an object for each message. Thread-safe. All methods
 * leave the messages and the stream open. They throw IOException when the reader has gone or is too slow, and PARTITION_DAMAGED when stored
 * bytes cannot be read; part of the reply may then have been written.
 *
 * <p>The reply to a poll in JSON (Iggy's PolledMessages):
 *
 * <pre>
 * {"partition_id", "current_offset", "count", "messages": [{"header": {"checksum", "id", "offset", "timestamp", "origin_timestamp",
 *  "user_headers_length", "payload_length", "reserved"}, "payload", "user_headers", "key"?, "event"?}], "epoch", "context": {"incarnation",
 *  "owner_generation", "metadata_op"}, "gap"?: {"from_offset", "to_offset", "reason"}}
 * </pre>
 *
 * u64 and u128 are plain JSON numbers. User headers have the form in which they were sent; their length is that of the stored bytes. A
 * message without user headers shows those of its event headers that fit.
 *
 * <p>The server-sent events of a live stream, each ended by an empty line. Only messages have an id, so a reader always resumes after a message
 * that it has received:
 *
 * <pre>
 * id: 41                     id: 41@7 with epochs
 * data: {"header":{"checksum", "id", "offset": 41, ...}, "payload", "user_headers"}
 *
 * event: gap                 data: {"from_offset", "to_offset", "reason"}
 * event: heartbeat           data: {"partition_id", "current_offset", "next_offset", "epoch"}
 * event: end                 retry: 1000, data: {"id", "code", "reason", "field", ...}, the form of every error
 * </pre>
 */
public final class PollWriter {
    private static final byte[] PARTITION_ID = ascii("{\"partition_id\":");
    private static final byte[] CURRENT_OFFSET = ascii(",\"current_offset\":");
    private static final byte[] COUNT = ascii(",\"count\":");
    private static final byte[] MESSAGES = ascii(",\"messages\":[");
    private static final byte[] FIRST = ascii("{\"header\":{\"checksum\":");
    private static final byte[] NEXT = ascii(",{\"header\":{\"checksum\":");
    private static final byte[] ID = ascii(",\"id\":");
    private static final byte[] OFFSET = ascii(",\"offset\":");
    private static final byte[] TIMESTAMP = ascii(",\"timestamp\":");
    private static final byte[] ORIGIN_TIMESTAMP = ascii(",\"origin_timestamp\":");
    private static final byte[] HEADERS_LENGTH = ascii(",\"user_headers_length\":");
    private static final byte[] PAYLOAD_LENGTH = ascii(",\"payload_length\":");
    private static final byte[] PAYLOAD = ascii(",\"reserved\":0},\"payload\":\"");
    private static final byte[] USER_HEADERS = ascii("\",\"user_headers\":");
    private static final byte[] KEY_KIND = ascii("{\"key\":{\"kind\":\"");
    private static final byte[] VALUE_KIND = ascii("},\"value\":{\"kind\":\"");
    private static final byte[] VALUE = ascii("\",\"value\":\"");
    private static final byte[] NO_HEADERS = ascii("[]");
    private static final byte[] KEY = ascii(",\"key\":\"");
    private static final byte[] EPOCH = ascii(",\"epoch\":");
    private static final byte[] CONTEXT = ascii(",\"context\":{\"incarnation\":");
    private static final byte[] CONTEXT_END = ascii(",\"owner_generation\":0,\"metadata_op\":0}");
    private static final byte[] GAP = ascii(",\"gap\":");
    private static final byte[] FROM_OFFSET = ascii("{\"from_offset\":");
    private static final byte[] TO_OFFSET = ascii(",\"to_offset\":");
    private static final byte[] REASON = ascii(",\"reason\":\"");
    private static final byte[] NEXT_OFFSET = ascii(",\"next_offset\":");

    private static final byte[] EVENT_ID = ascii("id: ");
    private static final byte[] EVENT_DATA = ascii("\ndata: ");
    private static final byte[] EVENT_GAP = ascii("event: gap\ndata: ");
    private static final byte[] EVENT_HEARTBEAT = ascii("event: heartbeat\ndata: ");
    private static final byte[] EVENT_END = ascii("\n\n");

    /** By the kind's code. */
    private static final byte[][] KIND_NAMES = new byte[HeaderKind.values().length + 1][];

    static {
        for (HeaderKind kind : HeaderKind.values()) {
            KIND_NAMES[kind.code()] = ascii(kind.wireName());
        }
    }

    private final BufferPool pool;

    public PollWriter(BufferPool pool) {
        this.pool = pool;
    }

    private static byte[] ascii(String text) {
        return text.getBytes(US_ASCII);
    }

    public void writeJson(Polled polled, OutputStream out) throws IOException {
        writeJson(polled, false, out);
    }

    /** @param withEvent whether each message gets the member {@code event}: its form as an event, without the payload */
    public void writeJson(Polled polled, boolean withEvent, OutputStream out) throws IOException {
        Slice slice = polled.slice();
        try (var buffer = new ReplyBuffer(pool, out)) {
            EventJson events = withEvent ? new EventJson(buffer, pool, true) : null;
            buffer.put(PARTITION_ID);
            buffer.number(polled.partitionId());
            buffer.put(CURRENT_OFFSET);
            buffer.number(polled.currentOffset());
            buffer.put(COUNT);
            buffer.number(slice.count());
            buffer.put(MESSAGES);
            boolean first = true;
            for (RecordRun run : slice.runs()) {
                var reader = new RecordReader(run);
                while (reader.next()) {
                    openMessage(reader, first ? FIRST : NEXT, buffer);
                    if (events != null) {
                        buffer.put(",\"event\":");
                        events.describe(polled.partitionId(), reader, reader.attributes());
                        buffer.put('}');
                    }
                    buffer.put('}');
                    first = false;
                }
            }
            buffer.put(']');
            buffer.put(EPOCH);
            buffer.number(slice.epoch());
            buffer.put(CONTEXT);
            buffer.number(polled.context().incarnation());
            buffer.put(CONTEXT_END);
            if (polled.gap() != null) {
                buffer.put(GAP);
                writeGap(polled.gap(), buffer);
            }
            buffer.put('}');
            buffer.finish();
        }
    }

    /** Writes only the payloads, each followed by LF. */
    public void writeRaw(Slice slice, OutputStream out) throws IOException {
        try (var buffer = new ReplyBuffer(pool, out)) {
            for (RecordRun run : slice.runs()) {
                var reader = new RecordReader(run);
                while (reader.next()) {
                    buffer.raw(reader.records(), reader.payloadPosition(), reader.payloadLength());
                    buffer.put('\n');
                }
            }
            buffer.finish();
        }
    }

    /**
     * Writes a gap and messages as events, or a heartbeat if there is neither.
     *
     * @param nextOffset everything before it has been sent to this reader
     * @param withEpoch whether ids include the partition's epoch, after the offset
     */
    public void writeEvents(Polled polled, long nextOffset, boolean withEpoch, OutputStream out) throws IOException {
        Slice slice = polled.slice();
        try (var buffer = new ReplyBuffer(pool, out)) {
            if (polled.gap() != null) {
                buffer.put(EVENT_GAP);
                writeGap(polled.gap(), buffer);
                buffer.put(EVENT_END);
            } else if (slice.count() == 0) {
                buffer.put(EVENT_HEARTBEAT);
                buffer.put(PARTITION_ID);
                buffer.number(polled.partitionId());
                buffer.put(CURRENT_OFFSET);
                buffer.number(polled.currentOffset());
                buffer.put(NEXT_OFFSET);
                buffer.number(nextOffset);
                buffer.put(EPOCH);
                buffer.number(slice.epoch());
                buffer.put('}');
                buffer.put(EVENT_END);
            }
            for (RecordRun run : slice.runs()) {
                var reader = new RecordReader(run);
                while (reader.next()) {
                    buffer.put(EVENT_ID);
                    buffer.number(reader.offset());
                    if (withEpoch) {
                        buffer.put('@');
                        buffer.number(slice.epoch());
                    }
                    buffer.put(EVENT_DATA);
                    openMessage(reader, FIRST, buffer);
                    buffer.put('}');
                    buffer.put(EVENT_END);
                }
            }
            buffer.finish();
        }
    }

    /**
     * Writes the last event of a live stream.
     *
     * @param error the error as JSON
     */
    public static void writeEnd(byte[] error, OutputStream out) throws IOException {
        out.write(ascii("event: end\nretry: 1000\ndata: "));
        out.write(error);
        out.write(EVENT_END);
    }

    private static void writeGap(Gap gap, ReplyBuffer buffer) throws IOException {
        buffer.put(FROM_OFFSET);
        buffer.number(gap.fromOffset());
        buffer.put(TO_OFFSET);
        buffer.number(gap.toOffset());
        buffer.put(REASON);
        buffer.put(ascii(gap.reason().wireName()));
        buffer.put('"');
        buffer.put('}');
    }

    /**
     * One element of {@code messages}, without its closing brace.
     *
     * @param opening everything before the checksum's value
     */
    private static void openMessage(RecordReader reader, byte[] opening, ReplyBuffer buffer) throws IOException {
        EventAttributes attributes = reader.attributes();
        MemorySegment shown =
                reader.headersLength() == 0 && !attributes.headers().isEmpty()
                        ? MemorySegment.ofArray(UserHeaderForms.asUserHeaders(attributes.headers()))
                        : null;
        buffer.put(opening);
        buffer.number(Integer.toUnsignedLong(reader.crc()));
        buffer.put(ID);
        buffer.number(reader.idHigh(), reader.idLow());
        buffer.put(OFFSET);
        buffer.number(reader.offset());
        buffer.put(TIMESTAMP);
        buffer.number(reader.timestampMicros());
        buffer.put(ORIGIN_TIMESTAMP);
        buffer.number(reader.originTimestampMicros());
        buffer.put(HEADERS_LENGTH);
        buffer.number(shown == null ? reader.headersLength() : shown.byteSize());
        buffer.put(PAYLOAD_LENGTH);
        buffer.number(reader.payloadLength());
        buffer.put(PAYLOAD);
        buffer.base64(reader.records(), reader.payloadPosition(), reader.payloadLength());
        buffer.put(USER_HEADERS);
        if (shown != null) {
            writeHeaderList(reader, shown, buffer);
        } else if (reader.headersForm() == RecordLayout.FORM_LIST) {
            writeHeaderList(reader, reader.records().asSlice(reader.headersPosition(), reader.headersLength()), buffer);
        } else if (reader.headersForm() == RecordLayout.FORM_RAW) {
            buffer.put('"');
            buffer.base64(reader.records(), reader.headersPosition(), reader.headersLength());
            buffer.put('"');
        } else {
            buffer.put(NO_HEADERS);
        }
        byte[] key = attributes.key();
        if (key != null) {
            buffer.put(KEY);
            buffer.base64(MemorySegment.ofArray(key), 0, key.length);
            buffer.put('"');
        }
    }

    private static void writeHeaderList(RecordReader reader, MemorySegment headers, ReplyBuffer buffer)
            throws IOException {
        long position = 0;
        char separator = '[';
        while (position < headers.byteSize()) {
            buffer.put(separator);
            position = writeHeaderPart(reader, headers, position, KEY_KIND, buffer);
            position = writeHeaderPart(reader, headers, position, VALUE_KIND, buffer);
            buffer.put('}');
            buffer.put('}');
            separator = ',';
        }
        if (separator == '[') {
            buffer.put('[');
        }
        buffer.put(']');
    }

    private static long writeHeaderPart(
            RecordReader reader, MemorySegment records, long position, byte[] opening, ReplyBuffer buffer)
            throws IOException {
        long end = records.byteSize();
        if (end - position < HeaderKind.PREFIX_BYTES) {
            throw damaged(reader);
        }
        HeaderKind kind =
                HeaderKind.ofCode(records.get(ValueLayout.JAVA_BYTE, position)).orElseThrow(() -> damaged(reader));
        int length = records.get(RecordLayout.U32, position + 1);
        long value = position + HeaderKind.PREFIX_BYTES;
        if (length < 0 || length > end - value) {
            throw damaged(reader);
        }
        buffer.put(opening);
        buffer.put(KIND_NAMES[kind.code()]);
        buffer.put(VALUE);
        buffer.base64(records, value, length);
        buffer.put('"');
        return value + length;
    }

    private static KeptlogException damaged(RecordReader reader) {
        return new KeptlogException(
                ErrorCode.PARTITION_DAMAGED, "The user headers of offset " + reader.offset() + " are damaged.");
    }
}

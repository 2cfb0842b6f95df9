// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.codec;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.common.base.Utf8;
import com.google.common.collect.Iterables;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.message.BufferPool;
import io.keptlog.domain.message.EventAttributes;
import io.keptlog.domain.message.EventAttributes.Header;
import io.keptlog.domain.message.JobOptions;
import io.keptlog.domain.message.RecordReader;
import io.keptlog.domain.text.TextStart;
import io.keptlog.service.read.EventPage.PartitionGap;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.json.JsonMapper;

/**
 * Writes stored messages in the JSON form of an event, each on one line:
 *
 * <pre>
 * {"partition_id", "offset", "id", "time", "deliver_at"?, "job_options"?, "key"?, "content_type"?, "headers", "other_headers"?,
 *  "data" | "text" | "base64"}
 * </pre>
 *
 * A key or a header's value that is not UTF-8 is {@code {"base64": …}}. {@code other_headers} lists as {@code {"name", "value"}} what an object cannot
 * hold: a name that is repeated or not UTF-8. For one reply; not thread-safe.
 */
final class EventJson {
    /** By byte; null for those that stand for themselves. */
    private static final byte[][] ESCAPES = new byte[0x100][];

    static {
        for (char c = 0; c < 0x80; c++) {
            byte[] quoted = JsonMapper.shared().writeValueAsBytes(String.valueOf(c));
            if (c < ' ' || c == '"' || c == '\\') {
                ESCAPES[c] = Arrays.copyOfRange(quoted, 1, quoted.length - 1);
            }
        }
    }

    private final ReplyBuffer out;
    private final BufferPool pool;
    private final boolean exactBytes;
    private long timeMillis = -1;
    private String time = "";

    private enum Payload {
        DATA,
        DATA_AFTER_MARK,
        TEXT,
        BASE64
    }

    /** @param exactBytes whether every payload is written as base64 */
    EventJson(ReplyBuffer out, BufferPool pool, boolean exactBytes) {
        this.out = out;
        this.pool = pool;
        this.exactBytes = exactBytes;
    }

    /** Writes the reader's message without the closing brace, so that the caller can add members. */
    void open(int partitionId, RecordReader message) throws IOException {
        open(partitionId, message.offset(), message, message.attributes());
    }

    /** The same under another offset and with other attributes, for a copy that stands for its original. */
    void open(int partitionId, long offset, RecordReader message, EventAttributes attributes) throws IOException {
        describe(partitionId, offset, message, attributes);
        payload(
                message.records().asSlice(message.payloadPosition(), message.payloadLength()),
                attributes.contentType());
    }

    /** Like {@link #open}, without the payload. */
    void describe(int partitionId, RecordReader message, EventAttributes attributes) throws IOException {
        describe(partitionId, message.offset(), message, attributes);
    }

    /** Begins an event. */
    void position(int partitionId, long offset) throws IOException {
        out.put("{\"partition_id\":");
        out.number(partitionId);
        out.put(",\"offset\":");
        out.number(offset);
    }

    /** Adds a member to an open event. */
    void text(String name, String text) throws IOException {
        out.put(",\"" + name + "\":");
        value(text.getBytes(UTF_8));
    }

    /** Adds a member to an open event. */
    void time(String name, long millis) throws IOException {
        out.put(",\"" + name + "\":\"" + EventTime.text(millis) + "\"");
    }

    /** Adds the id to an open event. */
    void identify(long idHigh, long idLow) throws IOException {
        out.put(",\"id\":\"");
        out.number(idHigh, idLow);
        out.put('"');
    }

    /** The same under another offset. */
    void describe(int partitionId, long offset, RecordReader message, EventAttributes attributes) throws IOException {
        position(partitionId, offset);
        identify(message.idHigh(), message.idLow());
        out.put(",\"time\":\"");
        out.put(time(message.timestampMicros()));
        out.put('"');
        if (attributes.deliverAtMillis() != EventAttributes.AT_ONCE) {
            time("deliver_at", attributes.deliverAtMillis());
        }
        if (!attributes.jobOptions().isEmpty()) {
            jobOptions(attributes.jobOptions());
        }
        byte[] key = attributes.key();
        if (key != null) {
            out.put(",\"key\":");
            value(key);
        }
        String contentType = attributes.contentType();
        if (contentType != null) {
            out.put(",\"content_type\":");
            value(contentType.getBytes(UTF_8));
        }
        headers(Iterables.concat(message.userHeadersAsText(), attributes.headers()));
    }

    /** The options share a member that a send ignores, so that an event loses them when it is sent again. */
    private void jobOptions(JobOptions options) throws IOException {
        out.put(",\"job_options\":");
        String separator = "{";
        if (options.expires()) {
            out.put(separator + "\"expires\":\"" + options.expiresText() + "\"");
            separator = ",";
        }
        JobOptions.Name name = options.name();
        if (name != null) {
            out.put(separator + "\"" + name.mode().wireName() + "\":");
            value(name.bytes());
            separator = ",";
        }
        out.put(options.isLast() ? separator + "\"batch_jobs\":" + options.batchJobs() + "}" : "}");
    }

    void gap(PartitionGap gap) throws IOException {
        out.put(text(gap));
    }

    static String text(PartitionGap gap) {
        return "{\"partition_id\":" + gap.partitionId() + ",\"from_offset\":" + gap.fromOffset() + ",\"to_offset\":"
                + gap.toOffset() + ",\"reason\":\"" + gap.reason() + "\"}";
    }

    private String time(long micros) {
        long millis = TimeUnit.MICROSECONDS.toMillis(micros);
        if (millis != timeMillis) {
            timeMillis = millis;
            time = EventTime.text(millis);
        }
        return time;
    }

    private void headers(Iterable<Header> headers) throws IOException {
        out.put(",\"headers\":{");
        Set<ByteBuffer> names = new HashSet<>();
        List<Header> others = new ArrayList<>();
        for (Header header : headers) {
            if (Utf8.isWellFormed(header.name()) && names.add(ByteBuffer.wrap(header.name()))) {
                out.put(names.size() == 1 ? "" : ",");
                value(header.name());
                out.put(':');
                value(header.value());
            } else {
                others.add(header);
            }
        }
        out.put('}');
        for (int i = 0; i < others.size(); i++) {
            out.put(i == 0 ? ",\"other_headers\":[{\"name\":" : ",{\"name\":");
            value(others.get(i).name());
            out.put(",\"value\":");
            value(others.get(i).value());
            out.put(i == others.size() - 1 ? "}]" : "}");
        }
    }

    private void value(byte[] bytes) throws IOException {
        if (Utf8.isWellFormed(bytes)) {
            string(MemorySegment.ofArray(bytes));
        } else {
            out.put("{\"base64\":\"");
            out.base64(MemorySegment.ofArray(bytes), 0, bytes.length);
            out.put("\"}");
        }
    }

    private void payload(MemorySegment payload, @Nullable String contentType) throws IOException {
        switch (exactBytes ? Payload.BASE64 : formOf(payload, contentType)) {
            case DATA -> data(payload);
            case DATA_AFTER_MARK -> data(payload.asSlice(TextStart.MARK_BYTES));
            case TEXT -> {
                out.put(",\"text\":");
                string(payload);
            }
            case BASE64 -> {
                out.put(",\"base64\":\"");
                out.base64(payload, 0, (int) payload.byteSize());
                out.put('"');
            }
        }
    }

    /** The copy is given back before anything is written, so that a slow reader holds none. */
    private Payload formOf(MemorySegment payload, @Nullable String contentType) {
        int length = (int) payload.byteSize();
        byte[] copy = pool.take(length + JsonScanner.SLACK_BYTES);
        try {
            MemorySegment.copy(payload, ValueLayout.JAVA_BYTE, 0, copy, 0, length);
            copy[length] = 0;
            int mark = TextStart.markLength(copy, length);
            if (ContentTypes.isJson(ContentTypes.essence(contentType)) && isJson(copy, mark, length)) {
                return mark == 0 ? Payload.DATA : Payload.DATA_AFTER_MARK;
            }
            return Utf8.isWellFormed(copy, 0, length) ? Payload.TEXT : Payload.BASE64;
        } finally {
            pool.give(copy);
        }
    }

    /** Deep nesting or half of a surrogate pair would make some readers refuse the whole reply, so such JSON is shown as text. */
    private static boolean isJson(byte[] bytes, int start, int length) {
        var json =
                new JsonScanner(bytes, length, new Place(), new JsonScanner.Rules(EventCodec.DEPTH_MAX, length, false));
        json.seek(start);
        try {
            json.skipValue();
            json.requireEnd();
            return true;
        } catch (KeptlogException notJson) {
            return false;
        }
    }

    /** Valid JSON has line ends only between its tokens, where they can be left out. */
    private void data(MemorySegment json) throws IOException {
        out.put(",\"data\":");
        int length = (int) json.byteSize();
        int plain = 0;
        for (int i = 0; i < length; i++) {
            byte c = json.get(ValueLayout.JAVA_BYTE, i);
            if (c == '\n' || c == '\r') {
                out.raw(json, plain, i - plain);
                plain = i + 1;
            }
        }
        out.raw(json, plain, length - plain);
    }

    private void string(MemorySegment utf8) throws IOException {
        out.put('"');
        int length = (int) utf8.byteSize();
        int plain = 0;
        for (int i = 0; i < length; i++) {
            byte[] escape = ESCAPES[utf8.get(ValueLayout.JAVA_BYTE, i) & 0xFF];
            if (escape != null) {
                out.raw(utf8, plain, i - plain);
                out.put(escape);
                plain = i + 1;
            }
        }
        out.raw(utf8, plain, length - plain);
        out.put('"');
    }
}

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import io.keptlog.client.internal.Answer;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import tools.jackson.databind.JsonNode;

/** The reply to a read or a claim, in the binary form or, from a server before 0.2.0, as JSON with {@code payload=base64}. Immutable. */
final class Reply {
    private static final int MAGIC = 'K' | 'L' << 8 | 'R' << 16 | Records.VERSION << 24;
    private static final int RUN = 1;
    private static final int BLOCK = 2;
    private static final int SUMMARY = 3;
    private static final int SECTION_HEAD_BYTES = 8;
    private static final int RUN_HEAD_BYTES = 28;
    private static final int BLOCK_HEAD_BYTES = RUN_HEAD_BYTES + 12;

    private final JsonNode json;
    private final byte[] body;
    private final List<Section> sections;

    /** A run or a block, without its type and length. */
    private record Section(int type, int from, int to) {}

    private Reply(JsonNode json, byte[] body, List<Section> sections) {
        this.json = json;
        this.body = body;
        this.sections = sections;
    }

    /** The headers of a request for such a reply. */
    static Map<String, String> headers() {
        return Map.of("Accept", Records.TYPE + Codecs.parameter() + ", application/json;q=0.5");
    }

    /** Checks the whole reply, but makes no events yet. */
    static Reply of(Answer answer) throws IOException {
        byte[] body = answer.body();
        List<String> type = answer.header("Content-Type");
        if (type.isEmpty() || !type.get(0).startsWith(Records.TYPE)) {
            return new Reply(answer.json(), body, List.of());
        }
        ByteBuffer numbers = Records.littleEndian(body);
        int end = body.length - Integer.BYTES;
        if (end < Integer.BYTES || Records.checksum(body, 0, end) != numbers.getInt(end)) {
            throw DamagedReply.mismatch("The reply");
        }
        if (numbers.getInt(0) != MAGIC) {
            throw DamagedReply.malformed("it is not version " + Records.VERSION + " of " + Records.TYPE);
        }
        List<Section> sections = new ArrayList<>();
        for (int at = Integer.BYTES; end - at >= SECTION_HEAD_BYTES; ) {
            int kind = numbers.getInt(at);
            int length = numbers.getInt(at + Integer.BYTES);
            int from = at + SECTION_HEAD_BYTES;
            if (length < 0 || length > end - from) {
                break;
            }
            at = from + length;
            if (kind == SUMMARY && at == end) {
                byte[] summary = Arrays.copyOfRange(body, from, at);
                return new Reply(new Answer(answer.status(), Map.of(), summary).json(), body, sections);
            }
            if (!(kind == RUN && length >= RUN_HEAD_BYTES) && !(kind == BLOCK && length >= BLOCK_HEAD_BYTES)) {
                break;
            }
            sections.add(new Section(kind, from, at));
        }
        throw DamagedReply.malformed("its sections are not runs and a summary");
    }

    /** The members besides {@code events}. */
    JsonNode json() {
        return json;
    }

    int lengthBytes() {
        return body.length;
    }

    int eventCount() {
        ByteBuffer numbers = Records.littleEndian(body);
        int count = json.path("events").size();
        for (Section section : sections) {
            count += numbers.getInt(section.from() + Integer.BYTES);
        }
        return count;
    }

    /** Decodes them anew with each call. */
    List<Event> events() throws IOException {
        if (sections.isEmpty()) {
            return Event.allOf(json);
        }
        List<Event> events = new ArrayList<>(Math.max(0, Math.min(eventCount(), body.length / Records.HEADER_BYTES)));
        ByteBuffer in = Records.littleEndian(body);
        var plain = new RecordDecoder(body);
        for (Section section : sections) {
            int partition = in.position(section.from()).getInt();
            int count = in.getInt();
            long offset = in.getLong();
            var run = new RecordDecoder.Run(partition, Instant.ofEpochMilli(in.getLong() / 1_000), in.getInt());
            plain.select(in.position(), section.to());
            RecordDecoder records = section.type() == RUN ? plain : inflated(in, section);
            for (int i = 0; i < count; i++) {
                events.add(records.next(run, offset + i));
            }
            if (section.type() == RUN && records.hasNext()) {
                throw DamagedReply.malformed("a run has more records than it says");
            }
        }
        return Collections.unmodifiableList(events);
    }

    private RecordDecoder inflated(ByteBuffer in, Section section) throws IOException {
        int codec = in.getInt();
        int skipped = in.getInt();
        int originalLength = in.getInt();
        var records = new RecordDecoder(Codecs.inflate(codec, body, in.position(), section.to(), originalLength));
        for (int i = 0; i < skipped; i++) {
            records.skip();
        }
        return records;
    }
}

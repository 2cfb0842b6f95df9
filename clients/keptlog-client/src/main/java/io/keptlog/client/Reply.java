// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import static java.nio.charset.StandardCharsets.US_ASCII;

import io.keptlog.client.internal.Answer;
import java.io.IOException;
import java.net.HttpURLConnection;
import java.nio.ByteBuffer;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import tools.jackson.databind.JsonNode;

/** A claim or one page of a read, in the binary form. */
final class Reply {
    private static final int MAGIC = 'K' | 'L' << 8 | 'R' << 16 | Records.VERSION << 24;
    private static final int RUN = 1;
    private static final int BLOCK = 2;
    private static final int SUMMARY = 3;
    private static final int CURSOR = 4;
    private static final int SECTION_HEAD_BYTES = 8;
    private static final int RUN_HEAD_BYTES = 28;
    private static final int BLOCK_HEAD_BYTES = RUN_HEAD_BYTES + 12;

    private final byte[] body;
    private final List<Section> sections = new ArrayList<>();
    private JsonNode json = Answer.NOTHING;
    private String cursor = "";
    private int lengthBytes;

    /** A run or a block, without its type and length. */
    private record Section(int type, int from, int to) {}

    private Reply(byte[] body) {
        this.body = body;
    }

    /** The headers of a request for such a reply. */
    static Map<String, String> headers() {
        return headers(1);
    }

    /** @param pages how many the reply to a read may have */
    static Map<String, String> headers(int pages) {
        // A power of two, because the server caches only a few parsed media types.
        String more = pages > 1 ? ";pages=" + Integer.highestOneBit(pages) : "";
        return Map.of("Accept", Records.TYPE + Codecs.parameter() + more + ", application/json;q=0.5");
    }

    /** The reply to a claim, which has no content if there was nothing to claim. */
    static Reply of(Answer answer) throws IOException {
        return answer.status() == HttpURLConnection.HTTP_NO_CONTENT
                ? new Reply(answer.body())
                : parts(answer).get(0);
    }

    /** The reply to a read: at least one page. */
    static List<Reply> pagesOf(Answer answer) throws IOException {
        List<Reply> pages = parts(answer);
        if (pages.get(pages.size() - 1).cursor.isEmpty()) {
            throw new IOException("The reply has no cursor. Is this the address of a Keptlog server?");
        }
        return pages;
    }

    /** Checks the whole reply, but makes no events yet. */
    private static List<Reply> parts(Answer answer) throws IOException {
        byte[] body = answer.body();
        List<String> type = answer.header("Content-Type");
        if (type.isEmpty() || !type.get(0).startsWith(Records.TYPE)) {
            throw new IOException(
                    "The reply is not of the type " + Records.TYPE + ". Is this the address of a Keptlog server?");
        }
        ByteBuffer numbers = Records.littleEndian(body);
        int end = body.length - Integer.BYTES;
        if (end <= Integer.BYTES || Records.checksum(body, 0, end) != numbers.getInt(end)) {
            throw DamagedReply.mismatch("The reply");
        }
        if (numbers.getInt(0) != MAGIC) {
            throw DamagedReply.malformed("it is not version " + Records.VERSION + " of " + Records.TYPE);
        }
        List<Reply> parts = new ArrayList<>();
        var part = new Reply(body);
        for (int at = Integer.BYTES; at < end; ) {
            int from = at + SECTION_HEAD_BYTES;
            int length = from > end ? -1 : numbers.getInt(at + Integer.BYTES);
            if (length < 0 || length > end - from) {
                throw DamagedReply.malformed("a section does not fit it");
            }
            int kind = numbers.getInt(at);
            at = from + length;
            part.add(new Section(kind, from, at));
            if (kind == CURSOR || at == end) {
                parts.add(part);
                part = new Reply(body);
            }
        }
        return parts;
    }

    private void add(Section section) throws IOException {
        int length = section.to() - section.from();
        lengthBytes += length;
        if (section.type() == SUMMARY) {
            json = new Answer(200, Map.of(), Arrays.copyOfRange(body, section.from(), section.to())).json();
        } else if (section.type() == CURSOR) {
            cursor = new String(body, section.from(), length, US_ASCII);
        } else if ((section.type() == RUN && length >= RUN_HEAD_BYTES)
                || (section.type() == BLOCK && length >= BLOCK_HEAD_BYTES)) {
            sections.add(section);
        } else {
            throw DamagedReply.malformed("a section has an unknown type, or is too short for it");
        }
    }

    /** The members besides {@code events} and {@code cursor}. */
    JsonNode json() {
        return json;
    }

    String cursor() {
        return cursor;
    }

    int lengthBytes() {
        return lengthBytes;
    }

    int eventCount() {
        ByteBuffer numbers = Records.littleEndian(body);
        int count = 0;
        for (Section section : sections) {
            count += numbers.getInt(section.from() + Integer.BYTES);
        }
        return count;
    }

    /** Decodes them anew with each call. */
    List<Event> events() throws IOException {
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

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.github.luben.zstd.Zstd;
import io.keptlog.Seeds;
import io.keptlog.client.internal.Answer;
import io.keptlog.client.internal.Body;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.StoredCompression;
import io.keptlog.domain.message.BatchBuilder;
import io.keptlog.domain.message.BufferPool;
import io.keptlog.domain.message.EventAttributes;
import io.keptlog.domain.message.HeaderKind;
import io.keptlog.domain.message.MessageBatch;
import io.keptlog.domain.message.RecordReader;
import io.keptlog.domain.message.Slice;
import io.keptlog.domain.message.Slice.RecordRun;
import io.keptlog.domain.message.Slice.StoredBlock;
import io.keptlog.http.codec.EventCodec;
import io.keptlog.http.codec.EventForm;
import io.keptlog.http.codec.EventForm.Split;
import io.keptlog.http.codec.EventWriter;
import io.keptlog.http.codec.RecordsWriter;
import io.keptlog.service.read.EventPage;
import io.keptlog.service.send.EventSink;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.math.BigInteger;
import java.nio.ByteBuffer;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.EnumSet;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.UUID;
import java.util.stream.IntStream;
import net.jpountz.lz4.LZ4Factory;
import org.junit.jupiter.api.Test;
import tools.jackson.databind.JsonNode;

/** The client's and the server's code for the binary form against each other, with JSON as the judge. */
class BinaryFormPropertyTest {
    private static final int CASES = 300;
    private static final byte[] ALPHABET = {0, 1, 2, 3, 4, 5, 6, 8, 44, 127, -128, -1};
    private static final List<String> TEXTS = List.of("", "a", "b", "text/plain", "größe \"1\"\n", "😀");

    private final BufferPool pool = new BufferPool();
    private final EventCodec codec = new EventCodec(2_000_000, pool);

    @Test
    void aSendStoresWhatJsonStoresAndIsRefusedForTheSameCause() {
        Seeds.check(CASES, random -> {
            List<Message> messages = messages(random, true);
            List<PendingMessage> batch = pending(messages);
            String expected = outcome(json(messages), Split.EVENTS);
            assertThat(outcome(bytes(() -> new BatchBody(batch)), Split.RECORDS))
                    .isEqualTo(expected);
        });
    }

    @Test
    void theFallBackSendsWhatTheRecordHolds() {
        Seeds.check(CASES, random -> {
            // Names that repeat change their places, as in every read.
            List<Message> messages = messages(random, false).stream()
                    .filter(message -> message.headers().size() <= 2)
                    .toList();
            assertThat(outcome(bytes(() -> JsonEvents.body(pending(messages))), Split.EVENTS))
                    .isEqualTo(outcome(json(messages), Split.EVENTS));
        });
    }

    @Test
    void aDamagedSendIsRefusedAndAForgedOneIsRefusedOrStoredAsJsonCouldHaveSaidIt() {
        Seeds.check(10 * CASES, random -> {
            byte[] sent = bytes(() -> new BatchBody(pending(messages(random, false))));
            byte[] damaged = spoiled(sent, random);
            if (!Arrays.equals(sent, damaged)) {
                assertThatThrownBy(() -> store(damaged, Split.RECORDS))
                        .isInstanceOf(io.keptlog.domain.KeptlogException.class);
            }
            MessageBatch stored;
            try {
                stored = store(sealed(withRecordChecksums(damaged)), Split.RECORDS);
            } catch (io.keptlog.domain.KeptlogException e) {
                assertThat(e.code())
                        .isIn(ErrorCode.INVALID_FORMAT, ErrorCode.UNSUPPORTED_MEDIA_TYPE, ErrorCode.CHECKSUM_MISMATCH);
                assertThat(e.reason()).doesNotContain("server's memory");
                return;
            }
            if (stored != null) {
                for (var record = new RecordReader(run(stored)); record.next(); ) {
                    assertThat(record.originTimestampMicros()).isEqualTo(7);
                    assertThat(record.headersLength() + record.headersForm()).isZero();
                    assertThat(record.idHigh() | record.idLow()).isNotZero();
                    assertThat(record.key()).isEqualTo(record.attributes().key());
                    assertThat(record.deliverAtMillis())
                            .isEqualTo(record.attributes().deliverAtMillis())
                            .isNotNegative();
                }
            }
        });
    }

    /** The server copies a record that has an id, and encodes one with an idempotency key anew. */
    @Test
    void aFlippedBitInARecordIsNamedAsDamageAlsoIfTheBodysChecksumMatches() {
        Message copied = Message.text("precious").withKey("k");
        for (Message second : List.of(copied, copied.withIdempotencyKey("once"))) {
            byte[] sent = bytes(() -> new BatchBody(pending(List.of(copied, second))));
            int checksumOfSecond = 8 + Records.littleEndian(sent).getInt(8) + Records.CRC;
            for (int at = checksumOfSecond; at < sent.length - Integer.BYTES; at++) {
                byte[] damaged = sent.clone();
                damaged[at] ^= 1;
                assertThatThrownBy(() -> store(sealed(damaged), Split.RECORDS))
                        .isInstanceOfSatisfying(io.keptlog.domain.KeptlogException.class, e -> {
                            assertThat(e.code()).isEqualTo(ErrorCode.CHECKSUM_MISMATCH);
                            assertThat(e.field()).isEqualTo("events[1]");
                        });
            }
        }
    }

    @Test
    void aReadGivesWhatJsonGives() {
        Seeds.check(CASES, random -> {
            EventPage page = page(random);
            try {
                var text = new ByteArrayOutputStream();
                new EventWriter(pool).writeJson(page, true, text);
                JsonNode json = new Answer(200, Map.of(), text.toByteArray()).json();
                List<Event> events =
                        json.path("events").valueStream().map(Event::new).toList();
                Reply binary = reply(binary(page));
                assertThat(described(binary.events())).isEqualTo(described(events));
                assertThat(binary.eventCount()).isEqualTo(events.size());
                assertThat(Gap.allOf(binary.json())).isEqualTo(Gap.allOf(json));
                assertThat(binary.cursor()).isEqualTo(page.cursor());
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        });
    }

    @Test
    void aDamagedReplyGivesNoEventsAndAForgedOneNoOtherError() {
        Seeds.check(5 * CASES, random -> {
            byte[] sent = binary(page(random));
            byte[] damaged = spoiled(sent, random);
            if (!Arrays.equals(sent, damaged)) {
                assertThatThrownBy(() -> reply(damaged)).isInstanceOf(DamagedReply.class);
            }
            try {
                assertThat(reply(sealed(damaged)).events()).doesNotContainNull();
            } catch (IOException refused) {
                assertThat(refused).hasMessageMatching("(?s)The (reply|event) .*");
            }
        });
    }

    @Test
    void theCopyOfADeadLetterTravelsWithFewerAttributesAndItsOwnChecksum() throws IOException {
        var original = new EventAttributes("k".getBytes(UTF_8), "text/plain", List.of());
        var builder = new BatchBuilder(pool, 0);
        builder.attributes(new EventAttributes(
                original.key(), original.contentType(), List.of(new EventAttributes.Header(new byte[3], new byte[4]))));
        builder.begin();
        builder.payload("job".getBytes(UTF_8), 0, 3);
        builder.end(0, 9, 5);
        var copy = new RecordReader(run(builder.build()));
        assertThat(copy.next()).isTrue();
        Event event = new RecordDecoder(copy.recordWith(original).toArray(ValueLayout.JAVA_BYTE))
                .next(new RecordDecoder.Run(0, Instant.EPOCH, 1), 0);
        assertThat(List.of(event.id(), event.key(), event.contentType(), event.text(), event.headers()))
                .containsExactly("9", "k", "text/plain", "job", List.of());
    }

    @Test
    void theJsonOfAMessageWithAnIdempotencyKeyIsThatOfEarlierReleases() {
        Message message = Message.json("{}")
                .withKey("k")
                .withId("12")
                .withDeliverAt(Instant.ofEpochSecond(1, 5))
                .withHeader("a\"", "1")
                .withHeader("a\"", "2")
                .withIdempotencyKey("once");
        assertThat(new String(bytes(() -> JsonEvents.body(pending(List.of(message)))), UTF_8))
                .isEqualTo("""
                        {"events":[{"base64":"e30=","key":{"base64":"aw=="},"content_type":"application/json","id":"12",\
                        "deliver_at":"1970-01-01T00:00:01.000000005Z","other_headers":[{"name":"a\\"","value":{"base64":"MQ=="}},\
                        {"name":"a\\"","value":{"base64":"Mg=="}}]}]}""");
    }

    private static List<Message> messages(Random random, boolean atTheLimits) {
        return IntStream.range(0, random.nextInt(5))
                .mapToObj(i -> message(random, atTheLimits))
                .toList();
    }

    private static Message message(Random random, boolean atTheLimits) {
        var uuid = new UUID(random.nextLong(), random.nextLong());
        List<String> ids = List.of(
                uuid.toString(),
                "A" + uuid.toString().replace("-", "").substring(1),
                "1".repeat(32),
                new BigInteger(128, random).toString());
        Message message = Message.of(noise(random, random.nextInt(20))).withId(ids.get(random.nextInt(ids.size())));
        int extra = atTheLimits && random.nextInt(8) == 0 ? EventAttributes.VALUE_MAX_BYTES - 2 : 0;
        if (random.nextBoolean()) {
            message = message.withKeyBytes(noise(random, extra + random.nextInt(4)));
        }
        if (random.nextBoolean()) {
            message = message.withContentType(text(random));
        }
        if (random.nextInt(3) == 0) {
            message = message.withDeliverAt(Instant.ofEpochSecond(random.nextInt(-2, 3), random.nextInt(3) * 600_000L));
        }
        for (int i = random.nextInt(extra == 0 ? 4 : 20); i > 0; i--) {
            message = message.withHeader(text(random), noise(random, extra + random.nextInt(i == 1 ? 4 : 3)));
        }
        return message;
    }

    private static String text(Random random) {
        return TEXTS.get(random.nextInt(TEXTS.size()));
    }

    private static byte[] noise(Random random, int length) {
        byte[] bytes = new byte[length];
        random.nextBytes(bytes);
        return bytes;
    }

    private static List<PendingMessage> pending(List<Message> messages) {
        return messages.stream().map(message -> new PendingMessage(message, 0)).toList();
    }

    /** An idempotency key keeps a message from becoming a record. */
    private static byte[] json(List<Message> messages) {
        return bytes(() -> JsonEvents.body(pending(messages.stream()
                .map(message -> message.withIdempotencyKey("k"))
                .toList())));
    }

    private interface Bodies {
        Body get() throws IOException;
    }

    private static byte[] bytes(Bodies source) {
        try {
            Body body = source.get();
            var out = new ByteArrayOutputStream();
            body.writeTo(out);
            assertThat((long) out.size()).isEqualTo(body.length());
            return out.toByteArray();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** The stored bytes, or the event that was refused. */
    private String outcome(byte[] body, Split split) {
        try {
            MessageBatch batch = store(body, split);
            return batch == null
                    ? "nothing"
                    : HexFormat.of()
                            .formatHex(batch.bytes(), batch.bodyOffset(), batch.bodyOffset() + batch.bodyLength());
        } catch (io.keptlog.domain.KeptlogException e) {
            assertThat(e.code())
                    .isIn(
                            ErrorCode.TOO_BIG_USER_HEADERS,
                            ErrorCode.INVALID_HEADER_VALUE,
                            ErrorCode.INVALID_KEY_VALUE_LENGTH);
            return e.field().replaceFirst("\\..*", "");
        }
    }

    /** Null for a body without events. */
    private MessageBatch store(byte[] body, Split split) {
        var builder = new BatchBuilder(new BufferPool(), body.length);
        var sink = new EventSink() {
            boolean isRecord;

            @Override
            public boolean nextIsRecord() {
                isRecord = true;
                return true;
            }

            @Override
            public void add(EventAttributes attributes, byte[] payload, int from, int length, long high, long low) {
                if (isRecord) {
                    isRecord = false;
                    builder.addSent(payload, from - Records.HEADER_BYTES, 7);
                    return;
                }
                builder.attributes(attributes);
                builder.begin();
                builder.payload(payload, from, length);
                builder.end(high, low, 7);
            }
        };
        var form = new EventForm(split, EventAttributes.NONE, null, null, null, false, false, false);
        var _ = codec.read(new ByteArrayInputStream(body), body.length, form, sink, bytes -> {});
        return builder.count() == 0 ? null : builder.build();
    }

    private static byte[] spoiled(byte[] bytes, Random random) {
        if (random.nextBoolean()) {
            return Seeds.mutated(bytes, ALPHABET, random);
        }
        byte[] copy = bytes.clone();
        int[] numbers = {0, 1, 44, bytes.length, Integer.MAX_VALUE, Integer.MIN_VALUE, -1, -44, random.nextInt()};
        Records.littleEndian(copy).putInt(random.nextInt(copy.length - 3), numbers[random.nextInt(numbers.length)]);
        return copy;
    }

    /** As far as the lengths can be followed. */
    static byte[] withRecordChecksums(byte[] body) {
        byte[] copy = body.clone();
        ByteBuffer numbers = Records.littleEndian(copy);
        for (int at = 8; at + Records.HEADER_BYTES <= body.length; at += numbers.getInt(at)) {
            int length = numbers.getInt(at);
            if (length < Records.HEADER_BYTES || length > body.length - at) {
                break;
            }
            numbers.putInt(at + Records.CRC, Records.checksum(body, at + Records.ID_LOW, at + length));
        }
        return copy;
    }

    /** With the checksum of the whole made right. */
    static byte[] sealed(byte[] body) {
        int end = body.length - Integer.BYTES;
        return end < 0
                ? body
                : Records.littleEndian(body.clone())
                        .putInt(end, Records.checksum(body, 0, end))
                        .array();
    }

    private static RecordRun run(MessageBatch batch) {
        return new RecordRun(
                MemorySegment.ofArray(batch.bytes()).asSlice(batch.bodyOffset(), batch.bodyLength()),
                0,
                batch.count(),
                0,
                1);
    }

    private static EventPage page(Random random) {
        List<EventPage.Part> parts = new ArrayList<>();
        for (int partition = random.nextInt(3); partition > 0; partition--) {
            RecordRun run = storedRun(random);
            parts.add(new EventPage.Part(
                    partition, new Slice(List.of(run), run.firstOffset(), run.count(), 0, 1, null, () -> {})));
        }
        var gap = new EventPage.PartitionGap(1, 2, random.nextInt(9), "retention");
        return new EventPage(parts, random.nextBoolean() ? List.of() : List.of(gap), "cursor" + random.nextInt());
    }

    /** Perhaps the end of a compressed block. */
    private static RecordRun storedRun(Random random) {
        var builder = new BatchBuilder(new BufferPool(), 0);
        int skipped = random.nextInt(2);
        int count = 1 + random.nextInt(4);
        int start = 0;
        for (int i = 0; i < skipped + count; i++) {
            start = i == skipped ? builder.bodyLength() : start;
            storeOne(builder, random);
        }
        MessageBatch batch = builder.build();
        byte[] all = Arrays.copyOfRange(batch.bytes(), batch.bodyOffset(), batch.bodyOffset() + batch.bodyLength());
        long offset = random.nextLong(1, Long.MAX_VALUE / 2);
        StoredCompression compression = List.of(StoredCompression.values()).get(random.nextInt(3));
        byte[] stored = compression == StoredCompression.ZSTD
                ? Zstd.compress(all)
                : LZ4Factory.safeInstance().fastCompressor().compress(all);
        return new RecordRun(
                MemorySegment.ofArray(all).asSlice(start),
                offset,
                count,
                random.nextLong(1L << 52),
                1,
                compression == StoredCompression.NONE
                        ? null
                        : new StoredBlock(compression, MemorySegment.ofArray(stored), offset - skipped, all.length));
    }

    private static void storeOne(BatchBuilder builder, Random random) {
        Message message = message(random, false);
        builder.attributes(new EventAttributes(
                message.keyBytes(),
                message.contentType(),
                message.headers().stream()
                        .map(header -> new EventAttributes.Header(header.name().getBytes(UTF_8), header.value()))
                        .toList(),
                random.nextInt(2) * random.nextLong(1L << 42)));
        builder.begin();
        if (random.nextInt(6) == 0) {
            byte[] opaque = noise(random, 1 + random.nextInt(30));
            builder.rawHeaders(opaque, 0, opaque.length);
        } else {
            for (int i = random.nextInt(3); i > 0; i--) {
                builder.headerPart(HeaderKind.STRING, new byte[] {(byte) ('a' + random.nextInt(3))}, 0, 1);
                HeaderKind kind = List.of(HeaderKind.values()).get(random.nextInt(HeaderKind.values().length));
                int length = IntStream.of(16, 8, 4, 2, 1)
                        .filter(kind::takes)
                        .findFirst()
                        .orElseThrow();
                builder.headerPart(kind, noise(random, length), 0, length);
            }
        }
        byte[] payload = Arrays.copyOf(message.payload(), random.nextInt(300));
        builder.payload(payload, 0, payload.length);
        builder.end(random.nextLong(), random.nextLong(), 5);
    }

    private byte[] binary(EventPage page) {
        var codecs = EnumSet.allOf(StoredCompression.class);
        var out = new ByteArrayOutputStream();
        try {
            new RecordsWriter(pool).writePages(List.of(page), codecs, out);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        assertThat((long) out.size()).isEqualTo(RecordsWriter.lengthOf(List.of(page), codecs));
        return out.toByteArray();
    }

    private static Reply reply(byte[] body) throws IOException {
        return Reply.of(new Answer(200, Map.of("Content-Type", List.of(Records.TYPE)), body));
    }

    static List<List<Object>> described(List<Event> events) {
        return events.stream()
                .map(event -> Arrays.<Object>asList(
                        event.partition(),
                        event.offset(),
                        event.id(),
                        event.time(),
                        event.deliverAt(),
                        event.deliveryCount(),
                        Arrays.toString(event.keyBytes()),
                        event.contentType(),
                        event.headers(),
                        Arrays.toString(event.payload())))
                .toList();
    }
}

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.codec;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.common.base.Utf8;
import io.keptlog.Seeds;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.message.BatchBuilder;
import io.keptlog.domain.message.BufferPool;
import io.keptlog.domain.message.EventAttributes;
import io.keptlog.http.codec.EventForm.Split;
import io.keptlog.http.edge.ErrorWriter;
import io.keptlog.service.Refusal;
import io.keptlog.service.read.EventPage;
import io.keptlog.service.send.EventSink;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.charset.Charset;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import tools.jackson.core.JacksonException;
import tools.jackson.databind.DeserializationFeature;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;

/** Compares the splitting of bodies with the JDK's strings and with Jackson. */
class EventSplittingPropertyTest {
    private static final int BODY_MAX_BYTES = 1 << 20;
    private static final byte[] JSON_BYTES = "[]{},:\"\\ \n0-e.tu".getBytes(US_ASCII);
    private static final List<String> PIECES =
            List.of("a", "42", " ", "\r", "\n", "\r\n", "ä", "\u010A", "😀", "\"", "\\", "\u0000", "{}");
    private static final List<String> SCALARS = List.of(
            "null",
            "true",
            "0",
            "-7",
            "123456789012345678901234567890",
            "\"\"",
            "\"a,]\"",
            "\"\\\"\\u00e4\\n\"",
            "\"ä😀\"");
    private static final JsonMapper JACKSON = JsonMapper.builder()
            .enable(DeserializationFeature.FAIL_ON_TRAILING_TOKENS)
            .build();

    private final BufferPool pool = new BufferPool();
    private final EventCodec codec = new EventCodec(BODY_MAX_BYTES, pool);

    private record Event(String payload, String key) {}

    private List<Event> split(byte[] body, EventForm form, Random random) {
        var events = new ArrayList<Event>();
        InputStream inPieces = new ByteArrayInputStream(body) {
            @Override
            public synchronized int read(byte[] into, int offset, int length) {
                return super.read(into, offset, Math.min(length, 1 + random.nextInt(1 << random.nextInt(17))));
            }
        };
        EventSink sink = (attributes, payload, from, length, high, low) -> events.add(new Event(
                new String(payload, from, length, UTF_8),
                attributes.key() == null ? null : new String(attributes.key(), UTF_8)));
        codec.read(inPieces, random.nextBoolean() ? body.length : -1, form, sink, bytes -> {});
        return events;
    }

    private static EventForm form(Split split, KeyPointer pointer, boolean atomic) {
        return new EventForm(split, EventAttributes.NONE, pointer, null, null, atomic, true, false);
    }

    private static <T> T oneOf(List<T> all, Random random) {
        return all.get(random.nextInt(all.size()));
    }

    private static String text(Random random) {
        var text = new StringBuilder();
        for (int i = random.nextInt(40); i > 0; i--) {
            text.append(random.nextInt(500) == 0 ? "x".repeat(random.nextInt(70_000)) : oneOf(PIECES, random));
        }
        return text.toString();
    }

    private static String value(Random random, int depth) {
        int kind = depth == 0 ? 0 : random.nextInt(3);
        if (kind == 0) {
            return oneOf(SCALARS, random);
        }
        return IntStream.range(0, random.nextInt(4))
                .mapToObj(i -> (kind == 1 ? "" : "\"" + oneOf(List.of("a", "\\u0061", "0", "b"), random) + "\" :")
                        + value(random, depth - 1))
                .collect(Collectors.joining(
                        oneOf(List.of(",", " ,\n"), random), kind == 1 ? "[" : "{ ", kind == 1 ? "]" : "}"));
    }

    @Test
    void linesAreThoseOfTheTextInEveryEncodingAndHoweverItArrives() {
        Seeds.check(1_000, random -> {
            String any = "a" + text(random);
            // Without a line feed, a CR would make the body one whose lines end in CR alone.
            String text = any.contains("\r") && !any.contains("\n") ? any + "\n" : any;
            Charset charset = oneOf(List.of(UTF_8, StandardCharsets.UTF_16LE, StandardCharsets.UTF_16BE), random);
            byte[] body = (charset.equals(UTF_8) && !text.contains("\0") && random.nextBoolean()
                            ? text
                            : "\uFEFF" + text)
                    .getBytes(charset);
            assertThat(split(body, form(Split.LINES, null, random.nextBoolean()), random).stream()
                            .map(Event::payload)
                            .toList())
                    .isEqualTo(Stream.of(text.split("\r?\n"))
                            .filter(line -> !line.isEmpty())
                            .toList());
        });
    }

    @Test
    void elementsKeepTheirBytesAndHaveTheKeyThatJacksonFinds() {
        Seeds.check(1_000, random -> {
            String pointer = oneOf(List.of("/a", "/0", "/a/0", "/1/a/b"), random);
            List<String> elements = Stream.generate(() -> value(random, 3))
                    .limit(random.nextInt(5))
                    .toList();
            byte[] body = ("[ " + String.join(" ,\r\n", elements) + "\t]\n").getBytes(UTF_8);
            assertThat(split(body, form(Split.ARRAY, null, false), random).stream()
                            .map(Event::payload)
                            .toList())
                    .isEqualTo(elements);
            List<JsonNode> keys = elements.stream()
                    .map(element -> JACKSON.readTree(element).at(pointer))
                    .toList();
            EventForm keyed =
                    form(Split.ARRAY, new KeyPointer(pointer, "key_from"), random.nextBoolean() && elements.size() < 2);
            if (keys.stream().anyMatch(JsonNode::isContainer)) {
                Refusal.expect(ErrorCode.BAD_REQUEST, () -> split(body, keyed, random));
            } else {
                assertThat(split(body, keyed, random).stream().map(Event::key).toList())
                        .isEqualTo(keys.stream()
                                .map(key -> key.isNull() || key.isMissingNode() ? null : key.asString())
                                .toList());
            }
        });
    }

    @Test
    void aChangedArrayIsRefusedExactlyIfJacksonRefusesIt() {
        Seeds.check(3_000, random -> {
            byte[] body = Seeds.mutated(
                    ("[" + value(random, 3) + "," + value(random, 1) + "]").getBytes(UTF_8), JSON_BYTES, random);
            JsonNode expected = parsed(body);
            if (expected.isArray()) {
                assertThat(split(body, form(Split.ARRAY, null, false), random).stream()
                                .map(event -> JACKSON.readTree(event.payload))
                                .toList())
                        .isEqualTo(expected.valueStream().toList());
            } else {
                Refusal.expect(ErrorCode.INVALID_FORMAT, () -> split(body, form(Split.ARRAY, null, false), random));
            }
        });
    }

    private static JsonNode parsed(byte[] body) {
        try {
            return Utf8.isWellFormed(body) ? JACKSON.readTree(new String(body, UTF_8)) : JACKSON.missingNode();
        } catch (JacksonException notJson) {
            return JACKSON.missingNode();
        }
    }

    @Test
    void aWrittenPageIsJsonThatCanBeSentAgainAndAChangedOneNeverCrashes() {
        Seeds.check(1_000, random -> {
            List<Event> events = Stream.generate(() ->
                            new Event(random.nextBoolean() ? text(random) : value(random, 2), oneOf(PIECES, random)))
                    .limit(1 + random.nextInt(3))
                    .toList();
            boolean exact = random.nextBoolean();
            byte[] page = page(events, exact, random);
            assertThat(JACKSON.readTree(page).path("events")).hasSameSizeAs(events);
            List<Event> again = split(page, form(Split.EVENTS, null, false), random);
            assertThat(again.stream().map(Event::key).toList())
                    .isEqualTo(events.stream().map(Event::key).toList());
            for (int i = 0; i < events.size(); i++) {
                String sent = events.get(i).payload;
                if (!again.get(i).payload.equals(sent)) {
                    assertThat(exact).isFalse();
                    assertThat(JACKSON.readTree(again.get(i).payload)).isEqualTo(JACKSON.readTree(sent));
                }
            }
            try {
                assertThat(split(Seeds.mutated(page, JSON_BYTES, random), form(Split.EVENTS, null, false), random))
                        .hasSameSizeAs(events);
            } catch (KeptlogException e) {
                assertThat(ErrorWriter.status(e.code())).isEqualTo(400);
            }
        });
    }

    private byte[] page(List<Event> events, boolean exact, Random random) {
        try (var batch = new BatchBuilder(pool, 0)) {
            for (Event event : events) {
                byte[] payload = event.payload.getBytes(UTF_8);
                var header = new EventAttributes.Header(
                        new byte[] {(byte) random.nextInt()}, new byte[] {(byte) random.nextInt()});
                batch.attributes(new EventAttributes(
                        event.key.getBytes(UTF_8),
                        oneOf(List.of("application/json", "text/plain"), random),
                        List.of(header, header)));
                batch.begin();
                batch.payload(payload, 0, payload.length);
                batch.end(random.nextLong(), random.nextLong(), 0);
            }
            var part = new EventPage.Part(0, StoredMessage.sliceOf(StoredMessage.runOf(batch.build(), 0, 0)));
            var out = new ByteArrayOutputStream();
            new EventWriter(pool).writeJson(new EventPage(List.of(part), List.of(), "c"), exact, out);
            return out.toByteArray();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}

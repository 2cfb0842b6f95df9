// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.codec;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.message.BufferPool;
import io.keptlog.domain.message.RecordReader;
import io.keptlog.http.codec.ProduceCodec.ProduceBody;
import io.keptlog.service.Refusal;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.net.SocketTimeoutException;
import java.time.Instant;
import java.util.Arrays;
import java.util.Base64;
import java.util.Collections;
import java.util.HexFormat;
import java.util.List;
import java.util.Random;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * SendMessages bodies: the message and the member that a refusal names, sizes at and over their limits, and streams that come in pieces, end early
 * or stall. {@link SendMessagesPropertyTest} has what is taken and what is stored of it.
 */
class ProduceJsonTest {
    private static final int BODY_MAX_BYTES = 4_000_000;
    private static final Instant NOW = Instant.parse("2026-11-30T12:00:00.123456789Z");
    private static final String BALANCED = "'partitioning':{'kind':'balanced','value':''}";
    private static final String MESSAGES = "'messages':[{'payload':'YQ=='}]";

    private final ProduceCodec codec = codec(BODY_MAX_BYTES);

    private static ProduceCodec codec(int bodyMaxBytes) {
        return new ProduceCodec(bodyMaxBytes, new BufferPool(), () -> NOW);
    }

    /** JSON that is written with single quotes. */
    private static byte[] json(String text) {
        return text.replace('\'', '"').getBytes(UTF_8);
    }

    private static byte[] batch(String... messages) {
        return json("{" + BALANCED + ",'messages':[" + String.join(",", messages) + "]}");
    }

    private static String base64(byte[] bytes) {
        return Base64.getEncoder().encodeToString(bytes);
    }

    private List<StoredMessage> stored(String... messages) {
        byte[] body = batch(messages);
        try (ProduceBody taken = codec.readJson(new ByteArrayInputStream(body), body.length, bytes -> {})) {
            return StoredMessage.of(taken.batch());
        }
    }

    private static KeptlogException refused(ProduceCodec codec, InputStream body, long declared, ErrorCode code) {
        return Refusal.expect(
                code, () -> codec.readJson(body, declared, bytes -> {}).close());
    }

    private String refused(byte[] body, ErrorCode code, @Nullable String field) {
        KeptlogException e = refused(codec, new ByteArrayInputStream(body), body.length, code);
        assertThat(e.field()).as(e.reason()).isEqualTo(field);
        assertThat(e.reason()).contains(field == null ? "" : field);
        return e.reason();
    }

    private String messageRefused(String message, ErrorCode code, String member) {
        String good = "{'payload':'YQ=='}";
        return refused(batch(good, good, message, good), code, "messages[2]" + member);
    }

    // --- payloads ---

    // Reported elsewhere: strimzi #461.
    @Test
    void payloadsOfEveryLengthRoundTripAlsoAcrossDecoderChunks() {
        for (int length : new int[] {1, 2, 3, 4, 5, 100, 49_151, 49_152, 49_153, 98_304, 98_305, 1_000_000}) {
            byte[] payload = new byte[length];
            new Random(length).nextBytes(payload);
            // Some encoders escape slashes.
            for (String text : List.of(base64(payload), base64(payload).replace("/", "\\/"))) {
                assertThat(stored("{'payload':'" + text + "','extra':'\\n'}")
                                .getFirst()
                                .payloadHex())
                        .isEqualTo(HexFormat.of().formatHex(payload));
            }
        }
    }

    @ParameterizedTest
    @CsvSource({
        "YQ=, padding",
        "YQ===, character 2",
        "Y, left over",
        "YQ==YQ==, character 2",
        "YWJ-, URL-safe",
        "YW_j, URL-safe",
        "YWJj\\n, line break",
        "YW Jj, character 2",
        "hello!, character 5",
        "YR==, surplus bits",
        "YWJ, surplus bits",
        "\u00e9\u00e9, character 0",
        "====, character 0",
        "=, padding"
    })
    void theReasonSaysWhatIsWrongWithTheBase64(String text, String reason) {
        assertThat(messageRefused("{'payload':'" + text + "'}", ErrorCode.INVALID_FORMAT, ".payload"))
                .contains(reason);
    }

    @Test
    void invalidBase64InAnyDecoderChunkIsRefused() {
        String text = base64(new byte[150_000]);
        for (int at : new int[] {0, 65_534, 65_535, 65_536, 131_071, 131_072, 199_998}) {
            for (char c : new char[] {'=', '!', '-'}) {
                String broken = text.substring(0, at) + c + text.substring(at + 1);
                messageRefused("{'payload':'" + broken + "'}", ErrorCode.INVALID_FORMAT, ".payload");
            }
        }
        messageRefused("{'payload':'" + base64(new byte[49_151]) + text + "'}", ErrorCode.INVALID_FORMAT, ".payload");
    }

    @Test
    void messagesCarryTheTimeTheyWereRead() {
        try (ProduceBody taken =
                codec.readJson(new ByteArrayInputStream(batch("{'payload':'YQ=='}")), -1, bytes -> {})) {
            var reader = new RecordReader(StoredMessage.runOf(taken.batch(), 0, 0));
            assertThat(reader.next()).isTrue();
            assertThat(reader.originTimestampMicros()).isEqualTo(NOW.getEpochSecond() * 1_000_000 + 123_456);
        }
    }

    // --- wrong values ---

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            quoteCharacter = '`',
            value = {
                "{'payload':''}|EMPTY_MESSAGE_PAYLOAD|.payload",
                "{}|INVALID_COMMAND|.payload",
                "{'payload':null}|INVALID_COMMAND|.payload",
                "{'payload':1}|INVALID_COMMAND|.payload",
                "{'payload':'YQ==','payload':'YQ=='}|INVALID_COMMAND|.payload",
                "1|INVALID_COMMAND|``",
                "null|INVALID_COMMAND|``",
                "[]|INVALID_COMMAND|``",
                "{'payload':'YQ==','user_headers':{}}|INVALID_COMMAND|.user_headers",
                "{'payload':'YQ==','user_headers':'!'}|INVALID_FORMAT|.user_headers",
                "{'payload':'YQ==','header':{'id':-1}}|INVALID_COMMAND|.header.id",
                "{'payload':'YQ==','id':1.0}|INVALID_COMMAND|.id",
                "{'payload':'YQ==','id':18446744073709551616}|INVALID_COMMAND|.id",
                "{'payload':'YQ==','id':''}|INVALID_COMMAND|.id",
                "{'payload':'YQ==','id':'340282366920938463463374607431768211456'}|INVALID_COMMAND|.id",
                "{'payload':'YQ==','id':{}}|INVALID_COMMAND|.id"
            })
    void aWrongMessageIsNamedWithItsMember(String message, ErrorCode code, String member) {
        messageRefused(message, code, member);
    }

    private static final String PART = "{'kind':'string','value':'aw=='}";

    private void headerRefused(String header, ErrorCode code, String part) {
        String good = "{'key':" + PART + ",'value':" + PART + "}";
        messageRefused(
                "{'payload':'YQ==','user_headers':[" + good + "," + header + "]}", code, ".user_headers[1]" + part);
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "{'kind':'string'}|.value",
                "{'value':'aw=='}|.kind",
                "{'kind':'String','value':'aw=='}|.kind",
                "{'kind':2,'value':'aw=='}|.kind",
                "{'kind':'string','value':''}|.value",
                "{'kind':'string','value':5}|.value",
                "{'kind':'string','value':'k'}|.value",
                "{'kind':'int32','value':'aw=='}|.value",
                "{'kind':'raw','value':'256 BYTES'}|.value"
            })
    void aWrongKeyOrValueOfAUserHeaderIsNamed(String given, String member) {
        String part = given.replace("256 BYTES", base64(new byte[256]));
        headerRefused("{'key':" + part + ",'value':" + PART + "}", ErrorCode.INVALID_HEADER_KEY, ".key" + member);
        headerRefused("{'key':" + PART + ",'value':" + part + "}", ErrorCode.INVALID_HEADER_VALUE, ".value" + member);
    }

    @Test
    void aWrongUserHeaderIsNamed() {
        headerRefused("{'key':" + PART + "}", ErrorCode.INVALID_HEADER_VALUE, ".value");
        headerRefused("{'value':" + PART + "}", ErrorCode.INVALID_HEADER_KEY, ".key");
        headerRefused("7", ErrorCode.INVALID_COMMAND, "");
        headerRefused("{'key':'k','value':" + PART + "}", ErrorCode.INVALID_COMMAND, ".key");
        headerRefused("{'key':{'kind':'raw','kind':'raw'}}", ErrorCode.INVALID_COMMAND, ".key.kind");
    }

    @Test
    void userHeadersUpToAHundredThousandBytesAreTaken() {
        String part = "{'kind':'raw','value':'" + base64(new byte[245]) + "'}";
        String header = "{'key':" + part + ",'value':" + part + "}";
        String fits = String.join(",", Collections.nCopies(200, header));
        assertThat(stored("{'payload':'YQ==','user_headers':[" + fits + "]}")
                        .getFirst()
                        .headersHex())
                .hasSize(200_000);
        messageRefused(
                "{'payload':'YQ==','user_headers':[" + fits + "," + header + "]}",
                ErrorCode.TOO_BIG_USER_HEADERS,
                ".user_headers[200]");
        messageRefused(
                "{'payload':'YQ==','user_headers':'" + base64(new byte[100_001]) + "'}",
                ErrorCode.TOO_BIG_USER_HEADERS,
                ".user_headers");
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            quoteCharacter = '`',
            value = {
                "{'kind':'balanced','value':'AA=='}|INVALID_KEY_VALUE_LENGTH|.value",
                "{'kind':'partition_id','value':'AA=='}|INVALID_KEY_VALUE_LENGTH|.value",
                "{'kind':'partition_id'}|INVALID_KEY_VALUE_LENGTH|.value",
                "{'kind':'messages_key','value':''}|INVALID_KEY_VALUE_LENGTH|.value",
                "{'kind':'messages_key','value':'256 BYTES'}|INVALID_KEY_VALUE_LENGTH|.value",
                "{'kind':'messages_key','value':'!'}|INVALID_FORMAT|.value",
                "{'kind':'other','value':''}|INVALID_COMMAND|.kind",
                "{'value':''}|INVALID_COMMAND|.kind",
                "{'kind':1}|INVALID_COMMAND|.kind",
                "null|INVALID_COMMAND|``",
                "'balanced'|INVALID_COMMAND|``"
            })
    void wrongPartitioningIsNamed(String partitioning, ErrorCode code, String member) {
        String given = partitioning.replace("256 BYTES", base64(new byte[256]));
        refused(json("{" + MESSAGES + ",'partitioning':" + given + "}"), code, "partitioning" + member);
    }

    // --- no SendMessages, no JSON or no Unicode ---

    @Test
    void bodiesThatAreNoSendMessages() {
        refused(json("{" + BALANCED + "," + MESSAGES + ",'ack':1}"), ErrorCode.INVALID_COMMAND, "ack");
        refused(json("{" + MESSAGES + "}"), ErrorCode.INVALID_COMMAND, "partitioning");
        refused(json("{" + BALANCED + "}"), ErrorCode.INVALID_COMMAND, "messages");
        refused(batch(), ErrorCode.INVALID_MESSAGES_COUNT, "messages");
        refused(json("{" + BALANCED + ",'messages':{}}"), ErrorCode.INVALID_COMMAND, "messages");
        refused(json("{" + MESSAGES + "," + MESSAGES + "}"), ErrorCode.INVALID_COMMAND, "messages");
        refused(json("{" + BALANCED + "," + BALANCED + "}"), ErrorCode.INVALID_COMMAND, "partitioning");
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "",
                " ",
                "[]",
                "1",
                "nul",
                "{",
                "{\"",
                "{,}",
                "{\"a\" 1}",
                "\u0000",
                "{'messages':[]}",
                "{\"messages\":[,]}",
                "// x\n{}",
                "\uFEFF{}"
            })
    void bodiesThatAreNotJson(String body) {
        refused(body.getBytes(UTF_8), ErrorCode.INVALID_FORMAT, body.contains("[,]") ? "messages[0]" : null);
    }

    @ParameterizedTest
    @ValueSource(strings = {"x", "{}", "\u0000"})
    void whatFollowsTheBodyIsRefused(String more) {
        String good = new String(batch("{'payload':'YQ=='}"), UTF_8);
        refused((good + more).getBytes(UTF_8), ErrorCode.INVALID_FORMAT, null);
    }

    @Test
    void aBodyCutAnywhereIsRefused() {
        byte[] body = batch("{'id':12,'payload':'YWJj','x':[{'y':'\\u00e9\u00e9'}],'user_headers':[]}");
        for (int length = 0; length < body.length; length++) {
            refused(codec, new ByteArrayInputStream(body, 0, length), length, ErrorCode.INVALID_FORMAT);
        }
    }

    @Test
    void textThatIsNotUnicodeIsRefused() {
        for (String hex : List.of("e9", "c080", "eda080", "f4908080", "f8", "e282", "80")) {
            String latin1 = new String(HexFormat.of().parseHex(hex), ISO_8859_1);
            String body = new String(batch("{'payload':'YQ==','x':'TEXT'}"), UTF_8).replace("TEXT", latin1);
            refused(body.getBytes(ISO_8859_1), ErrorCode.INVALID_FORMAT, "messages[0]");
        }
        for (String text :
                List.of("\\ud800", "\\udc00", "\\ud800\\ud800", "\\ud800x", "\\u12", "\\u12g4", "\\x", "\t")) {
            refused(batch("{'payload':'YQ==','x':'" + text + "'}"), ErrorCode.INVALID_FORMAT, "messages[0]");
        }
    }

    @Test
    void depthAndLongNumbersAreBoundedAndCostNoMemory() {
        String deep = "[".repeat(100_000) + "]".repeat(100_000);
        String digits = "9".repeat(10_000);
        String fits = "[".repeat(29) + "]".repeat(29);
        refused(json(deep), ErrorCode.INVALID_FORMAT, null);
        assertThat(stored("{'payload':'YQ==','x':" + fits + "}")).hasSize(1);
        for (String x : List.of(deep, "{'a':".repeat(100_000), digits, "1." + digits, "[" + fits + "]")) {
            messageRefused("{'payload':'YQ==','x':" + x + "}", ErrorCode.INVALID_FORMAT, "");
        }
        messageRefused("{'payload':'YQ==','id':" + digits + "}", ErrorCode.INVALID_FORMAT, ".id");
        messageRefused("{'payload':'YQ==','id':'" + digits + "'}", ErrorCode.INVALID_COMMAND, ".id");
    }

    // --- sizes and streams ---

    @Test
    @Tag("long")
    void aMillionMessagesIsTheMost() {
        ProduceCodec large = codec(64_000_000);
        String message = "{'payload':'YQ'}";
        byte[] most = batch((message + ",").repeat(999_999) + message);
        try (ProduceBody taken = large.readJson(new ByteArrayInputStream(most), -1, bytes -> {})) {
            assertThat(taken.batch().count()).isEqualTo(1_000_000);
        }
        byte[] more = batch((message + ",").repeat(1_000_000) + message);
        refused(large, new ByteArrayInputStream(more), -1, ErrorCode.TOO_MANY_MESSAGES);
    }

    @Test
    @Tag("long")
    void aPayloadOverSixtyFourMillionBytesIsRefused() {
        byte[] body = batch("{'payload':'" + "AAAA".repeat(21_333_334) + "'}");
        KeptlogException e =
                refused(codec(100_000_000), new ByteArrayInputStream(body), -1, ErrorCode.TOO_BIG_MESSAGE_PAYLOAD);
        assertThat(e.field()).isEqualTo("messages[0].payload");
    }

    /** Hands out the body in small pieces, then ends, or fails. */
    private static InputStream pieces(byte[] body, int size, @Nullable IOException failure) {
        return new InputStream() {
            private final InputStream whole = new ByteArrayInputStream(body);

            @Override
            public int read() {
                throw new UnsupportedOperationException();
            }

            @Override
            public int read(byte[] into, int offset, int length) throws IOException {
                int count = whole.read(into, offset, Math.min(size, length));
                if (count < 0 && failure != null) {
                    throw failure;
                }
                return count;
            }
        };
    }

    @Test
    void theBodyMayComeInAnyPieces() {
        byte[] body = batch(Collections.nCopies(3000, "{'payload':'YWJj'}").toArray(String[]::new));
        for (int size : new int[] {1, 7, 4096, 1_000_000}) {
            for (long declared : new long[] {-1, body.length}) {
                try (ProduceBody taken = codec.readJson(pieces(body, size, null), declared, bytes -> {})) {
                    assertThat(taken.batch().count()).isEqualTo(3000);
                }
            }
        }
    }

    @Test
    void aBodyOverTheMaximumIsRefusedDeclaredOrCounted() {
        byte[] good = batch("{'payload':'YQ=='}");
        byte[] most = Arrays.copyOf(good, BODY_MAX_BYTES);
        Arrays.fill(most, good.length, most.length, (byte) ' ');
        try (ProduceBody taken = codec.readJson(pieces(most, 65_536, null), -1, bytes -> {})) {
            assertThat(taken.batch().count()).isEqualTo(1);
        }
        byte[] more = Arrays.copyOf(most, BODY_MAX_BYTES + 1);
        refused(codec, pieces(more, 65_536, null), -1, ErrorCode.PAYLOAD_TOO_LARGE);
        InputStream unread = pieces(new byte[0], 1, new IOException("must not be read"));
        refused(codec, unread, BODY_MAX_BYTES + 1, ErrorCode.PAYLOAD_TOO_LARGE);
        refused(codec, unread, Long.MAX_VALUE, ErrorCode.PAYLOAD_TOO_LARGE);
    }

    @Test
    void aBodyThatEndsEarlyOrStallsIsRefused() {
        byte[] body = batch("{'payload':'YQ=='}");
        refused(codec, pieces(body, 10, null), body.length + 1, ErrorCode.INVALID_FORMAT);
        refused(codec, pieces(body, 10, new IOException("reset")), -1, ErrorCode.INVALID_FORMAT);
        var stalled = new IOException(new SocketTimeoutException());
        refused(codec, pieces(body, 10, stalled), body.length, ErrorCode.REQUEST_TIMEOUT);
    }

    @Test
    @Tag("long")
    void aRefusedBodyLeavesNothingBehindThatGrows() {
        byte[] body = batch("{'payload':'YQ==','x':" + "[".repeat(1_900_000) + "}");
        long before = 0;
        for (int i = 0; i < 220; i++) {
            refused(body, ErrorCode.INVALID_FORMAT, "messages[0]");
            before = i == 20 ? usedBytes() : before;
        }
        assertThat(usedBytes()).isLessThan(before + (16L << 20));
    }

    private static long usedBytes() {
        System.gc();
        return Runtime.getRuntime().totalMemory() - Runtime.getRuntime().freeMemory();
    }
}

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.github.luben.zstd.ZstdOutputStream;
import com.google.common.primitives.Bytes;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.Reply;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.IntStream;
import java.util.zip.Deflater;
import java.util.zip.DeflaterOutputStream;
import java.util.zip.GZIPInputStream;
import java.util.zip.GZIPOutputStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class CompressedBodiesTest extends EventsFixture {
    private static byte[] compressed(String coding, String text) throws IOException {
        var bytes = new ByteArrayOutputStream();
        try (OutputStream out = switch (coding) {
            case "gzip" -> new GZIPOutputStream(bytes);
            case "deflate" -> new DeflaterOutputStream(bytes);
            case "raw" -> new DeflaterOutputStream(bytes, new Deflater(Deflater.DEFAULT_COMPRESSION, true));
            default -> new ZstdOutputStream(bytes);
        }) {
            out.write(text.getBytes(UTF_8));
        }
        return bytes.toByteArray();
    }

    private Reply sendAs(String coding, String type, byte[] body) {
        return send("", type, body, "Content-Encoding", coding.equals("raw") ? "deflate" : coding);
    }

    @ParameterizedTest
    @ValueSource(strings = {"identity", "UTF-8", "utf8", "none"})
    void aCodingThatChangesNothingIsIgnored(String coding) throws IOException {
        sendAs(coding, "text/plain", "ä".getBytes(UTF_8)).expect(201);
        sendAs(coding + ", gzip", "text/plain", compressed("gzip", "ö")).expect(201);
        assertThat(payloads()).containsExactly("ä", "ö");
    }

    @ParameterizedTest
    @ValueSource(strings = {"gzip", "zstd"})
    void compressedLinesWithoutTheirHeaderAreRefused(String coding) throws IOException {
        byte[] file = compressed(coding, "a\nb");
        assertThat(send("", Client.NDJSON, file).refused(400).text("/reason")).contains("Content-Encoding", coding);
        send("?split=lines", "", file).refused(400);
        send("?split=none", Client.NDJSON, file).expect(201);
        assertThat(payloads()).hasSize(1);
    }

    @ParameterizedTest
    @ValueSource(strings = {"gzip", "deflate", "raw", "zstd"})
    void bothDoorsStoreTheDecodedBody(String coding) throws IOException {
        sendAs(coding, "text/plain", compressed(coding, "a")).expect(201);
        sendAs(coding, Client.NDJSON, compressed(coding, "b\nc")).expect(201);
        Map<String, String> bodies =
                new TreeMap<>(Map.of(Client.JSON, Client.batch(0, "d"), Client.BYTES, "e", Client.NDJSON, "f"));
        for (var body : bodies.entrySet()) {
            root.send(
                            "POST",
                            topic + "/messages",
                            compressed(coding, body.getValue()),
                            "Content-Type",
                            body.getKey(),
                            "Content-Encoding",
                            coding.equals("raw") ? "deflate" : coding)
                    .expect(201);
        }
        assertThat(payloads()).containsExactly("a", "b", "c", "d", "e", "f");
    }

    @ParameterizedTest
    @ValueSource(strings = {"gzip", "deflate", "zstd"})
    void brokenDataIsRefusedAndNothingAfterTheEndIsIgnored(String coding) throws IOException {
        byte[] whole = compressed(coding, "some text");
        for (byte[] broken : List.of(
                Arrays.copyOf(whole, whole.length - 1),
                Arrays.copyOf(whole, 3),
                "not compressed".getBytes(UTF_8),
                Bytes.concat(whole, "more".getBytes(UTF_8)),
                Bytes.concat(whole, Arrays.copyOf(whole, 5)))) {
            assertThat(sendAs(coding, "text/plain", broken).refused(400).text("/reason"))
                    .contains("not valid " + coding);
            sendAs(coding, Client.NDJSON, broken).refused(400);
        }
        assertThat(payloads()).isEmpty();
    }

    @ParameterizedTest
    @ValueSource(strings = {"gzip", "zstd"})
    void joinedFilesAreOneBody(String coding) throws IOException {
        var joined = new ByteArrayOutputStream();
        byte[] empty = compressed(coding, "");
        joined.writeBytes(compressed(coding, "a\n"));
        IntStream.range(0, 30_000).forEach(i -> joined.writeBytes(empty));
        joined.writeBytes(compressed(coding, "b\n"));
        sendAs(coding, Client.NDJSON, joined.toByteArray()).expect(201);
        assertThat(payloads()).containsExactly("a", "b");
    }

    @Test
    void theLimitsApplyToDecodedBytes() throws IOException {
        sendAs("gzip", "text/plain", compressed("gzip", "a".repeat(2_000_000))).expect(201);
        byte[] tooLong = compressed("gzip", "a".repeat(2_000_001));
        sendAs("gzip", "text/plain", tooLong).refused(413);
        sendAs("gzip", Client.NDJSON, tooLong).refused(413);
        root.send("POST", topic + "/messages", tooLong, "Content-Type", Client.BYTES, "Content-Encoding", "gzip")
                .refused(413);
        assertThat(sendAs("br", "text/plain", tooLong).refused(415).header("Accept-Encoding"))
                .isEqualTo("gzip, deflate, zstd");
    }

    @Tag("long")
    @Test
    void compressedLinesHaveALimitToo() throws IOException {
        // 256 MiB and one more; the lines are blank, so that nothing is stored.
        byte[] mebibyte = compressed("zstd", (" ".repeat(1023) + "\n").repeat(1 << 10));
        byte[] body = Bytes.concat(Collections.nCopies(257, mebibyte).toArray(byte[][]::new));
        assertThat(sendAs("zstd", Client.NDJSON, body).refused(413).text("/reason"))
                .contains("keptlog.max-decoded-lines");
    }

    @Test
    void longReadsAreCompressedIfTheReaderWishes() throws IOException {
        send("", Client.NDJSON, "{\"a\": 1}\n".repeat(100)).expect(201);
        Reply zipped =
                root.get(topic + "/events", "Accept-Encoding", "br, gzip;q=0.5").expect(200);
        assertThat(zipped.header("Content-Encoding")).isEqualTo("gzip");
        assertThat(new GZIPInputStream(new ByteArrayInputStream(zipped.body())).readAllBytes())
                .isEqualTo(read("").body());
        assertThat(root.get(topic + "/events", "Accept-Encoding", "*, gzip;q=0").at("/events"))
                .hasSize(100);
    }
}

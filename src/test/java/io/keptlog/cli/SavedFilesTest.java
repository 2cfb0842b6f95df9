// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_16LE;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.http.ServerTest;
import io.keptlog.system.harness.Client;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.charset.Charset;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.zip.GZIPOutputStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.web.server.LocalServerPort;

/** The commands read files as editors, shells and logrotate save them. */
@ServerTest
class SavedFilesTest {
    private static final String MARK = "\uFEFF";
    /** In UTF-16, one byte of the Chinese character is that of a line feed. */
    private static final List<String> LINES = List.of("first line of the log", "gehäim 上 🙂");

    private static final String TEXT = String.join("\n", LINES) + "\n";

    @Autowired
    Client root;

    @LocalServerPort
    int port;

    @TempDir
    Path directory;

    private String stream;
    private String topic;

    @BeforeEach
    void createTopic() {
        stream = Client.freshName("files");
        root.createStream(stream);
        root.createTopic(stream, "t", 1, "replicated");
        topic = Client.topic(stream, "t");
    }

    @ParameterizedTest
    @CsvSource({"UTF-8", "UTF-16LE", "UTF-16BE", "UTF-32LE"})
    void passwordsAndLinesAreReadInTheEncodingOfTheirMark(Charset charset) throws IOException {
        String user = Client.freshName("u");
        Path password = file((MARK + "gehäim-上-1\r\nsecond line\r\n").getBytes(charset));
        assertThat(run("user create " + user + " --new-password-file " + password)
                        .exitCode())
                .isZero();
        root.as(user, "gehäim-上-1").get("/personal-access-tokens").expect(200);
        assertThat(as(user, password)).returns(0, CommandRun::exitCode).returns("", CommandRun::err);

        byte[] log = (MARK + TEXT).getBytes(charset);
        assertThat(produce(file(log) + " " + file(gzip(log))).exitCode()).isZero();
        assertThat(CommandRun.of("produce " + stream + " t" + connection(), gzip(log))
                        .exitCode())
                .isZero();
        assertThat(root.readAll(topic, 0))
                .isEqualTo((TEXT + TEXT + TEXT).lines().toList());
    }

    @Test
    void aTokenFileMayBeUtf16() throws IOException {
        String token = root.post("/personal-access-tokens", "{'name': '%s'}", stream)
                .json()
                .path("token")
                .asString();
        Path file = file((MARK + token + "\r\n").getBytes(UTF_16LE));
        assertThat(CommandRun.of("token delete " + stream + " --token-file " + file + url())
                        .exitCode())
                .isZero();
    }

    @Test
    void aPasswordInAnUnknownEncodingIsRefusedWithTheCause() throws IOException {
        assertThat(as("anna", file("gehäim-1\n".getBytes(ISO_8859_1))).err()).contains("Save it as UTF-8");
        assertThat(as("anna", file("secret-1\n".getBytes(UTF_16LE))).err()).contains("byte order mark");
    }

    @ParameterizedTest
    @CsvSource({"28b52ffd04580a", "fd377a585a000a", "504b03040a00", "89504e470d0a1a0a00", "ff02830a91", "61000a00"})
    void whatIsNotTextIsRefusedBeforeAnyFileIsSent(String hex) throws IOException {
        byte[] bytes = HexFormat.of().parseHex(hex);
        CommandRun run = produce(file(TEXT.getBytes(UTF_8)) + " " + file(bytes));
        assertThat(run.exitCode()).isEqualTo(2);
        assertThat(run.err()).contains("is not text", "--whole", "--raw");
        assertThat(CommandRun.of("produce " + stream + " t" + connection(), bytes)
                        .err())
                .contains("is not text");
        assertThat(root.readAll(topic, 0)).isEmpty();
    }

    @Test
    void aFileThatIsCutOffFails() throws IOException {
        byte[] packed = gzip(TEXT.getBytes(UTF_8));
        byte[] wide = (MARK + TEXT).getBytes(UTF_16LE);
        for (byte[] whole : List.of(packed, wide)) {
            CommandRun run =
                    produce(file(Arrays.copyOf(whole, whole.length - 5)).toString());
            assertThat(run.exitCode()).isEqualTo(1);
            assertThat(run.err()).contains("cut off");
        }
    }

    @Test
    void otherTextStaysByteForByteAndSoDoesEverythingWithRaw() throws IOException {
        assertThat(produce(file("8=FIX\u00019=5\u0001\n".getBytes(UTF_8)).toString())
                        .exitCode())
                .isZero();
        assertThat(produce("--raw " + file((MARK + "a\0b\r\nc").getBytes(UTF_8)))
                        .exitCode())
                .isZero();
        assertThat(root.readAll(topic, 0)).containsExactly("8=FIX\u00019=5\u0001", MARK + "a\0b\r", "c");
        assertThat(produce(file("Grüße\n".getBytes(ISO_8859_1)).toString()).exitCode())
                .isZero();
        assertThat(run("tail " + stream + " t --no-follow -n 1 -o json").out()).contains("\"R3L832U=\"");
    }

    @ParameterizedTest
    @ValueSource(strings = {"", "-H from=windows "})
    void linesFromWindowsLoseTheirCr(String options) throws IOException {
        assertThat(produce(options + file("1039\r\n5%\r9%\r\n1040".getBytes(UTF_8)))
                        .exitCode())
                .isZero();
        assertThat(root.readAll(topic, 0)).containsExactly("1039", "5%\r9%", "1040");
    }

    @ParameterizedTest
    @CsvSource({"csv, text/csv", "lines, text/plain"})
    void textThatIsNotUtf8ClaimsNoCharset(String split, String type) throws IOException {
        produce("--split " + split + " " + file("1;Müller\r\n".getBytes(ISO_8859_1)));
        produce("--split " + split + " " + file("1;Müller\r\n".getBytes(UTF_8)));

        root.get(topic + "/events")
                .has("/events/0/content_type", type)
                .has("/events/1/content_type", type + "; charset=utf-8");
    }

    @Test
    void aFileWithOneBadLineStoresNothing() throws IOException {
        root.post(
                        "/streams/" + stream + "/queues",
                        "{'name': 'tasks', 'tags': {'keptlog-task-payload': 'json-object'}}")
                .expect(200, 201);
        String good = "{\"id\": 1}\n".repeat(3_000);
        String huge = "x".repeat(2_100_000);
        for (String[] optionsAndLine : new String[][] {
            {"t --key-from /id", "{\"name\": 1}"},
            {"t --split csv", "1,\"open"},
            {"t --split lines", huge},
            {"t", huge},
            {"t -H a=b", "\n"},
            {"tasks --task mail", "{\"id\": NaN}"}
        }) {
            String options = optionsAndLine[0];
            Path bad = file(
                    ((options.contains("csv") ? "1,2\n".repeat(3_000) : good) + optionsAndLine[1]).getBytes(UTF_8));

            CommandRun run = run("produce " + stream + " " + options + " " + file(good.getBytes(UTF_8)) + " " + bad);

            assertThat(run.exitCode()).as(options).isOne();
            assertThat(run.err()).as(options).contains("3001", bad.toString(), "Stored: 0.");
        }
        root.get(topic).has("/messages_count", 0);
        root.get(Client.topic(stream, "tasks")).has("/messages_count", 0);
        assertThat(produce("--task mail " + file("any text".getBytes(UTF_8))).exitCode())
                .isZero();
    }

    @Test
    void aWholeFileComesBackAsItWas() throws IOException {
        String content = MARK + "a\0\nb";
        assertThat(produce("--whole " + file(content.getBytes(UTF_8))).exitCode())
                .isZero();
        assertThat(run("consume " + stream + " t --consumer c -o raw").out()).isEqualTo(content);
    }

    private static byte[] gzip(byte[] bytes) throws IOException {
        var packed = new ByteArrayOutputStream();
        try (var out = new GZIPOutputStream(packed)) {
            out.write(bytes);
        }
        return packed.toByteArray();
    }

    private Path file(byte[] content) throws IOException {
        return Files.write(Files.createTempFile(directory, "file", null), content);
    }

    private CommandRun as(String user, Path password) {
        return CommandRun.of("token list -o json --username " + user + " --password-file " + password + url());
    }

    private CommandRun produce(String arguments) throws IOException {
        return run("produce " + stream + " t " + arguments);
    }

    private CommandRun run(String command) throws IOException {
        return CommandRun.of(command + connection());
    }

    private String connection() throws IOException {
        return " --username " + Client.USERNAME + " --password-file " + file(Client.PASSWORD.getBytes(UTF_8)) + url();
    }

    private String url() {
        return " --url http://127.0.0.1:" + port;
    }
}

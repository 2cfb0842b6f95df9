// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.sun.net.httpserver.HttpServer;
import io.keptlog.cli.terminal.Output;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Text that other users have chosen must neither control the reader's terminal nor pass for a line of the command. */
class EscapedOutputTest {
    /** Has ESC, the one-character form of "ESC [", a carriage return and a line feed. */
    private static final String TEXT = "a\033[2J\u009b\r\nState: forged";

    private static final String CONTROL_CHARACTER = "[\\p{Cc}&&[^\\n]]";

    private HttpServer server;
    private Path token;
    private volatile int status = 200;
    private volatile String reply = "";

    @BeforeEach
    void startAServerWithOneReply(@TempDir Path directory) throws IOException {
        token = Files.writeString(directory.resolve("token"), "token");
        server = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
        server.createContext("/", call -> {
            try (call) {
                call.getRequestBody().readAllBytes();
                call.getResponseHeaders().set("Content-Type", "application/json");
                call.sendResponseHeaders(status, 0);
                call.getResponseBody().write(reply.getBytes(UTF_8));
            }
        });
        server.start();
    }

    @AfterEach
    void stop() {
        server.stop(0);
    }

    /** In the reply, # stands for {@link #TEXT}. */
    private CommandRun run(String command, String json) {
        reply = json.replace('\'', '"').replace("#", Output.JSON.writeValueAsString(TEXT));
        return CommandRun.of(
                command.replace("FILE", token.toString()) + " --url http://127.0.0.1:"
                        + server.getAddress().getPort() + " --token-file " + token,
                "streams: {}".getBytes(UTF_8));
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '"', textBlock = """
                    schedule get s t n | {'name': 'n', 'cron': #, 'zone': 'UTC', 'payload': #, 'problem': #, 'paused': false}
                    schedule list s t  | [{'name': 'n', 'every': '1s', 'problem': #, 'paused': false}]
                    inbox list s t     | [{'name': 'n', 'last_refusal': {'at': 0, 'reason': #}}]
                    token explain FILE | {'accepted': false, 'reason': #, 'claims': {#: [#]}}
                    apply -            | {'warnings': [#], 'changes': [{'action': 'update', 'kind': 'stream', 'name': 's', 'details': [#]}]}
                    """)
    void aValueStaysInItsLine(String command, String json) {
        CommandRun run = run(command, json);
        assertThat(run.out()).as(run.err()).contains("a\\x1b[2J\\xc2\\x9b\\x0d\\x0aState: forged");
        assertThat(run.out() + run.err()).doesNotContain("\nState: forged").doesNotContainPattern(CONTROL_CHARACTER);
    }

    @Test
    void errorsOfTheServerAndOfTheArgumentsAreEscaped() {
        status = 400;
        for (String command : new String[] {"stream list", "stream list \033[2J", "\033[2J"}) {
            assertThat(run(command, "{'code': 'invalid', 'reason': #}").err())
                    .contains("\\x1b[2J")
                    .doesNotContain("\nState: forged")
                    .doesNotContainPattern(CONTROL_CHARACTER);
        }
    }

    @Test
    void jsonHasTheSameValuesWithoutControlCharacters() {
        String one = run("schedule get s t n -o json", "{'name': 'n', 'payload': #, 'paused': false}")
                .out();
        String list = run("schedule list s t -o json", "[{'payload': #}]").out();
        status = 400;
        String error =
                run("stream list -o json", "{'code': 'invalid', 'reason': #}").err();

        assertThat(one + list + error).doesNotContainPattern(CONTROL_CHARACTER);
        assertThat(Output.JSON.readTree(one).path("payload").asString()).isEqualTo(TEXT);
        assertThat(Output.JSON.readTree(list).at("/0/payload").asString()).isEqualTo(TEXT);
        assertThat(Output.JSON.readTree(error).path("reason").asString()).isEqualTo(TEXT);
    }
}

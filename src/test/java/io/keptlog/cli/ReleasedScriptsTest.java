// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.cli.terminal.Output;
import io.keptlog.http.ServerTest;
import io.keptlog.system.harness.Client;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.web.server.LocalServerPort;

/** Commands as scripts write them. {@link ReleasedCommandsTest} compares the names of all options. */
@ServerTest
class ReleasedScriptsTest {
    @Autowired
    Client root;

    @LocalServerPort
    int port;

    private final String stream = Client.freshName("scripts");
    private Path password;

    @BeforeEach
    void createStream(@TempDir Path directory) throws IOException {
        root.createStream(stream);
        password = Files.writeString(directory.resolve("password"), Client.PASSWORD);
    }

    @ParameterizedTest
    @CsvSource({
        "--durability persisted --option durability=replicated, durability, persisted, is ignored",
        "--option consumer_offset_durability=replicated --offset-durability Persisted, consumer_offset_durability, persisted, is ignored"
    })
    void topicCreateTakesItsOptionsWithAWarning(String arguments, String option, String value, String warning) {
        CommandRun run = run("topic create " + stream + " t " + arguments);
        assertThat(run.exitCode()).isZero();
        assertThat(run.err()).contains(warning);
        assertThat(root.get(Client.topic(stream, "t"))
                        .json()
                        .at("/options/" + option + "/value")
                        .asString())
                .isEqualTo(value);
    }

    /** A script may treat anything on standard error as a failure. */
    @Test
    void ordinaryCommandsGetNoWarningFromTheServer() {
        for (String command : new String[] {
            "topic create @ t --partitions 2 --durability persisted --option message_expiry=1h",
            "produce @ t --partition 1 " + password,
            "produce @ t --key k -H a=b --persisted " + password,
            "tail @ t --no-follow --persisted",
            "consume @ t --consumer c",
            "offset set @ t 0 --consumer c --partition 1",
            "offset delete @ t --consumer c",
            "topic update @ t --option message_expiry=2h --reset max_topic_size",
            "topic flush @ t",
            "explain @ t",
            "stream delete @ --yes"
        }) {
            assertThat(run(command.replaceFirst("@", stream)))
                    .as(command)
                    .returns("", CommandRun::err)
                    .returns(0, CommandRun::exitCode);
        }
    }

    @Test
    void showPrintsJsonForAProgramUnlessItAsksForText() {
        root.createTopic(stream, "t", 2, "replicated");
        assertThat(Output.JSON.readTree(run("stream show " + stream).out()).path("topics"))
                .hasSize(1);
        assertThat(Output.JSON
                        .readTree(run("topic show " + stream + " t").out())
                        .path("partitions"))
                .hasSize(2);
        assertThat(run("topic show " + stream + " t -o text").out()).startsWith("Topic t");
        assertThat(run("stream show " + stream + " -o text").out()).startsWith("Stream " + stream);
    }

    @Test
    void aTokenFileWinsOverAPasswordFile() throws IOException {
        String token = root.post("/personal-access-tokens", "{'name': '%s'}", stream)
                .json()
                .path("token")
                .asString();
        Files.writeString(password, "wrong-password");
        CommandRun run = run("token delete " + stream + " --token-file "
                + Files.writeString(password.resolveSibling("token"), token));
        assertThat(run.exitCode()).isZero();
        assertThat(run.err()).contains("--password-file is ignored");
    }

    @Test
    void healthTakesTheUrlOfAnyCheck() {
        for (String path : new String[] {"", "/ping", "/ping?from=probe", "/actuator/health/liveness"}) {
            assertThat(CommandRun.of("health --timeout-millis 60000 --url " + url() + path)
                            .exitCode())
                    .as(path)
                    .isZero();
        }
        assertThat(CommandRun.of("health --timeout-millis 60000 --url " + url() + "/absent")
                        .exitCode())
                .isEqualTo(1);
    }

    @Test
    void anArgumentThatBeginsWithAnAtSignIsUsedAsItIsWritten() {
        root.createTopic(stream, "t", 1, "replicated");
        assertThat(run("schedule set " + stream + " t report --paused --cron @yearly --payload @" + password)
                        .exitCode())
                .isZero();
        root.get(Client.topic(stream, "t") + "/schedules/report").has("/payload", "@" + password);
        assertThat(run("stream list @" + password).err()).contains("Unexpected argument '@" + password);
    }

    private CommandRun run(String command) {
        return CommandRun.of(
                command + " --username " + Client.USERNAME + " --password-file " + password + " --url " + url());
    }

    private String url() {
        return "http://127.0.0.1:" + port;
    }
}

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.http.ServerTest;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.Reply;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.web.server.LocalServerPort;

@ServerTest
class ArgumentFilesTest {
    private static final String WARNING = "Warning: the value of --payload is used as it is written";

    @Autowired
    private Client root;

    @LocalServerPort
    private int port;

    @TempDir
    private Path directory;

    private CommandUser user;
    private String topic;
    private String set;
    private Path body;

    @BeforeEach
    void aTopicAndAFile() throws IOException {
        user = CommandUser.of(root, port, directory);
        topic = root.newTopic(1);
        set = "schedule set " + CommandUser.names(topic) + " report --paused --cron @yearly ";
        body = Files.writeString(directory.resolve("body.json"), "{\"a\":1}");
    }

    private Reply schedule() {
        return root.get(topic + "/schedules/report");
    }

    @Test
    void aValueIsNeverReadFromAFile() throws IOException {
        Path option = Files.writeString(directory.resolve("option"), "--payload");
        Path both = Files.writeString(directory.resolve("both"), "--payload @" + body);
        for (String arguments :
                List.of("--payload @" + body, "--payload=@" + body, "@" + option + " @" + body, "@" + both)) {
            CommandRun run = user.run(set + arguments);
            schedule().has("/payload", "@" + body);
            assertThat(run.err()).as(arguments).containsOnlyOnce(WARNING);
            root.delete(topic + "/schedules/report").expect(204);
        }
        assertThat(user.run("stream list -o @" + body).err()).contains("the value of -o", "but was '@" + body);
    }

    @Test
    void aValueThatNamesNoFileGetsNoWarning() {
        for (String value : List.of("@anna", "@@anna", "@", "@" + directory)) {
            assertThat(user.run(set + "--payload " + value).err()).isEmpty();
            schedule().has("/payload", value);
        }
    }

    @Test
    void aFileThatStandsAloneHasArguments() throws IOException {
        Path inner = directory.resolve("inner");
        Files.writeString(inner, "--key\t'two words' # a comment\r\n@" + inner);
        Path outer = Files.writeString(directory.resolve("outer"), "--payload \"a\\nb\"\n@" + inner);
        assertThat(user.run(set + "--header a=b @" + outer).err()).isEmpty();
        schedule().has("/payload", "a\nb").has("/key", "two words");

        Path whole = Files.writeString(
                directory.resolve("whole"), "schedule delete " + CommandUser.names(topic) + " report");
        assertThat(user.run("@" + whole).exitCode()).isZero();
        for (String name : List.of("@missing", "@@missing")) {
            assertThat(user.run("stream list " + name).err()).contains("Unexpected argument '@missing'");
        }
    }

    @Test
    void aDirectoryIsRefusedInOneLine() {
        CommandRun run = user.run("stream list @" + directory);
        assertThat(run.exitCode()).isEqualTo(2);
        assertThat(run.err()).contains(directory.toString()).hasLineCount(1);
    }
}

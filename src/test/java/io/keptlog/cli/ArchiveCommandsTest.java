// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.domain.Durability;
import io.keptlog.storage.StoreNode;
import io.keptlog.storage.file.FileLayer;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Random;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import tools.jackson.databind.json.JsonMapper;

/** The commands that work on an archive, with input as people write it. */
class ArchiveCommandsTest {
    @TempDir
    Path directory;

    private static CommandRun run(int exitCode, String command) {
        CommandRun run = CommandRun.of(command);
        assertThat(run.exitCode()).as(run.out() + run.err()).isEqualTo(exitCode);
        return run;
    }

    @Test
    void aBackupIsListedVerifiedAndRestored() throws IOException {
        Path data = directory.resolve("data");
        String url = "file://" + directory.resolve("nas");
        String backup = "backup --to " + url + " --data-dir " + data;
        String restore = "restore --from " + url + " --data-dir " + directory.resolve("restored");
        int messages;
        try (var node = new StoreNode(FileLayer.system(), data)) {
            messages = StoreNode.append(node.create(Durability.REPLICATED, new Random(1)), 5, new Random(2))
                    .size();
            assertThat(run(2, backup).err()).contains("not an archive");
            assertThat(run(2, "archive init file://" + data).err()).contains("not empty");
            run(0, "archive init " + url);
            assertThat(run(0, "archive init " + url + "/").out()).contains("already");
            assertThat(run(2, restore).err()).contains("no commit yet");
            assertThat(run(0, backup).err()).contains("same device");
        }
        String time = JsonMapper.shared()
                .readTree(run(0, "archive list -o json " + url).out())
                .at("/moments/0/time")
                .asString();
        assertThat(run(0, "archive verify " + url).out()).contains("No damage found.");
        assertThat(run(2, restore + " --until 2001-01-01T00:00+01:00").err()).contains("no moment at or before");
        assertThat(run(2, restore + " --until 2001-01-01T00:00").err()).contains("with a zone");
        assertThat(run(2, restore + " --commit 7").err()).contains("no commit 7, only 1 to 1");
        assertThat(run(2, restore + " --commit 1 --until " + time).err()).contains("cannot be combined");
        assertThat(run(2, restore + " --topic s nothing").err()).contains("topic does not exist");
        assertThat(run(2, restore + " --topic s t0 --take-over").err()).contains("cannot be combined");
        assertThat(run(0, restore + " --topic s t0 --until " + time).out())
                .contains("commit 1, the moment " + time, "Restored " + messages + " messages");
        run(0, "verify --data-dir " + directory.resolve("restored"));
        assertThat(run(2, restore).err()).contains("is not empty");

        try (Stream<Path> objects = Files.list(directory.resolve("nas/data"))) {
            Files.delete(objects.findFirst().orElseThrow());
        }
        assertThat(run(1, "archive verify " + url).out()).contains("is missing", "needs --accept-loss");
        assertThat(run(1, restore + "2").err()).contains("--accept-loss");
        assertThat(JsonMapper.shared()
                        .readTree(run(0, restore + "2 --accept-loss -o json").out())
                        .path("lost_messages")
                        .asInt())
                .isEqualTo(messages);
    }

    @ParameterizedTest
    @CsvSource({
        "--follow --take-over, when you stop the standby",
        "--follow --until 2001-01-01T00:00:00Z, when you stop the standby",
        "--follow --accept-loss, when you stop the standby",
        "--follow --metrics 9464, such as 127.0.0.1:9464",
        "--follow --metrics 127.0.0.1:99999, Cannot serve the metrics",
        "--metrics 127.0.0.1:9464, needs --follow"
    })
    void aStandbyThatCannotWorkSaysWhy(String options, String reason) {
        String url = "file://" + directory.resolve("nas");
        run(0, "archive init " + url);
        assertThat(run(2, "restore --from " + url + " --data-dir " + directory.resolve("standby") + " " + options)
                        .err())
                .contains(reason);
    }

    @ParameterizedTest
    @CsvSource({
        "/mnt/nas, must look like",
        "file://mnt/nas, three slashes",
        "s3://key:hidden@bucket/prefix, Credentials go into",
        "s3://key:hid/hidden@bucket/prefix, Credentials go into",
        "s3://bucket?secret=hidden, may have the options",
        "s3://bucket?endpoint=127.0.0.1:9000, must have an endpoint such as",
        "s3://bucket/a/../b, must not have . or .."
    })
    void aUrlThatIsWrongIsRefusedWithoutRepeatingIt(String url, String reason) {
        assertThat(run(2, "archive list " + url).err()).contains(reason).doesNotContain("hidden");
    }
}

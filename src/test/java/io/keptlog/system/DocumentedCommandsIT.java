// SPDX-License-Identifier: Apache-2.0
package io.keptlog.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.PastedCommands;
import io.keptlog.system.harness.ServerProcess;
import io.keptlog.system.harness.Shell;
import io.keptlog.system.harness.Tarball;
import io.keptlog.system.harness.UnpackedJar;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import java.util.zip.ZipFile;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * What the documents tell people to type, typed as it is. None of it may fail, what a document shows as output must come, and no errors but the
 * shown ones.
 */
@Tag("long")
class DocumentedCommandsIT {

    @TempDir
    static Path directory;

    private static ServerProcess server;

    @BeforeAll
    static void aServerAndWhatAClonesDirectoryHas() throws Exception {
        server = ServerProcess.start(directory.resolve("data"), "--keptlog.live.heartbeat=1s");
        for (String name : List.of("README.md", "docs")) {
            Files.createSymbolicLink(directory.resolve(name), Path.of(name).toAbsolutePath());
        }
        // The clone's own launcher would train another cache. ClientCacheIT tests that one.
        Files.createSymbolicLink(directory.resolve("bin"), Tarball.launcher().getParent());
        Files.createSymbolicLink(
                Files.createDirectories(directory.resolve("target")).resolve("keptlog.jar"), ServerProcess.jar());
    }

    @AfterAll
    static void stop() {
        server.close();
    }

    private static String seen(String document) throws Exception {
        Shell.Outcome outcome = PastedCommands.run(Path.of(document), directory, server);
        System.out.println(outcome.output());
        assertThat(outcome.exitCode()).as(outcome.output()).isZero();
        assertThat(PastedCommands.requireShown(Path.of(document), outcome.output()))
                .doesNotContain("\"reason\":")
                .doesNotContain("commandnotfound");
        return outcome.output();
    }

    @Test
    void theCommandLineSendsReadsAndExplains() throws Exception {
        long lines = Files.readString(Path.of("README.md")).lines().count()
                + Files.readString(Path.of("docs/reference/command-line.md"))
                        .lines()
                        .count();
        assertThat(seen("docs/reference/command-line.md"))
                .contains("durability persisted, consumer_offset_durability persisted.")
                .contains(
                        "3 messages stored in garden/weather partition 0, offsets 0 to 2: persisted, in stable storage")
                .contains(lines + " messages stored in garden/weather partition 0, offsets 3 to " + (lines + 2))
                .containsPattern("(?m)^rain\nsun\nwind\n(.*\n){5}rain\nsun\n\\{\"partition_id\":0,\"offset\":2,")
                .containsPattern("power loss +kept +0 ")
                .endsWith("Deleted stream garden.\n");
    }

    @Test
    void theApiDoesWhatItsExamplesSay() throws Exception {
        String seen = seen("docs/reference/api.md");
        assertThat(seen)
                .contains("{\"token\": (shown once)")
                .contains("\"stored_in\":\"stable_storage\"")
                .contains("\"stored_lines\":3")
                .contains("21.7\n21.8\n21.9\n")
                .contains("\"stored_offset\":2")
                .contains("Anna takes the lock: 201\nBen is too late: 412\nAnna releases it: 201\nBen takes it: 201\n")
                .contains("Took 60 of 100 litres.\n")
                .contains("The tank has only 40 litres.\n")
                .contains("\"failure\":\"power_loss\"")
                .contains("\"persisted_end_offset\"");
        // Sent twice, stored once: both receipts name the same offsets.
        assertThat(Pattern.compile("\"base_offset\":(\\d+),\"end_offset\":\\d+[^\n]*\"stored_lines\":2")
                        .matcher(seen)
                        .results()
                        .map(receipt -> receipt.group(1))
                        .toList())
                .hasSize(2)
                .containsOnly("2");
    }

    @Test
    void aWorkerOfThreeLinesGetsItsJobs() throws Exception {
        assertThat(seen("docs/claims.md")).containsOnlyOnce("billing order 2");
    }

    @Test
    void aCommandFinishesOneJobAndRejectsAnother() throws Exception {
        assertThat(seen("docs/work.md")).containsOnlyOnce("anna@example.org");
    }

    @Test
    void manySendsOfANameGiveOneRun() throws Exception {
        assertThat(seen("docs/unique-jobs.md")).contains("[{\"version\":3}]", "{\"count\":1}");
    }

    @Test
    void aLastJobComesAfterItsBatchAndReadsItsResults() throws Exception {
        assertThat(seen("docs/batches.md")).contains("[\"Dear\",\"Anna\"]");
    }

    @Test
    void aDeadLetterIsFoundAndRunsAgain() throws Exception {
        assertThat(seen("docs/failed-jobs.md")).contains("1 rejected", "1 done");
    }

    @Test
    void aJobIsFoundByItsIdAnotherReturnsAResultAndAThirdIsCancelled() throws Exception {
        assertThat(seen("docs/job-status.md"))
                .contains("acknowledged it at", "Its result is: \"PHOTO 2\"", "It was skipped or cancelled");
    }

    @Test
    void oneScheduledJobIsCancelledAndAnotherRunsEarly() throws Exception {
        assertThat(seen("docs/later.md")).doesNotContain("order-7");
    }

    @Test
    void aWorkerGetsTheSendersTraceContext() throws Exception {
        seen("docs/tracing.md");
    }

    @Test
    void aDefinitionsFileIsApplied() throws Exception {
        assertThat(seen("docs/definitions.md")).contains("Would make 1 change.");
    }

    @Test
    void aRepeatedWebhookIsStoredOnce() throws Exception {
        seen("docs/webhooks.md");
        assertThat(server.client().readAll(Client.topic("hooks", "payments"), 0))
                .hasSize(1);
    }

    @Test
    void aTopicMovesToAnotherPromiseAndAProxysClientFindsItsWay() throws Exception {
        assertThat(seen("docs/migration.md"))
                .contains("\"stored_lines\":2")
                .contains("\"durability\":\"persisted\"")
                .containsPattern("\"count\": ?2");
    }

    @Test
    void eventsAreSentRetriedAndRead() throws Exception {
        assertThat(seen("docs/events.md")).contains("try 2: 200");
    }

    /** What ends only when somebody ends it is read up to its first event, and must still be running then. */
    @Test
    void readingLiveShowsWhatIsThereAndWhatComes() throws Exception {
        String commands = PastedCommands.of(Path.of("docs/live.md"));
        assertThat(commands).contains("\ncurl -sS --fail-with-body -N ");
        String limited = "limited() { exec 3< <(exec timeout 120 \"$@\"); sed -u /hello/q <&3; kill $!; }\n"
                + commands.replace("\ncurl -sS --fail-with-body -N ", "\nlimited curl -sS --fail-with-body -N ");
        Shell.Outcome outcome = PastedCommands.run("docs/live.md", limited, directory, server);
        assertThat(outcome.exitCode()).as(outcome.output()).isZero();
        assertThat(PastedCommands.requireShown(Path.of("docs/live.md"), outcome.output()))
                .contains("\"cursor\":")
                .doesNotContain("\"reason\":");
    }

    /** Shorter than people measure. */
    @Test
    void aServerIsMeasuredAndTwoMeasurementsAreCompared() throws Exception {
        String document = Files.readString(Path.of("docs/reference/server.md"));
        Matcher block = Pattern.compile("## Measuring.*?```bash\n(.*?)```", Pattern.DOTALL)
                .matcher(document);
        assertThat(block.find()).isTrue();
        String commands = block.group(1)
                .replaceAll(" --duration \\S+", "")
                .replace("bench --", "bench --url http://127.0.0.1:3000 --warm-up 0 --duration 1 --");
        Shell.Outcome outcome =
                PastedCommands.run("docs/reference/server.md", UnpackedJar.inScript(commands), directory, server);
        assertThat(outcome.exitCode()).as(outcome.output()).isZero();
        assertThat(outcome.output()).contains("end-to-end").contains("persisted");
        assertThat(directory.resolve("after.json")).isNotEmptyFile();
    }

    @Test
    void aSnapshotForAReportIsAFile() throws Exception {
        String command = PastedCommands.single(Path.of("docs/troubleshooting.md")).stream()
                .filter(line -> line.contains("/snapshot"))
                .findFirst()
                .orElseThrow();
        Shell.Outcome outcome = PastedCommands.run("docs/troubleshooting.md", command, directory, server);
        assertThat(outcome.exitCode()).as(outcome.output()).isZero();
        try (Stream<Path> files = Files.list(directory)) {
            Path zip = files.filter(file -> file.toString().endsWith(".zip"))
                    .findFirst()
                    .orElseThrow();
            try (ZipFile opened = new ZipFile(zip.toFile())) {
                assertThat(opened.size()).isPositive();
            }
        }
    }

    @Test
    void theToursCommandsSendShowAndExplain() throws Exception {
        server.client().createStream("shop");
        for (String topic : List.of("lines", "orders")) {
            server.client().createTopic("shop", topic, 1, "persisted");
        }
        Files.writeString(directory.resolve("access.log"), "GET /\nGET /about\n");
        List<String> commands = PastedCommands.single(Path.of("docs/start.md")).stream()
                .filter(command -> command.contains("bin/keptlog"))
                .toList();
        assertThat(commands).hasSize(3);
        // The first two never end by themselves. The last line fails if the producer has ended.
        String script =
                """
                timeout 120 bash -c '%s' > producer.log 2>&1 &
                exec 3< <(exec timeout 120 %s)
                grep -m 1 'GET /about' <&3
                kill $!
                %s
                kill %%1
                """
                        .formatted(commands.toArray());

        Shell.Outcome outcome = PastedCommands.run("docs/start.md", script, directory, server);

        assertThat(outcome.exitCode()).as(outcome.output()).isZero();
        assertThat(outcome.output()).contains("GET /about").containsPattern("power loss +kept +0 ");
    }
}

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.http.ServerTest;
import io.keptlog.service.retention.RetentionService;
import io.keptlog.system.harness.Client;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.web.server.LocalServerPort;

@ServerTest
class ReadingCommandsTest {
    @Autowired
    Client root;

    private CommandUser user;
    private String topic;

    @BeforeEach
    void createTopic(@LocalServerPort int port, @TempDir Path directory) throws IOException {
        user = CommandUser.of(root, port, directory);
        topic = root.newTopic(3, "durability", "persisted");
    }

    @Test
    void aConsumerIsRewoundSkippedForwardAndReset() {
        root.produce(topic, 0, "a", "b", "c");
        root.produce(topic, 1, "d");
        assertThat(run(0, "offset show TOPIC --consumer c -o json")).containsExactly("[]");
        assertThat(run(0, "consume TOPIC --consumer c --no-follow")).containsExactly("a", "b", "c", "d");

        assertThat(run(2, "offset set TOPIC 0 --consumer c")).asString().contains("--partition");
        assertThat(run(1, "offset set TOPIC 3 --consumer c --partition 0"))
                .asString()
                .contains("at most 2");
        assertThat(run(0, "offset set TOPIC 0 --consumer c --partition 0 -o json"))
                .containsExactly("[{\"partition_id\":0,\"current_offset\":2,\"stored_offset\":0}]");
        assertThat(run(0, "consume TOPIC --consumer c --follow --count 2")).containsExactly("b", "c");

        assertThat(run(0, "offset delete TOPIC --consumer c")).hasSize(2);
        assertThat(run(1, "offset delete TOPIC --consumer c")).asString().contains("no stored offset");
        assertThat(run(0, "consume TOPIC --consumer c --no-store")).containsExactly("a", "b", "c", "d");

        root.post(topic + "/consumer-groups", "{'name': 'g'}");
        assertThat(run(0, "offset set TOPIC last --group g"))
                .map(line -> line.replaceAll(" +", " "))
                .containsExactly("PARTITION STORED OFFSET NEWEST OFFSET", "0 2 2", "1 0 0");
        assertThat(run(0, "offset show TOPIC --consumer g")).asString().contains("use --group", "(none)");
        assertThat(run(0, "consume TOPIC --group g")).singleElement().asString().contains("does not share work");
        assertThat(run(0, "tail TOPIC --partition 1 --no-follow")).containsExactly("d");
    }

    @Test
    void aConsumerIsNamedBeforePartitionsAreAddedAndToldWhatItMissedThere(@Autowired RetentionService retention) {
        topic = root.newTopic(1, "message_expiry", "1ms", "durability", "persisted");
        root.produce(topic, 0, "read");
        root.storeOffset(topic, 0, "billing", 0).expect(200, 204);
        assertThat(run(0, "topic add-partitions TOPIC 1 --dry-run")).asString().contains("consumer 'billing'");
        assertThat(run(0, "topic add-partitions TOPIC 1")).asString().contains("consumer 'billing'");
        root.produce(topic, 1, "never read");
        Awaitility.await().atMost(Duration.ofMinutes(1)).untilAsserted(() -> {
            retention.round();
            root.get(topic).has("/partitions/1/messages_count", 0);
        });

        assertThat(run(0, "consume TOPIC --consumer new --no-follow")).isEmpty();
        assertThat(run(0, "consume TOPIC --consumer billing --no-follow"))
                .asString()
                .contains("retention");
    }

    @Test
    void aUserWhoMayOnlySendNeedNotChooseAPartition(@LocalServerPort int port, @TempDir Path directory)
            throws IOException {
        Path lines = Files.writeString(directory.resolve("lines"), "a\nb\n");
        Path password = Files.writeString(directory.resolve("word"), "a word");
        String sender = root.newUser("{'global': {'send_messages': true}}");
        CommandRun sent = CommandRun.of("produce %s %s --url http://127.0.0.1:%s --username %s --password-file %s"
                .formatted(CommandUser.names(topic), lines, port, sender, password));
        assertThat(sent.exitCode()).as(sent.err()).isZero();
        assertThat(run(0, "consume TOPIC --consumer c")).containsExactly("a", "b");

        assertThat(run(0, "topic create TOPIC-z -c compression_algorithm=gzip"))
                .asString()
                .contains("set stored_compression");
        assertThat(run(0, "topic show TOPIC-z -o text")).asString().contains("gzip (not applied)");
        topic = root.newTopic(0);
        assertThat(run(1, "produce TOPIC " + lines)).asString().contains("has no partitions");
    }

    private List<String> run(int exitCode, String command) {
        CommandRun run = user.run(command.replace("TOPIC", CommandUser.names(topic)));
        assertThat(run.exitCode()).as(command + "\n" + run).isEqualTo(exitCode);
        return (run.err() + run.out()).lines().toList();
    }
}

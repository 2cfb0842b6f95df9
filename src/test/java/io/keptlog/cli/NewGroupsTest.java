// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.keptlog.client.KeptlogClient;
import io.keptlog.client.Worker;
import io.keptlog.http.ServerTest;
import io.keptlog.service.retention.RetentionService;
import io.keptlog.system.harness.Client;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.web.server.LocalServerPort;

/** The groups and topics that the commands and the Java client create without being given options. */
@ServerTest
class NewGroupsTest {
    private final String stream = Client.freshName("stream");

    @Autowired
    Client root;

    @Autowired
    RetentionService retention;

    private CommandUser user;
    private KeptlogClient library;

    @BeforeEach
    void connect(@LocalServerPort int port, @TempDir Path directory) throws IOException {
        root.createStream(stream);
        user = CommandUser.of(root, port, directory);
        library = KeptlogClient.builder()
                .urls("http://127.0.0.1:" + port)
                .password(Client.USERNAME, Client.PASSWORD)
                .build();
    }

    @AfterEach
    void disconnect() {
        library.close();
    }

    @ParameterizedTest
    @CsvSource({"command, 0", "java, 0", "iggy, 2"})
    void retentionKeepsTheJobsOfANewGroupUnlessAClientOfIggyHasCreatedIt(String creator, int firstKept) {
        String topic = Client.topic(stream, "small");
        // Retention deletes only segments that are on stable storage.
        root.createTopic(stream, "small", 1, "persisted", "max_topic_size", "1MiB", "segment_size", "1MiB");
        switch (creator) {
            case "command" -> user.run("group create " + stream + " small billing");
            case "java" -> library.admin().createGroup(stream, "small", "billing", Map.of());
            default -> root.post(topic + "/consumer-groups", "{'name': 'billing'}");
        }
        root.get(topic + "/consumer-groups/billing").expect(200);
        for (int i = 0; i < 3; i++) {
            root.send("POST", topic + "/events", "x".repeat(1 << 20)).expect(201);
        }

        retention.round();

        root.send("POST", topic + "/consumer-groups/billing/claims", "").has("/events/0/offset", firstKept);
    }

    @Test
    void aMisspelledGroupIsNotCreatedOnTheTopicOfAQueue() {
        root.post("/streams/" + stream + "/queues", "{'name': 'mails'}").expect(200);

        for (String command :
                new String[] {"work %s mails --group mials --until-empty -- true", "consume %s mails --group mials"}) {
            assertThat(user.run(command.formatted(stream)).err())
                    .contains("made for a queue", "'mails'")
                    .doesNotContain("Created");
        }
        try (Worker worker = library.newWorker(stream, "mails", "mials").start(event -> {})) {
            assertThatThrownBy(() -> worker.termination().get(1, TimeUnit.MINUTES))
                    .hasMessageContaining("made for a queue");
        }
        assertThat(library.admin().groups(stream, "mails")).containsExactly("mails");

        user.run("group create " + stream + " mails audit");
        assertThat(library.admin().groups(stream, "mails")).containsExactly("mails", "audit");
    }

    @Test
    void aNewTopicIsPersistedTwiceUnlessItSaysOtherwise() {
        user.run("topic create " + stream + " command");
        library.admin().createTopic(stream, "java", 1, Map.of());
        user.run("topic create " + stream + " fast-command -c durability=replicated");
        library.admin().createTopic(stream, "fast-java", 1, Map.of("durability", "replicated"));

        for (String name : new String[] {"command", "java", "fast-command", "fast-java"}) {
            root.get(Client.topic(stream, name))
                    .has("/options/durability/value", name.startsWith("fast") ? "replicated" : "persisted")
                    .has("/options/consumer_offset_durability/value", "persisted");
        }
        root.createTopic(stream, "old", 1, "replicated");
        assertThat(library.admin().createTopic(stream, "old", 1, Map.of()).options())
                .containsEntry("durability", "replicated");
    }
}

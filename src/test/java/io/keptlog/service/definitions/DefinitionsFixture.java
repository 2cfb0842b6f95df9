// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.definitions;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.domain.Identifier;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.http.ServerTest;
import io.keptlog.storage.Catalog;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.Reply;
import io.keptlog.system.harness.SqsClient;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import org.junit.jupiter.api.AfterEach;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.web.server.LocalServerPort;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;

/** Files for the shared server. In them, {@code shop} and {@code web} stand for a stream and a user of one test. */
@ServerTest
abstract class DefinitionsFixture {
    /** Each entry comes before the one that it needs. */
    static final String FILE = """
            users:
              web:
                password: ${PASSWORD}
                permissions:
                  streams:
                    shop: {send_messages: true, topics: {mails: {poll_messages: true}}}
                access_keys:
                  main: {stream: shop, id: KEYweb, secret: "${SECRET}"}
                personal_access_tokens:
                  worker: {secret: "kpt_${SECRET}", expiry: 90d}
            streams:
              shop:
                account_id: "123456789012"
                queues:
                  mails: {lease: 60s, max_deliveries: 5, dead_letter_queue: mails-dead}
                  mails-dead:
                  steps.fifo: {attributes: {ContentBasedDeduplication: True}, tags: {team: "$${a}"}}
                topics:
                  orders:
                    partitions: 2
                    options: {durability: persisted, message_expiry: 30 days}
                    groups:
                      billing: {start: now, dead_letter_topic: 0x1F}
                    inboxes:
                      hook: {secret: "kpin_${SECRET}", keep_headers: [X-Event]}
                  0x1F:
            """;

    @Autowired
    Client root;

    @Autowired
    Catalog catalog;

    @LocalServerPort
    int port;

    final String shop = Client.freshName("declared");
    final String web = Client.freshName("user");
    final String orders = Client.topic(shop, "orders");
    String secret = UUID.randomUUID().toString();
    String password = "a long password";

    @AfterEach
    void deleteBoth() {
        root.delete("/streams/" + shop);
        root.delete("/users/" + web);
    }

    DefinitionsFile file(String text) {
        return new DefinitionsFile(
                text.replace("shop", shop).replace("web", web),
                Map.of("SECRET", secret, "PASSWORD", password, "SHORT", "tiny-word"));
    }

    Reply send(Client user, DefinitionsFile file, boolean dryRun) {
        Reply reply = user.send(
                "POST",
                "/definitions",
                JsonMapper.shared()
                        .writeValueAsString(
                                Map.of("text", file.text(), "variables", file.variables(), "dry_run", dryRun)),
                "Content-Type",
                Client.JSON);
        assertThat(reply.text()).doesNotContain(secret, password, "tiny-word");
        return reply;
    }

    Reply apply(String text) {
        return send(root, file(text), false).expect(200);
    }

    TopicEntry ordersTopic() {
        return catalog.state().findStream(new Identifier.Name(shop)).findTopic(new Identifier.Name("orders"));
    }

    Client withToken() {
        return root.as("Bearer kpt_" + secret);
    }

    SqsClient sqs() {
        String server = "http://127.0.0.1:" + port;
        return new SqsClient(server, new Client(server).as(null), "main", "KEY" + web, secret, "123456789012");
    }

    static List<String> warnings(Reply reply) {
        return reply.at("/warnings").valueStream().map(JsonNode::asString).toList();
    }

    /** What {@code keptlog status} says about this test's stream and user. */
    List<String> findings() {
        return root.get("/attention").expect(200).at("/findings").findValuesAsString("text").stream()
                .filter(text -> text.contains(shop + "/") || text.contains(web + "/"))
                .toList();
    }

    String optionOfMails(String key) {
        return root.get(Client.topic(shop, "mails") + "/consumer-groups/mails")
                .expect(200)
                .text("/options/" + key + "/value");
    }
}

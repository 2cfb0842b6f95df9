// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.definitions;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.storage.CatalogJson;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.Reply;
import io.keptlog.system.harness.SqsClient;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import org.junit.jupiter.api.Test;

class ApplyDefinitionsTest extends DefinitionsFixture {

    private Reply hook() {
        return sqs().http().post("/inboxes/kpin_" + secret, "{}");
    }

    @Test
    void everythingThatAFileDeclaresWorksAndASecondRunChangesNothing() {
        Reply planned = send(root, file(FILE), true).expect(200);
        root.get("/streams/" + shop).expect(404);
        assertThat(apply(FILE).at("/changes").findValues("name"))
                .hasSize(11)
                .isEqualTo(planned.at("/changes").findValues("name"));

        sqs().send("mails", "hello");
        assertThat(SqsClient.bodies(sqs().receive("mails", "'WaitTimeSeconds': 10")))
                .containsExactly("hello");
        assertThat(sqs().on("mails", "GetQueueAttributes", "'AttributeNames': ['All']")
                        .has("/Attributes/VisibilityTimeout", "60")
                        .text("/Attributes/RedrivePolicy"))
                .contains(":123456789012:mails-dead");
        sqs().on("steps.fifo", "SendMessage", "'MessageBody': 'a', 'MessageGroupId': 'g'")
                .expect(200);
        root.get(Client.topic(shop, "mails")).has("/options/durability/value", "persisted");
        withToken().produce(orders, 1, "by token").expect(200, 201);
        root.as(web, password).produce(orders, 0, "by password").expect(200, 201);
        hook().expect(200, 201);

        assertThat(apply(FILE).at("/changes")).isEmpty();
        assertThat(new String(CatalogJson.encode(catalog.state()), StandardCharsets.UTF_8))
                .doesNotContain(secret);
    }

    @Test
    void permissionsAreReplacedAndAllElseThatIsNotNamedStays() {
        apply(FILE);
        apply("streams: {shop: {queues: {mails: {paused: true}}}}");
        Reply reply = apply(
                "{streams: {shop: {queues: {mails: {lease: 2m}}, topics: {orders: {partitions: 3}}}}, users: {web: {permissions: {}}}}");

        assertThat(reply.text())
                .contains("lease=2m (was 1m)", "partitions=3 (was 2)", "-streams." + shop + ".send_messages");
        assertThat(reply.at("/undeclared").findValuesAsString("name"))
                .contains(shop + "/mails-dead", shop + "/orders/billing", shop + "/orders/hook", web + "/main")
                .doesNotContain(shop + "/mails");
        assertThat(List.of(optionOfMails("paused"), optionOfMails("dead_letter_topic")))
                .containsExactly("true", "mails-dead");
        root.produce(orders, 2, "new partition").expect(200, 201);
        withToken().tryProduce(orders, 0, List.of("x")).expect(403);
    }

    @Test
    void declaredGroupsStoreTheirStartAndProtectTheirJobsWithoutOptions() {
        apply("streams: {shop: {topics: {orders: }}}");
        root.produce(orders, 0, "before");
        root.post(orders + "/consumer-groups", "{'name': 'old'}").expect(200, 201);
        String groups = "streams: {shop: {topics: {orders: {groups: {old: , bare: , late: {start: now}}}}}}";

        assertThat(apply(groups).text()).contains("protects_jobs=true");
        root.produce(orders, 0, "after");
        assertThat(apply(groups).at("/changes")).isEmpty();

        TopicEntry topic = ordersTopic();
        assertThat(topic.groups().values()).allMatch(TopicEntry.GroupEntry::protectsJobs);
        assertThat(topic.groups().values())
                .map(group -> group.name() + "="
                        + group.startIn(topic.specs().getFirst()).offset())
                .containsExactlyInAnyOrder("old=0", "bare=0", "late=1");
    }

    @Test
    void aMistakeAnywhereChangesNothing() {
        apply(FILE);
        String mistakes = """
                durability: persisted | durability: replicated | Line 21 (durability): The topic has the durability persisted
                partitions: 2 | partitions: 1 | Line 20 (partitions): The topic has 2 partitions
                30 days | soon | Allowed: a duration
                30 days | "${SECRET}" | ${SECRET}
                lease: 60s | lease: 60 | Line 15 (lease): 'lease' must be a duration
                mails-dead: | mails-dead: {dead_letter_queue: mails} | cycle
                mails-dead: | {}: | Line 16
                queue: mails-dead | queue: steps.fifo | must be a standard queue
                start: now | queue: mails | twice
                {mails: {poll | {males: {poll | Line 6 (males): The stream has no topic
                "${SECRET}" | "${SHORT}" | Line 8 (secret): The secret must have 20
                kpt_${SECRET} | ${SECRET} | must be kpt_
                ${PASSWORD} | ${SHORT} | at least 12
                ${PASSWORD} | ${PATH} | ${PATH} is not set
                ${PASSWORD} | ${file:pom.xml} | is not set
                90d | 91d | another expiry
                X-Event | Cookie | Line 25 (keep_headers)
                "123456789012" | 12 | 12 digits
                """;
        mistakes.lines().map(line -> line.split(" \\| ")).forEach(mistake -> {
            String text = FILE.replace(mistake[0], mistake[1]).replace("max_deliveries: 5", "max_deliveries: 6")
                    + "      more:\n";
            assertThat(send(root, file(text), false).expect(400).text("/reason"))
                    .contains(mistake[2]);
        });
        root.get(Client.topic(shop, "more")).expect(404);
        assertThat(optionOfMails("max_deliveries")).isEqualTo("5");
    }

    @Test
    void deadLettersCanTurnAroundButNotGoInACircle() {
        String queues = "streams: {shop: {queues: {a: {dead_letter_queue: '%s'}, b: {dead_letter_queue: '%s'}}}}";
        assertThat(send(root, file(queues.formatted("b", "a")), false)
                        .expect(400)
                        .text())
                .contains("cycle");
        apply(queues.formatted("", "a"));
        assertThat(apply(queues.formatted("b", "")).at("/changes")).hasSize(2);
        assertThat(apply(queues.formatted("b", "")).at("/changes")).isEmpty();
    }

    @Test
    void aRevokedSecretStaysRevoked() {
        apply(FILE);
        Client old = withToken();
        old.delete("/access-keys/main").expect(204);
        old.delete("/personal-access-tokens/worker").expect(204);
        root.delete(orders + "/inboxes/hook").expect(204);
        Reply again = apply(FILE);
        assertThat(again.at("/changes")).isEmpty();
        assertThat(again.at("/warnings")).hasSize(3);

        secret = UUID.randomUUID().toString();
        apply(FILE);
        sqs().send("mails", "with the new secret");
    }

    @Test
    void aFileCanDoOnlyWhatItsCallerMay() {
        apply(FILE);
        apply("users: {web: {permissions: {global: {manage_users: true}, streams: {shop: {read_stream: true}}}}}");
        for (String text : List.of(
                "streams: {shop2: }",
                "streams: {shop: {account_id: '111111111111'}}",
                "streams: {shop: {topics: {more: }}}",
                "streams: {shop: {queues: {more: }}}",
                "streams: {shop: {queues: {mails: {lease: 1s}}}}",
                "streams: {shop: {queues: {mails: {dead_letter_queue: ''}}}}",
                "streams: {shop: {topics: {orders: {partitions: 3}}}}",
                "streams: {shop: {topics: {orders: {inboxes: {hook: }}}}}",
                "users: {web: {permissions: {global: {manage_streams: true}}}}",
                "users: {web2: {permissions: {streams: {shop: {send_messages: true}}}}}",
                "users: {root: {personal_access_tokens: {mine: {secret: 'kpt_${SECRET}2'}}}}")) {
            assertThat(send(withToken(), file(text), false).status()).as(text).isEqualTo(403);
        }
        assertThat(send(withToken(), file("users: {web: {password: '${SECRET}'}}"), false)
                        .expect(400)
                        .text())
                .contains("your own password");
        assertThat(send(
                                withToken(),
                                file("users: {web: {personal_access_tokens: {more: {secret: 'kpt_${SECRET}2'}}}}"),
                                false)
                        .expect(200)
                        .text())
                .contains("expires ");
    }

    @Test
    void anExportHasNoSecretAndChangesNothing() {
        apply(FILE);
        apply("users: {web: {permissions: {streams: {shop: {manage_stream: true}}}}}");
        String yaml = withToken().get("/definitions").text("/text");
        assertThat(yaml)
                .contains("message_expiry: 30d", "dead_letter_queue: mails-dead", "'0x1F'")
                .doesNotContain("users:");
        root.delete(Client.topic(shop, "mails-dead")).expect(204);
        apply("users: {web: {permissions: {global: {manage_users: true}, streams: {shop: {manage_stream: true}}}}}");
        for (String format : List.of("yaml", "json")) {
            String text = withToken().get("/definitions?format=" + format).text("/text");
            assertThat(text).contains("KEY" + web).doesNotContain(secret);
            assertThat(send(withToken(), new DefinitionsFile(text, Map.of()), true)
                            .expect(200)
                            .at("/changes"))
                    .isEmpty();
        }
        root.delete("/streams/" + shop).expect(204);
        assertThat(send(root, new DefinitionsFile(yaml, Map.of()), false)
                        .expect(400)
                        .text())
                .contains("needs a secret");
    }

    @Test
    void aMisplacedDryRunIsRefused() {
        root.post("/definitions?dry_run=true", "{'text': 'streams: {%s: }'}", shop)
                .expect(400);
        root.post("/definitions", "{'text': 'streams: {%s: }', 'dryrun': true}", shop)
                .expect(400);
        root.get("/streams/" + shop).expect(404);
    }
}

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.definitions;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.domain.Identifier;
import io.keptlog.domain.catalog.SnsTopicEntry;
import io.keptlog.system.harness.Reply;
import io.keptlog.system.harness.SnsClient;
import io.keptlog.system.harness.SqsClient;
import java.util.List;
import org.junit.jupiter.api.Test;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;

class SnsDefinitionsTest extends DefinitionsFixture {
    private static final String SNS = """
            streams:
              shop:
                sns_topics:
                  news.fifo:
                    attributes: {ContentBasedDeduplication: True}
                    tags: {team: sales}
                    subscriptions:
                      mails: {RawMessageDelivery: true, FilterPolicyScope: MessageBody, FilterPolicy: '{"kind": ["$${paid}"]}'}
                      steps.fifo:
            """;

    private void publish(String message) {
        new SnsClient(sqs())
                .publish("news.fifo", message, "MessageGroupId", "g")
                .expect(200);
    }

    private JsonNode exported() {
        return JsonMapper.shared()
                .readTree(root.get("/definitions?format=json").text("/text"))
                .at("/streams/" + shop);
    }

    @Test
    void declaredSubscriptionsGetTheirMessagesAndComeBackFromAnExport() {
        assertThat(apply(SNS + "---\n" + FILE).at("/changes").findValuesAsString("kind"))
                .contains("sns_topic", "subscription");
        publish("{\"kind\": \"${paid}\"}");
        publish("{\"kind\": \"other\"}");

        assertThat(SqsClient.bodies(sqs().receive("mails", ""))).containsExactly("{\"kind\": \"${paid}\"}");
        root.get("/streams/" + shop + "/sns-topics/news.fifo")
                .has("/published", 2)
                .has("/subscriptions/0/filtered", 1)
                .has("/subscriptions/1/delivered", 2);
        assertThat(apply(SNS).has("/changes", List.of()).text()).doesNotContain("sns:");

        SnsTopicEntry before = stored();
        String export = "{\"streams\": {\"shop\": " + exported() + "}}";
        assertThat(export).doesNotContain("sns:");
        root.delete("/streams/" + shop + "/sns-topics/news.fifo").expect(204);
        apply(export);
        assertThat(stored())
                .usingRecursiveComparison()
                .ignoringFieldsMatchingRegexes("createdAtMicros", ".*\\.id")
                .isEqualTo(before);
    }

    private SnsTopicEntry stored() {
        return catalog.state().findStream(new Identifier.Name(shop)).snsTopics().get("news.fifo");
    }

    @Test
    void aFileChangesOnlyWhatItNames() {
        apply(SNS + "---\n" + FILE);
        String id = stored().subscriptions().get("mails").id();

        Reply reply = apply("streams: {shop: {sns_topics: {news.fifo: {subscriptions: {mails: {FilterPolicy: ''}}}}}}");

        assertThat(stored().subscriptions().get("mails"))
                .extracting("id", "raw", "filterPolicy")
                .containsExactly(id, true, "");
        assertThat(reply.at("/undeclared").findValuesAsString("name"))
                .contains(shop + "/news.fifo/steps.fifo", shop + "/news.fifo/mails/RawMessageDelivery");
    }

    @Test
    void aMissingQueueCannotBeSubscribedAndIsNotExported() {
        assertThat(send(root, file(SNS), false).expect(400).text("/reason"))
                .contains("Line 8 (mails)", "no such queue");
        root.get("/streams/" + shop).expect(404);

        apply(SNS + "---\n" + FILE);
        root.put("/streams/" + shop + "/sns-topics/news.fifo/subscriptions/mails-dead", "{}")
                .expect(200);
        root.delete("/streams/" + shop + "/queues/steps.fifo").expect(204);

        assertThat(stored().subscriptions()).containsKey("steps.fifo");
        assertThat(exported().at("/sns_topics/news.fifo/subscriptions").propertyNames())
                .containsExactly("mails", "mails-dead");
    }

    @Test
    void aMistakeNamesItsLineAndChangesNothing() {
        for (String wrong : List.of(
                SNS.replace("\"$${paid}\"", "{\"regex\": \"a\"}"),
                SNS.replace("'", ""),
                SNS.replace("RawMessageDelivery", "Raw"),
                SNS.replace("mails", "a queue"))) {
            assertThat(send(root, file(wrong + "---\n" + FILE), false)
                            .expect(400)
                            .text("/reason"))
                    .startsWith("Line 8");
        }
        root.get("/streams/" + shop).expect(404);
    }

    @Test
    void aReaderCanRepeatTheFileButNobodySubscribesWithoutManageTopics() {
        apply(SNS + "---\n" + FILE);
        String topics = "/streams/" + shop + "/sns-topics";
        send(withToken(), file(SNS), false).expect(403);
        withToken().get(topics).expect(403);
        assertThat(withToken().get("/definitions").expect(200).text()).doesNotContain("news");

        apply("users: {web: {permissions: {streams: {shop: {read_topics: true}}}}}");
        send(withToken(), file(SNS), false).expect(200);
        withToken().get(topics).has("/topics/0/name", "news.fifo");
        send(withToken(), file(SNS.replace("mails", "mails-dead")), false).expect(403);
        withToken().post(topics, "{'name': 'other'}").expect(403);
        withToken().put(topics + "/news.fifo/subscriptions/mails-dead", "{}").expect(403);
        withToken().delete(topics + "/news.fifo/subscriptions/mails").expect(403);
        withToken().delete(topics + "/news.fifo").expect(403);
    }
}

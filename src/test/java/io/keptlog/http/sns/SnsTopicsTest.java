// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.sns;

import static io.keptlog.system.harness.SnsClient.refused;
import static io.keptlog.system.harness.SnsClient.value;
import static io.keptlog.system.harness.SqsClient.xml;
import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.domain.catalog.CatalogChange;
import io.keptlog.domain.catalog.SnsTopicEntry;
import io.keptlog.service.sns.SnsRules;
import io.keptlog.storage.Catalog;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.Reply;
import io.keptlog.system.harness.SnsClient;
import io.keptlog.system.harness.SqsClient;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import tools.jackson.databind.json.JsonMapper;

class SnsTopicsTest extends SnsFixture {
    private static List<String> attribute(Reply reply, String name) {
        return xml(reply.expect(200), "//Attributes/entry[key='" + name + "']/value");
    }

    @Test
    void aCreationOrDeletionCanBeRepeatedButNotContradicted() {
        assertThat(value(sns.create("t", "DisplayName", "<T>"), "TopicArn")).isEqualTo(sns.arn("t"));
        sns.create("t").expect(200);
        assertThat(refused(sns.create("t", "DisplayName", "other"), 400, INVALID))
                .contains("Topic already exists with different attributes", "DisplayName");
        assertThat(refused(sns.call("CreateTopic", "Name", "t", "Tags.member.1.Key", "team"), 400, INVALID))
                .contains("Topic already exists with different tags", "team");
        assertThat(attribute(sns.on("t", "GetTopicAttributes"), "DisplayName")).containsExactly("<T>");
        assertThat(xml(sns.call("ListTopics"), "//Topics/member/TopicArn"))
                .containsExactly(sns.arn("news"), sns.arn("t"));
        sns.subscribe("t", "a").expect(200);

        sns.on("t", "DeleteTopic").expect(200);
        sns.on("t", "DeleteTopic").expect(200);
        assertThat(refused(sns.on("t", "GetTopicAttributes"), 404, "NotFound")).contains("Topic does not exist");
        refused(sns.publish("t", "x"), 404, "NotFound");
        sns.create("t").expect(200);
        assertThat(xml(sns.call("ListSubscriptions").expect(200), "//member")).isEmpty();
    }

    @Test
    void whatTheServerWouldNotDoIsRefused() {
        for (Reply reply : List.of(
                sns.create("a b"),
                sns.create("x".repeat(257)),
                sns.call("CreateTopic", "Name", "t.fifo"),
                sns.create("t", "FifoTopic", "true"),
                sns.create("t", "ContentBasedDeduplication", "true"),
                sns.create("t", "KmsMasterKeyId", "k"),
                sns.create("t", "Colour", "red"),
                sns.create("t", "MaximumMessageSize", "1023"),
                sns.create("t", "MaximumMessageSize", "1048577"),
                sns.create("t", "MaximumMessageSize", "large"),
                sns.create("t", "Policy", "{\"Statement\": [{\"Effect\": \"Deny\"}]}"),
                sns.create("t.fifo", "ArchivePolicy", "{\"MessageRetentionPeriod\": 1}"),
                sns.subscribe("news", "q.fifo"),
                sns.subscribe("news", "a", "RedrivePolicy", "{\"deadLetterTargetArn\": \"x\"}"),
                sns.subscribe("news", "a", "RawMessageDelivery", "perhaps"),
                sns.subscribe("news", "a", "RawMessageDelivery", ""),
                sns.subscribe("news", "a", "FilterPolicy", "{\"k\": [{\"sounds-like\": \"x\"}]}"),
                sns.on("news", "Subscribe", "Protocol", "email", "Endpoint", "nobody"),
                sns.on("news", "Subscribe", "Protocol", "sqs", "Endpoint", "a"),
                sns.call("Unsubscribe", "SubscriptionArn", sns.arn("news")),
                sns.call("GetTopicAttributes", "TopicArn", "news"))) {
            refused(reply, 400, INVALID);
        }
        refused(sns.call("CreatePlatformApplication"), 400, "InvalidAction");
        assertThat(xml(sns.call("ListTopics"), "//TopicArn")).containsExactly(sns.arn("news"));
    }

    @Test
    void aToolCanWriteBackThePolicyThatItHasRead() {
        String policy =
                attribute(sns.on("news", "GetTopicAttributes"), "Policy").getFirst();
        sns.on("news", "SetTopicAttributes", "AttributeName", "Policy", "AttributeValue", policy)
                .expect(200);
    }

    @Test
    void aQueueHasOneSubscriptionWhoseAttributesCanChange() {
        String arn = value(
                sns.subscribe("news", "a", "RawMessageDelivery", "True", "FilterPolicy", "{\"k\":[1],\"l\":[2]}"),
                "SubscriptionArn");
        assertThat(value(sns.subscribe("news", "a", "FilterPolicy", "{\"l\": [2], \"k\": [1]}"), "SubscriptionArn"))
                .isEqualTo(arn);
        assertThat(refused(sns.subscribe("news", "a", "RawMessageDelivery", "false"), 400, INVALID))
                .contains("Subscription already exists with different attributes", "RawMessageDelivery");

        sns.call(
                        "SetSubscriptionAttributes",
                        "SubscriptionArn",
                        arn,
                        "AttributeName",
                        "FilterPolicy",
                        "AttributeValue",
                        "{}")
                .expect(200);
        Reply shown = sns.call("GetSubscriptionAttributes", "SubscriptionArn", arn);
        assertThat(attribute(shown, "FilterPolicy")).isEmpty();
        assertThat(attribute(shown, "RawMessageDelivery")).containsExactly("true");
        assertThat(attribute(shown, "Endpoint")).containsExactly(sqs.arn("a"));
        sns.publish("news", "before").expect(200);

        sns.call("Unsubscribe", "SubscriptionArn", arn).expect(200);
        sns.call("Unsubscribe", "SubscriptionArn", arn).expect(200);
        refused(sns.call("GetSubscriptionAttributes", "SubscriptionArn", arn), 404, "NotFound");
        sns.publish("news", "after").expect(200);
        assertThat(sns.drain("a")).containsExactly("before");
    }

    @Test
    void subscriptionsComeInPagesAndHaveALimit(@Autowired Catalog catalog, @Autowired SnsRules rules) {
        SnsTopicEntry topic = rules.newTopic("full");
        for (int i = 0; i < 200; i++) {
            topic = rules.withSubscription(topic, "q" + i, Map.of());
        }
        var saved = new CatalogChange.SnsTopicSaved(streamId, topic);
        catalog.change(state -> saved);
        refused(sns.subscribe("full", "a"), 400, "SubscriptionLimitExceeded");

        Reply first = sns.on("full", "ListSubscriptionsByTopic");
        Reply second = sns.on("full", "ListSubscriptionsByTopic", "NextToken", value(first, "NextToken"));
        assertThat(xml(first, "//Endpoint")).hasSize(100);
        assertThat(xml(second, "//Endpoint")).hasSize(100).doesNotContainAnyElementsOf(xml(first, "//Endpoint"));
        assertThat(xml(second, "//NextToken")).isEmpty();
    }

    @Test
    void theTextsOfATopicHaveALimit() {
        List<Integer> statuses = SnsRules.TOPIC_ATTRIBUTES.stream()
                .filter(name -> name.endsWith("RoleArn"))
                .map(name -> sns.on(
                                "news",
                                "SetTopicAttributes",
                                "AttributeName",
                                name,
                                "AttributeValue",
                                "x".repeat(30_000))
                        .status())
                .toList();
        assertThat(statuses).startsWith(200).endsWith(200, 400, 400);
    }

    @Test
    void aTopicHasTags() {
        String arn = value(
                sns.call("CreateTopic", "Name", "t", "Tags.member.1.Key", "old", "Tags.member.1.Value", "1"),
                "TopicArn");
        sns.call("TagResource", "ResourceArn", arn, "Tags.member.1.Key", "team", "Tags.member.1.Value", "a&b")
                .expect(200);
        sns.call("UntagResource", "ResourceArn", arn, "TagKeys.member.1", "old").expect(200);
        assertThat(xml(sns.call("ListTagsForResource", "ResourceArn", arn), "//Tags/member/*"))
                .containsExactly("team", "a&b");
        refused(sns.call("ListTagsForResource", "ResourceArn", sns.arn("absent")), 404, "ResourceNotFound");
    }

    private List<Integer> statusesWith(String permissions) {
        var user = new SnsClient(SqsClient.of(sqs.server(), userWith(permissions), stream));
        return Stream.of(
                        user.call("ListTopics"),
                        user.create("news"),
                        user.publish("news", "x"),
                        user.subscribe("news", "a"),
                        user.create("new"),
                        user.on("new", "DeleteTopic"))
                .map(Reply::status)
                .toList();
    }

    @Test
    void eachActionNeedsItsPermissionOnTheWholeStream() {
        assertThat(statusesWith("{'topics': {'0': {'manage_topic': true}}}")).containsOnly(403);
        assertThat(statusesWith("{'poll_messages': true}")).containsExactly(200, 200, 403, 403, 403, 403);
        assertThat(statusesWith("{'send_messages': true}")).containsExactly(200, 200, 200, 403, 403, 403);
        assertThat(statusesWith("{'manage_topics': true}")).containsOnly(200);
        refused(
                sns.on("news", "Subscribe", "Protocol", "sqs", "Endpoint", "arn:aws:sqs:local:999999999999:a"),
                403,
                "AuthorizationError");
        refused(
                sns.call("Publish", "TopicArn", "arn:aws:sns:local:999999999999:news", "Message", "x"),
                403,
                "AuthorizationError");
    }

    @Test
    void onlyWhoMaySubscribeCanTakeASubscribedName() {
        sns.subscribe("news", "gone").expect(200);
        Client user = userWith("{'read_stream': true, 'topics': {'0': {'manage_topic': true}}}");
        String groups = stream + "/topics/a/consumer-groups";
        String file = "{'text': 'streams: {" + root.get(stream).text("/name") + ": {topics: {a: %s}%s}}'}";
        for (Reply reply : List.of(
                user.post(stream + "/queues", "{'name': 'gone', 'topic': 'a'}"),
                user.put(stream + "/topics/a", "{'name': 'gone'}"),
                user.post(groups, "{'name': 'new', 'options': {'queue': 'gone'}}"),
                user.put(groups + "/a", "{'options': {'queue': 'gone'}}"),
                user.post("/definitions", file, "{groups: {new: {queue: gone}}}", ""),
                user.post("/definitions", file, "{groups: {a: {queue: gone}}}", ""))) {
            assertThat(reply.expect(403).text("/reason")).contains("manage_topics", "subscribed");
        }
        user.post(stream + "/queues", "{'name': 'gone'}").expect(403);
        SqsClient.refused(SqsClient.of(sqs.server(), user, stream).create("gone", ""), 403, "AccessDenied");
        root.put(stream + "/topics/a", "{'name': 'gone'}").expect(204);
        user.post("/definitions", file.replace("{a:", "{gone:"), "{}", ", queues: {gone: {}}")
                .expect(403);
        root.get(stream + "/queues/gone").expect(404);

        user.post(stream + "/queues", "{'name': 'free', 'topic': '0'}").expect(200);
        userWith("{'manage_topics': true}")
                .post(stream + "/queues", "{'name': 'gone', 'topic': '0'}")
                .expect(200);
        user.put(stream + "/topics/0/consumer-groups/gone", "{'options': {'queue': 'gone', 'lease': '1m'}}")
                .expect(204);
    }

    private Client userWith(String permissions) {
        return root.as(root.newUser("{'global': {}, 'streams': {'" + streamId + "': " + permissions + "}}"), "a word");
    }

    private int setPolicy(String statement) {
        String policy = Client.json("{'Version': '2012-10-17', 'Statement': [" + statement + "]}");
        return sqs.post(
                        "/",
                        "SetQueueAttributes",
                        JsonMapper.shared()
                                .writeValueAsString(Map.of("QueueUrl", "a", "Attributes", Map.of("Policy", policy))))
                .status();
    }

    @Test
    void aQueueTakesThePolicyThatOnlyLetsTheStreamsTopicsSend() {
        String service = "{'Service': 'sns.amazonaws.com'}";
        String usual = "{'Effect': 'Allow', 'Principal': " + service
                + ", 'Action': 'sqs:SendMessage', 'Resource': '*', 'Condition': {'ArnLike': {'aws:SourceArn': ['"
                + sns.arn("news") + "']}}}";
        assertThat(List.of(
                        usual.replace(service, "{'AWS': '*'}"),
                        usual.replace("ArnLike", "ForAllValues:ArnEquals"),
                        usual.replace("news", "*"),
                        usual))
                .allMatch(one -> setPolicy(one) == 200);
        assertThat(sqs.on("a", "GetQueueAttributes", "'AttributeNames': ['Policy']")
                        .text("/Attributes/Policy"))
                .contains(Client.json(usual));
        assertThat(List.of(
                        usual + ", " + usual.replace("Allow", "Deny"),
                        usual.replace("SendMessage", "*"),
                        usual.replace("ArnLike", "ArnNotLike"),
                        usual.replace("SourceArn", "SourceIp"),
                        usual.replace(sqs.account(), "999999999999"),
                        usual.replace("sns.amazon", "s3.amazon"),
                        "{'Effect': 'Allow', 'Principal': '*', 'Action': 'sqs:SendMessage'}",
                        "7",
                        ""))
                .allMatch(one -> setPolicy(one) == 400);
    }
}

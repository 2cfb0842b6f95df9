// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.sns;

import static io.keptlog.system.harness.SnsClient.and;
import static io.keptlog.system.harness.SnsClient.refused;
import static io.keptlog.system.harness.SnsClient.value;
import static io.keptlog.system.harness.SqsClient.xml;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.common.collect.Iterables;
import io.keptlog.domain.SnsCounts;
import io.keptlog.domain.SnsCounts.Copies;
import io.keptlog.metrics.UsageMeters;
import io.keptlog.service.sns.SnsActivity;
import io.keptlog.service.sns.SnsMessage;
import io.keptlog.service.sqs.SqsMessage;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.Reply;
import io.keptlog.system.harness.SqsClient;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;

class SnsPublishTest extends SnsFixture {
    private static String[] attribute(int number, String name, String type, String value) {
        String entry = "MessageAttributes.entry." + number;
        return new String[] {
            entry + ".Name",
            name,
            entry + ".Value.DataType",
            type,
            entry + (type.equals("Binary") ? ".Value.BinaryValue" : ".Value.StringValue"),
            value
        };
    }

    private static String[] batch(String... messages) {
        return IntStream.rangeClosed(1, messages.length)
                .boxed()
                .flatMap(i -> Stream.of(
                        "PublishBatchRequestEntries.member." + i + ".Id",
                        "e" + i,
                        "PublishBatchRequestEntries.member." + i + ".Message",
                        messages[i - 1]))
                .toArray(String[]::new);
    }

    private JsonNode envelope(String queue) {
        return JsonMapper.shared().readTree(Iterables.getOnlyElement(sns.drain(queue)));
    }

    private List<String> findings(String reason) {
        return root.get("/attention")
                .expect(200)
                .at("/findings")
                .valueStream()
                .filter(one -> one.path("reason").asString().equals(reason))
                .map(one -> one.path("text").asString())
                .filter(text -> text.contains(" " + root.get(stream).text("/name") + "/"))
                .toList();
    }

    @Test
    void aQueueGetsAnEnvelopeOrTheMessageItself() {
        String subscription = value(sns.subscribe("news", "a"), "SubscriptionArn");
        sns.subscribeRaw("news", "b").expect(200);
        String text = "\"}<é>\r\n\\ \uD83D\uDE00";
        String id = value(
                sns.publish(
                        "news",
                        text,
                        and(
                                and(
                                        attribute(1, "list", "String.Array", "[1]"),
                                        attribute(2, "bytes", "Binary", "AP8=")),
                                "Subject",
                                "Hi")),
                "MessageId");

        JsonNode envelope = envelope("a");
        assertThat(Stream.of(
                                "/Type",
                                "/MessageId",
                                "/TopicArn",
                                "/Subject",
                                "/Message",
                                "/MessageAttributes/list/Type",
                                "/MessageAttributes/bytes/Value")
                        .map(at -> envelope.at(at).asString()))
                .containsExactly("Notification", id, sns.arn("news"), "Hi", text, "String.Array", "AP8=");
        assertThat(envelope.path("Timestamp").asString()).matches(".{19}\\.\\d{3}Z");
        assertThat(envelope.path("UnsubscribeURL").asString()).endsWith("=" + subscription);
        sqs.receive("b", "")
                .has("/Messages/0/Body", text)
                .has("/Messages/0/MessageAttributes/bytes/BinaryValue", "AP8=");

        sns.call(
                        "Publish",
                        "TargetArn",
                        sns.arn("news"),
                        "MessageStructure",
                        "json",
                        "Message",
                        Client.json("{'default': 'any', 'sqs': 'queue'}"))
                .expect(200);
        assertThat(sns.drain("b")).containsExactly("queue");
    }

    @Test
    void anEnvelopeCarriesAnyTextAndMayExceedTheQueuesLimit() {
        sns.subscribe("news", "a").expect(200);
        String text = "\uFFFF" + "\u0001".repeat(SnsMessage.MAX_BYTES - 3);
        sns.publish("news", text).expect(200);
        String body = sns.drain("a").getFirst();
        assertThat(SqsMessage.isXmlText(body)).isTrue();
        assertThat(JsonMapper.shared().readTree(body).path("Message").asString())
                .isEqualTo(text);
    }

    @Test
    void aRefusedMessageReachesNoQueue() {
        sns.subscribe("news", "a").expect(200);
        sns.subscribeRaw("news", "b").expect(200);
        String[] eleven = IntStream.rangeClosed(1, 11)
                .mapToObj(i -> attribute(i, "k" + i, "String", "v"))
                .flatMap(Stream::of)
                .toArray(String[]::new);
        assertThat(refused(sns.publish("news", "x", eleven), 400, INVALID)).contains("'b'");
        for (Reply reply : List.of(
                sns.publish("news", ""),
                sns.publish("news", "x".repeat(SnsMessage.MAX_BYTES + 1)),
                sns.publish("news", "x", "Subject", "a\nb"),
                sns.publish("news", "x", "MessageDeduplicationId", "1"),
                sns.publish("news", "{}", "MessageStructure", "json"),
                sns.on("news", "PublishBatch", batch("good", "\u0001")))) {
            refused(reply, 400, INVALID);
        }
        refused(sns.publish("news", "x", attribute(1, "n", "Number", "one")), 400, "ParameterValueInvalid");
        refused(
                sns.on("news", "PublishBatch", batch("x".repeat(SnsMessage.MAX_BYTES), "y")),
                400,
                "BatchRequestTooLong");
        refused(sns.on("news", "PublishBatch", batch("abcdefghijk".split(""))), 400, "TooManyEntriesInBatchRequest");
        assertThat(sns.drain("a")).isEmpty();
    }

    @Test
    void onlyTheEnvelopeOfAStandardTopicHasTheMembersOfASignature() {
        sns.subscribe("news", "a").expect(200);
        sns.publish("news", "x").expect(200);
        JsonNode standard = envelope("a");
        assertThat(Stream.of("SignatureVersion", "Signature", "SigningCertURL")
                        .map(name -> standard.path(name).stringValue(null)))
                .containsExactly("1", "", "");

        sns.create("t.fifo").expect(200);
        sns.subscribe("t.fifo", "a").expect(200);
        sns.publishInOrder("t.fifo", "x", "g", "1").expect(200);
        assertThat(envelope("a").propertyNames()).noneMatch(name -> name.startsWith("Sign"));
    }

    @Test
    void envelopesAndRepliesHaveTheArnThatWasGiven() {
        String arn = sns.arn("news").replace(SqsClient.REGION, "ap-south-1");
        String subscription = value(
                sns.call("Subscribe", "TopicArn", arn, "Protocol", "sqs", "Endpoint", sqs.arn("a")), "SubscriptionArn");
        sns.call("Publish", "TopicArn", arn, "Message", "x").expect(200);
        JsonNode envelope = envelope("a");
        assertThat(envelope.path("TopicArn").asString()).isEqualTo(arn);
        assertThat(envelope.path("UnsubscribeURL").asString()).endsWith("=" + subscription);
        sns.call("PublishBatch", and(batch("x"), "TopicArn", arn)).expect(200);
        assertThat(envelope("a").path("TopicArn").asString()).isEqualTo(arn);

        assertThat(value(sns.call("ListSubscriptionsByTopic", "TopicArn", arn), "SubscriptionArn"))
                .isEqualTo(subscription);
        for (Reply reply : List.of(
                sns.call("GetTopicAttributes", "TopicArn", arn),
                sns.call("GetSubscriptionAttributes", "SubscriptionArn", subscription))) {
            assertThat(value(reply, "entry[key='TopicArn']/value")).isEqualTo(arn);
        }
    }

    private void setMaximumSize(String bytes) {
        sns.on("news", "SetTopicAttributes", "AttributeName", "MaximumMessageSize", "AttributeValue", bytes)
                .expect(200);
    }

    @Test
    void aTopicCanLowerAndRaiseTheSizeOfItsMessages() {
        String shown = "//entry[key='MaximumMessageSize']/value";
        sns.create("news", "MaximumMessageSize", "262144").expect(200);
        sns.subscribe("news", "a").expect(200);
        sns.subscribeRaw("news", "b").expect(200);
        setMaximumSize("1024");
        assertThat(xml(sns.on("news", "GetTopicAttributes"), shown)).containsExactly("1024");
        refused(sns.publish("news", "x".repeat(1_024), attribute(1, "k", "String", "v")), 400, INVALID);
        refused(sns.on("news", "PublishBatch", batch("x".repeat(1_024), "y")), 400, "BatchRequestTooLong");

        setMaximumSize("1048576");
        // A form needs three bytes for each of these characters.
        String largest = "\"".repeat(1 << 20);
        sns.publish("news", largest).expect(200);
        assertThat(envelope("a").path("Message").asString().equals(largest)).isTrue();
        assertThat(sns.drain("b").equals(List.of(largest))).isTrue();
        refused(sns.publish("news", "x".repeat((1 << 20) + 1)), 400, INVALID);
        sns.publish("news", "{\"default\": \"" + "x".repeat(300_000) + "\"}", "MessageStructure", "json")
                .expect(200);

        setMaximumSize("");
        assertThat(xml(sns.on("news", "GetTopicAttributes"), shown)).isEmpty();
        refused(sns.publish("news", "x".repeat(300_000)), 400, INVALID);
    }

    @Test
    void aMissingTopicIsReportedBeforeAnInvalidMessage() {
        for (Reply reply : List.of(
                sns.publish("absent", ""),
                sns.publish("absent", "x", "Subject", "a\nb"),
                sns.publish("absent", "x", attribute(1, "n", "Number", "one")),
                sns.on("absent", "PublishBatch", batch("")),
                sns.on("absent", "PublishBatch"))) {
            refused(reply, 404, "NotFound");
        }
    }

    @Test
    void aTopicCountsItsRefusalsAndShowsTheLastReason(@Autowired SnsActivity activity) {
        String topic = stream + "/sns-topics/news";
        root.get(topic).has("/refused", 0);
        sns.on("news", "PublishBatch").expect(400);
        sns.publish("news", "x", "MessageDeduplicationId", "1").expect(400);
        sns.publish("news", "x", attribute(1, "n", "Number", "one")).expect(400);
        String reason = refused(sns.publish("news", "x", "Subject", "s".repeat(101)), 400, INVALID);
        sns.publish("news", "x").expect(200);

        Reply shown = root.get(topic)
                .has("/refused", 4)
                .has("/last_refusal/reason", reason)
                .has("/published", 1)
                .has("/failed", 0);
        assertThat(shown.number("/last_refusal/at")).isPositive();
        var registry = new SimpleMeterRegistry();
        new UsageMeters(registry).showSns(activity.survey());
        assertThat(registry.get("keptlog.sns.refusals")
                        .tag("stream", root.get(stream).text("/name"))
                        .functionCounter()
                        .count())
                .isEqualTo(4);
    }

    @Test
    void theRefusalsOfBrokersAddUpAlsoWithOneThatCountsNone() {
        String counts = "{'published': 1, 'unrouted': 0, 'repeated': 0, 'failed': 0, 'queues': {}%s}";
        SnsCounts sum = Stream.of(
                        "",
                        ", 'refusals': {'calls': 2, 'lastAtMicros': 9, 'lastReason': 'later'}",
                        ", 'refusals': {'calls': 1, 'lastAtMicros': 5, 'lastReason': 'earlier'}",
                        ", 'ofALaterRelease': 1")
                .map(more -> JsonMapper.shared().readValue(Client.json(counts.replace("%s", more)), SnsCounts.class))
                .reduce(SnsCounts.NONE, SnsCounts::plus);
        assertThat(sum.refusals()).isEqualTo(new SnsCounts.Refusals(3, 9, "later"));
    }

    @Test
    void aRetryStoresOnlyTheCopiesThatAreMissing() {
        sns.subscribeRaw("news", "a").expect(200);
        Reply first = sns.attempt("call", 1)
                .on("news", "PublishBatch", batch("x", "x"))
                .expect(200);
        sns.subscribeRaw("news", "b").expect(200);
        Reply second = sns.attempt("call", 2)
                .on("news", "PublishBatch", batch("x", "x"))
                .expect(200);
        assertThat(xml(second, "//Successful/member/MessageId"))
                .hasSize(2)
                .doesNotHaveDuplicates()
                .isEqualTo(xml(first, "//MessageId"));
        assertThat(sns.drain("a")).containsExactly("x", "x");
        assertThat(sns.drain("b")).containsExactly("x", "x");

        // A forked process has drawn the same id.
        sns.attempt("call", 1).on("news", "PublishBatch", batch("x", "x")).expect(200);
        assertThat(sns.drain("a")).hasSize(2);
    }

    @Test
    void queuesOnOneTopicGetOnlyTheirOwnCopies() {
        for (String queue : List.of("second", "third")) {
            root.post(stream + "/topics/a/consumer-groups", "{'name': '%s', 'options': {'queue': '%s'}}", queue, queue)
                    .expect(200, 201);
        }
        sns.subscribeRaw("news", "a").expect(200);
        sns.subscribeRaw("news", "second").expect(200);
        sns.publish("news", "x").expect(200);
        assertThat(Stream.of("a", "second", "third").map(sns::drain))
                .containsExactly(List.of("x"), List.of("x"), List.of());
    }

    @Test
    void everyMessageAndEveryCopyIsCounted(@Autowired SnsActivity activity) {
        sns.subscribe("news", "a", "FilterPolicy", "{\"k\": [\"yes\"]}").expect(200);
        sns.subscribe("news", "b", "FilterPolicy", "{\"k\": [1]}", "FilterPolicyScope", "MessageBody")
                .expect(200);
        sns.subscribe("news", "late").expect(200);
        sns.publish("news", "x", attribute(1, "k", "String", "yes")).expect(200);
        sns.attempt("call", 1).publish("news", "{\"k\": 1}").expect(200);
        sns.attempt("call", 2).publish("news", "{\"k\": 1}").expect(200);
        sns.publish("news", "nobody").expect(200);
        assertThat(findings("subscription_broken")).singleElement().asString().contains("late");
        sqs.create("late", "").expect(200);
        sns.publish("news", "last").expect(200);

        assertThat(findings("subscription_broken")).isEmpty();
        assertThat(Stream.of("a", "b", "late")
                        .map(queue -> envelope(queue).path("Message").asString()))
                .containsExactly("x", "{\"k\": 1}", "last");
        assertThat(activity.of(streamId).topic("news"))
                .isEqualTo(new SnsCounts(
                        4,
                        1,
                        1,
                        0,
                        Map.of("a", new Copies(1, 3, 0), "b", new Copies(1, 3, 0), "late", new Copies(1, 0, 3))));
        var registry = new SimpleMeterRegistry();
        var meters = new UsageMeters(registry);
        meters.showSns(activity.survey());
        assertThat(registry.get("keptlog.sns.copies")
                        .tags("queue", "late", "outcome", "missing")
                        .functionCounter()
                        .count())
                .isEqualTo(3);
        sns.on("news", "DeleteTopic").expect(200);
        meters.showSns(activity.survey());
        assertThat(registry.find("keptlog.sns.copies").tag("queue", "late").meters())
                .isEmpty();
    }

    @Test
    void aQueueThatTakesNoWritesFailsThePublishBeforeAnythingIsStored() {
        sns.subscribeRaw("news", "a").expect(200);
        sns.subscribeRaw("news", "b").expect(200);
        root.delete(stream + "/topics/b/partitions?partitions_count=1").expect(200, 204);
        assertThat(refused(sns.publish("news", "refused"), 503, "ServiceUnavailable"))
                .contains("'b'");
        assertThat(findings("publish_failing")).singleElement().asString().contains("queue b");

        root.post(stream + "/topics/b/partitions", "{'partitions_count': 1}").expect(200, 201, 204);
        sns.publish("news", "stored").expect(200);
        assertThat(sns.drain("a")).containsExactly("stored");
        assertThat(findings("publish_failing")).isEmpty();
    }

    @Test
    void aFifoTopicAnswersARepeatAsTheFirstAndGivesItToNobody() {
        sns.create("t.fifo").expect(200);
        sns.subscribe("t.fifo", "a").expect(200);
        root.post(stream + "/topics/a/partitions", "{'partitions_count': 3}").expect(200, 201, 204);
        Reply first = sns.publishInOrder("t.fifo", "first", "g", "1");
        sns.subscribeRaw("t.fifo", "b").expect(200);
        for (String group : List.of("g", "h", "i", "j")) {
            assertThat(value(sns.publishInOrder("t.fifo", "repeat", group, "1"), "PublishResult"))
                    .isEqualTo(value(first, "PublishResult"));
        }
        assertThat(envelope("a").path("SequenceNumber").asString()).isEqualTo(value(first, "SequenceNumber"));
        assertThat(sns.drain("b")).isEmpty();
        refused(sns.publish("t.fifo", "x", "MessageGroupId", "g"), 400, INVALID);
        refused(sns.publish("t.fifo", "x", "MessageDeduplicationId", "2"), 400, INVALID);

        root.delete(stream + "/topics/sns:t.fifo").expect(204);
        assertThat(value(sns.publishInOrder("t.fifo", "next", "g", "2"), "SequenceNumber"))
                .isGreaterThan(value(first, "SequenceNumber"));
        sns.on("t.fifo", "DeleteTopic").expect(200);
        root.get(stream + "/topics/sns:t.fifo").expect(404);
    }

    @Test
    void eachFifoTopicDeduplicatesForItselfByContentOrByGroup() {
        String longest = "x".repeat(251) + ".fifo";
        sqs.create("q.fifo", "'FifoQueue': 'true'").expect(200);
        sns.create(longest, "ContentBasedDeduplication", "true").expect(200);
        sns.create("u.fifo", "ContentBasedDeduplication", "true", "FifoThroughputScope", "MessageGroup")
                .expect(200);
        Map.of(longest, 1, "u.fifo", 2).forEach((topic, copies) -> {
            sns.subscribe(topic, "q.fifo").expect(200);
            Stream.of("g", "g", "h")
                    .forEach(group ->
                            sns.publish(topic, "same", "MessageGroupId", group).expect(200));
            assertThat(sns.drain("q.fifo")).hasSize(copies);
        });
    }

    @Test
    void concurrentPublishersReachEveryQueueInTheOrderOfTheirNumbers() {
        FifoRace.run(List.of(sns));
    }
}

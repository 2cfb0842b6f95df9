// SPDX-License-Identifier: Apache-2.0
package io.keptlog.compatibility;

import io.keptlog.compatibility.Answers.Exchange;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.Reply;
import io.keptlog.system.harness.SnsClient;
import io.keptlog.system.harness.SqsClient;
import java.util.List;
import java.util.Map;

/** The SNS topics of {@link SampleData}, which need data directory 7 or cluster catalog 8. They have a stream of their own. */
final class SampleSns {
    private final SampleData sample;
    private final String stream;
    private final SqsClient sqs;
    private final SnsClient sns;

    SampleSns(SampleData sample, String server, Client root, String stream) {
        this.sample = sample;
        this.stream = stream;
        this.sqs = SqsClient.of(server, root, stream);
        this.sns = new SnsClient(sqs);
    }

    void write() {
        standardTopic();
        fifoTopic();
        sns.create("deleted").expect(200);
        sns.on("deleted", "DeleteTopic").expect(200);
        sample.call(
                "POST",
                "/definitions",
                "{'text':'streams: {%s: {sns_topics: {declared: {}}}}'}".formatted(stream.split("/", -1)[2]));

        for (String path : List.of("", "/orders", "/orders.fifo", "/deleted")) {
            sample.ask("GET", stream + "/sns-topics" + path, "", Map.of());
        }
        for (String queue : List.of("wrapped", "filtered", "ordered.fifo")) {
            sample.ask(
                    Exchange.SQS,
                    "ReceiveMessage",
                    "{'QueueUrl': '" + queue + "', 'MaxNumberOfMessages': 10, 'AttributeNames': ['All'],"
                            + " 'MessageAttributeNames': ['All'], 'WaitTimeSeconds': 20, 'VisibilityTimeout': 600}",
                    key());
        }
        // The numbers of a FIFO topic must go on where they were.
        sample.askLast(
                Exchange.SNS,
                "Publish",
                SqsClient.encode(
                        "TopicArn",
                        sns.arn("orders.fifo"),
                        "Message",
                        "after the upgrade",
                        "MessageGroupId",
                        "anna",
                        "MessageDeduplicationId",
                        "third"),
                key());
    }

    /** One queue gets envelopes, one gets the raw messages that match its filter, and one has been deleted. */
    private void standardTopic() {
        sns.create("orders", "DisplayName", "Orders").expect(200);
        sns.call(
                        "TagResource",
                        "ResourceArn",
                        sns.arn("orders"),
                        "Tags.member.1.Key",
                        "team",
                        "Tags.member.1.Value",
                        "shop")
                .expect(200);
        for (String queue : List.of("wrapped", "filtered", "missing")) {
            sqs.create(queue, "").expect(200);
        }
        sns.subscribe("orders", "wrapped").expect(200);
        sns.subscribe(
                        "orders",
                        "filtered",
                        "RawMessageDelivery",
                        "true",
                        "FilterPolicyScope",
                        "MessageBody",
                        "FilterPolicy",
                        Client.json("{'total': [{'numeric': ['>', 100]}]}"))
                .expect(200);
        sns.subscribe("orders", "missing").expect(200);
        for (int total : List.of(50, 150)) {
            Reply published = sns.publish("orders", Client.json("{'total': " + total + "}"), "Subject", "An order")
                    .expect(200);
            // Only one queue keeps a copy of the small order, so the order of a search's results cannot matter.
            if (total == 50) {
                String id = SqsClient.xml(published, "//MessageId").getFirst();
                sample.ask("GET", stream + "/jobs?id=" + id, "", Map.of());
            }
        }
        sqs.call("DeleteQueue", "{'QueueUrl': 'missing'}").expect(200);
    }

    private void fifoTopic() {
        sns.create("orders.fifo").expect(200);
        sqs.create("ordered.fifo", "'FifoQueue': 'true'").expect(200);
        sns.subscribe("orders.fifo", "ordered.fifo").expect(200);
        for (String id : List.of("first", "second")) {
            sns.publishInOrder("orders.fifo", id, "anna", id).expect(200);
        }
    }

    private Map<String, String> key() {
        return Map.of("key", sqs.keyId(), "secret", sqs.secret());
    }
}

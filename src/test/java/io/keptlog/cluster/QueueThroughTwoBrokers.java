// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.Reply;
import io.keptlog.system.harness.SqsClient;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;
import tools.jackson.databind.JsonNode;

/** A FIFO queue over four partitions, whose calls go to two brokers in turn, and whose leases outlast one of them. */
final class QueueThroughTwoBrokers {
    private static final String QUEUE = "q.fifo";
    private static final int PARTITIONS = 4;

    private final Client first;
    private final String topic = Client.topic("queues", "jobs");
    private final String group = topic + "/consumer-groups/g";
    private final SqsClient sqs;
    private final List<String> inFlight = new ArrayList<>();

    QueueThroughTwoBrokers(Client first, String firstUrl) {
        this.first = first;
        first.createStream("queues");
        first.createTopic("queues", "jobs", PARTITIONS, "persisted");
        first.createTopic("queues", "dead", 1, "persisted");
        first.post(
                        topic + "/consumer-groups",
                        "{'name': 'g', 'options': {'queue': '%s', 'lease': '1h', 'max_deliveries': 2, 'dead_letter_topic': 'dead'}}",
                        QUEUE)
                .expect(200, 201);
        this.sqs = SqsClient.of(firstUrl, first, "/streams/queues");
        first.post(
                        Client.topic("queues", "dead") + "/consumer-groups",
                        "{'name': 'g', 'options': {'queue': 'dead.fifo'}}")
                .expect(200, 201);
        String policy = "{\\'deadLetterTargetArn\\': \\'" + sqs.arn("dead.fifo") + "\\', \\'maxReceiveCount\\': 2}";
        sqs.on(QUEUE, "SetQueueAttributes", "'Attributes': {'RedrivePolicy': '" + policy + "'}")
                .expect(200);
        first.post(topic + "/consumer-groups", "{'name': 'bystander'}").expect(200, 201);
    }

    /** Leaves one message in flight in each partition. */
    void workThroughBoth(String secondUrl) {
        SqsClient other = sqs.at(secondUrl);
        IntStream.range(0, PARTITIONS).forEach(partition -> first.produce(topic, partition, "m" + partition));
        await().atMost(Duration.ofSeconds(60)).untilAsserted(() -> counts(other, PARTITIONS, 0));
        List<String> stale = receiveAll(other, 1);
        stale.forEach(handle -> show(sqs, handle).expect(200));
        receiveAll(sqs, 2).forEach(handle -> show(other, handle).expect(200));
        stale.forEach(handle -> SqsClient.refused(delete(other, handle), 400, "InvalidParameterValue"));

        assertThat(SqsClient.bodies(other.receive(QUEUE, ""))).isEmpty();
        await().atMost(Duration.ofSeconds(60))
                .untilAsserted(() -> first.get(group).has("/dead", PARTITIONS).has("/blocked", 0));
        first.post(group + "/jobs/retry", "{'jobs': [{'partition_id': 0, 'offset': 0}]}")
                .has("/count", 1);
        other.call("StartMessageMoveTask", deadLetterQueue()).expect(200);
        completedTask().has("/Results/0/ApproximateNumberOfMessagesMoved", PARTITIONS - 1);
        inFlight.addAll(receiveAll(other, 1));
        first.get(group + "/jobs?state=running").has("/jobs/3/user", Client.USERNAME);
    }

    private String deadLetterQueue() {
        return "{'SourceArn': '" + sqs.arn("dead.fifo") + "'}";
    }

    private Reply completedTask() {
        await().atMost(Duration.ofSeconds(60))
                .untilAsserted(() ->
                        sqs.call("ListMessageMoveTasks", deadLetterQueue()).has("/Results/0/Status", "COMPLETED"));
        assertThat(SqsClient.bodies(sqs.receive("dead.fifo", ""))).isEmpty();
        return sqs.call("ListMessageMoveTasks", deadLetterQueue());
    }

    void finishAlone() {
        await().atMost(Duration.ofSeconds(60)).untilAsserted(() -> counts(sqs, 0, PARTITIONS));
        assertThat(SqsClient.bodies(sqs.receive(QUEUE, ""))).isEmpty();
        inFlight.forEach(handle -> delete(sqs, handle).expect(200));
        counts(sqs, 0, 0);
    }

    /** A receive stops filling after a short time, so a slow machine can need several. */
    private static List<String> receiveAll(SqsClient through, int receiveCount) {
        var handles = new ArrayList<String>();
        for (int round = 0; round < PARTITIONS && handles.size() < PARTITIONS; round++) {
            for (JsonNode message :
                    through.receive(QUEUE, "'WaitTimeSeconds': 20").at("/Messages")) {
                assertThat(message.at("/Attributes/ApproximateReceiveCount").asString())
                        .isEqualTo(Integer.toString(receiveCount));
                handles.add(message.path("ReceiptHandle").asString());
            }
        }
        assertThat(handles).hasSize(PARTITIONS);
        return handles;
    }

    private static Reply show(SqsClient through, String handle) {
        return through.on(
                QUEUE, "ChangeMessageVisibility", "'VisibilityTimeout': 0, 'ReceiptHandle': '" + handle + "'");
    }

    private static Reply delete(SqsClient through, String handle) {
        return through.on(QUEUE, "DeleteMessage", "'ReceiptHandle': '" + handle + "'");
    }

    private static void counts(SqsClient through, int visible, int notVisible) {
        through.on(QUEUE, "GetQueueAttributes", "'AttributeNames': ['All']")
                .expect(200)
                .has("/Attributes/ApproximateNumberOfMessages", Integer.toString(visible))
                .has("/Attributes/ApproximateNumberOfMessagesNotVisible", Integer.toString(notVisible));
    }
}

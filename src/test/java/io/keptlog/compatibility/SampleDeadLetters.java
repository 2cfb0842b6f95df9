// SPDX-License-Identifier: Apache-2.0
package io.keptlog.compatibility;

import io.keptlog.system.harness.Await;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.SqsClient;
import java.time.Duration;
import java.util.List;
import java.util.Map;

/**
 * The part of {@link SampleData} that needs data directory 5 or cluster catalog 6: dead letters in each kind of place,
 * move tasks, limits of groups, and groups that have never claimed. It has a stream of its own.
 */
final class SampleDeadLetters {
    private static final Duration PATIENCE = Duration.ofMinutes(1);

    private final SampleData sample;
    private final String topics;
    private final SqsClient sqs;

    SampleDeadLetters(SampleData sample, String server, Client root, String stream) {
        this.sample = sample;
        this.topics = stream + "/topics";
        this.sqs = SqsClient.of(server, root, stream);
    }

    void write() {
        inAPlainTopic();
        inATopicThatGotAQueue();
        inANamedQueue();
        limits();
        starts();
    }

    private void inAPlainTopic() {
        askForJobs(rejectThree("orders"), "dead");
    }

    /** A notifier has deleted the first of three copies. */
    private void inATopicThatGotAQueue() {
        String group = rejectThree("invoices");
        sample.call(
                "POST",
                topics + "/invoices-failed/consumer-groups",
                "{'name':'notifier','options':{'queue':'notifier'}}");
        sqs.on("notifier", "DeleteMessage", receive("notifier")).expect(200);
        askForJobs(group, "dead");
        askForMessages("notifier");
    }

    /** Returns the group, whose dead letters are copied to the topic {@code NAME-failed}. */
    private String rejectThree(String name) {
        createTopic(name);
        createTopic(name + "-failed");
        String group = createGroup(name, "worker", "'dead_letter_topic':'" + name + "-failed'");
        for (String key : List.of("anna", "ben", "carl")) {
            send(name, key);
            sample.call("POST", sample.claim(group) + "/release", "{'outcome':'reject','reason':'no address'}");
        }
        awaitEvents(name + "-failed", 3);
        return group;
    }

    /** Leaves a letter each that was moved back by a task, is deleted, is in flight and waits. */
    private void inANamedQueue() {
        sqs.create(
                        "bills-dead",
                        "'RedriveAllowPolicy': '{\\'redrivePermission\\': \\'byQueue\\', \\'sourceQueueArns\\': [\\'"
                                + sqs.arn("bills") + "\\']}'")
                .expect(200);
        sqs.create(
                        "bills",
                        "'RedrivePolicy': '{\\'deadLetterTargetArn\\': \\'" + sqs.arn("bills-dead")
                                + "\\', \\'maxReceiveCount\\': 1}'")
                .expect(200);
        fail("moved back", 1);
        String tasks = "{'SourceArn': '" + sqs.arn("bills-dead") + "'}";
        sqs.call("StartMessageMoveTask", tasks).expect(200);
        Await.until(
                "the task is completed",
                PATIENCE,
                () -> sqs.call("ListMessageMoveTasks", tasks)
                        .text("/Results/0/Status")
                        .equals("COMPLETED"));
        receive("bills");
        fail("deleted", 2);
        sqs.on("bills-dead", "DeleteMessage", receive("bills-dead")).expect(200);
        fail("in flight", 3);
        String inFlight = receive("bills-dead");
        fail("waiting", 4);
        sqs.on(
                        "bills",
                        "SendMessage",
                        "'MessageBody': 'large', 'MessageAttributes': {'notes': {'DataType': 'String', 'StringValue': '"
                                + "n".repeat(9_000) + "'}}")
                .expect(200);

        String group = topics + "/bills/consumer-groups/bills";
        askForJobs(group, "dead");
        ask("ListMessageMoveTasks", tasks);
        ask("GetQueueAttributes", "{'QueueUrl': 'bills-dead', 'AttributeNames': ['All']}");
        askForMessages("bills");
        askForMessages("bills-dead");
        ask("DeleteMessage", "{'QueueUrl': 'bills-dead', " + inFlight + "}");
        askForJobs(group, "dead");
    }

    private void fail(String body, int letters) {
        sqs.send("bills", body);
        sqs.on("bills", "ChangeMessageVisibility", receive("bills") + ", 'VisibilityTimeout': 0")
                .expect(200);
        // As in SQS, the next receive makes the dead letter.
        sqs.receive("bills", "'WaitTimeSeconds': 1");
        awaitEvents("bills-dead", letters);
    }

    /** The group has used up its rate, so it must not hand out its ready jobs. */
    private void limits() {
        createTopic("paced");
        String group = createGroup("paced", "worker", "'rate_limit':'1/30d','max_in_flight':'5','fair':'true'");
        for (String key : List.of("anna", "anna", "ben")) {
            send("paced", key);
        }
        sample.call("POST", sample.claim(group) + "/ack", "");
        sample.ask("POST", group + "/claims?wait=0s", "", Map.of());
        askForJobs(group, "ready");
    }

    /** Three groups begin between two events, and only one of them has claimed. A fourth has no options. */
    private void starts() {
        createTopic("late");
        send("late", "before");
        String idle = createGroup("late", "idle", "'start':'now'");
        String busy = createGroup("late", "busy", "'start':'now'");
        sample.call(
                "POST",
                "/definitions",
                "{'text':'streams: {%s: {topics: {late: {groups: {declared: {start: now}, bare: {}}}}}}'}"
                        .formatted(topics.split("/")[2]));
        send("late", "after");
        send("late", "last");
        sample.call("POST", sample.claim(busy) + "/ack", "");
        for (String group : List.of(idle, busy, group("late", "declared"), group("late", "bare"))) {
            askForJobs(group, "ready");
        }
    }

    private void createTopic(String name) {
        sample.call(
                "POST",
                topics,
                Client.topicJson(name, 1, "durability", "persisted", "consumer_offset_durability", "persisted"));
    }

    private String createGroup(String topic, String name, String options) {
        sample.call(
                "POST",
                topics + "/" + topic + "/consumer-groups",
                "{'name':'" + name + "','options':{" + options + "}}");
        return group(topic, name);
    }

    private String group(String topic, String name) {
        return topics + "/" + topic + "/consumer-groups/" + name;
    }

    private void send(String topic, String key) {
        sample.send("POST", topics + "/" + topic + "/events?key=" + key, key, Map.of("Content-Type", "text/plain"))
                .expect(201);
    }

    private void awaitEvents(String topic, int count) {
        Await.until(
                count + " events in " + topic,
                PATIENCE,
                () -> sample.call("GET", topics + "/" + topic + "/events?from=first", "")
                                .path("events")
                                .size()
                        >= count);
    }

    /** Returns the member with the handle. */
    private String receive(String queue) {
        return "'ReceiptHandle': '"
                + sqs.on(queue, "ReceiveMessage", "'WaitTimeSeconds': 20, 'VisibilityTimeout': 43200")
                        .expect(200)
                        .text("/Messages/0/ReceiptHandle")
                + "'";
    }

    private void askForJobs(String group, String state) {
        sample.ask("GET", group + "/jobs?state=" + state, "", Map.of());
        sample.ask("GET", group, "", Map.of());
    }

    private void askForMessages(String queue) {
        ask(
                "ReceiveMessage",
                "{'QueueUrl': '" + queue + "', 'MaxNumberOfMessages': 10, 'AttributeNames': ['All'],"
                        + " 'MessageAttributeNames': ['All'], 'WaitTimeSeconds': 20, 'VisibilityTimeout': 600}");
    }

    private void ask(String action, String body) {
        sample.ask(Answers.Exchange.SQS, action, body, Map.of("key", sqs.keyId(), "secret", sqs.secret()));
    }
}

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.compatibility;

import io.keptlog.system.harness.Await;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.SqsClient;
import java.time.Duration;
import java.util.List;
import java.util.Map;

/** The finished jobs of {@link SampleData}, whose states need data directory 8 or cluster catalog 9. */
final class SampleFinishedJobs {
    private final SampleData sample;
    private final String stream;
    private final SqsClient sqs;

    SampleFinishedJobs(SampleData sample, String server, Client root, String stream) {
        this.sample = sample;
        this.stream = stream;
        this.sqs = SqsClient.of(server, root, stream);
    }

    void write() {
        doneAndSkipped();
        discarded();
        handedOver();
    }

    /** One job is done at once, one is skipped, one is done after it was a dead letter, and one is still ready. */
    private void doneAndSkipped() {
        String topic = stream + "/topics/photos";
        String group = topic + "/consumer-groups/resizer";
        sample.call(
                "POST", stream + "/topics", Client.topicJson("photos", 1, "consumer_offset_durability", "persisted"));
        sample.call("POST", topic + "/consumer-groups", "{'name':'resizer','options':{'lease':'1h'}}");
        send(topic, "done");
        sample.call("POST", sample.claim(group) + "/ack", "");
        for (String key : List.of("skipped", "retried")) {
            send(topic, key);
            sample.call("POST", sample.claim(group) + "/release", "{'outcome':'reject','reason':'no photo'}");
        }
        sample.call("POST", group + "/jobs/skip", "{'state':'dead','key':'skipped'}");
        sample.call("POST", group + "/jobs/retry", "{'state':'dead','key':'retried'}");
        sample.call("POST", sample.claim(group) + "/ack", "");
        send(topic, "ready");
        for (int offset = 0; offset < 4; offset++) {
            sample.ask("GET", group + "/jobs/0/" + offset, "", Map.of());
        }
        for (String state : List.of("done", "skipped")) {
            sample.ask("GET", group + "/jobs?state=" + state, "", Map.of());
        }
    }

    private void discarded() {
        sqs.create("purged", "").expect(200);
        String id = sqs.send("purged", "discarded");
        sqs.call("PurgeQueue", "{'QueueUrl': 'purged'}").expect(200);
        sample.ask("GET", stream + "/jobs?id=" + id, "", Map.of());
    }

    /** A task moves a dead letter to a third queue. */
    private void handedOver() {
        for (String queue : List.of("mails-dead", "elsewhere")) {
            sqs.create(queue, "").expect(200);
        }
        String dead = sqs.arn("mails-dead");
        sqs.create(
                        "mails",
                        "'RedrivePolicy': '{\\'deadLetterTargetArn\\': \\'" + dead + "\\', \\'maxReceiveCount\\': 1}'")
                .expect(200);
        sqs.send("mails", "handed over");
        // A receive after the visibility timeout makes the dead letter, as in SQS.
        Await.until("the dead letter", Duration.ofMinutes(1), () -> {
            sqs.receive("mails", "'WaitTimeSeconds': 1, 'VisibilityTimeout': 0");
            return !sample.call("GET", stream + "/topics/mails-dead/events?from=first", "")
                    .path("events")
                    .isEmpty();
        });
        sqs.call(
                        "StartMessageMoveTask",
                        "{'SourceArn': '" + dead + "', 'DestinationArn': '" + sqs.arn("elsewhere") + "'}")
                .expect(200);
        Await.until(
                "the task is completed",
                Duration.ofMinutes(1),
                () -> sqs.call("ListMessageMoveTasks", "{'SourceArn': '" + dead + "'}")
                        .text("/Results/0/Status")
                        .equals("COMPLETED"));
        for (String queue : List.of("mails", "mails-dead", "elsewhere")) {
            sample.ask("GET", stream + "/topics/" + queue + "/consumer-groups/" + queue + "/jobs/0/0", "", Map.of());
        }
    }

    private void send(String topic, String key) {
        sample.send("POST", topic + "/events?key=" + key, key, Map.of("Content-Type", "text/plain"))
                .expect(201);
    }
}

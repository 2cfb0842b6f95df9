// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.Reply;
import io.keptlog.system.harness.SqsClient;
import io.keptlog.system.harness.WorkGroup;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.web.server.LocalServerPort;

/** The limits for each key, as operators and SQS clients meet them. The rules are in {@code KeyLimitsTest}. */
@ServerTest
class KeyLimitOptionsTest {
    @Autowired
    Client root;

    @LocalServerPort
    int port;

    @Test
    void anSqsClientObeysThemThroughItsMessageGroupIdAndAWaitingReceiveGetsTheNextJob() {
        String stream = root.newStream();
        String server = "http://127.0.0.1:" + port;
        SqsClient sqs = SqsClient.of(server, new Client(server), stream);
        root.post(stream + "/queues", "{'name': 'exports', 'options': {'max_in_flight_per_key': 1}}")
                .expect(200, 201);
        for (String body : List.of("acme 1", "acme 2", "acme 3", "bolt 1")) {
            sqs.on(
                            "exports",
                            "SendMessage",
                            "'MessageBody': '" + body + "', 'MessageGroupId': '" + body.split(" ")[0] + "'")
                    .expect(200);
        }

        Reply first = sqs.receive("exports", "");
        assertThat(SqsClient.bodies(first)).containsExactly("acme 1", "bolt 1");
        String group = stream + "/topics/exports/consumer-groups/"
                + root.get(stream + "/queues/exports").number("/group/id");
        root.get(group)
                .has("/at_limit", true)
                .has("/ready", 2)
                .has("/limited", 2)
                .has("/ready_age_seconds", 0.0)
                .has("/limited_keys/0/key", "acme")
                .has("/limited_keys/0/waiting", 2);

        var waiting = CompletableFuture.supplyAsync(() -> sqs.receive("exports", "'WaitTimeSeconds': 20"));
        sqs.on("exports", "DeleteMessage", "'ReceiptHandle': '" + first.text("/Messages/0/ReceiptHandle") + "'")
                .expect(200);
        assertThat(SqsClient.bodies(waiting.join())).containsExactly("acme 2");
    }

    @Test
    void theOrderPartitionAndASpanOfMoreThanAnHourAreRefused() {
        WorkGroup inOrder = WorkGroup.create(root, root.newTopic(1), "'order': 'partition'");
        WorkGroup limited = WorkGroup.create(root, inOrder.topic(), "'rate_limit_per_key': '500/1h'");

        inOrder.set("'max_in_flight_per_key': 3").expect(400).has("/field", "max_in_flight_per_key");
        assertThat(limited.set("'order': 'partition'").expect(400).text("/reason"))
                .contains("'rate_limit_per_key' cannot be combined");
        assertThat(limited.set("'rate_limit_per_key': '500/61m'").expect(400).text("/reason"))
                .contains("'rate_limit_per_key' must be", "from 1s to 1h");
    }

    @Test
    void optionsForParallelJobsWarnInAGroupThatIsOrderedOnlyByDefault() {
        String topic = root.newTopic(1);
        WorkGroup byDefault = WorkGroup.create(root, topic, "");

        assertThat(byDefault.set("'fair': true").header("Keptlog-Warning"))
                .contains("ordered_by_default", "order=none");
        assertThat(byDefault.set("'max_in_flight_per_key': 3").header("Keptlog-Warning"))
                .contains("ordered_by_default");
        assertThat(byDefault.set("'lease': '1m'").header("Keptlog-Warning")).isEmpty();
        for (String meant : List.of("'order': 'key'", "'order': 'none'", "'queue': 'a.fifo'")) {
            assertThat(WorkGroup.create(root, topic, meant)
                            .set("'fair': true")
                            .expect(204)
                            .header("Keptlog-Warning"))
                    .isEmpty();
        }
    }
}

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.sqs;

import static io.keptlog.system.harness.SqsClient.refused;
import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.Reply;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** What a queue may change on its topic, and what it promises there. */
class QueueTopicsTest extends SqsFixture {
    private static final String EXPIRY = "/options/message_expiry/value";
    private static final String RETENTION = "/Attributes/MessageRetentionPeriod";
    private static final String POLICY = "/Attributes/RedrivePolicy";

    private String log;

    @BeforeEach
    void aReplicatedTopic() {
        root.post(stream + "/topics", Client.topicJson("log", 1)).expect(200);
        log = stream + "/topics/log";
    }

    private Reply attributes(String queue) {
        return sqs.on(queue, "GetQueueAttributes", "'AttributeNames': ['All']").expect(200);
    }

    private Reply set(String queue, String attributes) {
        return sqs.on(queue, "SetQueueAttributes", "'Attributes': {" + attributes + "}");
    }

    @Test
    void everySendToATopicWithAQueueIsSynced() {
        addQueue("log", "audit");

        assertThat(List.of(
                        root.send("POST", log + "/events", "a"),
                        root.send("POST", log + "/events", "b", "Keptlog-Durability", "replicated"),
                        root.produce(log, 0, "c")))
                .allSatisfy(reply ->
                        assertThat(reply.expect(201).header("Iggy-Durability")).isEqualTo("persisted"));
        sqs.send("audit", "d");
        root.get(log + "/durability").has("/partitions/0/persisted_end_offset", 4);
        root.get(stream + "/queues/audit").has("/durability", "persisted");
        root.send("POST", log + "/events?ack=none", "e").expect(202);
    }

    @Test
    void everySendThroughAnInboxIsSynced() {
        String inbox = root.post(log + "/inboxes", "{'name': 'hook'}").text("/path");

        assertThat(root.send("POST", inbox, "paid").expect(201).header("Iggy-Durability"))
                .isEqualTo("persisted");
    }

    @Test
    void theRetentionPeriodChangesOnlyATopicThatWasMadeForTheQueue() {
        addQueue("log", "audit");
        addQueue("jobs", "guest");
        String forever = root.get(log).text(EXPIRY);
        String fourDays = root.get(stream + "/topics/jobs").text(EXPIRY);

        for (String queue : List.of("audit", "guest")) {
            set(queue, "'MessageRetentionPeriod': '60'").expect(200);
            attributes(queue).has(RETENTION, "60");
            sqs.create(queue, "'MessageRetentionPeriod': '60'").expect(200);
        }
        assertThat(root.get(log).text(EXPIRY)).isEqualTo(forever);
        assertThat(root.get(stream + "/topics/jobs").text(EXPIRY)).isEqualTo(fourDays);

        set("jobs", "'MessageRetentionPeriod': '120'").expect(200);
        assertThat(root.get(stream + "/topics/jobs").text(EXPIRY)).isEqualTo("120000000");
    }

    @Test
    void aLimitOfDeliveriesIsARedrivePolicyThatCanBeWrittenBack() {
        assertThat(attributes("jobs").at(POLICY).isMissingNode()).isTrue();
        String group = stream + "/topics/jobs/consumer-groups/jobs";
        root.put(group, "{'options': {'max_deliveries': 2000}}").expect(204);
        var options = root.get(group).at("/options");

        String policy = attributes("jobs").text(POLICY);
        assertThat(policy).contains(":(none)\"", "\"maxReceiveCount\":2000");
        String respelled = policy.replace(":2000", ": \"2000\"");
        for (String text : List.of(policy, respelled)) {
            String attribute = "'RedrivePolicy': '" + text.replace("\"", "\\'") + "'";
            set("jobs", attribute).expect(200);
            sqs.create("jobs", attribute).expect(200);
        }
        assertThat(root.get(group).at("/options")).isEqualTo(options);

        String other = policy.replace("2000", "7").replace("\"", "\\'");
        refused(set("jobs", "'RedrivePolicy': '" + other + "'"), 400, INVALID);
    }
}

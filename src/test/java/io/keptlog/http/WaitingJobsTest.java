// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.keptlog.service.retention.RetentionService;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.Reply;
import io.keptlog.system.harness.WorkGroup;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;

/** What users are told of jobs that wait while retention or a purge goes on. */
@ServerTest
class WaitingJobsTest {
    @Autowired
    Client root;

    @Autowired
    RetentionService retention;

    private WorkGroup groupOfASmallTopic() {
        // Retention deletes only segments that are on stable storage.
        String topic = root.newTopic(1, "durability", "persisted", "max_topic_size", "1MiB", "segment_size", "1MiB");
        return WorkGroup.create(root, topic, "");
    }

    private void sendThreeSegments(WorkGroup group) {
        for (int i = 0; i < 3; i++) {
            root.send("POST", group.topic() + "/events", "x".repeat(1 << 20)).expect(201);
        }
    }

    private void remind(String topic) {
        root.send("POST", topic + "/events?deliver_after=30d&key=anna", "next month")
                .expect(201);
    }

    @Test
    void aCarriedJobIsListedAndRunsButReadersSeeTheGap() {
        WorkGroup group = groupOfASmallTopic().fill("carl");
        group.rejectNext();
        sendThreeSegments(group);
        group.say(group.claim("max_messages=3"), "ack", "").has("/messages", 3);
        retention.round();

        root.get(group.topic() + "/events?from=first").has("/events/0/offset", 3);
        root.get(group.topic()).has("/partitions_count", 1);
        root.get(group.topic() + "/events?partition_id=1000000").expect(404);
        group.get().has("/holds_back_retention", false).has("/lag_messages", 1).has("/blocked_messages/0/key", "carl");
        root.get(group.path() + "/jobs").has("/jobs/0/offset", 0).has("/jobs/0/text", "carl");
        group.post("/jobs/retry", "{'state': 'dead'}").has("/count", 1);
        group.claim("").has("/events/0/offset", 0).has("/events/0/text", "carl");
    }

    @Test
    void aPartitionWithoutMessagesShowsItsCarriedJobsAndStaysForThem() {
        WorkGroup group = WorkGroup.create(root, root.newTopic(1, "message_expiry", "1ms"), "'lease': '1m'")
                .fill("carl");
        group.rejectNext();
        remind(group.topic());
        await().atMost(Duration.ofMinutes(1)).untilAsserted(() -> {
            retention.round();
            root.get(group.topic()).has("/messages_count", 0);
        });

        Reply topic = root.get(group.topic());
        assertThat(topic.text("/partitions/0/carried_size")).endsWith(" B").isEqualTo(topic.text("/carried_size"));
        group.post("/jobs/skip", "{'before': 'now', 'dry_run': true}").has("/count", 1);
        assertThat(root.delete(group.topic() + "/partitions?partitions_count=1")
                        .refused(409, 409, "unfinished_jobs")
                        .text("/reason"))
                .contains("2 unfinished jobs");
    }

    @Test
    void theGroupAndTheExplanationNameWhoHoldsTheSpace() {
        WorkGroup group = groupOfASmallTopic();
        group.claim("").expect(204);
        sendThreeSegments(group);
        retention.round();
        assertThat(group.get().has("/holds_back_retention", true).text("/partitions/0/retention_hold"))
                .contains(group.name(), "offset 0 of partition 0");
        assertThat(root.get(group.topic() + "/durability").text("/problems/0"))
                .contains(group.name(), "offset 0 of partition 0");
    }

    @Test
    void anEventForNextMonthDoesNotCountAsWaitingForTheGroupsDelay() {
        WorkGroup group = WorkGroup.create(root, root.newTopic(1), "'delay': '1h'");
        remind(group.topic());
        group.claim("").expect(204);
        group.get().has("/scheduled", 1).has("/partitions/0/waits_for_delay", false);
        group.fill("ben").get().has("/partitions/0/waits_for_delay", true);
    }

    @Test
    void aClaimOrAnAcknowledgementThatRacesAPurgeIsNoMissingPartition() {
        WorkGroup group = WorkGroup.create(root, root.newTopic(1), "'order': 'none'");
        var purges = CompletableFuture.runAsync(() -> {
            for (int i = 0; i < 40; i++) {
                root.produce(group.topic(), 0, "a", "b", "c", "d", "e", "f", "g", "h");
                root.delete(group.topic() + "/purge").expect(204);
            }
        });
        while (!purges.isDone()) {
            Reply claim = group.claim("").expect(200, 204);
            if (claim.status() == 200) {
                group.say(claim, "release", "{'outcome': 'return'}").expect(200, 409);
            }
        }
        purges.join();
    }
}

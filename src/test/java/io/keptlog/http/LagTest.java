// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.keptlog.service.retention.RetentionService;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.Reply;
import io.keptlog.system.harness.WorkGroup;
import java.time.Duration;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;

/** How far groups and consumers are behind, in replies and in the metrics. */
@ServerTest
class LagTest {
    private static final Duration SOON = Duration.ofSeconds(60);

    @Autowired
    Client root;

    @Autowired
    RetentionService retention;

    private String twoAndThreeMessages() {
        String topic = root.newTopic(2);
        root.produce(topic, 0, "a", "b");
        root.produce(topic, 1, "c", "d", "e");
        return topic;
    }

    @Test
    void aGroupLagsByWhatItHasNotAcknowledgedAndByTheAgeOfTheOldest() {
        long beganMillis = System.currentTimeMillis();
        WorkGroup group = WorkGroup.create(root, twoAndThreeMessages(), "");
        group.get().has("/lag_messages", 5).has("/complete", true);
        Reply oldest = group.claim("partition_id=0");
        group.say(group.claim("partition_id=0"), "ack", "").expect(200);
        await().atMost(SOON).until(() -> group.get().at("/lag_seconds").asDouble() > 0);
        Reply shown = group.get()
                .has("/lag_messages", 4)
                .has("/open_claims", 1)
                .has("/claimed", 1)
                .has("/partitions/0/lag_messages", 1);
        assertThat(shown.at("/lag_seconds").asDouble() * 1_000)
                .isLessThan((double) (System.currentTimeMillis() - beganMillis + 2));
        root.get(group.topic() + "/consumer-groups").has("/0/lag_messages", 4);
        group.say(oldest, "ack", "").expect(200);
        group.get().has("/partitions/0/stored_offset", 1).has("/partitions/0/lag_seconds", 0.0);
    }

    @Test
    void aConsumerAlsoLagsWhereItHasNoOffset() {
        String topic = twoAndThreeMessages();
        root.storeOffset(topic, 0, "billing", 0).expect(204);
        root.get(topic + "/consumers")
                .has("/totals/0/consumer_name", "billing")
                .has("/totals/0/lag_messages", 4)
                .has("/totals/0/partitions_without_offset", 1);
    }

    @Test
    void theListOfAllGroupsHasThoseThatTheCallerMayRead() {
        WorkGroup group = WorkGroup.create(root, twoAndThreeMessages(), "");
        WorkGroup.create(root, root.newTopic(1), "");
        String user = root.newUser("{'global': {'poll_messages': true}, 'streams': {'"
                + group.topic().split("/", -1)[2] + "': {'read_topics': true}}}");
        Reply all = root.login(user, "a word")
                .get("/consumer-groups")
                .has("/groups/0/name", group.name())
                .has("/groups/0/lag_messages", 5)
                .has("/more", false);
        assertThat(all.at("/groups")).hasSize(1);
        all.has("/groups/0/topic_name", root.get(group.topic()).text("/name"));
    }

    @Test
    void aGroupHoldsBackRetentionFromItsFirstClaimAlsoWithoutAnOffset() {
        String topic = root.newTopic(1, "segment_size", "1 MiB");
        WorkGroup group = WorkGroup.create(root, topic, "");
        group.claim("").expect(204);
        RetentionOverHttpTest.seal(root, topic, 1);
        root.get(topic + "/messages/flush/0/true").expect(200);
        root.put(topic, "{'message_expiry': 1}").expect(204);
        retention.round();
        root.delete(topic + "/partitions/0?segments_count=1").expect(204);
        root.get(topic).has("/messages_count", 2);
        group.get().has("/holds_back_retention", true);

        group.say(group.claim("max_messages=2"), "ack", "").expect(200);
        await().atMost(SOON).untilAsserted(() -> {
            retention.round();
            root.get(topic).has("/messages_count", 0);
        });
        group.get().has("/holds_back_retention", false);
    }

    @Test
    void theMetricsNameTopicsGroupsAndConsumers() {
        String topic = twoAndThreeMessages();
        root.storeOffset(topic, 0, "billing", 0).expect(204);
        WorkGroup group = WorkGroup.create(root, topic, "");
        group.rejectNext();
        group.set("'paused': true").expect(204);
        String names = "stream=\"" + root.get(Client.streamOf(topic)).text("/name") + "\",topic=\""
                + root.get(topic).text("/name") + "\"} ";
        String ofGroup = "group=\"" + group.name() + "\"," + names;
        await().atMost(SOON)
                .untilAsserted(() -> assertThat(
                                root.get("/actuator/prometheus").text().lines().filter(line -> line.contains(names)))
                        .contains(
                                "keptlog_consumer_lag_messages{consumer=\"billing\",group=\"\"," + names + "4.0",
                                "keptlog_consumer_lag_messages{consumer=\"\"," + ofGroup + "5.0",
                                "keptlog_group_paused{" + ofGroup + "1.0",
                                "keptlog_group_blocked_messages{" + ofGroup + "1.0",
                                "keptlog_group_dead_messages{" + ofGroup + "1.0",
                                "keptlog_group_failed_messages_total{" + ofGroup + "1.0",
                                "keptlog_group_done_messages_total{" + ofGroup + "0.0",
                                "keptlog_topic_messages{" + names + "5.0",
                                "keptlog_topic_appended_messages_total{" + names + "5.0"));
    }
}

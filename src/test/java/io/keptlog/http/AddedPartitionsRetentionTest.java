// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.keptlog.service.retention.RetentionService;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.Reply;
import java.time.Duration;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;

/** Retention does not wait for a consumer in partitions that were added. */
@ServerTest
class AddedPartitionsRetentionTest {
    @Autowired
    Client root;

    @Autowired
    RetentionService retention;

    private String topicReadByBilling(String expiry) {
        String topic = root.newTopic(1, "message_expiry", expiry, "durability", "persisted");
        root.produce(topic, 0, "read");
        root.storeOffset(topic, 0, "billing", 0).expect(200, 204);
        return topic;
    }

    private Reply next(String topic, String consumer) {
        return root.poll(topic, "partition_id=1&kind=next&count=10&auto_commit=true&consumer_id=" + consumer);
    }

    @Test
    void theConsumerGetsTheGapOnceAndANewOneGetsNone() {
        String topic = topicReadByBilling("1ms");
        root.post(topic + "/partitions", "{'partitions_count': 1}").expect(200);
        root.produce(topic, 1, "never", "read");
        await().atMost(Duration.ofMinutes(1)).untilAsserted(() -> {
            retention.round();
            root.get(topic).has("/partitions/1/messages_count", 0);
        });

        assertThat(next(topic, "new").at("/gap").isObject()).isFalse();
        next(topic, "billing").has("/gap/from_offset", 0).has("/gap/to_offset", 2);
        assertThat(next(topic, "billing").at("/gap").isObject()).isFalse();
    }

    @Test
    void theDryRunAndTheReplyNameTheConsumer() {
        String topic = topicReadByBilling("1d");
        for (boolean dryRun : new boolean[] {true, false}) {
            Reply reply = root.post(topic + "/partitions", "{'partitions_count': 1, 'dry_run': %s}", dryRun);
            assertThat(reply.expect(200).header("Keptlog-Warning"))
                    .startsWith("consumers_unprotected")
                    .contains("consumer 'billing'");
            root.get(topic).has("/partitions_count", dryRun ? 1 : 2);
        }
    }

    @Test
    void aTopicWithoutRetentionGetsNoWarning() {
        String topic = root.newTopic(1);
        root.produce(topic, 0, "read");
        root.storeOffset(topic, 0, "billing", 0).expect(200, 204);

        assertThat(root.post(topic + "/partitions", "{'partitions_count': 1}")
                        .expect(200)
                        .header("Keptlog-Warning"))
                .isEmpty();
    }
}

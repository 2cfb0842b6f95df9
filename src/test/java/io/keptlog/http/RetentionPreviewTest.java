// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.service.retention.RetentionService;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.Reply;
import io.keptlog.system.harness.WorkGroup;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;

/** The count of what retention may delete, compared with what it then deletes. */
@ServerTest
class RetentionPreviewTest {
    /** Two of these do not fit into a segment of 1 MiB. */
    private static final String LARGE = "x".repeat(600_000);

    @Autowired
    Client root;

    @Autowired
    RetentionService retention;

    private String topicWithSegments(int... segments) {
        String topic = root.newTopic(segments.length, "segment_size", "1 MiB", "durability", "persisted");
        for (int partition = 0; partition < segments.length; partition++) {
            for (int i = 0; i < segments[partition]; i++) {
                root.produce(topic, partition, LARGE);
            }
        }
        return topic;
    }

    private Reply preview(String topic, String query) {
        return root.get(topic + "/retention" + query).expect(200);
    }

    private long deletedBy(String topic, String option, String value) {
        long before = root.get(topic).number("/messages_count");
        root.put(topic, "{'%s': '%s'}", option, value).expect(204);
        retention.round();
        return before - root.get(topic).number("/messages_count");
    }

    @Test
    void aConsumerProtectsOnlyThePartitionsInWhichItHasAnOffset() {
        String topic = topicWithSegments(3, 2);
        root.storeOffset(topic, 0, "billing", 0).expect(204);

        preview(topic, "?message_expiry=1us")
                .has("/message_expiry", 1)
                .has("/messages", 5)
                .has("/due", 5)
                .has("/deletable", 3)
                .has("/partitions/0/holders/0/consumer_name", "billing")
                .has("/partitions/0/holders/0/offset", 1)
                .has("/unprotected/0/consumer_name", "billing")
                .has("/unprotected/0/partitions_without_offset", 1)
                .has("/unprotected/0/deletable", 2);
        retention.round();
        preview(topic, "").has("/messages", 5).has("/due", 0);

        assertThat(deletedBy(topic, "message_expiry", "1us")).isEqualTo(3);
        preview(topic, "").has("/due", 2).has("/deletable", 0).has("/partitions/0/first_offset", 1);
    }

    @Test
    void aSizeLimitIsCountedAsRetentionAppliesIt() {
        String topic = topicWithSegments(3, 2);
        preview(topic, "?message_expiry=1h").has("/due", 0);
        preview(topic, "?max_topic_size=1MiB").has("/deletable", 3);
        assertThat(deletedBy(topic, "max_topic_size", "1MiB")).isEqualTo(3);
    }

    @Test
    void aGroupProtectsItsBacklogWithoutAnOffsetUnlessItIsAPlainOne() {
        String topic = topicWithSegments(3);
        root.post(topic + "/consumer-groups", "{'name': 'plain'}").expect(200);
        WorkGroup workers = WorkGroup.create(root, topic, "'order': 'none'");
        preview(topic, "?message_expiry=1us").has("/deletable", 0).has("/protecting_groups/0", 1);
        workers.say(workers.claim("max_messages=1"), "ack", "{}").expect(200);

        Reply preview = preview(topic, "?message_expiry=1us")
                .has("/deletable", 1)
                .has("/unprotected/0/consumer_name", "plain")
                .has("/unprotected/0/messages", 3);

        assertThat(preview.at("/unprotected")).hasSize(1);
        assertThat(deletedBy(topic, "message_expiry", "1us")).isEqualTo(1);
    }

    @Test
    void limitsAreCheckedAsInAChangeAndNeedItsPermission() {
        String topic = topicWithSegments(0);
        for (String query :
                new String[] {"message_expiry=60", "message_expiry=soon", "max_topic_size=1KiB", "ttl=1h"}) {
            root.get(topic + "/retention?" + query).expect(400);
        }
        preview(topic, "?message_expiry=unlimited&max_topic_size=unlimited").has("/messages", 0);

        Client reader = root.login(root.newUser("{'global': {'read_topics': true}}"), "a word");
        reader.get(topic + "/retention").expect(200);
        reader.get(topic + "/retention?message_expiry=1h").expect(403);
        root.login(root.newUser("null"), "a word").get(topic + "/retention").expect(403);
    }
}

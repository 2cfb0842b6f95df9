// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.service.retention.RetentionService;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.Reply;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;

/** What message_expiry and max_topic_size delete, as readers and the log see it. */
@ServerTest
@ExtendWith(OutputCaptureExtension.class)
class RetentionOverHttpTest {
    @Autowired
    Client root;

    @Autowired
    RetentionService retention;

    /** Fills segments of 1 MiB until so many are sealed. */
    static void seal(Client client, String topic, int segments) {
        for (int i = 0; i < segments + 1; i++) {
            client.produce(topic, 0, "x".repeat(600_000));
        }
    }

    /** A topic with so many sealed segments on stable storage, so that retention can delete them. */
    private String topicWithSealed(int segments) {
        String topic = root.newTopic(1, "segment_size", "1 MiB");
        seal(root, topic, segments);
        root.get(topic + "/messages/flush/0/true").expect(200);
        return topic;
    }

    private void limit(String topic, String member, long value) {
        String name = root.get(topic).text("/name");
        root.put(topic, "{'name': '%s', '%s': %d}", name, member, value).expect(204);
        retention.round();
    }

    private long segments(String topic) {
        return root.get(topic).number("/partitions/0/segments_count");
    }

    private String told(String topic, String what) {
        String partition = topic.replaceAll("/streams/(\\d+)/topics/(\\d+)", "$1/$2/0");
        return "INFO .*partition " + partition + " \\(.+/" + root.get(topic).text("/name") + "\\): " + what;
    }

    @Test
    void aRepeatWhoseMessagesAreDeletedGetsACodeOfItsOwn() {
        String topic = root.newTopic(1, "segment_size", "1 MiB");
        String[] headers = {
            "Content-Type", Client.NDJSON,
            "Keptlog-Partition", "0",
            "Keptlog-Producer-Id", "7",
            "Keptlog-Producer-Epoch", "0",
            "Keptlog-Producer-Sequence", "0"
        };
        root.send("POST", topic + "/messages", "a\nb", headers).expect(201);
        seal(root, topic, 1);
        root.get(topic + "/messages/flush/0/true").expect(200);
        limit(topic, "message_expiry", 1);

        root.send("POST", topic + "/messages", "x\ny", headers)
                .refused(409, 409, "sequence_not_compared")
                .has("/confirmations/0/end_offset", 2);
        root.send("POST", topic + "/messages?ack=none", "x\ny", headers).refused(409, 409, "sequence_not_compared");
        root.send("POST", topic + "/messages", "x\ny\nz", headers)
                .refused(409, 409, "sequence_not_compared")
                .has("/expected_sequence", 2);
        root.get(topic).has("/messages_count", 0);
    }

    @Test
    void segmentsThatAreTooOldAreDeletedAndTheReaderIsToldWhatIsMissing(CapturedOutput output) {
        String topic = topicWithSealed(2);
        retention.round();
        assertThat(segments(topic)).as("without a limit everything stays").isEqualTo(3);
        limit(topic, "message_expiry", 1);
        assertThat(segments(topic))
                .as("an empty segment takes the next message")
                .isEqualTo(1);
        assertThat(root.get("/actuator/prometheus").text())
                .containsPattern("keptlog_segments_deleted_total\\{[^}]*retention[^}]*} [1-9]");
        Reply polled = root.poll(topic, "kind=offset&value=0")
                .has("/gap/from_offset", 0)
                .has("/gap/to_offset", 3)
                .has("/gap/reason", "retention")
                .has("/current_offset", 2);
        assertThat(polled.offsets()).isEmpty();
        assertThat(root.poll(topic, "kind=last&count=1").offsets()).isEmpty();
        root.get(topic).has("/messages_count", 0);
        root.produce(topic, 0, "next").has("/confirmations/0/base_offset", 3);
        assertThat(output.getOut())
                .containsPattern(told(topic, "deleted offsets 0 to 1, \\d+ bytes \\(message_expiry\\)"));
    }

    @Test
    void aDeletionOnRequestIsLoggedWithItsRange(CapturedOutput output) {
        String topic = topicWithSealed(1);
        root.delete(topic + "/partitions/0?segments_count=1").expect(204);
        assertThat(output.getOut()).containsPattern(told(topic, "deleted offset 0, \\d+ bytes \\(on request\\)"));
    }

    /** This is also what remains when a deletion that was already decided overtakes the move. */
    @Test
    void aConsumerThatMovesBackToDeletedMessagesIsToldWhatIsMissing() {
        String topic = topicWithSealed(2);
        root.storeOffset(topic, 0, "billing", 2).expect(204);
        limit(topic, "message_expiry", 1);

        root.storeOffset(topic, 0, "billing", 0).expect(204);

        root.poll(topic, "kind=next&consumer_id=billing")
                .has("/gap/from_offset", 1)
                .has("/gap/to_offset", 3)
                .has("/gap/reason", "retention");
    }

    @Test
    void theSizeLimitKeepsTheNewestSealedSegments(CapturedOutput output) {
        String topic = topicWithSealed(4);
        limit(topic, "max_topic_size", 2 << 20);
        assertThat(segments(topic)).isEqualTo(4);
        Reply first = root.poll(topic, "kind=first&count=1");
        assertThat(first.offsets().getFirst()).isPositive();
        assertThat(first.json().has("gap")).isFalse();
        assertThat(output.getOut()).containsPattern(told(topic, "deleted .*\\(max_topic_size\\)"));
    }

    @Test
    void aSegmentThatAConsumerHasNotReadIsKept() {
        String topic = topicWithSealed(3);
        root.storeOffset(topic, 0, "slow", 0).expect(204);
        limit(topic, "message_expiry", 1);
        assertThat(root.poll(topic, "kind=next&consumer_id=slow&count=1").offsets())
                .as("what comes after the stored offset is still there")
                .containsExactly(1L);
        root.storeOffset(topic, 0, "slow", 3).expect(204);
        retention.round();
        assertThat(segments(topic)).isEqualTo(1);
    }
}

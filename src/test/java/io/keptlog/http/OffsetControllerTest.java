// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.RawSocket;
import io.keptlog.system.harness.Reply;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.web.server.LocalServerPort;

@ServerTest
class OffsetControllerTest {
    @Autowired
    Client root;

    @LocalServerPort
    int port;

    private String topic = "";
    private String offsets = "";

    @BeforeEach
    void aTopicWithFiveMessages() {
        topic = root.newTopic(2);
        offsets = topic + "/consumer-offsets";
        root.produce(topic, 0, "a", "b", "c", "d", "e");
    }

    @ParameterizedTest
    @ValueSource(strings = {"replicated", "persisted"})
    void anOffsetIsStoredReadRewoundAndDeletedAtBothPolicies(String durability) {
        topic = root.newTopic(1, "consumer_offset_durability", durability);
        root.produce(topic, 0, "a", "b", "c");
        root.offset(topic, 0, "billing").refused(404, 404, "not_found");
        root.storeOffset(topic, 0, "billing", 2).expect(204);
        root.offset(topic, 0, "billing")
                .expect(200)
                .hasMembers("", "partition_id", "current_offset", "stored_offset")
                .has("/stored_offset", 2)
                .has("/current_offset", 2);
        root.storeOffset(topic, 0, "billing", 0).expect(204);
        root.offset(topic, 0, "billing").has("/stored_offset", 0);
        root.delete(topic + "/consumer-offsets/billing").expect(204);
        root.offset(topic, 0, "billing").refused(404, 404, "not_found");
        root.delete(topic + "/consumer-offsets/billing").refused(404, 3021, "consumer_offset_not_found");
    }

    @Test
    void withoutNamesItIsConsumer1OfPartition0() {
        root.put(offsets, "{'offset': 3, 'partition_id': null}").expect(204);
        root.get(offsets).has("/stored_offset", 3);
        root.get(offsets + "?consumer_id=1&partition_id=0&consumer_kind=consumer")
                .has("/stored_offset", 3);
        root.delete(offsets + "/1").expect(204);
    }

    @Test
    void aNameAndTheNumberItHashesToAreTheSameConsumer() {
        // XXH32 with seed 0 of "a" is 0x550d7456.
        root.storeOffset(topic, 0, "a", 1).expect(204);
        root.offset(topic, 0, Long.toString(0x550d7456L)).has("/stored_offset", 1);
        root.put(offsets, "{'consumer_id': 4294967295, 'offset': 4}").expect(204);
        root.offset(topic, 0, "4294967295").has("/stored_offset", 4);
    }

    @ParameterizedTest
    @ValueSource(strings = {"5", "2147483653", "9007199254740993", "9223372036854775808", "18446744073709551615"})
    void anOffsetBeyondTheNewestMessageIsRefused(String offset) {
        root.put(offsets, "{'offset': " + offset + "}")
                .refused(400, 4100, "invalid_offset")
                .has("/field", "offset");
        root.put(offsets, "{'partition_id': 1, 'offset': 0}").refused(400, 4100, "invalid_offset");
        root.get(offsets).refused(404, 404, "not_found");
    }

    @Test
    void whatIsAbsentOrWrongHasItsCode() {
        root.put(offsets, "{'partition_id': 7, 'offset': 0}").refused(404, 3007, "partition_not_found");
        root.get(offsets + "?partition_id=7").refused(404, 3007, "partition_not_found");
        String absent = "/streams/absent/topics/t/consumer-offsets";
        root.put(absent, "{'offset': 0}").refused(404, 1009, "stream_id_not_found");
        root.get(absent).refused(404, 404, "not_found");
        root.delete(absent + "/1").refused(404, 1009, "stream_id_not_found");
        root.put(offsets, "{'offset': 0, 'consumer_kind': 'nobody'}").refused(400, 3, "invalid_command");
        root.put(offsets, "{'consumer_id': 1}").refused(400);
    }

    @Test
    void everyConsumerOfATopicIsListedWithHowFarItIsBehind() {
        assertThat(root.get(topic + "/consumers").expect(200).at("/consumers")).isEmpty();
        root.produce(topic, 1, "f");
        root.storeOffset(topic, 0, "4294967295", 1).expect(204);
        root.storeOffset(topic, 0, "7", 4).expect(204);
        root.storeOffset(topic, 1, "7", 0).expect(204);
        Reply listed = root.get(topic + "/consumers").has("/more", false);
        assertThat(listed.at("/consumers").valueStream())
                .extracting(Object::toString)
                .containsExactly(listed(7, 0, 4, 4), listed(4294967295L, 0, 1, 4), listed(7, 1, 0, 0));
        root.delete(offsets + "/7").expect(204);
        assertThat(root.get(topic + "/consumers").at("/consumers")).hasSize(2);
        root.get(topic + "/messages?consumer_id=billing&kind=next&count=1&auto_commit=true")
                .expect(200);
        assertThat(root.get(topic + "/consumers").at("/consumers").valueStream())
                .as("a consumer is listed by the name that it uses")
                .anyMatch(c -> c.path("consumer_name").asString().equals("billing")
                        && c.path("consumer_id").asLong() == 1795796488L);
        root.get("/streams/absent/topics/t/consumers").refused(404, 404, "not_found");
    }

    private static String listed(long consumer, int partition, int stored, int current) {
        return Client.json(
                "{'consumer_id':%d,'consumer_kind':'consumer','partition_id':%d,'stored_offset':%d,'current_offset':%d,'lag':%d}",
                consumer, partition, stored, current, current - stored);
    }

    // Reported elsewhere: Iggy PR 2798.
    @Test
    void currentOffsetNeverShrinksWhenSegmentsAreDeleted() {
        String sealed = root.newTopic(1, "segment_size", "1 MiB");
        RetentionOverHttpTest.seal(root, sealed, 2);
        root.storeOffset(sealed, 0, "1", 2).expect(204);
        root.delete(sealed + "/partitions/0?segments_count=2").expect(204);
        root.offset(sealed, 0, "1").has("/current_offset", 2).has("/stored_offset", 2);
    }

    @Test
    void aMisspelledPartitionOrConsumerDoesNotMeanTheDefault() {
        String topic = root.newTopic(2);
        String offsets = topic + "/consumer-offsets";
        root.produce(topic, 0, "a", "b");
        root.put(offsets, "{'offset': 0}").expect(204);

        root.put(offsets, "{'partition': 1, 'offset': 1}").refused(400).has("/field", "partition");
        root.put(offsets, "{'consumer': 'ann', 'offset': 1}").refused(400).has("/field", "consumer");
        root.put(offsets + "?partition_id=1", "{'offset': 1}").refused(400).has("/field", "partition_id");
        root.get(offsets + "?consumer=ann").refused(400);
        root.delete(offsets + "/1?partition=1").refused(400);

        root.get(offsets).expect(200).has("/stored_offset", 0);
    }

    @Test
    void aNameWithTheHashOfAnotherIsRefusedWhereverItWouldUseThatOffset() {
        root.storeOffset(topic, 0, "worker-45247", 2).expect(204);
        String poll = "?partition_id=0&consumer_id=worker-169225&";
        String events = "Accept: text/event-stream";
        for (Reply reply : List.of(
                root.storeOffset(topic, 0, "worker-169225", 0),
                root.offset(topic, 0, "worker-169225"),
                root.delete(offsets + "/worker-169225"),
                root.get(topic + "/messages" + poll + "kind=next"),
                root.get(topic + "/messages" + poll + "kind=next&wait=1s"),
                root.get(topic + "/messages" + poll + "kind=first&auto_commit=true"),
                root.send("POST", topic + "/messages/deferred" + poll + "kind=first&auto_commit=true", ""),
                RawSocket.get(port, topic + "/messages" + poll + "kind=next", events),
                RawSocket.get(port, topic + "/messages" + poll + "kind=first&auto_commit=true", events))) {
            reply.refused(400, 6, "invalid_identifier").has("/field", "consumer_id");
        }
        root.get(topic + "/messages" + poll + "kind=first").has("/count", 5);
        root.offset(topic, 0, "worker-45247").has("/stored_offset", 2);
    }
}

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.definitions;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.domain.ErrorCode;
import io.keptlog.service.Refusal;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.MovingKeys;
import io.keptlog.system.harness.WorkGroup;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;

/** The durability and the partitions of the topics that a file declares. */
class DeclaredTopicsTest extends DefinitionsFixture {
    private static final String PARTITIONS =
            "streams: {shop: {topics: {orders: {partitions: %d, groups: {billing: }}}}}";

    @Autowired
    DefinitionsService definitions;

    @Test
    void aNewTopicIsPersistedTwiceAndAnExistingOneStaysAsItIs() {
        root.createStream(shop);
        root.createTopic(shop, "old", 1, "replicated");

        apply("streams: {shop: {topics: {old: , orders: , fast: {options: {durability: replicated}}}}}");

        assertDurabilities("old", "replicated", "replicated");
        assertDurabilities("orders", "persisted", "persisted");
        assertDurabilities("fast", "replicated", "persisted");
        JsonNode exported = JsonMapper.shared()
                .readTree(root.get("/definitions?format=json").text("/text"))
                .at("/streams/" + shop + "/topics");
        assertThat(exported.at("/old/options").toString())
                .isEqualTo(Client.json("{'consumer_offset_durability':'replicated','durability':'replicated'}"));
        assertThat(exported.at("/fast/options").toString()).isEqualTo(Client.json("{'durability':'replicated'}"));
    }

    private void assertDurabilities(String topic, String ofMessages, String ofOffsets) {
        root.get(Client.topic(shop, topic))
                .has("/options/durability/value", ofMessages)
                .has("/options/consumer_offset_durability/value", ofOffsets);
    }

    @Test
    void partitionsAreAddedOnlyOnceAnOrderedGroupHasNoJobs() {
        apply(PARTITIONS.formatted(1));
        var group = new WorkGroup(root, orders, "billing").fill(MovingKeys.MOVES);
        DefinitionsFile more = file(PARTITIONS.formatted(2));

        for (boolean dryRun : new boolean[] {true, false}) {
            assertThat(send(root, more, dryRun)
                            .refused(409, 409, "unfinished_jobs")
                            .text("/reason"))
                    .contains("orders", "billing", "overtake");
        }
        // With any code but BAD_REQUEST, a server tries its own file again until the jobs are finished.
        Refusal.expect(ErrorCode.UNFINISHED_JOBS, () -> definitions.applyAtStart(more, shop));
        root.get(orders).has("/partitions_count", 1);

        group.say(group.claim(""), "ack", "").expect(200);
        send(root, more, false).expect(200);
        root.get(orders).has("/partitions_count", 2);
    }

    @Test
    void aFileThatAddsPartitionsNamesTheConsumersForWhichRetentionWillNotWait() {
        String topic = "streams: {shop: {topics: {orders: {partitions: %d, options: {message_expiry: 7d}}}}}";
        apply(topic.formatted(1));
        root.produce(orders, 0, "read");
        root.storeOffset(orders, 0, "audit", 0).expect(200, 204);

        for (boolean dryRun : new boolean[] {true, false}) {
            assertThat(send(root, file(topic.formatted(2)), dryRun).expect(200).text("/warnings/0"))
                    .contains("orders", "consumer 'audit'");
        }
        root.produce(orders, 1, "open to sends");
    }
}

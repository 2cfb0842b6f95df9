// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.Reply;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;

@ServerTest
class StreamControllerTest {
    @Autowired
    Client root;

    private Reply create(String name) {
        return root.post("/streams", "{'name': '%s'}", name);
    }

    @Test
    void aStreamIsCreatedListedAndFoundByIdAndName() {
        String name = Client.freshName("listed");
        Reply made = create(name)
                .expect(200)
                .hasMembers(
                        "", "id", "created_at", "name", "size", "messages_count", "topics_count", "options", "topics")
                .has("/size", "0 B")
                .has("/messages_count", 0)
                .has("/topics", List.of());
        assertThat(root.get("/streams/" + made.number("/id")).json()).isEqualTo(made.json());
        assertThat(root.get("/streams/" + name).json()).isEqualTo(made.json());
        assertThat(root.get("/streams").expect(200).json().valueStream())
                .filteredOn(s -> s.path("name").asString().equals(name))
                .singleElement()
                .satisfies(listed -> assertThat(listed.has("topics")).isFalse())
                .satisfies(listed -> assertThat(listed.path("created_at")).isEqualTo(made.at("/created_at")));
    }

    @Test
    void countsAndSizesOfAStreamAreThoseOfItsTopics() {
        String topic = root.newTopic(2);
        root.produce(topic, 0, "a", "b");
        root.produce(topic, 1, "c");
        Reply stream = root.get(Client.streamOf(topic))
                .expect(200)
                .has("/messages_count", 3)
                .has("/topics_count", 1)
                .has("/topics/0/messages_count", 3)
                .has("/topics/0/partitions_count", 2);
        assertThat(stream.text("/size")).isNotEqualTo("0 B").endsWith("B");
    }

    @Test
    void aNameIsTakenOnceAndIsFreeAfterDeletionUnderANewId() {
        String name = Client.freshName("taken");
        long first = create(name).expect(200).number("/id");
        Reply refused =
                create(name).refused(400, 1012, "stream_name_already_exists").has("/field", "name");
        assertThat(refused.text("/reason")).contains(name);
        root.delete("/streams/" + name).expect(204);
        root.get("/streams/" + first).refused(404, 404, "not_found");
        assertThat(create(name).expect(200).number("/id")).isGreaterThan(first);
    }

    @Test
    void aStreamIsRenamedToAFreeNameOrItsOwn() {
        String name = Client.freshName("before");
        String other = Client.freshName("other");
        String next = Client.freshName("after");
        create(name).expect(200);
        create(other).expect(200);
        root.put("/streams/" + name, "{'name': '%s'}", name).expect(204);
        root.put("/streams/" + name, "{'name': '%s'}", other).refused(400, 1012, "stream_name_already_exists");
        root.put("/streams/" + name, "{'name': ''}").refused(400, 1013, "invalid_stream_name");
        root.put("/streams/" + name, "{'name': '%s'}", next).expect(204);
        root.get("/streams/" + next).expect(200);
        root.get("/streams/" + name).refused(404, 404, "not_found");
    }

    @Test
    void whatIsAbsentIs404WithTheFieldInChanges() {
        for (Reply reply : List.of(
                root.put("/streams/absent", "{'name': 'x'}"),
                root.delete("/streams/absent"),
                root.delete("/streams/4294967295"),
                root.delete("/streams/absent/purge"))) {
            reply.refused(404, 1009, "stream_id_not_found").has("/field", "stream_id");
        }
        root.get("/streams/absent").refused(404, 404, "not_found");
    }

    @Test
    void streamOptionsBelongToAClusterAndAreRefusedByName() {
        Reply refused = root.post("/streams", "{'name': 'quorum', 'options': {'ensemble_size': '3'}}")
                .refused(400, 4041, "unsupported_option_key");
        assertThat(refused.text("/reason")).contains("ensemble_size", "keptlog.cluster.metadata-uri");
        root.post("/streams", "{'name': 'quorum', 'options': {'color': 'red'}}")
                .refused(400, 4041, "unsupported_option_key");
        root.post("/streams", "{'name': 'quorum', 'ack_quorum': 3}")
                .refused(400)
                .has("/field", "ack_quorum");
        Reply ofATopic = root.post("/streams", "{'name': 'quorum', 'durability': 'persisted'}")
                .refused(400);
        assertThat(ofATopic.text("/reason")).contains("setting of a topic");
        root.get("/streams/quorum").refused(404, 404, "not_found");
    }

    @Test
    void purgeEmptiesEveryTopicAndItsOffsets() {
        String topic = root.newTopic(2);
        root.produce(topic, 0, "a", "b");
        root.storeOffset(topic, 0, "7", 1).expect(204);
        root.delete(Client.streamOf(topic) + "/purge").expect(204);
        root.poll(topic, "count=10").has("/count", 0);
        root.offset(topic, 0, "7").refused(404, 404, "not_found");
        root.produce(topic, 0, "c").has("/confirmations/0/base_offset", 0);
        assertThat(root.poll(topic, "kind=first").payloads()).containsExactly("c");
    }
}

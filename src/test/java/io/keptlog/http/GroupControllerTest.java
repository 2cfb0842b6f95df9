// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.Reply;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;

@ServerTest
class GroupControllerTest {
    @Autowired
    Client root;

    private String topic = "";
    private String groups = "";

    @BeforeEach
    void aTopic() {
        topic = root.newTopic(3);
        groups = topic + "/consumer-groups";
    }

    @Test
    void aGroupIsCreatedListedFoundAndDeleted() {
        Reply made = root.post(groups, "{'name': 'billing'}")
                .expect(200)
                .has("/id", 0)
                .has("/partitions_count", 3)
                .has("/members_count", 0)
                .has("/members", List.of());
        assertThat(root.get(groups + "/billing").json()).isEqualTo(made.json());
        assertThat(root.get(groups + "/0").json()).isEqualTo(made.json());
        root.get(groups)
                .expect(200)
                .has("/0/id", 0)
                .has("/0/name", "billing")
                .has("/0/partitions_count", 3)
                .has("/0/members_count", 0);
        root.delete(groups + "/billing").expect(204);
        root.get(groups + "/billing").refused(404, 404, "not_found");
        root.get(groups + "/0").refused(404, 404, "not_found");
        assertThat(root.get(groups).expect(200).json()).isEmpty();
    }

    @Test
    void namesHaveTheirCodes() {
        root.post(groups, "{'name': 'g'}").expect(200);
        root.post(groups, "{'name': 'g'}").refused(400, 5004, "consumer_group_name_already_exists");
        for (String bad : List.of("", "x".repeat(256), "a\\u0007")) {
            root.post(groups, "{'name': '%s'}", bad).refused(400, 5005, "invalid_consumer_group_name");
        }
        root.delete(groups + "/4294967295").refused(404, 5000, "consumer_group_id_not_found");
        root.delete(groups + "/absent").refused(404, 5003, "consumer_group_name_not_found");
        String absentTopic = Client.streamOf(topic) + "/topics/99/consumer-groups";
        root.post(absentTopic, "{'name': 'g'}").refused(404, 2010, "topic_id_not_found");
        root.get(absentTopic).refused(404, 2010, "topic_id_not_found");
        root.get("/streams/absent/topics/t/consumer-groups").refused(404, 1009, "stream_id_not_found");
    }

    @Test
    void offsetsOfAGroupAreItsOwnAndGoWithIt() {
        root.post(groups, "{'name': 'g'}").expect(200);
        root.produce(topic, 1, "a", "b", "c");
        String offsets = topic + "/consumer-offsets";
        String store = "{'consumer_id': '%s', 'consumer_kind': 'consumer_group', 'partition_id': 1, 'offset': 2}";
        root.put(offsets, store, "g").expect(204);
        root.put(offsets, store, "no").refused(404, 5003, "consumer_group_name_not_found");
        root.get(offsets + "?consumer_id=0&consumer_kind=consumer_group&partition_id=1")
                .has("/stored_offset", 2);
        root.offset(topic, 1, "0").refused(404, 404, "not_found");
        root.delete(groups + "/g").expect(204);
        root.post(groups, "{'name': 'g'}").expect(200).has("/id", 1);
        root.get(offsets + "?consumer_id=g&consumer_kind=consumer_group&partition_id=1")
                .refused(404, 404, "not_found");
    }
}

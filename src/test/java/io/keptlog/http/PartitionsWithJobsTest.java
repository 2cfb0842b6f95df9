// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.MovingKeys;
import io.keptlog.system.harness.Reply;
import io.keptlog.system.harness.ResizeRace;
import io.keptlog.system.harness.WorkGroup;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.beans.factory.annotation.Autowired;

/** Adding and removing the partitions of a topic whose groups have jobs. */
@ServerTest
class PartitionsWithJobsTest {
    @Autowired
    Client root;

    private Reply add(String topic) {
        return root.post(topic + "/partitions", "{'partitions_count': 1}");
    }

    private Reply remove(String topic) {
        return root.delete(topic + "/partitions?partitions_count=1");
    }

    private static String refusal(Reply reply) {
        return reply.refused(409, 409, "unfinished_jobs").text("/reason");
    }

    @Test
    void aPartitionStaysUntilItsJobsHaveEnded() {
        String topic = root.newTopic(2);
        WorkGroup group = WorkGroup.create(root, topic, "'order': 'none'");
        root.produce(topic, 1, "last");
        assertThat(refusal(remove(topic))).contains(group.name(), "1 unfinished job");

        Reply claim = group.claim("");
        assertThat(refusal(remove(topic))).contains("1 unfinished job");
        group.say(claim, "release", "{'outcome': 'reject'}").expect(200);
        assertThat(refusal(remove(topic))).contains("1 unfinished job");
        root.get(topic).has("/partitions_count", 2);

        group.post("/jobs/skip", "{'state': 'dead'}").has("/count", 1);
        root.produce(topic, 0, "in a partition that stays");
        add(topic).expect(200);
        remove(topic).expect(204);
        remove(topic).expect(204);
    }

    @Test
    void aJobForLaterKeepsItsPartition() {
        String topic = root.newTopic(1);
        WorkGroup.create(root, topic, "'order': 'none'");
        root.send("POST", topic + "/events?deliver_after=30d", "later").expect(201);

        assertThat(refusal(remove(topic))).contains("1 unfinished job");
    }

    @ParameterizedTest
    @ValueSource(strings = {"key", "partition"})
    void aKeyMovesOnlyWhileAnOrderedGroupHasNoJobOfIt(String order) {
        String topic = root.newTopic(1);
        WorkGroup group =
                WorkGroup.create(root, topic, "'order': '" + order + "'").fill(MovingKeys.MOVES, MovingKeys.STAYS);
        root.send("POST", topic + "/events?deliver_after=30d", "a reminder without a key")
                .expect(201);

        assertThat(refusal(add(topic))).contains(group.name(), "has 1 unfinished job", "overtake");
        Reply claim = group.claim("");
        assertThat(refusal(root.post(topic + "/partitions", "{'partitions_count': 1, 'dry_run': true}")))
                .contains("has 1 unfinished job");
        root.get(topic).has("/partitions_count", 1);

        group.say(claim, "ack", "").expect(200);
        assertThat(add(topic).expect(200).header("Keptlog-Warning")).isEmpty();
        remove(topic).expect(204);
    }

    @Test
    void aRemovalAlsoMovesKeysAmongThePartitionsThatStay() {
        String topic = root.newTopic(3);
        String key = IntStream.range(0, 100)
                .mapToObj(number -> "k" + number)
                .filter(one -> MovingKeys.partitionOf(one, 3) == 0 && MovingKeys.partitionOf(one, 2) == 1)
                .findFirst()
                .orElseThrow();
        WorkGroup.create(root, topic, "'order': 'key'").fill(key);

        assertThat(refusal(remove(topic))).contains("overtake");
    }

    @Test
    void aGroupWithoutAnOrderCountsOnlyNames() {
        String topic = root.newTopic(1);
        WorkGroup group = WorkGroup.create(root, topic, "'order': 'none'").fill(MovingKeys.MOVES);
        group.fillWith("unique=" + MovingKeys.STAYS, 1);
        add(topic).expect(200);
        remove(topic).expect(204);

        group.fillWith("unique=" + MovingKeys.MOVES, 1);
        assertThat(refusal(add(topic))).contains("has 1 unfinished job with a name");
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void sendsThatRaceWithTheChangeAreNeitherLostNorLeftBehind(boolean adds) {
        for (int round = 0; round < 3; round++) {
            ResizeRace.run(root, root, adds);
        }
    }

    @Test
    void aGroupThatDoesNotProtectItsJobsDoesNotCount() {
        String topic = root.newTopic(1);
        root.post(topic + "/consumer-groups", "{'name': 'of-iggy'}").expect(200);
        root.produce(topic, 0, "never read");

        add(topic).expect(200);
        root.delete(topic + "/partitions?partitions_count=2").expect(204);
    }

    @Test
    void aRequestThatIsInvalidAnywaySaysThat() {
        String topic = root.newTopic(1);
        WorkGroup.create(root, topic, "'order': 'key'").fill("anna");

        root.delete(topic + "/partitions?partitions_count=2").refused(400, 2019, "invalid_partitions_count");
        root.post(topic + "/partitions", "{'partitions_count': 1001}").refused(400, 2015, "too_many_partitions");
    }
}

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.Reply;
import io.keptlog.system.harness.WorkGroup;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;

/** What becomes of messages that a group gives up. */
@ServerTest
class DeadLettersTest {
    private static final Duration SOON = Duration.ofSeconds(60);

    @Autowired
    Client root;

    private String beside(String topic, String name) {
        String topics = Client.streamOf(topic) + "/topics";
        return topics + "/"
                + root.post(topics, Client.topicJson(name, 1)).expect(200).number("/id");
    }

    @Test
    void aDeadLetterIsPersistedWithAllThatItHadAndItsOrigin() {
        String topic = root.newTopic(1);
        String dead = beside(topic, "dead");
        WorkGroup group =
                WorkGroup.create(root, topic, "'dead_letter_topic': 'dead', 'max_deliveries': 2, 'backoff': '0s'");
        root.send(
                        "POST",
                        topic + "/events?key=k",
                        "{\"n\":1}",
                        "Content-Type",
                        Client.JSON,
                        "Keptlog-Message-Id",
                        "77",
                        "Keptlog-Header-Tenant",
                        "t")
                .expect(201);
        group.say(group.claim(""), "release", "").expect(200);
        Reply last = group.say(group.claim("wait=60s"), "release", "{'reason': '" + "é".repeat(200) + "'}")
                .expect(200);
        assertThat(last.header("Keptlog-Warning")).startsWith("reason_cut");

        Reply copies = root.get(dead + "/events?visibility=persisted")
                .has("/events/0/id", "77")
                .has("/events/0/key", "k")
                .has("/events/0/content_type", Client.JSON)
                .has("/events/0/data/n", 1)
                .has("/events/0/headers/tenant", "t")
                .has("/events/0/headers/keptlog-origin-topic", root.get(topic).text("/name"))
                .has("/events/0/headers/keptlog-origin-group", group.name())
                .has("/events/0/headers/keptlog-origin-partition", "0")
                .has("/events/0/headers/keptlog-origin-offset", "0")
                .has("/events/0/headers/keptlog-delivery-count", "2")
                .has("/events/0/headers/keptlog-reason", "é".repeat(127));
        group.get()
                .has("/dead_letters", 1)
                .has("/blocked", 0)
                .has("/lag_messages", 0)
                .has("/options/dead_letter_topic/value", "dead");

        Reply back = root.send(
                "POST", topic + "/events", copies.body(), "Content-Type", "application/vnd.keptlog.events+json");
        assertThat(back.expect(201).header("Keptlog-Warning")).isEmpty();
        group.rejectNext();
        Reply both = root.get(dead + "/events").has("/events/1/headers/keptlog-origin-offset", "1");
        assertThat(both.at("/events/1").has("other_headers")).isFalse();
    }

    @Test
    void aDeadLetterCannotBePostedBackToATopicWithSeveralGroups() {
        String topic = root.newTopic(1);
        String dead = beside(topic, "dead");
        WorkGroup.create(root, topic, "'dead_letter_topic': 'dead'")
                .fill("anna")
                .rejectNext();
        WorkGroup.create(root, topic, "");
        byte[] letters = root.get(dead + "/events?visibility=persisted").body();

        Reply back =
                root.send("POST", topic + "/events", letters, "Content-Type", "application/vnd.keptlog.events+json");

        assertThat(back.refused(409, 409, "several_groups").text("/reason")).contains("jobs/retry");
        root.get(topic).has("/messages_count", 1);
    }

    @Test
    void theUserHeadersOfIggyKeepTheirKinds() {
        String topic = root.newTopic(1);
        String dead = beside(topic, "dead");
        root.messages(
                        topic,
                        "{'id': 1, 'payload': 'MQ==', 'user_headers': [{'key': {'kind': 'string', 'value': 'aw=='}, 'value': {'kind': 'uint8', 'value': 'Bw=='}}]}")
                .expect(201);
        WorkGroup.create(root, topic, "'dead_letter_topic': 'dead'").rejectNext();
        assertThat(root.poll(dead, "").at("/messages/0/user_headers"))
                .contains(root.poll(topic, "").at("/messages/0/user_headers/0"));
    }

    @Test
    void cyclesAreRefused() {
        String first = beside(root.newTopic(1), "first");
        String second = beside(first, "second");
        String third = beside(first, "third");
        WorkGroup.create(root, first, "'dead_letter_topic': 'second'");
        WorkGroup.create(root, second, "'dead_letter_topic': 'third'");
        for (String target : List.of("first", "second", "third")) {
            assertThat(WorkGroup.create(root, third, "")
                            .set("'dead_letter_topic': '" + target + "'")
                            .refused(400)
                            .text("/reason"))
                    .contains("cycle");
        }
    }

    @Test
    @Tag("long")
    void theRightToSendIsThatOfTheUserWhoNamedTheTopicAtEachMove() {
        String topic = root.newTopic(1);
        String dead = beside(topic, "dead");
        String stream = "{'global': {}, 'streams': {'" + topic.split("/", -1)[2]
                + "': {%s 'topics': {'0': {'manage_topic': true}}}}}";
        String user = root.newUser(stream.formatted(""));
        WorkGroup group = WorkGroup.create(root, topic, "").fill("a");
        WorkGroup asUser = group.as(root.login(user, "a word"));
        asUser.set("'dead_letter_topic': 'dead'").refused(403, 41, "unauthorized");
        asUser.set("'dead_letter_topic': 'absent'").refused(403, 41, "unauthorized");
        root.put(
                        "/users/" + user + "/permissions",
                        "{'permissions': " + stream.formatted("'send_messages': true,") + "}")
                .expect(204);
        asUser.set("'dead_letter_topic': 'dead'").expect(204);
        root.put("/users/" + user + "/permissions", "{'permissions': " + stream.formatted("") + "}")
                .expect(204);

        group.rejectNext();
        assertThat(group.get().has("/blocked", 1).text("/partitions/0/hindrance"))
                .contains("may no longer send");
        root.get(dead).has("/messages_count", 0);
        group.set("'dead_letter_topic': 'dead'").expect(204);
        await().atMost(SOON).untilAsserted(() -> group.get().has("/lag_messages", 0));
        root.get(dead).has("/messages_count", 1);
    }

    @Test
    void aNewTopicUnderTheNameOfADeletedOneGetsNothing() {
        String topic = root.newTopic(1);
        String dead = beside(topic, "dead");
        WorkGroup group =
                WorkGroup.create(root, topic, "'dead_letter_topic': 'dead'").fill("a");
        root.delete(dead).expect(204);
        String successor = beside(topic, "dead");
        group.rejectNext();
        assertThat(group.get().has("/lag_messages", 1).text("/partitions/0/hindrance"))
                .contains("was deleted");
        root.get(successor).has("/messages_count", 0);
    }

    // Reported elsewhere: pulsar #23429.
    @Test
    void withoutATopicAMessageBlocksItsKeyUntilAnOperatorDecides() {
        WorkGroup group = WorkGroup.create(root, root.newTopic(1), "").fill("a", "a", "b");
        group.rejectNext();
        assertThat(WorkGroup.offsets(group.claim("max_messages=9"))).containsExactly(2L);
        group.get()
                .has("/blocked_messages/0/offset", 0)
                .has("/blocked_messages/0/key", "a")
                .has("/blocked_messages/0/reason", "no such customer")
                .has("/blocking_keys/0/key", "a")
                .has("/blocking_keys/0/waiting", 1);
        group.post("/blocked/0/1/skip", "").refused(404);
        group.post("/blocked/0/0/retry", "").expect(200);
        group.rejectNext();
        group.post("/blocked/0/0/skip", "").expect(200).has("/stored_offset", 0);
        assertThat(WorkGroup.offsets(group.claim(""))).containsExactly(1L);
    }

    @Test
    void aGroupPausesItselfAndSaysWhyUntilItIsResumed() {
        WorkGroup group = WorkGroup.create(root, root.newTopic(1), "'on_dead_letter': 'skip', 'pause_after': 2")
                .fill("a", "b", "c");
        group.rejectNext();
        group.rejectNext();
        group.claim("").expect(204);
        assertThat(group.get().has("/paused", true).text("/pause_reason")).contains("2 messages in a row");
        group.set("'paused': false").expect(204);
        assertThat(group.get().has("/paused", false).at("/pause_reason").isNull())
                .isTrue();
        assertThat(WorkGroup.offsets(group.claim(""))).containsExactly(2L);
    }
}

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.groups;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.http.ServerTest;
import io.keptlog.system.harness.Client;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;

@ServerTest
class AllGroupsTest {
    @Test
    void aGroupOnTheDeadLetterTopicOfAPlainGroupGetsDeadLetters(@Autowired Client root) {
        String name = Client.freshName("stream");
        root.createStream(name);
        root.createTopic(name, "jobs", 1, "replicated");
        root.createTopic(name, "dead", 1, "replicated");
        root.post(
                        Client.topic(name, "jobs") + "/consumer-groups",
                        "{'name': 'work', 'options': {'dead_letter_topic': 'dead'}}")
                .expect(200);
        root.post(Client.topic(name, "dead") + "/consumer-groups", "{'name': 'letters'}")
                .expect(200);
        Client reader = root.as(
                root.newUser("{'global': {}, 'streams': {'"
                        + root.get("/streams/" + name).at("/id").asInt() + "': {'read_topics': true}}}"),
                "a word");

        assertThat(reader.get("/consumer-groups")
                        .at("/groups")
                        .valueStream()
                        .map(group -> group.path("name").asString() + " "
                                + group.path("gets_dead_letters").asBoolean()))
                .containsExactlyInAnyOrder("work false", "letters true");
        root.delete("/streams/" + name).expect(204);
    }
}

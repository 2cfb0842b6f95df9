// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.Reply;
import io.keptlog.system.harness.WorkGroup;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;

/** Users learn the names behind the ids in their permissions, and no others. */
@ServerTest
class OwnStreamsTest {
    @Autowired
    Client root;

    private Reply seenWith(String permissions) {
        return root.as(root.newUser(permissions), "a word")
                .get("/users/me/streams")
                .expect(200);
    }

    @Test
    void aPermissionOnATopicRevealsItsNameAndItsStreamsAndNothingElse() {
        String topic = root.newTopic(1);
        String stream = Client.streamOf(topic);
        root.post(stream + "/queues", "{'name': 'secret'}").expect(200);
        String[] ids = topic.split("/");

        Reply seen = seenWith("{'global': {}, 'streams': {'%s': {'topics': {'%s': {'send_messages': true}}}}}"
                .formatted(ids[2], ids[4]));

        assertThat(seen.text())
                .isEqualTo(Client.json(
                        "[{'id':%s,'name':'%s','topics':[{'id':%s,'name':'%s'}]}]",
                        ids[2],
                        root.get(stream).text("/name"),
                        ids[4],
                        root.get(topic).text("/name")));
    }

    @Test
    void aPermissionOnAStreamRevealsNoTopic() {
        String id = root.newTopic(1).split("/")[2];
        Reply seen =
                seenWith("{'global': {}, 'streams': {'%s': {'send_messages': true}, '999999': {'send_messages': true}}}"
                        .formatted(id));
        assertThat(seen.json()).hasSize(1);
        assertThat(seen.at("/0/topics")).isEmpty();
    }

    @Test
    void aGlobalPermissionRevealsOnlyWhatTheListOfGroupsDoes() {
        String withGroup =
                Client.streamOf(WorkGroup.create(root, root.newTopic(1), "").topic());
        String without = Client.streamOf(root.newTopic(1));

        assertThat(seenWith("{'global': {'send_messages': true, 'poll_messages': true}}")
                        .json())
                .isEmpty();
        assertThat(seenWith("{'global': {'manage_jobs': true}}")
                        .json()
                        .valueStream()
                        .map(stream -> "/streams/" + stream.path("id")))
                .contains(withGroup)
                .doesNotContain(without);
    }
}

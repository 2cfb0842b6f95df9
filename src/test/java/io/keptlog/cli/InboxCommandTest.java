// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.http.ServerTest;
import io.keptlog.system.harness.Client;
import java.io.IOException;
import java.net.URI;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.web.server.LocalServerPort;

@ServerTest
class InboxCommandTest {
    @Autowired
    private Client root;

    @LocalServerPort
    private int port;

    @Test
    void createsListsAndDeletes(@TempDir Path directory) throws IOException {
        CommandUser user = CommandUser.of(root, port, directory);
        String topic = root.newTopic(1);
        String names = CommandUser.names(topic);
        CommandRun created = user.run(
                "inbox create " + names + " mail --split array --id-from /id --key-from /to --keep-headers X-A,X-B");
        assertThat(created.out()).as(created.err()).matches("http://127.0.0.1:" + port + "/inboxes/kpin_[-\\w]+\n");
        root.get(topic + "/inboxes").has("/0/keep_headers", List.of("x-a", "x-b"));
        assertThat(user.run("inbox list " + names).out()).containsPattern("mail +root +never +0 +-");

        String path = URI.create(created.out().strip()).getPath();
        Client sender = root.as(null);
        sender.post(path, "[{'id': 1, 'to': 'a'}, {'id': 1}, {}]").refused(400);
        root.get(topic + "/events").has("/events/0/key", "a");
        assertThat(user.run("inbox list " + names).out())
                .contains("no id where")
                .doesNotContain("never", "kpin_");
        assertThat(user.run("inbox create " + names + " mail").exitCode()).isOne();

        assertThat(user.run("inbox delete " + names + " mail -o json").out()).isEqualTo("{\"deleted\":\"mail\"}\n");
        sender.post(path, "[]").refused(401);
    }
}

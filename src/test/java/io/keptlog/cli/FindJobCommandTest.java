// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.http.ServerTest;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.Reply;
import io.keptlog.system.harness.WorkGroup;
import java.io.IOException;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.web.server.LocalServerPort;

@ServerTest
class FindJobCommandTest {
    @Test
    void tellsTheWayOfAJobAndSaysWhenThereIsNone(
            @Autowired Client root, @LocalServerPort int port, @TempDir Path directory) throws IOException {
        CommandUser user = CommandUser.of(root, port, directory);
        WorkGroup group =
                WorkGroup.create(root, root.newTopic(1), "'backoff': '0s'").fill("a");
        group.say(group.claim(""), "release", "{'reason': 'time\\u001bout', 'detail': 'at line 7'}")
                .expect(200);
        Reply claim = group.claim("");
        String id = claim.text("/events/0/id");
        String[] path = group.topic().split("/", -1);

        assertThat(user.run("job " + id + " --stream " + path[2]).out())
                .contains("message 0/0: running", "is running it");
        group.say(claim, "ack", "").expect(200);

        assertThat(user.run("job " + id).out())
                .containsSubsequence(
                        "Group " + group.name(),
                        "0/0: done",
                        "It was sent at",
                        "It failed at",
                        "time\\x1bout",
                        "A worker of the user " + Client.USERNAME + " acknowledged it at",
                        "deliveries is 2");
        assertThat(user.run("job " + id + " --stream " + path[2] + " -o json").out())
                .contains("\"state\":\"done\"");
        assertThat(user.run("job unknown --stream " + path[2]).err()).contains("No group that you may poll has a job");
        assertThat(user.run("group jobs " + path[2] + " " + path[4] + " " + group.name() + " --state done")
                        .out())
                .containsPattern("0/0 +done +a +2 ");
        assertThat(user.run("group retry " + path[2] + " " + path[4] + " " + group.name() + " --state done")
                        .err())
                .contains("it must be");
    }
}

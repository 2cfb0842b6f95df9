// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.http.ServerTest;
import io.keptlog.system.harness.Client;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.web.server.LocalServerPort;

@ServerTest
class ScheduleCommandTest {
    @Autowired
    private Client root;

    @LocalServerPort
    private int port;

    @Test
    void setsPausesRunsAndDeletes(@TempDir Path directory) throws IOException {
        CommandUser user = CommandUser.of(root, port, directory);
        String topic = root.newTopic(1);
        String names = CommandUser.names(topic);
        CommandRun set = user.run(
                "schedule set " + names
                        + " report --cron @yearly --zone Asia/Tokyo --task export --payload go --key k --header a=b --content-type text/csv --expires 600s --unique");
        assertThat(set.out())
                .as(set.err())
                .contains(
                        "@yearly (Asia/Tokyo)",
                        "Task:     export",
                        "unique, expire after 10m",
                        "-01-01T00:00:00+09:00");
        assertThat(user.run("schedule pause " + names + " report").out()).contains("paused");
        root.get(topic + "/schedules/report")
                .has("/paused", true)
                .has("/task", "export")
                .has("/key", "k")
                .has("/headers/a", "b")
                .has("/content_type", "text/csv");
        assertThat(user.run("schedule set " + names + " report --cron @monthly --header c=d")
                        .out())
                .contains("@monthly (Asia/Tokyo)", "Task:     export", "unique, expire after 10m", "paused");
        root.get(topic + "/schedules/report")
                .has("/payload", "go")
                .has("/headers/a", "b")
                .has("/headers/c", "d");
        assertThat(user.run("schedule set " + names + " report --every 3650d --no-unique --expires= --header a=")
                        .out())
                .contains("every 3650d", "Task:     export", "Jobs:     never expire");
        root.get(topic + "/schedules/report").has("/key", "k").has("/headers", Map.of("c", "d"));
        assertThat(user.run("schedule set " + names + " report --cron @yearly").exitCode())
                .isZero();
        assertThat(user.run("schedule set " + names + " new --cron @yearly").err())
                .contains("needs a 'payload'");
        assertThat(user.run("schedule run " + names + " report").out()).contains("offset 0");
        assertThat(user.run("schedule resume " + names + " report").out()).contains("active");
        assertThat(user.run("schedule list " + names).out()).containsPattern("report +@yearly .* 0 +active");
        assertThat(user.run("schedule set " + names + " report --every 1ms --payload go")
                        .err())
                .contains("from 1s");
        assertThat(user.run("schedule delete " + names + " report -o json").out())
                .isEqualTo("{\"deleted\":\"report\"}\n");
        assertThat(user.run("schedule get " + names + " report").exitCode()).isOne();
    }
}

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli;

import static org.assertj.core.api.Assertions.assertThat;

import com.sun.net.httpserver.HttpServer;
import io.keptlog.http.ServerTest;
import io.keptlog.system.harness.Client;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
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
                        + " report --cron @yearly --zone Asia/Tokyo --task export --payload go --key k --header a=b --content-type text/csv");
        assertThat(set.out())
                .as(set.err())
                .contains("@yearly (Asia/Tokyo)", "Task:     export", "-01-01T00:00:00+09:00");
        assertThat(user.run("schedule pause " + names + " report").out()).contains("paused");
        root.get(topic + "/schedules/report")
                .has("/paused", true)
                .has("/task", "export")
                .has("/key", "k")
                .has("/headers/a", "b")
                .has("/content_type", "text/csv");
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

    @ParameterizedTest
    @CsvSource({"true, POST", "false, POST GET PUT"})
    void aPauseWritesNoSettingsBackUnlessTheServerHasNoOtherWay(
            boolean hasRoute, String expected, @TempDir Path directory) throws IOException {
        var methods = new CopyOnWriteArrayList<String>();
        HttpServer server = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
        server.createContext("/streams/office/topics/reports/schedules/daily", exchange -> {
            methods.add(exchange.getRequestMethod());
            boolean unknown = !hasRoute && exchange.getRequestURI().getPath().endsWith("/pause");
            exchange.sendResponseHeaders(unknown ? 404 : 200, 0);
            try (var body = exchange.getResponseBody()) {
                body.write(
                        "{\"name\": \"daily\", \"every\": \"1d\", \"paused\": true}".getBytes(StandardCharsets.UTF_8));
            }
        });
        server.start();
        try {
            Path token = Files.writeString(directory.resolve("token"), "any");
            CommandRun pause = CommandRun.of(
                    "schedule pause office reports daily --token-file " + token + " --url http://127.0.0.1:"
                            + server.getAddress().getPort(),
                    new byte[0]);

            assertThat(pause.out()).as(pause.err()).contains("paused");
            assertThat(String.join(" ", methods)).isEqualTo(expected);
        } finally {
            server.stop(0);
        }
    }
}

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.system.harness.Await;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.ServerProcess;
import io.keptlog.system.harness.Shell;
import io.keptlog.system.harness.UnpackedJar;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A server whose standard output and standard error go to a reader that stops reading. */
@Tag("release")
class BlockedLogIT {
    private static final Duration SOON = Duration.ofSeconds(60);
    private static final String LONG_NAME = "n".repeat(1_000);
    private static final String DROPPED = "keptlog_log_dropped_total{kind=\"audit\"}";
    private static final String WAITING = "keptlog_log_waiting{kind=\"audit\"}";

    @TempDir
    Path directory;

    private int audited;

    @Test
    void theServerWorksAndStopsAndCountsEveryAuditEntryThatItDrops() {
        Path pipe = directory.resolve("pipe");
        Path log = directory.resolve("server.log");
        Path data = directory.resolve("data");
        Shell.run("mkfifo", pipe.toString());
        var command = new ArrayList<>(List.of("sh", "-c", "exec \"$@\" >\"$0\" 2>&1", pipe.toString()));
        command.addAll(List.of(UnpackedJar.java(), "-Xmx256m", "-XX:TieredStopAtLevel=1"));
        command.addAll(UnpackedJar.command());
        command.addAll(List.of(
                ServerProcess.SHOW_PORT,
                "--server.port=0",
                "--keptlog.access-log=stdout",
                "--keptlog.data-dir=" + data));
        long unreported;
        try (ServerProcess server = ServerProcess.spawn(command, ServerProcess.ROOT, log);
                ServerProcess reader = ServerProcess.spawn(List.of("cat", pipe.toString()), ServerProcess.ROOT, log)) {
            server.awaitReady();
            Client client = server.client().login(Client.USERNAME, Client.PASSWORD);

            reader.signal("STOP");
            auditUntil(client, DROPPED);
            reader.signal("CONT");
            Await.until("that each entry is written or counted", SOON, () -> {
                long dropped = metric(client, DROPPED);
                String text = server.log();
                long written = text.lines()
                        .filter(line -> line.contains("keptlog.audit") && line.contains("nnnnn"))
                        .count();
                return written + dropped == audited && text.contains("audit_entries=" + dropped + " ");
            });
            assertThat(server.log()).contains("\"path\":\"/users/login\"");

            reader.signal("STOP");
            auditUntil(client, WAITING);
            Client newcomer = server.client().login(Client.USERNAME, Client.PASSWORD);
            newcomer.produce(newcomer.newTopic(1), 0, "stored");
            unreported = metric(client, DROPPED) + metric(client, WAITING);
            assertThat(server.terminate(SOON)).isEqualTo(143);
        }
        try (ServerProcess next = ServerProcess.start(data)) {
            Matcher count = Pattern.compile("previous run is incomplete.* audit_entries=(\\d+)")
                    .matcher(next.log());
            assertThat(count.find()).as(next.tail()).isTrue();
            // An entry can follow its reply, so the metrics may have missed the last ones.
            assertThat(Long.parseLong(count.group(1))).isBetween(unreported, unreported + 10);
        }
    }

    private void auditUntil(Client client, String metric) {
        do {
            for (int i = 0; i < 200; i++, audited++) {
                client.delete("/streams/" + LONG_NAME).expect(400, 404);
            }
            assertThat(audited).isLessThan(5_000);
        } while (metric(client, metric) == 0);
    }

    private static long metric(Client client, String name) {
        return client.get("/actuator/prometheus")
                .expect(200)
                .text()
                .lines()
                .filter(line -> line.startsWith(name))
                .mapToLong(line -> (long) Double.parseDouble(line.substring(name.length())))
                .sum();
    }
}

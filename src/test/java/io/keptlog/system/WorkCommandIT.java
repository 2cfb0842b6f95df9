// SPDX-License-Identifier: Apache-2.0
package io.keptlog.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.cluster.dev.FreePorts;
import io.keptlog.system.harness.Await;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.ServerProcess;
import io.keptlog.system.harness.UnpackedJar;
import io.keptlog.system.harness.WorkGroup;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A real worker process, while it and its server are killed. */
@Tag("long")
class WorkCommandIT {
    private static final Duration PATIENCE = Duration.ofMinutes(2);
    private static final int JOBS = 60;
    private static final int KEYS = 4;
    /** Jobs from the offset in the file "gate" on wait, so that the test knows what is running when it kills. */
    private static final String HANDLER = """
            cd "$0"; env > environment.$$; mv environment.$$ environment; touch started.$KEPTLOG_OFFSET
            until [ "$KEPTLOG_OFFSET" -lt "$(cat gate)" ] 2> /dev/null; do [ -d "$0" ] && kill -0 $PPID || exit 1; sleep 0.05; done
            echo "$KEPTLOG_OFFSET" >> done.$KEPTLOG_KEY
            """;

    @TempDir
    private Path directory;

    @Test
    void everyJobIsDoneInTheOrderOfItsKeyWhateverIsKilled() throws Exception {
        Path data = directory.resolve("data");
        int port = FreePorts.next();
        try (ServerProcess first = ServerProcess.start(data, "--server.port=" + port)) {
            first.client().createStream("shop");
            first.client().createTopic("shop", "orders", 1, "replicated");
            WorkGroup group = WorkGroup.create(
                    first.client(), Client.topic("shop", "orders"), "'lease': '2s', 'backoff': '10ms'");
            IntStream.range(0, JOBS).forEach(job -> group.fill("k" + job % KEYS));

            try (ServerProcess killed = worker(group, port)) {
                runUpTo(12);
                killed.kill();
            }
            try (ServerProcess worker = worker(group, port, "--lease", "10s")) {
                runUpTo(24);
                first.kill();
                Files.writeString(directory.resolve("gate"), "36");
                try (ServerProcess second = ServerProcess.start(data, "--server.port=" + port)) {
                    runUpTo(36);
                    WorkGroup restarted = group.as(second.client());
                    worker.signal("TERM");
                    Files.writeString(directory.resolve("gate"), "40");
                    assertThat(worker.awaitExit(PATIENCE)).as(worker.log()).isZero();
                    restarted.get().has("/open_claims", 0).has("/retrying", 0).has("/lag_messages", JOBS - 40);

                    Files.writeString(directory.resolve("gate"), Integer.toString(JOBS));
                    try (ServerProcess last = worker(group, port, "--until-empty")) {
                        assertThat(last.awaitExit(PATIENCE)).as(last.log()).isZero();
                    }
                    restarted.get().has("/lag_messages", 0).has("/dead_letters", 0);
                }
            }
        }
        for (int key = 0; key < KEYS; key++) {
            List<Integer> done = Files.readAllLines(directory.resolve("done.k" + key)).stream()
                    .map(Integer::valueOf)
                    .toList();
            assertThat(done).isSorted();
            assertThat(done.stream().distinct()).hasSize(JOBS / KEYS);
        }
        assertThat(Files.readString(directory.resolve("environment")))
                .contains("KEPTLOG_CLIENT_URL=", "KEPTLOG_WANTED=yes")
                .doesNotContain(Client.PASSWORD, "whsec_");
    }

    /** Returns when the jobs before this one are done, and the next one of each key is running. */
    private void runUpTo(int job) throws IOException {
        Files.writeString(directory.resolve("gate"), Integer.toString(job));
        Await.until(
                "job " + job,
                PATIENCE,
                () -> IntStream.range(job, job + KEYS)
                        .allMatch(one -> Files.exists(directory.resolve("started." + one))));
    }

    private ServerProcess worker(WorkGroup group, int port, String... options) throws IOException {
        List<String> command = new ArrayList<>(List.of(UnpackedJar.java(), "-XX:TieredStopAtLevel=1"));
        command.addAll(UnpackedJar.command());
        command.addAll(List.of(
                "work", "shop", "orders", "--group", group.name(), "--parallel", "4", "--keep-env", "KEPTLOG_WANTED"));
        // Otherwise a kill could repeat several finished jobs of a key.
        command.add("--no-prefetch");
        command.addAll(List.of(options));
        command.addAll(List.of("--", "sh", "-c", HANDLER, directory.toString()));
        Map<String, String> environment = Map.of(
                "KEPTLOG_CLIENT_URL",
                "http://127.0.0.1:" + port,
                "KEPTLOG_ROOT_USERNAME",
                Client.USERNAME,
                "KEPTLOG_ROOT_PASSWORD",
                Client.PASSWORD,
                "KEPTLOG_CLIENT_PASSWORD",
                Client.PASSWORD,
                "KEPTLOG_WEBHOOK_SECRET",
                "whsec_unused",
                "KEPTLOG_WANTED",
                "yes");
        return ServerProcess.spawn(command, environment, Files.createTempFile(directory, "worker", ".log"));
    }
}

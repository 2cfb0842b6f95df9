// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.cluster.dev.FreePorts;
import io.keptlog.system.harness.Await;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.PastedCommands;
import io.keptlog.system.harness.Reply;
import io.keptlog.system.harness.ServerProcess;
import io.keptlog.system.harness.Shell;
import io.keptlog.system.harness.Tarball;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Follows docs/backup.md as pasted, with the tar.gz and MinIO, while jobs are sent and two workers run. The page loses the disk twice: a standby
 * takes over, and then a server restores itself. The script only pauses between its steps, so that the test can look.
 */
@Tag("release")
class LostDiskIT {
    private static final Path PAGE = Path.of("docs/backup.md");
    private static final Duration PATIENCE = Duration.ofMinutes(5);
    private static final String JOBS = Client.topic("shop", "jobs");
    private static final String ACCIDENT = "kill -9 $SERVER";
    private static final String STANDBY = "bin/keptlog restore --from \"$ARCHIVE\" --data-dir standby --follow";

    private static final String PAUSE = """
            set -eu -o pipefail
            pause() { touch paused; while [ -f paused ]; do [ ! -f abort ]; sleep 0.1; done; }
            """;
    private static final String WORKERS = """
            for worker in 1 2; do
              bin/keptlog work shop jobs --group workers -- sh -c 'echo "$(cat)" >> done' > worker-$worker.out 2>&1 &
            done
            """;

    @TempDir
    Path directory;

    private final int port;
    private final int metricsPort;
    private final Client client;
    private final Set<String> archived = ConcurrentHashMap.newKeySet();
    private volatile boolean sending = true;
    private Future<Shell.Outcome> script;

    LostDiskIT() throws IOException {
        port = FreePorts.next();
        metricsPort = FreePorts.next();
        client = new Client("http://127.0.0.1:" + port);
    }

    @Test
    void theRunbookLosesNoArchivedWriteAndTheWorkersGoOn() throws Exception {
        Files.createSymbolicLink(
                Files.createDirectories(directory.resolve("bin")).resolve("keptlog"),
                Tarball.launcher().toAbsolutePath());
        try (S3Server minio = S3Server.minio(Files.createDirectories(directory.resolve("minio")));
                ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor()) {
            script = threads.submit(() -> PastedCommands.run(commands(minio), directory, port, environment()));
            try {
                accompanyTheScript(threads);
            } catch (Exception | AssertionError e) {
                Files.createFile(directory.resolve("abort"));
                throw new AssertionError(
                        script.get().output()
                                + Shell.tryRun("sh", "-c", "tail -n 30 " + directory + "/*.out")
                                        .output(),
                        e);
            } finally {
                sending = false;
            }
            assertThat(script.get().exitCode()).as(script.get().output()).isZero();
            PastedCommands.requireShown(PAGE, script.get().output());
        }
    }

    private String commands(S3Server minio) throws IOException {
        String page = PastedCommands.of(PAGE);
        assertThat(page).contains("file://$PWD/nas", STANDBY, ACCIDENT);
        return PAUSE
                + page.replace(
                                "file://$PWD/nas",
                                "'s3://" + S3Server.BUCKET + "/night?region=us-east-1&endpoint=http://127.0.0.1:"
                                        + minio.port + "'")
                        .replace("127.0.0.1:9464", "127.0.0.1:" + metricsPort)
                        .replace(STANDBY, "pause\n" + WORKERS + STANDBY)
                        .replace(ACCIDENT, "pause\n" + ACCIDENT)
                + "pause\n";
    }

    private Map<String, String> environment() {
        Map<String, String> environment = new HashMap<>(ServerProcess.ROOT);
        environment.putAll(Map.of(
                "SERVER_PORT",
                Integer.toString(port),
                "KEPTLOG_CLIENT_URL",
                "http://127.0.0.1:" + port,
                "KEPTLOG_WRITE_TIMEOUT",
                "30s",
                "KEPTLOG_ARCHIVE_WRITE_TIMEOUT",
                "2m",
                "JAVA_OPTS",
                "-Xmx512m -XX:TieredStopAtLevel=1",
                "AWS_ACCESS_KEY_ID",
                System.getProperty("aws.accessKeyId"),
                "AWS_SECRET_ACCESS_KEY",
                System.getProperty("aws.secretAccessKey"),
                "AWS_EC2_METADATA_DISABLED",
                "true"));
        return environment;
    }

    private void accompanyTheScript(ExecutorService threads) throws Exception {
        awaitPause();
        client.createTopic("shop", "jobs", 1, "replicated");
        client.post(JOBS + "/consumer-groups", "{'name': 'workers', 'options': {'lease': '3s'}}")
                .expect(200, 201);
        List<Future<?>> senders =
                List.of(threads.submit(() -> send("archived")), threads.submit(() -> send("replicated")));
        goOn();

        awaitPause();
        awaitWork();
        requireTheStandbyToKeepUp();
        goOn();

        awaitPause();
        awaitWork();
        assertThat(client.get("/recovery").expect(200).at("/0/open").asBoolean(true))
                .isFalse();
        int beforeTheAccident = archived.size();
        goOn();

        awaitPause();
        awaitWork();
        sending = false;
        for (Future<?> sender : senders) {
            sender.get();
        }
        List<String> jobs = client.readAll(JOBS, 0);
        assertThat(jobs).containsAll(archived).doesNotHaveDuplicates();
        await("every job is done", () -> done().containsAll(jobs));
        Reply reports = client.get("/recovery").expect(200).has("/0/found", "earlier_moment");
        assertThat(reports.at("/0/open").asBoolean()).isTrue();
        assertThat(reports.at("/0/restore/took_over").asBoolean()).isTrue();
        assertThat(reports.number("/0/restore/partitions/1/from_offset"))
                .isBetween((long) beforeTheAccident, jobs.size() - 1L);
        goOn();
    }

    /** A write without a receipt may be stored or not, and is not repeated. */
    private void send(String durability) {
        for (int i = 0; sending; i++) {
            String job = durability + "-" + i;
            int status;
            try {
                status = client.send(
                                "POST",
                                JOBS + "/events",
                                job,
                                "Content-Type",
                                "text/plain",
                                "Keptlog-Durability",
                                durability)
                        .status();
            } catch (UncheckedIOException serverIsAway) {
                status = 0;
            }
            if (status == 201 && durability.equals("archived")) {
                archived.add(job);
            }
            Await.pause(200);
        }
    }

    private List<String> done() throws IOException {
        return Files.readAllLines(directory.resolve("done"));
    }

    /** Until this server has archived jobs, and the workers have done them. */
    private void awaitWork() {
        int before = archived.size();
        await("jobs are archived", () -> archived.size() >= before + 2);
        List<String> sent = List.copyOf(archived);
        await("the workers do them", () -> done().containsAll(sent));
    }

    private void requireTheStandbyToKeepUp() throws IOException {
        Client standby = new Client("http://127.0.0.1:" + metricsPort).as(null);
        await("the standby has a commit and no failure", () -> {
            String now = standby.get("/metrics").text();
            return !now.contains("\nkeptlog_standby_commit 0\n") && now.contains("\nkeptlog_standby_failing 0\n");
        });
        Path metrics = Files.writeString(
                directory.resolve("metrics.txt"), standby.get("/metrics").text());
        assertThat(gauges(metrics)).containsExactlyInAnyOrderElementsOf(gauges(Path.of("docs/reference/metrics.md")));
        if (Shell.has("promtool")) {
            Shell.run("sh", "-c", "promtool check metrics < " + metrics);
        }
    }

    private static List<String> gauges(Path file) throws IOException {
        return Pattern.compile("keptlog_standby_\\w+")
                .matcher(Files.readString(file))
                .results()
                .map(MatchResult::group)
                .distinct()
                .toList();
    }

    private void await(String what, Callable<Boolean> condition) {
        Await.until(what, PATIENCE, () -> {
            assertThat(script).as("the script, before %s", what).isNotDone();
            return condition.call();
        });
    }

    private void awaitPause() {
        await("it pauses", () -> Files.exists(directory.resolve("paused")));
    }

    private void goOn() throws IOException {
        Files.delete(directory.resolve("paused"));
    }
}

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.cluster.LocalCluster;
import io.keptlog.domain.Quantities;
import io.keptlog.system.harness.Await;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.PartitionFiles;
import io.keptlog.system.harness.Reply;
import io.keptlog.system.harness.ServerProcess;
import io.keptlog.system.harness.Shell;
import io.keptlog.system.harness.UnpackedJar;
import io.keptlog.system.harness.WorkGroup;
import java.io.File;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import java.util.stream.Collectors;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.springframework.util.FileSystemUtils;
import tools.jackson.databind.JsonNode;

/**
 * A topic takes many times its size limit in jobs, of which one in a thousand is dead or scheduled. It stays within twice the limit, and in the end every
 * waiting job runs with its own bytes. {@code -Dcarry.megabytes} sets the size of the large runs.
 */
@Timeout(value = 3, unit = TimeUnit.HOURS)
@Tag("long")
class CarriedJobsIT {
    private static final int LARGE_MEGABYTES = Integer.getInteger("carry.megabytes", 5_000);
    private static final int LARGE_LIMIT_MIB = 64;
    private static final int JOB_BYTES = 4_000;
    private static final int JOBS_PER_MEGABYTE = 1_000_000 / JOB_BYTES;
    private static final int WAITS_EVERY = 1_000;

    /** The results of jobs come on top of a topic's size limit. */
    private static final String RESULT_LOG = "2000000";

    private static final Duration PATIENCE = Duration.ofMinutes(3);
    private static final String TIMEOUT = "--keptlog.write-timeout=30s";

    @TempDir
    Path directory;

    private final List<ServerProcess> servers = new ArrayList<>();
    private final Instant nextMonth = Instant.now().plus(Duration.ofDays(30));
    private Client root;
    private Jobs jobs;
    private long limitBytes;
    private long peakBytes;
    /** A small limit is only a moment of traffic, so there the sender lets retention catch up. */
    private boolean waitsForRetention;

    @AfterEach
    void stop() {
        servers.forEach(ServerProcess::close);
        servers.clear();
    }

    @Test
    @Timeout(value = 15, unit = TimeUnit.MINUTES)
    void smallThroughAKillARestoreAndAMoveIntoACluster() throws Exception {
        waitsForRetention = true;
        begin(4);
        onOneNode(30);
        inACluster(20);
    }

    @Test
    void aDamagedCarryLogCanBeRepairedAndItsJobCountsAsLost() {
        Path data = directory.resolve("data");
        use(ServerProcess.start(data, "--keptlog.retention-interval=1s"));
        root.createStream("work");
        root.createTopic("work", "jobs", 1, "persisted", "message_expiry", "1ms");
        WorkGroup group = WorkGroup.create(root, Client.topic("work", "jobs"), "'lease': '1m'");
        for (String key : List.of("anna", "ben")) {
            group.fill(key).rejectNext();
            Await.until(
                    "the job is carried",
                    PATIENCE,
                    () -> root.get(group.topic()).number("/messages_count") == 0);
        }
        servers.removeLast().stop(PATIENCE);
        Path segment = new PartitionFiles(data, 0, 0, 1_000_000).newestSegment();
        PartitionFiles.flipBit(
                segment, PartitionFiles.frames(segment).getFirst().end() - 10);

        keptlog("repair --keep-beyond --partition work/jobs/1000000 --data-dir " + data);

        use(ServerProcess.start(data));
        group.as(root).post("/jobs/retry", "{'state': 'dead'}").expect(200);
        group.as(root).claim("").has("/events/0/text", "ben");
        group.as(root).get().has("/lost", 1);
    }

    @Test
    @Tag("release")
    void largeOnOneNode() throws Exception {
        begin(LARGE_LIMIT_MIB);
        onOneNode(LARGE_MEGABYTES);
        jobs.runThoseThatWait();
    }

    @Test
    @Tag("release")
    void largeInACluster() throws Exception {
        begin(LARGE_LIMIT_MIB);
        take(2 * LARGE_LIMIT_MIB, this::bytesOnDisk);
        inACluster(LARGE_MEGABYTES);
    }

    /** The three topics take turns, so that they share what else the machine does. */
    @Test
    @Tag("release")
    void rateOfFreshJobs() {
        use(ServerProcess.startForMeasuring(directory.resolve("data"), TIMEOUT));
        root.createStream("work");
        String limit = LARGE_LIMIT_MIB + "MiB";
        List<Jobs> topics = List.of(
                new Jobs("unlimited", "unlimited", "8MiB", false),
                new Jobs("limited", limit, "8MiB", false),
                new Jobs("carrying", limit, "8MiB", true));
        var nanos = new long[topics.size()];
        int turns = Math.max(2, LARGE_MEGABYTES / 5 / LARGE_LIMIT_MIB);
        for (int turn = -2; turn < turns; turn++) {
            for (int i = 0; i < nanos.length; i++) {
                long began = System.nanoTime();
                for (int megabyte = 0; megabyte < LARGE_LIMIT_MIB; megabyte++) {
                    topics.get(i).sendAndRunAMegabyte();
                }
                nanos[i] += turn < 0 ? 0 : System.nanoTime() - began;
            }
        }
        System.out.printf(
                Locale.ROOT,
                "fresh jobs while one in a thousand is carried: %.2f of their rate without waiting jobs, and %.2f of that without retention%n",
                (double) nanos[1] / (double) nanos[2],
                (double) nanos[0] / (double) nanos[2]);
        topics.getLast().runThoseThatWait();
    }

    private String archive() {
        return "file://" + directory.resolve("archive");
    }

    private static void keptlog(String arguments) {
        Shell.run("sh", "-c", UnpackedJar.shellCommand() + " " + arguments);
    }

    private void use(ServerProcess server) {
        servers.add(server);
        root = server.client().login(Client.USERNAME, Client.PASSWORD);
    }

    private void startNode() {
        use(ServerProcess.start(
                directory.resolve("data"),
                TIMEOUT,
                "--keptlog.archive.url=" + archive(),
                "--keptlog.archive.interval=200ms",
                "--keptlog.archive.write-timeout=3m"));
    }

    private void begin(int limitMib) {
        limitBytes = (long) limitMib << 20;
        keptlog("archive init " + archive());
        startNode();
        root.createStream("work");
        root.createTopic("work", "failed", 1, "replicated");
        jobs = new Jobs("orders", limitMib + "MiB", Math.max(1, limitMib / 8) + "MiB", true);
    }

    private void onOneNode(int megabytes) throws Exception {
        take(megabytes / 3, this::bytesOnDisk);
        servers.removeLast().kill();
        startNode();
        take(megabytes / 3, this::bytesOnDisk);
        killOnceAllIsArchived();
        FileSystemUtils.deleteRecursively(directory.resolve("data"));
        keptlog("restore --take-over --from " + archive() + " --data-dir " + directory.resolve("data"));
        startNode();
        resolveReports();
        take(megabytes / 3, this::bytesOnDisk);
    }

    private void inACluster(int megabytes) throws Exception {
        // After a kill, the group would wait on another machine until its longest lease has ended.
        servers.removeLast().stop(PATIENCE);
        try (var cluster = new LocalCluster(directory.resolve("cluster"), 3)) {
            keptlog("restore --take-over --from " + archive() + " --metadata-uri '" + cluster.metadataUri() + "'");
            try {
                startBroker(cluster, "first");
                startBroker(cluster, "second");
                resolveReports();
                // Dead letters that were carried are now moved from there.
                jobs.group().set("'dead_letter_topic': 'failed'").expect(204);
                take(megabytes / 2, this::bytesInLedgers);
                servers.removeFirst().kill();
                Await.until("the other broker has taken over", PATIENCE, () -> {
                    Reply group = root.get(jobs.group().path());
                    return group.status() == 200
                            && group.at("/complete").asBoolean()
                            && root.get(jobs.group().path() + "/jobs?limit=1").status() == 200;
                });
                take(megabytes / 2, this::bytesInLedgers);
                jobs.runThoseThatWait();
            } finally {
                stop();
            }
        }
    }

    private void startBroker(LocalCluster cluster, String name) {
        use(ServerProcess.start(
                directory.resolve(name),
                TIMEOUT,
                "-Xmx512m",
                "--keptlog.retention-interval=2s",
                "--keptlog.cluster.metadata-uri=" + cluster.metadataUri(),
                "--keptlog.cluster.session-timeout=10s",
                "--keptlog.cluster.broker-name=" + name));
        LocalCluster.awaitSyncedBookies(root, 3);
    }

    private void killOnceAllIsArchived() {
        root.send("POST", Client.topic("work", "failed") + "/events", "last", "Keptlog-Durability", "archived")
                .expect(201);
        servers.removeLast().kill();
    }

    private void resolveReports() {
        JsonNode reports = root.get("/recovery").expect(200).json();
        assertThat(reports.findValues("restore"))
                .flatMap(restore -> restore.findValuesAsString("partition_id"))
                .as("a restore names no hidden log")
                .doesNotContain("1000000", RESULT_LOG);
        for (JsonNode id : reports.findValues("id")) {
            root.post("/recovery/" + id.asLong() + "/resolve", "{}").expect(200);
        }
    }

    private void take(int megabytes, LongSupplier size) {
        jobs.requireLastResults();
        for (int i = 0; i < megabytes; i++) {
            jobs.sendAndRunAMegabyte();
            peakBytes = Math.max(peakBytes, size.getAsLong());
            if (waitsForRetention) {
                Await.until("the topic is within twice its limit", PATIENCE, () -> size.getAsLong() <= 2 * limitBytes);
            } else {
                assertThat(peakBytes).as("after job %d", jobs.sent).isLessThanOrEqualTo(2 * limitBytes);
            }
        }
        System.out.printf(
                Locale.ROOT,
                "%d jobs, of which %d wait; at most %d MiB%n",
                jobs.sent,
                jobs.waiting.size(),
                peakBytes >> 20);
    }

    /** With the carried jobs, and the space that is allocated in advance. */
    private long bytesOnDisk() {
        return bytes(directory.resolve("data/streams/0/topics/1").toFile());
    }

    private static long bytes(File file) {
        File[] inside = file.listFiles();
        if (file.getName().equals(RESULT_LOG)) {
            return 0;
        }
        return inside == null
                ? file.length()
                : Arrays.stream(inside).mapToLong(CarriedJobsIT::bytes).sum();
    }

    /** Of one copy. The carried jobs count twice, which is the most that they take. */
    private long bytesInLedgers() {
        return Quantities.bytes(root.get(jobs.topic).expect(200).text("/size")).orElseThrow()
                + 2L * JOB_BYTES * (jobs.waiting.size() + (waitsForRetention ? jobs.sent / JOBS_PER_MEGABYTE : 0));
    }

    /** A topic with one group, whose jobs have their offset as their key. */
    private final class Jobs {
        private final String topic;
        private final String groupName;
        private final boolean someWait;
        /** The id and the time of each, by offset; empty for an event that no worker has seen. */
        private final Map<Long, String> waiting = new HashMap<>();

        private long sent;

        Jobs(String name, String limit, String segmentSize, boolean someWait) {
            this.someWait = someWait;
            root.createTopic("work", name, 1, "replicated", "max_topic_size", limit, "segment_size", segmentSize);
            topic = Client.topic("work", name);
            groupName = WorkGroup.create(root, topic, "'lease': '5m'").name();
        }

        WorkGroup group() {
            return new WorkGroup(root, topic, groupName);
        }

        private boolean isScheduled(long offset) {
            return someWait && offset % (2 * WAITS_EVERY) == 0;
        }

        private boolean isDead(long offset) {
            return someWait && offset % (2 * WAITS_EVERY) == WAITS_EVERY;
        }

        private static String text(long offset) {
            return String.format(Locale.ROOT, "%019d ", offset).repeat(JOB_BYTES / 20);
        }

        private static String identity(JsonNode event) {
            return event.path("id").asString() + " " + event.path("time").asString();
        }

        void sendAndRunAMegabyte() {
            long from = sent;
            sent += JOBS_PER_MEGABYTE;
            String body = LongStream.range(from, sent)
                    .mapToObj(offset -> "{\"key\": \"" + offset + "\", \"text\": \"" + text(offset) + "\""
                            + (isScheduled(offset) ? ", \"deliver_at\": \"" + nextMonth + "\"}" : "}"))
                    .collect(Collectors.joining(",", "{\"events\": [", "]}"));
            root.send("POST", topic + "/events", body, "Content-Type", "application/vnd.keptlog.events+json")
                    .expect(201);
            LongStream.range(from, sent).filter(this::isScheduled).forEach(offset -> waiting.put(offset, ""));
            Reply claim = group().claim("max_messages=1000").expect(200);
            JsonNode json = claim.json();
            String below = "/claims/" + json.path("claim_id").asString();
            assertThat(json.path("gaps")).isEmpty();
            for (JsonNode event : json.path("events")) {
                long offset = event.path("offset").asLong();
                assertThat(offset).isGreaterThanOrEqualTo(from);
                if (isDead(offset)) {
                    waiting.put(offset, identity(event));
                    group().post(below + "/release", "{'outcome': 'reject', 'offsets': [" + offset + "]}")
                            .expect(200);
                }
            }
            String results = json.path("events")
                    .valueStream()
                    .map(event -> event.path("offset").asLong())
                    .filter(offset -> waitsForRetention && offset == sent - 1)
                    .map(offset -> "{'offset': " + offset + ", 'result': '" + result(offset) + "'}")
                    .collect(Collectors.joining(",", "{'results': [", "]}"));
            group().post(below + "/ack", results).expect(200);
        }

        /** Only the last job of each megabyte has a result, which keeps it. Two results are enough to be moved to their log. */
        private static String result(long offset) {
            return text(offset).repeat(10);
        }

        /** Checks a result that may still be in the group's records, and the first one, whose job was carried long ago. */
        void requireLastResults() {
            if (waitsForRetention && sent > 0) {
                for (long offset : List.of(sent - 1, JOBS_PER_MEGABYTE - 1L)) {
                    String job = group().path() + "/jobs/0/" + offset;
                    // The result log can have another owner than its partition, and so can fail over later.
                    Await.until(
                            "the result log has an owner",
                            PATIENCE,
                            () -> root.get(job).status() != 503);
                    root.get(job).has("/result", result(offset));
                }
            }
        }

        void runThoseThatWait() {
            assertThat(root.get(topic + "/events?from=first&limit=1").number("/events/0/offset"))
                    .as("the first message that is left")
                    .isGreaterThan(WAITS_EVERY);
            long retried = Stream.of("dead", "scheduled")
                    .mapToLong(state -> group().post("/jobs/retry", "{'state': '" + state + "'}")
                            .has("/more", false)
                            .number("/count"))
                    .sum();
            assertThat(retried).isEqualTo(waiting.size());
            while (!waiting.isEmpty()) {
                Reply claim = group().claim("max_messages=100").expect(200);
                for (JsonNode event : claim.at("/events")) {
                    long offset = event.path("offset").asLong();
                    assertThat(event.path("text").asString()).isEqualTo(text(offset));
                    assertThat(event.path("key").asString()).isEqualTo(Long.toString(offset));
                    assertThat(identity(event)).startsWith(Objects.requireNonNull(waiting.remove(offset)));
                }
                group().say(claim, "ack", "").expect(200);
            }
            group().get().has("/done", sent).has("/lost", 0).has("/lag_messages", 0);
        }
    }
}

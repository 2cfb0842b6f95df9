// SPDX-License-Identifier: Apache-2.0
package io.keptlog.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.system.harness.Await;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.Reply;
import io.keptlog.system.harness.ServerProcess;
import io.keptlog.system.harness.Shell;
import io.keptlog.system.harness.SqsClient;
import io.keptlog.system.harness.UnpackedJar;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.LongConsumer;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.springframework.util.FileSystemUtils;

/** The jar with an archive in a directory. */
@Tag("long")
class ArchiveIT {
    private static final Duration PATIENCE = Duration.ofMinutes(2);
    private static final String LEVEL = "Keptlog-Durability";
    private static final int PARTITIONS = 2;
    private static final Path PAGE = Path.of("docs/reference/metrics.md");

    @TempDir
    Path directory;

    private final AtomicBoolean killed = new AtomicBoolean();

    /** By topic and partition: the payload of each confirmed offset, and the highest archived_end_offset that a receipt has shown. */
    private final Map<String, Map<Long, String>> confirmed = new ConcurrentHashMap<>();

    private final Map<String, Long> archivedEnds = new ConcurrentHashMap<>();

    private static String keptlog(String arguments) {
        return Shell.run("sh", "-c", UnpackedJar.shellCommand() + " " + arguments);
    }

    private static Reply send(Client client, String topic, int partition, String payload, String... headers) {
        return client.send(
                "POST",
                topic + "/events?partition_id=" + partition,
                payload,
                Stream.concat(Stream.of("Content-Type", "text/plain"), Stream.of(headers))
                        .toArray(String[]::new));
    }

    private void produce(Client client, String topic, int partition, String payload) {
        Reply reply = send(client, topic, partition, payload).expect(201);
        confirmed
                .computeIfAbsent(topic + partition, key -> new ConcurrentHashMap<>())
                .put(reply.number("/confirmations/0/base_offset"), payload);
        archivedEnds.merge(topic + partition, reply.number("/confirmations/0/archived_end_offset"), Math::max);
    }

    private static @Nullable Reply claim(Client client, String group, int messages) {
        Reply claim =
                client.post(group + "/claims?max_messages=" + messages, "{}").expect(200, 204);
        return claim.status() == 200 ? claim : null;
    }

    private static List<String> jobsOf(Reply claim) {
        return claim.at("/events")
                .valueStream()
                .map(event -> event.path("text").asString())
                .toList();
    }

    private CompletableFuture<Void> untilKilled(LongConsumer step) {
        return CompletableFuture.runAsync(
                () -> {
                    try {
                        for (long i = 0; ; i++) {
                            step.accept(i);
                        }
                    } catch (RuntimeException | AssertionError e) {
                        if (!killed.get()) {
                            throw e;
                        }
                    }
                },
                task -> Thread.ofVirtual().start(task));
    }

    @Test
    void aDirectoryThatIsDestroyedUnderLoadComesBackWithAllThatWasArchivedAndNoAcknowledgedJobWithoutItsResult()
            throws Exception {
        Path data = directory.resolve("data");
        Path nas = directory.resolve("nas");
        String url = "file://" + nas;
        keptlog("archive init " + url);
        String[] settings = {
            "--keptlog.archive.url=" + url, "--keptlog.archive.interval=100ms", "--keptlog.sqs.master-secret=none"
        };
        String jobs;
        String results;
        SqsClient sqs;
        String inFlight;
        try (ServerProcess server = ServerProcess.start(data, settings)) {
            Client client = server.client().login(Client.USERNAME, Client.PASSWORD);
            jobs = client.newTopic(PARTITIONS);
            results = client.newTopic(PARTITIONS);
            String group = jobs + "/consumer-groups/workers";
            client.post(jobs + "/consumer-groups", "{'name': 'workers', 'options': {'lease': '2s'}}")
                    .expect(200, 201);
            sqs = SqsClient.of("http://127.0.0.1:" + server.port(), client, client.newStream());
            inFlight = useAQueue(sqs);
            requireArchivedWrites(client, client.newTopic(1));

            List<CompletableFuture<Void>> load = new ArrayList<>();
            for (int i = 0; i < PARTITIONS; i++) {
                int partition = i;
                load.add(untilKilled(n -> produce(client, jobs, partition, "job-" + partition + "-" + n)));
                load.add(untilKilled(n -> {
                    Reply claim = claim(client, group, 3);
                    if (claim != null) {
                        jobsOf(claim).forEach(job -> produce(client, results, partition, job));
                        client.post(group + "/claims/" + claim.text("/claim_id") + "/ack", "{}")
                                .expect(200, 409);
                    }
                }));
            }
            Await.until(
                    "results are archived",
                    PATIENCE,
                    () -> load.stream().anyMatch(CompletableFuture::isDone)
                            || (archivedEnds.size() == 2 * PARTITIONS
                                    && archivedEnds.values().stream()
                                            .allMatch(end -> end > Integer.getInteger("archive.jobs", 40))));
            killed.set(true);
            server.kill();
            load.forEach(CompletableFuture::join);
        }
        assertThat(FileSystemUtils.deleteRecursively(data)).isTrue();
        assertThat(keptlog("restore --take-over --from " + url + " --data-dir " + data))
                .contains("The old server is fenced", "sequence_gap");

        try (ServerProcess server =
                ServerProcess.start(data, settings[0], settings[1], "--keptlog.archive.write-timeout=5m")) {
            Client client = server.client().login(Client.USERNAME, Client.PASSWORD);
            requireTheQueueAsItWas(sqs.at("http://127.0.0.1:" + server.port()), inFlight);
            Set<String> withoutResult = restored(client, jobs);
            int all = withoutResult.size();
            withoutResult.removeAll(restored(client, results));
            String group = jobs + "/consumer-groups/workers";
            var again = new AtomicInteger();
            Await.until("every job without a result comes again", PATIENCE, () -> {
                Reply claim = claim(client, group, 1000);
                if (claim != null) {
                    again.addAndGet(jobsOf(claim).size());
                    jobsOf(claim).forEach(withoutResult::remove);
                    client.post(group + "/claims/" + claim.text("/claim_id") + "/ack", "{}")
                            .expect(200, 409);
                }
                return withoutResult.isEmpty() && claim == null;
            });
            assertThat(again).as("acknowledgements were restored").hasValueLessThan(all);
            send(client, results, 0, "the heir archives", LEVEL, "archived").expect(201);

            Files.move(nas, directory.resolve("away"));
            long end = send(client, results, 0, "behind").expect(201).number("/confirmations/0/end_offset");
            var waiting = CompletableFuture.supplyAsync(
                    () -> send(client, results, 0, "waits", LEVEL, "archived"),
                    task -> Thread.ofVirtual().start(task));
            Await.until(
                    "health shows it",
                    PATIENCE,
                    () -> client.get("/actuator/health")
                                    .text("/components/archive/status")
                                    .equals("DOWN")
                            && client.get("/durability").number("/archive/behind/messages") == 2);
            client.get("/actuator/health/readiness").expect(200);
            assertThat(server.terminate(PATIENCE)).isIn(0, 143);
            waiting.join().refused(504, 504, "archive_timeout").has("/confirmations/0/durability", "persisted");
            assertThat(waiting.join().number("/confirmations/0/base_offset")).isEqualTo(end);
        }
    }

    /** Deletes one message, gives one back, and returns the handle of a third, which stays in flight. */
    private static String useAQueue(SqsClient sqs) {
        sqs.create("q", "'VisibilityTimeout': '3600'").expect(200);
        List.of("deleted", "visible", "in flight").forEach(body -> sqs.send("q", body));
        Reply received = sqs.receive("q", "");
        sqs.on("q", "DeleteMessage", "'ReceiptHandle': '" + received.text("/Messages/0/ReceiptHandle") + "'")
                .expect(200);
        show(sqs, received.text("/Messages/1/ReceiptHandle"));
        return received.text("/Messages/2/ReceiptHandle");
    }

    private static void show(SqsClient sqs, String handle) {
        sqs.on("q", "ChangeMessageVisibility", "'VisibilityTimeout': 0, 'ReceiptHandle': '" + handle + "'")
                .expect(200);
    }

    private static void requireTheQueueAsItWas(SqsClient sqs, String inFlight) {
        Reply again = sqs.receive("q", "").has("/Messages/0/Attributes/ApproximateReceiveCount", "2");
        assertThat(SqsClient.bodies(again)).containsExactly("visible");
        show(sqs, inFlight);
        assertThat(SqsClient.bodies(sqs.receive("q", ""))).containsExactly("in flight");
    }

    private Set<String> restored(Client client, String topic) {
        Set<String> all = new HashSet<>();
        for (int partition = 0; partition < PARTITIONS; partition++) {
            List<String> found = client.readAll(topic, partition);
            long end = archivedEnds.get(topic + partition);
            assertThat((long) found.size()).isGreaterThanOrEqualTo(end);
            confirmed.get(topic + partition).forEach((offset, payload) -> {
                if (offset < found.size()) {
                    assertThat(found.get(offset.intValue())).isEqualTo(payload);
                }
            });
            all.addAll(found);
        }
        return all;
    }

    private static void requireArchivedWrites(Client client, String topic) throws IOException {
        Reply receipt = client.send(
                        "POST", topic + "/messages", "one\ntwo\n", "Content-Type", Client.NDJSON, LEVEL, "Archived")
                .expect(201)
                .has("/confirmations/0/durability", "archived");
        assertThat(receipt.number("/confirmations/0/archived_end_offset")).isEqualTo(2);
        client.produce(topic, 0, "three");
        Reply flushed = client.send("POST", topic + "/partitions/0/flush", "", LEVEL, "archived")
                .expect(200);
        assertThat(flushed.number("/archived_end_offset")).isEqualTo(3);
        assertThat(flushed.headers().firstValue("Keptlog-Warning")).isEmpty();

        Reply explained = client.get(topic + "/durability")
                .has("/archive/state", "running")
                .has("/failures/2/verdict", "lost");
        assertThat(explained.number("/partitions/0/archived_end_offset")).isEqualTo(3);
        assertThat(explained.text("/archive/problems/0")).contains("same device");
        List<String> documented = Pattern.compile("`(keptlog_archive_\\w+)`")
                .matcher(Files.readString(PAGE))
                .results()
                .map(name -> name.group(1))
                .distinct()
                .toList();
        assertThat(Pattern.compile("(?m)^keptlog_archive_\\w+")
                        .matcher(client.get("/actuator/prometheus").text())
                        .results()
                        .map(name -> name.group()))
                .containsExactlyInAnyOrderElementsOf(documented);
    }
}

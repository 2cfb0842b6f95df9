// SPDX-License-Identifier: Apache-2.0
package io.keptlog.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.system.harness.Await;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.PartitionFiles;
import io.keptlog.system.harness.PartitionFiles.Frame;
import io.keptlog.system.harness.ServerProcess;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.function.IntFunction;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import tools.jackson.databind.JsonNode;

/**
 * Files of a killed server are damaged and it is started again: what is torn is cut and reported, what is damaged is refused and reported, an
 * index is only a cache, and no partition suffers from another. One topic for each kind of damage, so that one start shows them all at once.
 */
// Reported elsewhere: Iggy PR 3970.
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
@Tag("long")
class DamagedFilesIT {
    /** So that nothing is synced behind the test's back. */
    private static final String NO_SYNC_BY_AGE = "--keptlog.flush-age=1h";

    private static final int FRAMES = 3;
    /** Of a log that has rolled some segments of 1 MiB. */
    private static final int MANY_FRAMES = 60;

    private static final int TORN_PARTITIONS = 160;
    private static final String TORN = Client.topic("s", "torn");

    @TempDir
    static Path directory;

    private static final Map<String, Long> IDS = new HashMap<>();
    private static final Map<Case, Integer> KEPT = new HashMap<>();
    private static int tornBytes;
    private static int starts;
    private static ServerProcess server;
    private static Client client;

    private enum Expected {
        /** Everything is served and written; at most an index was rebuilt. */
        UNHARMED,
        /** The last frame is gone, reported as cut; the rest is served and written. */
        LAST_CUT,
        /** Served up to the damage; beyond it an error; no writes; reported as refused. */
        REFUSED
    }

    /** Damages files, and returns how many frames can be read afterwards. */
    private interface Damage {
        int to(PartitionFiles files) throws IOException;
    }

    private record Case(String name, String level, int frames, Expected expected, Damage damage) {
        String topic() {
            return Client.topic("s", name);
        }

        String payload(int frame) {
            return (frame + ".")
                    .repeat((frames == FRAMES ? 1_600 : 50_000)
                            / (Integer.toString(frame).length() + 1));
        }

        List<String> payloads(int count) {
            return IntStream.range(0, count).mapToObj(this::payload).toList();
        }
    }

    private static Case persisted(String name, Expected expected, Damage damage) {
        return new Case(name, "persisted", FRAMES, expected, damage);
    }

    private static Case replicated(String name, Expected expected, Damage damage) {
        return new Case(name, "replicated", FRAMES, expected, damage);
    }

    private static Case rolled(String name, Expected expected, Damage damage) {
        return new Case("rolled-" + name, "persisted", MANY_FRAMES, expected, damage);
    }

    static List<Case> cases() {
        return List.of(
                replicated("untouched", Expected.UNHARMED, files -> FRAMES),
                replicated("zeros-appended", Expected.UNHARMED, DamagedFilesIT::appendZeros),
                persisted("zeros-appended-persisted", Expected.UNHARMED, DamagedFilesIT::appendZeros),
                persisted("bit-below-checkpoint", Expected.REFUSED, files -> flip(files, 1)),
                persisted("bit-in-last-persisted", Expected.REFUSED, files -> flip(files, FRAMES - 1)),
                persisted("persisted-tail-zeroed", Expected.REFUSED, files -> {
                    Path segment = files.newestSegment();
                    PartitionFiles.zeroFrom(
                            segment, PartitionFiles.frames(segment).getLast().position());
                    return FRAMES - 1;
                }),
                replicated("tail-zeroed", Expected.LAST_CUT, DamagedFilesIT::zeroSectorsOfLast),
                replicated("bit-above-checkpoint", Expected.REFUSED, files -> flip(files, FRAMES - 1)),
                persisted("newest-emptied", Expected.REFUSED, files -> empty(files.newestSegment())),
                persisted("newest-removed", Expected.REFUSED, files -> remove(files.newestSegment())),
                rolled(
                        "middle-removed",
                        Expected.REFUSED,
                        files -> remove(files.segments().get(1))),
                rolled("newest-removed", Expected.REFUSED, files -> remove(files.newestSegment())),
                rolled("newest-emptied", Expected.REFUSED, files -> empty(files.newestSegment())),
                rolled("indexes-removed", Expected.UNHARMED, files -> indexes(files, size -> null)),
                rolled(
                        "indexes-garbled",
                        Expected.UNHARMED,
                        files -> indexes(files, size -> {
                            byte[] garbage = new byte[size + 512];
                            new Random(7).nextBytes(garbage);
                            return garbage;
                        })),
                rolled("indexes-zeroed", Expected.UNHARMED, files -> indexes(files, byte[]::new)));
    }

    @BeforeAll
    static void writeKillDamageAndStart() throws IOException {
        Path data = directory.resolve("data");
        try (ServerProcess before = ServerProcess.start(data, NO_SYNC_BY_AGE)) {
            Client writer = before.client();
            writer.createStream("s");
            for (Case c : cases()) {
                JsonNode made = writer.createTopic("s", c.name(), 1, c.level(), "segment_size", "1 MiB");
                IDS.put(c.name(), made.path("id").asLong());
                c.payloads(c.frames()).forEach(payload -> writer.produce(c.topic(), 0, payload));
            }
            IDS.put(
                    "torn",
                    writer.createTopic("s", "torn", TORN_PARTITIONS, "replicated")
                            .path("id")
                            .asLong());
            for (int p = 0; p < TORN_PARTITIONS; p++) {
                writer.produce(TORN, p, "kept");
                writer.produce(TORN, p, "torn off");
            }
            for (Case c : cases()) {
                PartitionFiles files = files(c.name(), 0);
                if (c.level().equals("persisted")) {
                    files.awaitCheckpoint();
                }
                if (c.frames() == MANY_FRAMES) {
                    Await.until(
                            "indexes",
                            Duration.ofSeconds(60),
                            () -> files.indexes().size() >= 2);
                }
            }
            before.kill();
        }
        for (Case c : cases()) {
            KEPT.put(c, c.damage().to(files(c.name(), 0)));
        }
        tearEachByte();
        start();
    }

    private static void start() {
        server = ServerProcess.start(directory.resolve("data"), NO_SYNC_BY_AGE);
        client = server.client();
        starts++;
    }

    @AfterAll
    static void stop() {
        server.close();
    }

    private static PartitionFiles files(String topic, int partition) {
        return new PartitionFiles(directory.resolve("data"), 0, IDS.get(topic), partition);
    }

    // --- damages ---

    private static int appendZeros(PartitionFiles files) throws IOException {
        PartitionFiles.write(files.newestSegment(), Files.size(files.newestSegment()), new byte[4 << 20]);
        return FRAMES;
    }

    private static int flip(PartitionFiles files, int frame) {
        Frame damaged = PartitionFiles.frames(files.newestSegment()).get(frame);
        PartitionFiles.flipBit(files.newestSegment(), damaged.position() + damaged.lengthBytes() / 2);
        return frame;
    }

    /** As a disk tears: whole sectors of 512 bytes of the last frame never came there. */
    private static int zeroSectorsOfLast(PartitionFiles files) {
        Frame last = PartitionFiles.frames(files.newestSegment()).getLast();
        long sector = (last.position() / 512 + 1) * 512;
        assertThat(last.end() - sector).isGreaterThanOrEqualTo(512);
        PartitionFiles.zeroFrom(files.newestSegment(), sector);
        return FRAMES - 1;
    }

    /** A segment is named after its first offset. */
    private static int firstOffset(Path segment) {
        return Integer.parseInt(segment.getFileName().toString().replace(".log", ""));
    }

    private static int remove(Path segment) throws IOException {
        Files.delete(segment);
        return firstOffset(segment);
    }

    private static int empty(Path segment) {
        PartitionFiles.damage(segment, file -> file.setLength(0));
        return firstOffset(segment);
    }

    /** @param content for each size; null to delete the file */
    private static int indexes(PartitionFiles files, IntFunction<byte @Nullable []> content) throws IOException {
        for (Path index : files.indexes()) {
            byte[] bytes = content.apply(Math.toIntExact(Files.size(index)));
            Files.delete(index);
            if (bytes != null) {
                Files.write(index, bytes);
            }
        }
        return MANY_FRAMES;
    }

    /** The last frame is cut off at each of its bytes: one partition for each. */
    private static void tearEachByte() {
        tornBytes = PartitionFiles.frames(files("torn", 0).newestSegment())
                .getLast()
                .lengthBytes();
        assertThat(tornBytes).isLessThanOrEqualTo(TORN_PARTITIONS);
        for (int p = 0; p < tornBytes; p++) {
            Path segment = files("torn", p).newestSegment();
            long cut = PartitionFiles.frames(segment).getLast().position() + p;
            PartitionFiles.damage(segment, file -> file.setLength(cut));
        }
    }

    // --- what must be seen ---

    // Reported elsewhere: etcd #11488, #5230.
    @ParameterizedTest
    @MethodSource("cases")
    @Order(1)
    void eachKindOfDamageIsToldApartAndHarmsNoOtherPartition(Case c) {
        List<String> kept = c.payloads(KEPT.get(c));
        List<JsonNode> reports = client.recoveryReports(IDS.get(c.name()));
        if (c.expected() == Expected.REFUSED) {
            client.tryPoll(c.topic(), 0, kept.size(), 10).refused(500).has("/code", "partition_damaged");
            if (!kept.isEmpty()) {
                assertThat(client.rawPoll(c.topic(), 0, 0, kept.size()).text().lines())
                        .isEqualTo(kept);
            }
            client.tryProduce(c.topic(), 0, List.of("no")).refused(503).has("/code", "partition_fenced");
            assertThat(reports).anyMatch(r -> r.path("action").asString().equals("refused"));
            return;
        }
        List<String> read = client.readAll(c.topic(), 0);
        assertThat(read.size()).isEqualTo(kept.size() + starts - 1);
        assertThat(read.subList(0, kept.size()).equals(kept)).isTrue();
        if (c.expected() == Expected.LAST_CUT) {
            assertThat(reports).anySatisfy(r -> {
                assertThat(r.path("action").asString()).isEqualTo("cut");
                assertThat(r.path("found").asString()).isEqualTo("torn_tail");
                assertThat(r.path("from_offset").asInt()).isEqualTo(kept.size());
                assertThat(r.path("quarantine_file").asString("")).isNotEmpty();
            });
        } else {
            assertThat(reports).allMatch(r -> r.path("action").asString().equals("rebuilt"));
        }
        client.produce(c.topic(), 0, "after start " + starts)
                .has("/confirmations/0/base_offset", kept.size() + starts - 1);
    }

    // Reported elsewhere: Iggy PR 3946.
    @Test
    @Order(1)
    void aTailTornAtAnyByteIsCutAndReportedAndTheRestIsServed() {
        Set<Integer> reported = client.recoveryReports(IDS.get("torn")).stream()
                .filter(r -> r.path("action").asString().equals("cut"))
                .map(r -> r.path("partition_id").asInt())
                .collect(Collectors.toSet());
        for (int p = 0; p < tornBytes; p++) {
            assertThat(client.readAll(TORN, p))
                    .as("cut at byte " + p)
                    .startsWith("kept")
                    .doesNotContain("torn off")
                    .hasSize(starts);
            assertThat(p == 0 || reported.contains(p))
                    .as("cut at byte %s is reported", p)
                    .isTrue();
            client.produce(TORN, p, "new").has("/confirmations/0/base_offset", starts);
        }
    }

    @Test
    @Order(2)
    void theNextStartFindsTheSameAndTheServerIsReadyForTheOthers() {
        client.get("/actuator/health").expect(503);
        client.get("/actuator/health/liveness").expect(200);
        client.get("/actuator/health/readiness").expect(200);
        server.kill();
        start();
        cases().forEach(this::eachKindOfDamageIsToldApartAndHarmsNoOtherPartition);
        aTailTornAtAnyByteIsCutAndReportedAndTheRestIsServed();
    }
}

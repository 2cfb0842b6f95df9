// SPDX-License-Identifier: Apache-2.0
package io.keptlog.bench;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.system.harness.Await;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.ServerProcess;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.OffsetDateTime;
import java.time.ZoneOffset;
import java.time.temporal.ChronoUnit;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.function.IntFunction;
import java.util.stream.IntStream;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import tools.jackson.databind.json.JsonMapper;

/**
 * What schedules cost while none is due, and how soon many are stored that are due at once. Two servers with the same
 * topics idle side by side, and only one has schedules. {@code -Dbench.seconds=60} sets for how long.
 */
@Tag("bench")
class SchedulesCostIT {
    private static final Duration MEASURED = Duration.ofSeconds(Integer.getInteger("bench.seconds", 60));
    private static final int TOPICS = 100;

    @TempDir(factory = TargetDirectory.class)
    Path directory;

    private static void declare(Client client, String prefix, int perTopic, IntFunction<Map<String, String>> settings) {
        var topics = new TreeMap<String, Object>();
        for (int topic = 0; topic < TOPICS; topic++) {
            var schedules = new TreeMap<String, Object>();
            for (int i = 0; i < perTopic; i++) {
                schedules.put(prefix + i, settings.apply(topic * perTopic + i));
            }
            topics.put("t" + topic, Map.of("schedules", schedules));
        }
        String file =
                JsonMapper.shared().writeValueAsString(Map.of("streams", Map.of("bench", Map.of("topics", topics))));
        client.send(
                        "POST",
                        "/definitions",
                        JsonMapper.shared().writeValueAsString(Map.of("text", file)),
                        "Content-Type",
                        Client.JSON)
                .expect(200);
    }

    private static Duration processorTime(ServerProcess server) {
        return ProcessHandle.of(server.pid())
                .orElseThrow()
                .info()
                .totalCpuDuration()
                .orElseThrow();
    }

    @Test
    @Timeout(value = 20, unit = TimeUnit.MINUTES)
    void idleSchedulesCostLittleAndDueOnesAreStoredSoon() {
        try (ServerProcess with = ServerProcess.startForMeasuring(directory.resolve("with"));
                ServerProcess without = ServerProcess.startForMeasuring(directory.resolve("without"))) {
            int hour = OffsetDateTime.now(ZoneOffset.UTC).getHour();
            declare(
                    with.client(),
                    "daily",
                    100,
                    i -> Map.of("cron", i % 60 + " " + (hour + 2 + i / 60 % 20) % 24 + " * * *", "payload", "daily"));
            declare(without.client(), "daily", 0, i -> Map.of());
            // The compilers are still busy with the start.
            Await.pause(2 * MEASURED.toMillis());
            Duration before = processorTime(with);
            Duration baseBefore = processorTime(without);
            Await.pause(MEASURED.toMillis());
            double percent = 100.0 * processorTime(with).minus(before).toMillis() / MEASURED.toMillis();
            double basePercent =
                    100.0 * processorTime(without).minus(baseBefore).toMillis() / MEASURED.toMillis();

            System.out.printf(
                    Locale.ROOT,
                    "idle: %.2f %% of a core with 10,000 schedules, %.2f %% without%n",
                    percent,
                    basePercent);
            Duration late = latenessOfAThousand(with);
            assertThat(percent - basePercent).isLessThan(0.2);
            assertThat(late).isLessThan(Duration.ofSeconds(5));
        }
    }

    /** The time until a reader has seen all jobs, and all of them are synced. */
    private static Duration latenessOfAThousand(ServerProcess server) {
        Client client = server.client().login(Client.USERNAME, Client.PASSWORD);
        OffsetDateTime due = OffsetDateTime.now(ZoneOffset.UTC).plusSeconds(70).truncatedTo(ChronoUnit.MINUTES);
        declare(
                client,
                "burst",
                10,
                i -> Map.of("cron", due.getMinute() + " " + due.getHour() + " * * *", "payload", "now"));
        Await.pause(Duration.between(Instant.now(), due).toMillis() - 500);
        Duration before = processorTime(server);
        Awaitility.await()
                .atMost(Duration.ofMinutes(1))
                .pollInterval(Duration.ofMillis(100))
                .until(() -> client.get("/streams/bench").number("/messages_count") == TOPICS * 10);
        Duration visible = Duration.between(due, Instant.now().atOffset(ZoneOffset.UTC));
        Duration used = processorTime(server).minus(before);
        IntStream.range(0, TOPICS)
                .forEach(topic -> client.post(Client.topic("bench", "t" + topic) + "/partitions/0/flush", "")
                        .expect(200));
        Duration late = Duration.between(due, Instant.now().atOffset(ZoneOffset.UTC));
        System.out.printf(
                Locale.ROOT,
                "1,000 jobs: visible after %d ms with %d ms of processor time, all known to be synced after %d ms%n",
                visible.toMillis(),
                used.toMillis(),
                late.toMillis());
        return late;
    }
}

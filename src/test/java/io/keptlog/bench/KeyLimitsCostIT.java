// SPDX-License-Identifier: Apache-2.0
package io.keptlog.bench;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.system.harness.Reply;
import io.keptlog.system.harness.ServerProcess;
import io.keptlog.system.harness.WorkGroup;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Collectors;
import java.util.stream.DoubleStream;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;
import org.junit.jupiter.api.io.TempDir;

/** What the limits for each key cost the workers, and how long a job waits behind the backlog of a key at its limit. */
@Tag("bench")
class KeyLimitsCostIT {
    private static final String FAIR = "'order': 'none', 'fair': true";
    private static final int KEYS = 10_000;
    private static final int SAMPLES = 200;

    @Test
    void limitsThatAreNeverReachedKeepMostOfTheRateOfAFairGroup(@TempDir(factory = TargetDirectory.class) Path data) {
        try (var server = ServerProcess.startForMeasuring(data)) {
            List<WorkGroup> groups = List.of(
                    group(server, FAIR + ", 'max_in_flight_per_key': 1000, 'rate_limit_per_key': '100000/min'"),
                    group(server, FAIR));
            assertThat(JobHistoryCostIT.medianRatio(
                            "jobs/s of 10,000 keys, with and without limits", which -> work(groups.get(which))))
                    .isGreaterThanOrEqualTo(0.8);
        }
    }

    @Test
    @EnabledIfSystemProperty(named = "baseline.jar", matches = ".+")
    void aFairGroupWithoutLimitsKeepsItsRate(@TempDir(factory = TargetDirectory.class) Path data) {
        try (var now = ServerProcess.startForMeasuring(data.resolve("now"));
                var before = JobHistoryCostIT.launchBaseline(data)) {
            before.awaitReady();
            List<WorkGroup> groups = List.of(group(now, FAIR), group(before, FAIR));
            assertThat(JobHistoryCostIT.medianRatio(
                            "jobs/s of a fair group, now and before", which -> work(groups.get(which))))
                    .isGreaterThanOrEqualTo(0.97);
        }
    }

    @Test
    void aNewJobPassesAMillionJobsOfALimitedKey(@TempDir(factory = TargetDirectory.class) Path data) {
        try (var server = ServerProcess.startForMeasuring(data)) {
            WorkGroup group = group(server, FAIR + ", 'max_in_flight_per_key': 1, 'lease': '1h'");
            for (int part = 0; part < 20; part++) {
                send(group, IntStream.range(0, 50_000).map(any -> 0));
            }
            group.claim("").expect(200);
            double cold = millisUntilClaimed(group);
            double[] warm = DoubleStream.generate(() -> millisUntilClaimed(group))
                    .limit(SAMPLES)
                    .sorted()
                    .toArray();

            System.out.printf(
                    Locale.ROOT,
                    "ms for a job behind a million of a limited key: first %.0f, then median %.1f and at most %.1f%n",
                    cold,
                    warm[SAMPLES / 2],
                    warm[SAMPLES - 1]);
            assertThat(warm[SAMPLES - 1]).isLessThanOrEqualTo(100);
        }
    }

    /** Returns the time from a send until a waiting worker has the job. */
    private static double millisUntilClaimed(WorkGroup group) {
        var claim = CompletableFuture.supplyAsync(() -> group.claim("wait=30s"));
        long began = System.nanoTime();
        send(group, IntStream.of(1));
        Reply claimed = claim.join().expect(200);
        double millis = (double) (System.nanoTime() - began) / 1e6;
        group.say(claimed.has("/events/0/key", "1"), "ack", "").expect(200);
        return millis;
    }

    private static WorkGroup group(ServerProcess server, String options) {
        return WorkGroup.create(server.client(), server.client().newTopic(1), options);
    }

    private static double work(WorkGroup group) {
        send(group, IntStream.range(0, KEYS));
        return JobHistoryCostIT.rate(group, KEYS, 1, false);
    }

    private static void send(WorkGroup group, IntStream keys) {
        String lines = keys.mapToObj(key -> "{\"key\": " + key + "}\n").collect(Collectors.joining());
        group.user()
                .send("POST", group.topic() + "/events?key_from=/key", lines, "Content-Type", "application/x-ndjson")
                .expect(201);
    }
}

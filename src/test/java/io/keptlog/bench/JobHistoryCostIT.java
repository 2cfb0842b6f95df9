// SPDX-License-Identifier: Apache-2.0
package io.keptlog.bench;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.common.math.Stats;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.Reply;
import io.keptlog.system.harness.ServerProcess;
import io.keptlog.system.harness.SqsClient;
import io.keptlog.system.harness.WorkGroup;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Executors;
import java.util.function.IntToDoubleFunction;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;
import org.junit.jupiter.api.io.TempDir;

/**
 * What the history of jobs costs the workers, and how long the search for an id takes. Short rounds alternate, so that
 * a busy machine disturbs both sides alike.
 */
@Tag("bench")
class JobHistoryCostIT {
    private static final int ROUNDS = Integer.getInteger("bench.rounds", 60);
    private static final int WARM_UP_ROUNDS = Integer.getInteger("bench.warm-up", 40);
    private static final int WORKERS = 8;
    private static final int IDS = 200;

    /** {@code -Dbaseline.jar} names a build without the history, such as 0.6.0. */
    @Test
    @EnabledIfSystemProperty(named = "baseline.jar", matches = ".+")
    void workersKeepTheirRate(@TempDir(factory = TargetDirectory.class) Path data) {
        List<String> earlier = List.of(
                ServerProcess.java(),
                "-jar",
                System.getProperty("baseline.jar"),
                ServerProcess.SHOW_PORT,
                "--server.port=0",
                "--keptlog.data-dir=" + data.resolve("baseline"));
        try (var now = ServerProcess.startForMeasuring(data.resolve("now"));
                var before = ServerProcess.spawn(earlier, ServerProcess.ROOT, data.resolve("baseline.log"))) {
            before.awaitReady();
            List<WorkGroup> groups = Stream.of(now, before)
                    .map(server ->
                            WorkGroup.create(server.client(), server.client().newTopic(1), "'order': 'none'"))
                    .toList();
            var ratios = new ArrayList<Double>();
            for (int claimed : List.of(1, 100)) {
                ratios.add(medianRatio(
                        "jobs/s in claims of " + claimed + ", now and before",
                        which -> work(groups.get(which), claimed)));
            }
            assertThat(ratios).allMatch(ratio -> ratio >= 0.95);
        }
    }

    private static double work(WorkGroup group, int claimed) {
        int jobs = claimed == 1 ? 1_000 : 40_000;
        fill(group.user(), group.topic(), jobs);
        long began = System.nanoTime();
        try (var threads = Executors.newFixedThreadPool(WORKERS)) {
            for (int i = 0; i < WORKERS; i++) {
                threads.execute(() -> {
                    Reply claim = group.claim("max_messages=" + claimed);
                    while (claim.status() == 200) {
                        // Parsing the whole reply would take more time than the server does.
                        String id = new String(claim.body(), 0, 200, UTF_8).split("\"", 5)[3];
                        claim = group.claim("max_messages=" + claimed + "&ack=" + id);
                    }
                });
            }
        }
        double perSecond = jobs * 1e9 / (double) (System.nanoTime() - began);
        group.get().has("/balance/open", 0);
        return perSecond;
    }

    @Test
    void anIdIsFoundAsQuicklyAmongTenMillionMessagesAsAmongAHundredThousand(
            @TempDir(factory = TargetDirectory.class) Path data) {
        try (var server = ServerProcess.startForMeasuring(data)) {
            List<List<String>> searches =
                    List.of(searches(server, "large", 10_000_000), searches(server, "small", 100_000));
            Client root = server.client();
            double ratio = medianRatio("ms for an id among 10,000,000 and among 100,000", which -> {
                long began = System.nanoTime();
                searches.get(which)
                        .forEach(search ->
                                root.get(search).has("/complete", true).has("/jobs/0/text", "wanted"));
                return (double) (System.nanoTime() - began) / 1e6 / IDS;
            });
            assertThat(ratio).isLessThanOrEqualTo(2);
        }
    }

    /** Fills a queue, and returns searches for messages of SendMessage that are spread evenly over it. */
    private static List<String> searches(ServerProcess server, String stream, int messages) {
        Client root = server.client();
        root.createStream(stream);
        SqsClient sqs = SqsClient.of("http://127.0.0.1:" + server.port(), root, "/streams/" + stream);
        sqs.create("jobs", "").expect(200);
        var searches = new ArrayList<String>();
        for (int i = 0; i < IDS; i++) {
            fill(root, "/streams/" + stream + "/topics/jobs", messages / IDS - 1);
            searches.add("/streams/" + stream + "/jobs?id=" + sqs.send("jobs", "wanted"));
        }
        return searches;
    }

    private static void fill(Client user, String topic, int messages) {
        user.send("POST", topic + "/events", "{\"job\": 1}\n".repeat(messages), "Content-Type", "application/x-ndjson")
                .expect(201);
    }

    /** Prints and returns the median of the ratios between side 0 and side 1. */
    private static double medianRatio(String what, IntToDoubleFunction measure) {
        double[][] values = new double[2][ROUNDS];
        for (int round = -WARM_UP_ROUNDS; round < ROUNDS; round++) {
            for (int step = 0; step < 2; step++) {
                int which = Math.floorMod(round + step, 2);
                values[which][Math.max(0, round)] = measure.applyAsDouble(which);
            }
        }
        double[] ratios = IntStream.range(0, ROUNDS)
                .mapToDouble(i -> values[0][i] / values[1][i])
                .sorted()
                .toArray();
        int margin = (int) Math.sqrt(ROUNDS);
        System.out.printf(
                "%s: %.2f and %.2f, median ratio %.3f (95 %% interval %.3f to %.3f)%n",
                what,
                Stats.meanOf(values[0]),
                Stats.meanOf(values[1]),
                ratios[ROUNDS / 2],
                ratios[ROUNDS / 2 - margin],
                ratios[ROUNDS / 2 + margin]);
        return ratios[ROUNDS / 2];
    }
}

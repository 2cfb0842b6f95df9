// SPDX-License-Identifier: Apache-2.0
package io.keptlog.bench;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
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
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;
import org.junit.jupiter.api.io.TempDir;

/**
 * What the history and the results of jobs cost the workers, and how long it takes to find an id or a result. Short rounds alternate, so that
 * a busy machine disturbs both sides alike.
 */
@Tag("bench")
class JobHistoryCostIT {
    private static final int ROUNDS = Integer.getInteger("bench.rounds", 60);
    private static final int WARM_UP_ROUNDS = Integer.getInteger("bench.warm-up", 40);
    private static final int WORKERS = 16;
    private static final int IDS = 200;
    private static final String OFFSET = "\"offset\":";

    /** With its quotes, it has 100 bytes. */
    private static final String RESULT = "r".repeat(98);

    /** {@code -Dbaseline.jar} names an earlier build, such as the last release. */
    @Test
    @EnabledIfSystemProperty(named = "baseline.jar", matches = ".+")
    void workersKeepTheirRate(@TempDir(factory = TargetDirectory.class) Path data) {
        try (var now = ServerProcess.startForMeasuring(data.resolve("now"));
                var before = launchBaseline(data)) {
            before.awaitReady();
            List<WorkGroup> groups = Stream.of(now, before)
                    .map(server ->
                            WorkGroup.create(server.client(), server.client().newTopic(1), "'order': 'none'"))
                    .toList();
            var ratios = new ArrayList<Double>();
            for (int claimed : List.of(1, 100)) {
                ratios.add(medianRatio(
                        "jobs/s in claims of " + claimed + ", now and before",
                        which -> work(groups.get(which), claimed, false)));
            }
            assertThat(ratios).allMatch(ratio -> ratio >= 0.97);
        }
    }

    @Test
    void workersWithSyncedResultsKeepMostOfTheirRate(@TempDir(factory = TargetDirectory.class) Path data) {
        try (var server = ServerProcess.startForMeasuring(data)) {
            List<WorkGroup> groups = Stream.generate(() -> WorkGroup.create(
                            server.client(),
                            server.client().newTopic(1, "consumer_offset_durability", "persisted"),
                            "'order': 'none'"))
                    .limit(2)
                    .toList();
            List<Double> ratios = Stream.of(1, 100)
                    .map(claimed -> medianRatio(
                            "synced jobs/s in claims of " + claimed + ", with and without results",
                            which -> work(groups.get(which), claimed, which == 0)))
                    .toList();
            assertThat(ratios).allMatch(ratio -> ratio >= 0.6);
        }
    }

    @Test
    void aResultIsFoundAsQuicklyAmongTenMillionAsAmongAHundredThousand(
            @TempDir(factory = TargetDirectory.class) Path data) {
        try (var server = ServerProcess.startForMeasuring(data)) {
            Client root = server.client();
            List<Integer> sizes = List.of(10_000_000, 100_000);
            List<WorkGroup> groups =
                    sizes.stream().map(jobs -> finishedWithResults(root, jobs)).toList();
            List<Double> ratios = Stream.of(1, 0)
                    .map(first -> medianRatio(
                            "ms for the result of a job that " + (first == 0 ? "was retried last" : "ran in its turn")
                                    + ", among 10,000,000 and among 100,000",
                            which -> {
                                long began = System.nanoTime();
                                for (long offset = first; offset < sizes.get(which); offset += sizes.get(which) / IDS) {
                                    root.get(groups.get(which).path() + "/jobs/0/" + offset)
                                            .has("/result", RESULT);
                                }
                                return (double) (System.nanoTime() - began) / 1e6 / IDS;
                            }))
                    .toList();
            assertThat(ratios).allMatch(ratio -> ratio <= 2);
        }
    }

    /** Runs so many jobs. {@link #IDS} of them, which are spread evenly, fail first and run again after all the others. */
    private static WorkGroup finishedWithResults(Client root, int jobs) {
        WorkGroup group = WorkGroup.create(root, root.newTopic(1), "'order': 'none', 'backoff': '1d'");
        for (int part = 0; part < IDS; part++) {
            fill(root, group.topic(), jobs / IDS);
            group.say(group.claim(""), "release", "").expect(200);
            drain(group, 1_000, true);
        }
        group.post("/jobs/retry", "{'state': 'retrying'}").has("/count", IDS);
        drain(group, 1, true);
        return group;
    }

    /** Claims and acknowledges until no job is ready. With results, the offsets of each claim must be consecutive. */
    private static void drain(WorkGroup group, int claimed, boolean withResults) {
        Reply claim = group.claim("max_messages=" + claimed);
        while (claim.status() == 200) {
            // Parsing the whole reply would take more time than the server does.
            String text = new String(claim.body(), ISO_8859_1);
            String next = group.path() + "/claims?max_messages=" + claimed + "&ack="
                    + text.substring(0, 200).split("\"", 5)[3];
            String results = !withResults
                    ? ""
                    : LongStream.rangeClosed(
                                    offsetAt(text, text.indexOf(OFFSET)), offsetAt(text, text.lastIndexOf(OFFSET)))
                            .mapToObj(offset -> "{\"offset\":" + offset + ",\"result\":\"" + RESULT + "\"}")
                            .collect(Collectors.joining(",", "{\"results\":[", "]}"));
            claim = group.user().send("POST", next, results);
        }
        claim.expect(204);
    }

    private static long offsetAt(String reply, int member) {
        return Long.parseLong(reply, member + OFFSET.length(), reply.indexOf(',', member), 10);
    }

    static ServerProcess launchBaseline(Path data) {
        List<String> earlier = List.of(
                ServerProcess.java(),
                "-jar",
                System.getProperty("baseline.jar"),
                ServerProcess.SHOW_PORT,
                "--server.port=0",
                "--keptlog.data-dir=" + data.resolve("baseline"));
        return ServerProcess.spawn(earlier, ServerProcess.ROOT, data.resolve("baseline.log"));
    }

    private static double work(WorkGroup group, int claimed, boolean withResults) {
        int jobs = claimed == 1 ? 1_000 : 40_000;
        fill(group.user(), group.topic(), jobs);
        return rate(group, jobs, claimed, withResults);
    }

    /** Lets the workers finish the group's backlog of so many jobs, and returns the jobs per second. */
    static double rate(WorkGroup group, int jobs, int claimed, boolean withResults) {
        long began = System.nanoTime();
        try (var threads = Executors.newFixedThreadPool(WORKERS)) {
            for (int i = 0; i < WORKERS; i++) {
                threads.execute(() -> drain(group, claimed, withResults));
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
    static double medianRatio(String what, IntToDoubleFunction measure) {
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

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.Seeds;
import io.keptlog.system.harness.Await;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.Ledger;
import io.keptlog.system.harness.Load;
import io.keptlog.system.harness.Reply;
import io.keptlog.system.harness.ServerProcess;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Supplier;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import tools.jackson.databind.JsonNode;

/**
 * Many threads create and delete the same names while others produce to them and poll them: every answer is a success or a client's
 * fault, what exists can be used, what is gone leaves no file, and a kill in the middle changes none of that.
 */
@Tag("release")
class ChurnIT {
    private static final int THREADS = 32;
    private static final int NAMES = 4;
    private static final int REPEATS_MAX = 10;
    /** A slow disk takes longer for as many changes. */
    private static final Duration CHURN_MAX = Duration.ofMinutes(3);

    private static final int SUCCESSES = Integer.getInteger("churn.successes", 150);
    private static final Duration CLEANED = Duration.ofSeconds(45);
    private static final Pattern PARTITION = Pattern.compile("streams/(\\d+)/topics/(\\d+)/partitions/(\\d+)");
    private static final Set<String> TAKEN = Set.of(
            "stream_name_already_exists",
            "topic_name_already_exists",
            "consumer_group_name_already_exists",
            "invalid_partitions_count",
            "invalid_offset");

    @TempDir
    Path directory;

    private final ConcurrentLinkedQueue<String> surprises = new ConcurrentLinkedQueue<>();
    private final AtomicInteger successes = new AtomicInteger();
    private volatile boolean stopping;

    @Test
    void theSameNamesAreCreatedAndDeletedByManyWhileOthersProduceAndPoll() {
        long seed = Seeds.of(getClass());
        System.out.println("ChurnIT seed " + seed);
        Path data = directory.resolve("data");
        Ledger steady = new Ledger(Client.topic("steady", "topic"), 1);
        try (ServerProcess server = ServerProcess.start(data)) {
            Client client = server.client();
            client.createStream("steady");
            client.createTopic("steady", "topic", 1, "replicated");
            Load load = Load.start(client, "before", seed, 2, steady);
            churn(client, seed, () -> {});
            load.join();
            assertThat(load.surprises()).isEmpty();
            requireConsistent(client, data);

            Load beforeTheKill = Load.start(client, "killed", seed + 1, 2, steady);
            churn(client, seed + 2, server::kill);
            beforeTheKill.join();
        }
        assertThat(surprises).isEmpty();
        try (ServerProcess server = ServerProcess.start(data)) {
            steady.verifyAll(server.client());
            requireConsistent(server.client(), data);
            assertThat(server.client().get("/recovery").expect(200).text())
                    .as("a kill during creations and deletions is no damage")
                    .doesNotContain("missing_partition", "interior_damage", "unknown_directory");
        }
    }

    /** Changes things until enough has happened. */
    private void churn(Client client, long seed, Runnable end) {
        stopping = false;
        int before = successes.get();
        try (ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor()) {
            for (int t = 0; t < THREADS; t++) {
                Random random = new Random(seed * 31 + t);
                threads.execute(() -> work(client, random));
            }
            try {

                Await.until(
                        SUCCESSES + " successes",
                        CHURN_MAX,
                        () -> successes.get() - before >= SUCCESSES || !surprises.isEmpty());
                end.run();
            } finally {
                stopping = true;
            }
        }
    }

    private void work(Client client, Random random) {
        try {
            while (!stopping) {
                Reply reply = step(client, random);
                if (reply.status() < 300) {
                    successes.incrementAndGet();
                } else if (reply.status() != 404 && !(reply.status() == 400 && TAKEN.contains(reply.code()))) {
                    surprises.add(reply.toString());
                }
            }
        } catch (UncheckedIOException e) {
            // The server was killed: what was not answered is not known.
        } catch (RuntimeException | AssertionError e) {
            surprises.add(e.toString());
        }
    }

    private static Reply step(Client client, Random random) {
        String name = "churn-" + random.nextInt(NAMES);
        String stream = "/streams/churn-" + random.nextInt(NAMES);
        String topic = stream + "/topics/" + name;
        String level = random.nextBoolean() ? "persisted" : "replicated";
        return switch (random.nextInt(16)) {
            case 0, 1 -> client.post("/streams", "{'name': '%s'}", name);
            case 2 -> client.delete(stream);
            case 3, 4, 5 ->
                client.post(stream + "/topics", Client.topicJson(name, 1 + random.nextInt(3), "durability", level));
            case 6 -> client.delete(topic);
            case 7 -> client.delete(topic + "/purge");
            case 8 -> resize(() -> client.post(topic + "/partitions", "{'partitions_count': 1}"));
            case 9 -> resize(() -> client.delete(topic + "/partitions?partitions_count=1"));
            case 10 -> client.post(topic + "/consumer-groups", "{'name': 'g'}");
            case 11 -> client.delete(topic + "/consumer-groups/g");
            case 12 -> client.tryPoll(topic, 0, 0, 100);
            case 13 -> client.storeOffset(topic, 0, "reader", 0);
            default -> client.tryProduce(topic, 0, List.of("one", "two"));
        };
    }

    /** A resize asks for a repeat if another request has changed its topic since the jobs were counted. A repeat must then settle it. */
    private static Reply resize(Supplier<Reply> request) {
        Reply reply = request.get();
        for (int repeats = 0; repeats < REPEATS_MAX && reply.status() == 503; repeats++) {
            assertThat(reply.text("/reason")).endsWith("Nothing was changed.");
            reply = request.get();
        }
        return reply;
    }

    /** Lists, details, messages and files tell the same story, and a new life of each name is empty. */
    private static void requireConsistent(Client client, Path data) {
        var expected = new TreeSet<String>();
        for (JsonNode stream : client.get("/streams").expect(200).json()) {
            for (JsonNode topic : client.get("/streams/" + stream.path("id")).at("/topics")) {
                String path = "/streams/" + stream.path("id") + "/topics/" + topic.path("id");
                for (JsonNode partition : client.get(path).expect(200).at("/partitions")) {
                    expected.add(path.substring(1) + "/partitions/" + partition.path("id"));
                    assertThat(client.readAll(path, partition.path("id").asInt()))
                            .as(path)
                            .hasSize(partition.path("messages_count").asInt());
                }
            }
        }
        Await.until("no file of what was deleted", CLEANED, () -> partitionsOnDisk(data)
                .equals(expected));
        Await.until("an empty trash", CLEANED, () -> {
            Path trash = data.resolve("trash");
            return !Files.exists(trash) || trash.toFile().list().length == 0;
        });
        for (int n = 0; n < NAMES; n++) {
            String name = "churn-" + n;
            String topic = Client.topic(name, name);
            client.delete("/streams/" + name).expect(204, 404);
            client.createStream(name);
            client.createTopic(name, name, 1, "replicated");
            assertThat(client.readAll(topic, 0)).isEmpty();
            client.offset(topic, 0, "reader").expect(404);
            client.produce(topic, 0, "first").has("/confirmations/0/base_offset", 0);
        }
    }

    /** Fails when something is removed during the walk: the caller looks again. */
    private static Set<String> partitionsOnDisk(Path data) throws IOException {
        try (Stream<Path> files = Files.walk(data.resolve("streams"))) {
            return files.map(file -> data.relativize(file).toString())
                    .filter(file -> PARTITION.matcher(file).matches())
                    .collect(Collectors.toCollection(TreeSet::new));
        }
    }
}

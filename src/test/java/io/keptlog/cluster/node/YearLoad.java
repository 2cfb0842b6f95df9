// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.node;

import static io.keptlog.cluster.node.NodeProcesses.eventually;
import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.system.harness.Await;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.Reply;
import io.keptlog.system.harness.ServerProcess;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BiConsumer;
import java.util.stream.Gatherers;
import java.util.stream.IntStream;

/** Queues of mixed retention, each of which gets and finishes a job every few days. */
final class YearLoad {
    static final int DAYS = 30;

    /** With more jobs, three nodes on two cores would need an hour for the year. */
    private static final int DAYS_PER_JOB = 5;

    private static final String STREAM = "year";
    private static final int AT_ONCE = 12;

    private enum Retention {
        ONE_DAY(1, 2_000),
        FOUR_DAYS(4, 2_000),
        ONE_WEEK(7, 2_000),
        /** Retention deletes whole segments, so how many jobs stay depends on where the segments have ended. */
        ONE_MEBIBYTE(0, 350_000),
        /** Its jobs are too small to add much to what is stored. */
        NONE(0, 0);

        final int expiryDays;
        final int paddingBytes;

        Retention(int expiryDays, int paddingBytes) {
            this.expiryDays = expiryDays;
            this.paddingBytes = paddingBytes;
        }
    }

    private record Queue(int number) {
        Retention retention() {
            List<Retention> kinds = List.of(Retention.values());
            return kinds.get(number % kinds.size());
        }

        String name() {
            return "queue-" + number;
        }

        String topic() {
            return Client.topic(STREAM, name());
        }

        String claims() {
            return topic() + "/consumer-groups/workers/claims";
        }
    }

    private final int queues;
    private final Duration day;
    private int jobsDone;

    YearLoad(int queues, Duration day) {
        this.queues = queues;
        this.day = day;
    }

    static long queuesWithoutRetention(int queues) {
        return IntStream.range(0, queues)
                .filter(number -> new Queue(number).retention() == Retention.NONE)
                .count();
    }

    void create(List<ServerProcess> servers) {
        Client client = servers.getFirst().client();
        client.createStream(STREAM);
        for (int number = 0; number < queues; number++) {
            var queue = new Queue(number);
            client.post(
                            "/streams/" + STREAM + "/topics",
                            "{'name': '%s', 'options': {%s}}",
                            queue.name(),
                            options(queue.retention()))
                    .expect(200, 201);
            client.post(queue.topic() + "/consumer-groups", "{'name': 'workers'}")
                    .expect(200, 201);
        }
        openGroups(servers);
    }

    private String options(Retention retention) {
        return Client.json(
                switch (retention) {
                    case NONE -> "";
                    case ONE_MEBIBYTE -> "'segment_size': '1 MiB', 'max_topic_size': '1 MiB'";
                    default ->
                        "'message_expiry': '" + TimeUnit.MICROSECONDS.convert(day.multipliedBy(retention.expiryDays))
                                + "'";
                });
    }

    /** Makes the servers load the state of every group. */
    void openGroups(List<ServerProcess> servers) {
        forEachQueue(
                clients(servers),
                (client, queue) ->
                        eventually(() -> client.send("POST", queue.claims(), "").expect(204)));
    }

    /** A slow machine takes longer, but does the same work. */
    void runMonth(List<ServerProcess> servers) {
        List<Client> clients = clients(servers);
        long began = System.nanoTime();
        for (int days = DAYS_PER_JOB; days <= DAYS; days += DAYS_PER_JOB) {
            String job = job(jobsDone++);
            forEachQueue(clients, (client, queue) -> sendAndFinish(client, queue, job));
            Await.pause(Math.max(
                    0,
                    day.multipliedBy(days).minusNanos(System.nanoTime() - began).toMillis()));
        }
    }

    private static String job(int number) {
        return "job " + number + ".";
    }

    private static void sendAndFinish(Client client, Queue queue, String job) {
        // After a failure, the job may be there twice.
        eventually(() -> {
            client.produce(queue.topic(), 0, job + " ".repeat(queue.retention().paddingBytes));
            Reply claim = client.send("POST", queue.claims() + "?max_messages=100&wait=5s", "")
                    .expect(200);
            client.send("POST", queue.claims() + "/" + claim.text("/claim_id") + "/ack", "")
                    .expect(200);
        });
    }

    /** Waits until retention has deleted all that it ever will without further jobs. */
    void awaitRetention(List<ServerProcess> servers) {
        forEachQueue(clients(servers), (client, queue) -> {
            if (queue.retention() != Retention.NONE) {
                long atMost = queue.retention().expiryDays > 0 ? 0 : 2_600_000 / queue.retention().paddingBytes;
                eventually(
                        () -> assertThat(client.get(queue.topic()).expect(200).number("/messages_count"))
                                .as(queue.name())
                                .isLessThanOrEqualTo(atMost));
            }
        });
    }

    /** Returns the bytes of padding in all jobs that the queues still have. */
    long keptBytes(List<ServerProcess> servers) {
        var bytes = new AtomicLong();
        forEachQueue(
                clients(servers),
                (client, queue) -> eventually(() ->
                        bytes.addAndGet(client.get(queue.topic()).expect(200).number("/messages_count")
                                * queue.retention().paddingBytes)));
        return bytes.get();
    }

    /** The queues without retention must still have all their jobs. */
    void assertKept(List<ServerProcess> servers) {
        List<String> jobs = IntStream.range(0, jobsDone).mapToObj(YearLoad::job).toList();
        forEachQueue(clients(servers), (client, queue) -> {
            if (queue.retention() == Retention.NONE) {
                assertThat(client.readAll(queue.topic(), 0)).as(queue.name()).containsSubsequence(jobs);
            }
        });
    }

    private static List<Client> clients(List<ServerProcess> servers) {
        return servers.stream().map(ServerProcess::client).toList();
    }

    private void forEachQueue(List<Client> clients, BiConsumer<Client, Queue> action) {
        var _ = IntStream.range(0, queues)
                .boxed()
                .gather(Gatherers.mapConcurrent(AT_ONCE, number -> {
                    action.accept(clients.get(number % clients.size()), new Queue(number));
                    return number;
                }))
                .toList();
    }
}

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.bench.TargetDirectory;
import io.keptlog.system.harness.Await;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.ServerProcess;
import java.io.BufferedInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicIntegerArray;
import java.util.concurrent.atomic.LongAdder;
import java.util.concurrent.locks.LockSupport;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.awaitility.Awaitility;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Measures how long partitions stay without an acknowledgement when a broker stops, dies or comes back. Each partition gets 8 messages a second (-Dbench.rate), half of them
 * through each of two brokers. Prints a table and writes it to target/handover.md. Run it with {@code bench/handover.sh}.
 */
@Tag("bench")
class HandoverBenchIT {
    private static final int PARTITIONS = Integer.getInteger("bench.partitions", 100);

    /** Long enough for the JIT compilers of all processes. */
    private static final Duration WARM_UP = Duration.ofSeconds(Integer.getInteger("bench.warm.seconds", 60));

    private static final List<String> EVENTS =
            List.of(System.getProperty("bench.events", "term,back,kill8,kill4").split(","));
    /** Each partition has two producers. */
    private static final int INTERVAL_MILLIS = 2_000 / Integer.getInteger("bench.rate", 8);

    private static final int CALM_MILLIS = 3_000;

    @TempDir(factory = TargetDirectory.class)
    Path directory;

    private final List<String> table = new ArrayList<>();
    private final Map<String, ServerProcess> restarted = new TreeMap<>();
    private final Map<String, Long> shares = new TreeMap<>();
    private ClusterProcesses cluster;
    private Producers producers;

    @Test
    void measure() throws Exception {
        row("event | longest | slowest quarter | median | answers");
        row("---|---|---|---|---");
        try (var processes = new ClusterProcesses(directory, 3, 2)) {
            cluster = processes;
            Map<String, String> policy = Map.of("ensemble_size", "2", "write_quorum", "2", "ack_quorum", "2");

            String topic = cluster.createTopic("handover", policy, PARTITIONS, "persisted");
            try (var load = new Producers(cluster.addresses, topic)) {
                producers = load;
                LockSupport.parkNanos(WARM_UP.toNanos());
                List.of("broker-1", "broker-2").forEach(name -> shares.put(name, owned(name)));
                report("nothing happens", () -> LockSupport.parkNanos(TimeUnit.SECONDS.toNanos(5)));
                events();
            }
            assertKept(topic);
        } finally {
            restarted.values().forEach(ServerProcess::close);
        }
        Files.writeString(Path.of("target", "handover.md"), String.join("\n", table) + "\n");
        System.out.println(String.join("\n", table));
    }

    private void events() throws Exception {
        if (EVENTS.contains("term")) {
            report("SIGTERM", () -> {
                cluster.signal("broker-1", "TERM");
                awaitEnd("broker-1");
                calm();
            });
            assertThat(producers.answers.keySet())
                    .as("each write is stored, or refused as not stored")
                    .allMatch(answer -> answer.equals("201") || answer.startsWith("503"));
            back("broker-1", "8s");
        }
        if (EVENTS.contains("kill8")) {
            report("kill -9, session-timeout 8 s", () -> {
                cluster.signal("broker-2", "KILL");
                calm();
            });
            back("broker-2", "4s");
        }
        if (EVENTS.contains("kill4")) {
            report("kill -9, session-timeout 4 s", () -> {
                cluster.signal("broker-2", "KILL");
                calm();
            });
        }
    }

    private void back(String name, String sessionTimeout) throws Exception {
        awaitEnd(name);
        restarted.put(name, cluster.restartBroker(name, "--keptlog.cluster.session-timeout=" + sessionTimeout));
        int number = Integer.parseInt(name.substring("broker-".length())) - 1;
        Client broker = cluster.brokers.get(number);
        report("the broker starts again", () -> {
            Await.until(
                    name + " is ready",
                    Duration.ofMinutes(2),
                    () -> listens(number)
                            && broker.get("/actuator/health/readiness").status() == 200);
            producers.up.set(number, 1);
        });
        report("its partitions move back", () -> {
            Awaitility.await(name + " has its share")
                    .atMost(Duration.ofMinutes(4))
                    .pollInterval(Duration.ofSeconds(2))
                    .until(() -> owned(name) >= shares.get(name));
            calm();
        });
    }

    private void awaitEnd(String name) {
        long pid = cluster.pids.get(name);
        Await.until(name + " has ended", Duration.ofMinutes(1), () -> ProcessHandle.of(pid)
                .filter(ProcessHandle::isAlive)
                .isEmpty());
    }

    private boolean listens(int broker) {
        try (var socket = new Socket()) {
            socket.connect(new InetSocketAddress("127.0.0.1", producers.ports[broker]), 1_000);
            return true;
        } catch (IOException e) {
            return false;
        }
    }

    /** Asks the other broker, which is warm. */
    private long owned(String name) {
        return cluster.brokers
                .get(name.equals("broker-1") ? 1 : 0)
                .get("/cluster/partitions")
                .json()
                .path("owned")
                .path(name)
                .asLong(0);
    }

    /** Waits until every partition has been written to without a pause for some time. */
    private void calm() {
        LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(CALM_MILLIS));
        Await.until("all partitions take messages", Duration.ofMinutes(2), producers::isCalm);
    }

    private void report(String event, Runnable action) {
        producers.start();
        long start = System.nanoTime();
        action.run();
        long[] gaps = producers.gaps();
        row(String.format(
                Locale.ROOT,
                "%s (%.0f s) | %.2f s | %.2f s | %.2f s | %s",
                event,
                (System.nanoTime() - start) / 1e9,
                gaps[gaps.length - 1] / 1e9,
                gaps[gaps.length * 3 / 4] / 1e9,
                gaps[gaps.length / 2] / 1e9,
                producers.answers));
    }

    private void row(String cells) {
        String line = cells.startsWith("---") ? "|" + cells + "|" : "| " + cells + " |";
        System.out.println(line);
        table.add(line);
    }

    private void assertKept(String topic) {
        for (int p = 0; p < PARTITIONS; p++) {
            List<String> stored = cluster.brokers.getFirst().readAll(topic, p);
            Map<Long, String> acknowledged = producers.partitions.get(p).acknowledged;
            acknowledged.forEach((offset, payload) ->
                    assertThat(stored.get(offset.intValue())).isEqualTo(payload));
        }
    }

    /** When a partition's messages were acknowledged. */
    private static final class Partition {
        final Map<Long, String> acknowledged = new ConcurrentSkipListMap<>();
        private long lastNanos = System.nanoTime();
        private long longestNanos;
        private long longGapNanos = System.nanoTime();

        synchronized void acknowledged(long offset, String payload) {
            assertThat(acknowledged.put(offset, payload)).isNull();
            gap();
            lastNanos = System.nanoTime();
        }

        private void gap() {
            long now = System.nanoTime();
            longestNanos = Math.max(longestNanos, now - lastNanos);
            if (now - lastNanos > TimeUnit.SECONDS.toNanos(2)) {
                longGapNanos = now;
            }
        }

        synchronized void start() {
            longestNanos = 0;
        }

        synchronized long longestNanos() {
            gap();
            return longestNanos;
        }

        synchronized boolean isCalm() {
            gap();
            return System.nanoTime() - longGapNanos > TimeUnit.MILLISECONDS.toNanos(CALM_MILLIS);
        }
    }

    /** Two for each partition. Each prefers one broker, and uses the other one while its own is stopped. */
    private static final class Producers implements AutoCloseable {
        private static final Pattern OFFSET = Pattern.compile("\"base_offset\":\\s*(\\d+)");
        private static final Pattern CODE = Pattern.compile("\"code\":\\s*\"([^\"]+)\"");

        final int[] ports;
        final AtomicIntegerArray up;
        final List<Partition> partitions = new ArrayList<>();
        volatile Map<String, LongAdder> answers = new ConcurrentSkipListMap<>();
        private final ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor();
        private final String head;
        private volatile boolean stopped;

        Producers(List<String> addresses, String topic) {
            ports = addresses.stream().mapToInt(a -> URI.create(a).getPort()).toArray();
            up = new AtomicIntegerArray(ports.length);
            String token = new Client(addresses.getFirst()).session(Client.USERNAME, Client.PASSWORD);
            head = "POST " + topic + "/messages HTTP/1.1\r\nHost: 127.0.0.1\r\nAuthorization: Bearer " + token
                    + "\r\nContent-Type: application/json\r\nContent-Length: ";
            for (int p = 0; p < PARTITIONS; p++) {
                partitions.add(new Partition());
                for (int home = 0; home < ports.length; home++) {
                    up.set(home, 1);
                    int partition = p;
                    int broker = home;
                    threads.execute(() -> produce(partition, broker));
                }
            }
        }

        void start() {
            partitions.forEach(Partition::start);
            answers = new ConcurrentSkipListMap<>();
        }

        /** Sorted. */
        long[] gaps() {
            long[] gaps = partitions.stream().mapToLong(Partition::longestNanos).toArray();
            Arrays.sort(gaps);
            return gaps;
        }

        boolean isCalm() {
            return partitions.stream().allMatch(Partition::isCalm);
        }

        private void count(String answer) {
            answers.computeIfAbsent(answer, a -> new LongAdder()).increment();
        }

        private void produce(int partition, int home) {
            Connection connection = null;
            int at = home;
            int number = 0;
            long next = System.nanoTime()
                    + TimeUnit.MILLISECONDS.toNanos(INTERVAL_MILLIS) * (partition * 2 + home) / (PARTITIONS * 2);
            while (!stopped) {
                LockSupport.parkNanos(next - System.nanoTime());
                String payload = home + "-" + number++;
                boolean stored = false;
                while (!stored && !stopped) {
                    if (at != home && up.get(home) == 1) {
                        at = home;
                        connection = close(connection);
                    }
                    if (connection == null) {
                        connection = connect(at);
                        if (connection == null) {
                            up.set(at, 0);
                            at = 1 - at;
                            LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(10));
                            continue;
                        }
                    }
                    stored = send(connection, partition, payload);
                    if (!stored || connection.ended) {
                        connection = close(connection);
                    }
                    if (!stored) {
                        payload += "+";
                        LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(20));
                        if (connect(home) instanceof Connection works) {
                            close(works);
                        } else {
                            up.set(home, 0);
                            at = 1 - home;
                        }
                    }
                }
                next = Math.max(next + TimeUnit.MILLISECONDS.toNanos(INTERVAL_MILLIS), System.nanoTime() - 1);
            }
            close(connection);
        }

        private static @Nullable Connection close(@Nullable Connection connection) {
            try {
                if (connection != null) {
                    connection.socket.close();
                }
            } catch (IOException e) {
                throw new AssertionError(e);
            }
            return null;
        }

        private @Nullable Connection connect(int broker) {
            try {
                return new Connection(ports[broker]);
            } catch (IOException e) {
                return null;
            }
        }

        private boolean send(Connection connection, int partition, String payload) {
            byte[] body = Client.batch(partition, payload).getBytes(StandardCharsets.UTF_8);
            String answer;
            try {
                answer = connection.exchange(head + body.length + "\r\n\r\n", body);
            } catch (IOException e) {
                count("cut");
                return false;
            }
            String status = answer.substring(0, 3);
            Matcher offset = OFFSET.matcher(answer);
            if (status.equals("201") && offset.find()) {
                partitions.get(partition).acknowledged(Long.parseLong(offset.group(1)), payload);
                count(status);
                return true;
            }
            Matcher code = CODE.matcher(answer);
            count(status + (code.find() ? " " + code.group(1) : ""));
            return false;
        }

        @Override
        public void close() {
            stopped = true;
            threads.close();
        }
    }

    private static final class Connection {
        final Socket socket = new Socket();
        private final InputStream in;
        /** The server closes it after its last answer. */
        boolean ended;

        Connection(int port) throws IOException {
            try {
                socket.connect(new InetSocketAddress("127.0.0.1", port), 2_000);
                socket.setSoTimeout(30_000);
                socket.setTcpNoDelay(true);
                in = new BufferedInputStream(socket.getInputStream(), 1024);
            } catch (IOException e) {
                socket.close();
                throw e;
            }
        }

        /** Returns the status and the body. */
        String exchange(String head, byte[] body) throws IOException {
            var request = new ByteArrayOutputStream();
            request.writeBytes(head.getBytes(StandardCharsets.US_ASCII));
            request.writeBytes(body);
            socket.getOutputStream().write(request.toByteArray());
            String status = line().split(" ", 3)[1];
            int length = 0;
            boolean chunked = false;
            for (String header = line(); !header.isEmpty(); header = line()) {
                String lower = header.toLowerCase(Locale.ROOT);
                if (lower.startsWith("content-length:")) {
                    length = Integer.parseInt(
                            lower.substring("content-length:".length()).strip());
                }
                chunked |= lower.startsWith("transfer-encoding: chunked");
                ended |= lower.startsWith("connection: close");
            }
            if (chunked) {
                var all = new StringBuilder(status);
                while (true) {
                    int chunk = Integer.parseInt(line(), 16);
                    all.append(new String(in.readNBytes(chunk), StandardCharsets.UTF_8));
                    line();
                    if (chunk == 0) {
                        return all.toString();
                    }
                }
            }
            return status + new String(in.readNBytes(length), StandardCharsets.UTF_8);
        }

        private String line() throws IOException {
            var line = new StringBuilder();
            for (int next = in.read(); next != '\n'; next = in.read()) {
                if (next < 0) {
                    throw new IOException("the connection has ended");
                }
                line.append((char) next);
            }
            return line.toString().stripTrailing();
        }
    }
}

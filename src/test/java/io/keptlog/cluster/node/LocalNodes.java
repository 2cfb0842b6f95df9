// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.node;

import io.keptlog.cluster.BookKeeperStore;
import io.keptlog.cluster.ClusterSettings;
import io.keptlog.cluster.bookies.RackPolicy;
import io.keptlog.cluster.dev.FreePorts;
import io.keptlog.cluster.support.NodeAddress;
import io.keptlog.cluster.support.NodeLogin;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.Limits;
import io.keptlog.storage.ConsumerLimit;
import io.keptlog.system.harness.Await;
import io.keptlog.system.harness.TestKeys;
import java.io.IOException;
import java.nio.file.Path;
import java.security.KeyStore;
import java.time.Duration;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.stream.IntStream;
import javax.net.ssl.SSLContext;
import org.jspecify.annotations.Nullable;
import org.springframework.boot.ssl.SslBundle;
import org.springframework.boot.ssl.SslBundleKey;
import org.springframework.boot.ssl.SslStoreBundle;

/** Nodes in this JVM, without Spring. The first three are listed, and the fourth is only a bookie and a broker. */
final class LocalNodes implements AutoCloseable {
    static final String SECRET = "0123456789abcdef0123456789abcdef";
    static final Duration PATIENCE = Duration.ofSeconds(90);
    static final Duration SESSION = Duration.ofSeconds(12);

    final List<NodeAddress> addresses = freeAddresses(4);
    final List<NodeAddress> listed = addresses.subList(0, 3);
    final NodeLogin login;
    final Map<Integer, String> failures = new ConcurrentHashMap<>();

    private final Path directory;
    private final ExecutorService starts = Executors.newCachedThreadPool();
    private final Map<Integer, Node> running = new ConcurrentHashMap<>();

    LocalNodes(Path directory, @Nullable SSLContext tls) throws IOException {
        this.directory = directory;
        this.login = new NodeLogin(SECRET, tls);
        login.install();
    }

    static List<NodeAddress> freeAddresses(int count) throws IOException {
        var found = new ArrayList<NodeAddress>();
        int first = FreePorts.next();
        for (int last = first; found.size() < count; ) {
            int next = FreePorts.next();
            first = next == last + 1 ? first : next;
            last = next;
            if (last - first == 10) {
                found.add(new NodeAddress("127.0.0.1", first));
                first = last;
            }
        }
        found.sort(null);
        return found;
    }

    static SSLContext tls(Path directory) throws Exception {
        var keys = KeyStore.getInstance(
                TestKeys.create(directory.resolve("keys")).toFile(), TestKeys.PASSWORD.toCharArray());
        return SslBundle.of(SslStoreBundle.of(keys, TestKeys.PASSWORD, keys), SslBundleKey.of(TestKeys.PASSWORD))
                .createSslContext();
    }

    Path disk(int node) {
        return directory.resolve("node-" + node);
    }

    NodeSettings settings(int node) {
        return new NodeSettings(
                listed, addresses.get(node), disk(node), disk(node).resolve("journal"), SESSION, 16 << 20, 2_000);
    }

    Future<?> launch(int node) {
        return starts.submit(() ->
                running.put(node, Node.start(settings(node), login, why -> failures.put(node, why))));
    }

    void start(int... nodes) throws Exception {
        for (Future<?> start : IntStream.of(nodes).mapToObj(this::launch).toList()) {
            Deadline.in(PATIENCE).get(start);
        }
    }

    /** Returns what the node's process would print when it ends. It has stopped afterwards. */
    String failToStart(int node) throws InterruptedException {
        failures.remove(node);
        Thread start = Thread.ofPlatform().start(() -> {
            try {
                running.put(node, Node.start(settings(node), login, why -> failures.putIfAbsent(node, why)));
            } catch (IOException | RuntimeException e) {
                failures.putIfAbsent(node, String.valueOf(e.getMessage()));
            }
        });
        try {
            Await.until("the start has failed", PATIENCE, () -> failures.containsKey(node));
        } finally {
            start.interrupt();
            start.join(PATIENCE);
        }
        return Objects.requireNonNull(failures.remove(node));
    }

    Node get(int node) {
        return running.get(node);
    }

    void stop(int... nodes) {
        try (var stops = Executors.newCachedThreadPool()) {
            IntStream.of(nodes).mapToObj(running::remove).forEach(node -> stops.execute(node::close));
        }
    }

    BookKeeperStore openBroker(int node) {
        return openBroker(node, InstantSource.system());
    }

    BookKeeperStore openBroker(int node, InstantSource clock) {
        String uri = settings(node).metadataUri();
        var broker = BookKeeperStore.open(
                new ClusterSettings(
                        uri,
                        ClusterSettings.bookKeeperUri(uri),
                        addresses.get(node).toString(),
                        "127.0.0.1:1",
                        ClusterSettings.PeerEndpoint.withoutTls("127.0.0.1", 0),
                        login.tls(),
                        get(node).defaultPolicy(),
                        SESSION,
                        Duration.ofSeconds(10),
                        Limits.LEDGER_PENDING_DEFAULT_BYTES,
                        Limits.DEPTH_AUDIT_DEFAULT_BYTES,
                        Duration.ofDays(7),
                        RackPolicy.DEFAULT,
                        ConsumerLimit.DEFAULT,
                        listed),
                clock);
        broker.takePartitions();
        return broker;
    }

    @Override
    public void close() {
        try (login) {
            starts.shutdownNow();
            starts.close();
            stop(running.keySet().stream().mapToInt(Integer::intValue).toArray());
        }
    }
}

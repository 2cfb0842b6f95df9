// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster;

import io.keptlog.cluster.ClusterSettings.PeerEndpoint;
import io.keptlog.cluster.bookies.RackPolicy;
import io.keptlog.cluster.dev.LocalBookie;
import io.keptlog.cluster.dev.LocalZooKeeper;
import io.keptlog.cluster.ledgers.PartitionStorage;
import io.keptlog.cluster.ownership.Brokers;
import io.keptlog.cluster.support.MajorityClock;
import io.keptlog.domain.ClusterView.BookieView.JournalSync;
import io.keptlog.domain.Durability;
import io.keptlog.domain.Fitness.Cause;
import io.keptlog.domain.Limits;
import io.keptlog.domain.PartitionRef;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.PartitionSpec.LogOptions;
import io.keptlog.domain.QuorumPolicy;
import io.keptlog.domain.catalog.CatalogChange.StreamCreated;
import io.keptlog.domain.catalog.CatalogChange.TopicCreated;
import io.keptlog.domain.catalog.TopicEntry.PartitionEntry;
import io.keptlog.domain.catalog.TopicEntry.TopicOptions;
import io.keptlog.domain.catalog.TopicEntry.TopicOptions.Compression;
import io.keptlog.storage.ConsumerLimit;
import io.keptlog.storage.PartitionLog;
import io.keptlog.system.harness.Await;
import io.keptlog.system.harness.Client;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.net.InetAddress;
import java.net.NetworkInterface;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executors;
import java.util.stream.IntStream;
import javax.net.ssl.SSLContext;
import org.awaitility.Awaitility;
import org.jspecify.annotations.Nullable;

/** ZooKeeper, bookies and brokers inside the test's JVM. */
public final class LocalCluster implements AutoCloseable {
    static final LogOptions PERSISTED = new LogOptions(1 << 20, Durability.PERSISTED, 1000, 1 << 20, false);

    /** A bookie gets three fifths of this for an add, which is longer than a busy machine stalls. */
    static final int WRITE_TIMEOUT_SECONDS = 12;

    private static final String HOST = "127.0.0.1";

    private final Path directory;
    private final LocalZooKeeper zooKeeper;
    private final List<LocalBookie> bookies = new ArrayList<>();
    private String peerHost = HOST;

    public LocalCluster(Path directory, int bookieCount) throws Exception {
        this.directory = directory;
        zooKeeper = new LocalZooKeeper(directory.resolve("zookeeper"), HOST, 0);
        LocalBookie.format(bookKeeperUri());
        for (int i = 0; i < bookieCount; i++) {
            addBookie(true);
        }
    }

    public LocalBookie addBookie(boolean journalSync) throws Exception {
        return addBookie(HOST, Map.of("journalSyncData", Boolean.toString(journalSync)));
    }

    public LocalBookie addBookie(String host, Map<String, String> settings) throws Exception {
        var bookie = new LocalBookie(bookKeeperUri(), directory(bookies.size()), host, 0, settings);
        bookies.add(bookie);
        return bookie;
    }

    /** The files of a bookie. */
    public Path directory(int bookie) {
        return directory.resolve("bookie" + bookie);
    }

    /** Starts a closed bookie again, with its data and its old address. */
    public void restart(int bookie) throws Exception {
        restart(bookie, Map.of());
    }

    public void restart(int bookie, Map<String, String> settings) throws Exception {
        int port = bookies.get(bookie).port();
        bookies.set(bookie, new LocalBookie(bookKeeperUri(), directory(bookie), HOST, port, settings));
    }

    /** Stops a bookie, and starts it again with nothing but its cookies, as a node with an empty disk does. */
    public void replaceDisk(int bookie) throws Exception {
        bookies.get(bookie).close();
        try (var files = Files.walk(directory(bookie))) {
            for (Path file : files.filter(f -> Files.isRegularFile(f) && !f.endsWith("VERSION"))
                    .toList()) {
                Files.delete(file);
            }
        }
        restart(bookie);
    }

    /** Stops a bookie, flips one bit of each text in its entry logs, and starts it again. */
    public void damage(int bookie, String... texts) throws Exception {
        bookies.get(bookie).close();
        for (String text : texts) {
            flipBit(directory(bookie), text);
        }
        restart(bookie);
    }

    /** Also works while the bookie runs, once it has written the text to an entry log. */
    public static void flipBit(Path bookieDirectory, String text) throws IOException {
        try (var files = Files.walk(bookieDirectory.resolve("ledgers"))) {
            for (Path file : files.filter(f -> f.toString().endsWith(".log")).toList()) {
                byte[] bytes = Files.readAllBytes(file);
                int at = new String(bytes, StandardCharsets.ISO_8859_1).indexOf(text);
                if (at >= 0) {
                    try (var log = new RandomAccessFile(file.toFile(), "rw")) {
                        log.seek(at);
                        log.write(bytes[at] ^ 1);
                    }
                    return;
                }
            }
        }
        throw new AssertionError("the bookie does not have the text " + text);
    }

    /** Whether this machine has the IPv6 loopback address. */
    public static boolean hasIpv6() throws IOException {
        return NetworkInterface.getByInetAddress(InetAddress.getByName("::1")) != null;
    }

    /** Where the brokers that start from now on accept other brokers. */
    public void usePeerHost(String host) {
        peerHost = host;
    }

    public List<LocalBookie> bookies() {
        return bookies;
    }

    public int zooKeeperPort() {
        return zooKeeper.port();
    }

    public long metadataRequests() {
        return zooKeeper.requests();
    }

    public String bookKeeperUri() {
        return "zk+hierarchical://127.0.0.1:" + zooKeeper.port() + "/ledgers";
    }

    public String metadataUri() {
        return "zk:127.0.0.1:" + zooKeeper.port();
    }

    public BookKeeperStore openBroker(String name) {
        return openBroker(name, null);
    }

    /** @param tls for the connections to bookies; null = not encrypted */
    BookKeeperStore openBroker(String name, @Nullable SSLContext tls) {
        BookKeeperStore broker = startBroker(name, tls);
        // If a bookie's first answer about its journal is late, persisted messages are refused for some seconds.
        Await.until(
                "all bookies have said whether they sync",
                Duration.ofMinutes(1),
                () -> broker.replication().bookies().stream()
                        .noneMatch(b -> b.writable() && b.journalSync() == JournalSync.UNVERIFIED));
        return broker;
    }

    /** Waits until a broker accepts persisted messages for each of the bookies. */
    public static void awaitSyncedBookies(Client broker, int count) {
        Await.until(
                count + " bookies are known to sync",
                Duration.ofMinutes(1),
                () -> broker.get("/bookies")
                                .json()
                                .valueStream()
                                .filter(b -> b.path("journal_sync").asString("").equals("synced"))
                                .count()
                        == count);
    }

    /** Until then, they may disagree about which of them should own a partition. */
    public static void awaitEachOther(BookKeeperStore first, BookKeeperStore second) {
        Await.until(
                "the brokers know each other",
                Duration.ofMinutes(1),
                () -> first.replication().brokers().size() == 2
                        && second.replication().brokers().size() == 2);
    }

    /** As {@link #openBroker}, but does not wait for any bookie. */
    public BookKeeperStore startBroker(String name, @Nullable SSLContext tls) {
        return startBroker(name, tls, InstantSource.system());
    }

    public BookKeeperStore startBroker(String name, @Nullable SSLContext tls, InstantSource clock) {
        BookKeeperStore broker = BookKeeperStore.open(
                new ClusterSettings(
                        metadataUri(),
                        bookKeeperUri(),
                        name,
                        "127.0.0.1:1",
                        PeerEndpoint.withoutTls(peerHost, 0),
                        tls,
                        QuorumPolicy.DEFAULT,
                        // Long enough for a machine that is busy with other tests.
                        Duration.ofSeconds(20),
                        Duration.ofSeconds(WRITE_TIMEOUT_SECONDS),
                        Limits.LEDGER_PENDING_DEFAULT_BYTES,
                        Limits.DEPTH_AUDIT_DEFAULT_BYTES,
                        Duration.ofDays(7),
                        RackPolicy.DEFAULT,
                        ConsumerLimit.DEFAULT,
                        List.of()),
                clock);
        broker.takePartitions();
        Awaitility.await("its share of the partitions, unless it only stands in")
                .atMost(Duration.ofSeconds(60))
                .until(() -> broker.logs().fitness().has(Cause.CLOCK_UNCONFIRMED)
                        || ((MajorityClock) broker.clock()).isFarBehindStore()
                        || broker.replication().brokers().stream()
                                .anyMatch(b -> b.name().equals(name)));
        return broker;
    }

    /** The incarnation decides which broker should own a partition. By chance alone, one broker could get all of a topic. */
    private static long incarnation(PartitionRef ref) {
        for (long incarnation = 1; ; incarnation++) {
            String name = PartitionStorage.name(new PartitionSpec(ref, incarnation, PERSISTED));
            boolean goesToFirst = Brokers.score(name, "first") > Brokers.score(name, "second");
            if (goesToFirst == (ref.partitionId() % 2 == 0)) {
                return incarnation;
            }
        }
    }

    /** Creates a stream with one topic, and returns its first partition. Of two brokers, "first" should own the even partitions and "second" the odd ones. */
    public static PartitionRef createTopic(
            BookKeeperStore broker, int partitions, Map<String, String> streamOptions, LogOptions options) {
        int stream = broker.catalog()
                .change(s -> new StreamCreated(s.nextStreamId(), 1, "stream" + s.nextStreamId(), streamOptions))
                .streamId();
        var topic = new TopicCreated(
                stream,
                0,
                1,
                "topic",
                new TopicOptions(
                        Compression.NONE,
                        TopicOptions.NEVER,
                        TopicOptions.UNLIMITED,
                        options.segmentSizeBytes(),
                        options.durability(),
                        Durability.PERSISTED,
                        options.messagesRequiredToSave(),
                        options.sizeRequiredToSaveBytes(),
                        options.preallocateSegments(),
                        Set.of()),
                IntStream.range(0, partitions)
                        .mapToObj(i -> new PartitionEntry(i, 1, incarnation(new PartitionRef(stream, 0, i))))
                        .toList());
        List<PartitionSpec> specs = topic.partitions().stream()
                .map(p -> new PartitionSpec(new PartitionRef(stream, 0, p.id()), p.incarnation(), options))
                .toList();
        broker.logs().prepare(specs);
        broker.catalog().change(s -> topic);
        broker.logs().open(specs);
        return specs.getFirst().ref();
    }

    public static PartitionRef createTopic(BookKeeperStore broker, int partitions, Map<String, String> streamOptions) {
        return createTopic(broker, partitions, streamOptions, PERSISTED);
    }

    /** Waits until the broker knows the partition, which another one may have created. */
    public static PartitionLog log(BookKeeperStore broker, PartitionRef ref) {
        Await.until(
                "the broker knows partition " + ref,
                Duration.ofMinutes(1),
                () -> broker.logs().find(ref) != null);
        return broker.logs().find(ref);
    }

    public static PartitionLog log(BookKeeperStore broker, PartitionRef topic, int partition) {
        return log(broker, new PartitionRef(topic.streamId(), topic.topicId(), partition));
    }

    @Override
    public void close() {
        // A bookie that stops mostly waits.
        try (var threads = Executors.newCachedThreadPool()) {
            bookies.stream()
                    .map(bookie -> CompletableFuture.runAsync(bookie::close, threads))
                    .toList()
                    .forEach(CompletableFuture::join);
        }
        zooKeeper.close();
    }
}

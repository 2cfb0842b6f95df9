// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive;

import static io.keptlog.storage.TestLogs.soon;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.common.reflect.Reflection;
import io.keptlog.archive.format.ArchiveMarker;
import io.keptlog.archive.store.ArchiveUrl;
import io.keptlog.archive.store.ObjectStore;
import io.keptlog.cluster.BookKeeperStore;
import io.keptlog.cluster.LocalCluster;
import io.keptlog.cluster.metadata.ClusterMetadata;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PartitionRef;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.storage.ArchivedCluster;
import io.keptlog.storage.Catalog;
import io.keptlog.storage.PartitionLog;
import io.keptlog.storage.TestBatches;
import io.keptlog.system.harness.Await;
import java.io.IOException;
import java.lang.reflect.InvocationTargetException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Two brokers that pass a cluster's archive to each other. Each reaches it through a link of its own. */
@Tag("long")
class ArchiveElectionTest {
    private static final Duration PATIENCE = Duration.ofMinutes(1);

    @TempDir
    Path directory;

    private final Deque<AutoCloseable> running = new ArrayDeque<>();

    /** Answers in place of the cluster, by the name of the call. */
    private final Map<String, Object> answers = new ConcurrentHashMap<>();

    private final AtomicLong skippedSeconds = new AtomicLong();

    private <T extends AutoCloseable> T running(T part) {
        running.push(part);
        return part;
    }

    @AfterEach
    void stop() throws Exception {
        for (AutoCloseable part : running) {
            part.close();
        }
    }

    private <T> T altered(Class<T> type, T real) {
        return Reflection.newProxy(type, (proxy, method, arguments) -> {
            try {
                Object answer = answers.get(method.getName());
                if (answer instanceof KeptlogException refusal) {
                    throw refusal;
                }
                answer = answer != null ? answer : method.invoke(real, arguments);
                return answer instanceof Catalog catalog ? altered(Catalog.class, catalog) : answer;
            } catch (InvocationTargetException e) {
                throw e.getCause();
            }
        });
    }

    private Path archive(String name) throws IOException {
        Path path = Files.createDirectory(directory.resolve(name));
        try (ObjectStore store = url(path).open()) {
            assertThat(ArchiveMarker.init(store)).isTrue();
        }
        return path;
    }

    private static ArchiveUrl url(Path path) {
        return ArchiveUrl.parse(path.toUri().toString());
    }

    /** Commits only for writers that wait, and when it begins and ends. */
    private BrokerArchive start(BookKeeperStore broker, Path archive, int keepDays) {
        var settings = new ArchiveSettings(
                url(archive),
                Duration.ofHours(1),
                Duration.ofDays(keepDays),
                0,
                0,
                Duration.ofDays(1),
                false,
                Duration.ofSeconds(30));
        var started = new BrokerArchive(
                settings,
                altered(ArchivedCluster.class, broker.forArchive()),
                () -> Instant.now().plusSeconds(skippedSeconds.get()),
                found -> {});
        started.start();
        return started;
    }

    private static boolean sendArchived(BrokerArchive through, PartitionLog log, Duration atMost) {
        PartitionLog.Appended sent = log.append(TestBatches.batch(1, 10), soon());
        PartitionSpec spec = log.spec();
        return through.await(
                spec.ref(), spec.incarnation(), sent.epoch(), sent.baseOffset(), sent.endOffset(), Deadline.in(atMost));
    }

    private static int restoredMessages(Path archive, PartitionRef ref) throws IOException {
        try (ObjectStore store = url(archive).open()) {
            return Machine.restored(store).messages().get(ref).size();
        }
    }

    private static String archivingBroker(LocalCluster cluster) {
        try (var metadata = new ClusterMetadata(cluster.metadataUri(), 20_000)) {
            return metadata.get("/keptlog/archive").text();
        }
    }

    private static void awaitProblem(BrokerArchive on, String text) {
        Await.until(text, PATIENCE, () -> on.status().problems().toString().contains(text));
    }

    @Test
    void theArchiveMovesToABrokerThatReachesItAndChangesWithTheLastOne() throws Exception {
        LocalCluster cluster = running(new LocalCluster(directory, 2));
        BookKeeperStore first = running(cluster.openBroker("first"));
        BookKeeperStore second = running(cluster.openBroker("second"));
        LocalCluster.awaitEachOther(first, second);
        PartitionLog log = LocalCluster.log(first, LocalCluster.createTopic(first, 2, Map.of()), 1);
        PartitionSpec spec = log.spec();
        Path archive = archive("archive");
        Path mount = Files.createSymbolicLink(directory.resolve("mount"), archive);

        BrokerArchive one = running(start(first, mount, 7));
        log.append(TestBatches.batch(1, 10), soon());
        assertThat(sendArchived(one, log, PATIENCE)).isTrue();

        BrokerArchive two = running(start(second, archive, 1));
        awaitProblem(two, "Brokers second and first differ in keptlog.archive.keep");
        assertThat(two.deletableEnd(spec)).isEqualTo(2);
        assertThat(two.await(spec.ref(), spec.incarnation(), log.status().epoch() + 1, 1, 2, Deadline.inMillis(500)))
                .as("another message with the same offset")
                .isFalse();
        answers.put("diskUsed", 0.91);
        Await.until("retention no longer waits", PATIENCE, () -> two.deletableEnd(spec) == Long.MAX_VALUE);
        answers.clear();

        Files.delete(mount);
        assertThat(sendArchived(one, log, PATIENCE)).isTrue();
        awaitProblem(one, "Broker first cannot read its archive");

        one.close();
        log.append(TestBatches.batch(1, 10), soon());
        two.close();
        assertThat(restoredMessages(archive, spec.ref())).isEqualTo(4);

        Path next = archive("next");
        BrokerArchive early = running(start(first, next, 7));
        awaitProblem(early, "including the one named second");
        running(start(second, next, 7));
        assertThat(sendArchived(early, log, PATIENCE)).isTrue();
        assertThat(restoredMessages(next, spec.ref())).isEqualTo(5);

        // The archive can be read, but not written. After a minute, the other broker gets a try.
        Files.move(next.resolve("data"), directory.resolve("objects"));
        Await.until(
                "commits fail",
                PATIENCE,
                () -> !sendArchived(early, log, Duration.ofSeconds(1))
                        && early.status().isStuck());
        String before = archivingBroker(cluster);
        skippedSeconds.set(61);
        Await.until(
                "another broker archives",
                PATIENCE,
                () -> !archivingBroker(cluster).equals(before));
    }

    @Tag("release")
    @Test
    void aBrokerThatNoOtherReachesGivesUpItsTurn() throws Exception {
        LocalCluster cluster = running(new LocalCluster(directory, 2));
        BookKeeperStore first = running(cluster.openBroker("first"));
        BookKeeperStore second = running(cluster.openBroker("second"));
        LocalCluster.awaitEachOther(first, second);
        PartitionLog log = LocalCluster.log(first, LocalCluster.createTopic(first, 2, Map.of()), 1);
        Path archive = archive("archive");
        assertThat(sendArchived(running(start(first, archive, 7)), log, PATIENCE))
                .isTrue();
        BrokerArchive two = running(start(second, archive, 7));
        String before = archivingBroker(cluster);

        answers.put("callLeader", KeptlogException.retryable(ErrorCode.NOT_PRIMARY, "The clocks differ.", 1));
        Await.until(
                "another broker archives",
                PATIENCE,
                () -> !archivingBroker(cluster).equals(before));

        answers.clear();
        assertThat(sendArchived(two, log, PATIENCE)).isTrue();
    }
}

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.catalog;

import static io.keptlog.service.ServiceFixture.id;
import static io.keptlog.service.ServiceFixture.settings;
import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.PartitionRef;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.catalog.CatalogLease;
import io.keptlog.service.OpenLogs;
import io.keptlog.service.Refusal;
import io.keptlog.service.ResizeGate;
import io.keptlog.storage.PartitionLogs;
import io.keptlog.storage.StoreNode;
import io.keptlog.storage.file.FaultyFiles;
import io.keptlog.storage.file.InterceptedFiles.Call;
import io.keptlog.storage.file.SimulatedFiles;
import io.keptlog.system.harness.Await;
import java.io.IOException;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.nio.file.Path;
import java.time.Duration;
import java.time.InstantSource;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.ReentrantLock;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.springframework.test.util.ReflectionTestUtils;

/** Topics and partitions are made on a real store whose disk is slow, and while others delete them. */
class PartitionCreatorTest {
    private static final Path DATA = Path.of("/data");

    private final FaultyFiles files = new FaultyFiles(new SimulatedFiles(1));
    private final StoreNode node = new StoreNode(files, DATA);
    /** Runs once, between the durable record of new partitions and the opening of their logs. */
    private volatile Runnable beforeOpen = () -> {};

    private DeletionWorker removals;
    private PartitionCreator creator;
    private CatalogService catalog;

    @BeforeEach
    void start() {
        services(Duration.ofSeconds(30));
        catalog.createStream("orders", Map.of());
    }

    @AfterEach
    void stop() {
        node.close();
    }

    private void services(Duration patience) {
        var logs = (PartitionLogs) Proxy.newProxyInstance(
                getClass().getClassLoader(), new Class<?>[] {PartitionLogs.class}, (proxy, method, arguments) -> {
                    if (method.getName().equals("open")) {
                        Runnable action = beforeOpen;
                        beforeOpen = () -> {};
                        action.run();
                    }
                    try {
                        return method.invoke(node.store, arguments);
                    } catch (InvocationTargetException e) {
                        throw e.getCause();
                    }
                });
        var openLogs = new OpenLogs(logs);
        creator = new PartitionCreator(node.catalog, logs, openLogs, patience);
        removals = new DeletionWorker(node.catalog, logs, node.offsets);
        catalog = new CatalogService(
                node.catalog,
                openLogs,
                creator,
                new ResizeGate(node.catalog, CatalogLease.OF_ONE_NODE, InstantSource.system()),
                removals,
                InstantSource.system(),
                Optional.empty());
    }

    private void requireNothingLeftOver() throws IOException {
        assertThat(files.list(DATA.resolve("fresh"))).isEmpty();
        assertThat(node.store.all()).hasSameSizeAs(node.specs());
        for (PartitionSpec spec : node.specs()) {
            assertThat(node.store.find(spec.ref()).spec()).isEqualTo(spec);
        }
        if (node.specs().isEmpty()) {
            assertThat(files.exists(DATA.resolve("streams")) ? files.list(DATA.resolve("streams")) : List.of())
                    .isEmpty();
        }
    }

    @Test
    void theCatalogAcceptsOtherChangesWhileFilesOfNewPartitionsAreCreated() throws Exception {
        FaultyFiles.Hold slow = files.hold(Call.CREATE, path -> path.startsWith(DATA.resolve("fresh")));
        var making = CompletableFuture.supplyAsync(() -> catalog.createTopic(id(0), "slow", 3, settings(Map.of())));
        slow.awaitArrival();
        catalog.createStream("meanwhile", Map.of());
        assertThat(making).isNotDone();
        slow.release();
        assertThat(making.get(20, TimeUnit.SECONDS).partitions()).hasSize(3);
        assertThat(node.catalog.faults()).isEmpty();
        requireNothingLeftOver();
    }

    @Test
    void filesThatNoLongerFitTheCatalogAreCreatedAgain() throws Exception {
        catalog.createTopic(id(0), "purged", 3, settings(Map.of()));
        FaultyFiles.Hold slow = files.hold(Call.CREATE, path -> path.startsWith(DATA.resolve("fresh")));
        var purge = CompletableFuture.runAsync(() -> catalog.purgeTopic(id(0), id(0)));
        slow.awaitArrival();
        catalog.removePartitions(id(0), id(0), 1, (resized, newCount) -> {});
        slow.release();
        purge.get(20, TimeUnit.SECONDS);
        removals.sweep();
        assertThat(node.specs()).hasSize(2);
        requireNothingLeftOver();
    }

    @Test
    void aTopicIsRefusedIfItsStreamIsDeletedMeanwhile() throws Exception {
        FaultyFiles.Hold slow = files.hold(Call.CREATE, path -> path.startsWith(DATA.resolve("fresh")));
        var making = CompletableFuture.runAsync(() -> Refusal.expect(
                ErrorCode.STREAM_ID_NOT_FOUND, () -> catalog.createTopic(id(0), "late", 2, settings(Map.of()))));
        slow.awaitArrival();
        catalog.deleteStream(id(0));
        slow.release();
        making.get(20, TimeUnit.SECONDS);
        requireNothingLeftOver();
    }

    @Test
    void aDiskThatIsTooSlowForSoManyPartitionsIsReportedAndNothingIsFenced() throws Exception {
        services(Duration.ofMillis(100));
        FaultyFiles.Hold slow = files.hold(Call.CREATE, path -> path.startsWith(DATA.resolve("fresh")));
        var making = CompletableFuture.supplyAsync(() -> Refusal.expect(
                ErrorCode.SERVER_BUSY, () -> catalog.createTopic(id(0), "large", 1000, settings(Map.of()))));
        slow.awaitArrival();
        Refusal.expect(ErrorCode.SERVER_BUSY, () -> catalog.createTopic(id(0), "second", 1, settings(Map.of())));
        slow.release();
        assertThat(making.get(20, TimeUnit.SECONDS).reason()).contains("1000 partitions");
        assertThat(node.catalog.faults()).isEmpty();
        catalog.createStream("afterwards", Map.of());
        requireNothingLeftOver();
    }

    @Test
    void aTopicThatIsDeletedBeforeItsLogsAreOpenLeavesNoFiles() throws Exception {
        beforeOpen = () -> {
            catalog.deleteTopic(id(0), id(0));
            removals.sweep();
        };
        Refusal.expect(ErrorCode.NOT_FOUND, () -> catalog.createTopic(id(0), "short", 2, settings(Map.of())));
        assertThat(node.catalog.state().removals()).isEmpty();
        requireNothingLeftOver();
    }

    @Test
    void ofTwoConcurrentPurgesTheLaterIncarnationStays() throws Exception {
        catalog.createTopic(id(0), "purged", 1, settings(Map.of()));
        var second = new Thread(() -> catalog.purgeTopic(id(0), id(0)));
        beforeOpen = () -> {
            second.start();
            var turn = (ReentrantLock) ReflectionTestUtils.getField(creator, "creating");
            Await.until(
                    "the second purge waits for its turn or has ended",
                    Duration.ofMinutes(1),
                    () -> turn.hasQueuedThread(second) || !second.isAlive());
            assertThat(second.isAlive()).isTrue();
        };
        catalog.purgeTopic(id(0), id(0));
        second.join();
        removals.sweep();
        requireNothingLeftOver();
        assertThat(node.store.find(new PartitionRef(0, 0, 0)).status().endOffset())
                .isZero();
    }
}

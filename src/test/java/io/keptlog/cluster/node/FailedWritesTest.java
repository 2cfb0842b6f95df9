// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.node;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;
import static org.mockito.Mockito.mock;

import io.keptlog.cluster.node.TransactionLog.Transaction;
import io.keptlog.system.harness.LoopDisk;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.buffer.UnpooledByteBufAllocator;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import org.apache.bookkeeper.bookie.BookieImpl;
import org.apache.bookkeeper.bookie.CheckpointSource;
import org.apache.bookkeeper.bookie.CheckpointSource.Checkpoint;
import org.apache.bookkeeper.bookie.Checkpointer;
import org.apache.bookkeeper.bookie.LedgerDirsManager;
import org.apache.bookkeeper.conf.ServerConfiguration;
import org.apache.bookkeeper.meta.LedgerManager;
import org.apache.bookkeeper.stats.NullStatsLogger;
import org.apache.bookkeeper.util.DiskChecker;
import org.apache.zookeeper.ZooDefs;
import org.apache.zookeeper.server.DataTree;
import org.apache.zookeeper.server.Request;
import org.apache.zookeeper.txn.SetDataTxn;
import org.apache.zookeeper.txn.TxnHeader;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.test.util.ReflectionTestUtils;

/** The files of ZooKeeper and the bookie on a real disk that fills up or loses its power. */
@Tag("root")
class FailedWritesTest {
    @TempDir
    Path directory;

    private final List<IOException> failures = new ArrayList<>();

    private ZooKeeperFiles zooKeeperFiles(LoopDisk disk) throws IOException {
        return new ZooKeeperFiles(
                disk.mountPoint().resolve("log"),
                disk.mountPoint().resolve("snapshots"),
                new WriteGuard(failures::add),
                new SyncTimer(Duration.ofMinutes(1)));
    }

    @Test
    void aRegularSnapshotSurvivesAPowerCut() throws IOException {
        try (var disk = LoopDisk.make(directory, 16)) {
            var files = zooKeeperFiles(disk);
            Path snapshot =
                    files.save(new DataTree(), new ConcurrentHashMap<>(), false).toPath();
            byte[] written = Files.readAllBytes(snapshot);
            files.close();

            disk.cutPower();
            disk.restorePower();

            assertThat(snapshot).isNotEmptyFile().hasBinaryContent(written);
        }
    }

    @Test
    void zooKeeperWritesNothingBehindATornRecord() throws IOException {
        try (var disk = LoopDisk.make(directory, 16)) {
            var files = zooKeeperFiles(disk);
            files.append(change(1, 100));
            files.commit();
            Path filler = disk.fill();

            files.append(change(2, 6_000));
            assertThatIOException().isThrownBy(files::commit).withMessageContaining("No space left");
            Files.delete(filler);

            assertThatIOException().isThrownBy(files::commit);
            assertThatIOException().isThrownBy(() -> files.append(change(3, 100)));
            assertThatIOException().isThrownBy(files::rollLog);
            assertThatIOException().isThrownBy(files::close);
            assertThat(failures).hasSize(1);
            assertThat(TransactionLog.read(files.getDataLogDir().toPath().resolve("log.1")))
                    .extracting(Transaction::zxid)
                    .containsExactly(1L);
            disk.detach();
        }
    }

    private static Request change(long zxid, int bytes) {
        var header = new TxnHeader(1, 1, zxid, 1, ZooDefs.OpCode.setData);
        return new Request(1, 1, header.getType(), header, new SetDataTxn("/a", new byte[bytes], 1), zxid);
    }

    /** A checkpoint that succeeds lets the bookie delete its journal. */
    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void theBookieMakesNoCheckpointAfterAFailedWrite(boolean ofCompaction) throws Exception {
        try (var disk = LoopDisk.make(directory, 16)) {
            FailFastStorage storage = storage(disk.mountPoint());
            storage.setMasterKey(1, new byte[0]);
            storage.addEntry(entry(0));
            storage.flush();
            Path filler = disk.fill();

            if (ofCompaction) {
                assertThatIOException()
                        .isThrownBy(() -> storage.getEntryLogger().addEntry(1, entry(0)));
            } else {
                storage.addEntry(entry(1));
                assertThatIOException().isThrownBy(storage::flush);
            }
            Files.delete(filler);

            assertThat(storage.failure().getNow(null)).hasMessageContaining("No space left");
            assertThatIOException().isThrownBy(() -> storage.checkpoint(Checkpoint.MAX));
            assertThatIOException().isThrownBy(storage::flush);
            storage.shutdown();
            disk.detach();
        }
    }

    /** After the flush of a stop, the next start does not replay the journal. */
    @Test
    void aFlushAlsoWritesATableThatIsSwappedMeanwhile() throws Exception {
        FailFastStorage storage = storage(directory);
        var swap = new AtomicBoolean();
        // A flush compares the table's checkpoint just before it takes the table.
        Checkpoint swapping = other -> {
            if (swap.getAndSet(false)) {
                ReflectionTestUtils.invokeMethod(ReflectionTestUtils.getField(storage, "memTable"), "snapshot");
            }
            return -1;
        };
        storage.setCheckpointSource(mock(CheckpointSource.class, call -> swapping));
        storage.setMasterKey(1, new byte[0]);
        storage.addEntry(entry(0));

        swap.set(true);
        storage.flush();

        assertThat(swap).isFalse();
        assertThat(directory.resolve("current/0.log").toFile().length()).isGreaterThan(entry(0).readableBytes());
        storage.shutdown();
    }

    private static FailFastStorage storage(Path disk) throws IOException {
        var conf = new ServerConfiguration();
        conf.setLedgerDirNames(new String[] {disk.toString()});
        conf.setBookieId("under-test");
        conf.setEntryLogFilePreAllocationEnabled(false);
        BookieImpl.checkDirectoryStructure(BookieImpl.getCurrentDirectory(disk.toFile()));
        var directories = new LedgerDirsManager(conf, conf.getLedgerDirs(), new DiskChecker(0.9f, 0.9f));
        var storage = new FailFastStorage();
        storage.setCheckpointer(Checkpointer.NULL);
        storage.initialize(
                conf,
                mock(LedgerManager.class),
                directories,
                directories,
                NullStatsLogger.INSTANCE,
                UnpooledByteBufAllocator.DEFAULT);
        storage.setCheckpointSource(CheckpointSource.DEFAULT);
        return storage;
    }

    private static ByteBuf entry(long id) {
        return Unpooled.buffer().writeLong(1).writeLong(id).writeZero(200_000);
    }
}

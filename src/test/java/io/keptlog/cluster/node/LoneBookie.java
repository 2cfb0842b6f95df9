// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.node;

import com.google.common.reflect.Reflection;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.buffer.Unpooled;
import io.netty.buffer.UnpooledByteBufAllocator;
import java.io.File;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.zip.CRC32C;
import org.apache.bookkeeper.bookie.Bookie;
import org.apache.bookkeeper.bookie.BookieException;
import org.apache.bookkeeper.bookie.BookieImpl;
import org.apache.bookkeeper.bookie.BookieResources;
import org.apache.bookkeeper.conf.ServerConfiguration;
import org.apache.bookkeeper.discover.BookieServiceInfo;
import org.apache.bookkeeper.meta.LedgerManager;
import org.apache.bookkeeper.proto.checksum.DigestManager;
import org.apache.bookkeeper.stats.NullStatsLogger;

/** A bookie with a node's storage and tiny files, without a network or ZooKeeper. The content of an entry follows from its numbers. */
final class LoneBookie implements AutoCloseable {
    private static final int CHECKSUM_AT = DigestManager.METADATA_LENGTH;
    private static final int DATA_AT = CHECKSUM_AT + Integer.BYTES;

    private final BookieImpl bookie;
    private final byte[] key = DigestManager.generateMasterKey(new byte[0]);

    /** Makes no checkpoint by the clock, so its files stand still while a test copies them one by one. */
    LoneBookie(Path directory) throws Exception {
        this(directory, 2_000);
    }

    LoneBookie(Path directory, int indexFilesMax) throws Exception {
        this(directory, indexFilesMax, Duration.ofDays(1));
    }

    /** Has a checkpoint under way for much of the time, so that a real kill may interrupt one. */
    static LoneBookie withFrequentCheckpoints(Path directory) throws Exception {
        return new LoneBookie(directory, 2_000, Duration.ofMillis(50));
    }

    private LoneBookie(Path directory, int indexFilesMax, Duration checkpointInterval) throws Exception {
        var conf = new ServerConfiguration();
        conf.setOpenFileLimit(indexFilesMax);
        conf.setAllowLoopback(true);
        conf.setAdvertisedAddress("127.0.0.1");
        conf.setJournalDirName(directory.resolve("journal").toString());
        conf.setLedgerDirNames(new String[] {directory.resolve("ledgers").toString()});
        conf.setLedgerStorageClass(FailFastStorage.class.getName());
        conf.setJournalFlushWhenQueueEmpty(true);
        conf.setJournalRemovePagesFromCache(false);
        conf.setMaxJournalSizeMB(1);
        conf.setProperty("journalPreAllocSizeMB", 1);
        conf.setMaxBackupJournals(0);
        conf.setSkipListSizeLimit(100_000);
        conf.setSkipListArenaChunkSize(200_000);
        conf.setEntryLogSizeLimit(50_000);
        conf.setFlushInterval(Math.toIntExact(checkpointInterval.toMillis()));
        conf.setDiskUsageThreshold(0.99f);
        conf.setDiskUsageWarnThreshold(0.99f);
        conf.setMinUsableSizeForIndexFileCreation(0);
        for (File one : new File[] {conf.getJournalDirs()[0], conf.getLedgerDirs()[0]}) {
            BookieImpl.checkDirectoryStructure(BookieImpl.getCurrentDirectory(one));
        }
        var stats = NullStatsLogger.INSTANCE;
        var memory = UnpooledByteBufAllocator.DEFAULT;
        var checker = BookieResources.createDiskChecker(conf);
        var disks = BookieResources.createLedgerDirsManager(conf, checker, stats);
        // Only the garbage collector asks for metadata, and its first run is ten minutes away.
        LedgerManager noMetadata = Reflection.newProxy(LedgerManager.class, (proxy, method, arguments) -> {
            throw new IOException("There is no metadata store.");
        });
        var storage = BookieResources.createLedgerStorage(conf, noMetadata, disks, disks, stats, memory);
        bookie = new BookieImpl(
                conf, null, storage, checker, disks, disks, stats, memory, () -> BookieServiceInfo.EMPTY);
        bookie.start();
        if (!bookie.isRunning()) {
            throw new IOException("The bookie has not started.");
        }
    }

    static byte[] entry(long ledgerId, long entryId) {
        var random = new Random(ledgerId * 1_000_003 + entryId);
        byte[] data = new byte[100 + random.nextInt(3_000)];
        random.nextBytes(data);
        ByteBuffer entry = ByteBuffer.allocate(DATA_AT + data.length)
                .putLong(ledgerId)
                .putLong(entryId)
                .putLong(entryId - 1)
                .put(DATA_AT, data);
        var crc = new CRC32C();
        crc.update(entry.array(), 0, CHECKSUM_AT);
        crc.update(data);
        return entry.putInt(CHECKSUM_AT, (int) crc.getValue()).array();
    }

    /** Stores the entry as a recovery does, which also works if the ledger is fenced. Completes once it is durable. */
    CompletableFuture<Void> add(long ledgerId, long entryId) throws Exception {
        var durable = new CompletableFuture<Void>();
        bookie.recoveryAddEntry(
                Unpooled.wrappedBuffer(entry(ledgerId, entryId)),
                (code, ledger, entry, address, context) -> {
                    if (code == 0) {
                        durable.complete(null);
                    } else {
                        durable.completeExceptionally(new IOException("The add has failed with code " + code));
                    }
                },
                null,
                key);
        return durable;
    }

    void fence(long ledgerId) throws Exception {
        if (!bookie.fenceLedger(ledgerId, key).get()) {
            throw new IOException("The fence has failed.");
        }
    }

    /** Writes and syncs all that a checkpoint covers. */
    void flush() throws IOException {
        bookie.getLedgerStorage().flush();
    }

    boolean isFenced(long ledgerId) throws IOException, BookieException {
        return bookie.getLedgerStorage().ledgerExists(ledgerId)
                && bookie.getLedgerStorage().isFenced(ledgerId);
    }

    enum Copy {
        GOOD,
        BAD,
        MISSING
    }

    Copy copyOf(long ledgerId, long entryId) throws IOException, BookieException {
        ByteBuf stored;
        try {
            stored = bookie.readEntry(ledgerId, entryId);
        } catch (Bookie.NoEntryException | Bookie.NoLedgerException absent) {
            return Copy.MISSING;
        }
        boolean good = Arrays.equals(ByteBufUtil.getBytes(stored), entry(ledgerId, entryId));
        stored.release();
        return good ? Copy.GOOD : Copy.BAD;
    }

    @Override
    public void close() {
        bookie.shutdown();
    }
}

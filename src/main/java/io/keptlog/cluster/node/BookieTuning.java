// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.node;

import io.keptlog.cluster.bookies.BookieTls;
import io.keptlog.cluster.bookies.DiskReserve;
import io.keptlog.cluster.support.NodeAddress;
import io.keptlog.cluster.support.NodeLogin;
import io.keptlog.domain.SlowTimers;
import java.io.IOException;
import java.nio.file.Files;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import org.apache.bookkeeper.conf.ServerConfiguration;
import org.apache.bookkeeper.sasl.SASLBookieAuthProviderFactory;
import org.apache.bookkeeper.sasl.SaslConstants;

/** The configuration of a node's bookie. BookKeeper's defaults are for a process and two large disks of its own. */
final class BookieTuning {
    private static final long MIB = 1 << 20;
    private static final int FILES_PER_RESERVE = 16;

    private BookieTuning() {}

    static ServerConfiguration of(NodeSettings settings, NodeDirectory directory, NodeLogin login) throws IOException {
        var conf = new ServerConfiguration();
        // The bookie is given a ZooKeeper client, so only the layout and the path count.
        conf.setMetadataServiceUri("zk+hierarchical://localhost" + BookieRegistration.ROOT);
        conf.setZkTimeout(settings.sessionMillis());
        conf.setJournalDirName(directory.bookieJournal().toString());
        conf.setLedgerDirNames(new String[] {directory.ledgers().toString()});
        // DbLedgerStorage needs RocksDB, whose memory is outside every limit of the JVM.
        conf.setLedgerStorageClass(FailFastStorage.class.getName());
        conf.setJournalSyncData(true);
        conf.setJournalFlushWhenQueueEmpty(true);
        // This needs access to internals of the JDK.
        conf.setJournalRemovePagesFromCache(false);
        conf.setProperty("prometheusStatsHttpEnable", false);
        conf.setProperty("exposeDefaultJVMMetrics", false);
        conf.setStatsProviderClass(BookieMetrics.class);
        network(conf, settings.self(), login);
        memory(conf, settings.heapBytes());
        // Each ledger has an index file. The bookie closes those beyond this limit, and opens them again when it needs
        // them.
        conf.setOpenFileLimit(settings.indexFilesMax());
        disk(conf, Files.getFileStore(directory.ledgers()).getTotalSpace());
        return conf;
    }

    private static void network(ServerConfiguration conf, NodeAddress self, NodeLogin login) {
        conf.setBookieId(self.bookieId());
        conf.setAdvertisedAddress(self.host());
        conf.setBookiePort(self.at(NodeAddress.Port.BOOKIE).port());
        // Without an interface, a bookie listens on all addresses. With any, it listens on the advertised one.
        conf.setListeningInterface("default");
        conf.setAllowLoopback(true);
        conf.setBookieAuthProviderFactoryClass(SASLBookieAuthProviderFactory.class.getName());
        conf.setProperty(SaslConstants.JAAS_BOOKIE_SECTION_NAME, NodeLogin.SECTION);
        conf.setProperty(SaslConstants.JAAS_CLIENT_ALLOWED_IDS, NodeLogin.USER);
        if (login.tls() != null) {
            BookieTls.configure(conf, login.tls());
        }
        int threads = Math.clamp(Runtime.getRuntime().availableProcessors() / 2, 2, 8);
        conf.setServerNumIOThreads(Math.clamp(Runtime.getRuntime().availableProcessors() / 2, 1, 8));
        // An add only copies its entry into memory, which costs less than waking another thread.
        conf.setNumAddWorkerThreads(0);
        conf.setNumReadWorkerThreads(threads);
        conf.setNumHighPriorityWorkerThreads(threads);
    }

    /** The bookie takes half of the share: two memory tables while one is flushed. The rest is for ZooKeeper. */
    private static void memory(ServerConfiguration conf, long heapBytes) {
        conf.setSkipListSizeLimit((int) Math.clamp(heapBytes / 4, 4 * MIB, 64 * MIB));
        // These two are outside the heap. By default, index pages alone take a third of its size.
        conf.setPageLimit((int) (Math.clamp(heapBytes / 4, 8 * MIB, 512 * MIB) / conf.getPageSize()));
        conf.setJournalMaxMemorySizeMb(Math.clamp(heapBytes / 4 / MIB, 16, 256));
        conf.setJournalWriteBufferSizeKB(256);
        conf.setWriteBufferBytes(256 << 10);
        // By default, it makes a system call for every 512 bytes of an entry.
        conf.setReadBufferBytes(32 << 10);
    }

    private static void disk(ServerConfiguration conf, long totalBytes) {
        var reserve = DiskReserve.of(totalBytes);
        float full = GrowingDiskChecker.threshold(totalBytes);

        conf.setDiskUsageThreshold(full);
        conf.setDiskLowWaterMarkUsageThreshold(full);
        // Above this, each check forces a collection.
        conf.setDiskUsageWarnThreshold(full);
        conf.setDiskCheckInterval(1_000);
        conf.setMinUsableSizeForHighPriorityWrites(reserve.zooKeeperBytes());
        conf.setMinUsableSizeForEntryLogCreation(reserve.zooKeeperBytes());
        conf.setMinUsableSizeForIndexFileCreation(reserve.zooKeeperBytes());
        // Space comes back in whole files, and compaction first copies what is left in one.
        // A start after a crash replays the journal of one such file.
        long fileBytes = Math.min(64 * MIB, reserve.sendsBytes() / FILES_PER_RESERVE);
        conf.setEntryLogSizeLimit(fileBytes);
        conf.setMaxJournalSizeMB(Math.max(1, fileBytes / MIB));
        conf.setProperty("journalPreAllocSizeMB", 4);
        conf.setMaxBackupJournals(0);
        conf.setIsForceGCAllowWhenNoSpace(true);
        Duration collection = SlowTimers.scaled(Duration.ofSeconds(30));
        conf.setGcWaitTime(collection.toMillis());
        conf.setMinorCompactionInterval(collection.multipliedBy(2).toSeconds());
        conf.setMajorCompactionInterval(collection.multipliedBy(8).toSeconds());
        // A fifth node takes a fifth of the copies, and by default that much of a file may stay unused for ever.
        conf.setMajorCompactionThreshold(0.9);
        conf.setIsThrottleByBytes(true);
        conf.setCompactionRateByBytes((int) (32 * MIB));
        // Asks once more for each ledger before it is deleted.
        conf.setVerifyMetadataOnGc(true);
        // SurplusCopies does that.
        conf.setGcOverreplicatedLedgerWaitTime(0, TimeUnit.SECONDS);
    }
}

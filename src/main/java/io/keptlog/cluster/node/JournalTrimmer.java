// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.node;

import java.io.IOException;
import java.lang.reflect.Field;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import org.apache.bookkeeper.bookie.BookieImpl;
import org.apache.bookkeeper.bookie.CheckpointSource;
import org.apache.bookkeeper.bookie.CheckpointSource.Checkpoint;
import org.apache.bookkeeper.bookie.Checkpointer;
import org.apache.bookkeeper.bookie.EntryMemTable;
import org.apache.bookkeeper.bookie.Journal;
import org.apache.bookkeeper.bookie.SortedLedgerStorage;
import org.apache.bookkeeper.conf.ServerConfiguration;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Makes a checkpoint when a bookie's journal has more than one file, after which the bookie deletes the older ones.
 * BookKeeper makes one only when a flush of the memory table fills an entry log. That may never happen: a flush leaves out
 * deleted ledgers, and compaction and restarts begin new entry logs without deleting a journal.
 *
 * <p>It runs on the storage's thread for flushes, so that the two never write a table at once.
 */
final class JournalTrimmer {
    private static final Logger LOG = LoggerFactory.getLogger(JournalTrimmer.class);

    private final ServerConfiguration conf;
    private final SortedLedgerStorage storage;
    private final EntryMemTable table;
    private final CheckpointSource journal;
    private final Checkpointer checkpointer;
    private @Nullable Checkpoint last;

    JournalTrimmer(
            ServerConfiguration conf,
            SortedLedgerStorage storage,
            CheckpointSource journal,
            Checkpointer checkpointer) {
        this.conf = conf;
        this.storage = storage;
        this.table = (EntryMemTable) field(storage, "memTable");
        this.journal = journal;
        this.checkpointer = checkpointer;
    }

    /** It stops with the storage. */
    void start() {
        var flushes = (ScheduledExecutorService) field(storage, "scheduler");
        var _ = flushes.scheduleWithFixedDelay(
                this::trim, conf.getFlushInterval(), conf.getFlushInterval(), TimeUnit.MILLISECONDS);
    }

    private void trim() {
        try {
            Checkpoint now = journal.newCheckpoint();
            if ((last != null && now.compareTo(last) == 0) || !hasOlderFiles() || !hasRoom()) {
                return;
            }
            // If an add swaps the table during the first call, that call leaves the old table to the second.
            table.flush(storage, Checkpoint.MAX);
            table.flush(storage, Checkpoint.MAX);
            // This ends the entry log if it is full.
            storage.onSizeLimitReached(now);
            checkpointer.startCheckpoint(now);
            last = now;
        } catch (IOException | RuntimeException e) {
            LOG.warn("The bookie keeps its older journals for now: {}", e.toString());
        }
    }

    private boolean hasOlderFiles() {
        return Journal.listJournalIds(BookieImpl.getCurrentDirectory(conf.getJournalDirs()[0]), null)
                        .size()
                > 1;
    }

    /** A flush that finds the disk full would end the node. */
    private boolean hasRoom() {
        return conf.getLedgerDirs()[0].getUsableSpace()
                > conf.getMinUsableSizeForEntryLogCreation() + conf.getSkipListSizeLimit();
    }

    private static Object field(SortedLedgerStorage storage, String name) {
        try {
            Field field = SortedLedgerStorage.class.getDeclaredField(name);
            field.setAccessible(true);
            return field.get(storage);
        } catch (ReflectiveOperationException e) {
            throw new IllegalStateException("this version of BookKeeper has no SortedLedgerStorage." + name, e);
        }
    }
}

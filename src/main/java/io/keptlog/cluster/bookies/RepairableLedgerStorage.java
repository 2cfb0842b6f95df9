// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.bookies;

import com.github.benmanes.caffeine.cache.Cache;
import com.github.benmanes.caffeine.cache.Caffeine;
import com.google.common.base.Throwables;
import com.google.common.collect.ImmutableList;
import com.google.common.collect.Range;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufAllocator;
import java.io.File;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.security.NoSuchAlgorithmException;
import java.util.BitSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.PrimitiveIterator;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.bookkeeper.bookie.Bookie;
import org.apache.bookkeeper.bookie.BookieException;
import org.apache.bookkeeper.bookie.EntryLocation;
import org.apache.bookkeeper.bookie.InterleavedLedgerStorage;
import org.apache.bookkeeper.bookie.KeptlogIndexFiles;
import org.apache.bookkeeper.bookie.LedgerCache;
import org.apache.bookkeeper.bookie.LedgerDirsManager;
import org.apache.bookkeeper.bookie.LedgerEntryPage;
import org.apache.bookkeeper.bookie.SortedLedgerStorage;
import org.apache.bookkeeper.bookie.storage.EntryLogger;
import org.apache.bookkeeper.conf.ServerConfiguration;
import org.apache.bookkeeper.meta.LedgerManager;
import org.apache.bookkeeper.proto.BookieProtocol;
import org.apache.bookkeeper.proto.checksum.DigestManager;
import org.apache.bookkeeper.stats.StatsLogger;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * BookKeeper's sorted storage, in which the replacement of a bad copy takes effect at once and lasts. The original reads
 * its entry logs before its memory table, so it serves the bad copy until a flush that may be hours away. And its
 * compaction puts every copy in a log back into the index, also one that was replaced. It can also delete
 * surplus copies, and it keeps its fences through a crash. The files are the same. A bookie creates this by its class name.
 */
public class RepairableLedgerStorage extends SortedLedgerStorage {
    private static final Logger LOG = LoggerFactory.getLogger(RepairableLedgerStorage.class);

    private final EntryLogs logs;

    /** The ledgers that nobody has read or written since {@link #markOrDelete}. A deletion holds the lock of its key. */
    private final Map<Long, Boolean> marked = new ConcurrentHashMap<>();

    /**
     * Deleted here, but not in the cluster. A repair may bring such a ledger back, and it is fenced then. BookKeeper would
     * refuse all its entries for a week.
     */
    private final Cache<Long, Boolean> deleted =
            Caffeine.newBuilder().maximumSize(100_000).build();

    private final Map<Long, Range<Long>> badCopies = new ConcurrentHashMap<>();
    private volatile long deleting = -1;
    private volatile boolean replaying = true;

    public RepairableLedgerStorage() {
        this(new EntryLogs());
    }

    protected RepairableLedgerStorage(EntryLogs logs) {
        super(logs);
        this.logs = logs;
    }

    @Override
    public void initialize(
            ServerConfiguration conf,
            LedgerManager ledgers,
            LedgerDirsManager ledgerDirs,
            LedgerDirsManager indexDirs,
            StatsLogger stats,
            ByteBufAllocator allocator)
            throws IOException {
        for (File directory : indexDirs.getAllLedgerDirs()) {
            KeptlogIndexFiles.fenceEmptyFiles(directory, masterKey(), conf.getFileInfoFormatVersionToWrite())
                    .forEach(file ->
                            LOG.info("A crash has left an empty index, so its ledger is fenced: file={}", file));
        }
        logs.logger = newEntryLogger(conf, ledgerDirs);
        super.initialize(conf, ledgers, ledgerDirs, indexDirs, stats, allocator);
    }

    /** Keptlog's ledgers have no password. */
    private static byte[] masterKey() throws IOException {
        try {
            return DigestManager.generateMasterKey(new byte[0]);
        } catch (NoSuchAlgorithmException e) {
            throw new IOException(e);
        }
    }

    /** The bookie calls this after it has replayed its journal. */
    @Override
    public void start() {
        replaying = false;
        super.start();
    }

    protected CheckedEntryLogger newEntryLogger(ServerConfiguration conf, LedgerDirsManager disks) throws IOException {
        return new CheckedEntryLogger(conf, disks, this);
    }

    /** Ledger → the entries among which compaction has found bad copies since the last call. */
    public Map<Long, Range<Long>> takeBadCopies() {
        Map<Long, Range<Long>> found = Map.copyOf(badCopies);
        found.forEach(badCopies::remove);
        return found;
    }

    void foundBadCopies(long ledgerId, Range<Long> entries) {
        badCopies.merge(ledgerId, entries, Range::span);
    }

    /** The stored copy, or its replacement in the memory table. Fails if there is only a bad one. */
    ByteBuf goodCopy(long ledgerId, long entryId) throws IOException {
        try {
            return super.getEntry(ledgerId, entryId);
        } catch (BookieException e) {
            throw new IOException(e);
        }
    }

    /** Ends early if the ledger is deleted. */
    void readIndex(long ledgerId, LedgerEntryPage.EntryVisitor visitor) throws IOException {
        boolean _ = logs.readIndex(ledgerId, visitor);
    }

    public List<Long> ledgers() {
        List<Long> all = ImmutableList.copyOf(logs.getActiveLedgersInRange(0, Long.MAX_VALUE));
        marked.keySet().retainAll(Set.copyOf(all));
        return all;
    }

    public void unmark(long ledgerId) {
        marked.remove(ledgerId);
    }

    /**
     * Deletes a closed ledger if it is still marked, and marks it otherwise. For one thread.
     *
     * @param lastEntry of the ledger. Entries behind it may have been acknowledged (docs/adr/0181), and keep the ledger here
     * @return whether it was deleted
     */
    public boolean markOrDelete(long ledgerId, long lastEntry) throws IOException {
        if (hasEntryAfter(ledgerId, lastEntry)) {
            unmark(ledgerId);
            return false;
        }
        try {
            return marked.compute(ledgerId, (id, mark) -> {
                        if (mark == null) {
                            return true;
                        }
                        delete(id);
                        return null;
                    })
                    == null;
        } catch (UncheckedIOException e) {
            throw e.getCause();
        }
    }

    private boolean hasEntryAfter(long ledgerId, long entryId) throws IOException {
        for (PrimitiveIterator.OfLong entries = getListOfEntriesOfLedger(ledgerId); entries.hasNext(); ) {
            if (entries.nextLong() > entryId) {
                return true;
            }
        }
        // The list can omit the last entry.
        try {
            logs.unchecked(ledgerId, entryId + 1).release();
            return true;
        } catch (Bookie.NoEntryException | Bookie.NoLedgerException absent) {
            return false;
        }
    }

    private void delete(long ledgerId) {
        deleted.put(ledgerId, true);
        deleting = ledgerId;
        try {
            deleteLedger(ledgerId);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        } finally {
            deleting = -1;
        }
    }

    /** The bookie asks this during a deletion, to decide whether it refuses the ledger from now on. */
    @Override
    public boolean isFenced(long ledgerId) throws IOException {
        return !(deleting == ledgerId && !logs.ledgerExists(ledgerId)) && super.isFenced(ledgerId);
    }

    /** Creates the ledger unless it exists. */
    @Override
    public void setMasterKey(long ledgerId, byte[] masterKey) throws IOException {
        unmark(ledgerId);
        super.setMasterKey(ledgerId, masterKey);
        if (deleted.getIfPresent(ledgerId) != null) {
            boolean _ = setFenced(ledgerId);
        }
    }

    @Override
    public long addEntry(ByteBuf entry) throws IOException {
        long ledgerId = entry.getLong(entry.readerIndex());
        unmark(ledgerId);
        // A torn record of the journal must not replace a good copy. Without one, the client has to see the damage.
        if (replaying && !EntryChecksum.matches(entry) && hasGoodCopy(ledgerId, EntryChecksum.entryId(entry))) {
            return EntryChecksum.entryId(entry);
        }
        return super.addEntry(entry);
    }

    private boolean hasGoodCopy(long ledgerId, long entryId) throws IOException {
        ByteBuf stored;
        try {
            stored = goodCopy(ledgerId, entryId);
        } catch (Bookie.NoEntryException | Bookie.NoLedgerException absent) {
            return false;
        }
        boolean good = EntryChecksum.matches(stored);
        stored.release();
        return good;
    }

    @Override
    public ByteBuf getEntry(long ledgerId, long entryId) throws IOException, BookieException {
        unmark(ledgerId);
        try {
            return super.getEntry(ledgerId, entryId);
        } catch (BadCopy notReplaced) {
            // The client must see the damage. A denial would tell it that the entry may never have been confirmed.
            return logs.unchecked(ledgerId, entryId);
        }
    }

    /** Makes the sorted storage look in its memory table. */
    private static final class BadCopy extends Bookie.NoEntryException {
        private static final long serialVersionUID = 1;

        BadCopy(long ledgerId, long entryId) {
            super(ledgerId, entryId);
        }
    }

    protected static class EntryLogs extends InterleavedLedgerStorage {
        private final Object listing = new Object();
        private @Nullable CheckedEntryLogger logger;

        /** A recovery fences with each of its reads, and only the first one needs a sync. */
        private final Cache<Long, Boolean> syncedFences =
                Caffeine.newBuilder().maximumSize(10_000).build();

        /** Returns when the fence is on stable storage. One that was found in the file may only be in the page cache. */
        @Override
        public boolean setFenced(long ledgerId) throws IOException {
            boolean isNew = super.setFenced(ledgerId);
            if (isNew || syncedFences.getIfPresent(ledgerId) == null) {
                syncedFences.invalidate(ledgerId);
                KeptlogIndexFiles.syncHeader(this, ledgerId);
                syncedFences.put(ledgerId, true);
            }
            return isNew;
        }

        @Override
        public void initializeWithEntryLogger(
                ServerConfiguration conf,
                LedgerManager ledgers,
                LedgerDirsManager ledgerDirs,
                LedgerDirsManager indexDirs,
                EntryLogger unchecked,
                StatsLogger stats)
                throws IOException {
            unchecked.close();
            super.initializeWithEntryLogger(
                    conf, ledgers, ledgerDirs, indexDirs, Objects.requireNonNull(logger), stats);
        }

        /**
         * The inherited method starts a checkpoint at the journal's end. A start after a crash could then skip entries that
         * were only in the memory table. The flush of that table starts a safe one.
         */
        @Override
        public void onRotateEntryLog() {}

        /** The inherited method can forget ledgers if two threads call it at once. */
        @Override
        public Iterable<Long> getActiveLedgersInRange(long first, long end) {
            synchronized (listing) {
                return super.getActiveLedgersInRange(first, end);
            }
        }

        ByteBuf unchecked(long ledgerId, long entryId) throws IOException {
            return super.getEntry(ledgerId, entryId);
        }

        @Override
        public ByteBuf getEntry(long ledgerId, long entryId) throws IOException {
            if (entryId == BookieProtocol.LAST_ADD_CONFIRMED) {
                return unchecked(ledgerId, entryId);
            }
            ByteBuf entry;
            try {
                entry = unchecked(ledgerId, entryId);
            } catch (Bookie.NoEntryException | Bookie.NoLedgerException absent) {
                throw absent;
            } catch (IOException unreadable) {
                throw new BadCopy(ledgerId, entryId);
            }
            if (!EntryChecksum.matches(entry)) {
                entry.release();
                throw new BadCopy(ledgerId, entryId);
            }
            return entry;
        }

        /**
         * The inherited method never releases the index file and its pages. Once all pages of the cache were listed, the
         * bookie would wait for a free one for ever.
         */
        @Override
        public PrimitiveIterator.OfLong getListOfEntriesOfLedger(long ledgerId) throws IOException {
            var entries = new BitSet();
            boolean exists = readIndex(ledgerId, (entryId, location) -> {
                entries.set(Math.toIntExact(entryId));
                return true;
            });
            return (exists ? entries : new BitSet()).stream().asLongStream().iterator();
        }

        /** Returns whether the ledger exists. */
        @SuppressWarnings("try") // These close() methods declare Exception.
        boolean readIndex(long ledgerId, LedgerEntryPage.EntryVisitor visitor) throws IOException {
            try (LedgerCache.PageEntriesIterable pages = getIndexEntries(ledgerId)) {
                for (LedgerCache.PageEntries one : pages) {
                    try (LedgerEntryPage page = one.getLEP()) {
                        page.getEntries(visitor);
                    }
                }
                return true;
            } catch (Bookie.NoLedgerException absent) {
                return false;
            } catch (Exception e) {
                Throwables.throwIfInstanceOf(e, IOException.class);
                throw new IOException(e);
            }
        }

        /**
         * A compaction calls this with the good entries that it has copied, and deletes their old file unless this fails.
         */
        @Override
        public void updateEntriesLocations(Iterable<EntryLocation> locations) throws IOException {
            for (EntryLocation copy : locations) {
                ByteBuf entry = getEntryLogger().readEntry(copy.ledger, copy.entry, copy.location);
                boolean good = EntryChecksum.matches(entry);
                entry.release();
                if (!good) {
                    throw new IOException(
                            "the new copy of entry " + copy.entry + " of ledger " + copy.ledger + " is bad");
                }
            }
            super.updateEntriesLocations(locations);
        }
    }
}

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.ledgers;

import com.google.common.collect.Sets;
import io.keptlog.cluster.ledgers.StoredFrame.EntryPosition;
import io.keptlog.cluster.metadata.ClusterMetadata;
import io.keptlog.cluster.support.ClusterErrors;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.Limits;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.RecoveryReport;
import io.keptlog.storage.Catalog;
import io.keptlog.storage.RecoveryReports;
import io.keptlog.storage.frame.FrameHeader;
import java.lang.foreign.MemorySegment;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.Executor;
import java.util.concurrent.Semaphore;
import org.apache.bookkeeper.client.BKException;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Finds out whether ZooKeeper is older than the bookies, as after its restore from a backup: the bookies then have ledgers whose IDs ZooKeeper has not given out
 * yet. The last frame of each such ledger raises its partition's {@link HighWaterMark}, so the next owner reports the lost messages. Then these IDs are
 * skipped, because a new ledger would inherit the old one's entries.
 *
 * <p>No ID is used up before the marks are stored, so a search that fails, and another broker that searches at the same
 * time, find the same ledgers. Thread-safe.
 */
public final class StaleMetadataCheck {
    private static final Logger LOG = LoggerFactory.getLogger(StaleMetadataCheck.class);

    /** Bookies don't know empty ledgers. So the search ends only after this many unknown IDs in a row, and some more for each partition. */
    private static final int UNKNOWN_IDS = 200;

    private static final int UNKNOWN_IDS_PER_PARTITION = 3;
    private static final int IDS_AT_ONCE = 200;
    private static final int RETRY_MILLIS = 2_000;

    /** After a restore, bookies and brokers start together. A late bookie may have the only copies of some ledgers. */
    private static final int LATE_BOOKIES_MILLIS = 60_000;

    private static final long UNUSED_LEDGER_ID = Long.MAX_VALUE - 1;

    private final LedgerClient client;
    private final BookieCopies copies;
    private final PartitionRecords records;
    private final Catalog catalog;
    private final RecoveryReports reports;
    private final InstantSource clock;
    private final Set<String> checked = ConcurrentHashMap.newKeySet();
    /** Bookies that were asked, and have not answered yet. */
    private final Set<String> silent = ConcurrentHashMap.newKeySet();

    /** When the wait for late bookies ends; null while this broker knows of no forgotten ledger. */
    private volatile @Nullable Deadline lateBookies;

    private final Semaphore retrying = new Semaphore(1);
    private volatile Deadline nextRetry = Deadline.inMillis(0);

    public StaleMetadataCheck(
            LedgerClient client,
            ClusterMetadata metadata,
            Catalog catalog,
            RecoveryReports reports,
            InstantSource clock) {
        this.client = client;
        this.copies = new BookieCopies(client);
        this.records = new PartitionRecords(metadata);
        this.catalog = catalog;
        this.reports = reports;
        this.clock = clock;
    }

    /**
     * Asks the bookies that this broker has not asked yet. Call it before a ledger is created. After an exception, call it again.
     *
     * @throws KeptlogException QUORUM_UNAVAILABLE, also if there are bookies and none has ever answered, and for up to
     *     a minute if ZooKeeper is older and some bookies have not answered
     */
    public void checkNewBookies() {
        Set<String> unasked = Sets.difference(client.bookies().live(deadline()), Sets.union(checked, silent));
        if (!unasked.isEmpty()) {
            synchronized (this) {
                ask(Set.copyOf(unasked));
            }
        }
        if (checked.isEmpty() && !silent.isEmpty()) {
            throw ClusterErrors.unavailable("The bookies cannot be compared with ZooKeeper: none has answered.");
        }
    }

    /** Asks the bookies that have not answered again, in the background, so that they hold up no opening. Call this every so often. */
    public void retrySilentBookies(Executor executor) {
        if (!silent.isEmpty() && nextRetry.passed() && retrying.tryAcquire()) {
            executor.execute(() -> {
                try {
                    ask(Set.copyOf(Sets.intersection(client.bookies().live(deadline()), silent)));
                } catch (KeptlogException e) {
                    LOG.debug("bookies {} were not compared with ZooKeeper: {}", silent, e.reason());
                } finally {
                    nextRetry = Deadline.inMillis(RETRY_MILLIS);
                    retrying.release();
                }
            });
        }
    }

    private void ask(Set<String> bookies) {
        if (bookies.isEmpty()) {
            return;
        }
        Set<String> answering = Sets.newConcurrentHashSet(bookies);
        check(answering);
        checked.addAll(answering);
        silent.removeAll(answering);
        silent.addAll(Sets.difference(bookies, answering));
    }

    private static Deadline deadline() {
        return Deadline.inMillis(Limits.LEDGER_OPEN_MAX_MILLIS);
    }

    /** @param answering the bookies to ask; those that fail are removed */
    private void check(Set<String> answering) {
        // A single request comes first, because BookKeeper's client logs each request that fails.
        readLedgers(answering, UNUSED_LEDGER_ID, UNUSED_LEDGER_ID + 1, new ConcurrentHashMap<>());
        if (answering.isEmpty()) {
            return;
        }
        Map<Long, PartitionSpec> partitions = new HashMap<>();
        catalog.state().streams().values().stream()
                .flatMap(stream -> stream.topics().values().stream())
                .flatMap(topic -> topic.storedSpecs().stream())
                .forEach(spec -> partitions.put(spec.incarnation(), spec));
        long window = UNKNOWN_IDS + (long) UNKNOWN_IDS_PER_PARTITION * partitions.size();
        NavigableMap<Long, Optional<FrameHeader>> found = search(answering, nextId(), window);
        // Other brokers may have created ledgers in the meantime.
        found.headMap(nextId()).clear();
        if (found.isEmpty()) {
            lateBookies = null;
            return;
        }
        awaitLateBookies(answering);
        raiseMarks(found.values().stream().flatMap(Optional::stream).toList(), partitions);
        report();
        for (long next = nextId(); next <= found.lastKey(); next = nextId()) {
            skipIds((int) Math.min(IDS_AT_ONCE, found.lastKey() + 1 - next));
        }
        lateBookies = null;
    }

    /** Fails the search while it is worth waiting for a bookie, because skipping the IDs would hide that one's ledgers. */
    private void awaitLateBookies(Set<String> answering) {
        Set<String> late =
                Set.copyOf(Sets.difference(client.bookies().all(deadline()), Sets.union(answering, checked)));
        if (late.isEmpty()) {
            return;
        }
        Deadline end = lateBookies;
        if (end == null) {
            LOG.warn(
                    "ZooKeeper is older than the bookies, so this broker waits up to a minute for the others: late={}",
                    late);
            end = Deadline.inMillis(LATE_BOOKIES_MILLIS);
            lateBookies = end;
        }
        if (!end.passed()) {
            // Each opening of a partition then searches again, so none creates a ledger meanwhile.
            checked.clear();
            silent.clear();
            throw ClusterErrors.unavailable(
                    "ZooKeeper is older than the bookies, and these have not answered: " + late);
        }
    }

    private long nextId() {
        return ClusterErrors.await(client.nextLedgerId(), deadline(), "ZooKeeper does not tell the next ledger's ID");
    }

    private void skipIds(int count) {
        var ids = new ArrayList<CompletableFuture<Long>>();
        for (int i = 0; i < count; i++) {
            ids.add(client.newLedgerId());
        }
        ClusterErrors.await(
                CompletableFuture.allOf(ids.toArray(CompletableFuture[]::new)),
                deadline(),
                "ZooKeeper gives out no ID for a ledger");
    }

    /** The ledgers from this ID on that a bookie has, each with the header of its last frame if it has messages. A bookie that fails is not asked again. */
    private NavigableMap<Long, Optional<FrameHeader>> search(Set<String> answering, long first, long window) {
        var found = new ConcurrentSkipListMap<Long, Optional<FrameHeader>>();
        for (long from = first; from < (found.isEmpty() ? first : found.lastKey()) + window; from += IDS_AT_ONCE) {
            readLedgers(answering, from, from + IDS_AT_ONCE, found);
        }
        return new TreeMap<>(found);
    }

    /** Adds the ledgers with IDs from {@code from} to before {@code to} to {@code found}, and removes the bookies that fail. */
    private void readLedgers(Set<String> answering, long from, long to, Map<Long, Optional<FrameHeader>> found) {
        var reads = new ArrayList<CompletableFuture<?>>();
        for (long id = from; id < to; id++) {
            long ledgerId = id;
            for (String bookie : answering) {
                reads.add(copies.readLast(bookie, ledgerId).handle((entry, failure) -> {
                    if (entry != null || failure instanceof BKException.BKDigestMatchException) {
                        found.merge(ledgerId, header(entry), StaleMetadataCheck::later);
                    } else if (!LedgerClient.isAbsentFromBookies(failure)
                            && answering.remove(bookie)
                            && !silent.contains(bookie)) {
                        LOG.info("Bookie {} cannot be compared with ZooKeeper: {}", bookie, failure.toString());
                    }
                    return true;
                }));
            }
        }
        ClusterErrors.await(
                CompletableFuture.allOf(reads.toArray(CompletableFuture[]::new)),
                deadline(),
                "The bookies cannot be compared with ZooKeeper");
    }

    /** Empty for the ledgers of consumer offsets, of producers and of other applications. */
    private static Optional<FrameHeader> header(BookieCopies.@Nullable Entry entry) {
        if (entry == null || entry.bytes().length < FrameHeader.HEADER_BYTES) {
            return Optional.empty();
        }
        MemorySegment bytes = MemorySegment.ofArray(entry.bytes());
        return Optional.ofNullable(FrameHeader.read(
                bytes,
                0,
                bytes.get(FrameHeader.U64, FrameHeader.BASE_OFFSET),
                bytes.get(FrameHeader.U64, FrameHeader.INCARNATION)));
    }

    private static Optional<FrameHeader> later(Optional<FrameHeader> a, Optional<FrameHeader> b) {
        return a.isEmpty() || (b.isPresent() && b.get().endOffset() > a.get().endOffset()) ? b : a;
    }

    /** @param frames in the order of their ledgers */
    private void raiseMarks(List<FrameHeader> frames, Map<Long, PartitionSpec> partitions) {
        Map<Long, FrameHeader> newest = new HashMap<>();
        frames.forEach(frame -> newest.put(frame.incarnation(), frame));
        newest.forEach((incarnation, frame) -> {
            PartitionSpec spec = partitions.get(incarnation);
            if (spec != null && records.find(spec) != null) {
                records.raiseEpoch(spec, frame.epoch());
                records.raise(spec, HighWaterMark.ofMessages(frame.endOffset(), EntryPosition.NONE));
            }
        });
    }

    private void report() {
        String detail =
                "ZooKeeper is older than the bookies, as after its restore from a backup. Later changes to streams, topics, users and"
                        + " consumer offsets are lost, and so are the messages in later ledgers. Partitions that still exist have reports of their own."
                        + " Retention deletes nothing until this report is resolved.";
        LOG.error(detail);
        reports.add(new RecoveryReport(
                clock.instant(),
                null,
                0,
                RecoveryReport.Found.JOURNAL_DAMAGE,
                RecoveryReport.Action.REPORTED,
                -1,
                -1,
                -1,
                -1,
                true,
                null,
                detail));
    }
}

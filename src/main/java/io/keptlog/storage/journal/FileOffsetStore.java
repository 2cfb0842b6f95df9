// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.journal;

import io.keptlog.domain.ConsumerKey;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.Fault;
import io.keptlog.domain.HeapBudget;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.RecoveryReport;
import io.keptlog.domain.RecoveryReport.Action;
import io.keptlog.storage.ClaimLog;
import io.keptlog.storage.ClaimRecord;
import io.keptlog.storage.ClaimRecords;
import io.keptlog.storage.ConsumerLimit;
import io.keptlog.storage.OffsetStore;
import io.keptlog.storage.OffsetStore.ConsumerOffset;
import io.keptlog.storage.RecoveryReports;
import io.keptlog.storage.SyncTarget;
import io.keptlog.storage.file.DataDirectory;
import io.keptlog.storage.file.DataDirectory.DataDirectoryException;
import io.keptlog.storage.journal.Journal.JournalEnvironment;
import io.keptlog.storage.journal.Journal.JournalSettings;
import io.keptlog.storage.journal.JournalRecovery.LoadedJournal;
import io.keptlog.storage.journal.JournalRecovery.LoadedJournal.Condition;
import io.keptlog.storage.journal.OffsetRecord.Incarnation;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.OptionalLong;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.Collectors;
import java.util.stream.Gatherers;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Consumer offsets in memory and in one journal, {@code offsets/}. Reads take no lock. A write has reached the operating system when it
 * returns; it is synced when somebody waits on the tail, or at a certain age. So a killed process loses nothing, and a power cut at most what
 * nobody waited for. When the journal is damaged, everything readable is used, also beyond the damage and from the earlier generation,
 * because each record is complete in itself; a recovery report says so.
 */
public final class FileOffsetStore implements OffsetStore {

    private static final int NAMED_CONSUMERS_MAX = 3;
    /** Fits into a record of the journal with the longest names.  */
    private static final int CHANGES_PER_RECORD_MAX = 30_000;

    private static final Logger LOG = LoggerFactory.getLogger(FileOffsetStore.class);
    private static final String COMPONENT = "offset journal";
    private static final String PART = "offsets";

    private final OffsetTable table;
    private final RecoveryReports reports;
    private final Journal journal;

    private FileOffsetStore(
            RecoveryReports reports, JournalSettings settings, JournalEnvironment environment, ConsumerLimit limit) {
        this.table = new OffsetTable(HeapBudget.ofNode().bytes(HeapBudget.Share.OFFSETS), limit);
        this.reports = reports;
        this.journal =
                new Journal(settings, environment, () -> () -> table.snapshot().iterator());
    }

    /**
     * @param flushAgeMillis offsets that nobody waits for are synced at this age
     * @throws DataDirectoryException the directory cannot be read
     */
    public static FileOffsetStore open(
            DataDirectory data,
            RecoveryReports reports,
            JournalEnvironment environment,
            long flushAgeMillis,
            ConsumerLimit limit) {
        return open(data, reports, environment, settings(data).withFlushAgeMillis(flushAgeMillis), limit);
    }

    static JournalSettings settings(DataDirectory data) {
        return new JournalSettings(
                COMPONENT, data, List.of(data.resolve(PART)), ErrorCode.OFFSETS_FENCED, ErrorCode.OFFSET_WRITE_TIMEOUT);
    }

    static FileOffsetStore open(
            DataDirectory data,
            RecoveryReports reports,
            JournalEnvironment environment,
            JournalSettings settings,
            ConsumerLimit limit) {
        var store = new FileOffsetStore(reports, settings, environment, limit);
        try (var recovery = new JournalRecovery(data.files(), settings.directories())) {
            LoadedJournal loaded = recovery.load();
            boolean understood = store.replay(loaded.earlier());
            understood = store.replay(loaded.frames()) && understood;
            boolean damaged = loaded.condition() == Condition.DAMAGED
                    || !understood
                    || (loaded.condition() == Condition.EMPTY && data.made(PART));
            if (damaged) {
                boolean _ = store.replay(loaded.beyond());
            }
            store.report(loaded, damaged);
            store.journal.start(loaded);
            data.markMade(PART);
            return store;
        } catch (IOException e) {
            throw new DataDirectoryException("the consumer offsets cannot be read: " + e.getMessage(), e);
        }
    }

    private void report(LoadedJournal loaded, boolean damaged) {
        if (damaged) {
            journal.report(
                    reports::addOrRemember,
                    loaded,
                    Action.REBUILT,
                    "consumer offsets may be missing, or older than the last ones stored: " + loaded.detail()
                            + ". Retention deletes nothing until this report is resolved.");
        } else if (loaded.condition() == Condition.TORN) {
            journal.report(reports::addOrRemember, loaded, Action.CUT, loaded.detail());
        }
    }

    /** Whether every frame could be read. */
    private boolean replay(Frames frames) throws IOException {
        var understood = new AtomicBoolean(true);
        frames.read(frame -> {
            try {
                OffsetRecord.decode(frame.payload()).forEach(table::apply);
            } catch (IllegalArgumentException e) {
                LOG.warn("{}: record {} cannot be read: {}", COMPONENT, frame.index(), e.getMessage());
                understood.set(false);
            }
        });
        return understood.get();
    }

    @Override
    public OptionalLong get(PartitionSpec partition, ConsumerKey consumer) {
        ConsumerOffset stored = table.get(Incarnation.of(partition), consumer);
        return stored == null ? OptionalLong.empty() : OptionalLong.of(stored.offset());
    }

    @Override
    public long store(PartitionSpec partition, ConsumerKey consumer, long offset) {
        Incarnation incarnation = Incarnation.of(partition);
        journal.lockToAppend(OffsetRecord.BYTES, Deadline.inMillis(Journal.LOCK_WAIT_MILLIS));
        try {
            table.requireRoom(incarnation, consumer);
            ConsumerOffset before = table.get(incarnation, consumer);
            boolean nameStored = before != null && before.consumer().name() != null;
            return append(
                    List.of(OffsetRecord.store(incarnation, nameStored ? consumer.named(null) : consumer, offset)));
        } finally {
            journal.lock.unlock();
        }
    }

    @Override
    public long delete(PartitionSpec partition, ConsumerKey consumer) {
        Incarnation incarnation = Incarnation.of(partition);
        journal.lockToAppend(OffsetRecord.BYTES, Deadline.inMillis(Journal.LOCK_WAIT_MILLIS));
        try {
            if (!table.knows(incarnation, consumer)) {
                throw new KeptlogException(
                        ErrorCode.CONSUMER_OFFSET_NOT_FOUND,
                        "This consumer has no stored offset in this partition.",
                        "consumer_id");
            }
            return append(List.of(OffsetRecord.delete(incarnation, consumer)));
        } finally {
            journal.lock.unlock();
        }
    }

    private long append(List<OffsetRecord> records) {
        List<byte[]> parts = records.size() <= CHANGES_PER_RECORD_MAX
                ? List.of(OffsetRecord.encode(records))
                : records.stream()
                        .gather(Gatherers.windowFixed(CHANGES_PER_RECORD_MAX))
                        .map(OffsetRecord::encode)
                        .toList();
        return journal.append(parts, () -> records.forEach(table::apply));
    }

    @Override
    public void forget(List<PartitionSpec> partitions, ConsumerKey consumer) {
        forgetRecords(partitions.stream()
                .map(Incarnation::of)
                .filter(incarnation -> table.knows(incarnation, consumer))
                .map(incarnation -> OffsetRecord.delete(incarnation, consumer))
                .toList());
    }

    @Override
    public void forget(List<PartitionSpec> partitions) {
        forgetRecords(partitions.stream()
                .map(Incarnation::of)
                .filter(table::knows)
                .map(OffsetRecord::forget)
                .toList());
    }

    /** Nobody needs these offsets any more, so they leave memory even when the journal accepts no writes. */
    private void forgetRecords(List<OffsetRecord> records) {
        if (records.isEmpty()) {
            return;
        }
        try {
            append(records);
        } catch (KeptlogException e) {
            LOG.warn("{}: {} deleted offsets were removed from memory only: {}", COMPONENT, records.size(), e.reason());
            journal.lock.lock();
            try {
                records.forEach(table::apply);
            } finally {
                journal.lock.unlock();
            }
        }
    }

    @Override
    public List<ConsumerOffset> list(PartitionSpec partition) {
        return table.list(Incarnation.of(partition));
    }

    public ClaimLog claims(PartitionSpec partition, int groupId) {
        return new FileClaimLog(
                journal, table, Incarnation.of(partition), new ConsumerKey(ConsumerKey.Kind.CONSUMER_GROUP, groupId));
    }

    /**
     * Moves offsets beyond the end of a recovered log back to its last message, or deletes them (see {@link #keepsOffset}), and reports that. What
     * groups have claimed or acknowledged there is taken back as well. The change is on stable storage when this returns.
     */
    public void clamp(PartitionSpec partition, long firstOffset, long endOffset) {
        Incarnation incarnation = Incarnation.of(partition);
        List<ConsumerOffset> beyond;
        long end;
        journal.lock.lock();
        try {
            beyond = table.list(incarnation).stream()
                    .filter(o -> o.offset() >= endOffset)
                    .toList();
            end = cutClaims(incarnation, endOffset);
            var records = new ArrayList<OffsetRecord>();
            for (ConsumerOffset o : beyond) {
                if (!table.claims(incarnation).containsKey(o.consumer())) {
                    records.add(
                            keepsOffset(o.consumer(), firstOffset, endOffset)
                                    ? OffsetRecord.store(incarnation, o.consumer(), endOffset - 1)
                                    : OffsetRecord.delete(incarnation, o.consumer()));
                }
                Long before = table.takenBack(incarnation, o.consumer());
                long seen = before == null ? o.offset() : Math.max(before, o.offset());
                records.add(OffsetRecord.takenBack(incarnation, o.consumer(), seen));
            }
            if (!records.isEmpty()) {
                end = append(records);
            }
        } finally {
            journal.lock.unlock();
        }
        if (end > 0) {
            journal.awaitPersisted(end, Deadline.inMillis(Journal.JOURNAL_SYNC_MAX_MILLIS));
        }
        if (beyond.isEmpty()) {
            return;
        }
        long highest = beyond.stream().mapToLong(ConsumerOffset::offset).max().getAsLong();
        reports.add(new RecoveryReport(
                journal.environment.clock().instant(),
                partition.ref(),
                partition.incarnation(),
                RecoveryReport.Found.OFFSET_BEYOND_END,
                Action.CLAMPED,
                endOffset,
                highest + 1,
                -1,
                -1,
                false,
                null,
                describe(beyond, firstOffset, endOffset)));
    }

    /** In an empty log, only a group needs an offset. Without one, it would get the carried messages again that it has passed. */
    static boolean keepsOffset(ConsumerKey consumer, long firstOffset, long endOffset) {
        return endOffset > (consumer.kind() == ConsumerKey.Kind.CONSUMER_GROUP ? 0 : firstOffset);
    }

    /** @return the record number to wait for; 0 if no group has touched a message beyond the end */
    private long cutClaims(Incarnation incarnation, long endOffset) {
        long end = 0;
        for (Map.Entry<ConsumerKey, ClaimRecords> group :
                table.claims(incarnation).entrySet()) {
            ClaimRecord last = group.getValue().last();
            if (last.end() > endOffset) {
                end = append(List.of(OffsetRecord.claims(incarnation, group.getKey(), last.cutAt(endOffset))));
            }
        }
        return end;
    }

    private static String describe(List<ConsumerOffset> beyond, long firstOffset, long endOffset) {
        String consumers = beyond.stream()
                .map(o -> o.consumer().kind().name().toLowerCase(Locale.ROOT).replace('_', ' ') + " "
                        + o.consumer().label() + " (at " + o.offset() + ")")
                .sorted()
                .limit(NAMED_CONSUMERS_MAX)
                .collect(Collectors.joining(", "));
        int others = beyond.size() - NAMED_CONSUMERS_MAX;
        return (endOffset > firstOffset
                        ? "Stored offsets beyond the last message that was kept were moved back to it: "
                        : endOffset == 0
                                ? "No message was kept, so stored offsets were deleted: "
                                : "No message was kept, so the stored offsets of groups were moved back, and others were deleted: ")
                + consumers
                + (others > 0 ? " and " + others + " more." : ".");
    }

    @Override
    public OptionalLong takenBack(PartitionSpec partition, ConsumerKey consumer) {
        Long offset = table.takenBack(Incarnation.of(partition), consumer);
        return offset == null ? OptionalLong.empty() : OptionalLong.of(offset);
    }

    @Override
    public SyncTarget syncTarget(PartitionSpec partition) {
        return journal;
    }

    /** For the archive. It has the claims too. */
    public JournalFeed feed() {
        return journal.feed;
    }

    @Override
    public List<Fault> faults() {
        return journal.faults();
    }

    @Override
    public void close() {
        journal.close();
    }
}

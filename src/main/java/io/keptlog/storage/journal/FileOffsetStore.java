// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.journal;

import io.keptlog.domain.ConsumerKey;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.Fault;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.Limits;
import io.keptlog.domain.PartitionRef;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.RecoveryReport;
import io.keptlog.domain.RecoveryReport.Action;
import io.keptlog.storage.ConsumerNameWords;
import io.keptlog.storage.OffsetStore;
import io.keptlog.storage.OffsetStore.ConsumerOffset;
import io.keptlog.storage.RecoveryReports;
import io.keptlog.storage.SyncTarget;
import io.keptlog.storage.file.DataDirectory;
import io.keptlog.storage.file.DataDirectory.DataDirectoryException;
import io.keptlog.storage.journal.FileOffsetStore.OffsetRecord.Incarnation;
import io.keptlog.storage.journal.FileOffsetStore.OffsetRecord.Type;
import io.keptlog.storage.journal.Journal.JournalEnvironment;
import io.keptlog.storage.journal.Journal.JournalSettings;
import io.keptlog.storage.journal.JournalFile.Frame;
import io.keptlog.storage.journal.JournalRecovery.LoadedJournal;
import io.keptlog.storage.journal.JournalRecovery.LoadedJournal.Condition;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.OptionalLong;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Collectors;
import java.util.stream.Gatherers;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Consumer offsets in memory and in one journal, {@code offsets/}. Reads take no lock. A write has reached the operating system when it
 * returns; it is synced when somebody waits on the tail, or at a certain age. So a killed process loses nothing, and a power cut at most what
 * nobody waited for. When the journal is damaged, everything readable is used, also beyond the damage and from the earlier generation,
 * because each record is complete in itself; a recovery report says so.
 */
public final class FileOffsetStore implements OffsetStore {
    /** Stored offsets of the whole server; fewer if they would take more than an eighth of the heap. */
    private static final int CONSUMER_OFFSETS_MAX = 2_000_000;
    /** Approximate heap that one stored offset takes. */
    private static final int CONSUMER_OFFSET_BYTES = 100;
    /** For each character of the consumer's name, which is also stored in each snapshot. */
    private static final int CONSUMER_NAME_CHAR_BYTES = 5;

    private static final int NAMED_CONSUMERS_MAX = 3;
    private static final Logger LOG = LoggerFactory.getLogger(FileOffsetStore.class);
    private static final String COMPONENT = "offset journal";
    private static final String PART = "offsets";

    private final OffsetTable table = new OffsetTable(Runtime.getRuntime().maxMemory());
    private final RecoveryReports reports;
    private final Journal journal;

    private FileOffsetStore(RecoveryReports reports, JournalSettings settings, JournalEnvironment environment) {
        this.reports = reports;
        this.journal =
                new Journal(settings, environment, () -> () -> table.snapshot().iterator());
    }

    /**
     * @param flushAgeMillis offsets that nobody waits for are synced at this age
     * @throws DataDirectoryException the directory cannot be read
     */
    public static FileOffsetStore open(
            DataDirectory data, RecoveryReports reports, JournalEnvironment environment, long flushAgeMillis) {
        return open(data, reports, environment, settings(data).withFlushAgeMillis(flushAgeMillis));
    }

    static JournalSettings settings(DataDirectory data) {
        return new JournalSettings(
                COMPONENT, data, List.of(data.resolve(PART)), ErrorCode.OFFSETS_FENCED, ErrorCode.OFFSET_WRITE_TIMEOUT);
    }

    static FileOffsetStore open(
            DataDirectory data, RecoveryReports reports, JournalEnvironment environment, JournalSettings settings) {
        var store = new FileOffsetStore(reports, settings, environment);
        try {
            LoadedJournal loaded = JournalRecovery.load(data.files(), settings.directories());
            boolean understood = store.replay(loaded.earlier());
            understood = store.replay(loaded.frames()) && understood;
            boolean damaged = loaded.condition() == Condition.DAMAGED
                    || !understood
                    || (loaded.condition() == Condition.EMPTY && data.made(PART));
            if (damaged) {
                boolean unused = store.replay(loaded.beyond());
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
    private boolean replay(List<Frame> frames) {
        boolean understood = true;
        for (Frame frame : frames) {
            try {
                OffsetRecord.decode(frame.payload()).forEach(table::apply);
            } catch (IllegalArgumentException e) {
                LOG.warn("{}: record {} cannot be read: {}", COMPONENT, frame.index(), e.getMessage());
                understood = false;
            }
        }
        return understood;
    }

    @Override
    public OptionalLong get(PartitionSpec partition, ConsumerKey consumer) {
        ConsumerOffset stored = table.get(Incarnation.of(partition), consumer);
        return stored == null ? OptionalLong.empty() : OptionalLong.of(stored.offset());
    }

    @Override
    public long store(PartitionSpec partition, ConsumerKey consumer, long offset) {
        Incarnation incarnation = Incarnation.of(partition);
        table.requireRoom(incarnation, consumer);
        ConsumerOffset before = table.get(incarnation, consumer);
        boolean nameStored = before != null && before.consumer().name() != null;
        return append(List.of(OffsetRecord.store(incarnation, nameStored ? consumer.named(null) : consumer, offset)));
    }

    @Override
    public long delete(PartitionSpec partition, ConsumerKey consumer) {
        Incarnation incarnation = Incarnation.of(partition);
        journal.lock.lock();
        try {
            if (table.get(incarnation, consumer) == null) {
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
        return journal.append(List.of(OffsetRecord.encode(records)), () -> records.forEach(table::apply));
    }

    @Override
    public void forget(List<PartitionSpec> partitions, ConsumerKey consumer) {
        forgetRecords(partitions.stream()
                .map(Incarnation::of)
                .filter(incarnation -> table.get(incarnation, consumer) != null)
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

    /**
     * Moves offsets beyond the end of a recovered log back to its last message, or deletes them when the log is empty, and reports that. The
     * change is on stable storage when this returns.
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
            if (beyond.isEmpty()) {
                return;
            }
            var records = new ArrayList<OffsetRecord>();
            for (ConsumerOffset o : beyond) {
                records.add(
                        endOffset > firstOffset
                                ? OffsetRecord.store(incarnation, o.consumer(), endOffset - 1)
                                : OffsetRecord.delete(incarnation, o.consumer()));
                Long before = table.takenBack(incarnation, o.consumer());
                long seen = before == null ? o.offset() : Math.max(before, o.offset());
                records.add(OffsetRecord.takenBack(incarnation, o.consumer(), seen));
            }
            end = append(records);
        } finally {
            journal.lock.unlock();
        }
        journal.awaitPersisted(end, Deadline.inMillis(Journal.JOURNAL_SYNC_MAX_MILLIS));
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
                describe(beyond, endOffset > firstOffset)));
    }

    private static String describe(List<ConsumerOffset> beyond, boolean movedBack) {
        String consumers = beyond.stream()
                .map(o -> o.consumer().kind().name().toLowerCase(Locale.ROOT).replace('_', ' ') + " "
                        + o.consumer().label() + " (at " + o.offset() + ")")
                .sorted()
                .limit(NAMED_CONSUMERS_MAX)
                .collect(Collectors.joining(", "));
        int others = beyond.size() - NAMED_CONSUMERS_MAX;
        return (movedBack
                        ? "Stored offsets beyond the last message that was kept were moved back to it: "
                        : "No message was kept, so stored offsets were deleted: ")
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

    @Override
    public List<Fault> faults() {
        return journal.faults();
    }

    @Override
    public void close() {
        journal.close();
    }

    /** The stored offsets in memory. Reads take no lock; changes are made under the journal's lock, or before the journal starts. */
    static final class OffsetTable {
        private final Map<Incarnation, Map<ConsumerKey, ConsumerOffset>> stored = new ConcurrentHashMap<>();
        /** Offsets lowered by a recovery, with their values before it. */
        private final Map<Incarnation, Map<ConsumerKey, Long>> takenBack = new ConcurrentHashMap<>();

        private final AtomicLong usedBytes = new AtomicLong();
        private final long maxBytes;

        /**
         * @param heapBytes maximum size of the heap; offsets may use an eighth of it
         */
        OffsetTable(long heapBytes) {
            maxBytes = Math.min((long) CONSUMER_OFFSETS_MAX * CONSUMER_OFFSET_BYTES, heapBytes / 8);
        }

        private static long bytes(ConsumerOffset stored) {
            String name = stored.consumer().name();
            return CONSUMER_OFFSET_BYTES + (name == null ? 0 : (long) CONSUMER_NAME_CHAR_BYTES * name.length());
        }

        @Nullable
        ConsumerOffset get(Incarnation incarnation, ConsumerKey consumer) {
            return stored.getOrDefault(incarnation, Map.of()).get(consumer);
        }

        @Nullable
        Long takenBack(Incarnation incarnation, ConsumerKey consumer) {
            return takenBack.getOrDefault(incarnation, Map.of()).get(consumer);
        }

        private void endTakenBack(OffsetRecord record) {
            Map<ConsumerKey, Long> offsets = takenBack.get(record.incarnation());
            if (offsets != null) {
                offsets.remove(record.consumer());
            }
        }

        /** Sorted, so that the result does not depend on hash order. */
        List<ConsumerOffset> list(Incarnation incarnation) {
            return stored.getOrDefault(incarnation, Map.of()).values().stream()
                    .sorted(Comparator.comparing(
                                    (ConsumerOffset o) -> o.consumer().kind())
                            .thenComparing(o -> o.consumer().id(), Integer::compareUnsigned))
                    .toList();
        }

        /**
         * Checks the limits for a new offset; an existing one can always be changed. Offsets beyond the limits, from an earlier version or a
         * larger heap, are kept.
         *
         * @throws KeptlogException SERVER_BUSY when a limit is reached
         */
        void requireRoom(Incarnation incarnation, ConsumerKey consumer) {
            Map<ConsumerKey, ConsumerOffset> offsets = stored.getOrDefault(incarnation, Map.of());
            if (offsets.containsKey(consumer)) {
                return;
            }
            if (offsets.size() >= Limits.CONSUMER_OFFSETS_PER_PARTITION_MAX) {
                throw new KeptlogException(
                        ErrorCode.SERVER_BUSY,
                        "A partition keeps the offsets of at most " + Limits.CONSUMER_OFFSETS_PER_PARTITION_MAX
                                + " consumers; delete some.");
            }
            if (usedBytes.get() + CONSUMER_OFFSET_BYTES > maxBytes) {
                throw new KeptlogException(
                        ErrorCode.SERVER_BUSY,
                        "The server has no memory for the offsets of more consumers; delete some.");
            }
        }

        boolean knows(Incarnation incarnation) {
            return stored.containsKey(incarnation);
        }

        void apply(OffsetRecord record) {
            switch (record.type()) {
                case STORE -> {
                    endTakenBack(record);
                    Map<ConsumerKey, ConsumerOffset> offsets =
                            stored.computeIfAbsent(record.incarnation(), incarnation -> new ConcurrentHashMap<>());
                    ConsumerOffset before = offsets.get(record.consumer());
                    ConsumerOffset now = new ConsumerOffset(record.consumer(), record.offset()).replacing(before);
                    offsets.put(record.consumer(), now);
                    usedBytes.addAndGet(bytes(now) - (before == null ? 0 : bytes(before)));
                }
                case DELETE -> {
                    endTakenBack(record);
                    Map<ConsumerKey, ConsumerOffset> offsets = stored.get(record.incarnation());
                    ConsumerOffset before = offsets == null ? null : offsets.remove(record.consumer());
                    if (before != null) {
                        usedBytes.addAndGet(-bytes(before));
                    }
                }
                case TAKEN_BACK -> takenBack
                        .computeIfAbsent(record.incarnation(), incarnation -> new ConcurrentHashMap<>())
                        .put(record.consumer(), record.offset());
                case FORGET -> {
                    takenBack.remove(record.incarnation());
                    Map<ConsumerKey, ConsumerOffset> offsets = stored.remove(record.incarnation());
                    if (offsets != null) {
                        usedBytes.addAndGet(-offsets.values().stream()
                                .mapToLong(OffsetTable::bytes)
                                .sum());
                    }
                }
            }
        }

        /** All offsets in parts of limited size. Concurrent changes may be included or not, because replaying them twice does no harm. */
        Stream<byte[]> snapshot() {
            Stream<OffsetRecord> offsets = stored.entrySet().stream()
                    .flatMap(partition -> partition.getValue().values().stream()
                            .map(o -> OffsetRecord.store(partition.getKey(), o.consumer(), o.offset())));
            Stream<OffsetRecord> before = takenBack.entrySet().stream()
                    .flatMap(partition -> partition.getValue().entrySet().stream()
                            .map(o -> OffsetRecord.takenBack(partition.getKey(), o.getKey(), o.getValue())));
            return Stream.concat(offsets, before)
                    .gather(Gatherers.windowFixed(Journal.JOURNAL_SNAPSHOT_PART_BYTES / OffsetRecord.BYTES))
                    .map(OffsetRecord::encode);
        }
    }

    /**
     * One change of the stored offsets. A journal record, or a part of a snapshot, holds any number of them, little-endian, 34 bytes each:
     *
     * <pre>
     *  0  u8   type: 1 store, 2 delete, 3 forget all offsets of the partition, 4 taken back from this offset
     *  1  u32  stream   5  u32  topic   9  u32  partition   13  u64  incarnation
     * 21  u8   kind: 0 consumer, 1 consumer group   22  u32  consumer
     * 26  u64  offset, 0 where the type has none
     * </pre>
     *
     * A consumer's name is in records before the one that stores its offset: see {@link ConsumerNameWords}.
     */
    public record OffsetRecord(Type type, Incarnation incarnation, ConsumerKey consumer, long offset) {
        public static final int BYTES = 34;
        private static final ConsumerKey NOBODY = new ConsumerKey(ConsumerKey.Kind.CONSUMER, 0);

        /** The kind of change. */
        public enum Type {
            STORE,
            DELETE,
            FORGET,
            /** Follows the record that lowers or deletes the offset. A later store or delete cancels it. */
            TAKEN_BACK
        }

        /** One incarnation of a partition. */
        public record Incarnation(PartitionRef ref, long number) {
            public static Incarnation of(PartitionSpec spec) {
                return new Incarnation(spec.ref(), spec.incarnation());
            }
        }

        public static OffsetRecord store(Incarnation incarnation, ConsumerKey consumer, long offset) {
            return new OffsetRecord(Type.STORE, incarnation, consumer, offset);
        }

        public static OffsetRecord delete(Incarnation incarnation, ConsumerKey consumer) {
            return new OffsetRecord(Type.DELETE, incarnation, consumer, 0);
        }

        /** @param offset the value before the recovery */
        public static OffsetRecord takenBack(Incarnation incarnation, ConsumerKey consumer, long offset) {
            return new OffsetRecord(Type.TAKEN_BACK, incarnation, consumer, offset);
        }

        public static OffsetRecord forget(Incarnation incarnation) {
            return new OffsetRecord(Type.FORGET, incarnation, NOBODY, 0);
        }

        public static byte[] encode(List<OffsetRecord> records) {
            int count = records.stream().mapToInt(r -> 1 + r.nameWords().length).sum();
            ByteBuffer bytes = ByteBuffer.allocate(count * BYTES).order(ByteOrder.LITTLE_ENDIAN);
            for (OffsetRecord r : records) {
                for (long word : r.nameWords()) {
                    r.put(bytes, Type.DELETE, word);
                }
                r.put(bytes, r.type, r.offset);
            }
            return bytes.array();
        }

        private long[] nameWords() {
            return ConsumerNameWords.of(type == Type.STORE ? consumer.name() : null);
        }

        private void put(ByteBuffer bytes, Type as, long last) {
            byte code =
                    switch (as) {
                        case STORE -> 1;
                        case DELETE -> 2;
                        case FORGET -> 3;
                        case TAKEN_BACK -> 4;
                    };
            PartitionRef ref = incarnation.ref;
            bytes.put(code).putInt(ref.streamId()).putInt(ref.topicId()).putInt(ref.partitionId());
            bytes.putLong(incarnation.number);
            bytes.put((byte) (consumer.kind() == ConsumerKey.Kind.CONSUMER ? 0 : 1))
                    .putInt(consumer.id());
            bytes.putLong(last);
        }

        /**
         * @throws IllegalArgumentException these are not offset records
         */
        public static List<OffsetRecord> decode(byte[] bytes) {
            if (bytes.length % BYTES != 0) {
                throw new IllegalArgumentException(bytes.length + " bytes are not a multiple of " + BYTES);
            }
            ByteBuffer b = ByteBuffer.wrap(bytes).order(ByteOrder.LITTLE_ENDIAN);
            var records = new ArrayList<OffsetRecord>(bytes.length / BYTES);
            var name = new ArrayList<Long>();
            while (b.hasRemaining()) {
                Type type =
                        switch (b.get()) {
                            case 1 -> Type.STORE;
                            case 2 -> Type.DELETE;
                            case 3 -> Type.FORGET;
                            case 4 -> Type.TAKEN_BACK;
                            default -> throw new IllegalArgumentException("unknown type of offset record");
                        };
                var incarnation = new Incarnation(new PartitionRef(b.getInt(), b.getInt(), b.getInt()), b.getLong());
                ConsumerKey.Kind kind = b.get() == 0 ? ConsumerKey.Kind.CONSUMER : ConsumerKey.Kind.CONSUMER_GROUP;
                int id = b.getInt();
                long offset = b.getLong();
                if (type == Type.DELETE && offset != 0) {
                    name.add(offset);
                } else {
                    var consumer = new ConsumerKey(kind, id, ConsumerNameWords.name(name));
                    records.add(new OffsetRecord(type, incarnation, consumer, offset));
                    name.clear();
                }
            }
            return records;
        }
    }
}

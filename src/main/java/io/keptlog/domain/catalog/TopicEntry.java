// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain.catalog;

import io.keptlog.domain.Durability;
import io.keptlog.domain.Limits;
import io.keptlog.domain.PartitionRef;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.PartitionSpec.LogOptions;
import io.keptlog.domain.StoredCompression;
import io.keptlog.domain.claims.GroupOptions;
import io.keptlog.domain.claims.QueueEntry;
import io.keptlog.domain.claims.StartOffset;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * A topic with its consumer groups, its inboxes and schedules by name, and its partitions, which are numbered from 0 without gaps.
 *
 * @param resize null unless the topic is closed to sends
 */
public record TopicEntry(
        int streamId,
        int id,
        long createdAtMicros,
        String name,
        TopicOptions options,
        List<PartitionEntry> partitions,
        int nextGroupId,
        SortedMap<Integer, GroupEntry> groups,
        SortedMap<String, InboxEntry> inboxes,
        SortedMap<String, ScheduleEntry> schedules,
        @Nullable ResizeMark resize) {
    private static final LogOptions HIDDEN_LOG = new LogOptions(
            64 << 20,
            Durability.REPLICATED,
            Limits.MESSAGES_REQUIRED_TO_SAVE_DEFAULT,
            Limits.SIZE_REQUIRED_TO_SAVE_DEFAULT_BYTES,
            false);

    public TopicEntry {
        partitions = List.copyOf(partitions);
        groups = Collections.unmodifiableSortedMap(new TreeMap<>(groups));
        inboxes = Collections.unmodifiableSortedMap(new TreeMap<>(inboxes));
        schedules = Collections.unmodifiableSortedMap(new TreeMap<>(schedules));
        for (int i = 0; i < partitions.size(); i++) {
            if (partitions.get(i).id() != i) {
                throw new IllegalArgumentException(
                        "partition " + partitions.get(i).id() + " is at position " + i);
            }
        }
    }

    /** A topic that is open to sends. */
    public TopicEntry(
            int streamId,
            int id,
            long createdAtMicros,
            String name,
            TopicOptions options,
            List<PartitionEntry> partitions,
            int nextGroupId,
            SortedMap<Integer, GroupEntry> groups,
            SortedMap<String, InboxEntry> inboxes,
            SortedMap<String, ScheduleEntry> schedules) {
        this(streamId, id, createdAtMicros, name, options, partitions, nextGroupId, groups, inboxes, schedules, null);
    }

    /** A topic without schedules. */
    public TopicEntry(
            int streamId,
            int id,
            long createdAtMicros,
            String name,
            TopicOptions options,
            List<PartitionEntry> partitions,
            int nextGroupId,
            SortedMap<Integer, GroupEntry> groups,
            SortedMap<String, InboxEntry> inboxes) {
        this(streamId, id, createdAtMicros, name, options, partitions, nextGroupId, groups, inboxes, new TreeMap<>());
    }

    public PartitionSpec spec(PartitionEntry partition) {
        return new PartitionSpec(
                new PartitionRef(streamId, id, partition.id()), partition.incarnation(), options.logOptions());
    }

    /** Whether the two entries have the same options and groups, which decide what retention may delete. */
    public boolean keepsMessagesLike(TopicEntry other) {
        return options.equals(other.options) && groups.equals(other.groups);
    }

    /** Returns the partitions that the topic had before this one was added. There are none if it has always had it. */
    public List<PartitionEntry> partitionsOlderThan(int partitionId) {
        long addedMicros = partitions.get(partitionId).createdAtMicros();
        int first = partitionId;
        while (first > 0 && partitions.get(first - 1).createdAtMicros() == addedMicros) {
            first--;
        }
        return partitions.subList(0, first);
    }

    public List<PartitionSpec> specs() {
        return partitions.stream().map(this::spec).toList();
    }

    /** Null until something is carried out of the partition. Its writer waits for each fsync that it needs. */
    public @Nullable PartitionSpec carrySpec(PartitionEntry partition) {
        return partition.hasCarryLog()
                ? new PartitionSpec(
                        new PartitionRef(streamId, id, partition.id()).carryLog(),
                        partition.carryIncarnation(),
                        HIDDEN_LOG)
                : null;
    }

    public List<PartitionSpec> carrySpecs() {
        return partitions.stream().map(this::carrySpec).filter(Objects::nonNull).toList();
    }

    public PartitionSpec resultSpec(PartitionEntry partition, ResultLogEntry results) {
        return new PartitionSpec(
                new PartitionRef(streamId, id, partition.id()).resultLog(results.number()),
                results.incarnation(),
                HIDDEN_LOG);
    }

    /** The carry logs and the result logs of all partitions. */
    public List<PartitionSpec> hiddenSpecs() {
        return Stream.concat(
                        carrySpecs().stream(),
                        partitions.stream()
                                .flatMap(partition ->
                                        partition.resultLogs().stream().map(results -> resultSpec(partition, results))))
                .toList();
    }

    /** Every log that the stores keep for this topic: its partitions, and then their hidden logs. */
    public List<PartitionSpec> storedSpecs() {
        return Stream.concat(specs().stream(), hiddenSpecs().stream()).toList();
    }

    /** The queue for which this topic was made, if it has the topic to itself; else null. */
    public @Nullable QueueEntry soleQueue() {
        return options.isMadeForQueue() && groups.size() == 1
                ? groups.firstEntry().getValue().options().queue()
                : null;
    }

    public TopicEntry with(String newName, TopicOptions newOptions) {
        return new TopicEntry(
                streamId,
                id,
                createdAtMicros,
                newName,
                newOptions,
                partitions,
                nextGroupId,
                groups,
                inboxes,
                schedules,
                resize);
    }

    TopicEntry withResize(@Nullable ResizeMark mark) {
        return new TopicEntry(
                streamId,
                id,
                createdAtMicros,
                name,
                options,
                partitions,
                nextGroupId,
                groups,
                inboxes,
                schedules,
                mark);
    }

    /** For partitions that were added, purged or given a hidden log. The newest one tells when that happened. */
    public TopicEntry with(List<PartitionEntry> newPartitions) {
        return with(
                newPartitions,
                newPartitions.isEmpty() ? 0 : newPartitions.getLast().createdAtMicros());
    }

    /**
     * Also moves the schedules whose key now belongs to another partition, or whose partition is gone. Another number of
     * partitions opens the topic to sends.
     */
    TopicEntry with(List<PartitionEntry> newPartitions, long nowMicros) {
        int both = Math.min(partitions.size(), newPartitions.size());
        int kept = both > 0
                        && partitions.getFirst().incarnation()
                                == newPartitions.getFirst().incarnation()
                ? both
                : 0;
        long now = TimeUnit.MICROSECONDS.toMillis(nowMicros);
        var moved = new TreeMap<>(schedules);
        moved.replaceAll((key, schedule) ->
                schedule.afterPartitionsRemoved(kept, now).inPartitionOfKey(newPartitions.size(), now));
        ResizeMark mark = newPartitions.size() == partitions.size() ? resize : null;
        return new TopicEntry(
                streamId, id, createdAtMicros, name, options, newPartitions, nextGroupId, groups, inboxes, moved, mark);
    }

    /** Adds or replaces a schedule, and gives it the partition of its key. */
    public TopicEntry with(ScheduleEntry schedule) {
        return withAll(List.of(schedule));
    }

    /** Works like {@link #with(ScheduleEntry)} for each of them, in their order. */
    TopicEntry withAll(List<ScheduleEntry> saved) {
        var next = new TreeMap<>(schedules);
        saved.forEach(schedule -> next.put(schedule.name(), placed(schedule)));
        return withSchedules(next);
    }

    /** Returns the schedule in the partition of its key. */
    public ScheduleEntry placed(ScheduleEntry schedule) {
        return schedule.inPartitionOfKey(partitions.size(), schedule.since().millis());
    }

    public TopicEntry withoutSchedule(String scheduleName) {
        var next = new TreeMap<>(schedules);
        next.remove(scheduleName);
        return withSchedules(next);
    }

    public TopicEntry withSchedules(SortedMap<String, ScheduleEntry> all) {
        return new TopicEntry(
                streamId, id, createdAtMicros, name, options, partitions, nextGroupId, groups, inboxes, all, resize);
    }

    public TopicEntry with(GroupEntry group) {
        var next = new TreeMap<>(groups);
        next.put(group.id(), group);
        int nextId = CatalogState.nextId(nextGroupId, next);
        return new TopicEntry(
                streamId, id, createdAtMicros, name, options, partitions, nextId, next, inboxes, schedules, resize);
    }

    /** Also removes the group's result logs. */
    public TopicEntry withoutGroup(int groupId) {
        var next = new TreeMap<>(groups);
        next.remove(groupId);
        List<PartitionEntry> rest = partitions.stream()
                .map(partition -> partition.withoutResultLog(groupId))
                .toList();
        return new TopicEntry(
                streamId, id, createdAtMicros, name, options, rest, nextGroupId, next, inboxes, schedules, resize);
    }

    public TopicEntry with(InboxEntry inbox) {
        var next = new TreeMap<>(inboxes);
        next.put(inbox.name(), inbox);
        return new TopicEntry(
                streamId, id, createdAtMicros, name, options, partitions, nextGroupId, groups, next, schedules, resize);
    }

    public TopicEntry withoutInbox(String inboxName) {
        var next = new TreeMap<>(inboxes);
        next.remove(inboxName);
        return new TopicEntry(
                streamId, id, createdAtMicros, name, options, partitions, nextGroupId, groups, next, schedules, resize);
    }

    /**
     * @param claimed whether it stores the states of its jobs, as it does from its first claim or decision about a job on
     * @param orderOpen whether only decisions have made it {@code claimed}, so that its order can still be changed
     * @param starts those that are not {@link StartOffset#zero}. Null until the group protects its jobs, and while a
     *     group of an earlier release has only the time of its start
     */
    public record GroupEntry(
            int id,
            long createdAtMicros,
            String name,
            GroupOptions options,
            boolean claimed,
            boolean orderOpen,
            @Nullable List<StartOffset> starts) {
        public GroupEntry {
            starts = starts == null ? null : List.copyOf(starts);
        }

        public GroupEntry(int id, long createdAtMicros, String name, GroupOptions options, boolean claimed) {
            this(id, createdAtMicros, name, options, claimed, false, null);
        }

        public GroupEntry(int id, long createdAtMicros, String name) {
            this(id, createdAtMicros, name, GroupOptions.DEFAULT, false);
        }

        /**
         * Whether retention keeps what it has not finished, also in partitions where it has no offset. A group that
         * was never created as protecting, declared, given options or asked for a claim may only be meant for polls.
         */
        public boolean protectsJobs() {
            return starts != null || claimed || !options.explicit().isEmpty();
        }

        /**
         * Whether a client may store its offset. The offset of a queue, or of a group from which a worker has claimed,
         * follows its jobs. A skip alone leaves open how the group will be read.
         */
        public boolean takesOffsets() {
            return !hasFixedOrder() && options.queue() == null;
        }

        /** Whether it stores the state of each job. Any other group is only a stored offset in each partition. */
        public boolean storesJobs() {
            return claimed || options.queue() != null;
        }

        /** Null if the group has no stored start. */
        public @Nullable StartOffset startIn(PartitionSpec partition) {
            return starts == null
                    ? null
                    : starts.stream()
                            .filter(start -> start.incarnation() == partition.incarnation())
                            .findFirst()
                            .orElse(StartOffset.zero(partition.incarnation()));
        }

        public GroupEntry with(GroupOptions newOptions) {
            return new GroupEntry(id, createdAtMicros, name, newOptions, claimed, orderOpen, starts);
        }

        public GroupEntry withStarts(Stream<StartOffset> newStarts) {
            return new GroupEntry(
                    id,
                    createdAtMicros,
                    name,
                    options,
                    claimed,
                    orderOpen,
                    newStarts.filter(start -> !start.isZero()).toList());
        }

        public GroupEntry afterFirstClaim() {
            return new GroupEntry(id, createdAtMicros, name, options, true, false, starts);
        }

        public GroupEntry afterFirstDecision() {
            return new GroupEntry(id, createdAtMicros, name, options, true, !hasFixedOrder(), starts);
        }

        /** Whether a worker has asked it for a claim, or it has been a queue. */
        public boolean hasFixedOrder() {
            return claimed && !orderOpen;
        }
    }

    /**
     * The current incarnation of a partition.
     *
     * @param carryIncarnation that of its carry log; 0 if it has none
     * @param resultLogs one for each group that has moved results of this partition's jobs to a log
     * @param copiesAdopted see {@link CatalogChange.CopiesAdopted}
     */
    public record PartitionEntry(
            int id,
            long createdAtMicros,
            long incarnation,
            long carryIncarnation,
            List<ResultLogEntry> resultLogs,
            boolean copiesAdopted) {
        public PartitionEntry {
            resultLogs = List.copyOf(resultLogs);
        }

        public PartitionEntry(int id, long createdAtMicros, long incarnation) {
            this(id, createdAtMicros, incarnation, 0, List.of(), false);
        }

        public boolean hasCarryLog() {
            return carryIncarnation != 0;
        }

        public PartitionEntry withCarryLog(long newIncarnation) {
            return new PartitionEntry(id, createdAtMicros, incarnation, newIncarnation, resultLogs, copiesAdopted);
        }

        PartitionEntry withCopiesAdopted() {
            return new PartitionEntry(id, createdAtMicros, incarnation, carryIncarnation, resultLogs, true);
        }

        public @Nullable ResultLogEntry findResultLog(int groupId) {
            return resultLogs.stream()
                    .filter(one -> one.groupId == groupId)
                    .findAny()
                    .orElse(null);
        }

        PartitionEntry withResultLog(ResultLogEntry added) {
            return new PartitionEntry(
                    id,
                    createdAtMicros,
                    incarnation,
                    carryIncarnation,
                    Stream.concat(resultLogs.stream(), Stream.of(added)).toList(),
                    copiesAdopted);
        }

        private PartitionEntry withoutResultLog(int groupId) {
            return new PartitionEntry(
                    id,
                    createdAtMicros,
                    incarnation,
                    carryIncarnation,
                    resultLogs.stream().filter(one -> one.groupId != groupId).toList(),
                    copiesAdopted);
        }
    }

    /**
     * The hidden log that has the results of one group's jobs in one partition.
     *
     * @param number tells the result logs of a partition apart; see {@link PartitionRef#resultLog}
     */
    public record ResultLogEntry(int groupId, int number, long incarnation) {}

    /**
     * The options of a topic.
     *
     * @param messageExpiryMicros unsigned; {@link #NEVER} has all bits set
     * @param maxTopicSizeBytes unsigned; {@link #UNLIMITED} has all bits set
     * @param explicit sorted keys of the options that a client set; the others have default values. Options that this record has no component
     *     for are stored here alone, so that servers of earlier versions can read the catalog: {@link #FIXED_PARTITIONS}, {@link #STORED_COMPRESSION}
     */
    public record TopicOptions(
            Compression compression,
            long messageExpiryMicros,
            long maxTopicSizeBytes,
            long segmentSizeBytes,
            Durability durability,
            Durability consumerOffsetDurability,
            int messagesRequiredToSave,
            long sizeRequiredToSaveBytes,
            boolean preallocateSegments,
            Set<String> explicit) {
        public static final long NEVER = -1;
        public static final long UNLIMITED = -1;
        /** The number of partitions cannot be changed. */
        public static final String FIXED_PARTITIONS = "partition_resize_policy=fixed";

        /** Followed by the name of a compression other than none. */
        public static final String STORED_COMPRESSION = "stored_compression=";

        /** SQS's CreateQueue has made the topic, so it is deleted with its last queue. */
        public static final String MADE_FOR_QUEUE = "made_for=queue";
        /** A FIFO topic of SNS numbers its messages in this topic, which is deleted with it. */
        public static final String MADE_FOR_SNS = "made_for=sns";

        /** The options of a topic for which a client set none. */
        public static final TopicOptions DEFAULT = new TopicOptions(
                Compression.NONE,
                NEVER,
                UNLIMITED,
                Limits.SEGMENT_SIZE_DEFAULT_BYTES,
                Durability.REPLICATED,
                Durability.REPLICATED,
                Limits.MESSAGES_REQUIRED_TO_SAVE_DEFAULT,
                Limits.SIZE_REQUIRED_TO_SAVE_DEFAULT_BYTES,
                false,
                Set.of());

        public TopicOptions {
            explicit = Collections.unmodifiableSortedSet(new TreeSet<>(explicit));
        }

        public boolean hasFixedPartitions() {
            return explicit.contains(FIXED_PARTITIONS);
        }

        public boolean isMadeForQueue() {
            return explicit.contains(MADE_FOR_QUEUE);
        }

        public boolean isMadeForSns() {
            return explicit.contains(MADE_FOR_SNS);
        }

        public TopicOptions madeForQueue() {
            return marked(MADE_FOR_QUEUE);
        }

        public TopicOptions madeForSns() {
            return marked(MADE_FOR_SNS);
        }

        private TopicOptions marked(String mark) {
            var marked = new TreeSet<>(explicit);
            marked.add(mark);
            return new TopicOptions(
                    compression,
                    messageExpiryMicros,
                    maxTopicSizeBytes,
                    segmentSizeBytes,
                    durability,
                    consumerOffsetDurability,
                    messagesRequiredToSave,
                    sizeRequiredToSaveBytes,
                    preallocateSegments,
                    marked);
        }

        public StoredCompression storedCompression() {
            for (String stored : explicit) {
                if (stored.startsWith(STORED_COMPRESSION)) {
                    return StoredCompression.parse(stored.substring(STORED_COMPRESSION.length()))
                            .orElseThrow();
                }
            }
            return StoredCompression.NONE;
        }

        public LogOptions logOptions() {
            return new LogOptions(
                    segmentSizeBytes, durability, messagesRequiredToSave, sizeRequiredToSaveBytes, preallocateSegments);
        }

        /** Whether the topic has a limit for the age or size of its messages. */
        public boolean hasRetention() {
            return messageExpiryMicros != NEVER || maxTopicSizeBytes != UNLIMITED;
        }

        /** The topic option {@code compression_algorithm}. It is stored and reported for compatibility with Iggy; nothing is compressed. */
        public enum Compression {
            NONE,
            GZIP;

            public String wireName() {
                return name().toLowerCase(Locale.ROOT);
            }

            public static Optional<Compression> parse(String text) {
                return Arrays.stream(values())
                        .filter(c -> c.wireName().equals(text))
                        .findFirst();
            }
        }
    }
}

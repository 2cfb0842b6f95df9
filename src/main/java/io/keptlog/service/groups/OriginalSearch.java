// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.groups;

import io.keptlog.domain.Deadline;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.LongComputation;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.domain.claims.ClaimCall;
import io.keptlog.domain.claims.FoundLabels;
import io.keptlog.domain.message.RecordReader;
import io.keptlog.domain.message.Routing;
import io.keptlog.domain.message.TimedIds;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.SequencedMap;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.TimeUnit;
import java.util.function.BiFunction;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Finds the messages whose ids have a time, by reading ever wider ranges around the times in those ids. It
 * finds only an <i>original</i>, which is the message as it was sent, and not a copy in a dead letter topic. Ids that
 * were made at about the same time share their reads. If no log has an id, it asks the groups, whose results outlast
 * their messages. For one search, on one thread.
 */
final class OriginalSearch {
    /**
     * A message's append time is assumed to differ from the time in its id by at most this much, through a delayed send
     * or the different clocks of two brokers.
     */
    static final Duration SKEW_MAX = Duration.ofMinutes(1);

    private static final int SEARCH_MAX_MILLIS = 2_000;

    /** The search reads this far around the time in an id. It tries each distance in all partitions before the next one. */
    private static final List<Duration> DISTANCES = List.of(Duration.ofMillis(50), Duration.ofSeconds(2), SKEW_MAX);

    /** A message is usually among the first of its range, so the first read is short. */
    private static final int FIRST_READ_MESSAGES = 128;

    /**
     * A search needs no place of a {@link LongComputation} for this much work, counted in messages. That is enough for a
     * job among a thousand that were sent together, so the usual status does not wait behind long searches.
     */
    private static final int SHORT_SEARCH_MESSAGES = 2_048;

    /** Asking a partition for a range counts as this many messages. */
    private static final int MESSAGES_PER_QUESTION = 32;

    record Original(TopicPartition where, long offset, long appendMicros) {}

    record Failure(TopicPartition where, KeptlogException error) {}

    /**
     * @param failures the partitions that could not be read
     * @param timedOutIn a partition that the search had no time to finish; null if there is none, or all ids are found
     */
    record Result(
            Map<UUID, Original> found,
            List<Failure> failures,
            @Nullable TopicPartition timedOutIn) {
        boolean hasFailed(TopicPartition where) {
            return failures.stream()
                    .anyMatch(failure -> failure.where.partition().equals(where.partition()));
        }

        /** Adds what a further search for some of the missing ids has brought. */
        Result and(Result further) {
            var all = new HashMap<>(found);
            all.putAll(further.found);
            return new Result(
                    all,
                    Stream.concat(failures.stream(), further.failures.stream()).toList(),
                    timedOutIn != null ? timedOutIn : further.timedOutIn);
        }
    }

    /** @param to exclusive */
    private record Offsets(long from, long to) {}

    private final PartitionQuestions questions;
    private final Function<TopicPartition, MessageScan> scans;
    private final BiFunction<TopicPartition, ClaimCall.FindLabels, FoundLabels> labels;
    private final long endNanos = Deadline.inMillis(SEARCH_MAX_MILLIS).atNanos();

    /** The ids in the order of their times. */
    private final List<UUID> ids;

    /** The sorted lower halves of the ids, by which most messages are passed without an allocation. */
    private final long[] lowHalves;

    private final Set<UUID> missing;
    private final Map<UUID, Original> found = new HashMap<>();
    private final List<Failure> failures = new ArrayList<>();

    /** The partitions that have not been searched at all distances. */
    private final SequencedMap<PartitionSpec, TopicPartition> unfinished = new LinkedHashMap<>();

    /** The work so far, counted in messages. */
    private long work;

    /** @param wanted it leaves out the ids that have no time, or whose time has not come */
    OriginalSearch(
            Collection<UUID> wanted,
            long nowMicros,
            PartitionQuestions questions,
            Function<TopicPartition, MessageScan> scans,
            BiFunction<TopicPartition, ClaimCall.FindLabels, FoundLabels> labels) {
        this.labels = labels;
        this.questions = questions;
        this.scans = scans;
        ids = wanted.stream()
                .filter(id -> TimedIds.hasTime(id) && madeMicros(id) <= nowMicros + micros(SKEW_MAX))
                .sorted(Comparator.comparingLong(TimedIds::millis))
                .toList();
        lowHalves =
                ids.stream().mapToLong(UUID::getLeastSignificantBits).sorted().toArray();
        missing = new HashSet<>(ids);
    }

    Result run(List<TopicPartition> partitions) {
        for (TopicPartition where : partitions) {
            unfinished.put(where.partition(), where);
            new Sweep(where).askNext();
        }
        boolean more = true;
        while (more && !missing.isEmpty() && !isOver()) {
            more = questions.handleNext();
        }
        return new Result(
                found,
                failures,
                missing.isEmpty() || unfinished.isEmpty()
                        ? null
                        : unfinished.firstEntry().getValue());
    }

    /** Waiting for places and answers does not count, or a busy server would make this search miss its message. */
    private boolean isOver() {
        return new Deadline(endNanos + LongComputation.waitedNanos() + questions.waitedNanos()).passed();
    }

    /** Counts the next step, and waits for a time slice if the search is no longer short. */
    private void beginStep(long messages) {
        work += messages;
        if (work > SHORT_SEARCH_MESSAGES) {
            LongComputation.awaitTimeSlice();
        }
    }

    /** Goes through the missing ids in one partition, once for each distance. */
    private final class Sweep {
        private final TopicPartition where;

        /** An index of {@link #DISTANCES}. */
        private int attempt;

        /** An index of {@link #ids}. */
        private int next;

        /** The ranges of later ids never begin earlier, so this attempt need not read before this offset again. */
        private long readTo;

        /** The time of the ids whose whole range this attempt has read last. */
        private long exhaustedMicros = -1;

        Sweep(TopicPartition where) {
            this.where = where;
        }

        void askNext() {
            while (next < ids.size()
                    && (!missing.contains(ids.get(next)) || madeMicros(ids.get(next)) == exhaustedMicros)) {
                next++;
            }
            if (next < ids.size()) {
                ask(ids.get(next++));
            } else if (++attempt < DISTANCES.size()) {
                next = 0;
                readTo = 0;
                exhaustedMicros = -1;
                askNext();
            } else {
                askGroups(0);
            }
        }

        /** @param distance an index of {@link #DISTANCES} */
        private void askGroups(int distance) {
            if (distance == DISTANCES.size()
                    || where.topic()
                            .partitions()
                            .get(where.partitionId())
                            .resultLogs()
                            .isEmpty()) {
                unfinished.remove(where.partition());
                return;
            }
            long distanceMicros = micros(DISTANCES.get(distance));
            var call = new ClaimCall.FindLabels(
                    ids.stream().filter(missing::contains).toList(),
                    distance == 0 ? 0 : distanceMicros,
                    distanceMicros);
            questions.add(
                    where.partition(),
                    2 * DISTANCES.size() + distance,
                    () -> labels.apply(where, call),
                    reply -> handleLabels(distance, reply));
        }

        private void handleLabels(int distance, Supplier<FoundLabels> reply) {
            LongComputation.awaitTimeSlice();
            try {
                FoundLabels results = reply.get();
                results.byOffset().forEach((offset, label) -> {
                    if (missing.remove(label.id())) {
                        found.put(label.id(), new Original(where, offset, label.appendMicros()));
                    }
                });
                if (results.complete()) {
                    askGroups(distance + 1);
                }
            } catch (KeptlogException e) {
                failures.add(new Failure(where, e));
                unfinished.remove(where.partition());
            }
        }

        /** An id also has some bits of its topic's id, so matching topics are read first. */
        private void ask(UUID id) {
            long distanceMicros = micros(DISTANCES.get(attempt));
            // With one clock, a message is appended after its id was made. So the first attempt looks only forward.
            long fromMicros = attempt == 0 ? madeMicros(id) : madeMicros(id) - distanceMicros;
            questions.add(
                    where.partition(),
                    2 * attempt + (TimedIds.pointsToTopic(id, where.topic().id()) ? 0 : 1),
                    () -> {
                        MessageScan scan = scans.apply(where);
                        long to = scan.exactOffsetAt(madeMicros(id) + distanceMicros);
                        return new Offsets(scan.exactOffsetAt(fromMicros), to);
                    },
                    range -> handle(id, range));
        }

        private void handle(UUID id, Supplier<Offsets> range) {
            beginStep(MESSAGES_PER_QUESTION);
            try {
                read(id, range.get());
            } catch (KeptlogException e) {
                failures.add(new Failure(where, e));
                unfinished.remove(where.partition());
                return;
            }
            if (!isOver()) {
                exhaustedMicros = missing.contains(id) ? madeMicros(id) : exhaustedMicros;
                askNext();
            }
        }

        private void read(UUID id, Offsets range) {
            readTo = Math.max(readTo, range.from);
            long start = readTo;
            while (readTo < range.to && missing.contains(id) && !isOver()) {
                long to = Math.min(range.to, readTo + Math.max(FIRST_READ_MESSAGES, 4 * (readTo - start)));
                // A few messages can be large, so no read counts for less than the first one.
                beginStep(Math.max(FIRST_READ_MESSAGES, to - readTo));
                readTo = Math.min(to, scans.apply(where).visitWithoutPlace(readTo, to, this::take));
            }
        }

        private void take(RecordReader message) {
            if (Arrays.binarySearch(lowHalves, message.idLow()) < 0) {
                return;
            }
            var id = new UUID(message.idHigh(), message.idLow());
            if (!isCopy(message, id, where.topic()) && missing.remove(id)) {
                found.put(id, new Original(where, message.offset(), message.timestampMicros()));
            }
        }
    }

    /**
     * Returns whether a message is a copy of one with the same id. Dead letters and moved messages are copies, and the
     * server has given them a {@link Routing}. A message that SNS has delivered has one too, but it is an original,
     * which shows in an id that was made for this topic.
     */
    static boolean isCopy(RecordReader message, UUID id, TopicEntry topic) {
        Routing routing = message.attributes().routing();
        return routing instanceof Routing.Origin || (routing != null && !TimedIds.pointsToTopic(id, topic.id()));
    }

    private static long madeMicros(UUID id) {
        return TimeUnit.MILLISECONDS.toMicros(TimedIds.millis(id));
    }

    private static long micros(Duration duration) {
        return TimeUnit.MICROSECONDS.convert(duration);
    }
}

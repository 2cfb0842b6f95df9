// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.groups;

import com.google.common.collect.Range;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.LongComputation;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.claims.ClaimCall;
import io.keptlog.domain.claims.LabelPage;
import io.keptlog.domain.message.RecordReader;
import io.keptlog.domain.message.TimedIds;
import io.keptlog.service.groups.OriginalSearch.Failure;
import io.keptlog.service.groups.OriginalSearch.Original;
import io.keptlog.service.groups.OriginalSearch.Result;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableSet;
import java.util.Set;
import java.util.TreeSet;
import java.util.UUID;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Finds the ids that senders have made, and that an {@link OriginalSearch} has not found near their times. Such a
 * message may have waited in an outbox for any time, so the search goes on to the end of each partition. It reads
 * results where retention has deleted the messages. {@link StrayIds} keeps what it learns, so a search that runs out of
 * time gets further when it is repeated. For one search, on one thread.
 */
final class StraySearch {
    /** A sender's clock may be this far ahead of the server's. It may be behind by any time. */
    private static final Duration AHEAD_MAX = Duration.ofMinutes(15);

    private static final int SEARCH_MAX_MILLIS = 2_000;

    /** What the search reads. Thread-safe. */
    interface Sources {
        MessageScan messages(TopicPartition where);

        /** Returns the labels that the groups have for the jobs whose segments retention has deleted. */
        LabelPage labels(TopicPartition where, ClaimCall.ReadLabels call);

        StrayIds strays(PartitionSpec partition);
    }

    /** @param to exclusive */
    private record Offsets(long from, long to) {}

    private final PartitionQuestions questions;
    private final Sources sources;
    private final long endNanos = Deadline.inMillis(SEARCH_MAX_MILLIS).atNanos() - LongComputation.waitedNanos();
    private final Set<UUID> missing;
    private final NavigableSet<Long> madeMillis;
    private final Map<UUID, Original> found = new HashMap<>();
    private final List<Failure> failures = new ArrayList<>();
    private @Nullable TopicPartition timedOutIn;

    /** @param ids at least one */
    StraySearch(Collection<UUID> ids, PartitionQuestions questions, Sources sources) {
        this.questions = questions;
        this.sources = sources;
        missing = new HashSet<>(ids);
        madeMillis = ids.stream().map(TimedIds::millis).collect(Collectors.toCollection(TreeSet::new));
    }

    Result run(List<TopicPartition> partitions) {
        long sinceMicros = TimeUnit.MILLISECONDS.toMicros(madeMillis.first() - AHEAD_MAX.toMillis());
        for (TopicPartition where : partitions) {
            questions.add(where.partition(), 0, () -> since(where, sinceMicros), offsets -> search(where, offsets));
        }
        boolean more = true;
        while (more && !missing.isEmpty()) {
            more = questions.handleNext();
        }
        return new Result(found, failures, missing.isEmpty() ? null : timedOutIn);
    }

    /** Returns the offsets of the messages and results that have arrived since this time. Thread-safe. */
    private Offsets since(TopicPartition where, long micros) {
        MessageScan scan = sources.messages(where);
        long from = scan.exactOffsetAt(micros);
        if (scan.offsetAt(micros, true) == 0) {
            LabelPage first = sources.labels(where, new ClaimCall.ReadLabels(0, from, micros));
            from = first.byOffset().isEmpty()
                    ? first.nextOffset()
                    : Collections.min(first.byOffset().keySet());
        }
        return new Offsets(from, scan.offsetAt(Long.MAX_VALUE, false));
    }

    private void search(TopicPartition where, Supplier<Offsets> answer) {
        try {
            Offsets offsets = answer.get();
            StrayIds strays = sources.strays(where.partition());
            for (Range<Long> range :
                    strays.toRead(offsets.from, offsets.to, madeMillis).asRanges()) {
                for (long at = range.lowerEndpoint(); at < range.upperEndpoint() && !missing.isEmpty(); ) {
                    if (isOver()) {
                        timedOutIn = where;
                        return;
                    }
                    at = readSome(where, strays, at, range.upperEndpoint());
                }
            }
        } catch (KeptlogException e) {
            failures.add(new Failure(where, e));
        }
    }

    /**
     * Returns the offset up to which it has read. It reads the messages first, because a result gets its label before
     * retention deletes its message.
     */
    private long readSome(TopicPartition where, StrayIds strays, long from, long to) {
        MessageScan scan = sources.messages(where);
        long end = Math.min(to, scan.visitSome(from, to, message -> {
            strays.note(message.offset(), message.idHigh(), message.timestampMicros());
            take(where, message);
        }));
        LabelPage page = sources.labels(where, new ClaimCall.ReadLabels(from, end, 0));
        page.byOffset().forEach((offset, label) -> {
            strays.note(offset, label.id().getMostSignificantBits(), label.appendMicros());
            if (missing.remove(label.id())) {
                found.put(label.id(), new Original(where, offset, label.appendMicros()));
            }
        });
        strays.markRead(from, page.nextOffset());
        return page.nextOffset();
    }

    private void take(TopicPartition where, RecordReader message) {
        long millis = TimedIds.millis(message.idHigh());
        if (millis < madeMillis.first() || millis > madeMillis.last()) {
            return;
        }
        var id = new UUID(message.idHigh(), message.idLow());
        if (missing.contains(id) && !OriginalSearch.isCopy(message, id, where.topic())) {
            missing.remove(id);
            found.put(id, new Original(where, message.offset(), message.timestampMicros()));
        }
    }

    /** Waiting for places and answers does not count, as in an {@link OriginalSearch}. */
    private boolean isOver() {
        return new Deadline(endNanos + LongComputation.waitedNanos() + questions.waitedNanos()).passed();
    }
}

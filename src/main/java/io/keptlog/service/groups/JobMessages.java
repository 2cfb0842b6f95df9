// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.groups;

import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.catalog.CatalogState;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.domain.claims.DeadLetterCopy;
import io.keptlog.domain.claims.DeadLetterHeaders;
import io.keptlog.domain.message.EventAttributes;
import io.keptlog.domain.message.RecordReader;
import io.keptlog.domain.message.Slice;
import io.keptlog.domain.message.Slice.Gap;
import io.keptlog.service.CatalogLookup;
import io.keptlog.service.OpenLogs;
import io.keptlog.storage.Catalog;
import io.keptlog.storage.PartitionLog;
import io.keptlog.storage.carry.CarryLog;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;

/**
 * Reads the messages of some jobs of a partition: from its log, or after retention from its carry log. A moved dead letter that an earlier release has not
 * carried is read from its copy.
 */
public final class JobMessages {
    private final Catalog catalog;
    private final OpenLogs openLogs;
    private final PartitionLog log;
    private final long[] offsets;
    private final Map<Long, DeadLetterCopy> copies;
    private final @Nullable Slice atHand;

    /** @param offsets ascending */
    public JobMessages(
            Catalog catalog, OpenLogs openLogs, PartitionLog log, long[] offsets, Map<Long, DeadLetterCopy> copies) {
        this(catalog, openLogs, log, offsets, copies, null);
    }

    /** @param atHand as for {@link ChosenMessages} */
    JobMessages(
            Catalog catalog,
            OpenLogs openLogs,
            PartitionLog log,
            long[] offsets,
            Map<Long, DeadLetterCopy> copies,
            @Nullable Slice atHand) {
        this.atHand = atHand;
        this.catalog = catalog;
        this.openLogs = openLogs;
        this.log = log;
        this.offsets = offsets;
        this.copies = copies;
    }

    /**
     * Returns one reader for the messages of all these, so that neighbours are read together.
     *
     * @param parts of the same partition, with ascending offsets
     */
    public static JobMessages joined(List<JobMessages> parts) {
        JobMessages first = parts.getFirst();
        Map<Long, DeadLetterCopy> copies = new HashMap<>();
        parts.forEach(part -> copies.putAll(part.copies));
        long[] offsets = parts.stream()
                .flatMapToLong(part -> Arrays.stream(part.offsets))
                .toArray();
        return new JobMessages(first.catalog, first.openLogs, first.log, offsets, copies);
    }

    public interface Visitor<X extends Exception> {
        /**
         * @param index of the job's offset, which a copy does not have
         * @param message valid during this call
         * @param attributes those of the original
         */
        void visit(int index, RecordReader message, EventAttributes attributes) throws X;

        /** Visits a message that is not a copy. Override this to save decoding its attributes. */
        default void visitOriginal(int index, RecordReader message) throws X {
            visit(index, message, message.attributes());
        }
    }

    /** Visits in the order of the offsets, and returns where messages were missing. */
    public <X extends Exception> List<Gap> forEach(Visitor<X> visitor) throws X {
        return new ChosenMessages(log, offsets, atHand)
                .forEach(
                        visitor::visitOriginal,
                        (gap, from, to) -> gap.reason() == Gap.Reason.RECOVERY || from == to
                                ? List.of(gap)
                                : new Deleted<>(gap, from, to, visitor).visit());
    }

    /** Reads them only to see where messages are missing. */
    public List<Gap> missing() {
        return forEach((index, message, attributes) -> {});
    }

    /** The jobs in one gap of the log. */
    private final class Deleted<X extends Exception> {
        private final Gap gap;
        private final int from;
        private final int to;
        private final Visitor<X> visitor;
        private final List<Gap> missing = new ArrayList<>();
        private int next;

        Deleted(Gap gap, int from, int to, Visitor<X> visitor) {
            this.gap = gap;
            this.from = from;
            this.to = to;
            this.visitor = visitor;
            this.next = from;
        }

        List<Gap> visit() throws X {
            CarryLog carry = openLogs.carryLog(catalog, log.spec());
            long end = offsets[to - 1] + 1;
            while (carry != null && next < to) {
                notCarriedBefore(carry.readSome(
                        offsets[next], end, offset -> Arrays.binarySearch(offsets, from, to, offset) >= 0, message -> {
                            notCarriedBefore(message.offset());
                            visitor.visitOriginal(next++, message);
                        }));
            }
            notCarriedBefore(end);
            return missing.size() == to - from ? List.of(gap) : missing;
        }

        private void notCarriedBefore(long offset) throws X {
            for (; next < to && offsets[next] < offset; next++) {
                if (!visitCopy(next, visitor)) {
                    missing.add(new Gap(offsets[next], offsets[next] + 1, gap.reason()));
                }
            }
        }
    }

    private <X extends Exception> boolean visitCopy(int index, Visitor<X> visitor) throws X {
        DeadLetterCopy copy = copies.get(offsets[index]);
        if (copy == null) {
            return false;
        }
        PartitionSpec place = find(catalog.state(), log.spec().ref().streamId(), copy.place());
        PartitionLog copyLog = place == null ? null : openLogs.findNow(place);
        if (copyLog == null) {
            return false;
        }
        var found = new AtomicBoolean();
        List<Gap> _ = new ChosenMessages(copyLog, new long[] {copy.offset()}).forEach((one, message) -> {
            EventAttributes attributes = message.attributes();
            if (DeadLetterHeaders.isCopyOf(attributes, log.spec(), null, offsets[index])) {
                found.set(true);
                visitor.visit(index, message, DeadLetterHeaders.removed(attributes));
            }
        });
        return found.get();
    }

    /** Null if that partition was deleted or purged. */
    static @Nullable PartitionSpec find(CatalogState state, int streamId, DeadLetterCopy.Partition place) {
        TopicEntry topic = state.findTopic(streamId, place.topicId());
        if (topic == null || place.partitionId() >= topic.partitions().size()) {
            return null;
        }
        PartitionSpec partition = CatalogLookup.partition(topic, place.partitionId());
        return partition.incarnation() == place.incarnation() ? partition : null;
    }
}

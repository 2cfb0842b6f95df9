// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.groups;

import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.catalog.CatalogState;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.domain.claims.DeadLetterCopy;
import io.keptlog.domain.claims.DeadLetterHeaders;
import io.keptlog.domain.message.EventAttributes;
import io.keptlog.domain.message.RecordReader;
import io.keptlog.domain.message.Slice.Gap;
import io.keptlog.service.CatalogLookup;
import io.keptlog.service.OpenLogs;
import io.keptlog.storage.Catalog;
import io.keptlog.storage.PartitionLog;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/** Reads the messages of some jobs of a partition. A moved dead letter whose original was deleted is read from its copy. */
public final class JobMessages {
    private final Catalog catalog;
    private final OpenLogs openLogs;
    private final PartitionLog log;
    private final long[] offsets;
    private final Map<Long, DeadLetterCopy> copies;

    /** @param offsets ascending */
    JobMessages(
            Catalog catalog, OpenLogs openLogs, PartitionLog log, long[] offsets, Map<Long, DeadLetterCopy> copies) {
        this.catalog = catalog;
        this.openLogs = openLogs;
        this.log = log;
        this.offsets = offsets;
        this.copies = copies;
    }

    public interface Visitor<X extends Exception> {
        /**
         * @param index of the job's offset, which a copy does not have
         * @param message valid during this call
         * @param attributes those of the original
         */
        void visit(int index, RecordReader message, EventAttributes attributes) throws X;
    }

    /** Visits in the order of the offsets, and returns where messages were missing. */
    public <X extends Exception> List<Gap> forEach(Visitor<X> visitor) throws X {
        if (copies.isEmpty()) {
            return new ChosenMessages(log, offsets)
                    .forEach((index, message) -> visitor.visit(index, message, message.attributes()));
        }
        long firstOriginal = log.status().firstOffset();
        var rest = IntStream.builder();
        for (int index = 0; index < offsets.length; index++) {
            if (offsets[index] >= firstOriginal || !visitCopy(index, visitor)) {
                rest.add(index);
            }
        }
        int[] indexes = rest.build().toArray();
        return new ChosenMessages(
                        log, Arrays.stream(indexes).mapToLong(i -> offsets[i]).toArray())
                .forEach((i, message) -> visitor.visit(indexes[i], message, message.attributes()));
    }

    private <X extends Exception> boolean visitCopy(int index, Visitor<X> visitor) throws X {
        DeadLetterCopy copy = copies.get(offsets[index]);
        if (copy == null) {
            return false;
        }
        PartitionSpec place = find(catalog.state(), log.spec().ref().streamId(), copy.place());
        PartitionLog copyLog = place == null ? null : openLogs.findNow(place);
        return copyLog != null
                && new ChosenMessages(copyLog, new long[] {copy.offset()})
                        .forEach((one, message) ->
                                visitor.visit(index, message, DeadLetterHeaders.removed(message.attributes())))
                        .isEmpty();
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

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.metadata;

import com.google.common.collect.Lists;
import io.keptlog.domain.PartitionRef;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.RecoveryReport.Restored.End;
import io.keptlog.domain.message.Slice.Gap;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The offset at which each partition ended when a restore brought it into this cluster. It is empty if there was no
 * restore. Immutable.
 *
 * <p>The ends are stored in values that are numbered from 0. Each value is little-endian, and begins with the u64 epoch
 * of the restore. For each partition, the u32 ids of the stream, the topic and the partition follow, and then the u64
 * incarnation and the u64 offset.
 */
public final class RestoredEnds {
    private static final String PATH = ClusterMetadata.ROOT + "/restored-ends";
    private static final int END_BYTES = 28;
    private static final int ENDS_PER_VALUE = 10_000;

    private final long epoch;
    private final List<End> ends;
    private final Map<PartitionRef, End> byPartition = new HashMap<>();

    private RestoredEnds(long epoch, List<End> ends) {
        this.epoch = epoch;
        this.ends = List.copyOf(ends);
        ends.forEach(end -> byPartition.put(end.partition(), end));
    }

    static RestoredEnds read(ClusterMetadata metadata) {
        long epoch = 0;
        var ends = new ArrayList<End>();
        for (int number = 0; ; number++) {
            ClusterMetadata.Value value = metadata.getLatest(PATH + "/" + number);
            if (value == null) {
                return new RestoredEnds(epoch, ends);
            }
            ByteBuffer in = ByteBuffer.wrap(value.bytes()).order(ByteOrder.LITTLE_ENDIAN);
            epoch = in.getLong();
            while (in.hasRemaining()) {
                ends.add(new End(new PartitionRef(in.getInt(), in.getInt(), in.getInt()), in.getLong(), in.getLong()));
            }
        }
    }

    /** Stores the ends, in place of those of an earlier attempt to restore. No broker may be running. */
    static void write(ClusterMetadata metadata, long epoch, List<End> ends) {
        metadata.children(PATH).forEach(number -> metadata.delete(PATH + "/" + number));
        var values = new HashMap<String, byte[]>();
        for (List<End> some : Lists.partition(ends, ENDS_PER_VALUE)) {
            ByteBuffer out = ByteBuffer.allocate(Long.BYTES + some.size() * END_BYTES)
                    .order(ByteOrder.LITTLE_ENDIAN)
                    .putLong(epoch);
            for (End end : some) {
                PartitionRef ref = end.partition();
                out.putInt(ref.streamId()).putInt(ref.topicId()).putInt(ref.partitionId());
                out.putLong(end.incarnation()).putLong(end.offset());
            }
            values.put(PATH + "/" + values.size(), out.array());
        }
        metadata.createAll(values);
    }

    List<End> list() {
        return ends;
    }

    /**
     * Returns the offsets that a reader from before the restore has seen but the restore has not brought back, or null
     * if there are none. See {@link io.keptlog.storage.PartitionLog#cutSince}.
     */
    public @Nullable Gap cutSince(PartitionSpec spec, long readerEpoch, long offset) {
        End end = readerEpoch < epoch ? byPartition.get(spec.ref()) : null;
        return end != null && end.incarnation() == spec.incarnation() && offset > end.offset()
                ? new Gap(end.offset(), offset, Gap.Reason.RECOVERY)
                : null;
    }
}

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.ledgers;

import io.keptlog.cluster.metadata.ClusterMetadata;
import io.keptlog.domain.PartitionSpec;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.json.JsonMapper;

/** How far the copies of each partition have been read again, in the metadata store. Thread-safe. */
public final class ScrubRecords {
    private static final String PATH = ClusterMetadata.ROOT + "/scrubs/";

    private final ClusterMetadata metadata;

    ScrubRecords(ClusterMetadata metadata) {
        this.metadata = metadata;
    }

    /**
     * Stored as JSON, so the names of the components must not change.
     *
     * @param checkedMillis when the last complete pass began; 0 before the first
     * @param pass null between passes
     */
    public record Progress(long checkedMillis, @Nullable Pass pass) {
        public static final Progress NONE = new Progress(0, null);
    }

    /**
     * A pass over a partition, which goes on at an entry of a ledger.
     *
     * @param beganMillis goes back to the last complete pass once it has missed a copy, so that it proves nothing new,
     *     whoever finishes it
     * @param lastLedger the newest when it began, so that it ends however fast the partition grows
     */
    public record Pass(long beganMillis, long ledgerId, long entryId, long lastLedger) {}

    private static String path(PartitionSpec spec) {
        return PATH + PartitionStorage.name(spec);
    }

    public Progress find(PartitionSpec spec) {
        ClusterMetadata.Value stored = metadata.get(path(spec));
        return stored == null ? Progress.NONE : JsonMapper.shared().readValue(stored.bytes(), Progress.class);
    }

    /** A former owner may overwrite newer progress with its own, which only makes the next one read more. */
    public void save(PartitionSpec spec, Progress progress) {
        byte[] bytes = JsonMapper.shared().writeValueAsBytes(progress);
        if (!metadata.create(path(spec), bytes)) {
            metadata.update(path(spec), before -> bytes);
        } else if (new PartitionRecords(metadata).find(spec) == null) {
            // The partition was deleted meanwhile.
            delete(spec);
        }
    }

    void delete(PartitionSpec spec) {
        metadata.delete(path(spec));
    }
}

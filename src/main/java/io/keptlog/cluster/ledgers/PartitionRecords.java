// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.ledgers;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.keptlog.cluster.metadata.ClusterMetadata;
import io.keptlog.domain.PartitionSpec;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.json.JsonMapper;

/** Each partition's value in the metadata store, with its epoch and its {@link HighWaterMark}. It is changed by compare-and-set. Thread-safe. */
final class PartitionRecords {
    private static final String PATH = ClusterMetadata.ROOT + "/partitions/";

    private final ClusterMetadata metadata;

    PartitionRecords(ClusterMetadata metadata) {
        this.metadata = metadata;
    }

    /**
     * Stored as {@code openings}, {@code openings,ledger} or {@code openings,ledger,mark}. Release 0.2.0 stored no mark.
     *
     * @param openings how often the partition was opened for writing
     * @param newestLedger the newest ledger that is known to have messages, or −1
     */
    record PartitionRecord(long openings, long newestLedger, HighWaterMark mark) {
        private static PartitionRecord parse(byte[] stored) {
            String[] parts = new String(stored, UTF_8).split(",", 3);
            return new PartitionRecord(
                    Long.parseLong(parts[0]),
                    parts.length > 1 ? Long.parseLong(parts[1]) : -1,
                    parts.length > 2
                            ? JsonMapper.shared().readValue(parts[2], HighWaterMark.class)
                            : HighWaterMark.NONE);
        }

        private byte[] bytes() {
            String rest = mark.equals(HighWaterMark.NONE)
                    ? (newestLedger < 0 ? "" : "," + newestLedger)
                    : "," + newestLedger + "," + JsonMapper.shared().writeValueAsString(mark);
            return (openings + rest).getBytes(UTF_8);
        }
    }

    private static String path(PartitionSpec spec) {
        return PATH + PartitionStorage.name(spec);
    }

    /** Does nothing if the record exists. */
    void create(PartitionSpec spec) {
        metadata.create(path(spec), new PartitionRecord(0, -1, HighWaterMark.NONE).bytes());
    }

    void delete(PartitionSpec spec) {
        metadata.delete(path(spec));
    }

    @Nullable
    PartitionRecord find(PartitionSpec spec) {
        ClusterMetadata.Value stored = metadata.get(path(spec));
        return stored == null ? null : PartitionRecord.parse(stored.bytes());
    }

    private PartitionRecord change(PartitionSpec spec, UnaryOperator<PartitionRecord> next) {
        return PartitionRecord.parse(metadata.update(
                path(spec), stored -> next.apply(PartitionRecord.parse(stored)).bytes()));
    }

    /** Returns the number of this opening. It is stored already, and larger than all before. */
    long countOpening(PartitionSpec spec) {
        return change(spec, r -> new PartitionRecord(r.openings + 1, r.newestLedger, r.mark)).openings;
    }

    /** A former owner may call this too, because it only knows of entries that the ack quorum has confirmed. */
    void raise(PartitionSpec spec, HighWaterMark mark) {
        change(
                spec,
                r -> new PartitionRecord(
                        r.openings, Math.max(r.newestLedger, mark.messages().ledgerId()), r.mark.max(mark)));
    }

    /** Makes every later opening get a higher epoch than this. A partition that was never opened keeps its 0, because it has no list of ledgers yet. */
    void raiseEpoch(PartitionSpec spec, long epoch) {
        change(
                spec,
                r -> new PartitionRecord(r.openings == 0 ? 0 : Math.max(r.openings, epoch), r.newestLedger, r.mark));
    }

    /** Allows the newest ledger to be missing. The mark still says which messages it had. */
    void forgetNewestLedger(PartitionSpec spec) {
        change(spec, r -> new PartitionRecord(r.openings, -1, r.mark));
    }

    /**
     * Replaces the record when a restore has written the partition's ledgers.
     *
     * @param epoch every opening gets a higher one
     */
    void restored(PartitionSpec spec, long epoch, HighWaterMark mark) {
        change(spec, r -> new PartitionRecord(epoch, mark.messages().ledgerId(), mark));
    }
}

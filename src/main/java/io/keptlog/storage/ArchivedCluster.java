// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage;

import io.keptlog.domain.ConsumerKey;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.PartitionRef;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.message.Slice.Gap;
import io.keptlog.storage.frame.FrameHeader;
import java.lang.foreign.MemorySegment;
import java.util.Collection;
import java.util.List;
import java.util.function.BiFunction;
import org.jspecify.annotations.Nullable;

/**
 * A cluster, as the archive on one of its brokers sees it. Thread-safe. A call that does not get the answer that it needs throws a {@link
 * io.keptlog.domain.KeptlogException}.
 */
public interface ArchivedCluster {
    Catalog catalog();

    RecoveryReports reports();

    /** The name of this broker. */
    String broker();

    /** Whether this broker has a share of the partitions: it neither starts nor stops. */
    boolean isServing();

    /** Whether another broker has a share. */
    boolean othersServe();

    /** The share of its disk that the fullest bookie uses, from 0 to 1; 0 when none tells. */
    double diskUsed();

    /** Asks each broker once. Leaves out the partitions for which no owner answers in time. */
    List<Tail> tails(Collection<PartitionSpec> partitions, Deadline deadline);

    /** Of the partitions that this broker owns. Never waits. */
    List<Tail> ownTails();

    /** As {@link #tails}, and also leaves out what does not fit into the answers. */
    List<OffsetChanges> offsets(Collection<OffsetsKnown> partitions, Deadline deadline);

    /**
     * Reads up to a few mebibytes of frames, beginning with the one that has the first offset or follows it.
     *
     * @param endOffset exclusive; the partition has had messages up to there
     * @return none if the first offset is deleted
     */
    List<Frame> frames(PartitionSpec partition, long fromOffset, long endOffset, Deadline deadline);

    /**
     * Takes part in the election of the archive leader. Call it about twice a second, from one thread.
     *
     * @param archiveId of this broker's archive: null without one, and empty while it has not been read
     * @param able whether this broker may become the leader. It stays the leader if it is
     */
    Election elect(@Nullable String archiveId, boolean able);

    /** Lets another broker archive. */
    void resign();

    /** Fences the broker that wrote to this archive before, unless this term is over. */
    Lineage openLineage(String archiveId, String term);

    /** Sends a request to the archive leader, which may be this one. */
    byte[] callLeader(byte[] request, Deadline deadline);

    /** @param answers gets the requests of {@link #callLeader}, each on a thread of its own */
    void serve(BiFunction<byte[], Deadline, byte[]> answers);

    /** @param whyFirst why the messages before the first offset are gone */
    record Tail(
            PartitionRef ref,
            long incarnation,
            long firstOffset,
            Gap.Reason whyFirst,
            long endOffset,
            long epoch,
            long sizeBytes) {
        /** Estimates the size of the messages from this offset on. */
        public long bytesFrom(long offset) {
            long messages = endOffset - Math.max(firstOffset, offset);
            return messages <= 0
                    ? 0
                    : Math.round((double) sizeBytes * (double) messages / (double) (endOffset - firstOffset));
        }
    }

    /** @param bytes the header as the ledger has it, the body and the padding */
    record Frame(FrameHeader header, MemorySegment bytes, boolean beginsLedger) {}

    /** @param mark of the last changes that the caller has got; 0 if it has none */
    record OffsetsKnown(PartitionRef ref, long incarnation, long mark) {}

    /**
     * @param fromStart the changes replace all that the caller has of this partition
     * @param complete whether they lead to the present state
     */
    record OffsetChanges(
            PartitionRef ref, long mark, boolean fromStart, boolean complete, List<OffsetChange> changes) {}

    /** Stores an offset, adds a record of claims, or, with neither, deletes both. */
    record OffsetChange(
            ConsumerKey consumer,
            @Nullable Long offset,
            @Nullable ClaimRecord claims) {}

    /**
     * @param chosen null if the cluster has no archive
     * @param term null unless this broker archives. It changes whenever another one may have archived in between
     */
    record Election(@Nullable Choice chosen, @Nullable String term) {}

    /**
     * The cluster's archive.
     *
     * @param archiveId empty while no broker has read it
     * @param broker the last leader. Only that one can give the cluster another archive, or none
     */
    record Choice(String archiveId, String broker) {}

    /** The cluster's proof that it owns an archive. */
    interface Lineage {
        /** Null if it has never written there. */
        @Nullable
        String read();

        void write(String content);

        /** Throws if a later leader has opened it since. */
        void requireOwn();
    }
}

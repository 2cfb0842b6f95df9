// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage;

import io.keptlog.domain.ConsumerKey;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.RecoveryReport;
import io.keptlog.domain.catalog.CatalogState;
import io.keptlog.domain.catalog.CatalogState.Tombstone;
import io.keptlog.domain.message.Slice.Gap;
import io.keptlog.storage.OffsetStore.ConsumerOffset;
import io.keptlog.storage.frame.FrameChain;
import io.keptlog.storage.frame.FrameHeader;
import java.lang.foreign.MemorySegment;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Fills an empty cluster for a restore. No broker starts between {@link #reserve} and {@link #publish}, and everything in between survives the end of
 * the process. Each change needs the {@link #lock}. Thread-safe; every wait has a deadline, and a failure is a KeptlogException.
 */
public interface ClusterWriter extends AutoCloseable {
    String metadataUri();

    /** Does nothing if this writer has the lock. Returns false if another one keeps it for longer than a process that was killed would. */
    boolean lock();

    void unlock();

    /** Whether the cluster is reserved, and not published yet. */
    boolean isReserved();

    /** Fails if a broker runs, or the cluster has more than a broker creates when it starts. Changes nothing. */
    void requireEmpty();

    /** What keeps this cluster from serving a catalog, one sentence each. Changes nothing. */
    List<String> incompatibilities(CatalogState catalog, Map<PartitionSpec, Integer> segments);

    /** What brokers may have trouble with, one sentence each. */
    List<String> warnings(CatalogState catalog);

    int frameMaxBytes();

    /** May be repeated. */
    void reserve();

    /** What the restore has saved for its next attempt. */
    byte @Nullable [] checkpoint(String name);

    void putCheckpoint(String name, byte[] checkpoint);

    /** There is one for each partition of which anything may be stored. */
    Map<Tombstone, byte[]> partitionCheckpoints();

    /** Call this before the partition is first opened. */
    void putCheckpoint(Tombstone partition, byte[] checkpoint);

    /** The cluster's proof that it owns this archive. */
    @Nullable
    String lineage(String archiveId);

    void putLineage(String archiveId, @Nullable String proof);

    /** Creates the partition, or fences whoever wrote it before. */
    Log open(PartitionSpec partition, CatalogState catalog);

    /** Deletes the partition with its checkpoint. Close its log first. */
    void delete(Tombstone partition);

    /**
     * Replaces the cluster's recovery reports.
     *
     * @param epoch readers with a lower one are told if they have seen more than the ends in the report of the restore
     */
    void report(List<RecoveryReport> reports, long epoch);

    /** Lets brokers start. */
    void publish(CatalogState catalog);

    /** After {@link #publish}. */
    void dropCheckpoints();

    /** Deletes everything of an unfinished restore, so that the cluster is empty again. */
    void abandon();

    @Override
    void close();

    /** The consumer offsets of a partition, and the claims of its groups. */
    record Positions(List<ConsumerOffset> offsets, Map<ConsumerKey, List<ClaimRecord>> claims) {}

    /** One partition. For one thread at a time; after a failure, close it. */
    interface Log extends AutoCloseable {
        /** After the last frame, also if an earlier process wrote that. The checksum is the cluster's own. */
        FrameChain end();

        /**
         * Sends a frame, and does not wait for the bookies. Call this for all frames since the last {@link #save}, also for those that are before the end
         * already. A frame that begins after the end leaves a gap.
         *
         * @param body is not used afterwards
         */
        void append(FrameHeader header, MemorySegment body);

        /** The next frame begins a segment, which retention can delete on its own. */
        void endSegment();

        /** Waits until the ack quorum has all frames. */
        void flush();

        /** Flushes, and stores the state of the idempotent producers. */
        void save();

        /** Lets the log begin at this point. It must be the beginning of a segment, or the log must be empty. */
        void deleteBefore(FrameChain first, Gap.Reason reason);

        /** @param epoch brokers write with a higher one */
        void finish(Positions positions, long epoch);

        @Override
        void close();
    }
}

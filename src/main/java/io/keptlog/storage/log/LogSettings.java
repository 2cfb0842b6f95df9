// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.log;

import io.keptlog.domain.Limits;

/**
 * Settings of the logs. The defaults fit a small server.
 *
 * @param flushAgeMillis unsynced messages are synced at this age at the latest
 * @param syncThreads threads that run fsyncs for all partitions together
 * @param slowSyncMillis an fsync that takes longer is logged as a warning
 * @param mappedSegmentsMax segments mapped into memory at the same time
 * @param recoveryThreads partitions recovered at the same time
 * @param partitionsMax no more partitions are created, because each keeps a file open
 * @param segmentMessagesMax a segment with more messages takes no further frame
 */
public record LogSettings(
        int flushAgeMillis,
        int syncThreads,
        int slowSyncMillis,
        int mappedSegmentsMax,
        int recoveryThreads,
        int partitionsMax,
        int segmentMessagesMax) {
    /** Concurrent fsyncs that writers wait for: the kernel merges the flushes of up to about this many files. */
    private static final int SYNC_THREADS = 32;
    /** Far below the 65,530 mappings that Linux allows a process by default, which leaves space for those that readers still hold. */
    private static final int MAPPED_SEGMENTS_MAX = 8_192;
    /** Partitions that are recovered at the same time; the disk is the bottleneck. */
    private static final int RECOVERY_THREADS = 8;
    /** The index counts the messages of a segment in 31 bits, and compressed messages can be so small that its size is no limit. */
    private static final int SEGMENT_MESSAGES_MAX = 1 << 30;

    public static LogSettings defaults() {
        return new LogSettings(
                Limits.FLUSH_AGE_DEFAULT_MILLIS,
                SYNC_THREADS,
                Limits.SLOW_SYNC_MILLIS,
                MAPPED_SEGMENTS_MAX,
                RECOVERY_THREADS,
                Integer.MAX_VALUE,
                SEGMENT_MESSAGES_MAX);
    }

    public LogSettings withFlushAgeMillis(int millis) {
        return new LogSettings(
                millis,
                syncThreads,
                slowSyncMillis,
                mappedSegmentsMax,
                recoveryThreads,
                partitionsMax,
                segmentMessagesMax);
    }

    public LogSettings withPartitionsMax(int max) {
        return new LogSettings(
                flushAgeMillis,
                syncThreads,
                slowSyncMillis,
                mappedSegmentsMax,
                recoveryThreads,
                max,
                segmentMessagesMax);
    }
}

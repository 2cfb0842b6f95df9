// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.log;

import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.HeapBudget;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PartitionRef;
import io.keptlog.domain.SharedBytes;
import io.keptlog.domain.StoreObserver;
import io.keptlog.storage.file.FileLayer;
import io.keptlog.storage.file.FileLayer.NoDescriptorException;
import io.keptlog.storage.file.FileLayer.NoSpaceException;
import io.keptlog.storage.frame.InflatedBlocks;
import io.keptlog.storage.sync.SyncPool;
import java.time.InstantSource;
import java.util.Map;
import java.util.concurrent.Semaphore;

/**
 * The services that all logs of a node share.
 *
 * @param clock for append times, which never decrease within a log even when the clock does
 * @param inflatedUnread memory for inflated messages that their readers have not taken yet
 */
record LogContext(
        FileLayer files,
        InstantSource clock,
        StoreObserver observer,
        SyncPool syncs,
        BackgroundTasks background,
        MappingBudget mappings,
        ColdReads coldReads,
        Semaphore longReads,
        VerifiedFrames verifiedFrames,
        InflatedBlocks inflatedBlocks,
        SharedBytes inflatedUnread,
        FrameBuffers buffers,
        WritePermits writes,
        int segmentMessagesMax)
        implements AutoCloseable {
    static LogContext of(StoreEnvironment environment, LogSettings settings) {
        return new LogContext(
                environment.files(),
                environment.clock(),
                environment.observer(),
                new SyncPool(
                        settings.syncThreads(),
                        environment.threads(),
                        settings.slowSyncMillis(),
                        environment.observer()),
                new BackgroundTasks(environment.threads()),
                new MappingBudget(settings.mappedSegmentsMax()),
                new ColdReads(environment.files(), environment.threads()),
                new Semaphore(Runtime.getRuntime().availableProcessors()),
                new VerifiedFrames(),
                new InflatedBlocks(),
                new SharedBytes(HeapBudget.ofNode().bytes(HeapBudget.Share.UNREAD_MESSAGES)),
                new FrameBuffers(),
                new WritePermits(),
                settings.segmentMessagesMax());
    }

    long nowMicros() {
        var now = clock.instant();
        return Math.addExact(Math.multiplyExact(now.getEpochSecond(), 1_000_000L), now.getNano() / 1_000);
    }

    /** Counts it if the disk is full. */
    void countShortage(NoSpaceException cause) {
        if (!(cause instanceof NoDescriptorException)) {
            observer.noSpace();
        }
    }

    /** The exception for a client whose write found no disk space or no descriptor. */
    KeptlogException shortage(PartitionRef ref, NoSpaceException cause) {
        countShortage(cause);
        if (cause instanceof NoDescriptorException noDescriptor) {
            return noDescriptor.refusal("nothing was stored in partition " + ref);
        }
        return new KeptlogException(
                ErrorCode.NO_SPACE,
                "The disk is full; nothing was stored in partition " + ref
                        + ". Writes resume as soon as there is free space.",
                null,
                1,
                Map.of(),
                cause);
    }

    @Override
    public void close() {
        syncs.close();
        background.close();
        coldReads.close();
    }
}

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.log;

import static io.keptlog.storage.frame.FrameHeader.HEADER_BYTES;

import io.keptlog.domain.Deadline;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.FreeList;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PartitionRef;
import io.keptlog.domain.StoreObserver;
import io.keptlog.domain.message.MessageBatch;
import io.keptlog.storage.file.FileLayer;
import io.keptlog.storage.frame.FrameHeader;
import io.keptlog.storage.log.LogManager.LogSettings;
import io.keptlog.storage.log.LogManager.StoreEnvironment;
import io.keptlog.storage.log.LogSegment.MappingBudget;
import io.keptlog.storage.sync.SyncPool;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.time.InstantSource;
import java.util.Map;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.Semaphore;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The services that all logs of a node share.
 *
 * @param clock for append times, which never decrease within a log even when the clock does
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
        LogReader.VerifiedFrames verifiedFrames,
        FrameBuffers buffers)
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
                new LogReader.VerifiedFrames(),
                new FrameBuffers());
    }

    long nowMicros() {
        var now = clock.instant();
        return Math.addExact(Math.multiplyExact(now.getEpochSecond(), 1_000_000L), now.getNano() / 1_000);
    }

    /** Counts a full disk, and returns the exception for the client. */
    KeptlogException diskFull(PartitionRef ref, Throwable cause) {
        observer.noSpace();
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

    /**
     * Two threads that preallocate space and write index files and the checkpoints of idle logs. All logs share them, so tasks must be short.
     * Nothing interrupts them.
     */
    static final class BackgroundTasks implements AutoCloseable {
        private static final Logger LOG = LoggerFactory.getLogger(BackgroundTasks.class);
        private static final int THREADS = 2;
        private static final long CLOSE_MILLIS = 60_000;

        private final ScheduledThreadPoolExecutor executor;

        BackgroundTasks(ThreadFactory threads) {
            executor = new ScheduledThreadPoolExecutor(THREADS, threads);
            executor.setExecuteExistingDelayedTasksAfterShutdownPolicy(false);
        }

        void execute(Runnable task) {
            schedule(task, 0);
        }

        /** Tasks handle their own failures; an exception that escapes one is a bug and is logged. */
        void schedule(Runnable task, long delayNanos) {
            Runnable logged = () -> {
                try {
                    task.run();
                } catch (RuntimeException | Error e) {
                    LOG.error("Background task failed", e);
                }
            };
            try {
                var unused = executor.schedule(logged, delayNanos, TimeUnit.NANOSECONDS);
            } catch (RejectedExecutionException e) {
                LOG.debug("Skipped a background task because the store is closed", e);
            }
        }

        /** Waits for running tasks and skips the others. */
        @Override
        public void close() {
            executor.shutdown();
            if (!Deadline.inMillis(CLOSE_MILLIS).awaitTermination(executor)) {
                LOG.warn("A background task is still running after {} ms", CLOSE_MILLIS);
            }
        }
    }

    /**
     * A pool of native memory for frames that are about to be written. Batches up to 1 MiB use pooled buffers; larger ones allocate their own.
     * Keeps at most 24 MiB. Thread-safe.
     */
    static final class FrameBuffers {
        private static final int SMALL_BYTES = 64 << 10;
        private static final int SMALL_KEPT = 128;
        private static final int LARGE_BYTES = (1 << 20) + 4096;
        private static final int LARGE_KEPT = 16;

        private final FreeList<MemorySegment> small = new FreeList<>(SMALL_KEPT);
        private final FreeList<MemorySegment> large = new FreeList<>(LARGE_KEPT);

        /**
         * Returns a frame with the batch's body and padding. The caller writes the header.
         *
         * @throws IllegalArgumentException the records do not match the batch's checksum, because they were changed after the batch was built
         */
        public FrameBuffer fill(MessageBatch batch) {
            int length = FrameHeader.frameLength(batch.bodyLength());
            FrameBuffer buffer = take(length);
            try {
                MemorySegment bytes = buffer.bytes();
                MemorySegment.copy(
                        MemorySegment.ofArray(batch.bytes()),
                        batch.bodyOffset(),
                        bytes,
                        HEADER_BYTES,
                        batch.bodyLength());
                bytes.asSlice(HEADER_BYTES + (long) batch.bodyLength()).fill((byte) 0);
                int crc = FrameHeader.bodyCrc(bytes, 0, batch.bodyLength());
                if (crc != batch.bodyCrc()) {
                    throw new IllegalArgumentException("records with checksum " + Integer.toHexString(crc)
                            + " were handed over as " + Integer.toHexString(batch.bodyCrc()));
                }
                return buffer;
            } catch (Throwable e) {
                buffer.close();
                throw e;
            }
        }

        private FrameBuffer take(int length) {
            if (length > LARGE_BYTES) {
                Arena arena = Arena.ofShared();
                return new FrameBuffer(arena.allocate(length, FrameHeader.ALIGNMENT_BYTES), arena::close);
            }
            FreeList<MemorySegment> pool = length <= SMALL_BYTES ? small : large;
            MemorySegment kept = pool.poll();
            MemorySegment whole = kept != null
                    ? kept
                    : Arena.ofAuto()
                            .allocate(length <= SMALL_BYTES ? SMALL_BYTES : LARGE_BYTES, FrameHeader.ALIGNMENT_BYTES);
            // If the pool is full, the buffer is garbage.
            return new FrameBuffer(whole.asSlice(0, length), () -> pool.offer(whole));
        }

        /**
         * The memory of one frame. Close it exactly once.
         *
         * @param bytes exactly the frame: header, body, padding
         */
        public record FrameBuffer(MemorySegment bytes, Runnable giveBack) implements AutoCloseable {
            public int length() {
                return (int) bytes.byteSize();
            }

            @Override
            public void close() {
                giveBack.run();
            }
        }
    }
}

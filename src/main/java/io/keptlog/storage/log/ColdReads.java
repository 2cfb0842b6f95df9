// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.log;

import io.keptlog.domain.Deadline;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.storage.file.FileLayer;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

/**
 * Reads pages of mapped files from the disk on threads of its own. A page fault blocks its thread and, if that is a virtual thread, its
 * carrier as well. There are as few carriers as cores, so a handful of readers of old messages would stall the whole server for seconds.
 * Therefore readers load their pages here first.
 * <p>Thread-safe. Lengths in bytes.
 */
final class ColdReads implements AutoCloseable {
    /** Concurrent reads of data that is not in memory: enough to keep a fast disk busy. */
    private static final int COLD_READ_THREADS = 16;
    /** Readers that wait for a read from the disk; more are told to retry. */
    private static final int COLD_READS_WAITING_MAX = 10_000;
    /** How long a reader waits for the disk. */
    private static final int COLD_READ_MAX_MILLIS = 30_000;
    /** Checked for presence in memory, and read, at once. A check takes about a microsecond, and larger reads are not faster. */
    private static final int COLD_READ_BYTES = 256 << 10;

    private static final long IDLE_SECONDS = 30;

    /** The smallest page of any system. */
    private static final int PAGE_BYTES = 4 << 10;

    private final FileLayer files;
    private final ThreadPoolExecutor executor;
    private final long waitMillis;

    /** @param threads creates platform threads */
    ColdReads(FileLayer files, ThreadFactory threads) {
        this(files, threads, COLD_READ_THREADS, COLD_READS_WAITING_MAX, COLD_READ_MAX_MILLIS);
    }

    ColdReads(FileLayer files, ThreadFactory threads, int threadsMax, int waitingMax, long waitMillis) {
        this.files = files;
        this.waitMillis = waitMillis;
        executor = new ThreadPoolExecutor(
                threadsMax, threadsMax, IDLE_SECONDS, TimeUnit.SECONDS, new ArrayBlockingQueue<>(waitingMax), threads);
        executor.allowCoreThreadTimeOut(true);
    }

    /**
     * Reads a range into memory. The system may evict it again at any time.
     *
     * @throws IOException the disk failed to read it
     * @throws KeptlogException TRANSIENT_NOT_ACCEPTED: too many readers wait for the disk, or it does not answer in time
     */
    void load(Mapping mapping, long from, long to) throws IOException {
        MemorySegment part = mapping.memory().asSlice(from, to - from);
        Future<?> loading;
        mapping.hold();
        try {
            loading = executor.submit(() -> {
                try {
                    // A page fault in Java code would hold up the next safepoint, and so every thread.
                    files.load(part);
                    return touch(part);
                } finally {
                    mapping.release();
                }
            });
        } catch (RejectedExecutionException e) {
            mapping.release();
            throw busy();
        }
        try {
            var _ = Deadline.inMillis(waitMillis).get(loading);
        } catch (TimeoutException e) {
            throw busy();
        } catch (ExecutionException e) {
            throw new IOException("The disk failed to read a mapped file", e.getCause());
        }
    }

    /** @return a number that depends on each page, so that the compiler keeps the reads */
    private static int touch(MemorySegment part) {
        int sum = part.get(ValueLayout.JAVA_BYTE, part.byteSize() - 1);
        for (long position = 0; position < part.byteSize(); position += PAGE_BYTES) {
            sum += part.get(ValueLayout.JAVA_BYTE, position);
        }
        return sum;
    }

    private static KeptlogException busy() {
        return KeptlogException.retryable(
                ErrorCode.TRANSIENT_NOT_ACCEPTED, "The disk is too slow to read these old messages; retry in 1 s.", 1);
    }

    /** Running reads go on and keep their memory mapped. */
    @Override
    public void close() {
        executor.shutdown();
    }

    /** @param end the reader stops before this position */
    Pages pages(Mapping mapping, long end) {
        return new Pages(mapping, end);
    }

    /** The pages that one reader goes through from front to back, loaded ahead of it. */
    final class Pages {
        private final Mapping mapping;
        private final long end;
        private long loadedTo;
        /** Grows as the reader goes on, because the check costs time for each page, and many reads are short. */
        private long checkBytes = 2 * PAGE_BYTES;

        private Pages(Mapping mapping, long end) {
            this.mapping = mapping;
            this.end = end;
        }

        /**
         * Makes sure that a range is in memory, and reads further ahead if it is not.
         *
         * @throws IOException the disk failed to read the range; errors in the part ahead of it are ignored
         */
        void require(long position, long length) throws IOException {
            if (position + length <= loadedTo || position >= end) {
                return;
            }
            long from = Math.max(position, loadedTo);
            long needed = Math.min(end, position + length);
            long checked = Math.min(end, Math.max(needed, from + checkBytes));
            checkBytes = Math.min(4 * checkBytes, COLD_READ_BYTES);
            if (mapping.isInMemory(files, from, checked)) {
                loadedTo = checked;
                return;
            }
            long to = Math.min(end, Math.max(needed, from + COLD_READ_BYTES));
            try {
                load(from, to);
                loadedTo = to;
            } catch (IOException ahead) {
                load(from, needed);
                loadedTo = needed;
            }
        }

        private void load(long from, long to) throws IOException {
            MemorySegment part = mapping.memory().asSlice(from, to - from);
            if (!files.isInMemory(part)) {
                ColdReads.this.load(mapping, from, to);
            }
        }
    }
}

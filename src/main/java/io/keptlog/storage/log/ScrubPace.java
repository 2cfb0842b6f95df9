// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.log;

import io.keptlog.domain.Deadline;
import io.keptlog.storage.log.format.FileFrameBytes;
import io.keptlog.storage.log.format.FrameBytes;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.util.concurrent.CountDownLatch;

/** Limits the rate of the scrubber, and stops it. One thread reads, any thread closes. */
final class ScrubPace implements AutoCloseable {
    private static final double NANOS_PER_SECOND = 1e9;

    private final long bytesPerSecond;
    private final CountDownLatch closed = new CountDownLatch(1);
    private long dueNanos = System.nanoTime();

    ScrubPace(long bytesPerSecond) {
        this.bytesPerSecond = bytesPerSecond;
    }

    boolean isClosed() {
        return closed.getCount() == 0;
    }

    /** Returns after this time, or when the scrubber is closed. */
    void rest(long nanos) {
        boolean _ = Deadline.inNanos(nanos).await(closed);
    }

    private void spend(long bytes) {
        long now = System.nanoTime();
        long cost = (long) (bytes * NANOS_PER_SECOND / bytesPerSecond);
        dueNanos = Math.max(now, dueNanos) + cost;
        rest(dueNanos - now);
    }

    /** The bytes up to {@code end}, read no faster than the rate. Throws an IOException after the scrubber was closed. */
    FrameBytes limit(FileFrameBytes bytes, long end) {
        long size = Math.min(end, bytes.sizeBytes());
        return new FrameBytes() {
            private long paid = bytes.bytesRead();

            @Override
            public long sizeBytes() {
                return size;
            }

            @Override
            public MemorySegment view(long position, long lengthBytes) throws IOException {
                if (isClosed()) {
                    throw new IOException("The scrubber was closed");
                }
                MemorySegment view = bytes.view(position, Math.min(lengthBytes, Math.max(0, size - position)));
                if (bytes.bytesRead() > paid) {
                    spend(bytes.bytesRead() - paid);
                    paid = bytes.bytesRead();
                }
                return view;
            }

            @Override
            public long dataFrom(long position) throws IOException {
                return bytes.dataFrom(position);
            }
        };
    }

    @Override
    public void close() {
        closed.countDown();
    }
}

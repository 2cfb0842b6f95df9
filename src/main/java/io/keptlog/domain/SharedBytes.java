// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain;

import java.util.concurrent.TimeUnit;

/**
 * Limits the memory that all partitions of a server use for one purpose. So that a slow partition does not stop the others, a partition gets at most half of
 * what the others leave free, and a quarter is reserved for partitions that have nothing. {@link ReplyMemory} applies the same rule to users.
 * Thread-safe.
 */
public final class SharedBytes {
    private static final int RESERVED_PART = 4;

    private final long maxBytes;
    private long bytes;

    public SharedBytes(long maxBytes) {
        if (maxBytes < 1) {
            throw new IllegalArgumentException("the limit must be at least 1 byte, but is " + maxBytes);
        }
        this.maxBytes = maxBytes;
    }

    /** The bytes of one partition. */
    public final class Share {
        private long own;

        /** Returns whether there was room. If nobody has anything, there is room for any size. */
        public boolean tryTake(long more) {
            synchronized (SharedBytes.this) {
                if (!isAllowed(own, bytes, more)) {
                    return false;
                }
                own += more;
                bytes += more;
                return true;
            }
        }

        /** As {@link #tryTake}, but leaves half of the memory free. For partitions that may not give it back soon, however many they are. */
        public boolean tryTakeSpare(long more) {
            synchronized (SharedBytes.this) {
                return bytes + more <= maxBytes / 2 && tryTake(more);
            }
        }

        /** As {@link #tryTake}, but only up to half of what the partition may have, so that its other users find room. */
        public boolean tryTakeHalf(long more) {
            synchronized (SharedBytes.this) {
                return own + more <= shareBeside(bytes - own) / 2 && tryTake(more);
            }
        }

        /** As {@link #tryTake}, but waits for room. Must not be called by a thread that holds bytes of the same purpose. */
        public boolean take(long more, Deadline deadline) {
            synchronized (SharedBytes.this) {
                while (!tryTake(more)) {
                    if (deadline.passed()) {
                        return false;
                    }
                    try {
                        TimeUnit.NANOSECONDS.timedWait(SharedBytes.this, Math.max(1, deadline.remainingNanos()));
                    } catch (InterruptedException e) {
                        Thread.currentThread().interrupt();
                        return false;
                    }
                }
                return true;
            }
        }

        /** Counts bytes that can no longer be refused, even beyond the limit. A negative number gives them back. */
        public void changeAnyway(long more) {
            giveBack(-more);
        }

        public void giveBack(long some) {
            synchronized (SharedBytes.this) {
                own -= some;
                bytes -= some;
                SharedBytes.this.notifyAll();
            }
        }

        public long bytes() {
            synchronized (SharedBytes.this) {
                return own;
            }
        }
    }

    private boolean isAllowed(long mine, long all, long more) {
        if (mine == 0) {
            return all == 0 || all + more <= maxBytes;
        }
        return mine + more <= shareBeside(all - mine);
    }

    private long shareBeside(long others) {
        return (maxBytes - maxBytes / RESERVED_PART - others) / 2;
    }

    public Share share() {
        return new Share();
    }

    public synchronized long bytes() {
        return bytes;
    }

    public long maxBytes() {
        return maxBytes;
    }
}

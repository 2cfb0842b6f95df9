// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.edge;

import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.Limits;
import io.keptlog.domain.message.BatchBuilder;
import io.keptlog.domain.message.BufferPool;
import java.io.Closeable;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicIntegerArray;

/**
 * Limits what users can have in progress: requests, produce requests among them, and memory for their bodies.
 *
 * <p>Each request needs memory until its reply has been read. A user can have at most half of the requests that the others leave free, and
 * always a few.
 *
 * <p>The memory is a part of the heap that all users share. A user can always have one full body, in one request or several, as long as any
 * memory is left. Beyond that, a user can have at most half of what the others leave free, and cannot use the reserve. The reserve (an eighth of
 * the budget, but at least one full body and at most half of the budget) is for users who have little. Only many users with a full body each can
 * exhaust it; then all requests get 503 with Retry-After until one of these is done.
 *
 * <p>Thread-safe. Counting requests needs no lock. Users whose ids differ by a multiple of 65,536 share a counter, which bounds its memory.
 */
public final class RequestBudget {
    /** Extra room in the array of a body or a batch. */
    private static final int ARRAY_ROOM_BYTES = BatchBuilder.HEAD_ROOM_BYTES + BatchBuilder.TAIL_ROOM_BYTES;

    private static final int COUNTERS = 1 << 16;
    private static final int RETRY_SECONDS = 1;
    private static final int RESERVE_PART = 8;
    /** Each user can have this part of all requests, however many the others have. */
    private static final int FEW_REQUESTS_PART = 64;

    private final long totalBytes;
    private final long fullBodyBytes;
    private final long reserveBytes;
    private final int allRequests;
    private final int fewRequests;
    private final int writesPerUser;
    private final AtomicIntegerArray requests = new AtomicIntegerArray(COUNTERS);
    private final AtomicInteger requestsOfAll = new AtomicInteger();
    private final Map<Integer, Held> byUser = new HashMap<>();
    private long heldBytes;

    /**
     * @param totalBytes the whole budget
     * @param fullBodyBytes memory that the largest request body needs
     * @param allRequests requests that all users together may have in progress
     * @param writesPerUser produce requests that one user may have in progress
     */
    RequestBudget(long totalBytes, long fullBodyBytes, int allRequests, int writesPerUser) {
        this.totalBytes = totalBytes;
        this.fullBodyBytes = fullBodyBytes;
        this.reserveBytes = Math.min(totalBytes / 2, Math.max(fullBodyBytes, totalBytes / RESERVE_PART));
        this.allRequests = allRequests;
        this.fewRequests = Math.max(1, allRequests / FEW_REQUESTS_PART);
        this.writesPerUser = writesPerUser;
    }

    /** The most that one request can get while nobody else has any. */
    long largestShare() {
        return Math.min(totalBytes, Math.max(fullBodyBytes, totalBytes / 2));
    }

    /** Memory that a body needs: an array for the body and one for the batch that it becomes. */
    public static long heldBy(long bodyBytes) {
        return 2 * BufferPool.lengthFor(bodyBytes + ARRAY_ROOM_BYTES);
    }

    /** Memory that an ndjson body needs while its lines are short: a read buffer and one batch. */
    static long heldByLines(long declaredBytes) {
        long batch = BufferPool.lengthFor(Limits.NDJSON_BATCH_BYTES + ARRAY_ROOM_BYTES);
        // A short body is read into a small array, which may have to grow.
        long held = declaredBytes < 0 ? batch : Math.min(heldBy(Math.min(declaredBytes, batch)), batch);
        return Limits.NDJSON_READ_BYTES + held;
    }

    /**
     * Counts a request until {@link #leave}, which must always follow, whatever this returns.
     *
     * @return whether the user is within the limit
     */
    boolean enter(int userId) {
        int own = requests.incrementAndGet(userId & (COUNTERS - 1));
        int others = requestsOfAll.incrementAndGet() - own;
        return own <= fewRequests || own <= (allRequests - others) / 2;
    }

    void leave(int userId) {
        requests.decrementAndGet(userId & (COUNTERS - 1));
        requestsOfAll.decrementAndGet();
    }

    KeptlogException tooManyRequests() {
        return KeptlogException.retryable(
                ErrorCode.TOO_MANY_REQUESTS,
                "This user has too many requests in progress; retry in 1 s.",
                RETRY_SECONDS);
    }

    /**
     * Runs a wait without counting the request in the meantime, and without its buffers; waiting polls have their own limit.
     *
     * @throws KeptlogException TOO_MANY_REQUESTS after the wait, when the user now has too many other requests in progress
     */
    public void whileWaiting(int userId, Runnable wait) {
        boolean allowed;
        leave(userId);
        try {
            HttpProtocol.whileWaiting(wait);
        } finally {
            allowed = enter(userId);
        }
        if (!allowed) {
            throw tooManyRequests();
        }
    }

    /** What one user has taken. */
    private record Held(long bytes, int writes) {
        private static final Held NOTHING = new Held(0, 0);
    }

    /** What one request has taken until it is closed. Must be closed exactly once. Used by one thread. */
    final class Share implements Closeable {
        private final int userId;
        private final int writes;
        private long bytes;

        private Share(int userId, long bytes, int writes) {
            this.userId = userId;
            this.bytes = bytes;
            this.writes = writes;
        }

        /**
         * Grows the share to this size, if it is smaller.
         *
         * @throws KeptlogException SERVER_BUSY: the share is unchanged
         */
        void growTo(long wantedBytes) {
            long more = wantedBytes - bytes;
            if (more > 0) {
                reserve(userId, more, 0);
                bytes = wantedBytes;
            }
        }

        @Override
        public void close() {
            add(userId, -bytes, -writes);
        }
    }

    /**
     * @param bytes at least 1
     * @param write whether this is a produce request
     * @throws KeptlogException SERVER_BUSY, TOO_MANY_IN_FLIGHT_WRITES: nothing was taken
     */
    synchronized Share take(int userId, long bytes, boolean write) {
        Held held = byUser.getOrDefault(userId, Held.NOTHING);
        if (write && held.writes() >= writesPerUser) {
            throw KeptlogException.retryable(
                    ErrorCode.TOO_MANY_IN_FLIGHT_WRITES,
                    "This user has too many produce requests in progress; retry in 1 s.",
                    RETRY_SECONDS);
        }
        int writes = write ? 1 : 0;
        reserve(userId, bytes, writes);
        return new Share(userId, bytes, writes);
    }

    private synchronized void reserve(int userId, long bytes, int writes) {
        if (!hasRoom(byUser.getOrDefault(userId, Held.NOTHING).bytes(), bytes)) {
            throw KeptlogException.retryable(
                    ErrorCode.SERVER_BUSY,
                    "The server has no memory left for this request body; retry in " + RETRY_SECONDS + " s.",
                    RETRY_SECONDS);
        }
        add(userId, bytes, writes);
    }

    private boolean hasRoom(long heldByUser, long bytes) {
        long free = totalBytes - heldBytes;
        if (heldByUser == 0 || heldByUser + bytes <= fullBodyBytes) {
            return bytes <= free;
        }
        return heldByUser + bytes <= (free + heldByUser) / 2 && bytes <= free - reserveBytes;
    }

    private synchronized void add(int userId, long bytes, int writes) {
        heldBytes += bytes;
        byUser.compute(userId, (id, old) -> {
            Held held = old == null ? Held.NOTHING : old;
            long now = held.bytes() + bytes;
            return now == 0 ? null : new Held(now, held.writes() + writes);
        });
    }

    /** Users who have taken something. */
    synchronized int users() {
        return byUser.size();
    }
}

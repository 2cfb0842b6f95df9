// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.edge;

import static io.keptlog.access.Caller.NO_INBOX;

import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.Limits;
import io.keptlog.domain.ReplyMemory;
import io.keptlog.domain.catalog.CallerCheck;
import io.keptlog.domain.message.BatchBuilder;
import io.keptlog.domain.message.BufferPool;
import jakarta.servlet.http.HttpServletRequest;
import java.io.Closeable;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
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
 * <p>All inboxes of a user count as one more user, so that creating inboxes gains nothing. Within that share the same rule applies again: an
 * inbox can have half of what the others leave free, so a sender that floods one leaves room for the rest.
 *
 * <p>Replies borrow up to half of the memory, but never the reserve. {@link ReplyMemory} divides that among the users. It
 * does not count towards a user's bodies, so a user who reads slowly can still send.
 *
 * <p>Thread-safe. Counting requests needs no lock. Users whose ids differ by a multiple of 65,536 share a counter, which bounds its memory.
 */
public final class RequestBudget {
    /** Extra room in the array of a body or a batch. */
    private static final int ARRAY_ROOM_BYTES = BatchBuilder.HEAD_ROOM_BYTES + BatchBuilder.TAIL_ROOM_BYTES;

    private static final int COUNTERS = 1 << 16;
    private static final int RETRY_SECONDS = 1;
    private static final int RESERVE_PART = 8;
    private static final int REPLIES_PART = 2;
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
    private final Map<Integer, Integer> requestsByInbox = new ConcurrentHashMap<>();
    private final Map<Integer, Held> byInbox = new HashMap<>();
    private final ReplyMemory.Pool replies;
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
        this.replies = new ReplyMemory.Pool(Math.ceilDiv(totalBytes, REPLIES_PART), this::lend);
    }

    public ReplyMemory.Pool replies() {
        return replies;
    }

    private synchronized boolean lend(long bytes, boolean mayRefuse) {
        if (mayRefuse && bytes > totalBytes - heldBytes - reserveBytes) {
            return false;
        }
        heldBytes += bytes;
        return true;
    }

    /** The most that one request can get while nobody else has any. */
    long largestShare() {
        return Math.min(totalBytes, Math.max(fullBodyBytes, totalBytes / 2));
    }

    /** Memory that a body needs: an array for the body and one for the batch that it becomes. */
    public static long heldBy(long bodyBytes) {
        return 2 * BufferPool.lengthFor(bodyBytes + ARRAY_ROOM_BYTES);
    }

    static void allowEarlyRelease(HttpServletRequest request, Share share) {
        request.setAttribute(Share.class.getName(), share);
    }

    /** Gives back the memory of a {@link FastRoute.Body#JOB_VALUES} body that is no longer needed, so that the request does not keep it while it waits. */
    public static void releaseBody(HttpServletRequest request) {
        if (request.getAttribute(Share.class.getName()) instanceof Share share) {
            share.resize(0);
        }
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
        return enter(userId, NO_INBOX);
    }

    /** @param inbox one of those that have the share {@code userId} */
    boolean enter(int userId, int inbox) {
        int own = requests.incrementAndGet(userId & (COUNTERS - 1));
        int others = requestsOfAll.incrementAndGet() - own;
        int limit = Math.max(fewRequests, (allRequests - others) / 2);
        boolean inboxHasRoom =
                inbox == NO_INBOX || isFairPart(requestsByInbox.merge(inbox, 1, Integer::sum), own, limit);
        return inboxHasRoom && own <= limit;
    }

    /** Whether an inbox has at most half of what the others in its share leave free. */
    private static boolean isFairPart(long ofInbox, long ofShare, long limitOfShare) {
        return ofInbox <= Math.ceilDiv(limitOfShare - (ofShare - ofInbox), 2);
    }

    void leave(int userId) {
        leave(userId, NO_INBOX);
    }

    void leave(int userId, int inbox) {
        if (inbox != NO_INBOX) {
            requestsByInbox.computeIfPresent(inbox, (id, count) -> count == 1 ? null : count - 1);
        }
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
     * Afterwards it checks the request's caller again.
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
        CallerCheck.current().now();
    }

    /** What one user or inbox has taken. */
    private record Held(long bytes, int writes) {
        private static final Held NOTHING = new Held(0, 0);
    }

    /** What one request has taken until it is closed. Must be closed exactly once. Used by one thread. */
    final class Share implements Closeable {
        private final int userId;
        private final int inbox;
        private final int writes;
        private long bytes;

        private Share(int userId, int inbox, long bytes, int writes) {
            this.userId = userId;
            this.inbox = inbox;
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
                reserve(userId, inbox, bytes, more, 0);
                bytes = wantedBytes;
            }
        }

        /** Counts bytes that can no longer be refused. Beyond the limit, the user's next requests are refused instead. */
        void charge(long more) {
            add(userId, inbox, more, 0);
            bytes += more;
        }

        /** Like {@link #charge}, it never refuses. */
        void resize(long newBytes) {
            charge(newBytes - bytes);
        }

        @Override
        public void close() {
            add(userId, inbox, -bytes, -writes);
        }
    }

    /**
     * @param bytes at least 1
     * @param write whether this is a produce request
     * @throws KeptlogException SERVER_BUSY, TOO_MANY_IN_FLIGHT_WRITES: nothing was taken
     */
    Share take(int userId, long bytes, boolean write) {
        return take(userId, NO_INBOX, bytes, write);
    }

    synchronized Share take(int userId, int inbox, long bytes, boolean write) {
        int ofUser = byUser.getOrDefault(userId, Held.NOTHING).writes() + 1;
        int ofInbox = byInbox.getOrDefault(inbox, Held.NOTHING).writes() + 1;
        if (write && (ofUser > writesPerUser || !isFairPart(ofInbox, ofUser, writesPerUser))) {
            throw KeptlogException.retryable(
                    ErrorCode.TOO_MANY_IN_FLIGHT_WRITES,
                    "This user has too many produce requests in progress; retry in 1 s.",
                    RETRY_SECONDS);
        }
        int writes = write ? 1 : 0;
        reserve(userId, inbox, 0, bytes, writes);
        return new Share(userId, inbox, bytes, writes);
    }

    private synchronized void reserve(int userId, int inbox, long heldByRequest, long bytes, int writes) {
        long heldByUser = byUser.getOrDefault(userId, Held.NOTHING).bytes();
        long heldByInbox = byInbox.getOrDefault(inbox, Held.NOTHING).bytes();
        // The only request of an inbox can be as large as that of a user.
        boolean inboxHasRoom = heldByInbox <= heldByRequest
                || heldByInbox + bytes <= fullBodyBytes
                || isFairPart(heldByInbox + bytes, heldByUser + bytes, (totalBytes - heldBytes + heldByUser) / 2);
        if (!inboxHasRoom || !hasRoom(heldByUser, bytes)) {
            throw KeptlogException.retryable(
                    ErrorCode.SERVER_BUSY,
                    "The server has no memory left for this request body; retry in " + RETRY_SECONDS + " s.",
                    RETRY_SECONDS);
        }
        add(userId, inbox, bytes, writes);
    }

    private boolean hasRoom(long heldByUser, long bytes) {
        long free = totalBytes - heldBytes;
        if (heldByUser == 0 || heldByUser + bytes <= fullBodyBytes) {
            return bytes <= free;
        }
        return heldByUser + bytes <= (free + heldByUser) / 2 && bytes <= free - reserveBytes;
    }

    private synchronized void add(int userId, int inbox, long bytes, int writes) {
        heldBytes += bytes;
        add(byUser, userId, bytes, writes);
        if (inbox != NO_INBOX) {
            add(byInbox, inbox, bytes, writes);
        }
    }

    private static void add(Map<Integer, Held> all, int holder, long bytes, int writes) {
        all.compute(holder, (id, old) -> {
            Held held = old == null ? Held.NOTHING : old;
            long now = held.bytes() + bytes;
            return now == 0 ? null : new Held(now, held.writes() + writes);
        });
    }

    synchronized long heldBytes() {
        return heldBytes;
    }

    /** Users who have taken something. */
    synchronized int users() {
        return byUser.size();
    }
}

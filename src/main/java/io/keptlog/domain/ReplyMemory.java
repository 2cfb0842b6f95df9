// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain;

import com.google.common.collect.MapMaker;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The memory that one request holds for its reply until the client has read it. It comes from the user's part of a
 * {@link Pool}, so a slow reader leaves most of that to other users.
 *
 * <p>A reply that can end early asks with {@link #growTowards} before it is built. Every long reply calls {@link #hold}
 * before its first byte is written. A reply that is read from a log while it is written needs neither. For one thread.
 */
public final class ReplyMemory implements AutoCloseable {
    public static final ScopedValue<ReplyMemory> CURRENT = ScopedValue.newInstance();

    /** This much is part of the price of a request, so a short reply is never refused. */
    public static final int FREE_BYTES = 16 << 10;

    private final Pool pool;
    private final int userId;
    private SharedBytes.@Nullable Share share;
    private long takenBytes;

    /** The share of the heap from which a {@link Pool} borrows. Thread-safe. */
    public interface Lender {
        /**
         * Returns whether the bytes were lent.
         *
         * @param bytes negative to give them back
         */
        boolean lend(long bytes, boolean mayRefuse);
    }

    /** The memory for the replies of all users. Thread-safe. */
    public static final class Pool {
        private final SharedBytes all;
        private final Lender lender;
        private final Map<Integer, SharedBytes.Share> byUser =
                new MapMaker().weakValues().makeMap();

        public Pool(long maxBytes, Lender lender) {
            this.lender = lender;
            all = new SharedBytes(maxBytes);
        }

        public ReplyMemory forRequestOf(int userId) {
            return new ReplyMemory(this, userId);
        }

        public long heldBytes() {
            return all.bytes();
        }
    }

    private ReplyMemory(Pool pool, int userId) {
        this.pool = pool;
        this.userId = userId;
    }

    /** Returns the memory of the current request. A thread that serves no user gets one without a limit. */
    public static ReplyMemory current() {
        return CURRENT.isBound() ? CURRENT.get() : new Pool(Long.MAX_VALUE, (bytes, mayRefuse) -> true).forRequestOf(0);
    }

    private SharedBytes.Share share() {
        if (share == null) {
            share = pool.byUser.computeIfAbsent(userId, id -> pool.all.share());
        }
        return share;
    }

    /**
     * Takes as much of this size as the user can spare, which leaves half of the user's part to the replies that cannot
     * end early.
     *
     * @return the size that the reply may have now, which is at least {@link #FREE_BYTES}
     */
    public long growTowards(long wantedBytes) {
        for (long more = wantedBytes - FREE_BYTES - takenBytes; more >= FREE_BYTES; more /= 2) {
            if (share().tryTakeHalf(more) && borrow(more)) {
                break;
            }
        }
        return FREE_BYTES + takenBytes;
    }

    /**
     * Sets the size of the reply, and gives back what it does not need.
     *
     * @throws KeptlogException SERVER_BUSY if there is no room for it
     */
    public void hold(long bytes) {
        long more = missingFor(bytes);
        if (more > 0) {
            if (!(share().tryTake(more) && borrow(more))) {
                throw KeptlogException.retryable(
                        ErrorCode.SERVER_BUSY, "The server has no memory for this reply now; retry in 1 s.", 1);
            }
        } else {
            holdAnyway(bytes);
        }
    }

    /** Works like {@link #hold}, but never refuses. Use it for the reply to a change that has been made. */
    public void holdAnyway(long bytes) {
        long more = missingFor(bytes);
        if (more != 0) {
            share().changeAnyway(more);
            boolean _ = pool.lender.lend(more, false);
            takenBytes += more;
        }
    }

    /** Borrows bytes that the user's share has just granted, or else returns them to that share. */
    private boolean borrow(long bytes) {
        if (!pool.lender.lend(bytes, true)) {
            share().giveBack(bytes);
            return false;
        }
        takenBytes += bytes;
        return true;
    }

    /** A huge reply counts as half of the pool. It can then be served at all, and it leaves room for other users. */
    private long missingFor(long bytes) {
        return Math.clamp(bytes - FREE_BYTES, 0, pool.all.maxBytes() / 2) - takenBytes;
    }

    @Override
    public void close() {
        holdAnyway(0);
    }
}

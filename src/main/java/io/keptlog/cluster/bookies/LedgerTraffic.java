// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.bookies;

import io.netty.buffer.ByteBuf;
import io.netty.util.ReferenceCounted;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.apache.bookkeeper.client.BKException;
import org.apache.bookkeeper.client.KeptlogBookKeeper;
import org.apache.bookkeeper.client.api.WriteFlag;
import org.apache.bookkeeper.common.util.OrderedExecutor;
import org.apache.bookkeeper.net.BookieId;
import org.apache.bookkeeper.proto.BookkeeperInternalCallbacks.ReadEntryCallback;
import org.apache.bookkeeper.proto.BookkeeperInternalCallbacks.WriteCallback;
import org.apache.bookkeeper.util.ByteBufList;
import org.jspecify.annotations.Nullable;

/**
 * The adds and reads of ledger handles, on their way to single bookies. Audits and repairs do not pass through here. Thread-safe.
 *
 * <p>A handle silently reads another copy when one is bad, so only this class can tell the audit.
 *
 * <p>On nodes, it also fails requests at once instead of sending them. For a bookie that is away, the library would log a stack
 * trace each time. For a read-only one, it would end the ledger although the others are enough. And the entries for a frozen one
 * would take the memory that the others need. The audit fills the holes that this leaves.
 */
public final class LedgerTraffic extends ForwardingBookieClient {
    private static final long BUSY_NANOS = TimeUnit.SECONDS.toNanos(1);
    private static final int NOT_SENT = BKException.Code.BookieHandleNotAvailableException;
    /** A smaller entry counts as this much, because of the objects that wait with it. */
    private static final int ENTRY_MIN_BYTES = 512;

    /** Is called on one of the client's threads, and must not wait. */
    public interface BadCopyListener {
        void met(long ledgerId, long entryId);
    }

    private final OrderedExecutor workers;
    private final AwayMembers away;
    private final BadCopyListener badCopies;
    /** Of the entries that can do without one of their bookies. */
    private final Map<BookieId, AtomicLong> unansweredBytes = new ConcurrentHashMap<>();

    /** The bookies of nodes whose last add has timed out. */
    private final Set<BookieId> timedOut = ConcurrentHashMap.newKeySet();

    private volatile long lastRequestNanos = System.nanoTime() - BUSY_NANOS;

    public LedgerTraffic(KeptlogBookKeeper client, AwayMembers away, BadCopyListener badCopies) {
        super(client.connections());
        this.workers = client.getMainWorkerPool();
        this.away = away;
        this.badCopies = badCopies;
    }

    /** Whether this broker has written or read for clients in the last second. */
    public boolean isBusy() {
        return System.nanoTime() - lastRequestNanos < BUSY_NANOS;
    }

    @Override
    public void addEntry(
            BookieId bookie,
            long ledgerId,
            byte[] key,
            long entryId,
            ReferenceCounted bytes,
            WriteCallback callback,
            Object context,
            int flags,
            boolean allowFastFail,
            EnumSet<WriteFlag> writeFlags,
            @Nullable Executor executor) {
        lastRequestNanos = System.nanoTime();
        boolean ofNodes = away.areAllowed();
        List<BookieId> writeSet = ofNodes ? KeptlogBookKeeper.writeSetWithSpareCopy(callback) : List.of();
        if (away.isAway(bookie)
                || isBlocked(bookie, ledgerId)
                || (!writeSet.isEmpty() && isLeftOut(bookie, writeSet))) {
            answer(ledgerId, executor, () -> callback.writeComplete(NOT_SENT, ledgerId, entryId, bookie, context));
            return;
        }
        WriteCallback answered = writeSet.isEmpty() ? callback : counted(bookie, bytes, callback);
        delegate.addEntry(
                bookie,
                ledgerId,
                key,
                entryId,
                bytes,
                ofNodes ? notingTimeOuts(bookie, answered) : answered,
                context,
                flags,
                allowFastFail,
                writeFlags,
                executor);
    }

    /**
     * An add that has timed out keeps its direct memory until the connection has sent it. Further adds would only queue
     * behind it, without any limit.
     */
    private boolean isBlocked(BookieId bookie, long ledgerId) {
        return timedOut.contains(bookie) && !delegate.isWritable(bookie, ledgerId);
    }

    private WriteCallback notingTimeOuts(BookieId bookie, WriteCallback callback) {
        return (code, ledgerId, entryId, from, context) -> {
            if (code == BKException.Code.TimeoutException) {
                timedOut.add(bookie);
            } else if (code == BKException.Code.OK) {
                timedOut.remove(bookie);
            }
            callback.writeComplete(code, ledgerId, entryId, from, context);
        };
    }

    /** A writable bookie is left out only while it alone is behind, so that the entry still reaches all others. */
    private boolean isLeftOut(BookieId bookie, List<BookieId> writeSet) {
        Set<BookieId> writable = away.writable();
        if (!writable.contains(bookie)) {
            return true;
        }
        long allowed = unanswered(bookie).get() - away.lagMaxBytes();
        return allowed > 0
                && writeSet.stream()
                        .allMatch(other -> other.equals(bookie)
                                || (writable.contains(other)
                                        && unanswered(other).get() < allowed));
    }

    private AtomicLong unanswered(BookieId bookie) {
        return unansweredBytes.computeIfAbsent(bookie, b -> new AtomicLong());
    }

    private WriteCallback counted(BookieId bookie, ReferenceCounted entry, WriteCallback callback) {
        int bytes = Math.max(
                ENTRY_MIN_BYTES,
                entry instanceof ByteBufList parts ? parts.readableBytes() : ((ByteBuf) entry).readableBytes());
        AtomicLong unanswered = unanswered(bookie);
        unanswered.addAndGet(bytes);
        return (code, ledgerId, entryId, from, context) -> {
            unanswered.addAndGet(-bytes);
            // The answer can come before the watch has told that the bookie is read-only.
            boolean readOnly = code == BKException.Code.WriteOnReadOnlyBookieException;
            callback.writeComplete(readOnly ? NOT_SENT : code, ledgerId, entryId, from, context);
        };
    }

    /** On the ledger's thread, and never within the call, as the library does it. */
    private void answer(long ledgerId, @Nullable Executor executor, Runnable callback) {
        try {
            (executor == null ? workers.chooseThread(ledgerId) : executor).execute(callback);
        } catch (RejectedExecutionException closing) {
            callback.run();
        }
    }

    @Override
    public void readEntry(
            BookieId bookie,
            long ledgerId,
            long entryId,
            ReadEntryCallback callback,
            Object context,
            int flags,
            byte[] key,
            boolean allowFastFail,
            @Nullable Executor executor) {
        lastRequestNanos = System.nanoTime();
        if (away.isAway(bookie)) {
            answer(ledgerId, executor, () -> callback.readEntryComplete(NOT_SENT, ledgerId, entryId, null, context));
            return;
        }
        ReadEntryCallback checking = (code, ledger, entry, bytes, passed) -> {
            boolean bad = code == BKException.Code.OK
                    ? !EntryChecksum.matches(bytes)
                    : code == BKException.Code.ReadException;
            // A request for a ledger's last entry does not say which one that is.
            long met = bad && entryId < 0 && code == BKException.Code.OK ? EntryChecksum.entryId(bytes) : entryId;
            if (bad && met >= 0) {
                badCopies.met(ledgerId, met);
            }
            callback.readEntryComplete(code, ledger, entry, bytes, passed);
        };
        delegate.readEntry(bookie, ledgerId, entryId, checking, context, flags, key, allowFastFail, executor);
    }
}

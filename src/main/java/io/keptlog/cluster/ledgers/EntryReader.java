// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.ledgers;

import com.github.benmanes.caffeine.cache.Cache;
import com.github.benmanes.caffeine.cache.Caffeine;
import io.keptlog.cluster.ledgers.StoredFrame.EntryPosition;
import io.keptlog.cluster.support.ClusterErrors;
import io.keptlog.domain.ClusterView.PartitionReplication.LedgerReplication;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.QuorumPolicy;
import io.keptlog.domain.SharedBytes;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeoutException;
import org.apache.bookkeeper.client.BKException;
import org.apache.bookkeeper.client.api.LedgerEntries;
import org.apache.bookkeeper.client.api.LedgerEntry;
import org.apache.bookkeeper.client.api.ReadHandle;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Reads a partition's entries from the bookies and checks them. Fences nobody. The caller must know which entries are confirmed, because the handles of an
 * open ledger do not. Thread-safe.
 */
final class EntryReader implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(EntryReader.class);
    private static final int SMALL_FRAME_BYTES = 64 << 10;
    /** So many entries are read without knowing their size. */
    private static final int FEW_ENTRIES = 4;

    private static final int READ_BYTES = 4 << 20;

    private final LedgerClient client;
    private final PartitionSpec spec;
    private final SharedBytes.Share memory;
    /** The largest frame that was read so far. */
    private volatile int largestFrame = SMALL_FRAME_BYTES;

    /** Small frames that were read ahead, until they are asked for. */
    private final Map<EntryPosition, StoredFrame> readAhead = new ConcurrentHashMap<>();

    private volatile boolean closed;

    private final Cache<Long, CompletableFuture<ReadHandle>> handles = Caffeine.newBuilder()
            .maximumSize(8)
            .expireAfterAccess(Duration.ofMinutes(1))
            .executor(Runnable::run)
            .<Long, CompletableFuture<ReadHandle>>removalListener(
                    (ledgerId, handle, why) -> close(Objects.requireNonNull(handle)))
            .build();

    EntryReader(LedgerClient client, PartitionSpec spec, SharedBytes.Share memory) {
        this.client = client;
        this.spec = spec;
        this.memory = memory;
    }

    /** Reads that still use the handle complete all the same. */
    private static void close(CompletableFuture<ReadHandle> handle) {
        var ignored = handle.thenCompose(ReadHandle::closeAsync);
    }

    /**
     * An entry as it was read.
     *
     * @param ledgerBytes length of the ledger up to the end of this entry
     */
    private record Measured(StoredFrame frame, long ledgerBytes) {}

    /** Reads a confirmed entry before it is needed. A failure is left to the read that needs it. */
    void readAhead(EntryPosition position, Deadline deadline) {
        try {
            StoredFrame frame = one(position.ledgerId(), position.entryId(), deadline);
            if (frame.lengthBytes() <= SMALL_FRAME_BYTES) {
                readAhead.put(position, frame);
            }
        } catch (KeptlogException e) {
            LOG.debug("{} was not read ahead: {}", position, e.reason());
        } finally {
            if (closed) {
                close();
            }
        }
    }

    /**
     * Makes the next read look up the ledger's bookies again, and returns the policy that the ledger was created with.
     *
     * @param count its confirmed entries. If it was closed before them, its metadata may name the wrong bookies, and is corrected first
     */
    QuorumPolicy reopen(long ledgerId, long count, Deadline deadline) {
        LedgerRecovery.extendIfShort(client, ledgerId, count, deadline);
        handles.invalidate(ledgerId);
        return client.policy(ledgerId, deadline);
    }

    /** The entries around this one that an operator has given up; empty if this one is not among them. */
    Optional<AcceptedLosses.Run> acceptedLoss(long ledgerId, long entryId) {
        return client.acceptedLosses().of(spec).stream()
                .filter(run -> run.includes(ledgerId, entryId))
                .findFirst();
    }

    static boolean isDamage(KeptlogException failure) {
        return failure.code() == ErrorCode.PARTITION_DAMAGED;
    }

    /** Whether an entry is damaged, or has only bad copies while a bookie is away. Other entries may well be readable. */
    static boolean hasNoGoodCopyNow(KeptlogException failure) {
        return isDamage(failure) || failure.getCause() instanceof OnlyBadCopiesAnswer;
    }

    private static final class OnlyBadCopiesAnswer extends Exception {
        private static final long serialVersionUID = 1;
    }

    StoredFrame one(long ledgerId, long entryId, Deadline deadline) {
        StoredFrame early = readAhead.remove(new EntryPosition(ledgerId, entryId));
        if (early != null) {
            return early;
        }
        return read(ledgerId, entryId, entryId, largestFrame, deadline)
                .getFirst()
                .frame();
    }

    /**
     * Reads consecutive entries, or only the first one if all of them would take too much memory. It avoids the batch reads of
     * BookKeeper 4.18, whose client leaks the direct memory of each reply that is late, repeated or corrupt.
     *
     * @param last inclusive
     * @throws KeptlogException see {@link #read}
     */
    List<StoredFrame> range(long ledgerId, long first, long last, Deadline deadline) {
        if (last - first < FEW_ENTRIES) {
            return frames(read(ledgerId, first, last, (last - first + 1) * largestFrame, deadline));
        }
        Measured begin = read(ledgerId, first, first, largestFrame, deadline).getFirst();
        Measured end = read(ledgerId, last, last, largestFrame, deadline).getFirst();
        long between = end.ledgerBytes() - end.frame().lengthBytes() - begin.ledgerBytes();
        if (between > READ_BYTES) {
            return List.of(begin.frame());
        }
        var all = new ArrayList<StoredFrame>();
        all.add(begin.frame());
        all.addAll(frames(read(ledgerId, first + 1, last - 1, between, deadline)));
        all.add(end.frame());
        return all;
    }

    private static List<StoredFrame> frames(List<Measured> entries) {
        return entries.stream().map(Measured::frame).toList();
    }

    /**
     * @param last inclusive
     * @param bytes the expected size
     * @throws KeptlogException PARTITION_DAMAGED, QUORUM_UNAVAILABLE (no bookie that has an entry answers), PARTITION_READ_TIMEOUT,
     *     SERVER_BUSY
     */
    private List<Measured> read(long ledgerId, long first, long last, long bytes, Deadline deadline) {
        if (!memory.take(bytes, deadline)) {
            throw ReadMemory.noMemory();
        }
        try {
            ReadHandle handle = deadline.get(handles.get(ledgerId, client::openLedger));
            var frames = new ArrayList<Measured>();
            try (LedgerEntries entries = await(handle.readUnconfirmedAsync(first, last), deadline)) {
                for (LedgerEntry entry : entries) {
                    var position = new EntryPosition(ledgerId, entry.getEntryId());
                    frames.add(parse(entry.getEntryBytes(), position, entry.getLength()));
                }
            }
            return frames;
        } catch (TimeoutException e) {
            handles.invalidate(ledgerId);
            throw new KeptlogException(
                    ErrorCode.PARTITION_READ_TIMEOUT,
                    "Entries " + first + " to " + last + " of ledger " + ledgerId + " did not arrive in time.");
        } catch (ExecutionException e) {
            String what = "Entries " + first + " to " + last + " of ledger " + ledgerId;
            if (!LedgerClient.isAbsentFromBookies(e.getCause())) {
                handles.invalidate(ledgerId);
                // All bookies had denied an entry when it was given up, so none of them is waited for again.
                if (client.acceptedLosses().of(spec).stream().anyMatch(run -> run.overlaps(ledgerId, first, last))) {
                    throw damaged(what + " include one that was given up.", e);
                }
            }
            // Otherwise, only these two can be damage. A bookie may also answer "no such entry" for a corrupt copy
            // (https://github.com/apache/bookkeeper/issues/2908).
            if (LedgerClient.isBadCopy(e.getCause())) {
                return fromGoodCopies(ledgerId, first, last, e, deadline);
            }
            if (e.getCause() instanceof BKException.BKNoSuchLedgerExistsOnMetadataServerException) {
                throw damaged(what + ": BookKeeper does not know the ledger any more.", e);
            }
            throw ClusterErrors.unavailable(what + " cannot be read", e);
        } finally {
            memory.giveBack(bytes);
        }
    }

    /** Entries that arrive too late must give their direct memory back too. */
    private static LedgerEntries await(CompletableFuture<LedgerEntries> entries, Deadline deadline)
            throws ExecutionException, TimeoutException {
        try {
            return deadline.get(entries);
        } catch (TimeoutException e) {
            var _ = entries.thenAccept(LedgerEntries::close);
            throw e;
        }
    }

    private Measured parse(byte[] entry, EntryPosition position, long ledgerBytes) {
        var frame = StoredFrame.parse(entry, position, spec.incarnation());
        largestFrame = Math.max(largestFrame, frame.lengthBytes());
        return new Measured(frame, ledgerBytes);
    }

    /**
     * Asks each bookie of each entry. BookKeeper's client reports a wrong checksum also if the other bookies have not
     * answered, and for all entries of an open ledger if the last one is bad.
     */
    private List<Measured> fromGoodCopies(long ledgerId, long first, long last, Exception cause, Deadline deadline) {
        LedgerReplication ledger =
                client.ledgers(List.of(ledgerId), Map.of(), deadline).getFirst();
        if (ledger.policy() == null) {
            throw damaged("BookKeeper does not know ledger " + ledgerId + " any more.", cause);
        }
        var copies = new BookieCopies(client);
        var frames = new ArrayList<Measured>();
        for (long entryId = first; entryId <= last; entryId++) {
            var position = new EntryPosition(ledgerId, entryId);
            var asked = new LinkedHashMap<String, CompletableFuture<BookieCopies.Entry>>();
            ledger.bookiesOf(entryId).forEach(bookie -> asked.put(bookie, readAndNote(copies, bookie, position)));
            String entry = "Entry " + entryId + " of ledger " + ledgerId;
            Optional<BookieCopies.Entry> good =
                    ClusterErrors.await(firstSuccess(asked.values()), deadline, entry + " cannot be read");
            if (good.isEmpty()) {
                List<String> silent = asked.entrySet().stream()
                        .filter(answer -> !hasNoGoodCopy(answer.getValue().exceptionNow()))
                        .map(Map.Entry::getKey)
                        .toList();
                throw silent.isEmpty()
                        ? damaged(
                                entry + " is damaged: all of its bookies have answered, and none has a good copy."
                                        + " To give up its messages, run 'keptlog cluster repair' with --accept-loss.",
                                cause)
                        : new KeptlogException(
                                ErrorCode.QUORUM_UNAVAILABLE,
                                entry + " has no good copy on the bookies that answer; there may be one on "
                                        + String.join(", ", silent) + ".",
                                null,
                                1,
                                Map.of(),
                                new OnlyBadCopiesAnswer());
            }
            frames.add(parse(good.get().bytes(), position, good.get().ledgerLength()));
        }
        return frames;
    }

    private CompletableFuture<BookieCopies.Entry> readAndNote(BookieCopies copies, String bookie, EntryPosition at) {
        return copies.read(bookie, at).whenComplete((entry, failure) -> {
            if (LedgerClient.isBadCopy(failure)) {
                client.badCopies().met(at.ledgerId(), new BadCopies.Span(at.entryId(), at.entryId()));
            }
        });
    }

    private static <T> CompletableFuture<Optional<T>> firstSuccess(Collection<CompletableFuture<T>> attempts) {
        var any = new CompletableFuture<Optional<T>>();
        var _ = CompletableFuture.allOf(attempts.stream()
                        .map(attempt -> attempt.thenAccept(result -> any.complete(Optional.of(result))))
                        .toArray(CompletableFuture[]::new))
                .whenComplete((all, failure) -> any.complete(Optional.empty()));
        return any;
    }

    private static boolean hasNoGoodCopy(Throwable answer) {
        return LedgerClient.isBadCopy(answer) || LedgerClient.isAbsentFromBookies(answer);
    }

    private static KeptlogException damaged(String reason, Exception cause) {
        return KeptlogException.causedBy(cause, ErrorCode.PARTITION_DAMAGED, reason);
    }

    /** Closes ledgers that nobody reads, and forgets what was read ahead in vain. */
    void trimCaches() {
        handles.cleanUp();
        readAhead.clear();
    }

    @Override
    public void close() {
        closed = true;
        handles.invalidateAll();
    }
}

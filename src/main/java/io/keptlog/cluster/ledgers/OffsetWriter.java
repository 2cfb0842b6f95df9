// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.ledgers;

import io.keptlog.cluster.ledgers.StoredFrame.EntryPosition;
import io.keptlog.cluster.support.ClusterErrors;
import io.keptlog.domain.Deadline;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.ReentrantLock;
import org.apache.bookkeeper.client.api.WriteHandle;
import org.jspecify.annotations.Nullable;

/**
 * Appends the records of an {@link OffsetLedger} to its present ledger, and tracks which of them the bookies have
 * confirmed. Each record gets a number, for which its writer can wait. While enough entries are in flight, further
 * records wait for an answer, and then share one entry.
 *
 * <p>After a failed write, the outcome of all unanswered writes is unknown, and the writer stays {@link #isBroken broken}.
 * Callers must hold the lock, unless a method says otherwise.
 */
final class OffsetWriter {
    /** Records share an entry up to this size. A larger record has an entry of its own. */
    static final int ENTRY_MAX_BYTES = 256 << 10;

    private static final int LEDGER_MAX_RECORDS = 20_000;
    /** Records of claims can be large, and the next owner reads them all. */
    private static final int LEDGER_MAX_BYTES = 32 << 20;

    final ReplayCost cost = new ReplayCost();
    /** Lower numbers belong to earlier openings of the offsets. */
    final long firstNumber;

    private final ReentrantLock lock;
    private final Condition changed;
    private final AtomicLong numbers;
    /** By the number that they wait for, so that an answer does not wake the writers of later entries. */
    private final NavigableMap<Long, CompletableFuture<Void>> waiters = new TreeMap<>();
    /** The records of the next entry. The last one has the number {@link #newest}. */
    private final List<byte[]> batch = new ArrayList<>();

    private @Nullable WriteHandle ledger;
    private long newest;
    private long confirmed;
    private volatile EntryPosition lastConfirmed = EntryPosition.NONE;
    private volatile long lastOfSnapshot;
    private long ledgerRecords;
    private long ledgerBytes;
    private int batchBytes;
    private int entriesInFlight;
    private boolean broken;
    private boolean closing;

    /** @param numbers gives every write of this broker a different number */
    OffsetWriter(ReentrantLock lock, AtomicLong numbers) {
        this.lock = lock;
        this.changed = lock.newCondition();
        this.numbers = numbers;
        this.firstNumber = numbers.incrementAndGet();
        this.confirmed = firstNumber;
        this.newest = firstNumber;
    }

    /** Returns null until this owner has started a ledger. */
    @Nullable
    WriteHandle ledger() {
        return ledger;
    }

    boolean needsNewLedger() {
        return ledger == null || ledgerRecords >= LEDGER_MAX_RECORDS || ledgerBytes >= LEDGER_MAX_BYTES;
    }

    /** Goes on in a new ledger, whose confirmed snapshot includes every record so far, whether or not it was answered. */
    void switchTo(WriteHandle fresh, long snapshotEnd) {
        ledger = fresh;
        confirmed = newest;
        ledgerRecords = 1;
        ledgerBytes = 0;
        entriesInFlight = 0;
        batch.clear();
        batchBytes = 0;
        lastOfSnapshot = snapshotEnd;
        cost.snapshotTaken();
        lastConfirmed = new EntryPosition(fresh.getId(), snapshotEnd);
        wakeWaiters();
    }

    long newest() {
        return newest;
    }

    long confirmed() {
        return confirmed;
    }

    /** Needs no lock. */
    EntryPosition lastConfirmed() {
        return lastConfirmed;
    }

    /** Needs no lock. */
    long entriesSinceSnapshot() {
        return lastConfirmed.entryId() - lastOfSnapshot;
    }

    boolean isBroken() {
        return broken;
    }

    boolean isOpen() {
        return !closing && !broken;
    }

    void requireOpen() {
        if (closing) {
            throw ClusterErrors.notPrimary();
        }
        if (broken) {
            throw ClusterErrors.unavailable("The consumer offsets are recovering from a failed write.");
        }
    }

    /** Returns the record's number. The writer must be open, and must not {@link #needsNewLedger need a new ledger}. */
    long append(byte[] record) {
        if (batchBytes + record.length > ENTRY_MAX_BYTES) {
            sendBatch();
        }
        newest = numbers.incrementAndGet();
        ledgerRecords++;
        ledgerBytes += record.length;
        batch.add(record);
        batchBytes += record.length;
        if (entriesInFlight < LedgerAppender.BUSY_FRAMES) {
            sendBatch();
        }
        return newest;
    }

    private void sendBatch() {
        if (batch.isEmpty() || broken) {
            return;
        }
        WriteHandle to = Objects.requireNonNull(ledger);
        long number = newest;
        byte[] entry = OffsetEntry.shared(batch);
        batch.clear();
        batchBytes = 0;
        entriesInFlight++;
        cost.addEntry(entry.length);
        var ignored = to.appendAsync(entry)
                .whenComplete((entryId, failure) -> runWithoutBlocking(() -> answered(to, number, entryId, failure)));
    }

    /** BookKeeper's thread must not wait for the lock, because {@link OffsetRoller} holds it while it may wait for that thread. */
    private void runWithoutBlocking(Runnable needsLock) {
        if (!lock.tryLock()) {
            Thread.startVirtualThread(needsLock);
            return;
        }
        try {
            needsLock.run();
        } finally {
            lock.unlock();
        }
    }

    /** An answer may overtake earlier ones. BookKeeper confirms entries in their order, so it stands for them too. */
    @SuppressWarnings("ReferenceEquality")
    private void answered(WriteHandle from, long number, @Nullable Long entryId, @Nullable Throwable failure) {
        lock.lock();
        try {
            if (from != ledger) {
                return;
            }
            entriesInFlight--;
            if (failure != null || entryId == null) {
                broken = true;
            } else if (!broken && number > confirmed) {
                confirmed = number;
                lastConfirmed = new EntryPosition(from.getId(), entryId);
            }
            sendBatch();
            wakeWaiters();
        } finally {
            lock.unlock();
        }
    }

    private void wakeWaiters() {
        changed.signalAll();
        Map<Long, CompletableFuture<Void>> due = broken ? waiters : waiters.headMap(confirmed, true);
        due.values().forEach(waiter -> waiter.complete(null));
        due.clear();
    }

    /** Returns a future that completes when the record is confirmed or never will be. Wait for it without the lock. */
    CompletableFuture<Void> answerTo(long number) {
        return confirmed >= number || broken
                ? CompletableFuture.completedFuture(null)
                : waiters.computeIfAbsent(number, _ -> new CompletableFuture<>());
    }

    /** Releases the lock while it waits. */
    void awaitConfirmed(long number, Deadline deadline) {
        deadline.await(changed, () -> confirmed >= number || broken);
        if (confirmed < number) {
            throw closing
                    ? ClusterErrors.notPrimary()
                    : ClusterErrors.unavailable("The newest consumer offset is not confirmed yet.");
        }
    }

    /** Refuses new records. Returns whether those in flight were answered in time. */
    boolean drain(Deadline deadline) {
        closing = true;
        return deadline.await(changed, () -> confirmed >= newest || broken);
    }

    /** Confirms nothing more, because the next owner may not read the present ledger. */
    void markBroken() {
        broken = true;
        wakeWaiters();
    }

    void close() {
        closing = true;
        markBroken();
        if (ledger != null) {
            var ignored = ledger.closeAsync();
        }
    }
}

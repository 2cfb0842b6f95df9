// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive;

import io.keptlog.archive.commit.Committer.Confirmed;
import io.keptlog.archive.format.ArchivedLog;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.PartitionRef;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Lets writes with the durability {@code archived} wait until a commit includes their messages. Thread-safe. */
final class ArchiveWaiters {
    private final Supplier<@Nullable Confirmed> confirmed;
    private final Backlog backlog;
    private final BooleanSupplier ended;
    private final ReentrantLock lock = new ReentrantLock();
    private final Condition changed = lock.newCondition();
    private final AtomicInteger waiting = new AtomicInteger();

    /** @param ended whether writers should stop waiting */
    ArchiveWaiters(Supplier<@Nullable Confirmed> confirmed, Backlog backlog, BooleanSupplier ended) {
        this.confirmed = confirmed;
        this.backlog = backlog;
        this.ended = ended;
    }

    boolean any() {
        return waiting.get() > 0;
    }

    /** Call this after each attempt to commit, and when the waits end. */
    void wake() {
        lock.lock();
        try {
            changed.signalAll();
        } finally {
            lock.unlock();
        }
    }

    /** See {@link io.keptlog.storage.Archive#await}. */
    boolean await(PartitionRef ref, long incarnation, long fromOffset, long endOffset, Deadline deadline) {
        waiting.incrementAndGet();
        lock.lock();
        try {
            boolean _ = deadline.await(
                    changed,
                    () -> Backlog.archivedEnd(confirmed.get(), ref, incarnation) >= endOffset
                            || ended.getAsBoolean()
                            || backlog.isGone(ref, incarnation));
        } finally {
            lock.unlock();
            waiting.decrementAndGet();
        }
        Confirmed now = confirmed.get();
        ArchivedLog log = Backlog.archived(now, ref, incarnation);
        // Holes matter only for messages before the archived log's first offset. A purged partition reuses its offsets,
        // so an old hole may seem to cover messages that are archived.
        return endOffset == 0
                || (now != null
                        && log != null
                        && log.endOffset() >= endOffset
                        && (fromOffset >= log.firstOffset() || !wasSkipped(now, log, fromOffset, endOffset)));
    }

    /** Whether some of these messages may have been deleted before a commit had them. */
    private static boolean wasSkipped(Confirmed now, ArchivedLog log, long fromOffset, long endOffset) {
        return fromOffset < now.skippedEnds().getOrDefault(log.copy(), 0L)
                || now.summary().holes().stream()
                        .anyMatch(hole -> hole.ref().equals(log.ref())
                                && hole.fromOffset() < endOffset
                                && fromOffset < hole.toOffset());
    }
}

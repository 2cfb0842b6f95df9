// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.journal;

import com.google.common.collect.Lists;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.locks.Lock;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Follows a journal in memory, for one reader that keeps a copy of it. The reader gets the new records, and a new snapshot only when the records
 * since the last one outweigh it. So neither what the reader receives nor what it keeps grows with state that does not change.
 */
public final class JournalFeed {
    /** Records that wait for the reader; beyond this they are dropped, and the reader gets a snapshot. */
    private static final int WAITING_MAX_BYTES = 8 << 20;

    private static final int SMALL_BYTES = 64 << 10;

    /** What a record takes in memory, besides its bytes. */
    private static final int RECORD_BYTES = 24;

    private final Lock lock;
    private final Supplier<Iterable<byte[]>> state;

    /** Guarded by the lock. Null when records were dropped, or nobody has read yet. */
    private @Nullable List<byte[]> waiting;

    private long waitingBytes;
    private long takenBytes;
    private long snapshotBytes;

    /** @param state as that of a {@link Journal}, whose lock this is */
    JournalFeed(Lock lock, Supplier<Iterable<byte[]>> state) {
        this.lock = lock;
        this.state = state;
    }

    /** Call with the lock held. */
    void appended(List<byte[]> records) {
        if (waiting != null) {
            waiting.addAll(records);
            for (byte[] record : records) {
                waitingBytes += RECORD_BYTES + record.length;
            }
            if (waitingBytes > WAITING_MAX_BYTES) {
                waiting = null;
            }
        }
    }

    /** Makes the next {@link #take} begin with a snapshot, for a reader that has no copy or has lost a part of it. */
    public void restart() {
        lock.lock();
        try {
            waiting = null;
        } finally {
            lock.unlock();
        }
    }

    /**
     * Everything up to a moment during this call. Writers do not wait while a snapshot is made: the records that they append meanwhile complete it.
     *
     * @throws KeptlogException SERVER_BUSY: they were too many
     */
    public JournalChanges take() {
        Iterable<byte[]> lazy;
        lock.lock();
        try {
            if (waiting != null && takenBytes + waitingBytes <= Math.max(SMALL_BYTES, snapshotBytes)) {
                return new JournalChanges(null, drain());
            }
            waiting = new ArrayList<>();
            waitingBytes = 0;
            takenBytes = 0;
            lazy = state.get();
        } finally {
            lock.unlock();
        }
        List<byte[]> parts = Lists.newArrayList(lazy);
        lock.lock();
        try {
            snapshotBytes = parts.stream().mapToLong(part -> part.length).sum();
            return new JournalChanges(parts, drain());
        } finally {
            lock.unlock();
        }
    }

    private List<byte[]> drain() {
        List<byte[]> records = waiting;
        if (records == null) {
            throw KeptlogException.retryable(
                    ErrorCode.SERVER_BUSY, "A journal changed faster than it could be copied.", 1);
        }
        waiting = new ArrayList<>();
        takenBytes += waitingBytes;
        waitingBytes = 0;
        return records;
    }
}

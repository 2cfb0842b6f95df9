// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.read;

import io.keptlog.domain.Deadline;
import io.keptlog.domain.KeptlogException;
import io.keptlog.service.LiveReader;
import io.keptlog.service.WaitingClients;
import io.keptlog.storage.TailWatch;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.Semaphore;

/**
 * Lets one reader sleep until any of several logs changes, and tells it which, so that a wake-up in a cluster does not ask every owner. For one thread,
 * except for {@link #wake}.
 */
final class TopicWatch implements AutoCloseable {
    /** Each watched partition needs memory, so a reader counts as one more for every so many of them. */
    private static final int PARTITIONS_PER_READER = 64;

    private final Semaphore wakes = new Semaphore(0);
    private final List<LiveReader> admitted = new ArrayList<>();
    private final Map<Integer, Watched> watched = new HashMap<>();

    private final class Watched implements Runnable {
        final TailWatch tail;
        volatile boolean changed;

        Watched(TailWatch tail) {
            this.tail = tail;
        }

        @Override
        public void run() {
            changed = true;
            wake();
        }
    }

    /** @throws KeptlogException why a live reader is refused */
    TopicWatch(WaitingClients readers, int userId, int partitions) {

        try {
            do {
                admitted.add(readers.admit(userId, this::wake));
            } while (admitted.size() * PARTITIONS_PER_READER < partitions);
        } catch (KeptlogException e) {
            admitted.forEach(LiveReader::close);
            throw e;
        }
    }

    boolean mayHaveNews(int partition) {
        Watched one = watched.get(partition);
        return one == null || one.changed;
    }

    /** Every change of the log after this call counts as news, and ends a sleep. */
    void beforeRead(int partition, TailWatch tail) {
        Watched one = watched.get(partition);
        if (one == null || one.tail != tail) {
            if (one != null) {
                one.tail.remove(one);
            }
            one = new Watched(tail);
            watched.put(partition, one);
            tail.add(one);
        }
        one.changed = false;
        tail.arm();
    }

    /** The last read has not reached the partition's end. */
    void hasMore(int partition) {
        Objects.requireNonNull(watched.get(partition)).run();
    }

    /** Stops watching, so that every partition may have news. */
    void forget() {
        watched.values().forEach(one -> one.tail.remove(one));
        watched.clear();
    }

    /** Returns whether the reader was woken. */
    boolean sleep(long nanos) {
        boolean woken = Deadline.inNanos(nanos).tryAcquire(wakes);
        wakes.drainPermits();
        return woken;
    }

    void wake() {
        if (wakes.availablePermits() == 0) {
            wakes.release();
        }
    }

    boolean isStopping() {
        return admitted.getFirst().isStopping();
    }

    @Override
    public void close() {
        forget();
        admitted.forEach(LiveReader::close);
    }
}

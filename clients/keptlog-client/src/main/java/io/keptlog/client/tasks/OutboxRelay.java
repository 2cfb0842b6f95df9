// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client.tasks;

import io.keptlog.client.tasks.OutboxRound.Pass;
import java.lang.System.Logger.Level;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.Deque;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.PriorityQueue;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.BiFunction;

/**
 * Sends the transactions of this process right after their commits, in one thread that runs while there are any. What
 * it cannot send at its first try, or has no room to remember, is left to a sweep. Thread-safe.
 */
final class OutboxRelay {
    static final System.Logger LOG = System.getLogger(Outbox.class.getName());

    private static final int WAITING_MAX = 10_000;
    private static final int WITHOUT_IDS_MAX = 1_000;
    /** Rounds begin no more often than this, so that under load many commits share each statement and request. */
    private static final long ROUND_MIN_NANOS = TimeUnit.MILLISECONDS.toNanos(5);

    private static final long LOOK_MAX_NANOS = TimeUnit.MILLISECONDS.toNanos(800);
    /** A transaction that has shown no rows for so long was probably rolled back. */
    private static final long WATCH_MAX_NANOS = TimeUnit.MINUTES.toNanos(5);

    private static final long IDLE_MAX_NANOS = TimeUnit.SECONDS.toNanos(30);
    private static final long WARNING_INTERVAL_NANOS = TimeUnit.MINUTES.toNanos(1);

    private final OutboxDatabase database;
    private final BiFunction<String, String, RemoteQueue> queues;
    /** The transactions of this process by their id, from their first row until they have had their turn. */
    private final Map<String, OutboxTransaction> own = new ConcurrentHashMap<>();

    /** The jobs with the user's idempotency key by the id of their row, beginning with the oldest. */
    private final Map<String, List<JobAddress>> withoutIds = Collections.synchronizedMap(new LinkedHashMap<>());

    private final AtomicLong nextWarningNanos = new AtomicLong(System.nanoTime());
    private final Deque<OutboxTransaction> committed = new ArrayDeque<>();
    private final Queue<Watch> watched =
            new PriorityQueue<>((one, other) -> Long.signum(one.nextNanos - other.nextNanos));
    private long nextRoundNanos = System.nanoTime();
    private boolean hasThread;
    private boolean isInRound;
    private volatile boolean isClosed;

    /** A transaction whose commit nobody reports, and the time of the next look for its rows. */
    private record Watch(OutboxTransaction transaction, long beganNanos, long nextNanos) {}

    /** @param seen the transactions that had rows */
    record Progress(Set<String> seen, int confirmed, int deleted) {}

    OutboxRelay(OutboxDatabase database, BiFunction<String, String, RemoteQueue> queues) {
        this.database = database;
        this.queues = queues;
    }

    void remember(OutboxTransaction transaction) {
        own.put(transaction.id(), transaction);
    }

    void forget(OutboxTransaction transaction) {
        own.remove(transaction.id());
        transaction.relayed().complete(null);
    }

    /** Returns the ids of the transactions that this thread has given rows and not ended. */
    List<String> openInThisThread() {
        return own.values().stream()
                .filter(OutboxTransaction::isOpenInThisThread)
                .map(OutboxTransaction::id)
                .toList();
    }

    boolean isOpenInThisThread(String tx) {
        OutboxTransaction transaction = own.get(tx);
        return transaction != null && transaction.isOpenInThisThread();
    }

    void stored(OutboxRow row, List<JobAddress> receipts) {
        OutboxTransaction transaction = own.get(row.tx());
        if (transaction != null) {
            transaction.stored(row.id(), receipts);
        }
        if (row.idempotencyKey() != null) {
            JobAddress.storedAs(withoutIds.remove(row.id()), receipts);
        }
    }

    /** Lets jobs that have no id get theirs from this process's sweep too. */
    void awaitIds(String rowId, List<JobAddress> jobs) {
        synchronized (withoutIds) {
            withoutIds.put(rowId, jobs);
            if (withoutIds.size() > WITHOUT_IDS_MAX) {
                withoutIds.remove(withoutIds.keySet().iterator().next());
            }
        }
    }

    synchronized void send(OutboxTransaction transaction) {
        if (isClosed || committed.size() >= WAITING_MAX) {
            forget(transaction);
            return;
        }
        committed.add(transaction);
        if (committed.size() == 1 || !hasThread) {
            wake();
        }
    }

    synchronized void watch(OutboxTransaction transaction) {
        if (isClosed || watched.size() >= WAITING_MAX) {
            forget(transaction);
            return;
        }
        long nowNanos = System.nanoTime();
        watched.add(new Watch(transaction, nowNanos, nowNanos + ROUND_MIN_NANOS));
        wake();
    }

    private void wake() {
        if (hasThread) {
            notifyAll();
            return;
        }
        try {
            Thread.ofPlatform()
                    .name("keptlog-outbox")
                    .daemon()
                    .inheritInheritableThreadLocals(false)
                    .start(this::run);
            hasThread = true;
        } catch (OutOfMemoryError noThread) {
            // The caller has committed, and must not take this for a failure.
            warnOfOutage("Jobs wait for the outbox's next sweep, because no thread can be started.");
        }
    }

    private void run() {
        List<OutboxTransaction> due = new ArrayList<>();
        List<Watch> looks = new ArrayList<>();
        while (awaitRound(due, looks)) {
            Set<String> seen = Set.of();
            try {
                List<String> ids = new ArrayList<>();
                due.forEach(transaction -> ids.add(transaction.id()));
                looks.forEach(watch -> ids.add(watch.transaction.id()));
                seen = relay(ids, database, new Pass(false)).seen();
            } catch (RuntimeException | Error e) {
                warnOfOutage("Jobs wait for the outbox's next sweep. " + e);
            }
            due.forEach(this::forget);
            endRound(looks, seen);
            due.clear();
            looks.clear();
        }
    }

    /** Fills the lists with the next round's transactions. Returns false if this thread is to end. */
    private synchronized boolean awaitRound(List<OutboxTransaction> due, List<Watch> looks) {
        long idleEndNanos = System.nanoTime() + IDLE_MAX_NANOS;
        try {
            while (!isClosed) {
                long nowNanos = System.nanoTime();
                Watch first = watched.peek();
                boolean isIdle = committed.isEmpty() && first == null;
                long waitNanos = isIdle ? idleEndNanos - nowNanos : nextRoundNanos - nowNanos;
                if (committed.isEmpty() && first != null) {
                    waitNanos = Math.max(waitNanos, first.nextNanos - nowNanos);
                }
                if (waitNanos > 0) {
                    TimeUnit.NANOSECONDS.timedWait(this, waitNanos);
                } else if (isIdle) {
                    break;
                } else {
                    take(due, looks, nowNanos);
                    return true;
                }
            }
        } catch (InterruptedException e) {
            LOG.log(Level.DEBUG, "The relay's thread was interrupted. The next commit starts another.", e);
        }
        hasThread = false;
        return false;
    }

    private void take(List<OutboxTransaction> due, List<Watch> looks, long nowNanos) {
        while (!committed.isEmpty() && due.size() < OutboxRound.TRANSACTIONS_MAX) {
            due.add(committed.remove());
        }
        while (!watched.isEmpty()
                && watched.element().nextNanos - nowNanos <= 0
                && due.size() + looks.size() < OutboxRound.TRANSACTIONS_MAX) {
            looks.add(watched.remove());
        }
        nextRoundNanos = nowNanos + ROUND_MIN_NANOS;
        isInRound = true;
    }

    private synchronized void endRound(List<Watch> looks, Set<String> seen) {
        long nowNanos = System.nanoTime();
        for (Watch watch : looks) {
            long ageNanos = nowNanos - watch.beganNanos;
            if (seen.contains(watch.transaction.id()) || ageNanos > WATCH_MAX_NANOS) {
                forget(watch.transaction);
            } else {
                long nextNanos = nowNanos + Math.min(ageNanos, LOOK_MAX_NANOS);
                watched.add(new Watch(watch.transaction, watch.beganNanos, nextNanos));
            }
        }
        isInRound = false;
        notifyAll();
    }

    /** Runs rounds in the caller's thread until these transactions are sent, or cannot be sent now. */
    Progress relay(Collection<String> transactions, OutboxTable.Access table, Pass pass) {
        OutboxTable.Access oneAtATime = oneAtATime(table);
        var sender = new RowSender(queues, oneAtATime);
        Set<String> seen = new HashSet<>();
        int confirmed = 0;
        int deleted = 0;
        // Rounds that confirm nothing could otherwise pass the same transactions to each other for ever.
        Set<Set<String>> fruitless = new HashSet<>();
        for (Set<String> next = new LinkedHashSet<>(transactions); !next.isEmpty() && !isClosed; ) {
            OutboxRound.Result result = new OutboxRound(this, oneAtATime, sender, pass).run(next);
            seen.addAll(result.seen());
            confirmed += result.confirmed();
            deleted += result.deleted();
            if (result.confirmed() > 0) {
                fruitless.clear();
            } else if (!fruitless.add(next)) {
                break;
            }
            next = result.again();
        }
        return new Progress(seen, confirmed, deleted);
    }

    /** Keeps the threads of a round from taking more than one of the application's connections. */
    private static OutboxTable.Access oneAtATime(OutboxTable.Access table) {
        var lock = new ReentrantLock();
        return new OutboxTable.Access() {
            @Override
            public <T> T run(OutboxTable.Work<T> work) {
                lock.lock();
                try {
                    return table.run(work);
                } finally {
                    lock.unlock();
                }
            }
        };
    }

    /** Logs at most once a minute. */
    void warnOfOutage(String text) {
        long nextNanos = nextWarningNanos.get();
        long nowNanos = System.nanoTime();
        if (!isClosed
                && nowNanos - nextNanos >= 0
                && nextWarningNanos.compareAndSet(nextNanos, nowNanos + WARNING_INTERVAL_NANOS)) {
            LOG.log(Level.WARNING, text);
        }
    }

    /** Takes a last look for the commits that nobody reports, and waits until all have had their turn. */
    synchronized void finish(Duration time) throws InterruptedException {
        long endNanos = System.nanoTime() + time.toNanos();
        while (isInRound || !committed.isEmpty() || !watched.isEmpty()) {
            watched.forEach(watch -> committed.add(watch.transaction));
            watched.clear();
            long leftNanos = endNanos - System.nanoTime();
            if (leftNanos <= 0 || isClosed) {
                return;
            }
            wake();
            TimeUnit.NANOSECONDS.timedWait(this, leftNanos);
        }
    }

    synchronized void close() {
        isClosed = true;
        committed.forEach(this::forget);
        committed.clear();
        notifyAll();
    }
}

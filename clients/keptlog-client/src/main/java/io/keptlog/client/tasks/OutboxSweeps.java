// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client.tasks;

import static java.util.stream.Collectors.toCollection;

import io.keptlog.client.tasks.OutboxRound.Pass;
import java.lang.System.Logger.Level;
import java.time.Duration;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/** Goes through the whole table every 5 s, and sends what a crash, an outage or a refusal has left there. Thread-safe. */
final class OutboxSweeps {
    private static final Duration INTERVAL = Duration.ofSeconds(5);
    /** Refused rows and a missing table wait for a person, so they are tried less often. */
    private static final Duration SLOW_INTERVAL = Duration.ofMinutes(1);

    private static final Duration STOP_TIME = Duration.ofSeconds(1);

    private final OutboxDatabase database;
    private final OutboxRelay relay;
    private final Runnable prepareTable;
    private volatile OutboxStatus status = OutboxStatus.EMPTY;
    /** Whether nothing has needed the outbox yet, so that a table which it cannot use is no problem. */
    private volatile boolean isOnStandby;

    private @Nullable Running running;

    private record Running(Thread thread, CountDownLatch stop) {}

    /** @param prepareTable creates a missing table if the outbox may */
    OutboxSweeps(OutboxDatabase database, OutboxRelay relay, Runnable prepareTable) {
        this.database = database;
        this.relay = relay;
        this.prepareTable = prepareTable;
    }

    OutboxStatus status() {
        return status;
    }

    synchronized void start() {
        if (running == null) {
            var stop = new CountDownLatch(1);
            Thread.Builder threads =
                    Thread.ofPlatform().name("keptlog-outbox-sweep").daemon().inheritInheritableThreadLocals(false);
            running = new Running(threads.start(() -> run(stop)), stop);
        }
    }

    /** Like {@link #start}, but it creates no table, and the thread ends quietly if it finds none. */
    synchronized void standBy() {
        if (running == null) {
            isOnStandby = true;
            start();
        }
    }

    void endStandby() {
        if (isOnStandby) {
            restart();
        }
    }

    private synchronized void restart() {
        boolean wasOnStandby = isOnStandby;
        isOnStandby = false;
        if (wasOnStandby && running != null) {
            running.stop.countDown();
            running = null;
            start();
        }
    }

    /** It does not interrupt the thread, because some drivers close their database then. */
    synchronized void stop() throws InterruptedException {
        Running stopped = running;
        running = null;
        if (stopped != null) {
            stopped.stop.countDown();
            var _ = stopped.thread.join(STOP_TIME);
        }
    }

    private void run(CountDownLatch stop) {
        long nextRetryNanos = System.nanoTime();
        try {
            Duration pause;
            do {
                boolean retriesRefused = System.nanoTime() - nextRetryNanos >= 0;
                if (retriesRefused) {
                    nextRetryNanos = System.nanoTime() + SLOW_INTERVAL.toNanos();
                }
                pause = sweepAndReport(retriesRefused, stop);
            } while (!stop.await(pause.toMillis(), TimeUnit.MILLISECONDS));
        } catch (InterruptedException e) {
            OutboxRelay.LOG.log(Level.WARNING, "The outbox no longer sweeps, because its thread was interrupted.", e);
        }
    }

    /** Returns the time until the next sweep. */
    private Duration sweepAndReport(boolean retriesRefused, CountDownLatch stop) {
        BooleanSupplier isStopped = () -> stop.getCount() == 0;
        boolean isNeeded = !isOnStandby;
        try {
            if (isNeeded) {
                prepareTable.run();
            }
            sweep(retriesRefused, isStopped);
            return INTERVAL;
        } catch (RuntimeException | Error e) {
            boolean isUnusable = e instanceof OutboxException failure && database.isUnusable(failure);
            if (isUnusable && !isNeeded) {
                OutboxRelay.LOG.log(Level.DEBUG, "The outbox rests until a call needs its table.", e);
                stop.countDown();
                return INTERVAL;
            }
            OutboxStatus before = status;
            String error = e instanceof OutboxException ? String.valueOf(e.getMessage()) : e.toString();
            status = new OutboxStatus(before.rows(), before.refused(), before.oldest(), error);
            if (isUnusable && !error.equals(before.error())) {
                OutboxRelay.LOG.log(Level.WARNING, "Jobs cannot join transactions. " + error);
            } else if (!isUnusable && !isStopped.getAsBoolean()) {
                relay.warnOfOutage("A sweep of the outbox has failed. " + error);
            }
            return isUnusable ? SLOW_INTERVAL : INTERVAL;
        }
    }

    /** Makes one sweep in the caller's thread. */
    void sweep(boolean retriesRefused, BooleanSupplier isStopped) {
        var pass = new Pass(retriesRefused);
        List<OutboxTable.Entry> page = pageAfter(0);
        if (page.isEmpty()) {
            status = OutboxStatus.EMPTY;
            return;
        }
        if (page.size() == OutboxRound.TRANSACTIONS_MAX) {
            // A backlog takes a while, and should show meanwhile.
            status = database.run(OutboxTable::status);
        }
        while (!page.isEmpty() && !isStopped.getAsBoolean()) {
            Set<String> transactions = page.stream()
                    .filter(row -> !pass.awayQueues().contains(row.queuePath()))
                    .map(OutboxTable.Entry::tx)
                    .collect(toCollection(LinkedHashSet::new));
            OutboxRelay.Progress progress = relay.relay(transactions, database, pass);
            boolean anotherIsAhead = progress.deleted() * 2 < progress.confirmed();
            page = anotherIsAhead || page.size() < OutboxRound.TRANSACTIONS_MAX
                    ? List.of()
                    : pageAfter(page.getLast().seq());
        }
        status = database.run(OutboxTable::status);
    }

    private List<OutboxTable.Entry> pageAfter(long seq) {
        return database.run(table -> table.page(seq, OutboxRound.TRANSACTIONS_MAX));
    }
}

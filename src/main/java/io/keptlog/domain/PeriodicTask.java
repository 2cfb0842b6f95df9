// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain;

import java.time.Duration;
import java.util.concurrent.Semaphore;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Runs a task again and again on its own thread, with a pause after each round. A failed round does not end it. An outage is logged once a minute, an unexpected failure each time. Thread-safe. */
public final class PeriodicTask implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(PeriodicTask.class);
    private static final Duration CLOSE_WAIT = Duration.ofSeconds(2);
    private static final Duration WARN_EVERY = Duration.ofMinutes(1);

    private final String name;
    private final Duration pause;
    private final Runnable round;
    private final Semaphore wakeUps = new Semaphore(0);
    private volatile @Nullable Thread thread;
    private volatile boolean closed;

    /** @param name of the thread, and in the log */
    public PeriodicTask(String name, Duration pause, Runnable round) {
        this.name = name;
        this.pause = pause;
        this.round = round;
    }

    /** @param delay before the first round */
    public void start(Duration delay) {
        thread = Thread.ofPlatform().daemon().name(name).start(() -> run(delay));
    }

    private void run(Duration delay) {
        rest(delay);
        Deadline quietUntil = Deadline.inMillis(0);
        while (!closed) {
            try {
                round.run();
            } catch (KeptlogException e) {
                if (quietUntil.passed()) {
                    quietUntil = Deadline.in(WARN_EVERY);
                    LOG.warn("{} failed; it tries again every {} ms: {}", name, pause.toMillis(), e.reason());
                }
            } catch (RuntimeException | Error e) {
                // Also after a lack of memory: leases and deadlines depend on these tasks.
                LOG.warn("{} failed; next attempt in {} ms", name, pause.toMillis(), e);
            }
            rest(pause);
        }
    }

    private void rest(Duration atMost) {
        if (Deadline.in(atMost).tryAcquire(wakeUps)) {
            wakeUps.drainPermits();
        }
    }

    /** Starts the next round without a pause. */
    public void wake() {
        wakeUps.release();
    }

    /**
     * Ends the task after the current round.
     *
     * @return whether that round ended in time
     */
    public boolean end(Duration atMost) {
        closed = true;
        wake();
        Thread running = thread;
        return running == null || Deadline.in(atMost).join(running);
    }

    /** As {@link #end}, with up to two seconds. */
    @Override
    public void close() {
        boolean _ = end(CLOSE_WAIT);
    }
}

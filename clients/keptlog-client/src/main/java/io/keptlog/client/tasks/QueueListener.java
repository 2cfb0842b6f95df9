// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client.tasks;

import io.keptlog.client.Event;
import io.keptlog.client.Gap;
import io.keptlog.client.KeptlogException;
import io.keptlog.client.WorkerListener;
import io.keptlog.client.internal.LogText;
import java.lang.System.Logger.Level;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/** Notes why one queue's worker cannot work, and passes everything on to the application's listener. Thread-safe. */
final class QueueListener implements WorkerListener {
    static final System.Logger LOG = System.getLogger("io.keptlog.client");

    private final WorkerListener next;
    private final AtomicLong failures = new AtomicLong();
    private volatile @Nullable KeptlogException outage;
    private volatile @Nullable KeptlogException fatal;

    QueueListener(WorkerListener next) {
        this.next = next;
    }

    /** Returns the default listener, whose lines name the queue and the job. */
    static WorkerListener logging(String queue) {
        return new WorkerListener() {
            @Override
            public void onFailure(Event event, Throwable failure) {
                LOG.log(Level.WARNING, "A job has failed: " + fields(event), LogText.escaped(failure));
            }

            @Override
            public void onCancelled(Event event) {
                LOG.log(Level.INFO, "A job was cancelled: " + fields(event));
            }

            @Override
            public void onOutage(KeptlogException why) {
                LOG.log(
                        Level.WARNING,
                        "A worker cannot work, and tries again: queue=" + queue + ": " + why.getMessage());
            }

            @Override
            public void onOutageContinues(KeptlogException why) {
                onOutage(why);
            }

            @Override
            public void onRecovery() {
                LOG.log(Level.INFO, "A worker works again: queue=" + queue);
            }

            @Override
            public void onFatal(KeptlogException why) {
                LOG.log(Level.ERROR, "A worker stops: queue=" + queue + ": " + why.getMessage());
            }

            private String fields(Event event) {
                return "queue=" + queue + " task=" + LogText.escaped(String.valueOf(event.task())) + " id="
                        + event.messageId() + " try=" + event.deliveryCount();
            }
        };
    }

    @Nullable
    KeptlogException problem() {
        return fatal != null ? fatal : outage;
    }

    /** How many tries have failed. */
    long failures() {
        return failures.get();
    }

    @Override
    public void onFailure(Event event, Throwable failure) {
        failures.incrementAndGet();
        next.onFailure(event, failure);
    }

    @Override
    public void onOutage(KeptlogException why) {
        outage = why;
        next.onOutage(why);
    }

    @Override
    public void onOutageContinues(KeptlogException why) {
        outage = why;
        next.onOutageContinues(why);
    }

    @Override
    public void onRecovery() {
        outage = null;
        next.onRecovery();
    }

    @Override
    public void onFatal(KeptlogException why) {
        fatal = why;
        next.onFatal(why);
    }

    @Override
    public void onGap(Gap gap) {
        next.onGap(gap);
    }

    @Override
    public void onCancelled(Event event) {
        next.onCancelled(event);
    }

    @Override
    public void onResultNotKept(String why) {
        next.onResultNotKept(why);
    }

    @Override
    public void onUnconfirmed(List<Event> events, KeptlogException why) {
        next.onUnconfirmed(events, why);
    }

    @Override
    public void onIdle() {
        next.onIdle();
    }
}

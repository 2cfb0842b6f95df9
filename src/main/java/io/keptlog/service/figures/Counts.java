// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.figures;

import io.keptlog.domain.claims.TaskEvent;

/** The sums of a task's events. Brokers send the fields to each other as JSON, so their names must not change. */
public final class Counts {
    public long done;
    public long failed;
    public long died;
    public long waits;
    public long waitMillis;
    public long runs;
    public long runMillis;

    void count(TaskEvent event) {
        switch (event.kind()) {
            case BEGAN -> {
                waits++;
                waitMillis += event.millis();
                return;
            }
            case DONE -> done++;
            case FAILED -> failed++;
            case DIED -> died++;
        }
        if (event.millis() != TaskEvent.NOT_MEASURED) {
            runs++;
            runMillis += event.millis();
        }
    }

    /** Adds the other counts to these, and returns these. */
    Counts add(Counts other) {
        done += other.done;
        failed += other.failed;
        died += other.died;
        waits += other.waits;
        waitMillis += other.waitMillis;
        runs += other.runs;
        runMillis += other.runMillis;
        return this;
    }
}

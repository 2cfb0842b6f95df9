// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain;

import java.util.StringJoiner;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;

/** Measures steps that follow each other, for one line of the log. The first step begins with this object. Thread-safe. */
public final class StepTimes {
    private final LongSupplier nanoClock;
    private final StringJoiner steps = new StringJoiner(" ");
    private final long beganNanos;
    private long endedMillis;

    public StepTimes() {
        this(System::nanoTime);
    }

    StepTimes(LongSupplier nanoClock) {
        this.nanoClock = nanoClock;
        this.beganNanos = nanoClock.getAsLong();
    }

    /** Ends a step, and begins the next. */
    public synchronized void ended(String step) {
        long nowMillis = TimeUnit.NANOSECONDS.toMillis(nanoClock.getAsLong() - beganNanos);
        steps.add(step + "_ms=" + (nowMillis - endedMillis));
        endedMillis = nowMillis;
    }

    /** Returns the sum of the steps that have ended. */
    public synchronized long totalMillis() {
        return endedMillis;
    }

    @Override
    public synchronized String toString() {
        return steps.toString();
    }
}

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.watchdog;

import java.lang.management.ManagementFactory;
import java.lang.management.ThreadInfo;
import java.lang.management.ThreadMXBean;
import java.util.HashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** Counts for how many rounds each platform thread has stood still. The JVM's counters show that without stopping any thread. Not thread-safe. */
final class ThreadProgress {
    private static final ThreadMXBean THREADS = ManagementFactory.getThreadMXBean();

    /**
     * @param waits how many waits it has begun
     * @param usedNanos its processor time in the last round
     */
    record Sample(Thread.State state, long waits, long cpuNanos, long usedNanos, int stillRounds) {
        /** The thread may have woken up between this sample and its stack. */
        Sample confirmedBy(ThreadInfo later) {
            return new Sample(state, waits, cpuNanos, usedNanos, next(this, later, 0).stillRounds);
        }
    }

    private Map<Long, Sample> last = Map.of();

    /**
     * @param rounds what to add for a thread that has not moved
     * @return by the thread's id
     */
    Map<Long, Sample> sample(int rounds) {
        var now = new HashMap<Long, Sample>();
        for (ThreadInfo info : THREADS.getThreadInfo(THREADS.getAllThreadIds())) {
            if (info != null) {
                now.put(info.getThreadId(), next(last.get(info.getThreadId()), info, rounds));
            }
        }
        last = now;
        return now;
    }

    private static Sample next(@Nullable Sample before, ThreadInfo info, int rounds) {
        Thread.State state = info.getThreadState();
        long waits = info.getBlockedCount() + info.getWaitedCount();
        long cpu = THREADS.getThreadCpuTime(info.getThreadId());
        long used = before == null ? cpu : cpu - before.cpuNanos;
        // A thread that waits for a monitor can wake up to try it, so its processor time is no progress.
        int still = before != null
                        && before.state == state
                        && before.waits == waits
                        && (state == Thread.State.BLOCKED || (used == 0 && cpu >= 0))
                ? before.stillRounds + rounds
                : 0;
        return new Sample(state, waits, cpu, used, still);
    }
}

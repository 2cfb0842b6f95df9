// SPDX-License-Identifier: Apache-2.0
package io.keptlog.process;

import com.sun.management.HotSpotDiagnosticMXBean;
import com.sun.management.ThreadMXBean;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.PeriodicTask;
import java.lang.management.GarbageCollectorMXBean;
import java.lang.management.ManagementFactory;
import java.lang.management.MemoryPoolMXBean;
import java.lang.management.MemoryType;
import java.time.Duration;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Collects garbage once when the process has become idle, so that the heap shrinks. The JVM collects only when it needs room, so it would
 * keep the memory of its busiest moment for ever. G1 does this in concurrent cycles, and the other collectors stop all threads. For one thread.
 */
public final class IdleCollector {
    private static final Logger LOG = LoggerFactory.getLogger(IdleCollector.class);
    private static final Duration EVERY = Duration.ofSeconds(10);
    private static final int QUIET_ROUNDS = 3;
    /** A round counts as quiet up to this many allocated bytes, which is a few dozen requests a second. */
    private static final long QUIET_MAX_BYTES = 40 << 20;

    private static final long GROWTH_MIN_BYTES = 32 << 20;
    /** A full collection stops all threads. With more to look at, a node could lose its session meanwhile. */
    private static final long OLD_MAX_BYTES = 384 << 20;

    private static final Duration PAUSE_MAX = Duration.ofMillis(1_500);

    private static final Duration CYCLES_MAX = Duration.ofSeconds(20);

    private static final String MIN_FREE = "MinHeapFreeRatio";
    private static final String MAX_FREE = "MaxHeapFreeRatio";

    private long allocatedBefore;
    private long heapAfterCollection;
    private int quietRounds;
    private boolean tooSlow;

    IdleCollector() {}

    /** It then runs until the process ends. */
    public static void start() {
        new PeriodicTask("idle-collector", EVERY, new IdleCollector()::round).start(EVERY);
    }

    private void round() {
        long allocated = ((ThreadMXBean) ManagementFactory.getThreadMXBean()).getTotalThreadAllocatedBytes();
        boolean isConcurrent = isOn("UseG1GC");
        if (isDue(allocated, Runtime.getRuntime().totalMemory(), isConcurrent ? 0 : oldBytes())
                && !isOn("DisableExplicitGC")) {
            long beganNanos = System.nanoTime();
            // Under load, so little free heap would cause many collections. The minimum must never exceed the maximum.
            Runnable collection = isConcurrent ? IdleCollector::runConcurrentCycles : System::gc;
            withOption(MIN_FREE, "0", () -> withOption(MAX_FREE, "30", collection));
            Duration pause = isConcurrent ? Duration.ZERO : Duration.ofNanos(System.nanoTime() - beganNanos);
            collected(Runtime.getRuntime().totalMemory(), pause);
        }
    }

    /** @param allocatedBytes since the start of the process */
    boolean isDue(long allocatedBytes, long heapBytes, long oldBytes) {
        quietRounds = allocatedBytes - allocatedBefore > QUIET_MAX_BYTES ? 0 : quietRounds + 1;
        allocatedBefore = allocatedBytes;
        return !tooSlow
                && quietRounds == QUIET_ROUNDS
                && heapBytes - heapAfterCollection >= GROWTH_MIN_BYTES
                && oldBytes <= OLD_MAX_BYTES;
    }

    void collected(long heapBytes, Duration pause) {
        heapAfterCollection = heapBytes;
        tooSlow = pause.compareTo(PAUSE_MAX) > 0;
        if (tooSlow) {
            LOG.info(
                    "Shrinking the idle heap has paused the server for {} ms, so it will not do that again.",
                    pause.toMillis());
        }
    }

    /** Only the old generation supports a threshold. */
    private static long oldBytes() {
        return ManagementFactory.getMemoryPoolMXBeans().stream()
                .filter(pool -> pool.getType() == MemoryType.HEAP)
                .filter(MemoryPoolMXBean::isUsageThresholdSupported)
                .mapToLong(pool -> pool.getUsage().getUsed())
                .sum();
    }

    /**
     * A program cannot ask for a concurrent cycle, but G1 starts one by itself after an interval without collections.
     * It looks at that setting once a second. The collections after the first cycle empty the regions that it has found, and the second cycle
     * returns them. Each cycle has two pauses.
     */
    private static void runConcurrentCycles() {
        long before = concurrentPauses();
        Deadline end = Deadline.in(CYCLES_MAX);
        withOption("G1PeriodicGCInterval", "500", () -> {
            while (concurrentPauses() < before + 4 && !end.passed()) {
                Deadline.inMillis(100).parkUntil(() -> false);
            }
        });
    }

    private static long concurrentPauses() {
        return ManagementFactory.getGarbageCollectorMXBeans().stream()
                .filter(collector -> collector.getName().equals("G1 Concurrent GC"))
                .mapToLong(GarbageCollectorMXBean::getCollectionCount)
                .sum();
    }

    private static boolean isOn(String option) {
        return Boolean.parseBoolean(jvm().getVMOption(option).getValue());
    }

    private static void withOption(String name, String value, Runnable action) {
        String before = jvm().getVMOption(name).getValue();
        jvm().setVMOption(name, value);
        try {
            action.run();
        } finally {
            jvm().setVMOption(name, before);
        }
    }

    private static HotSpotDiagnosticMXBean jvm() {
        return ManagementFactory.getPlatformMXBean(HotSpotDiagnosticMXBean.class);
    }
}

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client.tasks;

import io.keptlog.client.RunningJob;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import org.slf4j.MDC;

/** Names the running job in SLF4J's MDC, if the application has that library. */
final class JobMdc {
    private static final String JOB = "keptlog.job";
    private static final String TASK = "keptlog.task";
    private static final boolean HAS_SLF4J = hasSlf4j();

    private JobMdc() {}

    private static boolean hasSlf4j() {
        try {
            var _ = Class.forName("org.slf4j.MDC", false, JobMdc.class.getClassLoader());
            return true;
        } catch (ClassNotFoundException absent) {
            return false;
        }
    }

    /** Restores the earlier values afterwards, because an inline job can run inside another. */
    static void around(RunningJob job, Callable<?> work) throws Exception {
        if (!HAS_SLF4J) {
            work.call();
            return;
        }
        String outerJob = MDC.get(JOB);
        String outerTask = MDC.get(TASK);
        set(JOB, job.id().toString());
        set(TASK, job.task());
        try {
            work.call();
        } finally {
            set(JOB, outerJob);
            set(TASK, outerTask);
        }
    }

    private static void set(String key, @Nullable String value) {
        if (value == null) {
            MDC.remove(key);
        } else {
            MDC.put(key, value);
        }
    }
}

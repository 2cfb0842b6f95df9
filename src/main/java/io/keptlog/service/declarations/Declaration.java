// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.declarations;

import io.keptlog.service.schedules.ScheduleRules.Written;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * What a program's code says about one group.
 *
 * @param tasks by their names, or null unless the program is a task worker
 * @param schedules by their names. Only a worker has any
 */
public record Declaration(
        Mode mode,
        boolean dryRun,
        Map<String, String> options,
        @Nullable Map<String, Task> tasks,
        Map<String, Written> schedules) {

    public enum Mode {
        /** The program will not repeat its declaration. It drops nothing, and nothing drops what it has set. */
        ONCE,
        /** A worker starts. */
        START,
        /** A worker still runs. It changes nothing that somebody else has set since its start, and is never refused. */
        REPEAT
    }

    /** @param maxDeliveries null if the task has no limit of its own */
    public record Task(@Nullable Integer maxDeliveries, boolean onDead) {
        /** The server must not make a dead letter before the worker has given the job up and has run its hook. */
        int deliveriesNeeded() {
            return (maxDeliveries == null ? 1 : maxDeliveries) + (onDead ? 1 : 0);
        }
    }

    /**
     * @param from an option's value before. For a schedule, it is running, paused, or empty if there was none
     * @param to the same afterwards
     * @param text a sentence for the program's log
     */
    public record Change(Kind kind, String name, String from, String to, String text) {
        public enum Kind {
            OPTION,
            SCHEDULE
        }
    }

    /**
     * @param options all options of the group, as they are now
     * @param taskDefaults what the worker must enforce itself for each task that has no value of its own
     */
    public record Result(
            List<Change> changes,
            List<String> warnings,
            Map<String, String> options,
            Map<String, String> taskDefaults) {}
}

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain.claims;

import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Optional;

/**
 * The states of a finished job, as users see them. They are the words of the {@link Balance}. Brokers send the names of
 * the constants to each other, and {@link #stored} is their number in files, so neither may change.
 */
public enum JobEnd {
    /** A worker has acknowledged the job. */
    DONE(0),
    SKIPPED(1),
    DISCARDED(2),
    HANDED_OVER(3),
    LOST(4),
    /** The group is finished with the job, but has no record of the cause. */
    FINISHED(5);

    public static final List<String> WIRE_NAMES =
            Arrays.stream(values()).map(JobEnd::wireName).toList();

    private final int stored;

    JobEnd(int stored) {
        this.stored = stored;
    }

    /** Finds the state with this name, in any case, and with or without spaces around it. */
    public static Optional<JobEnd> parse(String text) {
        return Arrays.stream(values())
                .filter(end -> end.name().equalsIgnoreCase(text.strip()))
                .findAny();
    }

    /** @throws IllegalArgumentException if no state has this number */
    public static JobEnd ofStored(int number) {
        return Arrays.stream(values())
                .filter(end -> end.stored == number)
                .findAny()
                .orElseThrow(() -> new IllegalArgumentException("no end of a job has the number " + number));
    }

    public int stored() {
        return stored;
    }

    public String wireName() {
        return name().toLowerCase(Locale.ROOT);
    }
}

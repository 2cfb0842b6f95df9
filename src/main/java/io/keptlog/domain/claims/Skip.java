// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain.claims;

import io.keptlog.domain.message.JobOptions;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/**
 * Why the server itself has skipped a job. A job that somebody has cancelled or skipped has no such reason.
 *
 * @param survivor the offset of the job to which it has given way, or null if it has not or that is forgotten
 */
public record Skip(Cause cause, @Nullable Long survivor) {
    /** Returns whether the server may skip a job with these options. */
    public static boolean canHappenTo(JobOptions options) {
        return options.name() != null || options.expires();
    }

    /** Brokers send the names of the constants to each other, and {@link #stored} is their number in files. */
    public enum Cause {
        GAVE_WAY(0),
        EXPIRED(1);

        private final int stored;

        Cause(int stored) {
            this.stored = stored;
        }

        public int stored() {
            return stored;
        }

        public String wireName() {
            return name().toLowerCase(Locale.ROOT);
        }
    }
}

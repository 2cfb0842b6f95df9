// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive;

import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.function.LongSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Notices when the wall clock jumps, by comparing it with the monotonic one. For one thread. */
final class ClockJumpDetector {
    private static final Logger LOG = LoggerFactory.getLogger(ClockJumpDetector.class);
    private static final Duration JUMP_MIN = Duration.ofMinutes(1);

    /**
     * One reading of the wall clock.
     *
     * @param steadySince the clock has not jumped since this time
     */
    record Reading(Instant now, Instant steadySince) {}

    private final InstantSource clock;
    private final LongSupplier nanos;
    private Reading last;
    private long lastNanos;

    ClockJumpDetector(InstantSource clock, LongSupplier nanos) {
        this.clock = clock;
        this.nanos = nanos;
        Instant now = clock.instant();
        this.last = new Reading(now, now);
        this.lastNanos = nanos.getAsLong();
    }

    Reading read() {
        Instant now = clock.instant();
        long nowNanos = nanos.getAsLong();
        Instant expected = last.now.plusNanos(nowNanos - lastNanos);
        boolean jumped = Duration.between(expected, now).abs().compareTo(JUMP_MIN) > 0;
        if (jumped) {
            LOG.warn("The clock has jumped, which does not age the archive's commits: from={} to={}", expected, now);
        }
        last = new Reading(now, jumped ? now : last.steadySince);
        lastNanos = nowNanos;
        return last;
    }
}

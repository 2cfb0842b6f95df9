// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.send;

import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.Quantities;
import io.keptlog.domain.Times;
import io.keptlog.domain.message.EventAttributes;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import org.jspecify.annotations.Nullable;

/** When groups may hand an event out. Times are rounded up to milliseconds, so that no event comes early. */
public sealed interface DeliveryTime {
    String AT = "deliver_at";
    String AFTER = "deliver_after";
    Duration AHEAD_MAX = Duration.ofDays(366);

    /** Unix milliseconds, or {@link EventAttributes#AT_ONCE}. */
    long millis(Instant now);

    /** The name of the parameter. */
    String field();

    record At(long millis) implements DeliveryTime {
        @Override
        public long millis(Instant now) {
            return millis;
        }

        @Override
        public String field() {
            return AT;
        }
    }

    /** Counts by the server's clock, from the arrival of each batch. */
    record After(Duration delay) implements DeliveryTime {
        @Override
        public long millis(Instant now) {
            return roundedUp(now.plus(delay));
        }

        @Override
        public String field() {
            return AFTER;
        }
    }

    /**
     * @return null if both are null
     * @throws KeptlogException BAD_REQUEST, INVALID_FORMAT
     */
    static @Nullable DeliveryTime of(@Nullable String at, @Nullable String after) {
        if (after == null) {
            return at == null ? null : new At(parseMillis(at));
        }
        if (at != null) {
            throw new KeptlogException(
                    ErrorCode.BAD_REQUEST, "Send only one of 'deliver_at' and 'deliver_after'.", AFTER);
        }
        return Quantities.duration(after.strip())
                .map(After::new)
                .orElseThrow(() -> new KeptlogException(
                        ErrorCode.INVALID_FORMAT,
                        "'deliver_after' must be a duration with its unit, such as 30s, 15m or 2d."
                                + Quantities.durationHint(after),
                        AFTER));
    }

    /** @throws KeptlogException INVALID_FORMAT */
    static long parseMillis(String at) {
        return Times.parse(at)
                .map(DeliveryTime::roundedUp)
                .orElseThrow(() -> new KeptlogException(
                        ErrorCode.INVALID_FORMAT,
                        "'deliver_at' must be a time with its zone, such as 2026-12-26T08:00:00Z. For a duration, use 'deliver_after'.",
                        AT));
    }

    /** A time before 1970, such as the zero time of Go and .NET, is not stored. */
    private static long roundedUp(Instant time) {
        if (time.isBefore(Instant.EPOCH)) {
            return EventAttributes.AT_ONCE;
        }
        return time.isAfter(Instant.ofEpochMilli(Long.MAX_VALUE))
                ? Long.MAX_VALUE
                : time.plusNanos(999_999).truncatedTo(ChronoUnit.MILLIS).toEpochMilli();
    }

    /** @throws KeptlogException BAD_REQUEST */
    static void requireWithinReach(long millis, Instant now, String field) {
        if (millis > roundedUp(now.plus(AHEAD_MAX))) {
            throw new KeptlogException(
                    ErrorCode.BAD_REQUEST,
                    "'" + field + "' must be at most " + AHEAD_MAX.toDays() + " days ahead; the server's time is "
                            + now.truncatedTo(ChronoUnit.SECONDS) + ".",
                    field);
        }
    }
}

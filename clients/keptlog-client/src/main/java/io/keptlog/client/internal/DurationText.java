// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client.internal;

import java.math.BigDecimal;
import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Reads durations as the server writes and takes them, such as {@code 1h 30m}. Texts must be in lower case. */
public final class DurationText {
    private static final Pattern SPAN = Pattern.compile("([0-9]+(?:\\.[0-9]+)?|\\.[0-9]+) ?([a-z]+) ?");

    private static final long MILLI = 1_000;
    private static final long SECOND = 1_000_000;
    private static final long DAY = 86_400 * SECOND;
    private static final long YEAR = 31_557_600 * SECOND;
    /** The microseconds of each unit, by a pattern of its names. */
    private static final Map<String, Long> UNITS = Map.of(
            "us|usec|micros|microseconds?",
            1L,
            "ms|msec|millis|milliseconds?",
            MILLI,
            "s|secs?|seconds?",
            SECOND,
            "m|mins?|minutes?",
            60 * SECOND,
            "h|hrs?|hours?",
            3_600 * SECOND,
            "d|days?",
            DAY,
            "w|weeks?",
            7 * DAY,
            "months?",
            YEAR / 12,
            "y|years?",
            YEAR);

    private DurationText() {}

    /** Returns nothing if the text is no duration. */
    public static Optional<Duration> parse(String text) {
        return micros(text)
                .filter(micros -> !text.isEmpty())
                .map(micros -> Duration.of(micros.longValue(), ChronoUnit.MICROS));
    }

    public static Optional<BigDecimal> micros(String written) {
        String text = written.startsWith("p") ? withoutIsoMarks(written) : written;
        BigDecimal total = BigDecimal.ZERO;
        Matcher span = SPAN.matcher(text);
        for (int from = 0; from < text.length(); from = span.end()) {
            Optional<Long> unit = span.region(from, text.length()).lookingAt() ? unit(span.group(2)) : Optional.empty();
            if (unit.isEmpty()) {
                return Optional.empty();
            }
            total = total.add(new BigDecimal(span.group(1)).multiply(BigDecimal.valueOf(unit.get())));
        }
        return Optional.of(total);
    }

    /** Rewrites a period of ISO 8601, in which an M means months before the T and minutes after it. */
    private static String withoutIsoMarks(String period) {
        List<String> parts = List.of(period.substring(1).split("t", 2));
        return parts.get(0).replace("m", "month") + (parts.size() > 1 ? parts.get(1) : "");
    }

    private static Optional<Long> unit(String name) {
        return UNITS.entrySet().stream()
                .filter(unit -> name.matches(unit.getKey()))
                .map(Map.Entry::getValue)
                .findAny();
    }
}

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain;

import java.math.BigDecimal;
import java.math.BigInteger;
import java.math.RoundingMode;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.function.ToLongFunction;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Parses sizes and durations as people type them: {@code "128 MiB"}, {@code "10G"}, {@code "10Gi"}, {@code "7 days"}, {@code "1h 30min"},
 * {@code "1.5h"}, {@code "PT1H"}. Results are unsigned 64-bit numbers of bytes or microseconds; a value that does not fit is invalid. A
 * fraction of a larger unit is rounded up, so that it never becomes 0, which often means "no limit". A duration in the unit {@code M} is
 * invalid, because people write it for both minutes and months.
 */
public final class Quantities {
    private static final BigInteger U64_END = BigInteger.ONE.shiftLeft(64);
    private static final int TEXT_MAX_CHARS = 64;
    private static final String NUMBER = "([0-9]+(?:\\.[0-9]+)?|\\.[0-9]+)";
    private static final Pattern SIZE = Pattern.compile(NUMBER + " ?(?:([kmgtp])(i)?)?b?", Pattern.CASE_INSENSITIVE);
    private static final String SIZE_PREFIXES = "kmgtp";
    private static final int DECIMAL_STEP = 1000;
    private static final int BINARY_STEP = 1024;
    private static final Pattern WHOLE_MILLIS = Pattern.compile("[0-9]{1,9}ms");
    private static final Pattern SPAN = Pattern.compile(NUMBER + " ?([A-Za-z]+) ?");
    private static final Pattern CAPITAL_M = Pattern.compile("(?<=[0-9] ?)M(?![A-Za-z])");
    /** ISO 8601. Each # stands for a number. */
    private static final Pattern PERIOD = Pattern.compile(
            "P(?!$)(?:#Y)?(?:#M)?(?:#W)?(?:#D)?(?:T(?!$)(?:#H)?(?:#M)?(?:#S)?)?".replace("#", NUMBER),
            Pattern.CASE_INSENSITIVE);

    private static final List<String> PERIOD_UNITS = List.of("y", "month", "w", "d", "h", "min", "s");
    private static final long SECOND_MICROS = 1_000_000;
    private static final long MICRO_NANOS = 1_000;
    private static final long DAY_MICROS = 86_400 * SECOND_MICROS;
    /** 365.25 days; a month is a twelfth of it. Iggy's clients use the same values. */
    public static final long YEAR_MICROS = 31_557_600 * SECOND_MICROS;

    private Quantities() {}

    /** A size in bytes, in which K and KB are 1,000 and Ki and KiB are 1,024; empty if the text is invalid. */
    public static Optional<Long> bytes(String text) {
        return bytes(text, DECIMAL_STEP);
    }

    /** Like {@link #bytes(String)}, but K and KB are 1,024 too, as in the settings of Spring and of the JVM. */
    public static Optional<Long> binaryBytes(String text) {
        return bytes(text, BINARY_STEP);
    }

    private static Optional<Long> bytes(String text, int step) {
        Matcher m = SIZE.matcher(text);
        if (text.length() > TEXT_MAX_CHARS || !m.matches()) {
            return Optional.empty();
        }
        var number = new BigDecimal(m.group(1));
        if (m.group(2) == null) {
            return number.stripTrailingZeros().scale() > 0 ? Optional.empty() : unsigned(number);
        }
        int power = SIZE_PREFIXES.indexOf(m.group(2).toLowerCase(Locale.ROOT)) + 1;
        return unsigned(number.multiply(
                BigDecimal.valueOf(m.group(3) == null ? step : BINARY_STEP).pow(power)));
    }

    /** A duration in microseconds, which is also the unit of a plain number; empty if the text is invalid. */
    public static Optional<Long> micros(String text) {
        return number(text).or(() -> microsWithUnit(text));
    }

    /** A duration that names its unit; empty for a plain number, or if the text is invalid. */
    public static Optional<Duration> duration(String text) {
        return microsWithUnit(text)
                .map(micros -> Duration.ofSeconds(
                        Long.divideUnsigned(micros, SECOND_MICROS),
                        Long.remainderUnsigned(micros, SECOND_MICROS) * MICRO_NANOS));
    }

    /**
     * For the end of the message that refuses this duration: a space and a sentence with the spellings that were probably meant.
     * Returns an empty string unless the text has no unit or the unit M.
     */
    public static String durationHint(String text) {
        String plain = text.strip();
        if (plain.length() <= TEXT_MAX_CHARS && plain.matches(NUMBER)) {
            return " Write #ms for milliseconds, #s for seconds or #d for days.".replace("#", plain);
        }
        String minutes = CAPITAL_M.matcher(plain).replaceAll("m");
        return microsWithUnit(plain).isEmpty() && microsWithUnit(minutes).isPresent()
                ? " The unit M is ambiguous: write " + minutes + " for minutes, or "
                        + CAPITAL_M.matcher(plain).replaceAll("months") + " for months."
                : "";
    }

    /** Whether this duration is a plain number. The numbers for the default and for "never", 0 and 2^64 - 1, need no unit. */
    public static boolean lacksUnit(String text) {
        return number(text.strip()).filter(value -> value != 0 && value != -1).isPresent();
    }

    private static Optional<Long> microsWithUnit(String text) {
        if (text.isEmpty() || text.length() > TEXT_MAX_CHARS) {
            return Optional.empty();
        }
        // The libraries send such a duration with each request for jobs.
        if (WHOLE_MILLIS.matcher(text).matches()) {
            return Optional.of(TimeUnit.MILLISECONDS.toMicros(Long.parseLong(text, 0, text.length() - 2, 10)));
        }
        BigDecimal total = BigDecimal.ZERO;
        Matcher period = PERIOD.matcher(text);
        if (period.matches()) {
            for (int i = 0; i < PERIOD_UNITS.size(); i++) {
                if (period.group(i + 1) != null) {
                    total = total.add(times(period.group(i + 1), unitMicros(PERIOD_UNITS.get(i))));
                }
            }
            return unsigned(total);
        }
        Matcher span = SPAN.matcher(text);
        for (int from = 0; from < text.length(); from = span.end()) {
            long unit = span.region(from, text.length()).lookingAt() ? unitMicros(span.group(2)) : 0;
            if (unit == 0) {
                return Optional.empty();
            }
            total = total.add(times(span.group(1), unit));
        }
        return unsigned(total);
    }

    private static BigDecimal times(String number, long unit) {
        return new BigDecimal(number).multiply(BigDecimal.valueOf(unit));
    }

    /** An unsigned duration in the largest unit, up to days, that leaves no fraction. */
    public static String writtenMicros(long micros) {
        return written(micros, List.of("d", "h", "m", "s", "ms", "us"), Quantities::unitMicros);
    }

    /** An unsigned size in the largest unit that leaves no fraction. */
    public static String writtenBytes(long bytes) {
        return written(
                bytes,
                List.of("TiB", "TB", "GiB", "GB", "MiB", "MB", "KiB", "B"),
                unit -> bytes("1" + unit).orElseThrow());
    }

    private static String written(long amount, List<String> units, ToLongFunction<String> size) {
        String unit = units.stream()
                .filter(one -> Long.remainderUnsigned(amount, size.applyAsLong(one)) == 0)
                .findFirst()
                .orElseThrow();
        return Long.toUnsignedString(Long.divideUnsigned(amount, size.applyAsLong(unit))) + unit;
    }

    /** A plain number; empty if the text is invalid. */
    public static Optional<Long> number(String text) {
        return !text.isEmpty()
                        && text.length() <= TEXT_MAX_CHARS
                        && text.chars().allMatch(c -> c >= '0' && c <= '9')
                ? unsigned(new BigDecimal(text))
                : Optional.empty();
    }

    /** 0 for an unknown unit. Case does not matter, except that M is no unit. */
    private static long unitMicros(String unit) {
        if (unit.equals("M")) {
            return 0;
        }
        return switch (unit.toLowerCase(Locale.ROOT)) {
            case "us", "usec", "micros", "microsecond", "microseconds" -> 1;
            case "ms", "msec", "millis", "millisecond", "milliseconds" -> 1_000;
            case "s", "sec", "secs", "second", "seconds" -> SECOND_MICROS;
            case "m", "min", "mins", "minute", "minutes" -> 60 * SECOND_MICROS;
            case "h", "hr", "hrs", "hour", "hours" -> 3_600 * SECOND_MICROS;
            case "d", "day", "days" -> DAY_MICROS;
            case "w", "week", "weeks" -> 7 * DAY_MICROS;
            case "month", "months" -> YEAR_MICROS / 12;
            case "y", "year", "years" -> YEAR_MICROS;
            default -> 0;
        };
    }

    private static Optional<Long> unsigned(BigDecimal value) {
        BigInteger whole = value.setScale(0, RoundingMode.CEILING).toBigInteger();
        return whole.compareTo(U64_END) < 0 ? Optional.of(whole.longValue()) : Optional.empty();
    }
}

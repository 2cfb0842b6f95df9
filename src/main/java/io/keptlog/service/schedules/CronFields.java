// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.schedules;

import com.github.benmanes.caffeine.cache.Cache;
import com.github.benmanes.caffeine.cache.Caffeine;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import java.time.LocalDate;
import java.time.LocalDateTime;
import java.time.temporal.ChronoField;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.regex.Pattern;
import org.springframework.scheduling.support.CronExpression;

/**
 * A parsed cron expression, with the five fields of Unix. Each field is a set of bits, in which bit n is set if the
 * value n matches. Spring's parser is given only one field at a time, because it combines the day of the month and the
 * day of the week differently from Unix.
 *
 * @param weekdays the days of the week, from bit 1 for Monday to bit 7 for Sunday
 * @param eitherDay true if a day needs to match only one of the day of the month and the day of the week. In Unix, it
 *     must match both if one of these two fields begins with a star
 * @param fixed true if the expression names fixed times of day, which means that neither the minute nor the hour begins
 *     with a star
 * @param everyHour true if the hour is a single star
 */
record CronFields(
        long minutes,
        long hours,
        long days,
        long months,
        long weekdays,
        boolean eitherDay,
        boolean fixed,
        boolean everyHour) {
    static final int TEXT_MAX_CHARS = 500;

    private static final int DAY_MINUTES = 24 * 60;
    /** Shifted by a day from 1 to 7, this has the bits of all days of a month with that day's weekday. */
    private static final long EVERY_SEVENTH_BIT = 1L | 1L << 7 | 1L << 14 | 1L << 21 | 1L << 28;

    private static final Pattern ZONE_PREFIX = Pattern.compile("(?i)(CRON_)?TZ ?=");
    private static final String USE_EVERY = "For a fixed interval, set 'every' in place of 'cron'.";
    private static final Map<String, String> NAMES = new TreeMap<>(Map.of(
            "@yearly", "0 0 1 1 *",
            "@annually", "0 0 1 1 *",
            "@monthly", "0 0 1 * *",
            "@weekly", "0 0 * * 0",
            "@daily", "0 0 * * *",
            "@midnight", "0 0 * * *",
            "@hourly", "0 * * * *"));

    private static final Cache<String, CronFields> PARSED =
            Caffeine.newBuilder().maximumSize(10_000).build();

    private enum Field {
        MINUTE("minute", "0 %s * * * *", ChronoField.MINUTE_OF_HOUR, "0 to 59"),
        HOUR("hour", "0 0 %s * * *", ChronoField.HOUR_OF_DAY, "0 to 23"),
        DAY("day of the month", "0 0 0 %s * *", ChronoField.DAY_OF_MONTH, "1 to 31"),
        MONTH("month", "0 0 0 1 %s *", ChronoField.MONTH_OF_YEAR, "1 to 12, or JAN to DEC"),
        WEEKDAY("day of the week", "0 0 0 * * %s", ChronoField.DAY_OF_WEEK, "0 to 7, or SUN to SAT");

        /**
         * The syntax of one item in a list. It excludes the extensions that Spring would accept, such as L, W and #.
         */
        private static final Pattern ITEM =
                Pattern.compile("(\\*|V(-V)?)(/[0-9]{1,2})?".replace("V", "([0-9]{1,2}|[A-Z]{3})"));
        /**
         * A Monday, January 1 at midnight. Every field has its first value then, so one search from here finds all its
         * values.
         */
        private static final LocalDateTime START = LocalDateTime.of(2024, 1, 1, 0, 0);

        private final String label;
        private final String springTemplate;
        private final ChronoField unit;
        private final String allowed;

        Field(String label, String springTemplate, ChronoField unit, String allowed) {
            this.label = label;
            this.springTemplate = springTemplate;
            this.unit = unit;
            this.allowed = allowed;
        }

        long parse(String text) {
            long bits = 0;
            for (String item : text.toUpperCase(Locale.ROOT).split(",", -1)) {
                if (!ITEM.matcher(item).matches()) {
                    throw invalid(text);
                }
                try {
                    bits |= matches(
                            CronExpression.parse(springTemplate.replace("%s", this == WEEKDAY ? weekday(item) : item)));
                } catch (IllegalArgumentException outOfRange) {
                    throw invalid(text);
                }
            }
            return bits;
        }

        /**
         * Rewrites a day of the week so that Spring reads it as Unix does. Spring begins a star on Monday instead of
         * Sunday, and reads a range from Sunday to Sunday as the whole week.
         */
        private static String weekday(String item) {
            return item.replace("*", "0-6").replaceFirst("^(SUN|0?7)-(SUN|0?7)(/.*)?$", "0");
        }

        private long matches(CronExpression expression) {
            LocalDateTime end = START.plus(1, unit.getRangeUnit());
            long bits = 0;
            LocalDateTime time = expression.next(START.minusSeconds(1));
            for (; time != null && time.isBefore(end); time = expression.next(time)) {
                bits |= 1L << time.get(unit);
            }
            return bits;
        }

        private KeptlogException invalid(String text) {
            return refusal("The " + label + " in 'cron' cannot be '" + text + "'. It takes *, values from " + allowed
                    + ", rising ranges such as 1-5, steps such as */2, and lists of these."
                    + (text.contains("/") ? " " + USE_EVERY : ""));
        }
    }

    /** @throws KeptlogException BAD_REQUEST if the text is not a valid expression */
    static CronFields parse(String text) {
        if (text.length() > TEXT_MAX_CHARS) {
            throw refusal("'cron' can have at most " + TEXT_MAX_CHARS + " characters.");
        }
        return PARSED.get(text, CronFields::read);
    }

    private static CronFields read(String text) {
        if (ZONE_PREFIX.matcher(text).lookingAt()) {
            throw refusal("'cron' cannot begin with CRON_TZ= or TZ=. Name the time zone in 'zone' instead.");
        }
        List<String> parts = List.of(NAMES.getOrDefault(text.strip().toLowerCase(Locale.ROOT), text.strip())
                .split("\\s+", -1));
        if (parts.size() != Field.values().length) {
            throw refusal(
                    "'cron' must have five fields (minute, hour, day of the month, month and day of the week), or be one of "
                            + String.join(", ", NAMES.keySet()) + ". It has no seconds, year or command. " + USE_EVERY);
        }
        return new CronFields(
                Field.MINUTE.parse(parts.get(0)),
                Field.HOUR.parse(parts.get(1)),
                Field.DAY.parse(parts.get(2)),
                Field.MONTH.parse(parts.get(3)),
                Field.WEEKDAY.parse(parts.get(4)),
                /* eitherDay= */ !parts.get(2).startsWith("*") && !parts.get(4).startsWith("*"),
                /* fixed= */ !parts.get(0).startsWith("*") && !parts.get(1).startsWith("*"),
                /* everyHour= */ parts.get(1).equals("*"));
    }

    private static KeptlogException refusal(String reason) {
        return new KeptlogException(ErrorCode.BAD_REQUEST, reason, "cron");
    }

    /**
     * Counts the matching minutes in a period of local time. The work grows with the number of months in the period.
     *
     * @param fromSecond the beginning, in seconds of local time since the beginning of 1970
     * @param toSecond the end, which is not included
     */
    long count(long fromSecond, long toSecond) {
        long from = Math.ceilDiv(fromSecond, 60);
        long end = Math.ceilDiv(toSecond, 60);
        long count = 0;
        while (from < end) {
            LocalDate firstDay =
                    LocalDate.ofEpochDay(Math.floorDiv(from, DAY_MINUTES)).withDayOfMonth(1);
            long monthStart = firstDay.toEpochDay() * DAY_MINUTES;
            long to = Math.min(end, monthStart + (long) firstDay.lengthOfMonth() * DAY_MINUTES);
            if (has(months, firstDay.getMonthValue())) {
                long matchingDays = matchingDays(firstDay);
                count += countBefore(matchingDays, (int) (to - monthStart))
                        - countBefore(matchingDays, (int) (from - monthStart));
            }
            from = to;
        }
        return count;
    }

    /** Returns one bit for each matching day of the month that begins on this date. Day 1 is bit 1. */
    private long matchingDays(LocalDate firstDay) {
        long byWeekday = 0;
        for (int day = 1; day <= 7; day++) {
            if (has(weekdays, firstDay.getDayOfWeek().plus(day - 1).getValue())) {
                byWeekday |= EVERY_SEVENTH_BIT << day;
            }
        }
        return eitherDay ? days | byWeekday : days & byWeekday;
    }

    /** Counts the matches from the beginning of a month up to one of its minutes, which is not included. */
    private long countBefore(long matchingDays, int minuteOfMonth) {
        int day = minuteOfMonth / DAY_MINUTES + 1;
        int hour = minuteOfMonth % DAY_MINUTES / 60;
        long inHour = has(hours, hour) ? below(minutes, minuteOfMonth % 60) : 0;
        long inDay = has(matchingDays, day) ? below(hours, hour) * Long.bitCount(minutes) + inHour : 0;
        return below(matchingDays, day) * Long.bitCount(hours) * Long.bitCount(minutes) + inDay;
    }

    private static boolean has(long bits, int value) {
        return (bits >> value & 1) != 0;
    }

    /** Counts the values in a set of bits that are less than the given one. */
    private static long below(long bits, int value) {
        return Long.bitCount(bits & ((1L << value) - 1));
    }
}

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
 * The local times that a cron expression of Unix matches. Each field is a set of bits. Spring's parser reads one field at
 * a time, because it combines the two fields for days differently from Unix.
 *
 * @param weekdays Monday is bit 1, and Sunday is bit 7
 * @param eitherDay whether a day matches if one of its two fields does. That is so unless one of them begins with a star
 * @param fixed whether neither the minute nor the hour begins with a star
 */
record CronFields(long minutes, long hours, long days, long months, long weekdays, boolean eitherDay, boolean fixed) {
    static final int TEXT_MAX_CHARS = 500;

    private static final int DAY_MINUTES = 24 * 60;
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

        /** Keeps out what only Spring knows, such as L, W and #. */
        private static final Pattern ITEM =
                Pattern.compile("(\\*|V(-V)?)(/[0-9]{1,2})?".replace("V", "([0-9]{1,2}|[A-Z]{3})"));
        /** The first minute, hour, day, month and day of the week at once. */
        private static final LocalDateTime START = LocalDateTime.of(2024, 1, 1, 0, 0);

        private final String label;
        private final String alone;
        private final ChronoField unit;
        private final String allowed;

        Field(String label, String alone, ChronoField unit, String allowed) {
            this.label = label;
            this.alone = alone;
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
                    bits |= matches(CronExpression.parse(alone.replace("%s", this == WEEKDAY ? weekday(item) : item)));
                } catch (IllegalArgumentException outOfRange) {
                    throw invalid(text);
                }
            }
            return bits;
        }

        /** Spring's week begins on Monday, and it takes a range from Sunday to Sunday for the whole week. */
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
                    + ", rising ranges such as 1-5, steps such as */2, and lists of these.");
        }
    }

    /** @throws KeptlogException BAD_REQUEST */
    static CronFields parse(String text) {
        if (text.length() > TEXT_MAX_CHARS) {
            throw refusal("'cron' can have at most " + TEXT_MAX_CHARS + " characters.");
        }
        return PARSED.get(text, CronFields::read);
    }

    private static CronFields read(String text) {
        List<String> parts = List.of(NAMES.getOrDefault(text.strip().toLowerCase(Locale.ROOT), text.strip())
                .split("\\s+", -1));
        if (parts.size() != Field.values().length) {
            throw refusal(
                    "'cron' must have five fields (minute, hour, day of the month, month and day of the week), or be one of "
                            + String.join(", ", NAMES.keySet()) + ". For seconds, use 'every'.");
        }
        return new CronFields(
                Field.MINUTE.parse(parts.get(0)),
                Field.HOUR.parse(parts.get(1)),
                Field.DAY.parse(parts.get(2)),
                Field.MONTH.parse(parts.get(3)),
                Field.WEEKDAY.parse(parts.get(4)),
                /* eitherDay= */ !parts.get(2).startsWith("*") && !parts.get(4).startsWith("*"),
                /* fixed= */ !parts.get(0).startsWith("*") && !parts.get(1).startsWith("*"));
    }

    private static KeptlogException refusal(String reason) {
        return new KeptlogException(ErrorCode.BAD_REQUEST, reason, "cron");
    }

    /**
     * Counts the matches a day at a time, so that years take only microseconds.
     *
     * @param fromSecond a local time, in seconds since the beginning of 1970
     * @param toSecond exclusive
     */
    long count(long fromSecond, long toSecond) {
        long end = Math.ceilDiv(toSecond, 60);
        long count = 0;
        for (long from = Math.ceilDiv(fromSecond, 60); from < end; ) {
            long day = Math.floorDiv(from, DAY_MINUTES);
            long midnight = day * DAY_MINUTES;
            long to = Math.min(end, midnight + DAY_MINUTES);
            if (matches(LocalDate.ofEpochDay(day))) {
                count += countBefore((int) (to - midnight)) - countBefore((int) (from - midnight));
            }
            from = to;
        }
        return count;
    }

    private long countBefore(int minuteOfDay) {
        int hour = minuteOfDay / 60;
        return below(hours, hour) * Long.bitCount(minutes) + (has(hours, hour) ? below(minutes, minuteOfDay % 60) : 0);
    }

    private boolean matches(LocalDate date) {
        boolean day = has(days, date.getDayOfMonth());
        boolean weekday = has(weekdays, date.getDayOfWeek().getValue());
        return has(months, date.getMonthValue()) && (eitherDay ? day || weekday : day && weekday);
    }

    private static boolean has(long bits, int value) {
        return (bits >> value & 1) != 0;
    }

    private static long below(long bits, int value) {
        return Long.bitCount(bits & ((1L << value) - 1));
    }
}

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.schedules;

import io.keptlog.domain.catalog.ScheduleEntry.Settings;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.service.ChangeWarnings;
import io.keptlog.service.ChangeWarnings.Code;
import io.keptlog.service.ChangeWarnings.Notice;
import java.math.BigDecimal;
import java.math.RoundingMode;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** Warns of settings that are valid, but probably do not do what their author expects. */
public final class ScheduleWarnings {
    /** Finds months or years in a duration. In ISO 8601, an M means months only before the T. */
    private static final Pattern CALENDAR_UNIT =
            Pattern.compile("^(?i:P[^T]*[YM])|^(?![Pp]).*[0-9] ?(M|(?i:months?|y|years?))(?![A-Za-z])");

    private static final Pattern CAPITAL_M = Pattern.compile("([0-9.]+) ?M");
    /** Matches an item of a cron field that has a step. Group 1 is the end of its range, if it has one. */
    private static final Pattern STEP = Pattern.compile("[^-/]+(-[^/]+)?/([0-9]+)");

    /** The five fields of an expression, in their order. */
    private static final List<Cycle> CYCLES = List.of(
            new Cycle(60, "hour", "m"),
            new Cycle(24, "day", "h"),
            new Cycle(31, "month", "d"),
            new Cycle(12, "year", null),
            new Cycle(7, "week", "d"));

    /**
     * @param values how many values the field has
     * @param period the period after which the field begins again
     * @param unit the field's unit in a duration, or null for months, which have no fixed length
     */
    private record Cycle(int values, String period, @Nullable String unit) {}

    private ScheduleWarnings() {}

    /**
     * @param settings the result of {@link ScheduleRules#check}
     * @param writtenEvery the interval as the user wrote it, because the settings no longer have its unit
     */
    public static List<Notice> of(TopicEntry topic, Settings settings, @Nullable String writtenEvery) {
        var found = new ArrayList<Notice>();
        String cron = settings.cron();
        if (cron != null) {
            ofSteps(cron).ifPresent(found::add);
        }
        if (writtenEvery != null && CALENDAR_UNIT.matcher(writtenEvery).find()) {
            found.add(ofCalendarUnit(writtenEvery, settings.everyMillis()));
        }
        if (settings.key() != null) {
            topic.groups().values().stream()
                    .flatMap(group -> ChangeWarnings.ofScheduleKey(group).stream())
                    .findFirst()
                    .ifPresent(found::add);
        }
        return found;
    }

    private static Notice ofCalendarUnit(String every, long millis) {
        String days = BigDecimal.valueOf(millis)
                .divide(BigDecimal.valueOf(Duration.ofDays(1).toMillis()), 2, RoundingMode.HALF_UP)
                .stripTrailingZeros()
                .toPlainString();
        Matcher minutes = CAPITAL_M.matcher(every);
        return new Notice(
                Code.CALENDAR_INTERVAL,
                "'every' is a fixed interval of " + days + " days. To follow the calendar, set 'cron' to @monthly or"
                        + " @yearly instead."
                        + (minutes.matches()
                                ? " A capital M means months. For minutes, write " + minutes.group(1) + "m."
                                : ""));
    }

    /** Finds the first step whose times are not evenly spaced, because cron restarts it with each hour, day and so on. */
    private static Optional<Notice> ofSteps(String cron) {
        String[] fields = cron.split(" ", -1);
        for (int i = 0; i < fields.length; i++) {
            Cycle cycle = CYCLES.get(i);
            for (String item : fields[i].split(",", -1)) {
                Matcher matcher = STEP.matcher(item);
                int step = matcher.matches() ? Integer.parseInt(matcher.group(2)) : 1;
                // Whoever writes a range such as 8-18/5 expects the step to end with it.
                if (cycle.values % step != 0 && (step > cycle.values || matcher.group(1) == null)) {
                    return Optional.of(new Notice(
                            Code.UNEVEN_STEP,
                            "The step in '" + item + "' begins anew in each " + cycle.period
                                    + ", so it does not give an interval of that length. "
                                    + (cycle.unit == null
                                            ? "List the months that you mean."
                                            : "For a fixed interval, set 'every' to " + step + cycle.unit
                                                    + " in place of 'cron'.")));
                }
            }
        }
        return Optional.empty();
    }
}

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.schedules;

import java.util.List;
import java.util.Optional;
import java.util.function.Predicate;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** Finds the steps of a cron expression that give no fixed interval, because cron restarts a step with each hour, day and so on. */
final class CronSteps {
    /** Matches an item of a field that has a step. Group 1 is the end of its range, if it has one. */
    private static final Pattern STEP = Pattern.compile("[^-/]+(-[^/]+)?/([0-9]{1,9})");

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
    private record Cycle(
            int values, String period, @Nullable String unit) {}

    private record Step(String item, int length, boolean hasRange, Cycle cycle) {
        String explained() {
            return "The step in '" + item + "' begins anew in each " + cycle.period
                    + ", so it does not give an interval of that length. "
                    + (cycle.unit == null
                            ? "List the months that you mean."
                            : "For a fixed interval, set 'every' to " + length + cycle.unit + " in place of 'cron'.");
        }
    }

    private CronSteps() {}

    /** Explains the first step that is longer than its field, such as 90 minutes. */
    static Optional<String> beyondItsField(String cron) {
        return first(cron, step -> step.length > step.cycle.values);
    }

    /** Explains the first step that does not divide its field. Whoever writes a range such as 8-18/5 expects the step to end with it. */
    static Optional<String> uneven(String cron) {
        return first(cron, step -> !step.hasRange && step.cycle.values % step.length != 0);
    }

    /** @param cron a valid expression, with one space between its fields */
    private static Optional<String> first(String cron, Predicate<Step> wanted) {
        String[] fields = cron.split(" ", -1);
        for (int i = 0; i < fields.length; i++) {
            for (String item : fields[i].split(",", -1)) {
                Matcher matcher = STEP.matcher(item);
                if (matcher.matches()) {
                    var step =
                            new Step(item, Integer.parseInt(matcher.group(2)), matcher.group(1) != null, CYCLES.get(i));
                    if (wanted.test(step)) {
                        return Optional.of(step.explained());
                    }
                }
            }
        }
        return Optional.empty();
    }
}

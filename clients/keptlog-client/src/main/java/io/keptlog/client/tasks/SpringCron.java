// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client.tasks;

import java.util.Locale;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Translates the six fields of Spring's {@code CronExpression} into the five of Unix, which the server takes. */
final class SpringCron {
    private static final int UNIX_FIELDS = 5;
    private static final Pattern EVERY_DAY = Pattern.compile("[*?]");
    /** Finds L, W and #, but not the W of WED. */
    private static final Pattern EXTENSION = Pattern.compile("L|W(?!ED)|#");

    private SpringCron() {}

    /** Returns an expression with the same times. Five fields and names stay as they are, and the server checks them. */
    static String toUnix(String expression) {
        String[] fields = expression.strip().toUpperCase(Locale.ROOT).split("\\s+", -1);
        if (fields.length == UNIX_FIELDS || (fields.length == 1 && fields[0].startsWith("@"))) {
            return expression.strip();
        }
        if (fields.length != UNIX_FIELDS + 1) {
            throw refusal(
                    expression, "must have the five fields of Unix or the six of Spring, or be a name such as @daily.");
        }
        String day = fields[3];
        String weekday = fields[5];
        if (!fields[0].matches("0+")) {
            throw refusal(expression, "must have 0 as its seconds. For an interval below a minute, use every.");
        }
        if (EXTENSION.matcher(day + " " + weekday).find()) {
            throw refusal(expression, "must not have L, W or #. Let it fire daily, and check the date in the handler.");
        }
        if (!EVERY_DAY.matcher(day).matches() && !EVERY_DAY.matcher(weekday).matches()) {
            throw refusal(
                    expression,
                    "restricts both the day of the month and the day of the week. Spring then needs both to match,"
                            + " but cron only one. Keep one of them, and check the other in the handler.");
        }
        String weekdays =
                Stream.of(weekday.split(",", -1)).map(SpringCron::weekdays).collect(Collectors.joining(","));
        return String.join(" ", fields[1], fields[2], day.equals("?") ? "*" : day, fields[4], weekdays);
    }

    /** Spring begins a star's steps on Monday, and Unix on Sunday. */
    private static String weekdays(String item) {
        return item.equals("?") ? "*" : item.replace("*/", "1-7/");
    }

    private static IllegalArgumentException refusal(String expression, String why) {
        return new IllegalArgumentException("The cron expression \"" + expression + "\" " + why);
    }
}

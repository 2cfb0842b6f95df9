// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.terminal;

import java.nio.file.AccessDeniedException;
import java.nio.file.NoSuchFileException;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.HexFormat;
import java.util.List;
import java.util.Locale;
import java.util.regex.Pattern;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.PropertyNamingStrategies;
import tools.jackson.databind.json.JsonMapper;

/** How commands print sizes, JSON, tables, errors and progress. */
public final class Output {
    public static final JsonMapper JSON = JsonMapper.builder()
            .propertyNamingStrategy(PropertyNamingStrategies.SNAKE_CASE)
            .build();
    /** The codes of errors that do not come from the server. */
    public static final String MISUSED = "invalid_arguments";

    public static final String FAILED = "command_failed";

    private static final String[] UNITS = {"B", "KiB", "MiB", "GiB", "TiB", "PiB"};
    private static final double UNIT_STEP = 1024;
    private static final List<String> API_UNITS = List.of("B", "KB", "MB", "GB", "TB", "PB");
    private static final double API_UNIT_STEP = 1000;

    private static final Pattern ALLOWED_CONTROL = Pattern.compile("[\\x7f-\\x9f]");

    /** Whether the command that is running was asked for JSON. */
    private static volatile boolean jsonErrors;

    private Output() {}

    public static void setJsonErrors(boolean json) {
        jsonErrors = json;
    }

    /**
     * Prints why a command has failed, as text or as one JSON object in the form of the server's errors.
     *
     * @param advice lines that follow the reason, but not in JSON
     */
    public static void error(String code, String reason, String... advice) {
        error(JSON.createObjectNode().put("code", code).put("reason", reason), reason, advice);
    }

    public static void error(JsonNode json, String reason, String... advice) {
        System.err.println(
                jsonErrors ? json(json) : Terminal.escaped((reason + "\n" + String.join("\n", advice)).strip()));
    }

    /** Prints one line on standard error. The text may come from a server. */
    public static void notice(String text) {
        System.err.println(Terminal.oneLine(text));
    }

    public static void warn(String text) {
        notice("Warning: " + text);
    }

    public static String json(Object value) {
        return withoutControls(JSON.writeValueAsString(value));
    }

    /** Escapes the control characters that JSON allows in its strings. A terminal obeys some of them. */
    static String withoutControls(String json) {
        return ALLOWED_CONTROL
                .matcher(json)
                .replaceAll(found ->
                        "\\\\u" + HexFormat.of().toHexDigits(found.group().charAt(0)));
    }

    public static String size(long bytes) {
        int unit = 0;
        double value = (double) bytes;
        while (value >= UNIT_STEP && unit < UNITS.length - 1) {
            value /= UNIT_STEP;
            unit++;
        }
        return unit == 0
                ? String.format(Locale.ROOT, "%.0f %s", value, UNITS[unit])
                : String.format(Locale.ROOT, "%.1f %s", value, UNITS[unit]);
    }

    /** Converts a size of the API, such as "4.9 MB", to the units of all other sizes. */
    public static String size(JsonNode text) {
        String[] parts = text.asString("").split(" ", -1);
        int unit = parts.length == 2 ? API_UNITS.indexOf(parts[1]) : -1;
        return unit < 0
                ? text.asString("")
                : size(Math.round(Double.parseDouble(parts[0]) * Math.pow(API_UNIT_STEP, unit)));
    }

    /** A time of the API, to the second. */
    public static String time(JsonNode micros) {
        return Instant.EPOCH
                .plus(micros.asLong(0), ChronoUnit.MICROS)
                .truncatedTo(ChronoUnit.SECONDS)
                .toString();
    }

    /** For example "1 message" or "2 messages". */
    public static String count(long number, String noun) {
        return number + " " + noun + (number == 1 ? "" : "s");
    }

    /** The first line about a stream, a topic or a user. */
    public static String heading(String name, JsonNode resource) {
        return name + " (ID " + resource.path("id").asString() + "), created " + time(resource.path("created_at"));
    }

    /** The message of an exception. For some, Java gives only the name of the file. */
    public static String reason(Exception failure) {
        return switch (failure) {
            case NoSuchFileException e -> "File not found: " + e.getFile();
            case AccessDeniedException e -> "Permission denied: " + e.getFile();
            default -> failure.getMessage() == null ? failure.toString() : failure.getMessage();
        };
    }

    /** For example 850 ms, 12 s, 5 min, 3 h, 4 days: rounded down, with the largest unit that gives at least 2. */
    public static String duration(long millis) {
        if (millis < 2 * Duration.ofSeconds(1).toMillis()) {
            return millis + " ms";
        }
        Duration time = Duration.ofMillis(millis);
        if (time.toMinutes() < 2) {
            return time.toSeconds() + " s";
        }
        if (time.toHours() < 2) {
            return time.toMinutes() + " min";
        }
        return time.toDays() < 2 ? time.toHours() + " h" : time.toDays() + " days";
    }

    /** Prints in one line why a command did nothing, and returns the exit code. */
    public static int refuse(String what, String why, int exitCode) {
        error(FAILED, what + ": " + why);
        return exitCode;
    }
}

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli;

import io.keptlog.storage.tools.Verifier.ProgressListener;
import java.nio.file.AccessDeniedException;
import java.nio.file.NoSuchFileException;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.function.Function;
import java.util.stream.Collectors;
import me.tongfei.progressbar.ConsoleProgressBarConsumer;
import me.tongfei.progressbar.ProgressBar;
import me.tongfei.progressbar.ProgressBarBuilder;
import me.tongfei.progressbar.ProgressBarStyle;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.PropertyNamingStrategies;
import tools.jackson.databind.json.JsonMapper;

/** How commands print sizes, JSON, tables, errors and progress. */
final class Output {
    static final JsonMapper JSON = JsonMapper.builder()
            .propertyNamingStrategy(PropertyNamingStrategies.SNAKE_CASE)
            .build();
    /** The codes of errors that do not come from the server. */
    static final String MISUSED = "invalid_arguments";

    static final String FAILED = "command_failed";

    private static final String[] UNITS = {"B", "KiB", "MiB", "GiB", "TiB", "PiB"};
    private static final double UNIT_STEP = 1024;
    private static final List<String> API_UNITS = List.of("B", "KB", "MB", "GB", "TB", "PB");
    private static final double API_UNIT_STEP = 1000;

    /** Whether the command that is running was asked for JSON. */
    private static volatile boolean jsonErrors;

    private Output() {}

    static void setJsonErrors(boolean json) {
        jsonErrors = json;
    }

    /**
     * Prints why a command has failed, as text or as one JSON object in the form of the server's errors.
     *
     * @param advice lines that follow the reason, but not in JSON
     */
    static void error(String code, String reason, String... advice) {
        error(JSON.createObjectNode().put("code", code).put("reason", reason), reason, advice);
    }

    static void error(JsonNode json, String reason, String... advice) {
        System.err.println(jsonErrors ? json.toString() : (reason + "\n" + String.join("\n", advice)).strip());
    }

    static String json(Object value) {
        return JSON.writeValueAsString(value);
    }

    static String size(long bytes) {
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
    static String size(JsonNode text) {
        String[] parts = text.asString("").split(" ", -1);
        int unit = parts.length == 2 ? API_UNITS.indexOf(parts[1]) : -1;
        return unit < 0
                ? text.asString("")
                : size(Math.round(Double.parseDouble(parts[0]) * Math.pow(API_UNIT_STEP, unit)));
    }

    /** A time of the API, to the second. */
    static String time(JsonNode micros) {
        return Instant.EPOCH
                .plus(micros.asLong(0), ChronoUnit.MICROS)
                .truncatedTo(ChronoUnit.SECONDS)
                .toString();
    }

    /** For example "1 message" or "2 messages". */
    static String count(long number, String noun) {
        return number + " " + noun + (number == 1 ? "" : "s");
    }

    /** The first line about a stream, a topic or a user. */
    static String heading(String name, JsonNode resource) {
        return name + " (ID " + resource.path("id").asString() + "), created " + time(resource.path("created_at"));
    }

    /** The message of an exception. For some, Java gives only the name of the file. */
    static String reason(Exception failure) {
        return switch (failure) {
            case NoSuchFileException e -> "File not found: " + e.getFile();
            case AccessDeniedException e -> "Permission denied: " + e.getFile();
            default -> failure.getMessage() == null ? failure.toString() : failure.getMessage();
        };
    }

    /** For example 850 ms, 12 s, 5 min, 3 h, 4 days: rounded down, with the largest unit that gives at least 2. */
    static String duration(long millis) {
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
    static int refuse(String what, String why, int exitCode) {
        error(FAILED, what + ": " + why);
        return exitCode;
    }

    /** A progress bar on standard error when that is a terminal, and nothing otherwise. For one thread. */
    static final class Progress implements ProgressListener, AutoCloseable {
        private static final long MIB = 1 << 20;
        /** Without a width the bar asks JLine, which then lets Ctrl-C kill the JVM without its shutdown hooks. */
        private static final int COLUMNS_MAX = 80;

        private static final int MARGIN = 2;

        private final String task;
        private @Nullable ProgressBar bar;
        private boolean deferred;
        private long doneBytes;

        Progress(String task) {
            this.task = task;
        }

        /**
         * @param totalBytes negative when it is not known. Somebody may be typing into a pipe then, so the bar appears only after 1 MiB.
         */
        @Override
        public void begins(long totalBytes) {
            deferred = totalBytes < 0;
            if (!deferred) {
                show(totalBytes);
            }
        }

        private void show(long totalBytes) {
            if (Terminal.isAt(Terminal.ERROR)) {
                int columns = Math.clamp(Terminal.columns().orElse(COLUMNS_MAX), 2 * MARGIN, COLUMNS_MAX);
                bar = new ProgressBarBuilder()
                        .setTaskName(task)
                        .setInitialMax(totalBytes)
                        .setUnit(" MiB", MIB)
                        .setStyle(ProgressBarStyle.ASCII)
                        .setConsumer(new ConsoleProgressBarConsumer(System.err, columns - MARGIN))
                        .build();
            }
        }

        @Override
        public void advanced(long bytes) {
            doneBytes += bytes;
            if (deferred && doneBytes >= MIB) {
                deferred = false;
                show(-1);
            }
            ProgressBar shown = bar;
            if (shown != null) {
                shown.stepTo(doneBytes);
            }
        }

        @Override
        public void close() {
            ProgressBar shown = bar;
            if (shown != null) {
                shown.close();
            }
        }
    }

    /** A table whose columns are as wide as their widest cell. */
    static final class Table {
        private static final String BETWEEN = "  ";

        private final List<String> head;

        Table(String... head) {
            this.head = List.of(head);
        }

        /** The head, and a line for each element. */
        <T> String text(Iterable<T> elements, Function<T, List<String>> row) {
            List<List<String>> rows = new ArrayList<>(List.of(head));
            elements.forEach(one -> rows.add(row.apply(one)));
            int[] widths = new int[head.size()];
            for (List<String> one : rows) {
                for (int i = 0; i < widths.length; i++) {
                    widths[i] = Math.max(widths[i], one.get(i).length());
                }
            }
            return rows.stream().map(one -> line(one, widths)).collect(Collectors.joining("\n"));
        }

        private static String line(List<String> cells, int[] widths) {
            StringBuilder line = new StringBuilder();
            for (int i = 0; i < widths.length; i++) {
                line.append(i == 0 ? "" : BETWEEN)
                        .append(cells.get(i))
                        .repeat(" ", widths[i] - cells.get(i).length());
            }
            return line.toString().stripTrailing();
        }
    }
}

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.bench;

import io.keptlog.cli.terminal.Output;
import io.keptlog.domain.SavedText;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import tools.jackson.core.JacksonException;

/** Prints results as a table or as lines of JSON, and compares two files of results. */
final class BenchReport {
    static final String HEAD = "workload    durability ack        conns  batch   bytes   requests/s   messages/s"
            + "    p50 µs    p90 µs    p99 µs  p99.9 µs    max µs   failed";

    private BenchReport() {}

    static String row(Measurement m) {
        Plan plan = m.plan();
        return String.format(
                Locale.ROOT,
                "%-11s %-10s %-10s %5d %6d %7d %12.0f %12.0f %9d %9d %9d %9d %9d %8d",
                plan.workload(),
                plan.durability(),
                plan.ack(),
                plan.connections(),
                plan.batch(),
                plan.payloadBytes(),
                m.requestsPerSecond(),
                m.messagesPerSecond(),
                m.latency().p50(),
                m.latency().p90(),
                m.latency().p99(),
                m.latency().p999(),
                m.latency().max(),
                m.failures().values().stream().mapToLong(Long::longValue).sum());
    }

    /**
     * @throws IOException the file cannot be read, or a line is not a result
     */
    static List<Measurement> read(Path file) throws IOException {
        List<Measurement> measurements = new ArrayList<>();
        int number = 0;
        String text = SavedText.decode(Files.readAllBytes(file))
                .orElseThrow(() -> new IOException(file + " " + SavedText.UNREADABLE));
        for (String line : text.lines().toList()) {
            number++;
            if (line.isBlank()) {
                continue;
            }
            try {
                measurements.add(Output.JSON.readValue(line, Measurement.class));
            } catch (JacksonException e) {
                throw new IOException(
                        "line " + number + " of " + file + " is not a result of this command: "
                                + e.getOriginalMessage(),
                        e);
            }
        }
        return measurements;
    }

    /** For each load that is in both lists: both rows and the ratios of throughput and latency. */
    static List<String> compare(List<Measurement> before, List<Measurement> after) {
        List<String> lines = new ArrayList<>();
        for (Pair pair : pairs(before, after)) {
            lines.add(row(pair.before()));
            lines.add(row(pair.after()));
            lines.add(String.format(
                    Locale.ROOT,
                    "  throughput × %.2f, p50 × %.2f, p99 × %.2f",
                    pair.throughputRatio(),
                    pair.p50Ratio(),
                    pair.p99Ratio()));
        }
        return lines;
    }

    record Pair(Measurement before, Measurement after, double throughputRatio, double p50Ratio, double p99Ratio) {}

    static List<Pair> pairs(List<Measurement> before, List<Measurement> after) {
        List<Pair> pairs = new ArrayList<>();
        for (Measurement now : after) {
            before.stream()
                    .filter(then -> then.plan().equals(now.plan()))
                    .findFirst()
                    .ifPresent(then -> pairs.add(new Pair(
                            then,
                            now,
                            now.messagesPerSecond() / then.messagesPerSecond(),
                            ratio(now.latency().p50(), then.latency().p50()),
                            ratio(now.latency().p99(), then.latency().p99()))));
        }
        return pairs;
    }

    private static double ratio(long now, long then) {
        return (double) now / Math.max(1, then);
    }
}

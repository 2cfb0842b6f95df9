// SPDX-License-Identifier: Apache-2.0
package io.keptlog.process;

import java.io.IOException;
import java.io.InputStream;
import java.lang.management.ManagementFactory;
import java.nio.charset.StandardCharsets;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.time.Instant;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.regex.Pattern;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Finds the reports that the JVM wrote when it crashed, and mentions each of them once. A report is then renamed, which also keeps the next crash from
 * overwriting it: in a container, every server has the same process id.
 */
public final class CrashReports {
    static final int KEPT_MAX = 10;

    private static final Logger LOG = LoggerFactory.getLogger(CrashReports.class);
    private static final String FLAG = "-XX:ErrorFile=";
    private static final int HEAD_BYTES = 64 << 10;
    private static final Pattern OF_KEPTLOG = Pattern.compile("(?im)^Command Line:.*keptlog");
    private static final Pattern FRAME = Pattern.compile("# Problematic frame:\\R# (\\p{Print}{1,200})");
    private static final DateTimeFormatter TIME =
            DateTimeFormatter.ofPattern("yyyyMMdd'T'HHmmss'Z'", Locale.ROOT).withZone(ZoneOffset.UTC);

    private CrashReports() {}

    /** @param frame where the JVM crashed */
    record Crash(Instant time, Path report, String frame) {}

    public static void mention() {
        Path wanted = Path.of("hs_err_pid%p.log");
        for (String argument : ManagementFactory.getRuntimeMXBean().getInputArguments()) {
            if (argument.startsWith(FLAG)) {
                wanted = Path.of(argument.substring(FLAG.length()));
            }
        }
        var crashes = new ArrayList<>(collect(wanted.toAbsolutePath()));
        // The JVM goes there if it cannot write to the place that it was given.
        crashes.addAll(collect(Path.of("/tmp/hs_err_pid%p.log")));
        for (Crash crash : crashes) {
            LOG.warn(
                    "The Java runtime crashed in an earlier run: time={} report={} frame=\"{}\". See Crash reports in docs/reference/server.md.",
                    crash.time(),
                    crash.report(),
                    crash.frame());
        }
    }

    /**
     * The crashes that no earlier call has returned, or whose reports cannot be renamed.
     *
     * @param pattern as for the JVM, with %p for the process id
     */
    public static List<Crash> collect(Path pattern) {
        var crashes = new ArrayList<Crash>();
        Path directory = pattern.getParent();
        if (directory == null || !Files.isDirectory(directory)) {
            return crashes;
        }
        try {
            for (Path report : list(
                    directory, Pattern.quote(pattern.getFileName().toString()).replace("%p", "\\E\\d+\\Q"))) {
                String head = Files.isReadable(report) && Files.isWritable(report) ? head(report) : "";
                if (OF_KEPTLOG.matcher(head).find()) {
                    Instant time = Files.getLastModifiedTime(report).toInstant();
                    String frame = FRAME.matcher(head)
                            .results()
                            .map(found -> found.group(1))
                            .findFirst()
                            .orElse("unknown");
                    crashes.add(new Crash(time, renamed(report, time), frame));
                }
            }
            if (!crashes.isEmpty()) {
                deleteOldest(directory, crashes);
            }
        } catch (IOException | DirectoryIteratorException e) {
            LOG.info("Could not look through the crash reports: directory={}: {}", directory, e.toString());
        }
        return crashes;
    }

    private static Path renamed(Path report, Instant time) {
        try {
            return Files.move(report, report.resolveSibling("keptlog-crash-" + TIME.format(time) + ".log"));
        } catch (IOException e) {
            LOG.debug("Could not rename {}", report, e);
            return report;
        }
    }

    private static void deleteOldest(Path directory, List<Crash> news) throws IOException {
        List<Path> kept = list(directory, "keptlog-crash-\\d{8}T\\d{6}Z\\.log");
        for (Path old : kept.subList(0, Math.max(0, kept.size() - KEPT_MAX))) {
            if (news.stream().noneMatch(crash -> crash.report().equals(old))) {
                Files.delete(old);
            }
        }
    }

    private static List<Path> list(Path directory, String names) throws IOException {
        var name = Pattern.compile(names);
        var found = new ArrayList<Path>();
        try (var files = Files.newDirectoryStream(
                directory,
                file -> name.matcher(file.getFileName().toString()).matches()
                        && Files.isRegularFile(file, LinkOption.NOFOLLOW_LINKS))) {
            files.forEach(found::add);
        }
        found.sort(Comparator.naturalOrder());
        return found;
    }

    private static String head(Path report) throws IOException {
        try (InputStream in = Files.newInputStream(report)) {
            return new String(in.readNBytes(HEAD_BYTES), StandardCharsets.ISO_8859_1);
        }
    }
}

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.process;

import com.sun.management.HotSpotDiagnosticMXBean;
import io.keptlog.service.status.RecoveryService;
import io.keptlog.service.status.SnapshotService.Content;
import io.keptlog.service.status.SnapshotService.Part;
import io.keptlog.service.status.StatsService;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.io.Writer;
import java.lang.management.ManagementFactory;
import java.lang.management.MemoryPoolMXBean;
import java.nio.charset.StandardCharsets;
import java.nio.file.FileStore;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.time.Duration;
import java.util.Comparator;
import java.util.Iterator;
import java.util.List;
import java.util.Locale;
import java.util.TreeSet;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.springframework.core.env.ConfigurableEnvironment;
import org.springframework.core.env.EnumerablePropertySource;
import org.springframework.core.env.PropertySource;

/**
 * The parts of a support snapshot. None of them contains messages, passwords or tokens: settings are filtered by name, files are listed
 * without their content, and processes without their arguments.
 */
public final class SnapshotParts {
    /** Files that a diagnostic snapshot lists: about 10 MB of text. */
    private static final int SNAPSHOT_FILES_MAX = 100_000;

    /** Prefixes of the settings that are shown; other environment variables are left out. */
    private static final List<String> SHOWN =
            List.of("keptlog.", "server.", "spring.", "management.", "logging.", "springdoc.", "keptlog_", "server_");

    private static final Pattern SECRET =
            Pattern.compile("passw|secret|token|credential|private-?_?key|key-?_?store|trust-?_?store");
    private static final Pattern USER_INFO = Pattern.compile("(//)[^/@\\s]+@");

    private SnapshotParts() {}

    public static List<Part> of(
            RecentLog log,
            ConfigurableEnvironment environment,
            Path dataDir,
            RecoveryService recovery,
            StatsService stats) {
        return List.of(
                new Part(Content.SERVER_CONFIG, "settings.properties", out -> settings(environment, out)),
                new Part(Content.SERVER_LOGS, "server.log", log::write),
                new Part(Content.SERVER_LOGS, "recovery.txt", out -> lines(recovery.reports(), out)),
                new Part(
                        Content.FILESYSTEM_OVERVIEW,
                        "files.txt",
                        out -> files(dataDir.toAbsolutePath().normalize(), out)),
                new Part(Content.PROCESS_LIST, "processes.txt", SnapshotParts::processes),
                new Part(Content.PROCESS_LIST, "threads.txt", SnapshotParts::threads),
                new Part(Content.RESOURCE_USAGE, "memory.txt", SnapshotParts::memory),
                new Part(Content.RESOURCE_USAGE, "stats.txt", out -> lines(List.of(stats.stats()), out)),
                new Part(Content.TEST, "test.txt", out -> out.append("test\n")));
    }

    private static void lines(List<?> values, Writer out) throws IOException {
        for (Object value : values) {
            out.append(value.toString()).append('\n');
        }
    }

    /** The settings in force, sorted by name. */
    private static void settings(ConfigurableEnvironment environment, Writer out) throws IOException {
        var names = new TreeSet<String>();
        for (PropertySource<?> source : environment.getPropertySources()) {
            if (source instanceof EnumerablePropertySource<?> listed) {
                names.addAll(List.of(listed.getPropertyNames()));
            }
        }
        for (String name : names) {
            String lower = name.toLowerCase(Locale.ROOT);
            if (SHOWN.stream().anyMatch(lower::startsWith)) {
                String value = SECRET.matcher(lower).find() ? "(not shown)" : value(environment, name);
                out.append(name).append('=').append(value).append('\n');
            }
        }
    }

    private static String value(ConfigurableEnvironment environment, String name) {
        try {
            String value = environment.getProperty(name);
            return value == null
                    ? ""
                    : USER_INFO.matcher(value).replaceAll("$1").replaceAll("\\R", " ");
        } catch (IllegalArgumentException e) {
            return "(has a placeholder that cannot be resolved)";
        }
    }

    private static void files(Path root, Writer out) throws IOException {
        FileStore store = Files.getFileStore(root);
        out.append("data directory " + root + "\nfile system " + store.type() + " on " + store.name() + ", "
                + store.getUsableSpace() + " of " + store.getTotalSpace() + " bytes free\n\n");
        try (Stream<Path> files = Files.walk(root)) {
            int lines = 0;
            for (Iterator<Path> all = files.iterator(); all.hasNext(); lines++) {
                Path file = all.next();
                if (lines == SNAPSHOT_FILES_MAX) {
                    out.append("... and more\n");
                    return;
                }
                file(root, file, out);
            }
        } catch (UncheckedIOException e) {
            // A directory was removed in the meantime or may not be read. What was listed so far is still useful.
            out.append("the list ends here: " + e.getMessage() + "\n");
        }
    }

    private static void file(Path root, Path file, Writer out) throws IOException {
        String name = root.relativize(file).toString();
        try {
            var attributes = Files.readAttributes(file, BasicFileAttributes.class, LinkOption.NOFOLLOW_LINKS);
            out.append(String.format(
                    Locale.ROOT,
                    "%14d  %s  %s%s%n",
                    attributes.isDirectory() ? 0 : attributes.size(),
                    attributes.lastModifiedTime(),
                    name,
                    attributes.isDirectory() ? "/" : ""));
        } catch (NoSuchFileException e) {
            out.append("             -  deleted  ").append(name).append('\n');
        }
    }

    private static void processes(Writer out) throws IOException {
        List<ProcessHandle> all = ProcessHandle.allProcesses()
                .sorted(Comparator.comparingLong(ProcessHandle::pid))
                .toList();
        for (ProcessHandle process : all) {
            ProcessHandle.Info info = process.info();
            out.append(String.format(
                    Locale.ROOT,
                    "%8d  %-12s %8d ms  %s%n",
                    process.pid(),
                    info.user().orElse("-"),
                    info.totalCpuDuration().orElse(Duration.ZERO).toMillis(),
                    info.command().orElse("-")));
        }
    }

    /** Through a file, because only this way the JVM lists virtual threads as well. */
    private static void threads(Writer out) throws IOException {
        Path directory = Files.createTempDirectory("keptlog-threads");
        Path file = directory.resolve("threads.txt");
        try {
            ManagementFactory.getPlatformMXBean(HotSpotDiagnosticMXBean.class)
                    .dumpThreads(file.toString(), HotSpotDiagnosticMXBean.ThreadDumpFormat.TEXT_PLAIN);
            out.append(Files.readString(file, StandardCharsets.UTF_8));
        } finally {
            Files.deleteIfExists(file);
            Files.deleteIfExists(directory);
        }
    }

    private static void memory(Writer out) throws IOException {
        for (MemoryPoolMXBean pool : ManagementFactory.getMemoryPoolMXBeans()) {
            out.append(pool.getName() + ": " + pool.getUsage() + "\n");
        }
    }
}

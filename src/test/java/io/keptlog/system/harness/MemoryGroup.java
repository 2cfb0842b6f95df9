// SPDX-License-Identifier: Apache-2.0
package io.keptlog.system.harness;

import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * A memory control group of version 1 or 2, as a container engine makes it for {@code --memory}. Owns the group:
 * {@link #close} removes it, after its processes have ended. Bytes.
 */
public final class MemoryGroup implements AutoCloseable {
    private static final Duration EMPTY_DEADLINE = Duration.ofSeconds(20);

    private final Path directory;
    private final boolean version2;

    private MemoryGroup(Path directory, boolean version2) {
        this.directory = directory;
        this.version2 = version2;
    }

    /**
     * What the kernel has charged to the group.
     *
     * @param anonymous heaps, stacks and native memory; no page of any file
     */
    public record Usage(long anonymous, long kernel) {
        /** What cannot be taken back. */
        public long withoutFilePages() {
            return anonymous + kernel;
        }
    }

    /** Skips the test with a reason where such a group cannot be made. */
    public static MemoryGroup make(long limitBytes) {
        assumeTrue(Shell.isRoot(), "needs root to make a memory control group");
        Optional<Path> own = own();
        Optional<Path> parent = own.or(MemoryGroup::parentInVersion2);
        assumeTrue(
                parent.isPresent(), "needs the memory controller of control groups; a container needs --cgroupns=host");
        Path directory = parent.orElseThrow()
                .resolve("keptlog-" + ProcessHandle.current().pid() + "-" + System.nanoTime());
        try {
            Files.createDirectory(directory);
        } catch (IOException e) {
            assumeTrue(false, "needs a writable memory control group: " + e);
        }
        var group = new MemoryGroup(directory, own.isEmpty());
        try {
            String limit = group.version2 ? "memory.max" : "memory.limit_in_bytes";
            Files.writeString(directory.resolve(limit), Long.toString(limitBytes));
            // Swap would let a process that needs too much survive.
            Path swapLimit = directory.resolve("memory.swap.max");
            if (Files.exists(swapLimit)) {
                Files.writeString(swapLimit, "0");
            }
            return group;
        } catch (IOException e) {
            group.close();
            throw new UncheckedIOException(e);
        }
    }

    private static Optional<Path> own() {
        try (Stream<String> mounts = Files.lines(Path.of("/proc/mounts"));
                Stream<String> groups = Files.lines(Path.of("/proc/self/cgroup"))) {
            Optional<String> path = groups.map(line -> line.split(":", 3))
                    .filter(fields -> List.of(fields[1].split(",")).contains("memory"))
                    .map(fields -> fields[2])
                    .findFirst();
            return mounts.map(line -> line.split(" "))
                    .filter(fields -> fields[2].equals("cgroup")
                            && List.of(fields[3].split(",")).contains("memory"))
                    .flatMap(fields -> path.stream().map(own -> Path.of(fields[1] + own)))
                    .filter(Files::isDirectory)
                    .findFirst();
        } catch (IOException e) {
            return Optional.empty();
        }
    }

    /** In version 2, only the root and groups without processes can limit their children. Finds the nearest above this process that does. */
    private static Optional<Path> parentInVersion2() {
        Path root = Path.of("/sys/fs/cgroup");
        if (!Files.exists(root.resolve("cgroup.controllers"))) {
            return Optional.empty();
        }
        return read(Path.of("/proc/self/cgroup"))
                .lines()
                .filter(line -> line.startsWith("0::/"))
                .map(line -> root.resolve(line.substring("0::/".length())).normalize())
                .flatMap(own -> Stream.iterate(own, group -> group.startsWith(root), Path::getParent))
                .filter(Files::isDirectory)
                .filter(group -> read(group.resolve("cgroup.subtree_control")).contains("memory"))
                .findFirst();
    }

    /** The command as one that begins its life in the group, under the same process id. */
    public List<String> inside(List<String> command) {
        List<String> all = new ArrayList<>(List.of("sh", "-c", "echo $$ > \"$0\" && exec \"$@\""));
        all.add(directory.resolve("cgroup.procs").toString());
        all.addAll(command);
        return all;
    }

    public Usage usage() {
        return version2
                ? new Usage(line("memory.stat", "anon "), line("memory.stat", "kernel "))
                : new Usage(line("memory.stat", "rss "), number("memory.kmem.usage_in_bytes"));
    }

    /** The most that was charged at once, pages of files included. */
    public long peak() {
        return number(version2 ? "memory.peak" : "memory.max_usage_in_bytes");
    }

    /** How often the limit was met: each time the kernel had to take back pages of files. */
    public long limitMet() {
        return version2 ? line("memory.events", "max ") : number("memory.failcnt");
    }

    /** Processes that were killed for want of memory. */
    public long killed() {
        return line(version2 ? "memory.events" : "memory.oom_control", "oom_kill ");
    }

    private long number(String file) {
        return Long.parseLong(read(directory.resolve(file)).strip());
    }

    private long line(String file, String name) {
        return read(directory.resolve(file))
                .lines()
                .filter(line -> line.startsWith(name))
                .mapToLong(line -> Long.parseLong(line.substring(name.length())))
                .findFirst()
                .orElseThrow(() -> new AssertionError("this kernel has no " + name + "in " + file));
    }

    private static String read(Path file) {
        try {
            return Files.readString(file);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    @Override
    public void close() {
        Await.until("no process is left in " + directory, EMPTY_DEADLINE, () -> {
            Files.deleteIfExists(directory);
            return true;
        });
    }
}

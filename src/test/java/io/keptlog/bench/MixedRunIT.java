// SPDX-License-Identifier: Apache-2.0
package io.keptlog.bench;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.system.harness.Await;
import io.keptlog.system.harness.LiveHeap;
import io.keptlog.system.harness.MemoryGroup;
import io.keptlog.system.harness.ServerProcess;
import io.keptlog.system.harness.Shell;
import io.keptlog.system.harness.Tarball;
import io.keptlog.system.harness.UnpackedJar;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.ToLongFunction;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * The packaged server, with the flags of the container and both compilers, serves {@link MixedLoad} in 512 MiB. It must not die, every activity must
 * go on, and heap, threads and open files of the last third must be those of the second. Needs root. {@code -Dmixed.minutes=60} for the real run.
 */
@Tag("scale")
class MixedRunIT {
    private static final Duration WHOLE = Duration.ofMinutes(Integer.getInteger("mixed.minutes", 2));
    private static final long MIB = 1 << 20;
    private static final int SAMPLES = 12;

    @TempDir(factory = TargetDirectory.class)
    Path directory;

    private record Sample(long heapMib, long threads, long openFiles, long residentMib, Map<String, Long> counts) {}

    @Test
    void theServerLivesAndStaysFlat() throws Exception {
        Path logs = Files.createDirectories(
                ServerProcess.jar().resolveSibling("system-tests").resolve("mixed"));
        var samples = new ArrayList<Sample>();
        try (MemoryGroup group = MemoryGroup.make(512 * MIB);
                ServerProcess server = start(group, logs)) {
            server.awaitReady();
            try (var load = new MixedLoad(server)) {
                load.start(directory);
                while (samples.size() < SAMPLES) {
                    Await.pause(WHOLE.dividedBy(SAMPLES).toMillis());
                    assertThat(server.isAlive())
                            .as("alive; killed for want of memory: %d%n%s", group.killed(), server.tail())
                            .isTrue();
                    assertThat(load.failures()).isEmpty();
                    samples.add(sample(server, group, load));
                    System.out.println("MIXED " + samples.getLast());
                }
            }
            assertThat(server.log()).doesNotContain(" ERROR ", "OutOfMemoryError");
            assertThat(server.terminate(Duration.ofMinutes(1))).isIn(0, 143);
        }
        List<Sample> middle = samples.subList(SAMPLES / 3, 2 * SAMPLES / 3);
        List<Sample> last = samples.subList(2 * SAMPLES / 3, SAMPLES);
        last.getLast()
                .counts()
                .forEach((activity, count) -> assertThat(count)
                        .as(activity)
                        .isGreaterThan(middle.getLast().counts().get(activity)));
        // Workers that are between two waits make up most of the noise.
        assertThat(median(last, Sample::heapMib))
                .as("live heap in MiB")
                .isLessThanOrEqualTo(most(middle, Sample::heapMib) + 8);
        assertThat(median(last, Sample::threads)).as("threads").isLessThanOrEqualTo(most(middle, Sample::threads) + 5);
        assertThat(median(last, Sample::openFiles))
                .as("open files")
                .isLessThanOrEqualTo(most(middle, Sample::openFiles) + 50);
    }

    private ServerProcess start(MemoryGroup group, Path logs) throws IOException {
        String launcher = Tarball.launcher().toString();
        String archive = directory.resolve("archive").toUri().toString();
        Shell.run(launcher, "archive", "init", archive);
        var environment = new HashMap<>(ServerProcess.ROOT);
        environment.put("LOGS_DIRECTORY", logs.toString());
        environment.put(
                "JAVA_OPTS",
                UnpackedJar.imageCommand("ENTRYPOINT").stream()
                        .filter(word -> word.startsWith("-XX:") && !word.startsWith("-XX:ErrorFile"))
                        .collect(Collectors.joining(" ")));
        List<String> command = List.of(
                launcher,
                "--server.port=0",
                ServerProcess.SHOW_PORT,
                "--keptlog.write-timeout=30s",
                "--keptlog.data-dir=" + directory.resolve("data"),
                "--keptlog.archive.url=" + archive,
                "--keptlog.archive.keep=5m");
        return ServerProcess.spawn(group.inside(command), environment, logs.resolve("server.log"));
    }

    private static Sample sample(ServerProcess server, MemoryGroup group, MixedLoad load) throws IOException {
        return new Sample(
                LiveHeap.of(server).bytes() / MIB,
                entries(server, "task"),
                entries(server, "fd"),
                group.usage().withoutFilePages() / MIB,
                load.counts());
    }

    private static long entries(ServerProcess server, String name) throws IOException {
        try (Stream<Path> all = Files.list(Path.of("/proc", Long.toString(server.pid()), name))) {
            return all.count();
        }
    }

    private static long most(List<Sample> samples, ToLongFunction<Sample> of) {
        return samples.stream().mapToLong(of).max().orElseThrow();
    }

    private static long median(List<Sample> samples, ToLongFunction<Sample> of) {
        return samples.stream().mapToLong(of).sorted().toArray()[samples.size() / 2];
    }
}

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.system.harness;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.cluster.dev.FreePorts;
import io.keptlog.cluster.dev.NodePorts;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.regex.Pattern;
import org.junit.jupiter.api.function.Executable;

/** Runs a document's commands that start three nodes, with the tar.gz and on free ports. Where they say {@code pause}, they wait for the test. */
public final class PastedCluster {
    private static final Pattern PORT = Pattern.compile("\\b(300[0-3]|31[012]0)\\b");
    private static final String PAUSE = """
            set -eu -o pipefail
            pause() { touch paused; while [ -f paused ]; do [ ! -f abort ]; sleep 0.1; done; }
            sleep() { [ ! -f abort ] || exit 1; command sleep "$@"; }
            """;

    private final Path directory;
    private final Duration patience;
    private final Map<Integer, Integer> ports = new HashMap<>();
    private Future<Shell.Outcome> script;

    public PastedCluster(Path directory, Duration patience) throws IOException {
        this.directory = directory;
        this.patience = patience;
        Path launcher = Files.writeString(
                Files.createDirectories(directory.resolve("bin")).resolve("keptlog"),
                "#!/bin/sh\nJAVA_OPTS='-Xmx512m " + String.join(" ", UnpackedJar.quickOptions()) + "' exec '"
                        + Tarball.launcher() + "' \"$@\"\n");
        Files.setPosixFilePermissions(launcher, PosixFilePermissions.fromString("rwx------"));
        for (int port : List.of(3000, 3001, 3002, 3003)) {
            ports.put(port, FreePorts.next());
        }
        for (int port : List.of(3100, 3110, 3120)) {
            ports.put(port, NodePorts.next());
        }
    }

    public String withFreePorts(String text) {
        return PORT.matcher(text)
                .replaceAll(port -> ports.get(Integer.valueOf(port.group())).toString());
    }

    /** The address that stands for port 3000. */
    public String url() {
        return withFreePorts("http://127.0.0.1:3000");
    }

    /**
     * Returns the output of the commands, which must succeed. A failure shows it, with the ends of all {@code .out} files.
     *
     * @param test runs meanwhile
     */
    public String run(String commands, Map<String, String> settings, Executable test) throws Exception {
        var environment = new HashMap<>(ServerProcess.ROOT);
        environment.putAll(Map.of("SERVER_PORT", withFreePorts("3000"), "KEPTLOG_CLIENT_URL", url()));
        environment.putAll(settings);
        try (ExecutorService thread = Executors.newVirtualThreadPerTaskExecutor()) {
            // All ports are replaced already.
            script = thread.submit(
                    () -> PastedCommands.run(PAUSE + withFreePorts(commands), directory, 3000, environment));
            try {
                test.execute();
                assertThat(script.get().exitCode()).isZero();
                return script.get().output();
            } catch (Throwable e) {
                Files.createFile(directory.resolve("abort"));
                throw new AssertionError(
                        e + "\n" + script.get().output()
                                + Shell.tryRun("sh", "-c", "tail -n 20 " + directory + "/*.out")
                                        .output(),
                        e);
            }
        }
    }

    public void await(String what, Callable<Boolean> condition) {
        Await.until(what, patience, () -> {
            assertThat(script).as("the script, before %s", what).isNotDone();
            return condition.call();
        });
    }

    public void awaitPause() {
        await("it pauses", () -> Files.exists(directory.resolve("paused")));
    }

    public void goOn() throws IOException {
        Files.delete(directory.resolve("paused"));
    }
}

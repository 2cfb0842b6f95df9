// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.launch;

import io.keptlog.cli.terminal.Impossible;
import io.keptlog.cli.terminal.Misuse;
import io.keptlog.domain.DevelopmentMode;
import io.keptlog.domain.HostPort;
import io.keptlog.lifecycle.DevelopmentServer;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.CountDownLatch;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

@Command(
        name = "dev",
        description =
                "Starts a server for development and tests, which needs no login and accepts any AWS key. It ignores all settings files and variables.",
        footer = "Example: keptlog dev --port 4566 queues.yaml")
public final class DevCommand implements Callable<Integer> {
    private static final int PORT_MAX = 65_535;

    /** A volume has the first of these, and a crashed JVM in the image leaves the second. */
    private static final Set<String> HARMLESS = Set.of("lost+found", "hs_err.log", DevelopmentMode.DIRECTORY);

    @Parameters(paramLabel = "FILE", arity = "0..1", description = "A definitions file to apply at the start.")
    private @Nullable Path definitions;

    @Option(names = "--port", paramLabel = "PORT", description = "The port, or 0 for a free one. Default: 3000.")
    private int port = 3_000;

    @Option(
            names = "--data-dir",
            paramLabel = "DIR",
            description = "Keep the data in this directory. Without it, the data is deleted when the server stops.")
    private @Nullable Path dataDir;

    @Option(
            names = "--listen",
            paramLabel = "ADDRESS",
            description = "The address to listen on. A container needs 0.0.0.0. Default: 127.0.0.1.")
    private String address = "127.0.0.1";

    @Option(
            names = "--allow-host",
            paramLabel = "NAME",
            split = ",",
            description = "A name under which clients call the server. IP addresses and localhost are always allowed.")
    private List<String> hosts = List.of();

    @Override
    public Integer call() throws IOException, InterruptedException {
        if (port < 0 || port > PORT_MAX) {
            throw new Misuse("--port must be between 0 and " + PORT_MAX + ".");
        }
        if (!hosts.stream().allMatch(host -> host.matches("[\\w.-]+"))) {
            throw new Misuse("--allow-host takes names such as keptlog, without a scheme, a port or a wildcard.");
        }
        var mode = new DevelopmentMode(
                hosts.stream().map(host -> host.toLowerCase(Locale.ROOT)).collect(Collectors.toUnmodifiableSet()));
        Path home = dataDir == null ? DevProcess.temporaryDirectory() : dataDir.toAbsolutePath();
        var server = new DevelopmentServer(mode, address, port, prepare(home), definitions);
        DevProcess.serve(server, this::printVariables);
        // The process would end with this command. A signal ends it instead.
        new CountDownLatch(1).await();
        return 0;
    }

    /** Returns the data directory. It is one level down, so that the servers of earlier releases refuse {@code home} too. */
    static Path prepare(Path home) throws IOException {
        Path data = home.resolve(DevelopmentMode.DIRECTORY);
        Path mark = data.resolve(DevelopmentMode.DIRECTORY);
        if (hasMoreThan(home, HARMLESS) || (!Files.exists(mark) && hasMoreThan(data, Set.of()))) {
            throw new Impossible(
                    home
                            + " has other files, which may be the data of an ordinary server. 'keptlog dev' needs an empty directory, or one that it has used before.");
        }
        Files.createDirectories(data);
        if (!Files.exists(mark)) {
            Files.writeString(mark, "Only 'keptlog dev' may use this directory.\n");
        }
        return data;
    }

    private static boolean hasMoreThan(Path directory, Set<String> names) throws IOException {
        if (!Files.exists(directory)) {
            return false;
        }
        try (Stream<Path> entries = Files.list(directory)) {
            return entries.anyMatch(entry -> !names.contains(String.valueOf(entry.getFileName())));
        }
    }

    private void printVariables(int actualPort) {
        String url =
                "http://" + new HostPort(Set.of("0.0.0.0", "::").contains(address) ? "127.0.0.1" : address, actualPort);
        System.out.print(
                """

                export AWS_ENDPOINT_URL=%1$s
                export AWS_ACCESS_KEY_ID=test AWS_SECRET_ACCESS_KEY=test AWS_REGION=us-east-1 AWS_DEFAULT_REGION=us-east-1
                export KEPTLOG_CLIENT_URL=%1$s KEPTLOG_CLIENT_USERNAME=%2$s KEPTLOG_CLIENT_PASSWORD=%2$s KEPTLOG_CLIENT_STREAM=%3$s

                The console is at %1$s. Anybody who reaches this server can use it.
                """
                        .formatted(url, DevelopmentMode.ROOT, DevelopmentMode.STREAM));
        System.out.flush();
    }
}

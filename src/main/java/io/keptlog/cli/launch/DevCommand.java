// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.launch;

import io.keptlog.cli.terminal.Impossible;
import io.keptlog.cli.terminal.Misuse;
import io.keptlog.cli.terminal.Output;
import io.keptlog.domain.DevelopmentMode;
import io.keptlog.domain.HostPort;
import io.keptlog.domain.ShellWords;
import io.keptlog.lifecycle.DevelopmentServer;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.CountDownLatch;
import java.util.regex.Pattern;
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

    private static final int DEFAULT_PORT = 3_000;
    private static final String LOOPBACK = "127.0.0.1";

    /** The files that Git, file managers, volumes and crashed JVMs leave in a directory. They are no sign of an ordinary server's data. */
    private static final Pattern HARMLESS =
            Pattern.compile("(?i)\\..*|readme(\\..*)?|thumbs\\.db|desktop\\.ini|lost\\+found|hs_err.*\\.log");

    @Parameters(paramLabel = "FILE", arity = "0..1", description = "A definitions file to apply at the start.")
    private @Nullable Path definitions;

    @Option(names = "--port", paramLabel = "PORT", description = "The port, or 0 for a free one. Default: 3000.")
    private @Nullable Integer givenPort;

    @Option(
            names = "--data-dir",
            paramLabel = "DIR",
            description = "Keep the data in this directory. Without it, the data is deleted when the server stops.")
    private @Nullable Path dataDir;

    @Option(
            names = "--listen",
            paramLabel = "ADDRESS",
            description = "The address to listen on. A container needs 0.0.0.0. Default: 127.0.0.1.")
    private @Nullable String givenAddress;

    @Option(
            names = "--allow-host",
            paramLabel = "NAME",
            split = ",",
            description = "A name under which clients call the server. IP addresses and localhost are always allowed.")
    private List<String> hosts = List.of();

    @Override
    public Integer call() throws IOException, InterruptedException {
        int port = Objects.requireNonNullElse(givenPort, DEFAULT_PORT);
        String address = Objects.requireNonNullElse(givenAddress, LOOPBACK);
        if (port < 0 || port > PORT_MAX) {
            throw new Misuse("--port must be between 0 and " + PORT_MAX + ".");
        }
        if (!hosts.stream().allMatch(host -> host.matches("[\\w.-]+"))) {
            throw new Misuse("--allow-host takes names such as keptlog, without a scheme, a port or a wildcard.");
        }
        warnOfIgnoredVariables();
        requireFree(address, port);
        // The address may be a name, and the printed URLs then have it.
        var mode = new DevelopmentMode(Stream.concat(hosts.stream(), Stream.of(address))
                .map(DevelopmentMode::canonicalHost)
                .collect(Collectors.toUnmodifiableSet()));
        Path home = dataDir == null ? DevProcess.temporaryDirectory() : dataDir.toAbsolutePath();
        var server = new DevelopmentServer(mode, address, port, prepare(home), definitions);
        DevProcess.serve(server, started -> printVariables(address, started));
        // The process would end with this command. A signal ends it instead.
        new CountDownLatch(1).await();
        return 0;
    }

    /** The image sets SERVER_ADDRESS. This command does not follow it, because that would open a server without a login to the network. */
    private void warnOfIgnoredVariables() {
        if (givenAddress == null && System.getenv("SERVER_ADDRESS") != null) {
            Output.warn("'keptlog dev' ignores SERVER_ADDRESS, and listens only on " + LOOPBACK
                    + ". In a container, add --listen 0.0.0.0, or its port cannot be reached from outside.");
        }
        String port = System.getenv("SERVER_PORT");
        if (givenPort == null && port != null && !port.equals(Integer.toString(DEFAULT_PORT))) {
            Output.warn("'keptlog dev' ignores SERVER_PORT. Choose its port with --port.");
        }
        if (definitions == null && System.getenv("KEPTLOG_DEFINITIONS") != null) {
            Output.warn("'keptlog dev' ignores KEPTLOG_DEFINITIONS. Name the file, as in 'keptlog dev FILE'.");
        }
    }

    /** The server would fail too, but its message names settings that this command ignores. */
    private static void requireFree(String address, int port) throws Impossible {
        try (var socket = new Socket()) {
            socket.setReuseAddress(true);
            socket.bind(new InetSocketAddress(address, port));
        } catch (IOException e) {
            throw new Impossible("Cannot listen on " + new HostPort(address, port) + ": " + Output.reason(e)
                    + ". Check --listen and --port. With --port 0, the server takes a free port.");
        }
    }

    /** Returns the data directory. It is one level down, so that the servers of earlier releases refuse {@code home} too. */
    static Path prepare(Path home) throws IOException {
        Path data = home.resolve(DevelopmentMode.DIRECTORY);
        Path mark = data.resolve(DevelopmentMode.DIRECTORY);
        if (names(home).stream()
                        .anyMatch(name -> !name.equals(DevelopmentMode.DIRECTORY)
                                && !HARMLESS.matcher(name).matches())
                || (!Files.exists(mark) && !names(data).isEmpty())) {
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

    private static List<String> names(Path directory) throws IOException {
        if (!Files.exists(directory)) {
            return List.of();
        }
        try (Stream<Path> entries = Files.list(directory)) {
            return entries.map(entry -> String.valueOf(entry.getFileName())).toList();
        }
    }

    /** Test helpers read these lines. They take the variables from those that begin with "export", and wait for the one about the console. */
    private static void printVariables(String address, DevelopmentServer.Started server) {
        String url =
                "http://" + new HostPort(Set.of("0.0.0.0", "::").contains(address) ? LOOPBACK : address, server.port());
        String keys = server.declared().size() < 2
                ? ""
                : server.declared().stream()
                        .map(key -> "The AWS key " + key.keyId() + " reaches the stream " + key.stream() + ".\n")
                        .collect(Collectors.joining());
        System.out.print("""

                export AWS_ENDPOINT_URL=%1$s
                export AWS_ACCESS_KEY_ID=%2$s AWS_SECRET_ACCESS_KEY=%3$s AWS_REGION=us-east-1 AWS_DEFAULT_REGION=us-east-1
                export KEPTLOG_CLIENT_URL=%1$s KEPTLOG_CLIENT_USERNAME=%4$s KEPTLOG_CLIENT_PASSWORD=%4$s KEPTLOG_CLIENT_STREAM=%5$s

                %6$sThe console is at %1$s. Anybody who reaches this server can use it.
                """.formatted(
                        url,
                        server.exported().keyId(),
                        DevelopmentMode.KEY,
                        DevelopmentMode.ROOT,
                        ShellWords.quoted(server.exported().stream()),
                        keys));
        System.out.flush();
    }
}

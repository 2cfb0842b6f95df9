// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.launch;

import io.keptlog.access.RootUser;
import io.keptlog.cli.terminal.Output;
import io.keptlog.cluster.dev.FreePorts;
import io.keptlog.cluster.dev.LocalBookie;
import io.keptlog.cluster.dev.LocalBookie.LocalAutoRecovery;
import io.keptlog.cluster.dev.LocalZooKeeper;
import java.io.IOException;
import java.io.OutputStream;
import java.io.PrintStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.regex.Pattern;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/**
 * A whole cluster on one machine for development and tests. ZooKeeper, each bookie, AutoRecovery and each broker run in their own JVM with
 * their own directory and log. They keep their ports and data after a restart.
 */
@Command(
        name = "dev-cluster",
        description =
                "Starts a cluster for development on this machine: ZooKeeper, bookies and brokers. Ctrl-C stops all of"
                        + " them. The brokers get its variables, such as KEPTLOG_ARCHIVE_URL.")
public final class DevClusterCommand implements Callable<Integer> {
    private static final Pattern READY = Pattern.compile("(?m)^ready (.*)$");
    private static final String LOCAL = "127.0.0.1";
    private static final String LEDGERS = "/ledgers";

    @Option(names = "--bookies", description = "Number of bookies. Default: 4.")
    private int bookies = 4;

    @Option(names = "--brokers", description = "Number of brokers; 0 for a cluster to restore into. Default: 2.")
    private int brokers = 2;

    @Option(names = "--dir", description = "Directory for data and logs. Default: ./dev-cluster.")
    private Path directory = Path.of("dev-cluster");

    @Option(
            names = "--port",
            description = "Port of the first broker; the others use the next ports. 0: any free ports. Default: 3000.")
    private int port = 3000;

    @Option(names = "--broker-heap", description = "Heap of each broker in MB. Default: 512.")
    private int brokerHeapMegabytes = 512;

    @Option(names = "--broker-arg", description = "A setting for every broker, for example --keptlog.write-timeout=2s.")
    private List<String> brokerArguments = new ArrayList<>();

    private final List<ChildProcess> started = new ArrayList<>();
    private final PrintStream out = System.out;

    @Override
    public Integer call() throws InterruptedException {
        if (bookies < 1 || brokers < 0) {
            return Output.refuse(
                    "dev-cluster did not start", "--bookies must be at least 1, and --brokers at least 0", 2);
        }
        var stopped = new CountDownLatch(1);
        Runtime.getRuntime().addShutdownHook(new Thread(() -> {
            stop();
            stopped.countDown();
        }));
        try {
            int zooKeeper = zooKeeper();
            storage(zooKeeper);
            List<String> addresses = brokers == 0 ? List.of() : brokers(zooKeeper);
            out.println();
            out.println(
                    addresses.isEmpty()
                            ? "Its metadata-uri is zk:" + LOCAL + ":" + zooKeeper
                            : "curl -u \"$KEPTLOG_ROOT_USERNAME:$KEPTLOG_ROOT_PASSWORD\" " + addresses.getFirst()
                                    + "/cluster/metadata");
            out.println("dev-cluster is ready; Ctrl-C stops it.");
        } catch (IOException e) {
            return Output.refuse("dev-cluster did not start", String.valueOf(e.getMessage()), 1);
        }
        stopped.await();
        return 0;
    }

    private int zooKeeper() throws IOException, InterruptedException {
        int at = port("zookeeper", 0);
        ChildProcess process = start("zookeeper", 64, "dev-zookeeper", "--dir=" + data("zookeeper"), "--port=" + at);
        out.println("zookeeper     pid " + process.pid() + "  " + process.awaitOutput(READY));
        return at;
    }

    private void storage(int zooKeeper) throws IOException, InterruptedException {
        Map<String, ChildProcess> starting = new LinkedHashMap<>();
        for (int i = 1; i <= bookies; i++) {
            String name = "bookie-" + i;
            String[] arguments = {
                "dev-bookie", "--dir=" + data(name), "--port=" + port(name, 0), "--zookeeper-port=" + zooKeeper
            };
            starting.put(name, start(name, 256, arguments));
        }
        for (var bookie : starting.entrySet()) {
            String id = bookie.getValue().awaitOutput(READY);
            out.println(bookie.getKey() + "      pid " + bookie.getValue().pid() + "  " + id);
        }
        // The start does not wait for it, because it has nothing to do before a bookie fails.
        ChildProcess recovery = start("autorecovery", 128, "dev-autorecovery", "--zookeeper-port=" + zooKeeper);
        out.println("autorecovery  pid " + recovery.pid());
    }

    private List<String> brokers(int zooKeeper) throws IOException, InterruptedException {
        Map<String, String> environment = credentials();
        var addresses = new ArrayList<String>();
        for (int i = 1; i <= brokers; i++) {
            String name = "broker-" + i;
            int at = port(name, port == 0 ? 0 : port + i - 1);
            var arguments = new ArrayList<String>(List.of(
                    "--server.port=" + at,
                    "--keptlog.data-dir=" + data(name),
                    "--keptlog.cluster.metadata-uri=zk:127.0.0.1:" + zooKeeper,
                    "--keptlog.cluster.broker-name=" + name));
            arguments.addAll(brokerArguments);
            ChildProcess broker = start(name, List.of("-Xmx" + brokerHeapMegabytes + "m"), arguments, environment);
            // One after the other, because the first one creates the first user.
            String address = "http://127.0.0.1:" + at;
            broker.awaitOk(address + "/actuator/health/liveness");
            out.println(name + "      pid " + broker.pid() + "  " + address);
            addresses.add(address);
        }
        return addresses;
    }

    private Map<String, String> credentials() {
        if (System.getenv("KEPTLOG_ROOT_USERNAME") != null || System.getenv("KEPTLOG_ROOT_PASSWORD") != null) {
            return Map.of();
        }
        String password = RootUser.randomPassword();
        out.println("If this is a new cluster, its first user is root with the password " + password);
        return Map.of("KEPTLOG_ROOT_USERNAME", "root", "KEPTLOG_ROOT_PASSWORD", password);
    }

    /** A small JVM that starts quickly; peak speed does not matter here. */
    private ChildProcess start(String name, int heapMegabytes, String... arguments) throws IOException {
        List<String> jvm = List.of(
                "-Xmx" + heapMegabytes + "m",
                "-XX:MaxDirectMemorySize=" + heapMegabytes + "m",
                "-XX:+UseSerialGC",
                "-XX:TieredStopAtLevel=1");
        return start(name, jvm, List.of(arguments), Map.of());
    }

    private synchronized ChildProcess start(
            String name, List<String> jvm, List<String> arguments, Map<String, String> environment) throws IOException {
        var process = new ChildProcess(
                name, directory.resolve(name).resolve("log"), jvm, arguments, all -> all.putAll(environment));
        started.add(process);
        process.reportExit();
        return process;
    }

    private String data(String name) {
        return directory.resolve(name).resolve("data").toAbsolutePath().toString();
    }

    /** A process keeps its port after a restart, because the port is part of a bookie's ID. */
    private int port(String name, int wanted) throws IOException {
        Path file = directory.resolve(name).resolve("port");
        if (Files.exists(file)) {
            return Integer.parseInt(Files.readString(file).strip());
        }
        Files.createDirectories(directory.resolve(name));
        int chosen = wanted != 0 && FreePorts.isFree(wanted) ? wanted : FreePorts.next();
        Files.writeString(file, Integer.toString(chosen));
        return chosen;
    }

    /** Stops the brokers first, so that they can close their ledgers while the bookies still run. */
    private synchronized void stop() {
        for (ChildProcess process : started.reversed()) {
            try {
                process.stop();
            } catch (InterruptedException e) {
                process.close();
            }
        }
    }

    // The commands of the child processes. Each prints "ready" and its address, and exits on SIGTERM or when its parent
    // is gone.

    /** Runs until the parent closes its end of the pipe, or the part has given up. */
    private static int serve(AutoCloseable part, String ready, BooleanSupplier runs) throws Exception {
        var ended = new CountDownLatch(1);
        Runtime.getRuntime().addShutdownHook(new Thread(() -> close(part)));
        System.out.println("ready " + ready);
        Thread.ofPlatform().daemon().name("parent-watch").start(() -> {
            try {
                // The parent writes nothing, so this returns when the parent exits.
                System.in.transferTo(OutputStream.nullOutputStream());
            } catch (IOException e) {
                System.err.println("Can't read from the parent process: " + e);
            }
            ended.countDown();
        });
        while (!ended.await(1, TimeUnit.SECONDS)) {
            if (!runs.getAsBoolean()) {
                System.err.println("It has given up, and the lines above say why.");
                return 1;
            }
        }
        return 0;
    }

    private static void close(AutoCloseable part) {
        try {
            part.close();
        } catch (Exception e) {
            System.err.println("Did not stop cleanly: " + e);
        }
    }

    @Command(name = "dev-zookeeper", hidden = true, description = "A ZooKeeper server for dev-cluster.")
    public static final class ZooKeeper implements Callable<Integer> {
        @Option(names = "--dir", required = true)
        private Path directory = Path.of(".");

        @Option(names = "--host", defaultValue = LOCAL)
        private String host = LOCAL;

        @Option(names = "--port")
        private int port;

        @Override
        public Integer call() throws Exception {
            var server = new LocalZooKeeper(directory, host, port);
            if (!server.has(LEDGERS)) {
                LocalBookie.format(uri(host, server.port()));
            }
            return serve(server, host + ":" + server.port(), () -> true);
        }
    }

    static String uri(String zooKeeperHost, int zooKeeperPort) {
        return "zk+hierarchical://" + zooKeeperHost + ":" + zooKeeperPort + LEDGERS;
    }

    @Command(name = "dev-bookie", hidden = true, description = "A bookie for dev-cluster.")
    public static final class Bookie implements Callable<Integer> {
        @Option(names = "--dir", required = true)
        private Path directory = Path.of(".");

        @Option(names = "--host", defaultValue = LOCAL)
        private String host = LOCAL;

        @Option(names = "--port")
        private int port;

        @Option(names = "--zookeeper-host", defaultValue = LOCAL)
        private String zooKeeperHost = LOCAL;

        @Option(names = "--zookeeper-port", required = true)
        private int zooKeeperPort;

        @Option(names = "--journal-sync", arity = "1", defaultValue = "true")
        private boolean journalSync = true;

        @Override
        public Integer call() throws Exception {
            var bookie = new LocalBookie(uri(zooKeeperHost, zooKeeperPort), directory, host, port, journalSync);
            return serve(bookie, bookie.id(), bookie::isAlive);
        }
    }

    @Command(name = "dev-autorecovery", hidden = true, description = "AutoRecovery for dev-cluster.")
    public static final class AutoRecovery implements Callable<Integer> {
        @Option(names = "--zookeeper-host", defaultValue = LOCAL)
        private String zooKeeperHost = LOCAL;

        @Option(names = "--zookeeper-port", required = true)
        private int zooKeeperPort;

        @Override
        public Integer call() throws Exception {
            var recovery = new LocalAutoRecovery(uri(zooKeeperHost, zooKeeperPort));
            return serve(recovery, "autorecovery", recovery::running);
        }
    }
}

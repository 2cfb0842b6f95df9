// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.system.harness.Await;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.ServerProcess;
import io.keptlog.system.harness.Shell;
import io.keptlog.system.harness.UnpackedJar;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import tools.jackson.databind.json.JsonMapper;

/** Runs the jar's {@code dev-cluster} command. */
public final class ClusterProcesses implements AutoCloseable {
    /** Followed by a duration, this argument sets how long the partitions of a dead broker stay without an owner. */
    public static final String SESSION_TIMEOUT = "--broker-arg=--keptlog.cluster.session-timeout=";

    private static final Pattern PROCESS = Pattern.compile("(?m)^(\\S+) +pid (\\d+)(?: +(\\S+))?");

    private final Path directory;
    private final ServerProcess command;
    /** Process IDs by name. */
    final Map<String, Long> pids = new TreeMap<>();
    /** Bookie IDs by name. */
    final Map<String, String> bookies = new TreeMap<>();
    /** The URLs of the brokers. */
    public final List<String> addresses = new ArrayList<>();
    /** The first user at each broker. */
    public final List<Client> brokers = new ArrayList<>();

    public ClusterProcesses(Path directory, int bookieCount, int brokerCount, String... more) {
        this.directory = directory;
        var arguments = new ArrayList<>(
                List.of("dev-cluster", "--bookies=" + bookieCount, "--brokers=" + brokerCount, "--port=0"));
        arguments.add("--dir=" + directory);
        // All processes share one disk and a few cores with the test.
        if (Stream.of(more).noneMatch(argument -> argument.startsWith(SESSION_TIMEOUT))) {
            arguments.add(SESSION_TIMEOUT + "8s");
        }
        arguments.addAll(List.of(more));
        command = start(64, arguments, directory.resolve("dev-cluster.log"));
        Await.until("dev-cluster is ready", Duration.ofMinutes(10), () -> {
            String log = command.log();
            assertThat(command.isAlive()).as(log).isTrue();
            return log.contains("dev-cluster is ready");
        });
        for (Matcher process = PROCESS.matcher(command.log()); process.find(); ) {
            String name = process.group(1);
            pids.put(name, Long.parseLong(process.group(2)));
            if (name.startsWith("bookie-")) {
                bookies.put(name, process.group(3));
            } else if (name.startsWith("broker-")) {
                addresses.add(process.group(3));
                brokers.add(new Client(process.group(3)));
            }
        }
        brokers.forEach(broker -> LocalCluster.awaitSyncedBookies(broker, bookieCount));
    }

    private static ServerProcess start(int heapMegabytes, List<String> arguments, Path log) {
        var command = new ArrayList<>(List.of(UnpackedJar.java(), "-Xmx" + heapMegabytes + "m", "-XX:+UseSerialGC"));
        command.addAll(UnpackedJar.command());
        command.addAll(arguments);
        return ServerProcess.spawn(command, ServerProcess.ROOT, log);
    }

    /** What the command has printed so far. */
    String output() {
        return command.log();
    }

    public void signal(String name, String signal) {
        Shell.run("kill", "-" + signal, Long.toString(pids.get(name)));
    }

    int zooKeeperPort() throws IOException {
        return Integer.parseInt(
                Files.readString(directory.resolve("zookeeper").resolve("port")).strip());
    }

    /** Starts a killed bookie again. The caller must close the returned process. */
    ServerProcess restartBookie(String name) throws IOException {
        Path home = directory.resolve(name);
        String port = bookies.get(name).replaceAll(".*:", "");
        List<String> arguments = List.of(
                "dev-bookie",
                "--dir=" + home.resolve("data").toAbsolutePath(),
                "--port=" + port,
                "--zookeeper-port=" + zooKeeperPort());
        return start(256, arguments, home.resolve("log2"));
    }

    /** Starts a broker that has ended again, on its old port, and does not wait for it. The caller must close the returned process. */
    ServerProcess restartBroker(String name, String... settings) throws IOException {
        var program = new ArrayList<>(List.of(UnpackedJar.java(), "-Xmx512m"));
        program.addAll(UnpackedJar.command());
        return restartBroker(program, name, settings);
    }

    /** @param program the command line up to the server's settings */
    ServerProcess restartBroker(List<String> program, String name, String... settings) throws IOException {
        Path home = directory.resolve(name);
        var command = new ArrayList<>(program);
        command.addAll(List.of(
                "--server.port=" + Files.readString(home.resolve("port")).strip(),
                "--keptlog.data-dir=" + home.resolve("data").toAbsolutePath(),
                "--keptlog.cluster.metadata-uri=zk:127.0.0.1:" + zooKeeperPort(),
                "--keptlog.cluster.broker-name=" + name));
        command.addAll(List.of(settings));
        ServerProcess broker =
                ServerProcess.spawn(command, ServerProcess.ROOT, home.resolve("log-" + System.currentTimeMillis()));
        pids.put(name, broker.pid());
        return broker;
    }

    /** The path of a new topic in a new stream. */
    String createTopic(String stream, Map<String, String> streamOptions, int partitions, String durability) {
        String options = JsonMapper.shared().writeValueAsString(streamOptions);
        brokers.getFirst()
                .post("/streams", "{'name': '%s', 'options': %s}", stream, options)
                .expect(200);
        brokers.getFirst().createTopic(stream, "topic", partitions, durability);
        return Client.topic(stream, "topic");
    }

    @Override
    public void close() {
        command.stop(Duration.ofMinutes(1));
    }
}

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.compatibility;

import io.keptlog.cluster.LocalCluster;
import io.keptlog.system.harness.ServerProcess;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;

/**
 * Three nodes on the directories of a set, which {@link #close} kills. The directories contain the nodes' addresses, so
 * the ports are fixed, below those of other tests.
 */
final class StoredNodes implements AutoCloseable {
    private static final List<String> ADDRESSES = List.of("127.0.0.1:14100", "127.0.0.1:14110", "127.0.0.1:14120");

    private final List<ServerProcess> nodes = new ArrayList<>();

    private final Path directory;
    private final Map<String, String> environment;
    private final List<String> more;

    /** Starts all three. */
    StoredNodes(Path directory, Map<String, String> environment, String... more) {
        this(ADDRESSES.size(), directory, environment, more);
    }

    /** Starts only the first {@code count} nodes. */
    StoredNodes(int count, Path directory, Map<String, String> environment, String... more) {
        this.directory = directory;
        this.environment = environment;
        this.more = List.of(more);
        while (nodes.size() < count) {
            launchNext();
        }
    }

    void launchNext() {
        var arguments = new ArrayList<>(List.of(
                "--keptlog.cluster.nodes=" + String.join(",", ADDRESSES),
                "--keptlog.cluster.node=" + ADDRESSES.get(nodes.size()),
                "--keptlog.cluster.secret=the-secret-of-the-compatibility-sets",
                "--keptlog.cluster.session-timeout=30s"));
        arguments.addAll(SampleIdentities.SETTINGS);
        arguments.addAll(more);
        Path data = directory.resolve("node-" + (nodes.size() + 1));
        nodes.add(ServerProcess.launch(data, environment, arguments.toArray(String[]::new)));
    }

    /** What the started nodes have logged so far. */
    String logs() {
        return nodes.stream().map(ServerProcess::log).collect(Collectors.joining());
    }

    /** Waits for all that were started, and returns the first. */
    ServerProcess awaitReady() {
        nodes.forEach(ServerProcess::awaitReady);
        nodes.forEach(node -> LocalCluster.awaitSyncedBookies(node.client(), nodes.size()));
        return nodes.getFirst();
    }

    /** Stops all at once, gracefully. */
    void stop(Duration atMost) {
        nodes.forEach(node -> node.signal("TERM"));
        nodes.forEach(node -> node.awaitExit(atMost));
    }

    @Override
    public void close() {
        nodes.forEach(ServerProcess::close);
    }
}

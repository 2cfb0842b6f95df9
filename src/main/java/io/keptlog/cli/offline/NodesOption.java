// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.offline;

import io.keptlog.cli.terminal.Misuse;
import io.keptlog.cluster.node.Node;
import io.keptlog.cluster.support.NodeAddress;
import io.keptlog.cluster.support.NodeLogin;
import io.keptlog.settings.ProcessVariables;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import javax.net.ssl.SSLContext;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** Lets a command reach the ZooKeeper servers and bookies of nodes. The secret comes only from the environment, because other users can see a command line. */
public final class NodesOption {
    @Option(
            names = "--nodes",
            paramLabel = "LIST",
            description = "For a cluster of nodes: its keptlog.cluster.nodes. Needs KEPTLOG_CLUSTER_SECRET.")
    private @Nullable String nodes;

    @Option(
            names = "--node-certificates",
            paramLabel = "FILE",
            description = "Connects to the nodes with TLS, and trusts the certificates in this PEM file.")
    private @Nullable Path certificates;

    public boolean isGiven() {
        return nodes != null;
    }

    /** Empty unless it {@link #isGiven}. */
    public List<NodeAddress> list() {
        return nodes == null ? List.of() : NodeAddress.parseAll(nodes);
    }

    public @Nullable SSLContext tls() throws IOException {
        return certificates == null ? null : TrustedCertificates.read("--node-certificates", certificates);
    }

    /**
     * Returns the metadata URI of the cluster. With nodes, this process uses their secret from now on.
     *
     * @param metadataUri of a separate ZooKeeper, if that was given instead
     */
    public String logIn(@Nullable String metadataUri) throws IOException {
        if (nodes == null) {
            return Objects.requireNonNull(metadataUri).strip();
        }
        if (metadataUri != null) {
            throw new Misuse("Give either --nodes or --metadata-uri.");
        }
        try {
            List<NodeAddress> all = list();
            var login = new NodeLogin(ProcessVariables.all().get("KEPTLOG_CLUSTER_SECRET"), tls());
            Node.requireMajority(all, login);
            login.install();
            return NodeAddress.metadataUri(all);
        } catch (IllegalArgumentException e) {
            throw new Misuse("--nodes: " + e.getMessage() + ".");
        }
    }
}

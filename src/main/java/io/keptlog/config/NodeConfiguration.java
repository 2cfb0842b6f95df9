// SPDX-License-Identifier: Apache-2.0
package io.keptlog.config;

import io.keptlog.cluster.node.LocalAddress;
import io.keptlog.cluster.node.Node;
import io.keptlog.cluster.node.NodeSettings;
import io.keptlog.cluster.support.NodeAddress;
import io.keptlog.cluster.support.NodeLogin;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.HeapBudget;
import io.keptlog.domain.KeptlogException;
import io.keptlog.keys.RenewedManagers;
import io.keptlog.lifecycle.NodeProcess;
import io.keptlog.process.ProcessWatchdog;
import io.keptlog.process.RepeatedWarnings;
import io.keptlog.settings.KeptlogProperties;
import io.keptlog.settings.OpenFileLimit;
import java.io.IOException;
import java.util.List;
import java.util.Objects;
import org.springframework.beans.factory.ObjectProvider;
import org.springframework.boot.ssl.NoSuchSslBundleException;
import org.springframework.boot.ssl.SslBundles;
import org.springframework.context.ApplicationListener;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.event.ContextClosedEvent;

/** A broker with its own ZooKeeper server and bookie. The broker's store depends on the {@link Node}, so Spring starts that first and closes it last. */
@Configuration(proxyBeanMethods = false)
public class NodeConfiguration {
    @Bean(initMethod = "install")
    NodeLogin nodeLogin(KeptlogProperties properties, SslBundles bundles) {
        String bundle = properties.cluster().sslBundle();
        try {
            return new NodeLogin(
                    properties.cluster().secret(), bundle == null ? null : RenewedManagers.context(bundles, bundle));
        } catch (IllegalArgumentException | NoSuchSslBundleException e) {
            throw invalid(e);
        }
    }

    /** @param openFiles is a bean only if several nodes share this process, and then has this node's share */
    @Bean
    Node node(KeptlogProperties properties, NodeLogin login, ObjectProvider<OpenFileLimit> openFiles)
            throws IOException {
        RepeatedWarnings.limit();
        NodeSettings settings = settings(properties, openFiles.getIfAvailable(OpenFileLimit::ofProcess));
        ProcessWatchdog.setExitPosition(
                settings.nodes().indexOf(settings.self()), settings.nodes().size());
        return Node.start(settings, login, NodeProcess::end);
    }

    @Bean
    ApplicationListener<ContextClosedEvent> nodeStop(Node node) {
        return event -> {
            node.brokerStops();
            NodeProcess.limitStop();
        };
    }

    private static NodeSettings settings(KeptlogProperties properties, OpenFileLimit openFiles) {
        KeptlogProperties.Cluster cluster = properties.cluster();
        try {
            List<NodeAddress> nodes =
                    NodeAddress.parseAll(String.join(",", Objects.requireNonNullElse(cluster.nodes(), List.of())));
            String own = cluster.node();
            return new NodeSettings(
                    nodes,
                    LocalAddress.await(own == null || own.isBlank() ? nodes : List.of(NodeAddress.parse(own))),
                    properties.dataDir(),
                    Objects.requireNonNullElse(
                            cluster.journalDir(), properties.dataDir().resolve("journal")),
                    cluster.sessionTimeout(),
                    HeapBudget.storageRolesBytes(),
                    openFiles.indexFiles());
        } catch (IllegalArgumentException e) {
            throw invalid(e);
        }
    }

    private static KeptlogException invalid(RuntimeException e) {
        return new KeptlogException(ErrorCode.INVALID_CONFIGURATION, "keptlog.cluster: " + e.getMessage() + ".");
    }
}

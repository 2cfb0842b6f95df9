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
import io.keptlog.domain.PeriodicTask;
import io.keptlog.domain.Shutdown;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.boot.ssl.NoSuchSslBundleException;
import org.springframework.boot.ssl.SslBundles;
import org.springframework.context.ApplicationListener;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Import;
import org.springframework.context.event.ContextClosedEvent;

/** A broker with its own ZooKeeper server and bookie. The broker's store depends on the {@link Node}, so Spring starts that first and closes it last. */
@Configuration(proxyBeanMethods = false)
@Import(ClusterConfiguration.class)
public class NodeConfiguration {
    private static final Logger LOG = LoggerFactory.getLogger(NodeConfiguration.class);
    private static final int EXIT_CODE_FAILED = 1;
    private static final int EXIT_CODE_SIGTERM = 143;
    private static final Duration STOP_MAX = Duration.ofSeconds(13);

    /** Call this before any bean exists. */
    public static void prepareProcess() {
        HeapBudget.reserveForStorageRoles();
        Node.prepareProcess();
        LibraryExit.watch(NodeConfiguration::end);
    }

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

    @Bean
    Node node(KeptlogProperties properties, NodeLogin login) throws IOException {
        RepeatedWarnings.limit();
        NodeSettings settings = settings(properties);
        WatchdogConfiguration.takeTurn(
                settings.nodes().indexOf(settings.self()), settings.nodes().size());
        return Node.start(settings, login, NodeConfiguration::end);
    }

    @Bean
    ApplicationListener<ContextClosedEvent> nodeStop(Node node) {
        return event -> {
            node.brokerStops();
            if (Shutdown.hasBegun()) {
                new PeriodicTask("node-stop-limit", STOP_MAX, NodeConfiguration::endStop).start(STOP_MAX);
            }
        };
    }

    /** The timeouts of the steps add up when all nodes stop at once. */
    private static void endStop() {
        LOG.warn(
                "This node exits without finishing its stop. The bookies have all acknowledged writes, but an archive may lack the newest ones.");
        ProcessLog.halt(EXIT_CODE_SIGTERM);
    }

    private static NodeSettings settings(KeptlogProperties properties) {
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
                    HeapBudget.storageRolesBytes());
        } catch (IllegalArgumentException e) {
            throw invalid(e);
        }
    }

    private static KeptlogException invalid(RuntimeException e) {
        return new KeptlogException(ErrorCode.INVALID_CONFIGURATION, "keptlog.cluster: " + e.getMessage() + ".");
    }

    /** A graceful stop would need the role that has failed. */
    private static void end(String reason) {
        LOG.error("This node exits, and the others take over. {}", reason);
        ProcessLog.halt(EXIT_CODE_FAILED);
    }
}

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.config;

import io.grpc.TlsChannelCredentials;
import io.grpc.TlsServerCredentials;
import io.keptlog.access.SigningKeys;
import io.keptlog.claims.ClaimCoordinator;
import io.keptlog.claims.ClaimRouter;
import io.keptlog.cluster.BookKeeperStore;
import io.keptlog.cluster.ClusterSettings;
import io.keptlog.cluster.ClusterSettings.PeerEndpoint;
import io.keptlog.cluster.bookies.RackPolicy;
import io.keptlog.cluster.node.Node;
import io.keptlog.cluster.node.NodeSettings;
import io.keptlog.cluster.support.NodeAddress;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.Fitness;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.QuorumPolicy;
import io.keptlog.domain.StartRetry;
import io.keptlog.domain.catalog.CatalogLease;
import io.keptlog.keys.ClusterSigningKeys;
import io.keptlog.keys.RenewedManagers;
import io.keptlog.keys.UsedBundles;
import io.keptlog.lifecycle.BackgroundWork;
import io.keptlog.lifecycle.BrokerStopLimit;
import io.keptlog.lifecycle.EmptyCluster;
import io.keptlog.lifecycle.ServerLifecycle;
import io.keptlog.lifecycle.Stage;
import io.keptlog.metrics.ClusterMeters;
import io.keptlog.metrics.ServiceMeters;
import io.keptlog.metrics.StoreMeters;
import io.keptlog.process.RepeatedWarnings;
import io.keptlog.service.retention.BookieDisks;
import io.keptlog.service.retention.DiskSpace;
import io.keptlog.service.status.Certificates;
import io.keptlog.service.status.RedundancyService;
import io.keptlog.settings.KeptlogProperties;
import io.keptlog.settings.ServerAddress;
import io.keptlog.storage.AllBrokers;
import io.keptlog.storage.ArchivedCluster;
import io.keptlog.storage.Catalog;
import io.keptlog.storage.ConsumerLimit;
import io.keptlog.storage.OffsetStore;
import io.keptlog.storage.PartitionLogs;
import io.keptlog.storage.PartitionOwners;
import io.keptlog.storage.RecoveryReports;
import io.keptlog.storage.Replication;
import io.micrometer.core.instrument.MeterRegistry;
import java.time.InstantSource;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.springframework.beans.factory.annotation.Qualifier;
import org.springframework.boot.ssl.SslBundles;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Primary;
import org.springframework.core.env.Environment;

/** The store of a cluster, used instead of {@link FileStoreConfiguration} when {@code keptlog.cluster.metadata-uri} or {@code keptlog.cluster.nodes} is set. */
@Configuration(proxyBeanMethods = false)
public class ClusterConfiguration {
    /** {@link ServerLifecycle} closes its parts; Spring closes the connection itself after that. */
    @Bean
    BookKeeperStore clusterStore(
            KeptlogProperties properties,
            Environment environment,
            SslBundles bundles,
            Certificates certificates,
            @Qualifier("instantSource") InstantSource clock,
            Optional<Node> node) {
        RepeatedWarnings.limit();
        ClusterSettings settings = settings(
                properties,
                environment,
                bundles,
                node.map(Node::settings).orElse(null),
                node.map(Node::defaultPolicy).orElse(QuorumPolicy.DEFAULT));
        Supplier<BookKeeperStore> join = () -> {
            String archive = properties.archive().url();
            var beforeJoining =
                    new EmptyCluster(settings, archive, properties.archive().onEmpty(), clock);
            beforeJoining.run();
            if (archive != null && properties.sqs().masterSecret() == null) {
                beforeJoining.requireProtectedKeys(archive);
            }
            return BookKeeperStore.open(settings, clock);
        };
        // A node has reached its ZooKeeper already, so the address cannot be wrong.
        BookKeeperStore store = node.isPresent() ? StartRetry.get(join, ErrorCode.SYNC_FAILED) : join.get();
        certificates.joinCluster((node.isPresent() ? "Node " : "Broker ") + settings.brokerName(), store.allBrokers());
        store.explainOutagesWith(
                () -> Stream.concat(certificates.whyInvalid(UsedBundles.OF_CLUSTER), node.map(Node::outage).stream())
                        .reduce((one, next) -> one + " " + next)
                        .orElse(null));
        store.watchMachine(() -> Stream.concat(
                        node.stream().flatMap(own -> own.diskFindings().stream()),
                        certificates
                                .whyInvalid(UsedBundles.OF_CLUSTER)
                                .map(text -> new Fitness.Finding(Fitness.Cause.CERTIFICATE_INVALID, text)))
                .toList());
        node.map(Node::bookie).ifPresent(store::useOwnBookie);
        return store;
    }

    @Bean
    @Primary
    InstantSource clusterClock(BookKeeperStore store) {
        return store.clock();
    }

    @Bean
    DiskSpace diskSpace(BookKeeperStore store) {
        return new BookieDisks(store::bookieSignals, store::bookieStopBytes, store::policyOf, store::lacksRoomFor);
    }

    @Bean
    BrokerStopLimit brokerStopLimit(BookKeeperStore store) {
        return new BrokerStopLimit(store);
    }

    @Bean
    BackgroundWork partitionOwnership(BookKeeperStore store) {
        return new BackgroundWork("partitions", Stage.PARTITIONS, store::takePartitions, store::handOver);
    }

    private static ClusterSettings settings(
            KeptlogProperties properties,
            Environment environment,
            SslBundles bundles,
            @Nullable NodeSettings node,
            QuorumPolicy inherited) {
        KeptlogProperties.Cluster cluster = properties.cluster();
        String uri = node == null ? Objects.requireNonNull(cluster.metadataUri()) : node.metadataUri();
        String http = ServerAddress.httpAddress(
                cluster,
                environment,
                node == null ? cluster.peerHost() : node.self().host());
        String bookieBundle = node == null ? cluster.bookieSslBundle() : cluster.sslBundle();
        try {
            return new ClusterSettings(
                    uri,
                    cluster.bookkeeperUri() != null ? cluster.bookkeeperUri() : ClusterSettings.bookKeeperUri(uri),
                    node == null
                            ? ServerAddress.brokerName(cluster, environment)
                            : node.self().toString(),
                    http,
                    node == null
                            ? peer(cluster.peerHost(), cluster.peerPort(), cluster.peerSslBundle(), bundles)
                            : peer(
                                    node.self().host(),
                                    node.self().at(NodeAddress.Port.BROKER).port(),
                                    cluster.sslBundle(),
                                    bundles),
                    bookieBundle == null ? null : RenewedManagers.context(bundles, bookieBundle),
                    inherited.with(cluster.ensembleSize(), cluster.writeQuorum(), cluster.ackQuorum()),
                    cluster.sessionTimeout(),
                    properties.writeTimeout(),
                    properties.pendingBytes(),
                    cluster.auditRate().toBytes(),
                    properties.scrub().rate().toBytes() == 0
                            ? null
                            : properties.scrub().every(),
                    new RackPolicy(cluster.minRacksPerWriteQuorum(), cluster.enforceMinRacks()),
                    new ConsumerLimit(properties.maxConsumersPerPartition()),
                    node == null ? List.of() : node.nodes());
        } catch (IllegalArgumentException e) {
            throw new KeptlogException(ErrorCode.INVALID_CONFIGURATION, "keptlog.cluster: " + e.getMessage() + ".");
        }
    }

    /** With a bundle, brokers accept only certificates that it trusts, from both sides. */
    private static PeerEndpoint peer(String host, int port, @Nullable String bundle, SslBundles bundles) {
        if (bundle == null) {
            return PeerEndpoint.withoutTls(host, port);
        }
        var managers = new RenewedManagers(bundles, bundle);
        return new PeerEndpoint(
                host,
                port,
                TlsServerCredentials.newBuilder()
                        .keyManager(managers.keys())
                        .trustManager(managers.trust())
                        .clientAuth(TlsServerCredentials.ClientAuth.REQUIRE)
                        .build(),
                TlsChannelCredentials.newBuilder()
                        .keyManager(managers.keys())
                        .trustManager(managers.trust())
                        .build());
    }

    @Bean
    Catalog catalog(BookKeeperStore store) {
        return store.catalog();
    }

    @Bean
    PartitionLogs partitionLogs(BookKeeperStore store) {
        return store.logs();
    }

    @Bean
    OffsetStore offsetStore(BookKeeperStore store) {
        return store.offsets();
    }

    @Bean
    ClaimRouter claimRouter(BookKeeperStore store, ClaimCoordinator coordinator) {
        return store.claims(coordinator);
    }

    @Bean
    ArchivedCluster archivedCluster(BookKeeperStore store) {
        return store.forArchive();
    }

    @Bean
    CatalogLease catalogLease(BookKeeperStore store) {
        return store.catalogLease();
    }

    @Bean
    PartitionOwners partitionOwners(BookKeeperStore store) {
        return store.owners();
    }

    @Bean
    AllBrokers allBrokers(BookKeeperStore store) {
        return store.allBrokers();
    }

    @Bean
    RecoveryReports recoveryReports(BookKeeperStore store) {
        return store.reports();
    }

    @Bean
    Replication replication(BookKeeperStore store) {
        return store.replication();
    }

    @Bean
    RedundancyService redundancyService(BookKeeperStore store, Optional<Node> node) {
        return new RedundancyService(
                store.catalog(),
                store.replication(),
                store.allBrokers(),
                new RedundancyService.Layout(
                        store.nodes().stream().map(NodeAddress::toString).toList(),
                        bookie -> NodeAddress.ofBookie(bookie).toString(),
                        () -> node.map(Node::slowDisks).orElse(Map.of())));
    }

    @Bean
    BackgroundWork redundancyCheck(RedundancyService redundancy) {
        return BackgroundWork.refreshing("redundancy-check", redundancy::check);
    }

    @Bean
    BackgroundWork clusterGauges(
            BookKeeperStore store,
            Replication replication,
            MeterRegistry registry,
            ServiceMeters service,
            StoreMeters storeMeters,
            RedundancyService redundancy) {
        service.alsoUnderPulsarsName();
        var meters = new ClusterMeters(registry, store::status);
        return BackgroundWork.refreshing("cluster-gauges", () -> {
            storeMeters.scrubbed(store.takeScrubbedBytes());
            meters.showOldestCheck(redundancy.last().oldestCheck());
            if (store.status().session()) {
                meters.showStreams(replication.streamDepths());
                meters.showMissingBookies(replication.missingBookies());
                meters.showBookies(replication.bookies());
            } else {
                // Other brokers may own the partitions and know the bookies better.
                meters.hideStreamsAndBookies();
            }
        });
    }

    /** All brokers sign with the same key, so that every broker accepts a token that another one issued. */
    @Bean
    SigningKeys signingKeys(BookKeeperStore store) {
        return new ClusterSigningKeys(store.keys());
    }
}

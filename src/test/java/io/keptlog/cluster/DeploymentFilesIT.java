// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.keptlog.cluster.dev.FreePorts;
import io.keptlog.cluster.ledgers.LedgerFixture;
import io.keptlog.domain.ClusterView.BookieView.BookieSignals.Status;
import io.keptlog.domain.ClusterView.BookieView.JournalSync;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PartitionRef;
import io.keptlog.system.harness.TestKeys;
import java.io.IOException;
import java.io.StringReader;
import java.io.Writer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.KeyStore;
import java.time.Duration;
import java.util.Map;
import java.util.Properties;
import java.util.concurrent.TimeUnit;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManagerFactory;
import org.apache.bookkeeper.client.BookKeeperAdmin;
import org.apache.bookkeeper.conf.ClientConfiguration;
import org.apache.bookkeeper.discover.BookieServiceInfo.Endpoint;
import org.apache.bookkeeper.net.BookieId;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.yaml.snakeyaml.Yaml;

/**
 * Starts BookKeeper's own server with the configuration in {@code docs/kubernetes-cluster.yaml}.
 */
@Tag("release")
class DeploymentFilesIT {
    private static final String HOST = "127.0.0.1";

    @TempDir
    Path directory;

    private static String inKubernetesManifests() throws IOException {
        for (Object manifest : new Yaml().loadAll(Files.readString(Path.of("docs/kubernetes-cluster.yaml")))) {
            if (manifest instanceof Map<?, ?> map && map.get("data") instanceof Map<?, ?> data) {
                return (String) data.get("bookie.conf");
            }
        }
        throw new AssertionError("no ConfigMap");
    }

    /** Replaces directories, ports and addresses for this test. */
    private Path adapted(String original, String metadataUri, int port) throws IOException {
        var configuration = new Properties();
        configuration.load(new StringReader(original));
        configuration.setProperty("metadataServiceUri", metadataUri);
        configuration.putIfAbsent("advertisedAddress", HOST);
        configuration.setProperty("allowLoopback", "true");
        configuration.setProperty("bookiePort", Integer.toString(port));
        configuration.setProperty("httpServerPort", Integer.toString(FreePorts.next()));
        configuration.setProperty(
                "journalDirectories", directory.resolve("journal").toString());
        configuration.setProperty(
                "ledgerDirectories", directory.resolve("ledgers").toString());
        Path file = directory.resolve("bookie.conf");
        try (Writer out = Files.newBufferedWriter(file)) {
            configuration.store(out, null);
        }
        return file;
    }

    @Test
    void aBookieStartsAndTellsBrokersThatItSyncsItsJournal() throws Exception {
        String configuration = inKubernetesManifests();
        try (var cluster = new LocalCluster(directory, 0);
                BookKeeperStore broker = cluster.openBroker("broker")) {
            int port = FreePorts.next();
            Path log = directory.resolve("log");
            Process bookie = start(adapted(configuration, cluster.bookKeeperUri(), port), log);
            try (var admin =
                    new BookKeeperAdmin(new ClientConfiguration().setMetadataServiceUri(cluster.bookKeeperUri()))) {
                Awaitility.await()
                        .atMost(Duration.ofSeconds(60))
                        .failFast(() -> requireAlive(bookie, log))
                        .untilAsserted(() -> assertThat(broker.replication().bookies())
                                .singleElement()
                                .satisfies(b -> {
                                    assertThat(b.writable()).isTrue();
                                    assertThat(b.signals().status()).isEqualTo(Status.UP);
                                    assertThat(b.journalSync()).isEqualTo(JournalSync.SYNCED);
                                    assertThat(b.signals().diskFreeBytes()).isPositive();
                                }));
                assertThat(admin.getBookieServiceInfo(BookieId.parse(HOST + ":" + port))
                                .getEndpoints())
                        .as("what brokers on other machines connect to")
                        .extracting(Endpoint::getHost)
                        .containsOnly(HOST);
            } finally {
                stop(bookie);
            }
        }
    }

    @Test
    void brokersReachBookiesOverTlsIfTheyTrustTheirCertificate() throws Exception {
        Path keys = TestKeys.create(directory.resolve("keys"));
        Path password = Files.writeString(directory.resolve("password"), "password");
        String tls = "\ntlsProvider=JDK\ntlsProviderFactoryClass=org.apache.bookkeeper.tls.TLSContextFactory\n"
                + "tlsKeyStoreType=PKCS12\ntlsKeyStore=" + keys + "\ntlsKeyStorePasswordPath=" + password + "\n";
        try (var cluster = new LocalCluster(directory, 0)) {
            Path log = directory.resolve("log");
            Process bookie =
                    start(adapted(inKubernetesManifests() + tls, cluster.bookKeeperUri(), FreePorts.next()), log);
            Map<String, String> oneCopy = Map.of("ensemble_size", "1", "write_quorum", "1", "ack_quorum", "1");
            try {
                PartitionRef topic;
                try (BookKeeperStore trusting = cluster.openBroker("trusting", trusting(keys))) {
                    Awaitility.await()
                            .atMost(Duration.ofSeconds(60))
                            .failFast(() -> requireAlive(bookie, log))
                            .until(() -> trusting.replication().bookies().stream()
                                    .anyMatch(b -> b.journalSync() == JournalSync.SYNCED));
                    topic = LocalCluster.createTopic(trusting, 1, oneCopy);
                    LedgerFixture.append(LocalCluster.log(trusting, topic), "message");
                    assertThat(LedgerFixture.readAll(LocalCluster.log(trusting, topic), 0))
                            .containsExactly("message");
                }
                try (BookKeeperStore other = cluster.openBroker("other", SSLContext.getDefault())) {
                    assertThatThrownBy(() -> LedgerFixture.append(LocalCluster.log(other, topic), "message"))
                            .isInstanceOf(KeptlogException.class);
                }
            } finally {
                stop(bookie);
            }
        }
    }

    private static SSLContext trusting(Path keys) throws Exception {
        KeyStore store = KeyStore.getInstance(keys.toFile(), "password".toCharArray());
        KeyStore trusted = KeyStore.getInstance(KeyStore.getDefaultType());
        trusted.load(null, null);
        trusted.setCertificateEntry("bookie", store.getCertificate("mykey"));
        TrustManagerFactory factory = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
        factory.init(trusted);
        SSLContext context = SSLContext.getInstance("TLS");
        context.init(null, factory.getTrustManagers(), null);
        return context;
    }

    private static Process start(Path configuration, Path log) throws IOException {
        var command = new ProcessBuilder(
                        Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                        "-Xmx256m",
                        "-XX:TieredStopAtLevel=1",
                        "-XX:+UseSerialGC",
                        "-cp",
                        System.getProperty("java.class.path"),
                        org.apache.bookkeeper.server.Main.class.getName(),
                        "--conf",
                        configuration.toString())
                .redirectErrorStream(true)
                .redirectOutput(log.toFile());
        // The names and addresses of a container or a pod.
        command.environment().putAll(Map.of("HOSTNAME", HOST, "BOOKIE_HOST", HOST, "POD_IP", HOST));
        return command.start();
    }

    private static void requireAlive(Process bookie, Path log) throws IOException {
        assertThat(bookie.isAlive())
                .as("the bookie runs; it said:\n%s", Files.readString(log))
                .isTrue();
    }

    private static void stop(Process bookie) throws InterruptedException {
        bookie.destroy();
        if (!bookie.waitFor(20, TimeUnit.SECONDS)) {
            bookie.destroyForcibly().waitFor();
        }
    }
}

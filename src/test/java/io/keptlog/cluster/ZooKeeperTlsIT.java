// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.cluster.dev.FreePorts;
import io.keptlog.cluster.dev.LocalBookie;
import io.keptlog.system.harness.Await;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.ServerProcess;
import io.keptlog.system.harness.TestKeys;
import java.io.IOException;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.apache.zookeeper.server.ZooKeeperServerMain;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A broker reaches ZooKeeper over TLS and logs in, with the settings of docs/reference/cluster.md. The bookie uses the other port. */
@Tag("release")
class ZooKeeperTlsIT {
    @TempDir
    Path directory;

    @Test
    @SuppressWarnings("try") // The bookie only has to run.
    void aBrokerThatKnowsOnlyTheSecurePortStoresMessages() throws Exception {
        Path keys = TestKeys.create(directory.resolve("keys.p12"));
        int plainPort = FreePorts.next();
        int securePort = FreePorts.next();
        String ledgers = "zk+hierarchical://127.0.0.1:" + plainPort + "/ledgers";
        try (ServerProcess zooKeeper = zooKeeper(keys, plainPort, securePort)) {
            Await.until("ZooKeeper listens", Duration.ofMinutes(1), () -> !zooKeeper.isAlive() || listens(securePort));
            assertThat(zooKeeper.isAlive()).as(zooKeeper.log()).isTrue();
            LocalBookie.format(ledgers);
            try (var bookie = new LocalBookie(ledgers, directory.resolve("bookie"), "127.0.0.1", 0, true);
                    ServerProcess broker = broker(keys, securePort)) {
                Client client = broker.client();
                LocalCluster.awaitSyncedBookies(client, 1);
                String topic = client.newTopic(1, "durability", "persisted");
                client.produce(topic, 0, "kept");

                assertThat(client.readAll(topic, 0)).containsExactly("kept");
                Await.until(
                        "the secure port tells its role", Duration.ofMinutes(1), () -> client.get("/cluster/zookeeper")
                                .json()
                                .at("/0/up")
                                .asBoolean());
                assertThat(broker.log()).doesNotContain("not logged in to ZooKeeper");
            }
        }
    }

    private ServerProcess zooKeeper(Path keys, int plainPort, int securePort) throws Exception {
        Path configuration = Files.write(
                directory.resolve("zoo.cfg"),
                List.of(
                        "dataDir=" + directory.resolve("zookeeper"),
                        "admin.enableServer=false",
                        "clientPortAddress=127.0.0.1",
                        "clientPort=" + plainPort,
                        "secureClientPortAddress=127.0.0.1",
                        "secureClientPort=" + securePort,
                        "serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory",
                        "ssl.clientAuth=none",
                        "ssl.keyStore.location=" + keys,
                        "ssl.keyStore.password=" + TestKeys.PASSWORD));
        return ServerProcess.spawn(
                List.of(
                        ServerProcess.java(),
                        "-XX:TieredStopAtLevel=1",
                        "-Dzookeeper.authProvider.sasl=org.apache.zookeeper.server.auth.SASLAuthenticationProvider",
                        "-Dzookeeper.fips-mode=false",
                        login("Server", "user_keptlog=\"a word\""),
                        "-cp",
                        System.getProperty("java.class.path"),
                        ZooKeeperServerMain.class.getName(),
                        configuration.toString()),
                Map.of(),
                directory.resolve("zookeeper.log"));
    }

    /** The option for a JVM that has this section in its file of logins. */
    private String login(String section, String user) throws IOException {
        return "-Djava.security.auth.login.config="
                + Files.writeString(
                        directory.resolve(section + ".conf"),
                        section + " { org.apache.zookeeper.server.auth.DigestLoginModule required " + user + "; };");
    }

    private ServerProcess broker(Path keys, int securePort) throws IOException {
        return ServerProcess.start(
                directory.resolve("broker"),
                "-Dzookeeper.fips-mode=false",
                login("Client", "username=\"keptlog\" password=\"a word\""),
                "-Dzookeeper.client.secure=true",
                "-Dzookeeper.clientCnxnSocket=org.apache.zookeeper.ClientCnxnSocketNetty",
                "-Dzookeeper.ssl.trustStore.location=" + TestKeys.certificate(keys),
                "--keptlog.cluster.metadata-uri=zk:127.0.0.1:" + securePort,
                "--keptlog.write-timeout=" + LocalCluster.WRITE_TIMEOUT_SECONDS + "s",
                "--keptlog.cluster.ensemble-size=1",
                "--keptlog.cluster.write-quorum=1",
                "--keptlog.cluster.ack-quorum=1");
    }

    private static boolean listens(int port) {
        try (var socket = new Socket("127.0.0.1", port)) {
            return socket.isConnected();
        } catch (IOException e) {
            return false;
        }
    }
}

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.metadata;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.keptlog.cluster.dev.LocalZooKeeper;
import io.keptlog.domain.KeptlogException;
import java.nio.file.Path;
import java.util.Map;
import javax.security.auth.login.AppConfigurationEntry;
import javax.security.auth.login.AppConfigurationEntry.LoginModuleControlFlag;
import javax.security.auth.login.Configuration;
import org.apache.zookeeper.KeeperException;
import org.apache.zookeeper.ZooKeeper;
import org.apache.zookeeper.client.ZKClientConfig;
import org.apache.zookeeper.server.auth.DigestLoginModule;
import org.apache.zookeeper.server.auth.ProviderRegistry;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** With a real ZooKeeper server that knows one user, and brokers that log in as it by ZooKeeper's own settings. */
class SharedSecretsTest {
    private static final String PROVIDER = "zookeeper.authProvider.sasl";
    /** ZooKeeper is in this mode by default, and then does not allow passwords. */
    private static final String FIPS = "zookeeper.fips-mode";

    private static final String LOGIN_REQUIRED = "zookeeper.sessionRequireClientSASLAuth";

    @TempDir
    Path directory;

    private LocalZooKeeper server;

    @BeforeEach
    void start() throws Exception {
        System.setProperty(PROVIDER, "org.apache.zookeeper.server.auth.SASLAuthenticationProvider");
        System.setProperty(FIPS, "false");
        ProviderRegistry.reset();
        Configuration.setConfiguration(new Configuration() {
            @Override
            public AppConfigurationEntry[] getAppConfigurationEntry(String section) {
                Map<String, String> options = section.equals("Server")
                        ? Map.of("user_keptlog", "open sesame")
                        : Map.of("username", "keptlog", "password", "open sesame");
                return new AppConfigurationEntry[] {
                    new AppConfigurationEntry(
                            DigestLoginModule.class.getName(), LoginModuleControlFlag.REQUIRED, options)
                };
            }
        });
        server = new LocalZooKeeper(directory, "127.0.0.1", 0);
    }

    @AfterEach
    void stop() {
        server.close();
        Configuration.setConfiguration(null);
        System.clearProperty(PROVIDER);
        System.clearProperty(FIPS);
        System.clearProperty(LOGIN_REQUIRED);
        System.clearProperty(ZKClientConfig.ENABLE_CLIENT_SASL_KEY);
        ProviderRegistry.reset();
    }

    private ClusterMetadata connect(boolean loggedIn) {
        System.setProperty(ZKClientConfig.ENABLE_CLIENT_SASL_KEY, String.valueOf(loggedIn));
        return new ClusterMetadata("zk:127.0.0.1:" + server.port(), 10_000);
    }

    @Test
    void onlyBrokersOfTheSameUserReadAProtectedSecret() throws Exception {
        try (ClusterMetadata broker = connect(true);
                ClusterMetadata other = connect(true);
                ClusterMetadata stranger = connect(false)) {
            byte[] secret = broker.secrets().get("jwt");
            assertThat(secret).hasSize(32);
            assertThat(other.secrets().get("jwt")).isEqualTo(secret);
            assertThatThrownBy(() -> stranger.secrets().get("jwt"))
                    .isInstanceOf(KeptlogException.class)
                    .hasStackTraceContaining("Give all brokers the same login");
            try (var plain = new ZooKeeper("127.0.0.1:" + server.port(), 10_000, event -> {})) {
                assertThatThrownBy(() -> plain.getData("/keptlog/secrets/jwt", false, null))
                        .isInstanceOf(KeeperException.NoAuthException.class);
                assertThatThrownBy(() -> plain.delete("/keptlog/secrets/jwt", -1))
                        .isInstanceOf(KeeperException.NoAuthException.class);
            }
        }
    }

    @Test
    void aBrokerWorksWithAServerThatRefusesSessionsWithoutALogin() throws Exception {
        server.close();
        System.setProperty(LOGIN_REQUIRED, "true");
        server = new LocalZooKeeper(directory.resolve("strict"), "127.0.0.1", 0);
        try (ClusterMetadata broker = connect(true)) {
            assertThat(broker.secrets().get("jwt")).hasSize(32);
        }
        System.setProperty(ZKClientConfig.ENABLE_CLIENT_SASL_KEY, "false");
        try (var plain = new ZooKeeper("127.0.0.1:" + server.port(), 10_000, event -> {})) {
            assertThatThrownBy(() -> plain.getChildren("/keptlog", false))
                    .isInstanceOf(KeeperException.SessionClosedRequireAuthException.class);
        }
    }

    @Test
    void aSecretThatEverybodyCouldReadIsReplaced() {
        try (ClusterMetadata before = connect(false);
                ClusterMetadata after = connect(true)) {
            byte[] open = before.secrets().get("jwt");
            assertThat(before.secrets().get("jwt")).isEqualTo(open);
            byte[] protectedOne = after.secrets().get("jwt");
            assertThat(protectedOne).hasSize(32).isNotEqualTo(open);
            assertThat(after.secrets().get("jwt")).isEqualTo(protectedOne);
        }
    }
}

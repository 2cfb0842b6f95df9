// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.access.Pbkdf2Passwords;
import io.keptlog.cli.Commands;
import io.keptlog.service.users.UserService;
import java.io.ByteArrayInputStream;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.time.InstantSource;
import java.util.Objects;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("long")
class ResetPasswordInAClusterTest {
    @TempDir
    Path directory;

    private static int reset(String metadataUri) {
        InputStream in = System.in;
        System.setIn(new ByteArrayInputStream("remembered".getBytes(StandardCharsets.UTF_8)));
        try {
            return Commands.run(
                            new String[] {"reset-password", "iggy", "--password-stdin", "--metadata-uri", metadataUri})
                    .orElseThrow();
        } finally {
            System.setIn(in);
        }
    }

    @Test
    void runningBrokersKnowTheNewPassword() throws Exception {
        var passwords = new Pbkdf2Passwords();
        try (var cluster = new LocalCluster(directory, 1)) {
            assertThat(reset(cluster.metadataUri())).as("without a cluster").isOne();
            try (BookKeeperStore broker = cluster.openBroker("one")) {
                var users = new UserService(broker.catalog(), passwords, InstantSource.system());
                users.createRoot("iggy", "forgotten");
                assertThat(reset(cluster.metadataUri())).isZero();
                Awaitility.await().atMost(Duration.ofSeconds(20)).until(() -> {
                    String hash =
                            Objects.requireNonNull(users.findByName("iggy")).passwordHash();
                    return passwords.matches("remembered", hash);
                });
            }
        }
    }
}

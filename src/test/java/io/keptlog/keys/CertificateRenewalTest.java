// SPDX-License-Identifier: Apache-2.0
package io.keptlog.keys;

import static java.nio.file.StandardCopyOption.ATOMIC_MOVE;
import static java.nio.file.StandardCopyOption.REPLACE_EXISTING;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.keptlog.Keptlog;
import io.keptlog.system.harness.TestKeys;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.KeyStore;
import java.security.cert.Certificate;
import java.time.Duration;
import java.util.Base64;
import java.util.List;
import java.util.stream.Stream;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLPeerUnverifiedException;
import javax.net.ssl.SSLSocket;
import javax.net.ssl.X509KeyManager;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.springframework.boot.ssl.SslBundle;
import org.springframework.boot.ssl.SslBundles;
import org.springframework.boot.ssl.SslStoreBundle;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.context.ConfigurableApplicationContext;

@Tag("long")
@ExtendWith(OutputCaptureExtension.class)
class CertificateRenewalTest {
    private static final Duration PATIENCE = Duration.ofMinutes(2);

    @TempDir
    static Path issued;

    private static Certificate first;
    private static Certificate second;

    @TempDir
    Path directory;

    @BeforeAll
    static void issue() throws Exception {
        first = issue("first");
        second = issue("second");
    }

    /** A directory with tls.crt and tls.key. */
    private static Certificate issue(String name) throws Exception {
        Path files = Files.createDirectory(issued.resolve(name));
        Path keys = TestKeys.create(files.resolve(name));
        char[] password = TestKeys.PASSWORD.toCharArray();
        KeyStore store = KeyStore.getInstance(keys.toFile(), password);
        Files.move(TestKeys.certificate(keys), files.resolve("tls.crt"));
        String key = Base64.getMimeEncoder()
                .encodeToString(store.getKey("mykey", password).getEncoded());
        Files.writeString(files.resolve("tls.key"), pem("BEGIN") + key + "\n" + pem("END"));
        return store.getCertificate("mykey");
    }

    private static String pem(String boundary) {
        return "-----" + boundary + " PRIVATE KEY-----\n";
    }

    private ConfigurableApplicationContext start(String... settings) {
        var fixed = Stream.of("--server.port=0", "--keptlog.data-dir=" + directory.resolve("data"));
        return Keptlog.application()
                .run(Stream.concat(fixed, Stream.of(settings)).toArray(String[]::new));
    }

    private static Certificate served(ConfigurableApplicationContext server) throws Exception {
        KeyStore trusted = KeyStore.getInstance(KeyStore.getDefaultType());
        trusted.load(null, null);
        trusted.setCertificateEntry("first", first);
        trusted.setCertificateEntry("second", second);
        return served(
                server, SslBundle.of(SslStoreBundle.of(null, null, trusted)).createSslContext());
    }

    private static Certificate served(ConfigurableApplicationContext server, SSLContext client) throws IOException {
        int port = server.getEnvironment().getRequiredProperty("local.server.port", Integer.class);
        try (var socket = (SSLSocket) client.getSocketFactory().createSocket("127.0.0.1", port)) {
            socket.setSoTimeout((int) PATIENCE.toMillis());
            return socket.getSession().getPeerCertificates()[0];
        }
    }

    /** As the kubelet updates a secret. */
    private void pointAt(String name) throws IOException {
        Path link = Files.createSymbolicLink(directory.resolve("..data_tmp"), issued.resolve(name));
        Files.move(link, directory.resolve("..data"), ATOMIC_MOVE);
    }

    @Test
    void aBundleFollowsASwappedLinkForClientsAndForTheCluster() throws Exception {
        pointAt("first");
        for (String file : List.of("tls.crt", "tls.key")) {
            Files.createSymbolicLink(directory.resolve(file), Path.of("..data", file));
        }
        String bundle = "--spring.ssl.bundle.pem.https.";
        try (ConfigurableApplicationContext server = start(
                "--server.ssl.bundle=https",
                bundle + "key.alias=own",
                bundle + "keystore.certificate=" + directory.resolve("tls.crt"),
                bundle + "keystore.private-key=" + directory.resolve("tls.key"),
                bundle + "truststore.certificate=" + directory.resolve("tls.crt"))) {
            var ofCluster = new RenewedManagers(server.getBean(SslBundles.class), "https");
            var keys = (X509KeyManager) ofCluster.keys()[0];
            SSLContext toBookies = RenewedManagers.context(server.getBean(SslBundles.class), "https");
            assertThat(served(server)).isEqualTo(first);

            pointAt("second");
            await().atMost(PATIENCE)
                    .ignoreException(SSLPeerUnverifiedException.class)
                    .untilAsserted(() -> {
                        assertThat(served(server)).isEqualTo(second);
                        assertThat(keys.getCertificateChain("own")[0]).isEqualTo(second);
                        assertThat(served(server, toBookies)).isEqualTo(second);
                    });
        }
    }

    @Test
    void theOldCertificateStaysUntilTheNewOneHasItsKey(CapturedOutput log) throws Exception {
        Path certificate = Files.copy(issued.resolve("first/tls.crt"), directory.resolve("tls.crt"));
        Path key = Files.copy(issued.resolve("first/tls.key"), directory.resolve("tls.key"));
        try (ConfigurableApplicationContext server =
                start("--server.ssl.certificate=" + certificate, "--server.ssl.certificate-private-key=" + key)) {
            Files.copy(issued.resolve("second/tls.crt"), certificate, REPLACE_EXISTING);
            await().atMost(PATIENCE).untilAsserted(() -> assertThat(log).contains("the previous one stays"));
            assertThat(served(server)).isEqualTo(first);

            Files.copy(issued.resolve("second/tls.key"), key, REPLACE_EXISTING);
            await().atMost(PATIENCE)
                    .untilAsserted(() -> assertThat(served(server)).isEqualTo(second));
        }
    }
}

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.chaos;

import io.keptlog.client.KeptlogClient;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.Certificate;
import java.security.cert.CertificateFactory;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManagerFactory;

/**
 * A worker of the Java client that prints its jobs, and exits when it has ended. Its arguments are the URLs, the file of
 * its token and that of the authorities.
 */
final class JavaWorker {
    static final String STREAM = "progress";
    static final String TOPIC = "jobs";
    static final String RAN = "ran ";

    private JavaWorker() {}

    public static void main(String[] arguments) {
        try (KeptlogClient client = KeptlogClient.builder()
                .urls(arguments[0])
                .token(() -> read(Path.of(arguments[1])))
                .sslContext(() -> trusting(Path.of(arguments[2])))
                .build()) {
            client.newWorker(STREAM, TOPIC, "java")
                    .concurrency(4)
                    .start(event -> System.out.println(RAN + event.text()))
                    .termination()
                    .join();
        }
    }

    private static String read(Path file) {
        try {
            return Files.readString(file);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    static SSLContext trusting(Path authorities) {
        try (InputStream pem = Files.newInputStream(authorities)) {
            var store = KeyStore.getInstance(KeyStore.getDefaultType());
            store.load(null, null);
            for (Certificate authority : CertificateFactory.getInstance("X.509").generateCertificates(pem)) {
                store.setCertificateEntry("authority-" + store.size(), authority);
            }
            var trust = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
            trust.init(store);
            var context = SSLContext.getInstance("TLS");
            context.init(null, trust.getTrustManagers(), null);
            return context;
        } catch (IOException | GeneralSecurityException e) {
            throw new IllegalStateException(e);
        }
    }
}

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.keys;

import com.google.common.hash.HashCode;
import com.google.common.hash.Hasher;
import com.google.common.hash.Hashing;
import io.keptlog.domain.PeriodicTask;
import io.keptlog.service.status.Certificates;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.Stream;
import org.apache.commons.logging.LogFactory;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.boot.autoconfigure.ssl.PemSslBundleProperties;
import org.springframework.boot.autoconfigure.ssl.PropertiesSslBundle;
import org.springframework.boot.autoconfigure.ssl.SslProperties;
import org.springframework.boot.context.properties.bind.Bindable;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.boot.context.properties.source.ConfigurationPropertyName;
import org.springframework.boot.io.ApplicationResourceLoader;
import org.springframework.boot.ssl.DefaultSslBundleRegistry;
import org.springframework.boot.ssl.SslBundle;
import org.springframework.boot.ssl.pem.PemContent;
import org.springframework.boot.tomcat.SslConnectorCustomizer;
import org.springframework.boot.tomcat.servlet.TomcatServletWebServerFactory;
import org.springframework.boot.web.server.Ssl;
import org.springframework.boot.web.server.WebServerFactoryCustomizer;
import org.springframework.boot.web.server.WebServerSslBundle;
import org.springframework.core.NestedExceptionUtils;
import org.springframework.core.env.Environment;

/**
 * Loads renewed certificates without a restart: those of every SSL bundle, and those that {@code server.ssl} names directly. It compares the
 * files' contents, because Spring's own watcher misses a swapped link to their directory, and changes on network file systems. While the new
 * files cannot be used, the old certificate stays.
 */
public final class CertificateRenewal
        implements WebServerFactoryCustomizer<TomcatServletWebServerFactory>, AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(CertificateRenewal.class);
    private static final Duration CHECK_EVERY = Duration.ofSeconds(2);

    private final UsedBundles used;
    private final List<Watched> watched = new CopyOnWriteArrayList<>();
    private final PeriodicTask task =
            new PeriodicTask("certificate-renewal", CHECK_EVERY, () -> watched.forEach(Watched::check));

    CertificateRenewal(
            SslProperties properties,
            DefaultSslBundleRegistry bundles,
            Certificates certificates,
            Environment environment) {
        used = new UsedBundles(bundles, certificates);
        used.followAll(Binder.get(environment));
        properties.getBundle().getPem().forEach((name, pem) -> {
            if (isWanted(environment, "pem", name)) {
                watch(
                        name,
                        () -> bundles.updateBundle(name, PropertiesSslBundle.get(pem)),
                        pem.getKeystore().getCertificate(),
                        pem.getKeystore().getPrivateKey(),
                        pem.getTruststore().getCertificate());
            }
        });
        properties.getBundle().getJks().forEach((name, jks) -> {
            if (isWanted(environment, "jks", name)) {
                watch(
                        name,
                        () -> bundles.updateBundle(name, PropertiesSslBundle.get(jks)),
                        jks.getKeystore().getLocation(),
                        jks.getTruststore().getLocation());
            }
        });
    }

    private static boolean isWanted(Environment environment, String kind, String bundle) {
        var setting =
                ConfigurationPropertyName.adapt("spring.ssl.bundle." + kind + "." + bundle + ".reloadonupdate", '.');
        return Binder.get(environment).bind(setting, Bindable.of(Boolean.class)).orElse(true);
    }

    /** Spring's Tomcat follows a bundle by itself. */
    @Override
    public void customize(TomcatServletWebServerFactory factory) {
        factory.addConnectorCustomizers(connector -> {
            Ssl ssl = factory.getSsl();
            if (ssl == null || !ssl.isEnabled() || ssl.getBundle() != null) {
                return;
            }
            var tomcat = new SslConnectorCustomizer(LogFactory.getLog(getClass()), connector, ssl.getClientAuth());
            watch(
                    "server.ssl",
                    () -> {
                        requireMatchingKey(ssl);
                        SslBundle renewed = WebServerSslBundle.get(ssl);
                        tomcat.update(null, renewed);
                        used.loaded("server.ssl", () -> renewed);
                    },
                    ssl.getCertificate(),
                    ssl.getCertificatePrivateKey(),
                    ssl.getTrustCertificate(),
                    ssl.getKeyStore(),
                    ssl.getTrustStore());
        });
    }

    private static void requireMatchingKey(Ssl ssl) {
        if (ssl.getCertificatePrivateKey() != null) {
            var pem = new PemSslBundleProperties();
            pem.getKeystore().setCertificate(ssl.getCertificate());
            pem.getKeystore().setPrivateKey(ssl.getCertificatePrivateKey());
            pem.getKeystore().setVerifyKeys(true);
            var _ = PropertiesSslBundle.get(pem);
        }
    }

    private void watch(String name, Runnable load, @Nullable String... locations) {
        List<String> files = Stream.of(locations)
                .filter(Objects::nonNull)
                .filter(location -> !location.isBlank() && !PemContent.isPresentInText(location))
                .toList();
        if (!files.isEmpty()) {
            watched.add(new Watched(name, files, load));
            if (watched.size() == 1) {
                task.start(CHECK_EVERY);
            }
        }
    }

    @Override
    public void close() {
        task.close();
    }

    /** The files of one certificate. They are loaded when two checks in a row find the same new content, so that none is half written. */
    private static final class Watched {
        private final String name;
        private final List<String> files;
        private final Runnable load;
        private HashCode tried;
        private HashCode seen;

        Watched(String name, List<String> files, Runnable load) {
            this.name = name;
            this.files = files;
            this.load = load;
            this.tried = content(files);
            this.seen = tried;
        }

        void check() {
            HashCode before = seen;
            seen = content(files);
            if (!seen.equals(before) || seen.equals(tried)) {
                return;
            }
            tried = seen;
            try {
                load.run();
                LOG.info("Loaded a renewed certificate: name={} files={}", name, files);
            } catch (RuntimeException e) {
                LOG.warn(
                        "The changed certificate cannot be used, so the previous one stays: name={} files={} reason={}",
                        name,
                        files,
                        NestedExceptionUtils.getMostSpecificCause(e).toString());
            }
        }

        private static HashCode content(List<String> files) {
            Hasher hash = Hashing.sha256().newHasher();
            for (String file : files) {
                try {
                    hash.putBytes(
                            ApplicationResourceLoader.get().getResource(file).getContentAsByteArray());
                } catch (IOException e) {
                    // That is a change too, and loading reports it.
                    hash.putUnencodedChars(e.toString());
                }
            }
            return hash.hash();
        }
    }
}

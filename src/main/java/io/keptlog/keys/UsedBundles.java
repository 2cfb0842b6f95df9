// SPDX-License-Identifier: Apache-2.0
package io.keptlog.keys;

import io.keptlog.service.status.Certificates;
import java.security.KeyStore;
import java.security.KeyStoreException;
import java.security.cert.Certificate;
import java.security.cert.X509Certificate;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.boot.ssl.SslBundle;
import org.springframework.boot.ssl.SslBundles;
import org.springframework.boot.web.server.Ssl;
import org.springframework.boot.web.server.WebServerSslBundle;
import org.springframework.core.NestedExceptionUtils;

/** Tells {@link Certificates} what the listeners and the connections of a cluster have loaded, at the start and after each renewal. */
public final class UsedBundles {
    private static final String OF_NODES = "keptlog.cluster.ssl-bundle";
    public static final List<String> OF_CLUSTER =
            List.of(OF_NODES, "keptlog.cluster.peer-ssl-bundle", "keptlog.cluster.bookie-ssl-bundle");

    private static final Logger LOG = LoggerFactory.getLogger(UsedBundles.class);
    private static final List<String> OF_LISTENERS = List.of("server.ssl", "management.server.ssl");

    private final SslBundles bundles;
    private final Certificates certificates;

    UsedBundles(SslBundles bundles, Certificates certificates) {
        this.bundles = bundles;
        this.certificates = certificates;
    }

    void followAll(Binder settings) {
        OF_CLUSTER.forEach(setting -> settings.bind(setting, String.class).ifBound(name -> follow(setting, name)));
        OF_LISTENERS.forEach(setting -> settings.bind(setting, Ssl.class).ifBound(ssl -> followListener(setting, ssl)));
    }

    private void followListener(String setting, Ssl ssl) {
        if (!ssl.isEnabled()) {
            return;
        }
        if (ssl.getBundle() == null) {
            loaded(setting, () -> WebServerSslBundle.get(ssl));
        } else {
            follow(setting, ssl.getBundle());
        }
        ssl.getServerNameBundles().forEach(one -> follow(setting + " for " + one.serverName(), one.bundle()));
    }

    /** Ignores an unknown bundle, because the component that needs it stops the start with an error that names the setting. */
    private void follow(String setting, String name) {
        if (bundles.getBundleNames().contains(name)) {
            loaded(setting, () -> bundles.getBundle(name));
            bundles.addBundleUpdateHandler(name, renewed -> loaded(setting, () -> renewed));
        }
    }

    void loaded(String setting, Supplier<SslBundle> source) {
        try {
            SslBundle bundle = source.get();
            // If the keys cannot be used, the previous ones stay in use.
            var _ = bundle.getManagers().getKeyManagers();
            certificates.loaded(
                    setting, chains(bundle), trusted(bundle.getStores().getTrustStore()), setting.equals(OF_NODES));
        } catch (KeyStoreException | RuntimeException e) {
            LOG.warn(
                    "The certificates cannot be read to check their end: setting={} reason={}",
                    setting,
                    NestedExceptionUtils.getMostSpecificCause(e).toString());
        }
    }

    private static List<List<X509Certificate>> chains(SslBundle bundle) throws KeyStoreException {
        KeyStore store = bundle.getStores().getKeyStore();
        String chosen = bundle.getKey().getAlias();
        var chains = new ArrayList<List<X509Certificate>>();
        if (store != null) {
            for (String alias : chosen == null ? Collections.list(store.aliases()) : List.of(chosen)) {
                Certificate[] chain = store.getCertificateChain(alias);
                if (chain != null) {
                    chains.add(Stream.of(chain).map(X509Certificate.class::cast).toList());
                }
            }
        }
        return chains;
    }

    private static List<X509Certificate> trusted(@Nullable KeyStore store) throws KeyStoreException {
        var trusted = new ArrayList<X509Certificate>();
        if (store != null) {
            for (String alias : Collections.list(store.aliases())) {
                if (store.getCertificate(alias) instanceof X509Certificate one) {
                    trusted.add(one);
                }
            }
        }
        return trusted;
    }
}

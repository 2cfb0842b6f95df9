// SPDX-License-Identifier: Apache-2.0
package io.keptlog.keys;

import java.net.Socket;
import java.security.GeneralSecurityException;
import java.security.Principal;
import java.security.PrivateKey;
import java.security.cert.CertificateException;
import java.security.cert.X509Certificate;
import javax.net.ssl.KeyManager;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.TrustManager;
import javax.net.ssl.X509ExtendedKeyManager;
import javax.net.ssl.X509ExtendedTrustManager;
import org.springframework.boot.ssl.SslBundle;
import org.springframework.boot.ssl.SslBundles;

/** Key and trust managers that follow an SSL bundle when it is renewed. Open connections stay; new ones use the new certificates. Thread-safe. */
public final class RenewedManagers {
    private volatile Current current;

    private record Current(X509ExtendedKeyManager keys, X509ExtendedTrustManager trust) {
        Current(SslBundle bundle) {
            this((X509ExtendedKeyManager) bundle.getManagers().getKeyManagers()[0], (X509ExtendedTrustManager)
                    bundle.getManagers().getTrustManagers()[0]);
        }
    }

    public RenewedManagers(SslBundles bundles, String name) {
        current = new Current(bundles.getBundle(name));
        bundles.addBundleUpdateHandler(name, renewed -> current = new Current(renewed));
    }

    public KeyManager[] keys() {
        return new KeyManager[] {new Keys()};
    }

    public TrustManager[] trust() {
        return new TrustManager[] {new Trust()};
    }

    public static SSLContext context(SslBundles bundles, String name) {
        var managers = new RenewedManagers(bundles, name);
        try {
            SSLContext context = SSLContext.getInstance(bundles.getBundle(name).getProtocol());
            context.init(managers.keys(), managers.trust(), null);
            return context;
        } catch (GeneralSecurityException e) {
            throw new IllegalArgumentException("the SSL bundle " + name + " cannot be used: " + e.getMessage(), e);
        }
    }

    private final class Keys extends X509ExtendedKeyManager {
        @Override
        public String[] getClientAliases(String type, Principal[] issuers) {
            return current.keys.getClientAliases(type, issuers);
        }

        @Override
        public String[] getServerAliases(String type, Principal[] issuers) {
            return current.keys.getServerAliases(type, issuers);
        }

        @Override
        public String chooseClientAlias(String[] types, Principal[] issuers, Socket socket) {
            return current.keys.chooseClientAlias(types, issuers, socket);
        }

        @Override
        public String chooseServerAlias(String type, Principal[] issuers, Socket socket) {
            return current.keys.chooseServerAlias(type, issuers, socket);
        }

        @Override
        public String chooseEngineClientAlias(String[] types, Principal[] issuers, SSLEngine engine) {
            return current.keys.chooseEngineClientAlias(types, issuers, engine);
        }

        @Override
        public String chooseEngineServerAlias(String type, Principal[] issuers, SSLEngine engine) {
            return current.keys.chooseEngineServerAlias(type, issuers, engine);
        }

        @Override
        public X509Certificate[] getCertificateChain(String alias) {
            return current.keys.getCertificateChain(alias);
        }

        @Override
        public PrivateKey getPrivateKey(String alias) {
            return current.keys.getPrivateKey(alias);
        }
    }

    private final class Trust extends X509ExtendedTrustManager {
        @Override
        public void checkClientTrusted(X509Certificate[] chain, String type) throws CertificateException {
            current.trust.checkClientTrusted(chain, type);
        }

        @Override
        public void checkClientTrusted(X509Certificate[] chain, String type, Socket socket)
                throws CertificateException {
            current.trust.checkClientTrusted(chain, type, socket);
        }

        @Override
        public void checkClientTrusted(X509Certificate[] chain, String type, SSLEngine engine)
                throws CertificateException {
            current.trust.checkClientTrusted(chain, type, engine);
        }

        @Override
        public void checkServerTrusted(X509Certificate[] chain, String type) throws CertificateException {
            current.trust.checkServerTrusted(chain, type);
        }

        @Override
        public void checkServerTrusted(X509Certificate[] chain, String type, Socket socket)
                throws CertificateException {
            current.trust.checkServerTrusted(chain, type, socket);
        }

        @Override
        public void checkServerTrusted(X509Certificate[] chain, String type, SSLEngine engine)
                throws CertificateException {
            current.trust.checkServerTrusted(chain, type, engine);
        }

        @Override
        public X509Certificate[] getAcceptedIssuers() {
            return current.trust.getAcceptedIssuers();
        }
    }
}

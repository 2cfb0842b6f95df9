// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive.store;

import io.keptlog.domain.Proxies;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.Authenticator;
import java.net.HttpURLConnection;
import java.net.PasswordAuthentication;
import java.net.Proxy;
import java.net.URI;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;
import software.amazon.awssdk.core.SdkSystemSetting;
import software.amazon.awssdk.http.SdkHttpClient;
import software.amazon.awssdk.http.SdkHttpService;
import software.amazon.awssdk.http.urlconnection.UrlConnectionHttpClient;
import software.amazon.awssdk.utils.AttributeMap;

/** Creates the AWS SDK's HTTP clients for S3 and STS, with our timeouts and proxies. Public because the SDK creates it by its name. */
public final class S3Connections implements SdkHttpService {
    static final Duration ANSWER_TIMEOUT = Duration.ofSeconds(30);
    private static final Duration CONNECT_TIMEOUT = Duration.ofSeconds(5);

    private final Proxies proxies = new Proxies(System.getenv());

    /**
     * The authenticators for proxies, by the URL's scheme. They are cached, because the JDK reuses a connection only
     * with the same authenticator.
     */
    private final Map<String, Authenticator> authenticators = new ConcurrentHashMap<>();

    /** Makes every client of the SDK use this class, also those that the chain of credentials builds for itself. */
    static void install() {
        System.setProperty(SdkSystemSetting.SYNC_HTTP_SERVICE_IMPL.property(), S3Connections.class.getName());
        Proxies.allowPasswords();
    }

    @Override
    public SdkHttpClient.Builder<?> createHttpClientBuilder() {
        return new Builder();
    }

    private final class Builder implements SdkHttpClient.Builder<Builder> {
        @Override
        public SdkHttpClient buildWithDefaults(AttributeMap defaults) {
            return UrlConnectionHttpClient.create(S3Connections.this::connect);
        }
    }

    private HttpURLConnection connect(URI target) {
        try {
            Proxies.Route route = proxies.routeTo(target);
            var connection = (HttpURLConnection) target.toURL().openConnection(route.proxy());
            connection.setConnectTimeout((int) CONNECT_TIMEOUT.toMillis());
            connection.setReadTimeout((int) ANSWER_TIMEOUT.toMillis());
            PasswordAuthentication login = route.login();
            if (login != null && !route.proxy().equals(Proxy.NO_PROXY)) {
                logIn(connection, target.getScheme(), route, login);
            }
            return connection;
        } catch (IOException e) {
            throw new UncheckedIOException(e.getMessage(), e);
        }
    }

    /**
     * Logs in to the proxy. Plain HTTP gets the header at once, because an upload cannot be repeated after the proxy's
     * challenge. HTTPS needs an authenticator, because a header would pass through the tunnel to the store.
     */
    private void logIn(HttpURLConnection connection, String scheme, Proxies.Route route, PasswordAuthentication login) {
        if (scheme.equalsIgnoreCase("http")) {
            connection.setRequestProperty("Proxy-Authorization", route.authorization());
            return;
        }
        connection.setAuthenticator(authenticators.computeIfAbsent(scheme, _ -> new Authenticator() {
            @Override
            protected @Nullable PasswordAuthentication getPasswordAuthentication() {
                return getRequestorType() == RequestorType.PROXY
                        ? new PasswordAuthentication(login.getUserName(), login.getPassword())
                        : null;
            }
        }));
    }
}

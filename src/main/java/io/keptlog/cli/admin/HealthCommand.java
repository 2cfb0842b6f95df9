// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.admin;

import io.keptlog.cli.client.ServerClient;
import io.keptlog.cli.client.ServerOptions;
import io.keptlog.cli.terminal.Output;
import io.keptlog.cli.terminal.OutputOption;
import io.keptlog.settings.ProcessVariables;
import java.io.IOException;
import java.net.HttpURLConnection;
import java.net.URI;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.cert.X509Certificate;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.stream.Stream;
import javax.net.ssl.HttpsURLConnection;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManager;
import javax.net.ssl.X509TrustManager;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** The health check of the container image, which contains no other HTTP client. */
@Command(
        name = "health",
        description = {
            "Checks whether a server is alive; with several URLs, whether any of them is. Needs no credentials.",
            "Accepts any certificate from a server on a loopback address, because a certificate rarely names that address. Checks the certificates of all other servers.",
            "If SERVER_PORT or SERVER_SSL_BUNDLE is set, as in the container, the default is that server on this machine."
        },
        footer = "Exit code: 0 the server is alive, 1 it is not, 2 the arguments are invalid.")
public final class HealthCommand implements Callable<Integer> {
    public static final int ALIVE = 0;
    public static final int NOT_ALIVE = 1;

    private static final String LIVENESS = "/actuator/health/liveness";

    @Option(
            names = "--timeout-millis",
            paramLabel = "MILLIS",
            defaultValue = "3000",
            description = "How long to wait for the response. Default: ${DEFAULT-VALUE}.")
    private int timeoutMillis;

    @Mixin
    private final ServerOptions server = new ServerOptions();

    @Mixin
    private final OutputOption output = new OutputOption();

    private List<URI> urls() throws IOException {
        Map<String, String> environment = ProcessVariables.all();
        if (!server.isChosen()
                && Stream.of("SERVER_PORT", "SERVER_SSL_BUNDLE", "SERVER_SSL_CERTIFICATE")
                        .anyMatch(environment::containsKey)) {
            return List.of(defaultUrl(environment));
        }
        return server.addresses();
    }

    public static URI defaultUrl(Map<String, String> environment) {
        boolean encrypted =
                environment.containsKey("SERVER_SSL_BUNDLE") || environment.containsKey("SERVER_SSL_CERTIFICATE");
        String port = environment.getOrDefault("SERVER_PORT", "").strip();
        return URI.create(
                (encrypted ? "https" : "http") + "://127.0.0.1:" + (port.matches("[0-9]+") ? port : "3000") + LIVENESS);
    }

    /** The certificate has the public name of the server, not 127.0.0.1. The request stays on this machine and contains no secrets. */
    private static void trustThisMachine(HttpsURLConnection connection) throws IOException {
        try {
            SSLContext context = SSLContext.getInstance("TLS");
            context.init(null, new TrustManager[] {new TrustAll()}, null);
            connection.setSSLSocketFactory(context.getSocketFactory());
            connection.setHostnameVerifier((host, session) -> true);
        } catch (GeneralSecurityException e) {
            throw new IOException(e);
        }
    }

    /** Trusts every certificate. Only for liveness checks over loopback. */
    private static final class TrustAll implements X509TrustManager {
        @Override
        public void checkClientTrusted(X509Certificate[] chain, String type) {}

        @Override
        public void checkServerTrusted(X509Certificate[] chain, String type) {}

        @Override
        public X509Certificate[] getAcceptedIssuers() {
            return new X509Certificate[0];
        }
    }

    @Override
    public Integer call() throws IOException {
        List<URI> urls = urls();
        Health health = check(urls.getFirst());
        for (int i = 1; i < urls.size() && !health.alive(); i++) {
            Output.notice(health.text());
            health = check(urls.get(i));
        }
        output.print(health, health.text());
        return health.alive() ? ALIVE : NOT_ALIVE;
    }

    /** The path of an address is the prefix of a proxy, or names another check, such as /ping or readiness. */
    private Health check(URI address) {
        String path = address.getRawPath().replaceAll("/+$", "");
        if (path.contains("/actuator/")) {
            return ask(address).health();
        }
        Reply below = ask(URI.create(address.getScheme() + "://" + address.getRawAuthority() + path + LIVENESS));
        boolean absent = below.status() == HttpURLConnection.HTTP_UNAUTHORIZED
                || below.status() == HttpURLConnection.HTTP_NOT_FOUND;
        return (absent && !path.isEmpty() ? ask(address) : below).health();
    }

    /** @param status 0 when there was no response */
    private record Reply(int status, URI url, String detail) {
        Health health() {
            return new Health(status == HttpURLConnection.HTTP_OK, url, detail);
        }
    }

    private Reply ask(URI url) {
        Path authorities = server.authorities();
        try {
            HttpURLConnection connection = (HttpURLConnection) url.toURL().openConnection();
            if (connection instanceof HttpsURLConnection encrypted && ServerClient.isThisMachine(url.getHost())) {
                trustThisMachine(encrypted);
            } else if (connection instanceof HttpsURLConnection encrypted && authorities != null) {
                encrypted.setSSLSocketFactory(ServerClient.trusting(authorities).getSocketFactory());
            }
            connection.setInstanceFollowRedirects(false);
            connection.setConnectTimeout(timeoutMillis);
            connection.setReadTimeout(timeoutMillis);
            int status = connection.getResponseCode();
            connection.disconnect();
            return new Reply(status, url, "status " + status);
        } catch (IOException e) {
            return new Reply(0, url, String.valueOf(e.getMessage()));
        }
    }

    record Health(boolean alive, URI url, String detail) {
        String text() {
            return (alive ? "Alive: " : "Not alive: ") + url + " (" + detail + ")";
        }
    }
}

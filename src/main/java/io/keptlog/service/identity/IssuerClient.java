// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.identity;

import io.keptlog.domain.Proxies;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ProxySelector;
import java.net.URI;
import java.net.URISyntaxException;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Supplier;
import javax.net.ssl.SSLContext;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JacksonException;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;

/**
 * Calls an issuer for the server and for the commands. Each call has limits on its time and size, and follows no redirect.
 *
 * @param url the issuer's own URL
 * @param tls null for the certificates of the Java runtime
 */
public record IssuerClient(
        String url, Proxies proxies, @Nullable Supplier<SSLContext> tls) {
    public static final int DOCUMENT_MAX_BYTES = 256 << 10;

    private static final Duration TIMEOUT = Duration.ofSeconds(10);
    private static final int OK = 200;

    /** Whether it is a URL with TLS or on loopback. No name is looked up. */
    public static boolean isProtected(String url) {
        try {
            var uri = new URI(url);
            return uri.getHost() != null
                    && uri.getUserInfo() == null
                    && ("https".equals(uri.getScheme()) || ("http".equals(uri.getScheme()) && isLoopback(uri)));
        } catch (URISyntaxException e) {
            return false;
        }
    }

    private static boolean isLoopback(URI uri) {
        try {
            return uri.getHost().equals("localhost")
                    || InetAddress.ofLiteral(uri.getHost()).isLoopbackAddress();
        } catch (IllegalArgumentException notAnAddress) {
            return false;
        }
    }

    /** Returns the issuer's document of OpenID Connect Discovery. */
    public JsonNode discover(Map<String, String> headers) throws IOException {
        String address = discoveryUrl();
        JsonNode document;
        try {
            document = JsonMapper.shared().readTree(get(address, headers));
        } catch (JacksonException e) {
            throw new IOException(address + " is not JSON.", e);
        }
        String issuer = document.path("issuer").stringValue("");
        if (!issuer.equals(url)) {
            throw new IOException(
                    address + " names the issuer '" + issuer + "', but the setting must be exactly the same.");
        }
        return document;
    }

    private String discoveryUrl() {
        return url.replaceFirst("/$", "") + "/.well-known/openid-configuration";
    }

    /** Returns an address from the discovery, or null unless it is as well protected as the issuer's own URL. */
    public @Nullable String findEndpoint(JsonNode discovery, String member) {
        String endpoint = discovery.path(member).stringValue("");
        return isProtected(endpoint) && (endpoint.startsWith("https:") || !url.startsWith("https:")) ? endpoint : null;
    }

    public String endpoint(JsonNode discovery, String member) throws IOException {
        String endpoint = findEndpoint(discovery, member);
        if (endpoint == null) {
            throw new IOException(discoveryUrl() + " must have a " + member + " with https, but has '"
                    + discovery.path(member).stringValue("") + "'.");
        }
        return endpoint;
    }

    public String get(String address, Map<String, String> headers) throws IOException {
        HttpRequest.Builder request = HttpRequest.newBuilder();
        headers.forEach(request::header);
        HttpResponse<String> response = send(address, request);
        if (response.statusCode() != OK) {
            throw new IOException(address + " answers with the status " + response.statusCode() + ".");
        }
        return response.body();
    }

    /** Returns the response whatever its status is. */
    public HttpResponse<String> send(String address, HttpRequest.Builder request) throws IOException {
        if (!isProtected(address)) {
            throw new IOException(address + " needs https, unless it is on loopback.");
        }
        URI target = URI.create(address);
        // A proxy would reach its own loopback, and could read a call without TLS.
        Proxies.Route route = isLoopback(target) ? Proxies.Route.DIRECT : proxies.routeTo(target);
        String login = route.authorization();
        if (login != null) {
            // Java sends this header only when it opens the tunnel.
            request.header("Proxy-Authorization", login);
        }
        HttpClient.Builder builder = HttpClient.newBuilder()
                .version(HttpClient.Version.HTTP_1_1)
                .proxy(ProxySelector.of((InetSocketAddress) route.proxy().address()));
        HttpClient http = (tls == null ? builder : builder.sslContext(tls.get())).build();
        String called = address + (route.proxy().address() == null ? "" : ", through the proxy,");
        try {
            return http.sendAsync(
                            request.uri(target).build(),
                            BodyHandlers.limiting(BodyHandlers.ofString(), DOCUMENT_MAX_BYTES))
                    .get(TIMEOUT.toSeconds(), TimeUnit.SECONDS);
        } catch (ExecutionException e) {
            throw new IOException(called + " cannot be read: " + e.getCause(), e);
        } catch (TimeoutException e) {
            throw new IOException(called + " does not answer within " + TIMEOUT.toSeconds() + " s.", e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IOException("The call to the issuer was interrupted.", e);
        } finally {
            http.shutdownNow();
        }
    }
}

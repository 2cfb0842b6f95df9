// SPDX-License-Identifier: Apache-2.0
package io.keptlog.keys;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.keptlog.domain.Proxies;
import io.keptlog.service.identity.IssuerClient;
import io.keptlog.settings.KeptlogProperties;
import io.keptlog.system.harness.TestIssuer;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class KeyFetcherTest {
    @AutoClose
    private final TestIssuer issuer = new TestIssuer();

    private static KeyFetcher fetcher(String url, @Nullable Path tokenFile) {
        return new KeyFetcher(settings(url, tokenFile), new Proxies(Map.of()), null);
    }

    private static KeptlogProperties.TrustedIssuer settings(String url, @Nullable Path tokenFile) {
        return new KeptlogProperties.TrustedIssuer(url, "a", null, tokenFile, null, null, " ", Duration.ofHours(1));
    }

    @Test
    void anEmptyScopeMeansTheDefault() {
        assertThat(settings("", null).consoleScope()).isEqualTo("openid");
    }

    @Test
    void keysComeThroughTheProxyUnlessTheIssuerIsOnLoopback() throws Exception {
        try (var proxy = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
            String address = "http://127.0.0.1:" + proxy.getLocalPort();
            var proxies = new Proxies(Map.of("HTTPS_PROXY", address, "HTTP_PROXY", address));
            assertThat(new KeyFetcher(settings(issuer.url(), null), proxies, null).fetch())
                    .contains("keys");

            var firstLine = new FutureTask<>(() -> {
                try (Socket call = proxy.accept()) {
                    String line = new BufferedReader(new InputStreamReader(call.getInputStream(), UTF_8)).readLine();
                    call.getOutputStream().write("HTTP/1.1 403 No\r\nContent-Length: 0\r\n\r\n".getBytes(UTF_8));
                    return line;
                }
            });
            Thread.startVirtualThread(firstLine);

            assertThatThrownBy(new KeyFetcher(settings("https://login.invalid", null), proxies, null)::fetch)
                    .hasMessageContaining("through the proxy");
            assertThat(firstLine.get(1, TimeUnit.MINUTES)).startsWith("CONNECT login.invalid:443");
        }
    }

    @Test
    void theTokenForTheDiscoveryIsReadEachTimeAndNeverQuoted(@TempDir Path directory) throws IOException {
        Path file = Files.writeString(directory.resolve("token"), "old\n");
        KeyFetcher fetcher = fetcher(issuer.url(), file);
        issuer.bearer = "new";
        assertThatThrownBy(fetcher::fetch).hasMessageContaining("status 401");
        Files.writeString(file, "hidden\nwords");
        assertThatThrownBy(fetcher::fetch).hasMessageNotContaining("hidden");
        Files.writeString(file, "new\n");
        assertThat(fetcher.fetch()).isEqualTo(issuer.documents.get("/keys"));
    }

    @Test
    void wrongDocumentsAreNamed() {
        KeyFetcher fetcher = fetcher(issuer.url(), null);
        assertThatThrownBy(fetcher(issuer.url() + "/", null)::fetch).hasMessageContaining("exactly the same");
        issuer.documents.put("/keys", " ".repeat(IssuerClient.DOCUMENT_MAX_BYTES + 1));
        assertThatThrownBy(fetcher::fetch).hasMessageContaining("/keys cannot be read");
        issuer.documents.compute(TestIssuer.DISCOVERY, (path, text) -> text.replace(issuer.url() + "/keys", "keys"));
        assertThatThrownBy(fetcher::fetch).hasMessageContaining("jwks_uri with https");
        issuer.documents.put(TestIssuer.DISCOVERY, "<html>");
        assertThatThrownBy(fetcher::fetch).hasMessageContaining("is not JSON");
    }

    @Test
    void onlyLoopbackNeedsNoTls() {
        assertThat(List.of("https://login.invalid/a", "http://localhost:1", "http://127.0.0.2", "http://[::1]:1"))
                .allMatch(IssuerClient::isProtected);
        assertThat(List.of(
                        "",
                        "login.invalid",
                        "http://login.invalid",
                        "http://127.0.0.1.invalid",
                        "https://a:b@login.invalid",
                        "ftp://localhost"))
                .noneMatch(IssuerClient::isProtected);
    }
}

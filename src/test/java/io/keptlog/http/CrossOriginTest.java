// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.RawSocket;
import io.keptlog.system.harness.Reply;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.web.server.LocalServerPort;

/** Pages of an allowed origin can use everything, errors included; others can change nothing. */
// Reported elsewhere: strimzi #726.
@ServerTest
class CrossOriginTest {
    private static final String ORIGIN = "https://console.example.org";
    private static final String ALLOWED = "Origin: " + ORIGIN;

    @Autowired
    Client root;

    @LocalServerPort
    int port;

    @Test
    void aPreflightNeedsNoLogin() {
        Reply reply = RawSocket.send(
                        port,
                        "OPTIONS",
                        "/users",
                        "",
                        ALLOWED,
                        "Access-Control-Request-Method: POST",
                        "Access-Control-Request-Headers: authorization, content-type, keptlog-key")
                .expect(200);
        assertThat(reply.header("Access-Control-Allow-Origin")).isEqualTo(ORIGIN);
        assertThat(reply.header("Access-Control-Allow-Methods")).contains("POST", "DELETE");
        assertThat(reply.header("Access-Control-Allow-Headers")).contains("authorization", "keptlog-key");
    }

    @ParameterizedTest
    @ValueSource(strings = {"/users/99999", "/no/such/path", "/echo-defect", "/streams/a;x"})
    void errorsCarryTheHeadersToo(String path) {
        Reply unknown = RawSocket.send(port, "GET", path, "", ALLOWED);
        for (Reply reply : List.of(RawSocket.get(port, path, ALLOWED).refused(400, 404, 500), unknown)) {
            assertThat(reply.header("Access-Control-Allow-Origin")).isEqualTo(ORIGIN);
            assertThat(reply.header("Access-Control-Expose-Headers"))
                    .contains("Iggy-Durability", "Keptlog-Epoch", "Keptlog-Stored-Compression");
        }
    }

    @Test
    void anotherOriginWritesNothing() {
        String body = Client.json("{'username': 'from-elsewhere', 'password': 'a word'}");
        String type = "Content-Type: application/json";
        String origin = "Origin: https://evil.example.org";
        Reply reply = RawSocket.send(port, "POST", "/users", body, RawSocket.ROOT, type, origin)
                .refused(403);
        assertThat(reply.header("Access-Control-Allow-Origin")).isEmpty();
        root.get("/users/from-elsewhere").expect(404);
    }

    private void change(int status, String... headers) {
        var all = new ArrayList<>(List.of(headers));
        all.addAll(List.of("Host: keptlog.example.org:3000", RawSocket.ROOT, "Content-Type: application/json"));
        RawSocket.send(port, "POST", "/echo-body", "{}", all.toArray(String[]::new))
                .expect(status);
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "Sec-Fetch-Site: cross-site | 403",
                "Sec-Fetch-Site: same-site | 403",
                "Sec-Fetch-Site: same-origin | 200",
                "Sec-Fetch-Site: none | 200",
                "Origin: https://keptlog.example.org:3000 | 200",
                "Origin: http://KEPTLOG.example.org:3000 | 200",
                "Origin: http://keptlog.example.org | 403",
                "Origin: http://keptlog.example.org:3000.evil.example | 403",
                "Origin: null | 403",
                "X-Forwarded-Host: evil.example | 200",
                "Accept: */* | 200"
            })
    void aPageOfAnotherHostChangesNothing(String header, int status) {
        change(status, header);
    }

    @Test
    void whatTheBrowserSaysAboutThePageGoesFirstAndAnAllowedOriginAlwaysPasses() {
        change(200, "Sec-Fetch-Site: same-origin", "Origin: https://behind.a.proxy.example");
        change(403, "Sec-Fetch-Site: cross-site", "Origin: http://keptlog.example.org:3000");
        change(200, "Sec-Fetch-Site: cross-site", ALLOWED);
        change(200, "Sec-Fetch-Site: same-site", ALLOWED);
        change(200, ALLOWED);
    }

    /** It stores an offset, although it is a GET. */
    @ParameterizedTest
    @CsvSource({"auto_commit=true, 403", "%61uto_commit=1, 403", "count=1, 200"})
    void aPollFromAnotherHostsPageCommitsNothing(String query, int status) {
        String poll = root.newTopic(1) + "/messages?consumer_id=7&" + query;
        RawSocket.get(port, poll, RawSocket.ROOT, "Sec-Fetch-Site: cross-site").expect(status);
    }

    @Test
    void repliesCarryTheHeadersThatKeepBrowsersSafeAlsoWhenAnotherPageHasALinkToThem() {
        Reply reply =
                RawSocket.get(port, "/users", "Sec-Fetch-Site: cross-site").expect(200);
        assertThat(reply.header("X-Content-Type-Options")).isEqualTo("nosniff");
        assertThat(reply.header("X-Frame-Options")).isEqualTo("DENY");
        assertThat(reply.header("Content-Security-Policy")).contains("default-src 'none'");
        assertThat(reply.header("Set-Cookie")).isEmpty();
        assertThat(reply.header("Cache-Control")).isEqualTo("no-store");
    }

    /** On Kubernetes as well, X-Forwarded headers are believed only from proxies that are configured as trusted. */
    private Reply seen(String from, String forwardedFor) {
        try (var socket = new RawSocket(port, from, 0)) {
            return socket.send(RawSocket.request(
                            "GET",
                            "/echo-client",
                            "",
                            RawSocket.ROOT,
                            "X-Forwarded-Proto: https",
                            "X-Forwarded-Host: keptlog.example.org",
                            "X-Forwarded-For: " + forwardedFor))
                    .read()
                    .expect(200);
        }
    }

    @Test
    void aClientCannotChooseItsAddress() {
        seen("127.0.0.1", "192.0.2.7").has("/address", "127.0.0.1").has("/scheme", "http");
        seen(ServerTest.TRUSTED_PROXY, "192.0.2.7")
                .has("/address", "192.0.2.7")
                .has("/scheme", "https")
                .has("/host", "keptlog.example.org");
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "10.0.0.1, 192.0.2.7 | 192.0.2.7",
                "192.0.2.7, 127.0.0.2 | 192.0.2.7",
                "2001:db8::7 | 2001:db8::7",
                "unknown | 127.0.0.2",
                "192.0.2.7:4711 | 127.0.0.2"
            })
    void onlyTheAddressThatTheLastTrustedProxySawCounts(String forwardedFor, String address) {
        seen(ServerTest.TRUSTED_PROXY, forwardedFor).has("/address", address);
    }
}

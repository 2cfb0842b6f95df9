// SPDX-License-Identifier: Apache-2.0
package io.keptlog.system.harness;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.common.base.Splitter;
import com.google.common.collect.Maps;
import com.nimbusds.jose.util.Base64URL;
import com.nimbusds.jwt.JWTClaimsSet;
import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.URLDecoder;
import java.time.Instant;
import java.util.Map;
import java.util.Queue;
import java.util.UUID;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Predicate;
import org.apache.commons.codec.digest.DigestUtils;
import org.jspecify.annotations.Nullable;

/** A small OpenID Connect issuer on loopback. Whoever opens its login page is signed in as {@link #person}. */
public final class TestIssuer implements AutoCloseable {
    public static final String DISCOVERY = "/.well-known/openid-configuration";

    /** What it serves, by path. */
    public final Map<String, String> documents = new ConcurrentHashMap<>();

    public final AtomicInteger refreshes = new AtomicInteger();
    public volatile String person = "ann";

    /** The parameters with which the last sign-in began. */
    public volatile Map<String, String> asked = Map.of();

    /** The errors with which it answers the next requests for tokens. */
    public final Queue<String> refusals = new ConcurrentLinkedQueue<>();

    /** Whether a renewal brings only a new refresh token. */
    public volatile boolean renewsWithoutToken;
    /** The member in which the device flow names the address that the person must open. */
    public volatile String addressMember = "verification_uri";

    /** If set, the documents need this bearer token. */
    public volatile @Nullable String bearer;

    /** The bearer tokens for which the documents answer 401. */
    public volatile Predicate<String> refusedBearers = token -> false;

    private final HttpServer server;
    /** The codes and refresh tokens that were not used yet, with the challenge of each code. */
    private final Map<String, String> grants = new ConcurrentHashMap<>();

    public TestIssuer() {
        this(0);
    }

    public TestIssuer(int port) {
        try {
            server = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), port), 0);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        documents.put(
                DISCOVERY,
                Client.json(
                                "{'issuer': '@', 'jwks_uri': '@/keys', 'authorization_endpoint': '@/login', 'token_endpoint': '@/token',"
                                        + " 'device_authorization_endpoint': '@/device', 'revocation_endpoint': '@/revoke'}")
                        .replace("@", url()));
        documents.put("/keys", TestTokens.jwks(TestTokens.KEY));
        server.createContext("/", this::document);
        server.createContext("/login", this::login);
        server.createContext("/token", this::grant);
        server.createContext("/device", this::device);
        server.createContext("/revoke", call -> {
            grants.remove(form(call).get("token"));
            answer(call, 200, "");
        });
        server.start();
    }

    public String url() {
        return "http://127.0.0.1:" + server.getAddress().getPort();
    }

    public JWTClaimsSet.Builder claims(String subject) {
        return TestTokens.claims(url(), subject, Instant.now());
    }

    public String token(String subject) {
        return TestTokens.sign(claims(subject));
    }

    private void document(HttpExchange call) throws IOException {
        String document = documents.get(call.getRequestURI().getPath());
        String sent = String.valueOf(call.getRequestHeaders().getFirst("Authorization"));
        if ((bearer != null && !sent.equals("Bearer " + bearer)) || refusedBearers.test(sent.replace("Bearer ", ""))) {
            answer(call, 401, "{}");
        } else {
            answer(call, document == null ? 404 : 200, document == null ? "{}" : document);
        }
    }

    private void login(HttpExchange call) throws IOException {
        Map<String, String> query = parse(call.getRequestURI().getRawQuery());
        asked = query;
        call.getResponseHeaders()
                .set(
                        "Location",
                        query.get("redirect_uri") + "?state=" + query.get("state") + "&code="
                                + newGrant(query.get("code_challenge")));
        answer(call, 302, "{}");
    }

    private void device(HttpExchange call) throws IOException {
        asked = form(call);
        answer(
                call,
                200,
                Client.json(
                        "{'device_code': '%s', 'user_code': 'WXYZ', '%s': '%s/confirm', 'interval': 1, 'expires_in': 600}",
                        newGrant(asked.get("code_challenge")), addressMember, url()));
    }

    /** How many codes and refresh tokens still work. */
    public int openGrants() {
        return grants.size();
    }

    private static Map<String, String> form(HttpExchange call) throws IOException {
        return parse(new String(call.getRequestBody().readAllBytes(), UTF_8));
    }

    private String newGrant(String challenge) {
        String grant = UUID.randomUUID().toString();
        grants.put(grant, challenge);
        return grant;
    }

    private void grant(HttpExchange call) throws IOException {
        Map<String, String> form = form(call);
        String refusal = refusals.poll();
        if (refusal != null) {
            answer(call, 400, Client.json("{'error': '%s'}", refusal));
            return;
        }
        boolean refresh = form.get("grant_type").equals("refresh_token");
        String proof = refresh
                ? ""
                : Base64URL.encode(DigestUtils.sha256(form.get("code_verifier")))
                        .toString();
        if (!proof.equals(
                grants.remove(form.getOrDefault("device_code", form.get(refresh ? "refresh_token" : "code"))))) {
            answer(call, 400, Client.json("{'error': 'invalid_grant'}"));
            return;
        }
        refreshes.addAndGet(refresh ? 1 : 0);
        String token = refresh && renewsWithoutToken
                ? ""
                : Client.json("'access_token': '%s', 'expires_in': 3600, ", backdatedToken());
        answer(call, 200, "{" + token + Client.json("'refresh_token': '%s'}", newGrant("")));
    }

    /** Like those of Entra ID, the token says that it was issued five minutes ago. */
    private String backdatedToken() {
        return TestTokens.sign(claims(person)
                .claim("iat", Instant.now().getEpochSecond() - 300)
                .jwtID(UUID.randomUUID().toString()));
    }

    private static Map<String, String> parse(String form) {
        return Maps.transformValues(
                Splitter.on('&').withKeyValueSeparator('=').split(form), value -> URLDecoder.decode(value, UTF_8));
    }

    private static void answer(HttpExchange call, int status, String json) throws IOException {
        try (call) {
            call.getResponseHeaders().set("Access-Control-Allow-Origin", "*");
            call.sendResponseHeaders(status, 0);
            call.getResponseBody().write(json.getBytes(UTF_8));
        }
    }

    @Override
    public void close() {
        server.stop(0);
    }
}

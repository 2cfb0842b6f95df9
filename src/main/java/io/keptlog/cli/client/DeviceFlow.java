// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.client;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.keptlog.cli.terminal.Impossible;
import io.keptlog.cli.terminal.Output;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.Proxies;
import io.keptlog.service.identity.IssuerClient;
import java.io.IOException;
import java.net.HttpURLConnection;
import java.net.URLEncoder;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Path;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.security.SecureRandom;
import java.time.Duration;
import java.time.Instant;
import java.util.Base64;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.BiConsumer;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JacksonException;
import tools.jackson.databind.JsonNode;

/** Gets a person's tokens from an issuer by the device flow (RFC 8628), renews them, and revokes them (RFC 7009). */
final class DeviceFlow {
    /** RFC 8628 makes this the default interval, and the step by which {@code slow_down} raises it. */
    private static final int POLL_SECONDS = 5;

    /** The members that can have the address for the person, best first. The last one is Google's spelling. */
    private static final List<String> ADDRESS_MEMBERS =
            List.of("verification_uri_complete", "verification_uri", "verification_url");

    private static final int WAIT_MAX_SECONDS = 1_800;
    private static final int RETRY_SECONDS = 60;
    private static final Pattern WANTS_SECRET = Pattern.compile("(?i)invalid_client|client.(secret|credentials)");
    private static final Pattern JWT = Pattern.compile("[\\w-]+\\.[\\w-]+\\.[\\w-]+");
    private static final Base64.Encoder BASE64 = Base64.getUrlEncoder().withoutPadding();
    private static final SecureRandom RANDOM = new SecureRandom();

    private final IssuerClient issuer;
    private final Login.Client client;

    DeviceFlow(Login.Client client, Map<String, String> environment) throws IOException {
        this.issuer = connect(client.issuer(), client.caFile(), environment);
        this.client = client;
    }

    static IssuerClient connect(String url, @Nullable Path caFile, Map<String, String> environment) throws IOException {
        return new IssuerClient(
                url, new Proxies(environment), caFile == null ? null : ServerClient.reloadedTrust(caFile));
    }

    /** @param show gets the address that the person must open, and the code that they must confirm there */
    Login.Tokens signIn(String endpoint, String scope, BiConsumer<String, String> show)
            throws IOException, InterruptedException {
        byte[] random = new byte[32];
        RANDOM.nextBytes(random);
        String verifier = BASE64.encodeToString(random);
        // Keycloak demands PKCE in this flow too if the client has it for the console.
        var form = new HashMap<>(
                Map.of("scope", scope, "code_challenge", sha256(verifier), "code_challenge_method", "S256"));
        if (!client.usesIdToken()) {
            form.put("audience", client.audience());
        }
        JsonNode offer = accepted(post(endpoint, form));
        String address = ADDRESS_MEMBERS.stream()
                .map(member -> offer.path(member).asString(""))
                .filter(text -> !text.isEmpty())
                .findFirst()
                .orElseThrow(
                        () -> new Impossible("The issuer has named no address at which you can confirm the code."));
        show.accept(printable(address), printable(offer.path("user_code").asString("")));
        return poll(
                offer,
                Map.of(
                        "grant_type",
                        "urn:ietf:params:oauth:grant-type:device_code",
                        "device_code",
                        offer.path("device_code").asString(""),
                        "code_verifier",
                        verifier));
    }

    private Login.Tokens poll(JsonNode offer, Map<String, String> form) throws IOException, InterruptedException {
        int seconds = Math.clamp(offer.path("interval").asLong(POLL_SECONDS), 1, RETRY_SECONDS);
        var end = Deadline.in(
                Duration.ofSeconds(Math.clamp(offer.path("expires_in").asLong(WAIT_MAX_SECONDS), 1, WAIT_MAX_SECONDS)));
        while (!end.passed()) {
            Thread.sleep(Duration.ofSeconds(seconds));
            JsonNode reply;
            try {
                reply = post(client.tokenEndpoint(), form);
            } catch (IOException e) {
                Output.warn(e.getMessage() + " Trying again.");
                seconds = Math.min(2 * seconds, RETRY_SECONDS);
                continue;
            }
            String error = reply.path("error").asString("");
            // An issuer that has already forgotten the expired code answers with another error.
            if (error.equals("expired_token") || (!error.isEmpty() && end.passed())) {
                break;
            }
            if (error.equals("slow_down")) {
                seconds += POLL_SECONDS;
            } else if (!error.equals("authorization_pending")) {
                return tokens(accepted(reply), null);
            }
        }
        throw new Impossible("Nobody has confirmed the code in time. Run 'keptlog login' again.");
    }

    Login.Tokens renew(Login.Tokens old, String refreshToken) throws IOException {
        JsonNode reply = accepted(
                post(client.tokenEndpoint(), Map.of("grant_type", "refresh_token", "refresh_token", refreshToken)));
        if (tokenIn(reply).isEmpty()) {
            // A renewal need not bring an ID token, but it may have used up the old refresh token.
            return new Login.Tokens(
                    old.token(),
                    reply.path("refresh_token").asString(refreshToken),
                    Instant.now().getEpochSecond() + RETRY_SECONDS,
                    old.expiry());
        }
        return tokens(reply, refreshToken);
    }

    /** Does nothing if the issuer offers no revocation. */
    void revoke(Login.Tokens tokens) throws IOException {
        if (client.revocationEndpoint() != null && tokens.refreshToken() != null) {
            var _ = accepted(post(
                    client.revocationEndpoint(),
                    Map.of("token", tokens.refreshToken(), "token_type_hint", "refresh_token")));
        }
    }

    private String tokenIn(JsonNode reply) {
        return reply.path(client.usesIdToken() ? "id_token" : "access_token").asString("");
    }

    private Login.Tokens tokens(JsonNode reply, @Nullable String formerRefreshToken) throws Impossible {
        String token = tokenIn(reply);
        long now = Instant.now().getEpochSecond();
        long lifetime = secondsLeft(claimsOf(token), reply, now);
        return new Login.Tokens(
                token, reply.path("refresh_token").stringValue(formerRefreshToken), now + lifetime / 2, now + lifetime);
    }

    /**
     * Returns for how long a new token is valid. Its lifetime does not depend on this machine's clock, but can be too long,
     * because Entra ID dates {@code iat} five minutes back. So the token also ends at {@code exp}, unless this machine's
     * clock is so far ahead that it has already passed that time.
     */
    private static long secondsLeft(JsonNode claims, JsonNode reply, long now) {
        long expiry = claims.path("exp").asLong(0);
        long lifetime = claims.has("iat")
                ? expiry - claims.path("iat").asLong(0)
                : reply.path("expires_in").asLong(0);
        return expiry > now ? Math.min(lifetime, expiry - now) : lifetime;
    }

    /** The claims only decide when to renew the token. The server checks it. */
    private static JsonNode claimsOf(String token) throws Impossible {
        var refusal = new Impossible(
                "The issuer's token is not a JWT. To use its ID tokens, set the server's audience to the console's client id.");
        if (!JWT.matcher(token).matches()) {
            throw refusal;
        }
        try {
            return Output.JSON.readTree(Base64.getUrlDecoder().decode(token.split("\\.", -1)[1]));
        } catch (JacksonException | IllegalArgumentException mayQuoteTheToken) {
            throw refusal;
        }
    }

    /** Returns the issuer's reply, which may be one of OAuth's errors. */
    private JsonNode post(String endpoint, Map<String, String> fields) throws IOException {
        var form = new HashMap<>(fields);
        form.put("client_id", client.id());
        String body = form.entrySet().stream()
                .map(field -> field.getKey() + "=" + URLEncoder.encode(field.getValue(), UTF_8))
                .collect(Collectors.joining("&"));
        HttpResponse<String> response = issuer.send(
                endpoint,
                HttpRequest.newBuilder()
                        .header("Content-Type", "application/x-www-form-urlencoded")
                        .header("Accept", "application/json")
                        .POST(HttpRequest.BodyPublishers.ofString(body)));
        var unexpected = new IOException(
                endpoint + " answers with the status " + response.statusCode() + ", and not as an issuer does.");
        try {
            JsonNode reply = Output.JSON.readTree(response.body());
            if (response.statusCode() != HttpURLConnection.HTTP_OK && !reply.has("error")) {
                throw unexpected;
            }
            return reply;
        } catch (JacksonException mayQuoteAToken) {
            throw unexpected;
        }
    }

    private static JsonNode accepted(JsonNode reply) throws Impossible {
        if (!reply.has("error")) {
            return reply;
        }
        String reason = printable(reply.path("error").asString("") + " "
                        + reply.path("error_description").asString(""))
                .strip();
        throw new Impossible("The issuer has refused: " + reason
                + (WANTS_SECRET.matcher(reason).find()
                        ? " Keptlog does not support a client secret, so the client must be a public one."
                        : ""));
    }

    static String printable(String text) {
        return text.replaceAll("\\p{Cc}+", " ");
    }

    private static String sha256(String text) {
        try {
            return BASE64.encodeToString(MessageDigest.getInstance("SHA-256").digest(text.getBytes(UTF_8)));
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException("every Java runtime has SHA-256", e);
        }
    }
}

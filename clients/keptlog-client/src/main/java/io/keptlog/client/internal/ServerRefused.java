// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client.internal;

import java.io.IOException;
import java.net.HttpURLConnection;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.Instant;
import java.time.ZonedDateTime;
import java.time.format.DateTimeFormatter;
import java.time.format.DateTimeParseException;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;

/** An error response with the code and reason from its body. */
public final class ServerRefused extends IOException {
    /** The code that applications see for a response that does not come from Keptlog. */
    public static final String PROXY_ERROR = "http_error";

    /** A slow request, too many requests, a proxy without its server, unavailable, timeout, no space. */
    private static final Set<Integer> TRANSIENT = Set.of(408, 429, 502, 503, 504, 507);

    /** A proxy's maintenance page may ask for an hour, but work should go on soon after the server is back. */
    private static final long RETRY_AFTER_MAX_MILLIS = 30_000;

    private final Answer answer;
    private final JsonNode body;
    private final String credentialsOrigin;
    private final boolean hasFixedCredentials;
    private final String httpsAdvice;

    ServerRefused(Answer answer, Authenticator credentials, String httpsAdvice) {
        super("The server replied with status " + answer.status());
        this.answer = answer;
        this.body = parsed(answer);
        this.credentialsOrigin = credentials.origin();
        this.hasFixedCredentials = credentials.isFixed();
        this.httpsAdvice = httpsAdvice;
    }

    private static JsonNode parsed(Answer answer) {
        try {
            return answer.json();
        } catch (IOException e) {
            // The response comes from a proxy and not from Keptlog, so there is only its status.
            return Answer.NOTHING;
        }
    }

    public Answer answer() {
        return answer;
    }

    public int status() {
        return answer.status();
    }

    /** Empty when the response does not come from Keptlog. */
    public String code() {
        return body.path("code").asString("");
    }

    public boolean isCode(String code) {
        return code().equals(code);
    }

    /** Whether the consumer has never stored an offset for this partition. The topic exists. */
    public boolean isNeverStored() {
        return isCode("not_found");
    }

    /** Whether the partition was purged, or deleted and created again, since the request's context was read. */
    public boolean isPurged() {
        return isCode("history_unavailable");
    }

    public boolean isShuttingDown() {
        return isCode("shutting_down");
    }

    /**
     * Whether all sequence numbers of the request are used, although the server could not compare the messages. For a producer that
     * never sends other messages under the same numbers, the request has succeeded, and the error has its {@code confirmations}.
     */
    public boolean confirmsRetry() {
        return isCode("sequence_not_compared") && !body.has("expected_sequence");
    }

    public boolean isDamage() {
        return isCode("partition_damaged");
    }

    /** The server's error object; empty when the response has none. */
    public JsonNode error() {
        return body.has("code") ? body : Answer.NOTHING;
    }

    /** Whether a retry may succeed. After a timeout the messages may already have been stored. */
    public boolean isTransient() {
        return TRANSIENT.contains(status()) && !isCode("partition_fenced");
    }

    /** Whether a proxy has answered in the server's place. It may then use any status, and only its 413 is certainly about the request. */
    public boolean isProxyWithoutServer() {
        return code().isEmpty() && status() != HttpURLConnection.HTTP_ENTITY_TOO_LARGE;
    }

    /** Whether Keptlog refuses the credentials, or their user lacks a permission. Another user's claim does not count, because it stays theirs. */
    public boolean isAccessDenied() {
        return isAccessDenied(status(), code())
                && !body.path("field").asString("").equals("claim_id");
    }

    boolean hasFixedCredentials() {
        return hasFixedCredentials;
    }

    boolean isExpiredOutsideToken() {
        return isCode("unauthenticated") && body.path("field").asString("").equals("exp");
    }

    /** A login with a wrong password gets 400. A proxy's response has no code. */
    public static boolean isAccessDenied(int status, String code) {
        boolean denies = status == HttpURLConnection.HTTP_UNAUTHORIZED || status == HttpURLConnection.HTTP_FORBIDDEN;
        return code.equals("invalid_credentials") || (denies && !code.isEmpty() && !code.equals(PROXY_ERROR));
    }

    /** Whether the response rules out that the request has changed anything. A proxy's 408 or 503 does not. */
    public boolean changedNothing() {
        if (!body.path("confirmations").isEmpty() || storedLines() > 0 || isCode("transient_not_committed")) {
            return false;
        }
        if (status() == HttpURLConnection.HTTP_CLIENT_TIMEOUT) {
            return !code().isEmpty();
        }
        boolean turnedAway =
                status() == 507 || (status() == 503 && (retryAfterMillis() > 0 || isCode("partition_fenced")));
        return status() < 500 || (turnedAway && !code().isEmpty());
    }

    /** The reply's Retry-After, but at most 30 s; 0 when there is none. */
    public long retryAfterMillis() {
        return Math.min(askedMillis(), RETRY_AFTER_MAX_MILLIS);
    }

    private long askedMillis() {
        String value =
                answer.header("Retry-After").stream().findFirst().orElse("0").strip();
        if (value.matches("\\d{1,6}")) {
            return TimeUnit.SECONDS.toMillis(Long.parseLong(value));
        }
        try {
            Instant time = ZonedDateTime.parse(value, DateTimeFormatter.RFC_1123_DATE_TIME)
                    .toInstant();
            return Math.max(0, Duration.between(Instant.now(), time).toMillis());
        } catch (DateTimeParseException neitherSecondsNorDate) {
            return 0;
        }
    }

    /** How many lines of the request were stored before the error. */
    public long storedLines() {
        return body.path("stored_lines").asLong(0);
    }

    /** Why the line after the stored ones was refused, without its number in this request; null for other errors. */
    public @Nullable String problemOfALine() {
        String field = body.path("field").asString("");
        return field.startsWith("lines[") ? body.path("reason").asString("").replace(field + ": ", "") : null;
    }

    @Override
    public String getMessage() {
        if (!code().isEmpty()) {
            return code() + " (" + status() + "): " + body.path("reason").asString("")
                    + (status() == HttpURLConnection.HTTP_UNAUTHORIZED ? " " + credentialsOrigin : "");
        }
        if (status() / 100 == 3 && !answer.header("Location").isEmpty()) {
            return super.getMessage() + ", a redirect to "
                    + answer.header("Location").get(0) + ". The client follows no redirects, so correct its URL.";
        }
        // Tomcat rejects plain http on a TLS port itself, with this text.
        boolean needsTls = new String(answer.body(), StandardCharsets.ISO_8859_1).contains("requires TLS");
        return super.getMessage() + (needsTls ? ": it uses https, not http. " + httpsAdvice : ".");
    }
}

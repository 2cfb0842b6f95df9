// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.client;

import java.io.IOException;
import java.net.HttpURLConnection;
import java.nio.charset.StandardCharsets;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;

/** An error response with the code and reason from its body. */
public final class ServerRefused extends IOException {
    /** Too many requests, a proxy without its server, unavailable, timeout, no space. */
    private static final Set<Integer> TRANSIENT = Set.of(429, 502, 503, 504, 507);

    private final Answer answer;
    private final JsonNode body;
    private final String credentialsOrigin;

    ServerRefused(Answer answer, String credentialsOrigin) {
        super("The server replied with status " + answer.status());
        this.answer = answer;
        this.body = parsed(answer);
        this.credentialsOrigin = credentialsOrigin;
    }

    private static JsonNode parsed(Answer answer) {
        try {
            return answer.json();
        } catch (IOException e) {
            // The response comes from a proxy and not from Keptlog, so there is only its status.
            return Answer.NOTHING;
        }
    }

    public int status() {
        return answer.status();
    }

    public boolean isCode(String code) {
        return body.path("code").asString("").equals(code);
    }

    /** Whether the consumer has never stored an offset for this partition. The topic exists. */
    public boolean isNeverStored() {
        return isCode("not_found");
    }

    /** Whether the partition was purged, or deleted and created again, since the request's context was read. */
    public boolean isPurged() {
        return isCode("history_unavailable");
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

    /** The server's Retry-After; 0 when there is none. */
    public long retryAfterMillis() {
        return Optional.ofNullable(answer.retryAfter())
                .filter(value -> value.matches("\\d{1,6}"))
                .map(value -> TimeUnit.SECONDS.toMillis(Long.parseLong(value)))
                .orElse(0L);
    }

    /** How many lines of the request were stored before the error. */
    public long storedLines() {
        return body.path("stored_lines").asLong(0);
    }

    /** Why the line after the stored ones was refused, without its number in this request; null for other errors. */
    @Nullable
    public String problemOfALine() {
        String field = body.path("field").asString("");
        return field.startsWith("lines[") ? body.path("reason").asString("").replace(field + ": ", "") : null;
    }

    @Override
    public String getMessage() {
        String code = body.path("code").asString("");
        if (!code.isEmpty()) {
            return code + " (" + status() + "): " + body.path("reason").asString("")
                    + (status() == HttpURLConnection.HTTP_UNAUTHORIZED ? " " + credentialsOrigin : "");
        }
        // Tomcat rejects plain http on a TLS port itself, with this text.
        boolean needsTls = new String(answer.body(), StandardCharsets.ISO_8859_1).contains("requires TLS");
        return super.getMessage() + (needsTls ? ": it uses https, not http. Change --url." : ".");
    }
}

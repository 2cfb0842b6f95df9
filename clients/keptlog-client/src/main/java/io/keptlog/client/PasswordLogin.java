// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import io.keptlog.client.internal.Answer;
import io.keptlog.client.internal.Authenticator;
import io.keptlog.client.internal.Request;
import java.io.IOException;
import java.net.HttpURLConnection;
import java.time.Duration;
import java.time.Instant;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;

/**
 * Keeps a session alive. It logs in again instead of calling refresh-token, which would revoke the token under the requests of other threads.
 * Thread-safe; one thread logs in for all.
 */
final class PasswordLogin implements Authenticator {
    /** The expiry is a time of the server's clock, so the client trusts it only within these bounds. */
    private static final long RENEW_MIN_SECONDS = 60;

    private static final long RENEW_MAX_SECONDS = 1_800;

    private final Map<String, String> credentials;
    private final ReentrantLock loggingIn = new ReentrantLock();
    private volatile @Nullable Session session;

    /** @param refusal the response to a login that failed */
    private record Session(String header, long renewNanos, @Nullable Answer refusal) {}

    PasswordLogin(Map<String, String> credentials) {
        this.credentials = credentials;
    }

    @Override
    public Answer send(Request request, Server server) throws IOException, InterruptedException {
        Session used = session;
        if (used != null && System.nanoTime() - used.renewNanos() < 0) {
            Answer answer = server.exchange(request, used.header());
            if (answer.status() != HttpURLConnection.HTTP_UNAUTHORIZED) {
                return answer;
            }
        }
        Session renewed = renew(used, server, request.timeout());
        return renewed.refusal() != null ? renewed.refusal() : server.exchange(request, renewed.header());
    }

    private Session renew(@Nullable Session outdated, Server server, Duration timeout)
            throws LoginFailed, InterruptedException {
        if (!loggingIn.tryLock(timeout.toNanos(), TimeUnit.NANOSECONDS)) {
            throw new LoginFailed(new IOException("the login took too long"));
        }
        try {
            Session latest = session;
            if (latest != null && !latest.equals(outdated)) {
                return latest;
            }
            Answer answer = server.exchange(Request.json("POST", "/users/login", credentials, timeout), null);
            if (!answer.isSuccess()) {
                return new Session("", 0, answer);
            }
            JsonNode token = answer.json().path("access_token");
            long halfSeconds = (token.path("expiry").asLong(0) - Instant.now().getEpochSecond()) / 2;
            long renewSeconds = Math.max(RENEW_MIN_SECONDS, Math.min(RENEW_MAX_SECONDS, halfSeconds));
            latest = new Session(
                    "Bearer " + token.path("token").asString(""),
                    System.nanoTime() + TimeUnit.SECONDS.toNanos(renewSeconds),
                    null);
            session = latest;
            return latest;
        } catch (IOException e) {
            throw new LoginFailed(e);
        } finally {
            loggingIn.unlock();
        }
    }

    @Override
    public String origin() {
        return "The user was " + credentials.get("username") + ".";
    }
}

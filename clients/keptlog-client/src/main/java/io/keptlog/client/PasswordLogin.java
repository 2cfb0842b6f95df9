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
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Supplier;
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

    /** The server locks a user out after ten wrong passwords in a minute, so the client then tries one only now and then. */
    private static final int WRONG_IN_A_ROW = 3;

    private static final Duration WRONG_PAUSE = Duration.ofSeconds(12);

    private final String username;
    private final Supplier<String> password;
    private final ReentrantLock loggingIn = new ReentrantLock();
    private volatile @Nullable Session session;
    /** Guarded by {@link #loggingIn}. */
    private @Nullable WrongPassword wrong;

    private record WrongPassword(String password, int tries, long triedNanos, Answer refusal) {}

    /** @param refusal the response to a login that failed */
    private record Session(
            String header, long renewNanos, @Nullable Answer refusal) {}

    PasswordLogin(String username, Supplier<String> password) {
        this.username = username;
        this.password = password;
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
            Answer answer = logIn(server, timeout);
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

    private Answer logIn(Server server, Duration timeout) throws IOException, InterruptedException {
        String current = currentPassword();
        WrongPassword before = wrong != null && wrong.password().equals(current) ? wrong : null;
        if (before != null
                && before.tries() >= WRONG_IN_A_ROW
                && System.nanoTime() - before.triedNanos() < WRONG_PAUSE.toNanos()) {
            return before.refusal();
        }
        Answer answer = server.exchange(
                Request.json("POST", "/users/login", Map.of("username", username, "password", current), timeout), null);
        wrong = answer.status() == HttpURLConnection.HTTP_BAD_REQUEST
                ? new WrongPassword(current, before == null ? 1 : before.tries() + 1, System.nanoTime(), answer)
                : null;
        return answer;
    }

    private String currentPassword() throws IOException {
        try {
            return Objects.requireNonNull(password.get());
        } catch (RuntimeException e) {
            throw new IOException("the supplier of the password failed with " + e, e);
        }
    }

    @Override
    public String origin() {
        return "The user was " + username + ".";
    }
}

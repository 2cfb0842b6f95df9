// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.client;

import io.keptlog.cli.terminal.Impossible;
import io.keptlog.cli.terminal.Output;
import io.keptlog.client.internal.RenewableToken;
import io.keptlog.domain.Deadline;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Supplies the token of a saved login, and renews it after half of its lifetime. A request waits for that only if the
 * token is about to end, or if the server has refused it, so an issuer that hangs holds up no worker. Thread-safe.
 */
final class RenewedLogin implements Supplier<Credentials> {
    private static final int RETRY_SECONDS = 5;
    private static final int NEARLY_EXPIRED_SECONDS = 5;

    /** Longer than the wait for the file's lock and the call to the issuer together. */
    private static final Duration RENEWAL_MAX = Duration.ofSeconds(45);

    private static final Duration FINISH_MAX = Duration.ofSeconds(3);

    private final LoginFile file;
    private final Map<String, String> environment;
    private final long startedAt = now();
    private volatile Login login;
    private volatile long retryAt;

    /** The Authorization header that the server has last answered with 401. */
    private volatile String refusedHeader = "";

    /** Guarded by this. */
    private CompletableFuture<Void> renewal = CompletableFuture.completedFuture(null);

    // Only the renewal's thread uses these.
    private boolean hasWarned;
    private @Nullable String refusedToken;

    RenewedLogin(Login login, LoginFile file, Map<String, String> environment) {
        this.login = login;
        this.file = file;
        this.environment = environment;
    }

    @Override
    public Credentials get() {
        boolean isNeeded = now() >= login.tokens().expiry() - NEARLY_EXPIRED_SECONDS;
        // A short command could end in the middle of a renewal, and so lose the new refresh token.
        boolean mayRunAhead = now() >= Math.max(login.tokens().renewAt(), startedAt + RENEWAL_MAX.toSeconds());
        if ((isNeeded || mayRunAhead) && now() >= retryAt) {
            CompletableFuture<Void> running = beginRenewal();
            if (isNeeded) {
                Deadline.in(RENEWAL_MAX).parkUntilDone(running);
            }
        }
        return login.credentials();
    }

    /**
     * Renews the token that the server has refused, whatever its expiry says, and waits for the result. Does nothing if
     * the token was already replaced, or if the last renewal was only seconds ago.
     *
     * @param header the value of the refused Authorization header
     */
    void renewAfterRefusal(String header) {
        if (header.equals(login.credentials().header()) && now() >= retryAt) {
            refusedHeader = header;
            Deadline.in(RENEWAL_MAX).parkUntilDone(beginRenewal());
        }
    }

    /** Returns this login in the form that the Java client takes. */
    RenewableToken forLibrary() {
        return new RenewableToken() {
            @Override
            public String get() {
                return RenewedLogin.this.get().secret();
            }

            @Override
            public void renewAfterRefusal(String header) {
                RenewedLogin.this.renewAfterRefusal(header);
            }
        };
    }

    private synchronized CompletableFuture<Void> beginRenewal() {
        if (renewal.isDone()) {
            renewal = CompletableFuture.runAsync(this::renew, Thread::startVirtualThread);
        }
        return renewal;
    }

    /** Waits for a renewal that is under way, because its refresh token may be the only one that still works. */
    synchronized void finish() {
        Deadline.in(FINISH_MAX).parkUntilDone(renewal);
    }

    private void renew() {
        try {
            Login _ = file.change(this::renewIn);
            hasWarned = false;
        } catch (IOException | RuntimeException e) {
            if (!hasWarned) {
                Output.warn("the login could not be renewed. " + Output.reason(e));
            }
            hasWarned = true;
        }
        retryAt = now() + RETRY_SECONDS;
    }

    /** Another command may have renewed, replaced or ended the login meanwhile. */
    private Login renewIn(List<Login> logins) throws IOException {
        Login saved = logins.stream()
                .filter(one -> one.servers().containsAll(login.servers()))
                .findFirst()
                .orElseThrow(() -> new IOException("You have logged out."));
        String refreshToken = saved.tokens().refreshToken();
        login = saved;
        boolean isDue = now() >= saved.tokens().renewAt()
                || saved.credentials().header().equals(refusedHeader);
        if (isDue && refreshToken != null && !refreshToken.equals(refusedToken)) {
            try {
                login = saved.with(new DeviceFlow(saved.client(), environment).renew(saved.tokens(), refreshToken));
            } catch (Impossible e) {
                refusedToken = Output.reason(e).contains("invalid_grant") ? refreshToken : null;
                throw e;
            }
            logins.set(logins.indexOf(saved), login);
        }
        return login;
    }

    private static long now() {
        return Instant.now().getEpochSecond();
    }
}

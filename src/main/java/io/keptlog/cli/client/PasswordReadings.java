// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.client;

import io.keptlog.client.internal.Answer;
import io.keptlog.client.internal.Authenticator;
import io.keptlog.client.internal.Request;
import java.io.IOException;
import java.net.HttpURLConnection;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Repeats a request with the other readings of the password, until one of them has been accepted. If the server refuses the token of a login, repeats the request once with a renewed token. Thread-safe. */
final class PasswordReadings implements Authenticator {
    /** A wrong password, and one after too many failed logins. The server has done nothing for such a request. */
    private static final Set<Integer> NOT_LOGGED_IN = Set.of(401, 429);

    private static final Duration BUSY_PAUSE = Duration.ofSeconds(1);

    private final ServerWarnings warnings;
    private final Supplier<Credentials> source;
    private volatile @Nullable Accepted accepted;

    private record Accepted(Credentials given, Credentials reading) {}

    PasswordReadings(Supplier<Credentials> source, ServerWarnings warnings) {
        this.source = source;
        this.warnings = warnings;
    }

    @Override
    public Answer send(Request request, Server server) throws IOException, InterruptedException {
        Credentials tried = current();
        Answer first = exchange(server, request, tried.header());
        if (!NOT_LOGGED_IN.contains(first.status())) {
            keepIfAccepted(tried, tried.header(), first);
            return first;
        }
        if (first.status() == HttpURLConnection.HTTP_UNAUTHORIZED && source instanceof RenewedLogin login) {
            login.renewAfterRefusal(tried.header());
            String renewed = login.get().header();
            return renewed.equals(tried.header()) ? first : exchange(server, request, renewed);
        }
        for (String other : tried.otherHeaders()) {
            Answer answer = exchange(server, request, other);
            if (!NOT_LOGGED_IN.contains(answer.status())) {
                keepIfAccepted(tried, other, answer);
                return answer;
            }
        }
        return first;
    }

    /** After a restore, all clients log in at once. A server that had no time to check the password has done nothing, so any request can be repeated. */
    private static Answer exchange(Server server, Request request, String header)
            throws IOException, InterruptedException {
        long deadline = System.nanoTime() + request.timeout().toNanos();
        while (true) {
            Answer answer = server.exchange(request, header.isEmpty() ? null : header);
            if (!isBusyWithLogins(answer) || System.nanoTime() - deadline >= 0) {
                return answer;
            }
            Thread.sleep(BUSY_PAUSE);
        }
    }

    /** The 503 of a proxy is not JSON. */
    private static boolean isBusyWithLogins(Answer answer) throws IOException {
        return answer.status() == 503
                && answer.header("Content-Type").stream().anyMatch(type -> type.startsWith("application/json"))
                && answer.json().path("field").asString("").equals("password");
    }

    /** After a request has succeeded, these have the reading that the server accepts. */
    Credentials current() {
        Credentials given = source.get();
        Accepted known = accepted;
        return known != null && known.given().equals(given) ? known.reading() : given;
    }

    private void keepIfAccepted(Credentials tried, String header, Answer answer) {
        if (tried.otherHeaders().isEmpty() || !answer.isSuccess()) {
            return;
        }
        accepted = new Accepted(tried, new Credentials(header, tried.origin(), List.of(), tried.isFixed()));
        if (!header.equals(tried.header())) {
            warnings.once("the stored password includes invisible characters, such as a byte order mark or a line end."
                    + " Set it again to remove them. " + tried.origin());
        }
    }

    @Override
    public String origin() {
        return source.get().origin();
    }

    @Override
    public boolean isFixed() {
        return source.get().isFixed();
    }
}

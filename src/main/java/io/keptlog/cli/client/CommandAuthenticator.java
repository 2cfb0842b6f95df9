// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.client;

import io.keptlog.client.internal.Answer;
import io.keptlog.client.internal.Authenticator;
import io.keptlog.client.internal.Request;
import java.io.IOException;
import java.net.HttpURLConnection;
import java.time.Duration;
import java.util.function.Supplier;

/** Adds the command's credentials to a request. If the server refuses the token of a login, repeats the request once with a renewed token. Thread-safe. */
final class CommandAuthenticator implements Authenticator {
    private static final Duration BUSY_PAUSE = Duration.ofSeconds(1);

    private final Supplier<Credentials> source;

    CommandAuthenticator(Supplier<Credentials> source) {
        this.source = source;
    }

    @Override
    public Answer send(Request request, Server server) throws IOException, InterruptedException {
        Credentials tried = source.get();
        Answer first = exchange(server, request, tried.header());
        if (first.status() == HttpURLConnection.HTTP_UNAUTHORIZED && source instanceof RenewedLogin login) {
            login.renewAfterRefusal(tried.header());
            String renewed = login.get().header();
            return renewed.equals(tried.header()) ? first : exchange(server, request, renewed);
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

    @Override
    public String origin() {
        return source.get().origin();
    }

    @Override
    public boolean isFixed() {
        return source.get().isFixed();
    }
}

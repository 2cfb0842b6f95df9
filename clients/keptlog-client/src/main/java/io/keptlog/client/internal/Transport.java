// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client.internal;

import java.io.IOException;
import java.net.URI;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import javax.net.ssl.SSLContext;
import org.jspecify.annotations.Nullable;

/**
 * Sends requests to a server, or to one of the brokers of a cluster. Thread-safe. An error response becomes a {@link ServerRefused}, and the
 * lack of a response a {@link NoReply}.
 */
public final class Transport implements AutoCloseable {
    /** Less than the time after which the server and common load balancers close an idle connection. */
    private static final Duration IDLE_TIME = Duration.ofSeconds(15);

    private static final Set<Integer> UNAVAILABLE = Set.of(502, 503, 504);

    private final List<String> bases;
    private final List<Endpoint> endpoints;
    private final ConnectionPool connections;
    private final Authenticator authenticator;
    private final Consumer<List<String>> warnings;
    private final Advice advice;
    private final AtomicInteger current = new AtomicInteger();

    private volatile boolean hasAnswered;

    /** Sentences for error messages that name the setting to change. */
    public record Advice(String neverReached, String untrusted, String needsHttps) {}

    /**
     * @param tls null for that of the Java runtime
     * @param warnings gets the Keptlog-Warning headers of each response
     */
    public Transport(
            List<URI> servers,
            @Nullable SSLContext tls,
            Authenticator authenticator,
            Consumer<List<String>> warnings,
            Advice advice) {
        this.bases = servers.stream()
                .map(server -> server.toString().replaceAll("/+$", ""))
                .toList();
        this.endpoints = bases.stream().map(Endpoint::of).toList();
        this.connections = new ConnectionPool(tls, IDLE_TIME);
        this.authenticator = authenticator;
        this.warnings = warnings;
        this.advice = advice;
    }

    /**
     * Tries the servers in turn until one answers, but sends a write to the next one only if it has certainly not been sent. A server that
     * fails or is unavailable also loses its turn, so that the caller's own retry goes to another.
     */
    public Answer send(Request request) throws IOException, InterruptedException {
        List<String> failures = new ArrayList<>();
        for (int index = current.get(); ; index = (index + 1) % bases.size()) {
            String base = bases.get(index);
            Endpoint server = endpoints.get(index);
            Answer answer;
            try {
                answer = authenticator.send(
                        request, (one, authorization) -> connections.exchange(server, one, authorization));
            } catch (IOException e) {
                passOver(index);
                failures.add(NoReply.describe(base, e, advice.untrusted()));
                if (failures.size() == bases.size() || !(request.isSafe() || NoReply.wasNotSent(e))) {
                    boolean wrongAddress = NoReply.isRefused(e) && !hasAnswered;
                    throw new NoReply(
                            String.join(" ", failures) + (wrongAddress ? " " + advice.neverReached() : ""), e);
                }
                continue;
            }
            hasAnswered = true;
            warnings.accept(answer.header("Keptlog-Warning"));
            if (!answer.isSuccess()) {
                throw refusal(answer, index);
            }
            return answer;
        }
    }

    /** The index of the server that gets the next request. */
    public int currentServer() {
        return current.get();
    }

    /** The exception for an error response, or for an error inside a response. If it says that the server is unavailable, the next one takes over. */
    public ServerRefused refusal(Answer error, int server) {
        if (UNAVAILABLE.contains(error.status())) {
            passOver(server);
        }
        return new ServerRefused(error, authenticator.origin(), advice.needsHttps());
    }

    private void passOver(int index) {
        current.compareAndSet(index, (index + 1) % bases.size());
    }

    /** The server that gets the next request. */
    @Override
    public String toString() {
        return bases.get(current.get());
    }

    /** Also ends the requests that are under way. */
    @Override
    public void close() {
        connections.close();
    }
}

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client.internal;

import java.io.IOException;
import java.net.URI;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import java.util.function.Supplier;
import javax.net.ssl.SSLContext;
import org.jspecify.annotations.Nullable;

/**
 * Sends requests to a server, or to one of the brokers of a cluster. Thread-safe. An error response becomes a {@link ServerRefused}, and the
 * lack of a response a {@link NoReply}.
 */
public final class Transport implements AutoCloseable {
    public static final int ANY_SERVER = -1;

    /** By then, a cluster has moved the partitions of a silent broker, and the usual server can reach them. */
    private static final Duration OWNER_TIMEOUT = Duration.ofSeconds(8);
    /** An owner or an address that has failed is avoided for this time, if there is another. */
    static final Duration AVOIDED = Duration.ofSeconds(30);

    /** Less than the time after which the server and common load balancers close an idle connection. */
    private static final Duration IDLE_TIME = Duration.ofSeconds(15);

    static final Set<Integer> UNAVAILABLE = Set.of(502, 503, 504);

    private final List<String> bases;
    private final List<Endpoint> endpoints;
    private final ConnectionPool connections;
    private final Authenticator authenticator;
    private final Consumer<List<String>> warnings;
    private final Advice advice;
    private final AtomicInteger current = new AtomicInteger();

    private final Map<Integer, Long> failedNanos = new ConcurrentHashMap<>();
    private volatile boolean hasAnswered;

    /** Sentences for error messages that name the setting to change. */
    public record Advice(String neverReached, String untrusted, String needsHttps) {}

    /**
     * @param tls null for that of the Java runtime
     * @param warnings gets the Keptlog-Warning headers of each response
     */
    public Transport(
            List<URI> servers,
            @Nullable Supplier<SSLContext> tls,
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
        IOException cause = null;
        for (int index = current.get(); ; index = (index + 1) % bases.size()) {
            String base = bases.get(index);

            Answer answer;
            try {
                answer = exchange(index, request);
            } catch (IOException e) {
                passOver(index);
                failures.add(NoReply.describe(base, e, advice.untrusted()));
                // One server's bad certificate must not end the retries for another that may come back.
                cause = cause == null || !NoReply.isTlsMismatch(e) ? e : cause;
                if (failures.size() == bases.size() || !(request.isSafe() || NoReply.wasNotSent(e))) {
                    boolean wrongAddress = NoReply.isRefused(cause) && !hasAnswered;
                    throw new NoReply(
                            String.join(" ", failures) + (wrongAddress ? " " + advice.neverReached() : ""), cause);
                }
                continue;
            }
            return accept(answer, index);
        }
    }

    /**
     * Sends the request to the owner of its partitions, or as usual if that is unknown or cannot be reached.
     *
     * @param wait for how long the request asks the server to wait for messages
     */
    public Answer sendToOwner(Request request, int owner, Duration wait) throws IOException, InterruptedException {
        int index = serverFor(owner);
        if (index == current.get()) {
            return send(request);
        }
        Answer answer;
        try {
            answer = exchange(index, request.withTimeoutAtMost(OWNER_TIMEOUT.plus(wait)));
        } catch (IOException e) {
            passOver(index);
            if (request.isSafe() || NoReply.wasNotSent(e)) {
                return send(request);
            }
            throw new NoReply(NoReply.describe(bases.get(index), e, advice.untrusted()), e);
        }
        return accept(answer, index);
    }

    /** The index of the server that gets the next request for this owner. */
    public int serverFor(int owner) {
        Long failed = failedNanos.get(owner);
        return owner == ANY_SERVER || (failed != null && System.nanoTime() - failed < AVOIDED.toNanos())
                ? current.get()
                : owner;
    }

    /** Asks only this server. A failure does not change where other requests go. */
    public Answer ask(int index, Request request) throws IOException, InterruptedException {
        Answer answer = exchange(index, request);
        if (!answer.isSuccess()) {
            throw new ServerRefused(answer, authenticator, advice.needsHttps());
        }
        return answer;
    }

    public int servers() {
        return bases.size();
    }

    private Answer exchange(int index, Request request) throws IOException, InterruptedException {
        return authenticator.send(
                request.refusingAmbiguousNumbers(),
                (one, authorization) -> connections.exchange(endpoints.get(index), one, authorization));
    }

    private Answer accept(Answer answer, int index) throws ServerRefused {
        hasAnswered = true;
        warnings.accept(answer.header("Keptlog-Warning"));
        if (!answer.isSuccess()) {
            throw refusal(answer, index);
        }
        return answer;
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
        return new ServerRefused(error, authenticator, advice.needsHttps());
    }

    private void passOver(int index) {
        failedNanos.put(index, System.nanoTime());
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

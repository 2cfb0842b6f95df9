// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client.internal;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.net.HttpURLConnection;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpConnectTimeoutException;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.net.http.HttpTimeoutException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import javax.net.ssl.HttpsURLConnection;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLParameters;
import org.jspecify.annotations.Nullable;

/**
 * Sends requests to a server, or to one of the brokers of a cluster. Thread-safe. An error response becomes a {@link ServerRefused}, and the
 * lack of a response a {@link NoReply}.
 */
public final class Transport implements AutoCloseable {
    private static final Duration CONNECT_TIMEOUT = Duration.ofSeconds(10);
    private static final Set<Integer> UNAVAILABLE = Set.of(502, 503, 504);
    private static final int JAVA_WITH_SHUTDOWN = 21;

    private final List<String> bases;
    private final @Nullable SSLContext tls;
    private final Authenticator authenticator;
    private final Consumer<List<String>> warnings;
    private final Advice advice;
    /** The index of the server that gets the next request. */
    private final AtomicInteger current = new AtomicInteger();

    private volatile @Nullable HttpClient http;
    private volatile boolean hasAnswered;

    /** Sentences for error messages that name the setting to change. */
    public record Advice(String neverReached, String untrusted, String needsHttps) {}

    private interface Exchange {
        Answer with(URI target, Request request, @Nullable String authorization)
                throws IOException, InterruptedException;
    }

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
        this.tls = tls;
        this.authenticator = authenticator;
        this.warnings = warnings;
        this.advice = advice;
    }

    public Answer send(Request request) throws IOException, InterruptedException {
        return atAnyServer(request, this::exchange);
    }

    /** A GET for a program that sends little else: it loads far fewer classes than {@link #send}, but an interrupt does not end it. */
    public Answer get(String path, Duration timeout) throws IOException, InterruptedException {
        return atAnyServer(Request.of("GET", path, timeout), this::exchangeGet);
    }

    /**
     * Tries the servers in turn until one answers, but sends a write to the next one only if it has certainly not been sent. A server that
     * fails or is unavailable also loses its turn, so that the caller's own retry goes to another.
     */
    private Answer atAnyServer(Request request, Exchange exchange) throws IOException, InterruptedException {
        List<String> failures = new ArrayList<>();
        for (int index = current.get(); ; index = (index + 1) % bases.size()) {
            String base = bases.get(index);
            Answer answer;
            try {
                answer = authenticator.send(
                        request,
                        (one, authorization) -> exchange.with(URI.create(base + one.path()), one, authorization));
            } catch (IOException e) {
                passOver(index);
                failures.add(NoReply.describe(base, e, advice.untrusted()));
                if (failures.size() == bases.size() || !(request.method().equals("GET") || NoReply.wasNotSent(e))) {
                    boolean wrongAddress = NoReply.isRefused(e) && !hasAnswered;
                    throw new NoReply(
                            String.join(" ", failures) + (wrongAddress ? " " + advice.neverReached() : ""), e);
                }
                continue;
            }
            hasAnswered = true;
            warnings.accept(answer.header("Keptlog-Warning"));
            if (UNAVAILABLE.contains(answer.status())) {
                passOver(index);
            }
            if (!answer.isSuccess()) {
                throw new ServerRefused(answer, authenticator.origin(), advice.needsHttps());
            }
            return answer;
        }
    }

    private void passOver(int index) {
        current.compareAndSet(index, (index + 1) % bases.size());
    }

    private Answer exchange(URI target, Request request, @Nullable String authorization)
            throws IOException, InterruptedException {
        var body = new ByteArrayOutputStream((int) request.body().length());
        request.body().writeTo(body);
        HttpRequest.Builder builder = HttpRequest.newBuilder(target)
                .timeout(request.timeout())
                .method(request.method(), HttpRequest.BodyPublishers.ofByteArray(body.toByteArray()));
        if (authorization != null) {
            builder.header("Authorization", authorization);
        }
        request.headers().forEach(builder::header);
        long deadlineNanos = System.nanoTime() + request.timeout().toNanos();
        try {
            HttpResponse<byte[]> response = http().send(builder.build(), head -> new TimedBody(deadlineNanos));
            return new Answer(response.statusCode(), response.headers().map(), response.body());
        } catch (HttpConnectTimeoutException e) {
            throw e;
        } catch (IOException e) {
            if (e instanceof HttpTimeoutException || e.getCause() instanceof TimeoutException) {
                long millis = request.timeout().toMillis();
                throw new HttpTimeoutException(
                        "it took longer than " + (millis % 1_000 == 0 ? millis / 1_000 + " s" : millis + " ms"));
            }
            throw e;
        }
    }

    private Answer exchangeGet(URI target, Request request, @Nullable String authorization) throws IOException {
        var connection = (HttpURLConnection) target.toURL().openConnection();
        if (tls != null && connection instanceof HttpsURLConnection encrypted) {
            encrypted.setSSLSocketFactory(tls.getSocketFactory());
        }
        connection.setInstanceFollowRedirects(false);
        connection.setConnectTimeout((int) CONNECT_TIMEOUT.toMillis());
        connection.setReadTimeout((int) request.timeout().toMillis());
        connection.setRequestProperty("Authorization", authorization);
        int status = connection.getResponseCode();
        Map<String, List<String>> headers = new TreeMap<>(String.CASE_INSENSITIVE_ORDER);
        // The status line has no name.
        connection.getHeaderFields().forEach((name, values) -> headers.put(String.valueOf(name), values));
        try (InputStream body = status < HttpURLConnection.HTTP_BAD_REQUEST
                ? connection.getInputStream()
                : connection.getErrorStream()) {
            return new Answer(status, headers, body == null ? new byte[0] : body.readAllBytes());
        }
    }

    /** Created on first use, because that takes longer than a command that only needs {@link #get}. */
    private HttpClient http() {
        HttpClient created = http;
        return created != null ? created : createHttp();
    }

    private synchronized HttpClient createHttp() {
        if (http == null) {
            HttpClient.Builder builder =
                    HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).connectTimeout(CONNECT_TIMEOUT);
            if (tls != null) {
                builder.sslContext(tls);
            } else if (bases.stream().allMatch(base -> base.startsWith("http:"))) {
                builder.sslContext(LazyTls.context()).sslParameters(new SSLParameters());
                // The API takes any Executor. Without encryption, a response is less work than handing it to another
                // thread.
                builder.executor(Runnable::run);
            }
            http = builder.build();
        }
        return http;
    }

    /** The server that gets the next request. */
    @Override
    public String toString() {
        return bases.get(current.get());
    }

    /** Before Java 21, the garbage collector closes the connections. */
    @Override
    public void close() {
        HttpClient created = http;
        if (created != null && Runtime.version().feature() >= JAVA_WITH_SHUTDOWN) {
            try {
                HttpClient.class.getMethod("shutdownNow").invoke(created);
                HttpClient.class.getMethod("awaitTermination", Duration.class).invoke(created, CONNECT_TIMEOUT);
            } catch (ReflectiveOperationException e) {
                if (!(e.getCause() instanceof InterruptedException)) {
                    throw new IllegalStateException("The HTTP client could not be closed.", e);
                }
                Thread.currentThread().interrupt();
            }
        }
    }
}

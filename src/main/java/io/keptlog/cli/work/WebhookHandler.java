// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.work;

import io.keptlog.cli.client.ServerClient;
import io.keptlog.cli.terminal.Misuse;
import io.keptlog.cli.terminal.Output;
import io.keptlog.client.Event;
import io.keptlog.client.EventHandler;
import io.keptlog.client.RejectException;
import io.keptlog.client.RetryException;
import io.keptlog.client.ReturnException;
import io.keptlog.client.internal.HostNames;
import io.keptlog.client.internal.NoReply;
import java.io.IOException;
import java.net.ConnectException;
import java.net.HttpURLConnection;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpConnectTimeoutException;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.format.DateTimeFormatter;
import java.time.format.DateTimeParseException;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Supplier;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLHandshakeException;
import org.jspecify.annotations.Nullable;

/** Posts each event to one URL, and turns the status into the event's outcome. Never prints the URL, which may hold a secret. Thread-safe. */
final class WebhookHandler implements EventHandler, AutoCloseable {
    private static final int UNPROCESSABLE = 422;
    /** The endpoint says that it takes no message now. */
    private static final Set<Integer> UNAVAILABLE = Set.of(429, 503);
    /** A proxy has no answer from the endpoint, which is away or has choked on this message. */
    private static final Set<Integer> FROM_GATEWAY = Set.of(502, 504);

    private static final Duration CONNECT_TIMEOUT = Duration.ofSeconds(10);
    private static final Duration PAUSE = Duration.ofSeconds(1);
    private static final Duration PAUSE_MAX = Duration.ofMinutes(1);
    /** So that other messages go first when the endpoint is back. */
    private static final Duration AFTER_A_CRASH = Duration.ofSeconds(10);

    private static final Duration RETRY_AFTER_MAX = Duration.ofDays(1);

    private final URI url;
    private final String endpoint;
    private final WebhookSigner signer;
    private final Duration timeout;
    private final WorkState state;
    private final Suspects suspects = new Suspects();
    private final @Nullable Supplier<SSLContext> trust;
    private HttpClient http;
    /** No thread posts before this time. */
    private final AtomicLong notBeforeNanos = new AtomicLong(System.nanoTime());

    WebhookHandler(String url, WebhookSigner signer, @Nullable Path caFile, Duration timeout, WorkState state)
            throws IOException {
        this.url = parse(url);
        this.endpoint = "The endpoint at " + this.url.getAuthority();
        this.signer = signer;
        this.timeout = timeout;
        this.state = state;
        this.trust = caFile == null ? null : ServerClient.reloadedTrust(caFile);
        this.http = newClient();
    }

    private HttpClient newClient() {
        HttpClient.Builder builder = HttpClient.newBuilder()
                .version(HttpClient.Version.HTTP_1_1)
                // A connection that never comes about must not look like a slow reply, which would count.
                .connectTimeout(shorter(CONNECT_TIMEOUT, timeout.dividedBy(2).plusNanos(1)));
        return (trust == null ? builder : builder.sslContext(trust.get())).build();
    }

    /** A client keeps its certificates, so a changed CA file needs a new one. */
    private synchronized HttpClient currentClient() {
        if (trust != null && !trust.get().equals(http.sslContext())) {
            http.shutdown();
            http = newClient();
        }
        return http;
    }

    private static URI parse(String text) throws Misuse {
        URI url;
        try {
            url = HttpRequest.newBuilder(URI.create(text.strip())).build().uri();
        } catch (IllegalArgumentException e) {
            throw new Misuse(
                    "--post-to must be a URL such as https://example.org/hook." + HostNames.advice(text.strip()));
        }
        if (url.getRawUserInfo() != null) {
            throw new Misuse("--post-to must not contain a username or password. The signature proves who sends.");
        }
        if (url.getPort() > Character.MAX_VALUE) {
            throw new Misuse("The port of --post-to must be at most 65535.");
        }
        return url;
    }

    @Override
    public void handle(Event event) throws InterruptedException, DeliveryFailed {
        if (state.awaitStop(Duration.ofNanos(notBeforeNanos.get() - System.nanoTime()))) {
            throw WorkState.stopped();
        }
        HttpResponse<Void> response = post(event);
        int status = response.statusCode();
        String reason = "HTTP status " + status;
        Optional<Duration> asked = response.headers()
                .firstValue("Retry-After")
                .flatMap(WebhookHandler::retryAfter)
                .map(time -> shorter(time, RETRY_AFTER_MAX));
        if (UNAVAILABLE.contains(status) || FROM_GATEWAY.contains(status)) {
            // A message that is refused while others get through must not pause them.
            boolean toBlame = suspects.failed(event);
            if (!toBlame) {
                markAway(" answers with " + reason + ".", asked.orElse(PAUSE));
            }
            if (!toBlame || UNAVAILABLE.contains(status)) {
                throw new ReturnException(reason, asked.orElse(Duration.ZERO));
            }
        } else {
            suspects.gotThrough(event);
            state.back(endpoint);
        }
        if (status / 100 == 2) {
            return;
        }
        if (status == HttpURLConnection.HTTP_GONE) {
            throw state.giveUp(
                    endpoint + " answered " + WorkState.name(event) + " with 410 Gone, so it wants no more messages.");
        }
        if (status == UNPROCESSABLE) {
            throw new RejectException(reason);
        }
        if (asked.isPresent()) {
            throw RetryException.notBefore(reason, asked.get());
        }
        throw new DeliveryFailed(reason);
    }

    private HttpResponse<Void> post(Event event) throws InterruptedException, DeliveryFailed {
        HttpRequest.Builder builder = HttpRequest.newBuilder(url).POST(BodyPublishers.ofByteArray(event.payload()));
        WebhookHeaders.of(event, signer).forEach(builder::header);
        HttpRequest request = builder.build();
        long endNanos = System.nanoTime() + timeout.toNanos();
        boolean mayHaveArrived = false;
        try {
            try {
                return exchange(currentClient(), request, endNanos);
            } catch (IOException e) {
                if (isNotConnected(e) || e.getCause() instanceof TimeoutException) {
                    throw e;
                }
                mayHaveArrived = true;
                return onNewConnection(request, endNanos);
            }
        } catch (IOException e) {
            if (NoReply.isTlsMismatch(e)) {
                throw state.giveUp(endpoint + " has no certificate that is trusted (see --post-ca-file): "
                        + Output.reason(e) + ".");
            }
            String reason = "no reply: " + Output.reason(e);
            // The message may have crashed the endpoint, but a port forwarder also closes connections while it is down.
            if (e.getCause() instanceof TimeoutException || (mayHaveArrived && suspects.failed(event))) {
                throw new DeliveryFailed(reason);
            }
            markAway(" can't be reached" + (e.getMessage() == null ? "." : ": " + e.getMessage() + "."), PAUSE);
            throw mayHaveArrived ? new ReturnException(reason, AFTER_A_CRASH) : new ReturnException(reason);
        }
    }

    private static boolean isNotConnected(IOException e) {
        return e instanceof ConnectException
                || e instanceof HttpConnectTimeoutException
                || e instanceof SSLHandshakeException
                || NoReply.isTlsMismatch(e);
    }

    /**
     * Many endpoints close a connection after their reply or when it is idle, without saying so, and the next request on it fails. A client does not
     * tell whether it has reused a connection, and only a new client is sure not to.
     */
    private HttpResponse<Void> onNewConnection(HttpRequest request, long endNanos)
            throws IOException, InterruptedException {
        HttpClient fresh = newClient();
        try {
            return exchange(fresh, request, endNanos);
        } finally {
            fresh.shutdownNow();
        }
    }

    private void markAway(String how, Duration pause) {
        state.away(endpoint, endpoint + how);
        pause(shorter(pause, PAUSE_MAX));
    }

    /** Waits for the body too. A request's own timeout ends when the headers arrive. */
    private HttpResponse<Void> exchange(HttpClient client, HttpRequest request, long endNanos)
            throws IOException, InterruptedException {
        Future<HttpResponse<Void>> response = client.sendAsync(request, BodyHandlers.discarding());
        try {
            return response.get(endNanos - System.nanoTime(), TimeUnit.NANOSECONDS);
        } catch (TimeoutException e) {
            throw new IOException("it took longer than " + Output.duration(timeout.toMillis()), e);
        } catch (ExecutionException e) {
            throw e.getCause() instanceof IOException failure ? failure : new IOException(e);
        } finally {
            response.cancel(true);
        }
    }

    private void pause(Duration length) {
        notBeforeNanos.accumulateAndGet(
                System.nanoTime() + length.toNanos(), (one, other) -> one - other > 0 ? one : other);
    }

    /** Seconds or a date. Empty for anything else, and for a time that has passed: the group's back-off applies then. */
    private static Optional<Duration> retryAfter(String value) {
        try {
            Duration time = value.matches("[0-9]{1,18}")
                    ? Duration.ofSeconds(Long.parseLong(value))
                    : Duration.between(Instant.now(), DateTimeFormatter.RFC_1123_DATE_TIME.parse(value, Instant::from));
            return Optional.of(time).filter(Duration::isPositive);
        } catch (DateTimeParseException e) {
            return Optional.empty();
        }
    }

    private static Duration shorter(Duration one, Duration other) {
        return one.compareTo(other) <= 0 ? one : other;
    }

    @Override
    public synchronized void close() {
        http.shutdownNow();
    }
}

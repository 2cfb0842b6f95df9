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
import javax.net.ssl.SSLHandshakeException;
import org.jspecify.annotations.Nullable;

/** Posts each event to one URL, and turns the status into the event's outcome. Never prints the URL, which may hold a secret. Thread-safe. */
final class WebhookHandler implements EventHandler, AutoCloseable {
    private static final int UNPROCESSABLE = 422;
    private static final Set<Integer> OVERLOADED = Set.of(429, 502, 503, 504);
    private static final Duration CONNECT_TIMEOUT = Duration.ofSeconds(10);
    private static final Duration PAUSE = Duration.ofSeconds(1);
    private static final Duration PAUSE_MAX = Duration.ofMinutes(1);
    private static final Duration RETRY_AFTER_MAX = Duration.ofDays(1);

    private final URI url;
    private final String endpoint;
    private final WebhookSigner signer;
    private final Duration timeout;
    private final WorkState state;
    private final HttpClient http;
    /** No thread posts before this time. */
    private final AtomicLong notBeforeNanos = new AtomicLong(System.nanoTime());

    WebhookHandler(String url, WebhookSigner signer, @Nullable Path caFile, Duration timeout, WorkState state)
            throws IOException {
        this.url = parse(url);
        this.endpoint = "The endpoint at " + this.url.getAuthority();
        this.signer = signer;
        this.timeout = timeout;
        this.state = state;
        HttpClient.Builder builder = HttpClient.newBuilder()
                .version(HttpClient.Version.HTTP_1_1)
                // A connection that never comes about must not look like a slow reply, which would count.
                .connectTimeout(shorter(CONNECT_TIMEOUT, timeout.dividedBy(2).plusNanos(1)));
        this.http = (caFile == null ? builder : builder.sslContext(ServerClient.trusting(caFile))).build();
    }

    private static URI parse(String text) throws Misuse {
        URI url;
        try {
            url = HttpRequest.newBuilder(URI.create(text.strip())).build().uri();
        } catch (IllegalArgumentException e) {
            throw new Misuse("--post-to must be a URL such as https://example.org/hook.");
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
        if (status / 100 == 2) {
            return;
        }
        if (status == HttpURLConnection.HTTP_GONE) {
            throw state.giveUp(endpoint + " answered 410 Gone, so it wants no more messages.");
        }
        String reason = "HTTP status " + status;
        if (status == UNPROCESSABLE) {
            throw new RejectException(reason);
        }
        Optional<Duration> asked = response.headers().firstValue("Retry-After").flatMap(WebhookHandler::retryAfter);
        if (OVERLOADED.contains(status)) {
            pause(shorter(asked.orElse(PAUSE), PAUSE_MAX));
        }
        if (asked.isPresent()) {
            throw new RetryException(reason, shorter(asked.get(), RETRY_AFTER_MAX));
        }
        throw new DeliveryFailed(reason);
    }

    private HttpResponse<Void> post(Event event) throws InterruptedException, DeliveryFailed {
        HttpRequest.Builder request = HttpRequest.newBuilder(url).POST(BodyPublishers.ofByteArray(event.payload()));
        WebhookHeaders.of(event, signer).forEach(request::header);
        try {
            HttpResponse<Void> response = exchange(request.build());
            state.back(endpoint);
            return response;
        } catch (IOException e) {
            if (NoReply.isTlsMismatch(e)) {
                throw state.giveUp(endpoint + " has no certificate that is trusted (see --post-ca-file): "
                        + Output.reason(e) + ".");
            }
            if (e instanceof ConnectException
                    || e instanceof HttpConnectTimeoutException
                    || e instanceof SSLHandshakeException) {
                // The endpoint has not seen the message, so the message cannot be the cause.
                state.away(
                        endpoint,
                        endpoint + " can't be reached" + (e.getMessage() == null ? "." : ": " + e.getMessage() + "."));
                pause(PAUSE);
                throw new ReturnException("The endpoint is away.");
            }
            throw new DeliveryFailed("no reply: " + Output.reason(e));
        }
    }

    /** Waits for the body too. A request's own timeout ends when the headers arrive. */
    private HttpResponse<Void> exchange(HttpRequest request) throws IOException, InterruptedException {
        Future<HttpResponse<Void>> response = http.sendAsync(request, BodyHandlers.discarding());
        try {
            return response.get(timeout.toNanos(), TimeUnit.NANOSECONDS);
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
    public void close() {
        http.shutdownNow();
    }
}

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.client;

import io.keptlog.cli.terminal.Output;
import io.keptlog.domain.SavedText;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.net.ConnectException;
import java.net.HttpURLConnection;
import java.net.InetAddress;
import java.net.NoRouteToHostException;
import java.net.URI;
import java.net.URLEncoder;
import java.net.UnknownHostException;
import java.net.http.HttpClient;
import java.net.http.HttpConnectTimeoutException;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublisher;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.net.http.HttpTimeoutException;
import java.nio.channels.UnresolvedAddressException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.CertPathBuilderException;
import java.security.cert.Certificate;
import java.security.cert.CertificateException;
import java.security.cert.CertificateFactory;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Collectors;
import javax.net.ssl.HttpsURLConnection;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLException;
import javax.net.ssl.SSLParameters;
import javax.net.ssl.TrustManagerFactory;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;

/**
 * Sends requests to a server, or to one of the brokers of a cluster, with the credentials of one user. Thread-safe. An error response becomes a {@link ServerRefused}. Any other
 * IOException means that there was no response; a write may have been stored then.
 */
public final class ServerClient implements AutoCloseable {
    /** Longer than the longest long poll and the longest write. */
    private static final Duration TIMEOUT = Duration.ofSeconds(90);

    private static final String RETRY_AFTER = "Retry-After";
    private static final Duration CONNECT_TIMEOUT = Duration.ofSeconds(10);
    private static final String REFUSED_ADVICE =
            " Is the server running? Set its address with --url or KEPTLOG_CLIENT_URL.";
    private static final Set<Integer> UNAVAILABLE = Set.of(502, 503, 504);
    /** A wrong password, and one after too many failed logins. The server has done nothing for such a request. */
    private static final Set<Integer> NOT_LOGGED_IN = Set.of(401, 429);

    private final @Nullable SSLContext trust;
    private final List<String> bases;
    /** The index of the server that gets the next request. */
    private final AtomicInteger current = new AtomicInteger();

    private final ServerWarnings warnings = new ServerWarnings();
    private volatile Credentials credentials;
    private volatile @Nullable HttpClient http;
    private volatile boolean hasAnswered;

    /**
     * @param authorities PEM file with the CA certificates to trust; null = those of the Java runtime
     * @throws IOException the file cannot be read or contains no certificate
     */
    public ServerClient(List<URI> servers, Credentials credentials, @Nullable Path authorities) throws IOException {
        this.trust = authorities == null ? null : trusting(authorities);
        List<String> remote = new ArrayList<>();
        for (URI server : servers) {
            try {
                if ("http".equals(server.getScheme()) && !isThisMachine(server.getHost())) {
                    remote.add(server.getHost());
                }
            } catch (UnknownHostException e) {
                if (servers.size() == 1) {
                    throw e;
                }
                // The name of a broker that is down may be unknown until it is back.
                remote.add(server.getHost());
            }
        }
        if (!remote.isEmpty()) {
            System.err.println("Warning: without https, anyone on the network path to " + String.join(" or ", remote)
                    + " can read the password and the messages.");
        }
        this.bases = servers.stream()
                .map(server -> server.toString().replaceAll("/+$", ""))
                .toList();
        this.credentials = credentials;
    }

    public static boolean isThisMachine(String host) throws IOException {
        return InetAddress.getByName(host).isLoopbackAddress();
    }

    /** Created on first use, because that takes longer than a command that only needs {@link #get}. */
    private HttpClient http() {
        HttpClient created = http;
        return created != null ? created : createHttp();
    }

    private synchronized HttpClient createHttp() {
        if (http == null) {
            HttpClient.Builder builder = HttpClient.newBuilder()
                    .version(HttpClient.Version.HTTP_1_1)
                    .connectTimeout(CONNECT_TIMEOUT)
                    .executor(Executors.newVirtualThreadPerTaskExecutor());
            if (trust != null) {
                builder.sslContext(trust);
            } else if (bases.stream().allMatch(base -> base.startsWith("http:"))) {
                // Without this placeholder, the client loads all ciphers and certificates of the Java runtime.
                builder.sslContext(new SSLContext(null, null, "none") {}).sslParameters(new SSLParameters());
            }
            http = builder.build();
        }
        return http;
    }

    public static SSLContext trusting(Path pem) throws IOException {
        byte[] saved = Files.readAllBytes(pem);
        // A certificate in DER is not text.
        byte[] certificates = SavedText.decode(saved)
                .filter(text -> text.contains("-----BEGIN"))
                .map(text -> text.getBytes(StandardCharsets.UTF_8))
                .orElse(saved);
        try (InputStream in = new ByteArrayInputStream(certificates)) {
            KeyStore store = KeyStore.getInstance(KeyStore.getDefaultType());
            store.load(null, null);
            for (Certificate one : CertificateFactory.getInstance("X.509").generateCertificates(in)) {
                store.setCertificateEntry("ca-" + store.size(), one);
            }
            if (store.size() == 0) {
                throw new IOException(pem + " contains no certificate");
            }
            TrustManagerFactory trust = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
            trust.init(store);
            SSLContext context = SSLContext.getInstance("TLS");
            context.init(null, trust.getTrustManagers(), null);
            return context;
        } catch (GeneralSecurityException e) {
            throw new IOException(pem + " is not a PEM file with certificates: " + e.getMessage(), e);
        }
    }

    /** Joins the parts to a path and percent-encodes each. */
    public static String path(String... parts) {
        return Arrays.stream(parts).map(part -> "/" + encoded(part)).collect(Collectors.joining());
    }

    public static String encoded(String text) {
        return URLEncoder.encode(text, StandardCharsets.UTF_8).replace("+", "%20");
    }

    /** For requests that the server answers at once: an interrupt does not end this call. Long polls use {@link #send}. */
    public JsonNode get(String path) throws IOException {
        return atAnyServer("GET", path, this::get).json();
    }

    private Answer get(URI target, String authorization) throws IOException {
        var connection = (HttpURLConnection) target.toURL().openConnection();
        if (trust != null && connection instanceof HttpsURLConnection encrypted) {
            encrypted.setSSLSocketFactory(trust.getSocketFactory());
        }
        connection.setInstanceFollowRedirects(false);
        connection.setConnectTimeout((int) CONNECT_TIMEOUT.toMillis());
        connection.setReadTimeout((int) TIMEOUT.toMillis());
        connection.setRequestProperty("Authorization", authorization);
        int status = connection.getResponseCode();
        connection.getHeaderFields().forEach((name, values) -> {
            if (ServerWarnings.HEADER.equalsIgnoreCase(name)) {
                warnings.show(values);
            }
        });
        try (InputStream body = status < HttpURLConnection.HTTP_BAD_REQUEST
                ? connection.getInputStream()
                : connection.getErrorStream()) {
            return new Answer(
                    status, connection.getHeaderField(RETRY_AFTER), body == null ? new byte[0] : body.readAllBytes());
        }
    }

    public JsonNode delete(String path) throws IOException, InterruptedException {
        return send("DELETE", path, BodyPublishers.noBody(), Map.of()).json();
    }

    public JsonNode json(String method, String path, Object body) throws IOException, InterruptedException {
        byte[] bytes = Output.JSON.writeValueAsBytes(body);
        return send(method, path, BodyPublishers.ofByteArray(bytes), Map.of("Content-Type", "application/json"))
                .json();
    }

    public Answer send(String method, String path, BodyPublisher body, Map<String, String> headers)
            throws IOException, InterruptedException {
        return atAnyServer(method, path, (target, authorization) -> {
            HttpRequest.Builder request = HttpRequest.newBuilder(target)
                    .header("Authorization", authorization)
                    .method(method, body);
            headers.forEach(request::header);
            HttpResponse<byte[]> response =
                    whole(http().sendAsync(request.build(), BodyHandlers.ofByteArray()), TIMEOUT);
            warnings.show(response.headers().allValues(ServerWarnings.HEADER));
            return new Answer(
                    response.statusCode(),
                    response.headers().firstValue(RETRY_AFTER).orElse(null),
                    response.body());
        });
    }

    /** Waits for a response with its body. A request's own timeout ends when the headers arrive. */
    public static <T> T whole(Future<T> response, Duration timeout) throws IOException, InterruptedException {
        try {
            return response.get(timeout.toNanos(), TimeUnit.NANOSECONDS);
        } catch (TimeoutException e) {
            throw new HttpTimeoutException("it took longer than " + timeout.toSeconds() + " s");
        } catch (ExecutionException e) {
            throw e.getCause() instanceof IOException failure ? failure : new IOException(e.getCause());
        } finally {
            response.cancel(true);
        }
    }

    private interface Exchange<E extends Exception> {
        Answer with(URI target, String authorization) throws IOException, E;
    }

    /** Repeats a request with the other readings of the password, until one of them has been accepted. */
    private <E extends Exception> Answer withAnyReading(URI target, Exchange<E> exchange) throws IOException, E {
        Credentials tried = credentials;
        Answer first = exchange.with(target, tried.header());
        if (!NOT_LOGGED_IN.contains(first.status())) {
            keepIfAccepted(tried, tried.header(), first);
            return first;
        }
        for (String other : tried.otherHeaders()) {
            Answer answer = exchange.with(target, other);
            if (!NOT_LOGGED_IN.contains(answer.status())) {
                keepIfAccepted(tried, other, answer);
                return answer;
            }
        }
        return first;
    }

    private void keepIfAccepted(Credentials tried, String header, Answer answer) {
        if (tried.otherHeaders().isEmpty() || answer.status() / 100 != 2) {
            return;
        }
        credentials = new Credentials(header, tried.origin(), List.of());
        if (!header.equals(tried.header())) {
            warnings.once("the stored password includes invisible characters, such as a byte order mark or a line end."
                    + " Set it again to remove them. " + tried.origin());
        }
    }

    /**
     * Tries the servers in turn until one answers, but sends a write to the next one only if it has certainly not been sent. A server that
     * fails or is unavailable also loses its turn, so that the caller's own retry goes to another.
     */
    private <E extends Exception> Answer atAnyServer(String method, String path, Exchange<E> exchange)
            throws IOException, E {
        List<String> failures = new ArrayList<>();
        for (int index = current.get(); ; index = (index + 1) % bases.size()) {
            Answer answer;
            try {
                answer = withAnyReading(URI.create(bases.get(index) + path), exchange);
            } catch (IOException e) {
                passOver(index);
                failures.add(noResponse(bases.get(index), e));
                if (failures.size() == bases.size() || !(method.equals("GET") || wasNotSent(e))) {
                    throw new IOException(
                            String.join(" ", failures) + (isRefused(e) && !hasAnswered ? REFUSED_ADVICE : ""), e);
                }
                continue;
            }
            hasAnswered = true;
            if (UNAVAILABLE.contains(answer.status())) {
                passOver(index);
            }
            if (answer.status() / 100 != 2) {
                throw new ServerRefused(answer, credentials.origin());
            }
            return answer;
        }
    }

    private void passOver(int index) {
        current.compareAndSet(index, (index + 1) % bases.size());
    }

    private static boolean wasNotSent(IOException e) {
        return e instanceof ConnectException
                || e instanceof HttpConnectTimeoutException
                || e instanceof NoRouteToHostException;
    }

    private static boolean isUnknownHost(IOException e) {
        for (Throwable cause = e; cause != null; cause = cause.getCause()) {
            if (cause instanceof UnknownHostException || cause instanceof UnresolvedAddressException) {
                return true;
            }
        }
        return false;
    }

    private static boolean isRefused(IOException e) {
        return e instanceof ConnectException && !isUnknownHost(e);
    }

    private static String noResponse(String base, IOException e) {
        String notConnected = "Can't connect to " + base + ": ";
        if (isUnknownHost(e)) {
            return notConnected + "unknown host.";
        }
        if (isRefused(e)) {
            return notConnected + "connection refused.";
        }
        for (Throwable cause = e; cause != null; cause = cause.getCause()) {
            if (cause instanceof CertPathBuilderException) {
                return notConnected
                        + "its certificate is not signed by a trusted CA. Set the CA certificate with --ca-file or"
                        + " KEPTLOG_CLIENT_CA_FILE.";
            }
        }
        if (isPlaintext(e)) {
            return notConnected + "the server uses http, not https.";
        }
        String reason = e.getMessage() == null ? e.getClass().getSimpleName() : e.getMessage();
        // How the JDK's two clients say it.
        boolean closed = reason.contains("received no bytes") || reason.contains("Unexpected end of file");
        return "No reply from " + base + ": " + (closed ? "the connection was closed" : reason) + ".";
    }

    private static boolean isPlaintext(Throwable failure) {
        String reason = String.valueOf(failure.getMessage());
        return failure instanceof SSLException
                && (reason.contains("plaintext") || reason.contains("unrecognized SSL message"));
    }

    /** Whether the certificate was rejected or the server has no TLS. A retry does not help then. */
    public static boolean isTlsMismatch(IOException failure) {
        for (Throwable cause = failure; cause != null; cause = cause.getCause()) {
            if (cause instanceof CertificateException || isPlaintext(cause)) {
                return true;
            }
        }
        return false;
    }

    @Override
    public String toString() {
        return bases.get(current.get());
    }

    @Override
    public void close() {
        HttpClient created = http;
        if (created != null) {
            created.shutdownNow();
            created.close();
        }
    }
}

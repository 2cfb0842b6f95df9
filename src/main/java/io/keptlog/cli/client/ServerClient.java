// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.client;

import io.keptlog.cli.terminal.Impossible;
import io.keptlog.cli.terminal.Output;
import io.keptlog.client.KeptlogClient;
import io.keptlog.client.internal.ActingAs;
import io.keptlog.client.internal.Answer;
import io.keptlog.client.internal.Body;
import io.keptlog.client.internal.PartitionCursor;
import io.keptlog.client.internal.ReloadedFile;
import io.keptlog.client.internal.Request;
import io.keptlog.client.internal.Transport;
import io.keptlog.domain.SavedText;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetAddress;
import java.net.URI;
import java.net.UnknownHostException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.Certificate;
import java.security.cert.CertificateFactory;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Supplier;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManagerFactory;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;

/** The Java client's {@link Transport} with the credentials, warnings and advice of the command line. Thread-safe. */
public final class ServerClient implements AutoCloseable {
    /** Longer than the longest long poll and the longest write. */
    private static final Duration TIMEOUT = Duration.ofSeconds(90);

    private static final Transport.Advice ADVICE = new Transport.Advice(
            "Is the server running? Set its address with --url or KEPTLOG_CLIENT_URL.",
            "Set the CA certificate with --ca-file or KEPTLOG_CLIENT_CA_FILE.",
            "Change --url.");

    private final Transport transport;
    private final List<URI> servers;
    private final @Nullable Supplier<SSLContext> trust;
    private final Supplier<Credentials> credentials;
    private final @Nullable String actAs;

    /**
     * @param authorities PEM file with the CA certificates to trust; null = those of the Java runtime
     * @throws IOException the file cannot be read or contains no certificate
     */
    public ServerClient(List<URI> servers, Credentials credentials, @Nullable Path authorities) throws IOException {
        this(servers, () -> credentials, null, authorities);
    }

    ServerClient(
            List<URI> servers, Supplier<Credentials> credentials, @Nullable String actAs, @Nullable Path authorities)
            throws IOException {
        this.credentials = credentials;
        this.actAs = actAs;
        this.servers = servers;
        this.trust = authorities == null ? null : reloadedTrust(authorities);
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
        var warnings = new ServerWarnings();
        var authenticator = new CommandAuthenticator(credentials);
        this.transport = new Transport(
                servers,
                trust,
                actAs == null ? authenticator : new ActingAs(actAs, authenticator),
                warnings::show,
                ADVICE);
    }

    /** The Java client for the same servers and user. The caller closes it. */
    public KeptlogClient library() {
        KeptlogClient.Builder builder =
                KeptlogClient.builder().urls(servers.stream().map(URI::toString).toArray(String[]::new));
        if (credentials instanceof RenewedLogin login) {
            builder.token(login.forLibrary());
        } else {
            Credentials.apply(credentials, builder);
        }
        if (actAs != null) {
            builder.actAs(actAs);
        }
        return (trust == null ? builder : builder.sslContext(trust)).build();
    }

    public static boolean isThisMachine(String host) throws IOException {
        return InetAddress.getByName(host).isLoopbackAddress();
    }

    /** Follows the changes of the file. */
    public static Supplier<SSLContext> reloadedTrust(Path pem) throws IOException {
        return new ReloadedFile<>(pem, ServerClient::trusting, Output::warn);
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
        return Request.path(parts);
    }

    public static String encoded(String text) {
        return Request.encoded(text);
    }

    /** For requests that the server answers at once: an interrupt does not end this call. Long polls use {@link #send}. */
    public JsonNode get(String path) throws IOException {
        boolean interrupted = false;
        try {
            while (true) {
                try {
                    return transport.send(Request.of("GET", path, TIMEOUT)).json();
                } catch (InterruptedException e) {
                    interrupted = true;
                }
            }
        } finally {
            if (interrupted) {
                Thread.currentThread().interrupt();
            }
        }
    }

    public JsonNode delete(String path) throws IOException, InterruptedException {
        return send("DELETE", path, Body.NONE, Map.of()).json();
    }

    public JsonNode json(String method, String path, Object body) throws IOException, InterruptedException {
        return json(method, path, body, Map.of());
    }

    public JsonNode json(String method, String path, Object body, Map<String, String> headers)
            throws IOException, InterruptedException {
        var all = new HashMap<>(headers);
        all.put("Content-Type", "application/json");
        return send(method, path, Body.of(Output.JSON.writeValueAsBytes(body)), all)
                .json();
    }

    public Answer send(String method, String path, Body body, Map<String, String> headers)
            throws IOException, InterruptedException {
        return transport.send(new Request(method, path, headers, body, TIMEOUT));
    }

    /** @param start where to begin, as in the query of a poll */
    public PartitionCursor cursor(TopicName topic, int partition, boolean persistedOnly, String start) {
        return new PartitionCursor(
                transport, TIMEOUT, topic.path(), partition, persistedOnly, start, new PartitionCursor.Listener() {
                    @Override
                    public void purged() {
                        System.err.println(
                                "Partition " + partition + ": purged or recreated, continuing with its first message");
                    }

                    @Override
                    public IOException gone() {
                        return new Impossible("Partition " + partition + " of " + topic
                                + " is gone. It was deleted, or its topic or stream was deleted or renamed.");
                    }
                });
    }

    @Override
    public String toString() {
        return transport.toString();
    }

    @Override
    public void close() {
        transport.close();
        if (credentials instanceof RenewedLogin login) {
            login.finish();
        }
    }
}

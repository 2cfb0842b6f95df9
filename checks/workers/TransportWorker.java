// SPDX-License-Identifier: Apache-2.0
import io.keptlog.client.KeptlogClient;
import io.keptlog.client.Message;
import io.keptlog.client.Producer;
import io.keptlog.client.SendException;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStream;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.CertificateFactory;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentHashMap;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManagerFactory;
import tools.jackson.databind.json.JsonMapper;

/** The Java sender of transport.py, which describes its calls. */
public final class TransportWorker {
    public record Line(String call, String url, String stream, String token, String ca, int seconds) {}

    private record Connected(KeptlogClient client, Producer producer) {}

    private static final Map<String, Connected> STREAMS = new ConcurrentHashMap<>();

    private TransportWorker() {}

    public static void main(String[] args) {
        new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8))
                .lines()
                .map(text -> JsonMapper.shared().readValue(text, Line.class))
                .forEach(line -> Thread.ofPlatform()
                        .daemon()
                        .start(() -> System.out.println("@" + line.stream() + " " + answer(line))));
    }

    private static String answer(Line line) {
        Connected connected = STREAMS.computeIfAbsent(line.stream(), stream -> connect(line));
        try {
            if (line.call().equals("send")) {
                connected.producer().send(line.stream(), "rules", Message.json("{}")).join();
            } else {
                connected.client().admin().group(line.stream(), "rules", "rules");
            }
            return "ok";
        } catch (RuntimeException e) {
            Throwable failure = e instanceof CompletionException ? e.getCause() : e;
            boolean mayBeStored =
                    failure instanceof SendException send && send.outcome() != SendException.Outcome.NOT_STORED;
            return (mayBeStored ? "unconfirmed " : "failed ") + failure;
        }
    }

    private static Connected connect(Line line) {
        KeptlogClient.Builder builder = KeptlogClient.builder().urls(line.url()).token(line.token());
        if (!line.ca().isEmpty()) {
            builder.sslContext(trusting(Path.of(line.ca())));
        }
        KeptlogClient client = builder.build();
        return new Connected(
                client,
                client.newProducer()
                        .deliveryTimeout(Duration.ofSeconds(line.seconds()))
                        .build());
    }

    private static SSLContext trusting(Path pem) {
        try (InputStream in = Files.newInputStream(pem)) {
            KeyStore store = KeyStore.getInstance(KeyStore.getDefaultType());
            store.load(null, null);
            store.setCertificateEntry("ca", CertificateFactory.getInstance("X.509").generateCertificate(in));
            TrustManagerFactory trust = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
            trust.init(store);
            SSLContext context = SSLContext.getInstance("TLS");
            context.init(null, trust.getTrustManagers(), null);
            return context;
        } catch (IOException | GeneralSecurityException e) {
            throw new IllegalStateException(e);
        }
    }
}

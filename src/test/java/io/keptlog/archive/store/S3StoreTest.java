// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive.store;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpHandler;
import com.sun.net.httpserver.HttpServer;
import io.keptlog.system.harness.TestKeys;
import java.io.IOException;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.SocketException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.security.KeyStore;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.FutureTask;
import java.util.concurrent.atomic.AtomicInteger;
import javax.net.ssl.HttpsURLConnection;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLException;
import javax.net.ssl.SSLSocketFactory;
import javax.net.ssl.TrustManagerFactory;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Answers that MinIO never gives but other stores do, from a mock on 127.0.0.1. */
@Timeout(value = 120, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class S3StoreTest {
    private static final Map<String, String> PROPERTIES =
            Map.of("aws.accessKeyId", "key", "aws.secretAccessKey", "secret", "aws.disableEc2Metadata", "true");
    private static final byte[] BYTES = {1, 2, 3};

    private HttpServer server;
    private volatile HttpHandler mock;
    private ObjectStore store;

    @BeforeEach
    void start() throws IOException {
        PROPERTIES.forEach(System::setProperty);
        server = HttpServer.create(new InetSocketAddress(InetAddress.ofLiteral("127.0.0.1"), 0), 0);
        server.createContext("/", exchange -> {
            try (exchange) {
                exchange.getRequestBody().readAllBytes();
                mock.handle(exchange);
            }
        });
        server.start();
        store = url("http", server.getAddress().getPort()).open();
    }

    private static ArchiveUrl.Bucket url(String scheme, int port) {
        return (ArchiveUrl.Bucket)
                ArchiveUrl.parse("s3://bucket/p?region=us-east-1&endpoint=" + scheme + "://127.0.0.1:" + port);
    }

    @AfterEach
    void stop() {
        store.close();
        server.stop(0);
        System.clearProperty("aws.accessKeyId");
        System.clearProperty("aws.secretAccessKey");
    }

    private static void answer(HttpExchange exchange, int status, String xml) throws IOException {
        byte[] body = xml.getBytes(UTF_8);
        exchange.sendResponseHeaders(status, body.length == 0 ? -1 : body.length);
        exchange.getResponseBody().write(body);
    }

    private static void refuse(HttpExchange exchange, int status, String code, String message) throws IOException {
        answer(exchange, status, "<Error><Code>" + code + "</Code><Message>" + message + "</Message></Error>");
    }

    private static String listing(String key) {
        return "<ListBucketResult><IsTruncated>false</IsTruncated>"
                + (key == null ? "" : "<Contents><Key>p/" + key + "</Key></Contents>") + "</ListBucketResult>";
    }

    @ParameterizedTest
    @CsvSource({"ConditionalRequestConflict, true", "OperationAborted, false"})
    void aConflictWithAnotherWriteIsWaitedOut(String code, boolean otherFails) throws IOException {
        var tries = new AtomicInteger();
        mock = exchange -> {
            if (tries.incrementAndGet() <= 2) {
                refuse(exchange, 409, code, "Try again.");
            } else if (otherFails) {
                answer(exchange, 200, "");
            } else {
                refuse(exchange, 412, "PreconditionFailed", "");
            }
        };
        assertThat(store.create("commits/1", BYTES)).isEqualTo(otherFails);
    }

    @Test
    void aRefusalHasTheStoresOwnWordsOnOneLine() {
        mock = exchange -> refuse(exchange, 403, "AccessDenied", "Not authorized to perform:\n kms:GenerateDataKey");
        assertThatThrownBy(() -> store.put("data/1", ByteBuffer.wrap(BYTES)))
                .hasMessage("The archive cannot write data/1: the store answered 403 AccessDenied"
                        + " (Not authorized to perform: kms:GenerateDataKey)");
    }

    @ParameterizedTest
    @CsvSource({"301, PermanentRedirect", "400, AuthorizationHeaderMalformed"})
    void aWrongRegionNamesTheRightOne(int status, String code) {
        mock = exchange -> {
            exchange.getResponseHeaders().add("x-amz-bucket-region", "eu-central-1");
            refuse(exchange, status, code, "Wrong place.");
        };
        assertThatThrownBy(() -> store.get("marker")).hasMessageContainingAll("Wrong place.", "region is eu-central-1");
    }

    @Test
    void anObjectInColdStorageIsUnreadable() {
        mock = exchange -> refuse(exchange, 403, "InvalidObjectState", "Not valid for the object's storage class");
        assertThatThrownBy(() -> store.get("data/1"))
                .isInstanceOf(ObjectStore.UnreadableObjectException.class)
                .hasMessageContaining("cold storage");
    }

    @Test
    void aDeniedKeyIsMissingOnlyIfAListingSaysSo() throws IOException {
        mock = exchange -> {
            String query = String.valueOf(exchange.getRequestURI().getQuery());
            if (query.contains("prefix=p/missing") || query.contains("prefix=p/there")) {
                answer(exchange, 200, listing(query.contains("there") ? "there" : null));
            } else {
                refuse(exchange, 403, "AccessDenied", "");
            }
        };
        assertThat(store.get("missing")).isNull();
        assertThatThrownBy(() -> store.get("there"))
                .isExactlyInstanceOf(IOException.class)
                .hasMessageContaining("403 AccessDenied");
        assertThatThrownBy(() -> store.get("unlistable")).hasMessageContaining("403 AccessDenied");
    }

    @Test
    void aListingAfterAKeyBeginsThere() throws IOException {
        mock = exchange -> answer(
                exchange,
                200,
                listing(exchange.getRequestURI().getQuery().contains("start-after=p/c/4") ? "c/5" : "c/1"));
        List<String> keys = new ArrayList<>();
        store.listAfter("c/", "c/4", keys::add);
        assertThat(keys).containsExactly("c/5");
    }

    @Test
    @Tag("long")
    void anUploadThatIsStuckOverTlsEndsAndClosesItsConnection(@TempDir Path directory) throws Exception {
        // The first upload of a JVM loads the SDK, which must not count as silence.
        mock = exchange -> answer(exchange, 200, "");
        store.put("data/0", ByteBuffer.wrap(BYTES));
        char[] password = TestKeys.PASSWORD.toCharArray();
        KeyStore keys =
                KeyStore.getInstance(TestKeys.create(directory.resolve("keys")).toFile(), password);
        var own = KeyManagerFactory.getInstance("PKIX");
        own.init(keys, password);
        var trusted = TrustManagerFactory.getInstance("PKIX");
        trusted.init(keys);
        SSLContext tls = SSLContext.getInstance("TLS");
        tls.init(own.getKeyManagers(), trusted.getTrustManagers(), null);
        SSLSocketFactory usual = HttpsURLConnection.getDefaultSSLSocketFactory();
        HttpsURLConnection.setDefaultSSLSocketFactory(tls.getSocketFactory());
        int size = 32 << 20;
        try (ServerSocket deaf =
                        tls.getServerSocketFactory().createServerSocket(0, 1, InetAddress.ofLiteral("127.0.0.1"));
                ObjectStore stuck = S3Store.open(url("https", deaf.getLocalPort()), Duration.ofSeconds(8))) {
            var upload = new FutureTask<>(() -> {
                stuck.put("data/1", ByteBuffer.allocate(size));
                return true;
            });
            Thread.ofPlatform().daemon().start(upload);
            try (Socket connection = deaf.accept()) {
                assertThat(connection.getInputStream().read()).isEqualTo('P');
                assertThatThrownBy(upload::get).hasMessageContaining("cannot write data/1: it has not answered");
                assertThat(bytesUntilItEnds(connection)).isLessThan(size);
            }
        } finally {
            HttpsURLConnection.setDefaultSSLSocketFactory(usual);
        }
    }

    private static long bytesUntilItEnds(Socket connection) throws IOException {
        try {
            return connection.getInputStream().transferTo(OutputStream.nullOutputStream());
        } catch (SSLException | SocketException cut) {
            return 0;
        }
    }
}

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client.internal;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.keptlog.cli.client.ServerClient;
import io.keptlog.system.harness.TestKeys;
import java.io.IOException;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ProxySelector;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.URI;
import java.nio.file.Path;
import java.security.KeyStore;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.Random;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.FutureTask;
import java.util.concurrent.atomic.AtomicInteger;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.SSLContext;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The transport against servers that follow a script. */
@Timeout(120)
@Tag("long")
class TransportTest {
    private static final Duration LONG = Duration.ofSeconds(60);
    private static final String OK = "HTTP/1.1 200 \r\nContent-Length: 2\r\n\r\nok";
    private static final Authenticator NOBODY = new Authenticator() {
        @Override
        public Answer send(Request request, Server server) throws IOException, InterruptedException {
            return server.exchange(request, "Bearer t");
        }

        @Override
        public String origin() {
            return "";
        }
    };

    private static SSLContext serverTls;
    private static SSLContext trust;

    private final ExecutorService threads = Executors.newCachedThreadPool();
    private final List<AutoCloseable> opened = new CopyOnWriteArrayList<>();
    private final List<String> heads = new CopyOnWriteArrayList<>();
    private final AtomicInteger accepted = new AtomicInteger();
    private final AtomicInteger ended = new AtomicInteger();
    private final ProxySelector proxies = ProxySelector.getDefault();

    interface Script {
        void play(Socket socket) throws Exception;
    }

    @BeforeAll
    static void makeKeys(@TempDir Path directory) throws Exception {
        Path keys = TestKeys.create(directory.resolve("server"));
        char[] password = TestKeys.PASSWORD.toCharArray();
        var managers = KeyManagerFactory.getInstance(KeyManagerFactory.getDefaultAlgorithm());
        managers.init(KeyStore.getInstance(keys.toFile(), password), password);
        serverTls = SSLContext.getInstance("TLS");
        serverTls.init(managers.getKeyManagers(), null, null);
        trust = ServerClient.trusting(TestKeys.certificate(keys));
    }

    @AfterEach
    void close() throws Exception {
        ProxySelector.setDefault(proxies);
        threads.shutdownNow();
        for (AutoCloseable one : opened) {
            one.close();
        }
    }

    private URI serve(String scheme, Script script) throws IOException {
        InetAddress here = InetAddress.getLoopbackAddress();
        ServerSocket listener = scheme.equals("https")
                ? serverTls.getServerSocketFactory().createServerSocket(0, 0, here)
                : new ServerSocket(0, 0, here);
        opened.add(listener);
        var _ = threads.submit(() -> {
            while (!listener.isClosed()) {
                Socket socket = listener.accept();
                opened.add(socket);
                accepted.incrementAndGet();
                var _ = threads.submit(() -> {
                    try (socket) {
                        script.play(socket);
                    } finally {
                        ended.incrementAndGet();
                    }
                    return null;
                });
            }
            return null;
        });
        return URI.create(scheme + "://127.0.0.1:" + listener.getLocalPort());
    }

    private String head(Socket socket) throws IOException {
        var head = new StringBuilder();
        while (!head.toString().endsWith("\r\n\r\n")) {
            int next = socket.getInputStream().read();
            if (next < 0) {
                throw new IOException("closed");
            }
            head.append((char) next);
        }
        heads.add(head.toString());
        return head.toString();
    }

    private byte[] request(Socket socket) throws IOException {
        String[] parts = head(socket).split("Content-Length: ", 2);
        return socket.getInputStream().readNBytes(parts.length == 1 ? 0 : Integer.parseInt(parts[1].strip()));
    }

    private static void write(Socket socket, String text) throws IOException {
        socket.getOutputStream().write(text.getBytes(ISO_8859_1));
    }

    private Script always(String reply) {
        return socket -> {
            while (!socket.isClosed()) {
                request(socket);
                write(socket, reply);
            }
        };
    }

    private Transport to(URI server, SSLContext tls) {
        return to(List.of(server), tls);
    }

    private Transport to(List<URI> servers, SSLContext tls) {
        var transport = new Transport(
                servers,
                tls == null ? null : () -> tls,
                NOBODY,
                warnings -> {},
                new Transport.Advice("", "Trust it.", ""));
        opened.add(transport);
        return transport;
    }

    private static Request post(byte[] body, Duration timeout) {
        return new Request("POST", "/a?b=c", Map.of(), Body.of(body), timeout);
    }

    private static Request post() {
        return post(new byte[1], LONG);
    }

    @ParameterizedTest
    @ValueSource(strings = {"http", "https"})
    void bodiesOfAnySizeShareOneConnection(String scheme) throws Exception {
        URI echo = serve(scheme, socket -> {
            while (!socket.isClosed()) {
                byte[] body = request(socket);
                write(socket, "HTTP/1.1 200 OK\r\ncontent-length: " + body.length + "\r\n\r\n");
                socket.getOutputStream().write(body);
            }
        });
        Transport transport = to(URI.create(echo + "/prefix/"), trust);
        for (int size : List.of(9_000_000, 0, 1, 16_384, 131_072, 131_073)) {
            byte[] body = new byte[size];
            new Random(size).nextBytes(body);
            assertThat(transport.send(post(body, LONG)).body()).isEqualTo(body);
        }
        assertThat(accepted).hasValue(1);
        assertThat(heads.getFirst())
                .startsWith("POST /prefix/a?b=c HTTP/1.1\r\nHost: " + echo.getAuthority() + "\r\n")
                .contains("\r\nAuthorization: Bearer t\r\n");
    }

    /** Each request gets the next of the replies, and then the server closes the connection. */
    private Transport replying(Queue<String> replies) throws IOException {
        return to(
                serve("http", socket -> {
                    request(socket);
                    write(socket, replies.remove());
                }),
                null);
    }

    private Answer answerTo(String reply, Queue<String> replies, Transport transport) throws Exception {
        replies.add(reply);
        int before = accepted.get();
        try {
            return transport.send(post());
        } finally {
            await().atMost(LONG)
                    .pollInSameThread()
                    .pollDelay(Duration.ZERO)
                    .pollInterval(Duration.ofMillis(1))
                    .until(() -> ended.get() > before);
        }
    }

    @Test
    void readsEveryFramingAndTakesNoPartForTheWhole() throws Exception {
        Queue<String> replies = new ConcurrentLinkedQueue<>();
        Transport transport = replying(replies);
        String withLength = "HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 200\r\nX: a\r\nContent-Length: 5\r\n\r\nhello";
        String chunked = "HTTP/1.1 200 OK\nx:a\nTransfer-Encoding: Chunked\n\n2;e=1\r\nhe\r\n3\r\nllo\r\n";
        for (String reply :
                List.of(withLength, chunked + "0\r\nT: 1\r\n\r\n", "HTTP/1.0 200 OK\r\nX: a\r\n\r\nhello")) {
            Answer answer = answerTo(reply, replies, transport);
            assertThat(answer.body()).asString().isEqualTo("hello");
            assertThat(answer.header("X")).containsExactly("a");
        }
        for (String reply : List.of(withLength, chunked)) {
            for (int end = 0; end < reply.length(); end++) {
                String part = reply.substring(0, end);
                assertThatThrownBy(() -> answerTo(part, replies, transport), part)
                        .isInstanceOf(NoReply.class);
            }
        }
    }

    @Test
    void whatIsNotHttpIsNoReply() throws Exception {
        Queue<String> replies = new ConcurrentLinkedQueue<>();
        Transport transport = replying(replies);
        String ok = "HTTP/1.1 200 OK\r\n";
        for (String reply : List.of(
                "SSH-2.0\r\n",
                "HTTP/1.1 2x0\r\n\r\n",
                "HTTP/1.1 000\r\n\r\n",
                ok + "Content-Length: -1\r\n\r\n",
                ok + "Content-Length: 1\r\nContent-Length: 2\r\n\r\nab",
                ok + "Content-Length: 2000000000\r\n\r\n",
                ok + "Content-Length: 99999999999999999999\r\n\r\n",
                ok + "Transfer-Encoding: gzip\r\n\r\n",
                ok + "Transfer-Encoding: chunked\r\n\r\n1\r\nab\r\n0\r\n\r\n",
                ok + "Transfer-Encoding: chunked\r\n\r\n7fffffffffffffff\r\n",
                ok + "X: " + "x".repeat(20_000) + "\r\nContent-Length: 0\r\n\r\n",
                ok + "X: x\r\n".repeat(2_000) + "Content-Length: 0\r\n\r\n")) {
            assertThatThrownBy(() -> answerTo(reply, replies, transport), reply).isInstanceOf(NoReply.class);
        }
    }

    @Test
    void aMutatedReplyIsAnAnswerOrAnIoException() throws Exception {
        Queue<String> replies = new ConcurrentLinkedQueue<>();
        Transport transport = replying(replies);
        List<String> originals = List.of(
                OK,
                "HTTP/1.1 100 \r\n\r\nHTTP/1.1 200\r\nTransfer-Encoding: chunked\r\n\r\n2;e\r\nok\r\n0\r\nT: 1\r\n\r\n");
        String alphabet = "\r\n\r\n :;,+-0129fx\0\377";
        var random = new Random(3);
        int answers = 0;
        int refusals = 0;
        for (int i = 0; i < 400; i++) {
            var reply = new StringBuilder(originals.get(i % 2));
            for (int changes = 1 + random.nextInt(4); changes > 0; changes--) {
                int at = random.nextInt(reply.length());
                String other = alphabet.substring(random.nextInt(alphabet.length()));
                reply.replace(at, at + random.nextInt(3), other.substring(0, random.nextInt(2)));
            }
            try {
                assertThat(answerTo(reply.toString(), replies, transport).body())
                        .hasSizeLessThan(reply.length());
                answers++;
            } catch (IOException e) {
                refusals++;
            }
        }
        assertThat(Math.min(answers, refusals)).isGreaterThan(20);
    }

    @Test
    void doesNotReuseAConnectionThatTheServerWillClose() throws Exception {
        Transport transport = to(serve("http", always(OK.replace("\r\n\r\n", "\r\nConnection: close\r\n\r\n"))), null);
        transport.send(post());
        transport.send(post());
        assertThat(accepted).hasValue(2);
    }

    @ParameterizedTest
    @ValueSource(strings = {"http", "https"})
    void aConnectionThatTheServerHasClosedIsNotUsed(String scheme) throws Exception {
        Transport transport = to(
                serve(scheme, socket -> {
                    request(socket);
                    write(socket, OK);
                }),
                trust);
        for (int i = 1; i <= 3; i++) {
            assertThat(transport.send(post()).status()).isEqualTo(200);
            int sent = i;
            await().atMost(LONG).until(() -> ended.get() == sent);
        }
    }

    /** The server answers the first request of each connection, and ends the connection in this way when the second one arrives. */
    @ParameterizedTest
    @ValueSource(strings = {"close", "reset", "408", "close with TLS"})
    void repeatsAGetOnANewConnectionIfTheServerHasJustClosedTheOldOne(String how) throws Exception {
        Transport transport = to(
                serve(how.endsWith("TLS") ? "https" : "http", socket -> {
                    request(socket);
                    write(socket, OK);
                    request(socket);
                    socket.setSoLinger(how.equals("reset"), 0);
                    if (how.equals("408")) {
                        write(socket, "HTTP/1.1 408 \r\nConnection: close\r\nContent-Length: 0\r\n\r\n");
                    }
                }),
                trust);
        transport.send(post());
        assertThat(transport.send(Request.of("GET", "/", LONG)).status()).isEqualTo(200);
        assertThat(accepted).hasValue(2);
    }

    @Test
    void repeatsAGetOnlyOnceAndNotAfterItsResponseHasBegun() throws Exception {
        var replies = new ConcurrentLinkedQueue<>(List.of(OK, "", "", OK, OK.replace("ok", "o")));
        Transport transport = to(
                serve("http", socket -> {
                    for (String reply = OK; reply.equals(OK); write(socket, reply)) {
                        request(socket);
                        reply = replies.remove();
                    }
                }),
                null);
        for (int requests : List.of(3, 5)) {
            transport.send(post());
            assertThatThrownBy(() -> transport.send(Request.of("GET", "/", LONG)))
                    .hasMessageContaining("the connection was closed");
            assertThat(heads).hasSize(requests);
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"POST", "PUT", "DELETE"})
    void neverRepeatsAWrite(String method) throws Exception {
        Transport transport = to(
                serve("http", socket -> {
                    request(socket);
                    write(socket, OK);
                    request(socket);
                }),
                null);
        transport.send(post());
        assertThatThrownBy(() -> transport.send(Request.of(method, "/", LONG)))
                .hasMessageContaining("the connection was closed")
                .matches(failure -> !((NoReply) failure).wasNotSent());
        assertThat(heads).hasSize(2);
    }

    @ParameterizedTest
    @ValueSource(strings = {"http", "https"})
    void getsARefusalFromAServerThatReadsNoFurther(String scheme) throws Exception {
        var refused = new CountDownLatch(1);
        URI server = serve(scheme, socket -> {
            head(socket);
            write(socket, "HTTP/1.1 413 \r\nContent-Length: 0\r\n\r\n");
            refused.countDown();
            new CountDownLatch(1).await();
        });
        Body endless = new Body() {
            @Override
            public long length() {
                return 1L << 40;
            }

            @Override
            public void writeTo(OutputStream out) throws IOException {
                out.write(new byte[200_000]);
                await().atMost(LONG).until(() -> refused.getCount() == 0);
                for (int i = 0; i < 1 << 20; i++) {
                    out.write(new byte[1 << 20]);
                }
            }
        };
        assertThatThrownBy(() -> to(server, trust).send(new Request("POST", "/", Map.of(), endless, LONG)))
                .matches(failure -> failure instanceof ServerRefused said && said.status() == 413);
    }

    @Test
    void theTimeoutCoversTheHandshakeAndTheWriting() throws Exception {
        URI deaf = serve("http", socket -> new CountDownLatch(1).await());
        Duration brief = Duration.ofMillis(300);
        assertThatThrownBy(() -> to(deaf, null).send(post(new byte[32 << 20], brief)))
                .hasMessageContaining("took longer than 300 ms");
        assertThatThrownBy(() ->
                        to(URI.create("https://" + deaf.getAuthority()), trust).send(post(new byte[0], brief)))
                .hasMessageContaining("connecting took longer than 300 ms")
                .matches(failure -> ((NoReply) failure).wasNotSent());
    }

    @ParameterizedTest
    @ValueSource(strings = {"http", "https"})
    void anInterruptAndACloseEndARequest(String scheme) throws Exception {
        Transport transport = to(serve(scheme, always("")), trust);
        for (Thread.Builder kind : List.of(Thread.ofPlatform(), Thread.ofVirtual())) {
            int before = heads.size();
            var call = new FutureTask<>(() -> transport.send(post()));
            Thread caller = kind.start(call);
            await().atMost(LONG).until(() -> heads.size() > before);
            caller.interrupt();
            assertThatThrownBy(call::get).hasCauseInstanceOf(InterruptedException.class);
        }
        var call = threads.submit(() -> transport.send(post()));
        await().atMost(LONG).until(() -> heads.size() == 3);
        transport.close();
        assertThatThrownBy(call::get).hasMessageContaining("the client was closed");
        await().atMost(LONG).until(() -> ended.get() == 3);
    }

    @Test
    void closesAnIdleConnection() throws Exception {
        try (var pool = new ConnectionPool(null, Duration.ofMillis(50))) {
            Endpoint server = Endpoint.of(serve("http", always(OK)).toString());
            for (int i = 1; i <= 2; i++) {
                assertThat(pool.exchange(server, post(), null).status()).isEqualTo(200);
                int sent = i;
                await().atMost(LONG).until(() -> ended.get() == sent);
            }
        }
    }

    @Test
    void checksTheCertificate() throws Exception {
        URI server = serve("https", always(OK));
        assertThatThrownBy(() -> to(server, null).send(post()))
                .hasMessageContaining("not signed by a trusted CA. Trust it.")
                .matches(NoReply::isTlsMismatch);
        URI plain = serve("http", socket -> {
            write(socket, OK);
            socket.getInputStream().readAllBytes();
        });
        assertThatThrownBy(() ->
                        to(URI.create("https://" + plain.getAuthority()), trust).send(post()))
                .hasMessageContaining("the server uses http, not https");
        assertThat(heads).isEmpty();
    }

    @Test
    void oneBadCertificateDoesNotEndTheRetriesForAServerThatIsAway() throws Exception {
        URI away = serve("https", Socket::close);
        URI untrusted = serve("https", always(OK));
        for (List<URI> servers : List.of(List.of(away, untrusted), List.of(untrusted, away))) {
            assertThatThrownBy(() -> to(servers, null).send(post()))
                    .hasMessageContaining("not signed by a trusted CA")
                    .matches(failure -> Retry.isTransient((IOException) failure));
        }
    }

    @Test
    void goesThroughTheProxyOfTheRuntimeAndChecksTheNameBehindIt() throws Exception {
        int target = serve("https", always(OK)).getPort();
        URI proxy = serve("http", socket -> {
            if (!head(socket).startsWith("CONNECT")) {
                write(socket, OK);
                return;
            }
            try (var onward = new Socket(InetAddress.getLoopbackAddress(), target)) {
                write(socket, "HTTP/1.0 200 Connection established\r\n\r\n");
                var _ = threads.submit(() -> onward.getInputStream().transferTo(socket.getOutputStream()));
                socket.getInputStream().transferTo(onward.getOutputStream());
            }
        });
        ProxySelector.setDefault(ProxySelector.of(InetSocketAddress.createUnresolved("127.0.0.1", proxy.getPort())));
        to(URI.create("http://127.0.0.1:" + target + "/p"), null).send(Request.of("GET", "/a", LONG));
        assertThat(heads.getLast()).startsWith("GET http://127.0.0.1:" + target + "/p/a HTTP/1.1\r\n");
        to(URI.create("https://localhost:" + target), trust).send(post());
        assertThat(heads.get(1))
                .startsWith("CONNECT localhost:" + target + " HTTP/1.1\r\n")
                .doesNotContain("Bearer");
        assertThat(heads.getLast()).startsWith("POST /a?b=c ");
        assertThatThrownBy(() -> to(URI.create("https://other.localhost:" + target), trust)
                        .send(post()))
                .hasMessageContaining("other.localhost found")
                .matches(NoReply::isTlsMismatch);
    }

    @Test
    void aHeaderCannotAddAnother() throws Exception {
        Transport transport = to(serve("http", always(OK)), null);
        assertThatThrownBy(() ->
                        transport.send(new Request("POST", "/", Map.of("Key", "secret\r\nX: y"), Body.NONE, LONG)))
                .isInstanceOf(IllegalArgumentException.class)
                .hasMessageNotContaining("secret");
        assertThat(heads).isEmpty();
    }
}

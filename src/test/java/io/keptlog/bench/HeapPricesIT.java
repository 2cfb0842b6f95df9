// SPDX-License-Identifier: Apache-2.0
package io.keptlog.bench;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.http.edge.ConnectionMemory;
import io.keptlog.http.edge.RequestBudget;
import io.keptlog.system.harness.Await;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.LiveHeap;
import io.keptlog.system.harness.RawSocket;
import io.keptlog.system.harness.ServerProcess;
import io.keptlog.system.harness.TestKeys;
import io.netty.handler.ssl.util.InsecureTrustManagerFactory;
import java.io.IOException;
import java.net.Socket;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.stream.Stream;
import javax.net.SocketFactory;
import javax.net.ssl.SSLContext;
import org.assertj.core.api.SoftAssertions;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Compares the prices by which the server divides its heap with what a real one holds, in the heap of a container of 512 MiB. */
@Tag("release")
class HeapPricesIT {
    private static final int WORKERS = 2_000;
    private static final int SOME = 200;
    private static final int WAITING_BYTES = ConnectionMemory.CONNECTION_BYTES + ConnectionMemory.WAITING_BYTES;
    private static final Duration LONG = Duration.ofMinutes(2);

    @TempDir
    Path directory;

    private final List<Socket> sockets = new ArrayList<>();
    private final SoftAssertions prices = new SoftAssertions();
    private SocketFactory factory = SocketFactory.getDefault();
    private ServerProcess server;
    private long heapBytes;

    @AfterEach
    void stop() throws IOException {
        if (server != null) {
            server.close();
        }
        closeAll();
    }

    @Test
    void twoThousandWorkersWaitBesideBacklogsAndUploads() throws IOException {
        launch().awaitReady();
        Client client = server.client();
        String topic = client.newTopic(1);
        String claims = group(client, topic) + "/claims?wait=60s&lease=10m";
        client.post(claims.replace("60s", "1s"), "{}").expect(204);
        measure("the server itself", 1, 32 << 20);

        for (int i = 0; i < 2 * SOME; i++) {
            assertThat(status(send("GET /ping HTTP/1.1\r\nHost: x\r\n\r\n"))).isEqualTo(200);
        }
        measure("an idle connection", 2 * SOME, ConnectionMemory.CONNECTION_BYTES);
        for (int i = 0; i < SOME; i++) {
            send(request("GET", topic + "/events?from=now", "", "Accept: text/event-stream"));
        }
        awaitWaiting(client, SOME);
        measure("an event stream", SOME, WAITING_BYTES);
        for (int i = 0; i < SOME; i++) {
            send(upload(topic, 100, 10));
        }
        client.get("/ping").expect(200);
        measure(
                "a request",
                SOME,
                ConnectionMemory.CONNECTION_BYTES + ConnectionMemory.BUSY_BYTES + RequestBudget.heldBy(100));
        closeAll();
        awaitWaiting(client, 0);

        heapBytes = LiveHeap.of(server).bytes();
        var workers = new ArrayList<Socket>();
        for (int i = 0; i < WORKERS; i++) {
            workers.add(send(request("POST", claims, i % 2 == 0 ? "" : "{}", "Content-Type: application/json")));
            // Stays below the requests that one user may have in progress.
            if (workers.size() % SOME == 0) {
                awaitWaiting(client, workers.size());
            }
        }
        measure("a waiting worker", WORKERS, WAITING_BYTES);

        for (int backlog = 0; backlog < 2; backlog++) {
            String full = client.newTopic(1);
            for (int i = 0; i < 10; i++) {
                client.ndjson(full, 0, "job\n".repeat(10_000).getBytes(US_ASCII))
                        .expect(201);
            }
            client.post(group(client, full) + "/claims?max_messages=1000", "{}").expect(200);
        }
        var uploads = new ArrayList<Socket>();
        for (int i = 0; i < 8; i++) {
            uploads.add(send(upload(client.newTopic(1), 1_900_000, 1_899_999)));
        }
        for (Socket upload : uploads) {
            upload.getOutputStream().write('x');
            assertThat(status(upload)).isIn(201, 503);
        }
        client.tryProduce(topic, 0, Collections.nCopies(WORKERS, "job")).expect(201);
        for (Socket worker : workers) {
            // On a busy machine, a wait can end first.
            assertThat(status(worker)).isIn(200, 204);
        }
        assertThat(server.log()).doesNotContain("OutOfMemoryError");
        prices.assertAll();
    }

    @Test
    void aWorkerThatWaitsOverTlsCostsNoMoreThanItsPrice() throws Exception {
        Path keys = TestKeys.create(directory.resolve("key.p12"));
        launch("--server.ssl.key-store=" + keys, "--server.ssl.key-store-password=" + TestKeys.PASSWORD)
                .awaitPort();
        var trusting = SSLContext.getInstance("TLS");
        trusting.init(null, InsecureTrustManagerFactory.INSTANCE.getTrustManagers(), null);
        factory = trusting.getSocketFactory();
        String topic = "/streams/s/topics/t";
        post("/streams", "{\"name\": \"s\"}");
        post("/streams/s/topics", Client.topicJson("t", 1));
        post(topic + "/consumer-groups", "{\"name\": \"g\"}");
        String claims = topic + "/consumer-groups/g/claims?wait=";
        post(claims + "1s", "");

        heapBytes = LiveHeap.of(server).bytes();
        var workers = new ArrayList<Socket>();
        for (int i = 0; i < SOME; i++) {
            workers.add(send(request("POST", claims + "60s", "")));
        }
        post(claims + "1s", "");
        measure("a waiting worker with TLS", SOME, WAITING_BYTES + ConnectionMemory.TLS_BYTES);
        post(topic + "/messages", Client.batch(Client.to(0), Collections.nCopies(SOME, "job".repeat(1_000))));
        for (Socket worker : workers) {
            assertThat(status(worker)).isIn(200, 204);
        }
        prices.assertAll();
    }

    private ServerProcess launch(String... settings) {
        server = ServerProcess.launch(
                directory.resolve("data"),
                Stream.concat(
                                Stream.of("-Xmx256m", "-XX:+UseSerialGC", "-XX:+ExitOnOutOfMemoryError"),
                                Stream.of(settings))
                        .toArray(String[]::new));
        return server;
    }

    /** The growth of the heap since the last measurement. */
    private void measure(String what, int count, long priceBytes) {
        LiveHeap heap = LiveHeap.of(server);
        long each = (heap.bytes() - heapBytes) / count;
        heapBytes = heap.bytes();
        System.out.printf("HEAP %s: %d bytes, priced at %d%n", what, each, priceBytes);
        prices.assertThat(each).as("%s%n%s", what, heap.histogram()).isLessThanOrEqualTo(priceBytes);
    }

    private static String group(Client client, String topic) {
        client.post(topic + "/consumer-groups", "{\"name\": \"workers\"}");
        return topic + "/consumer-groups/workers";
    }

    private static void awaitWaiting(Client client, int count) {
        Await.until(
                count + " waiting clients",
                Duration.ofSeconds(55),
                () -> Meters.of(client).sum("keptlog_live_readers") == count);
    }

    private void post(String path, String json) throws IOException {
        assertThat(status(send(request("POST", path, json, "Content-Type: application/json"))))
                .as(path)
                .isBetween(200, 204);
    }

    private static String request(String method, String path, String body, String... headers) {
        return RawSocket.request(
                method,
                path,
                body,
                Stream.concat(Stream.of(RawSocket.ROOT), Stream.of(headers)).toArray(String[]::new));
    }

    private static String upload(String topic, int bytes, int sentBytes) {
        String whole = request("POST", topic + "/events", "x".repeat(bytes), "Content-Type: application/octet-stream");
        return whole.substring(0, whole.length() - bytes + sentBytes);
    }

    private Socket send(String request) throws IOException {
        Socket socket = factory.createSocket("127.0.0.1", server.port());
        sockets.add(socket);
        socket.setSoTimeout((int) LONG.toMillis());
        socket.setTcpNoDelay(true);
        socket.getOutputStream().write(request.getBytes(US_ASCII));
        return socket;
    }

    private static int status(Socket socket) throws IOException {
        return Integer.parseInt(new String(socket.getInputStream().readNBytes(12), US_ASCII).substring(9));
    }

    private void closeAll() throws IOException {
        for (Socket socket : sockets) {
            socket.close();
        }
        sockets.clear();
    }
}

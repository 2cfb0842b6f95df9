// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.stream.Stream;

/** Stands between a client and a server, and spoils the requests that it is told to. */
final class FaultyProxy implements AutoCloseable {
    private static final Set<String> NOT_COPIED =
            Set.of("connection", "content-length", "host", "transfer-encoding", "date");

    /** A rule or a count can name the calls that extend leases, and those that report outcomes, by these texts. */
    static final String EXTENSION = "#extend";

    static final String REPORT = "#outcomes";

    /** Method and URI of each request. */
    final List<String> requests = new CopyOnWriteArrayList<>();

    private final HttpClient http =
            HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();
    private final ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor();
    private final List<Rule> rules = new CopyOnWriteArrayList<>();
    private final String target;
    private HttpServer server;

    interface Fault {
        void apply(HttpExchange exchange, byte[] body) throws IOException, InterruptedException;
    }

    private record Rule(String uriPart, Fault fault) {}

    FaultyProxy(int targetPort) throws IOException {
        target = "http://127.0.0.1:" + targetPort;
        server = listen(0);
    }

    private HttpServer listen(int port) throws IOException {
        HttpServer created = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), port), 0);
        created.setExecutor(threads);
        created.createContext("/", this::serve);
        created.start();
        return created;
    }

    String url() {
        return "http://127.0.0.1:" + server.getAddress().getPort();
    }

    /** Each fault meets one of the next requests whose URI contains this text. */
    void next(String uriPart, Fault... faults) {
        Stream.of(faults).forEach(fault -> rules.add(new Rule(uriPart, fault)));
    }

    long count(String uriPart) {
        return requests.stream().filter(request -> request.contains(uriPart)).count();
    }

    private synchronized Fault faultFor(String uri) {
        for (int i = 0; i < rules.size(); i++) {
            if (uri.contains(rules.get(i).uriPart())) {
                return rules.remove(i).fault();
            }
        }
        return this::pass;
    }

    private void serve(HttpExchange exchange) throws IOException {
        try (exchange) {
            byte[] body = exchange.getRequestBody().readAllBytes();
            String uri = exchange.getRequestURI() + kindOfWork(exchange, body);
            Fault fault = faultFor(uri);
            requests.add(exchange.getRequestMethod() + " " + uri);
            fault.apply(exchange, body);
        } catch (InterruptedException closed) {
            Thread.currentThread().interrupt();
        }
    }

    private static String kindOfWork(HttpExchange exchange, byte[] body) {
        String json = exchange.getRequestURI().getPath().endsWith("/work") ? new String(body, UTF_8) : "";
        return json.contains("\"outcomes\"") ? REPORT : json.contains("\"extend\"") ? EXTENSION : "";
    }

    HttpResponse<byte[]> forward(HttpExchange exchange, byte[] body) throws IOException, InterruptedException {
        return forward(exchange, body, Map.of());
    }

    /** The server gets the request with this header, in place of the client's. */
    Fault withHeader(String name, String value) {
        return (exchange, body) -> relay(exchange, forward(exchange, body, Map.of(name, value)));
    }

    private HttpResponse<byte[]> forward(HttpExchange exchange, byte[] body, Map<String, String> changed)
            throws IOException, InterruptedException {
        var request = HttpRequest.newBuilder(URI.create(target + exchange.getRequestURI()))
                .method(exchange.getRequestMethod(), BodyPublishers.ofByteArray(body));
        exchange.getRequestHeaders().forEach((name, values) -> {
            if (!NOT_COPIED.contains(name.toLowerCase(Locale.ROOT))) {
                request.header(name, values.getFirst());
            }
        });
        changed.forEach(request::setHeader);
        return http.send(request.build(), BodyHandlers.ofByteArray());
    }

    void pass(HttpExchange exchange, byte[] body) throws IOException, InterruptedException {
        relay(exchange, forward(exchange, body));
    }

    static void relay(HttpExchange exchange, HttpResponse<byte[]> response) throws IOException {
        response.headers().map().forEach((name, values) -> {
            if (!NOT_COPIED.contains(name)) {
                exchange.getResponseHeaders().put(name, values);
            }
        });
        reply(exchange, response.statusCode(), response.body());
    }

    private static void reply(HttpExchange exchange, int status, byte[] body) throws IOException {
        exchange.sendResponseHeaders(status, body.length == 0 ? -1 : body.length);
        exchange.getResponseBody().write(body);
    }

    /** The server gets the request, and the client a closed connection. */
    Fault loseReply() {
        return this::forward;
    }

    Fault holdUntil(CountDownLatch release, Fault then) {
        return (exchange, body) -> {
            release.await();
            then.apply(exchange, body);
        };
    }

    /** @param retryAfter seconds, or 0 for no such header */
    static Fault refuse(int status, String code, int retryAfter) {
        return (exchange, body) -> {
            if (retryAfter > 0) {
                exchange.getResponseHeaders().add("Retry-After", Integer.toString(retryAfter));
            }
            reply(exchange, status, ("{\"code\":\"" + code + "\",\"reason\":\"Says the test.\"}").getBytes(UTF_8));
        };
    }

    /** Closes all connections and refuses new ones. */
    void goAway() {
        server.stop(0);
    }

    void comeBack() throws IOException {
        server = listen(server.getAddress().getPort());
    }

    @Override
    public void close() {
        server.stop(0);
        threads.shutdownNow();
        http.shutdownNow();
    }
}

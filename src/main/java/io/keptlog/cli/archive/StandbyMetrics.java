// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.archive;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import io.keptlog.archive.restore.Standby;
import io.keptlog.domain.HostPort;
import java.io.IOException;
import java.math.BigDecimal;
import java.net.HttpURLConnection;
import java.net.InetSocketAddress;
import java.time.Instant;
import java.util.concurrent.Executors;
import java.util.function.Supplier;

/** Serves the status of a standby at {@code /metrics}, in Prometheus' text format. It has only numbers, and needs no login. */
final class StandbyMetrics implements AutoCloseable {
    private static final String CONNECTIONS_MAX = "64";
    private static final String REQUEST_MAX_SECONDS = "10";

    private final HttpServer server;
    private final String host;

    StandbyMetrics(HostPort address, Supplier<Standby.Status> status) throws IOException {
        host = address.host();
        System.setProperty("jdk.httpserver.maxConnections", CONNECTIONS_MAX);
        System.setProperty("sun.net.httpserver.maxReqTime", REQUEST_MAX_SECONDS);
        System.setProperty("sun.net.httpserver.maxRspTime", REQUEST_MAX_SECONDS);
        try {
            server = HttpServer.create(new InetSocketAddress(address.host(), address.port()), 0);
        } catch (IOException | IllegalArgumentException e) {
            throw new IOException("Cannot serve the metrics at " + address + ": " + e.getMessage(), e);
        }
        server.createContext("/metrics", exchange -> reply(exchange, text(status.get())));
        server.setExecutor(Executors.newVirtualThreadPerTaskExecutor());
        server.start();
    }

    String url() {
        return "http://" + new HostPort(host, server.getAddress().getPort()) + "/metrics";
    }

    private static void reply(HttpExchange exchange, String text) throws IOException {
        try (exchange) {
            if (!exchange.getRequestMethod().equals("GET")) {
                exchange.getResponseHeaders().set("Allow", "GET");
                exchange.sendResponseHeaders(HttpURLConnection.HTTP_BAD_METHOD, -1);
                return;
            }
            byte[] body = text.getBytes(UTF_8);
            exchange.getResponseHeaders().set("Content-Type", "text/plain; version=0.0.4; charset=utf-8");
            exchange.sendResponseHeaders(HttpURLConnection.HTTP_OK, body.length);
            exchange.getResponseBody().write(body);
        }
    }

    private static String text(Standby.Status status) {
        Instant moment = status.moment();
        return gauge(
                        "behind_seconds",
                        "Time since the standby last had everything that the archive had. It does not grow while the server is idle,"
                                + " and needs no correct clock.",
                        seconds(status.behind().toMillis()))
                + gauge("behind_bytes", "What is left to fetch of the newest known commit.", status.behindBytes())
                + gauge(
                        "failing",
                        "1 if the last attempt to catch up failed; the standby's output says why.",
                        status.failure() == null ? 0 : 1)
                + gauge("commit", "The newest commit that the standby has; 0 before the first.", status.commit())
                + gauge(
                        "moment_timestamp_seconds",
                        "The moment of the newest commit that the standby has, by the server's clock; 0 before the first.",
                        seconds(moment == null ? 0 : moment.toEpochMilli()));
    }

    private static String seconds(long millis) {
        return BigDecimal.valueOf(millis, 3).toPlainString();
    }

    private static String gauge(String name, String help, Object value) {
        String full = "keptlog_standby_" + name;
        return "# HELP " + full + " " + help + "\n# TYPE " + full + " gauge\n" + full + " " + value + "\n";
    }

    @Override
    public void close() {
        server.stop(0);
    }
}

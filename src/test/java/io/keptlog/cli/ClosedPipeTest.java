// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli;

import static org.assertj.core.api.Assertions.assertThat;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("long")
class ClosedPipeTest {
    private static final String MESSAGES = "{\"messages\":[{\"header\":{\"offset\":0},\"payload\":\"cmFpbg==\"}]}";

    private final CountDownLatch end = new CountDownLatch(1);
    private HttpServer server;

    @BeforeEach
    void startTopicWithOneMessage() throws IOException {
        server = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
        server.setExecutor(Executors.newVirtualThreadPerTaskExecutor());
        server.createContext("/", this::reply);
        server.start();
    }

    @AfterEach
    void stop() {
        end.countDown();
        server.stop(0);
    }

    private void reply(HttpExchange exchange) throws IOException {
        String request = exchange.getRequestURI().toString();
        if (request.contains("kind=offset")) {
            try {
                end.await();
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
            }
        }
        byte[] body = (request.contains("/messages") ? MESSAGES : "{\"partitions_count\":1}")
                .getBytes(StandardCharsets.UTF_8);
        exchange.sendResponseHeaders(200, body.length);
        exchange.getResponseBody().write(body);
        exchange.close();
    }

    @Test
    void aCommandEndsLikeCatWhenItsReaderHasEnded() throws Exception {
        assertThat(run("tail shop orders | head -n 1"))
                .as("waiting for the next message")
                .isEqualTo("rain\n141\n");
        assertThat(run("--help | true")).as("about to print").isEqualTo("141\n");
    }

    /** Returns the output of the pipe with the exit code of the command, and with its messages. */
    private String run(String pipe) throws Exception {
        var shell = new ProcessBuilder(
                        "bash",
                        "-c",
                        "\"$JAVA\" -XX:TieredStopAtLevel=1 --enable-native-access=ALL-UNNAMED io.keptlog.Keptlog "
                                + pipe + "; echo ${PIPESTATUS[0]}")
                .redirectErrorStream(true);
        shell.environment()
                .put(
                        "JAVA",
                        Path.of(System.getProperty("java.home"), "bin", "java").toString());
        shell.environment().put("CLASSPATH", System.getProperty("java.class.path"));
        shell.environment()
                .put(
                        "KEPTLOG_CLIENT_URL",
                        "http://127.0.0.1:" + server.getAddress().getPort());
        shell.environment().put("KEPTLOG_CLIENT_TOKEN", "token");
        Process running = shell.start();
        try {
            assertThat(running.waitFor(2, TimeUnit.MINUTES)).as(pipe + " ends").isTrue();
            return new String(running.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        } finally {
            running.descendants().forEach(ProcessHandle::destroyForcibly);
            running.destroyForcibly();
        }
    }
}

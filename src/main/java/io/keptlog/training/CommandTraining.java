// SPDX-License-Identifier: Apache-2.0
package io.keptlog.training;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import io.keptlog.cli.Commands;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.PrintStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/**
 * Runs the usual commands once against a server that always gives the same reply. The JVM then writes what they have loaded to a cache
 * ({@code -XX:AOTCacheOutput}, JEP 514), with which commands start several times as fast.
 */
final class CommandTraining {
    private static final List<String> COMMANDS = List.of(
            "--version",
            "--help",
            "explain s t",
            "stream list",
            "topic list s",
            "topic show s t",
            "topic create s t",
            "health",
            "tail s t --no-follow",
            "consume s t --consumer c --count 1",
            "produce s t");
    private static final byte[] REPLY = """
            {"name":"t","id":0,"partitions_count":1,"partition_id":0,"durability":"replicated","stored_offset":0,
             "messages":[{"header":{"offset":0,"timestamp":0},"payload":"YQ=="}],
             "failures":[{"failure":"power_loss","verdict":"kept","at_risk":{"messages":0,"bytes":0,"age_millis":0}}],
             "partitions":[{"partition_id":0,"state":"open","end_offset":1,"at_risk":{"messages":0}}]}
            """.getBytes(StandardCharsets.UTF_8);
    private static final byte[] LIST = "[{\"id\":0,\"name\":\"t\"}]".getBytes(StandardCharsets.UTF_8);

    private CommandTraining() {}

    public static void main(String[] arguments) throws IOException {
        System.setIn(InputStream.nullInputStream());
        System.setOut(new PrintStream(OutputStream.nullOutputStream(), true, StandardCharsets.UTF_8));
        Path token = Files.writeString(Files.createTempFile("keptlog", null), "token\n");
        HttpServer server = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
        server.createContext("/", CommandTraining::reply);
        server.start();
        String connection = " --token-file " + token + " --url http://127.0.0.1:"
                + server.getAddress().getPort();
        try {
            for (String command : COMMANDS) {
                String line = command.startsWith("-") ? command : command + connection;
                int exitCode = Commands.run(line.split(" ")).orElseThrow();
                if (exitCode != 0) {
                    throw new IllegalStateException(command + " ended with exit code " + exitCode);
                }
            }
        } finally {
            server.stop(0);
            Files.delete(token);
        }
    }

    private static void reply(HttpExchange exchange) throws IOException {
        String path = exchange.getRequestURI().getPath();
        byte[] body =
                path.endsWith("/streams") || path.endsWith("/topics") || path.endsWith("/recovery") ? LIST : REPLY;
        exchange.sendResponseHeaders(200, body.length);
        exchange.getResponseBody().write(body);
        exchange.close();
    }
}

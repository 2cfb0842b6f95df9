// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Stands between the archive and an S3 server on 127.0.0.1, and makes trouble. One request a connection. */
final class S3Proxy implements AutoCloseable {
    private static final Pattern LENGTH = Pattern.compile("(?im)^content-length: *(\\d+)");

    /** Handles one request. */
    interface Behaviour {
        void serve(Exchange exchange) throws IOException;
    }

    volatile Behaviour behaviour = Exchange::pass;

    private final ServerSocket listener = new ServerSocket(0, 100, InetAddress.getLoopbackAddress());
    private final int target;

    S3Proxy(int target) throws IOException {
        this.target = target;
        Thread.ofPlatform().daemon().start(this::accept);
    }

    int port() {
        return listener.getLocalPort();
    }

    private void accept() {
        try {
            while (true) {
                Socket client = listener.accept();
                Thread.ofPlatform().daemon().start(() -> serve(client));
            }
        } catch (IOException e) {
            assertThat(listener.isClosed()).as(e.toString()).isTrue();
        }
    }

    private void serve(Socket client) {
        try (client) {
            var head = new StringBuilder();
            while (head.indexOf("\r\n\r\n", Math.max(0, head.length() - 4)) < 0) {
                int next = client.getInputStream().read();
                if (next < 0) {
                    return;
                }
                head.append((char) next);
            }
            Matcher length = LENGTH.matcher(head);
            behaviour.serve(new Exchange(
                    client,
                    target,
                    head.toString(),
                    client.getInputStream().readNBytes(length.find() ? Integer.parseInt(length.group(1)) : 0)));
        } catch (IOException e) {
            System.out.println("The proxy lost a connection: " + e);
        }
    }

    /** A behaviour that sends no answer drops the connection. */
    record Exchange(Socket client, int target, String head, byte[] body) {
        boolean is(String method, String part) {
            return head.startsWith(method)
                    && head.lines().findFirst().orElseThrow().contains(part);
        }

        /** Sends the request with so much of its body, and returns the server's answer if the request was whole. */
        byte[] forward(int bodyBytes) throws IOException {
            try (var server = new Socket(InetAddress.getLoopbackAddress(), target)) {
                String closing = head.replaceAll("(?im)^connection:.*\r\n", "")
                        .replaceFirst("\r\n", "\r\nConnection: close\r\n");
                server.getOutputStream().write(closing.getBytes(StandardCharsets.ISO_8859_1));
                server.getOutputStream().write(body, 0, bodyBytes);
                return bodyBytes < body.length
                        ? new byte[0]
                        : server.getInputStream().readAllBytes();
            }
        }

        byte[] forward() throws IOException {
            return forward(body.length);
        }

        void answer(byte[] bytes) throws IOException {
            client.getOutputStream().write(bytes);
        }

        void pass() throws IOException {
            answer(forward());
        }

        void refuse(int status, String code) throws IOException {
            answerXml(status, "<Error><Code>" + code + "</Code><Message>" + code + "</Message></Error>");
        }

        void answerXml(int status, String xml) throws IOException {
            answer(("HTTP/1.1 " + status
                            + " X\r\nConnection: close\r\nContent-Type: application/xml\r\nContent-Length: "
                            + xml.length() + "\r\n\r\n" + xml)
                    .getBytes(UTF_8));
        }
    }

    @Override
    public void close() throws IOException {
        listener.close();
    }
}

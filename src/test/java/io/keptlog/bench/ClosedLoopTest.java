// SPDX-License-Identifier: Apache-2.0
package io.keptlog.bench;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;

import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(30)
class ClosedLoopTest {
    private static void answer(Socket client, String head) throws Exception {
        assertThat(client.getInputStream().read()).isEqualTo('?');
        client.getOutputStream().write((head + "\r\n\r\n").getBytes(US_ASCII));
    }

    @Test
    void aRefusedRequestIsRepeatedOnANewConnectionEvenIfTheServerIsSlowToCloseTheOldOne() throws Exception {
        try (var server = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
            server.setSoTimeout(10_000);
            var loop = new ClosedLoop(server.getLocalPort(), new byte[] {'?'}, 201, Set.of(503));
            var result = CompletableFuture.supplyAsync(() -> loop.run(1, 1));

            try (Socket first = server.accept()) {
                answer(first, "HTTP/1.1 503 \r\nRetry-After: 1\r\nConnection: close");
                try (Socket second = server.accept()) {
                    answer(second, "HTTP/1.1 201 ");
                    assertThat(result.get().refused()).isEqualTo(1);
                }
            }
        }
    }
}

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client.internal;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.UnknownHostException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;

/** The resolvers are fakes, so no name server is asked. */
@Timeout(value = 60, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class NameLookupsTest {
    private static final InetAddress ADDRESS = InetAddress.getLoopbackAddress();

    private final CompletableFuture<InetAddress> answer = new CompletableFuture<>();
    private final AtomicInteger questions = new AtomicInteger();
    private final NameLookups names = new NameLookups(host -> {
        questions.incrementAndGet();
        return List.of(host.equals("slow.test") ? answer.join() : ADDRESS);
    });

    @AfterEach
    void letGo() {
        answer.complete(ADDRESS);
    }

    @Test
    void requestsGiveUpOnAResolverThatHangsAndShareItsThread() throws Exception {
        try (var pool = new ConnectionPool(null, Duration.ofSeconds(1), names)) {
            Request request = Request.of("GET", "/ping", Duration.ofMillis(50));
            for (int i = 0; i < 5; i++) {
                assertThatThrownBy(() -> pool.exchange(Endpoint.of("http://slow.test"), request, null))
                        .hasMessage("the name slow.test was not resolved in time")
                        .matches(NoReply::wasNotSent);
            }
        }
        assertThat(questions).hasValueLessThanOrEqualTo(1);
        assertThat(names.addressesOf("other.test", later())).containsExactly(ADDRESS);
    }

    @Test
    void anInterruptEndsTheWait() {
        Thread.currentThread().interrupt();
        assertThatThrownBy(() -> names.addressesOf("slow.test", later())).isInstanceOf(InterruptedException.class);
    }

    @Test
    void anUnknownNameIsAskedForAgain() throws Exception {
        var appearing = new NameLookups(host -> {
            if (questions.getAndIncrement() == 0) {
                throw new UnknownHostException(host);
            }
            return List.of(ADDRESS);
        });
        assertThatThrownBy(() -> appearing.addressesOf("new.test", later()))
                .isInstanceOfSatisfying(
                        IOException.class,
                        e -> assertThat(NoReply.describe("it", e, "")).endsWith("unknown host."));
        assertThat(appearing.addressesOf("new.test", later())).containsExactly(ADDRESS);
    }

    /** Only Linux has a second loopback address by default. */
    @EnabledOnOs(OS.LINUX)
    @Test
    void requestsLeaveAnAddressThatIsUnavailableOrDown() throws Exception {
        var both = List.of(InetAddress.getByName("127.0.0.2"), ADDRESS);
        HttpServer good = answering(200, new InetSocketAddress(ADDRESS, 0));
        int port = good.getAddress().getPort();
        HttpServer bad = answering(503, new InetSocketAddress(both.getFirst(), port));
        Endpoint server = Endpoint.of("http://two.test:" + port);
        Duration patience = Duration.ofSeconds(30);
        Request write = Request.of("POST", "/", patience);
        try (var pool = new ConnectionPool(null, patience, new NameLookups(host -> both));
                var fresh = new ConnectionPool(null, patience, new NameLookups(host -> both))) {
            assertThat(pool.exchange(server, write, null).status()).isEqualTo(503);
            assertThat(pool.exchange(server, write, null).status()).isEqualTo(200);
            bad.stop(0);
            assertThat(fresh.exchange(server, write, null).status()).isEqualTo(200);
        } finally {
            bad.stop(0);
            good.stop(0);
        }
    }

    private static HttpServer answering(int status, InetSocketAddress address) throws IOException {
        HttpServer server = HttpServer.create(address, 0, "/", exchange -> {
            exchange.sendResponseHeaders(status, -1);
            exchange.close();
        });
        server.start();
        return server;
    }

    private static long later() {
        return System.nanoTime() + Duration.ofSeconds(30).toNanos();
    }
}

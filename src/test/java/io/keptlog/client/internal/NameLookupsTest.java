// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client.internal;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** The resolvers are fakes, so no name server is asked. */
@Timeout(value = 60, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class NameLookupsTest {
    private static final InetAddress ADDRESS = InetAddress.getLoopbackAddress();

    private final CompletableFuture<InetAddress> answer = new CompletableFuture<>();
    private final AtomicInteger questions = new AtomicInteger();
    private final NameLookups names = new NameLookups(host -> {
        questions.incrementAndGet();
        return host.equals("slow.test") ? answer.join() : ADDRESS;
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
        assertThat(names.addressOf("other.test", later())).isEqualTo(ADDRESS);
    }

    @Test
    void anInterruptEndsTheWait() {
        Thread.currentThread().interrupt();
        assertThatThrownBy(() -> names.addressOf("slow.test", later())).isInstanceOf(InterruptedException.class);
    }

    @Test
    void anUnknownNameIsAskedForAgain() throws Exception {
        var appearing = new NameLookups(host -> {
            if (questions.getAndIncrement() == 0) {
                throw new UnknownHostException(host);
            }
            return ADDRESS;
        });
        assertThatThrownBy(() -> appearing.addressOf("new.test", later()))
                .isInstanceOfSatisfying(IOException.class, e -> assertThat(NoReply.describe("it", e, ""))
                        .endsWith("unknown host."));
        assertThat(appearing.addressOf("new.test", later())).isEqualTo(ADDRESS);
    }

    private static long later() {
        return System.nanoTime() + Duration.ofSeconds(30).toNanos();
    }
}

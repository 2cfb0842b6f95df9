// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.metadata;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.domain.Deadline;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.Collections;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.zookeeper.client.StaticHostProvider;
import org.junit.jupiter.api.Test;

class QuickReconnectTest {
    @Test
    void aClientGoesThroughItsListWithoutResting() {
        var hosts = new StaticHostProvider(
                Collections.nCopies(3, new InetSocketAddress(InetAddress.getLoopbackAddress(), 1)));
        var attempts = new AtomicInteger();
        var deadline = Deadline.in(Duration.ofMinutes(1));

        // A single rest would outlast the deadline.
        QuickReconnect.skipRests(
                hosts,
                () -> hosts.next(Duration.ofMinutes(1).toMillis()) != null && attempts.incrementAndGet() < 10,
                deadline);

        assertThat(attempts).hasValue(10);
    }
}

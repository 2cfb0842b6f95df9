// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.keptlog.system.harness.Await;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.net.spi.InetAddressResolver;
import java.net.spi.InetAddressResolver.LookupPolicy;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** The system's resolver is a mock, so no name server is asked. */
@Timeout(60)
class NodeNamesTest {
    private static final Duration PATIENCE = Duration.ofSeconds(30);

    private final Map<String, String> records = new ConcurrentHashMap<>(Map.of("one", "127.0.0.1", "two", "127.0.0.2"));
    private final Set<String> hanging = ConcurrentHashMap.newKeySet();
    private final CountDownLatch hangs = new CountDownLatch(1);
    private final CountDownLatch end = new CountDownLatch(1);

    private final NodeNames names = new NodeNames(
            new InetAddressResolver() {
                @Override
                public Stream<InetAddress> lookupByName(String host, LookupPolicy policy) throws UnknownHostException {
                    if (hanging.contains(host)) {
                        hangs.countDown();
                        boolean _ = Deadline.in(Duration.ofMinutes(2)).await(end);
                    }
                    String address = records.get(host);
                    if (address == null) {
                        throw new UnknownHostException(host);
                    }
                    return Stream.of(InetAddress.ofLiteral(address));
                }

                @Override
                public String lookupByAddress(byte[] address) throws UnknownHostException {
                    throw new UnknownHostException();
                }
            },
            Duration.ofMillis(10));

    @AfterEach
    void endLookups() {
        end.countDown();
        names.close();
    }

    private String addressOf(String host) {
        try {
            return names.lookupByName(host, LookupPolicy.of(LookupPolicy.IPV4))
                    .findFirst()
                    .orElseThrow()
                    .getHostAddress();
        } catch (UnknownHostException e) {
            return "unknown";
        }
    }

    @Test
    void aLookupThatHangsHoldsUpNobody() throws Exception {
        names.watch("one");
        names.watch("two");
        assertThat(addressOf("one")).isEqualTo("127.0.0.1");

        hanging.add("one");
        hangs.await();
        records.put("two", "127.0.0.3");

        assertThat(addressOf("ONE")).isEqualTo("127.0.0.1");
        assertThat(names.lookupByAddress(new byte[] {127, 0, 0, 1})).isEqualTo("one");
        Await.until("the other name has moved", PATIENCE, () -> addressOf("two").equals("127.0.0.3"));
    }

    @Test
    void aNameThatHasNeverResolvedFailsAtOnce() throws Exception {
        names.watch("dead");
        assertThat(addressOf("dead")).isEqualTo("unknown");

        hanging.add("dead");
        hangs.await();

        assertThat(addressOf("dead")).isEqualTo("unknown");
    }

    @Test
    void aDeadNodeLosesItsAddressOnlyToAnotherNode() {
        names.watch("one");
        names.watch("two");
        assertThat(addressOf("one")).isEqualTo("127.0.0.1");

        records.remove("one");
        assertThat(addressOf("one")).isEqualTo("127.0.0.1");
        records.put("two", "127.0.0.1");

        Await.until("it is forgotten", PATIENCE, () -> addressOf("one").equals("unknown"));
        assertThat(addressOf("two")).isEqualTo("127.0.0.1");
    }

    @Test
    void otherNamesAreNotRemembered() {
        assertThat(addressOf("one")).isEqualTo("127.0.0.1");
        records.remove("one");
        assertThatThrownBy(() -> names.lookupByName("one", LookupPolicy.of(LookupPolicy.IPV4)))
                .isInstanceOf(UnknownHostException.class);
    }

    /** A JVM chooses its resolver once, with the class loader of whichever test looks a name up first. */
    @Test
    void aNewJvmUsesIt() throws Exception {
        Process jvm = new ProcessBuilder(
                        Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                        "-cp",
                        System.getProperty("java.class.path"),
                        Probe.class.getName())
                .redirectErrorStream(true)
                .start();
        try {
            assertThat(jvm.inputReader().lines()).contains("installed: true");
        } finally {
            jvm.destroyForcibly();
        }
    }

    static final class Probe {
        private Probe() {}

        public static void main(String[] args) {
            System.out.println("installed: " + (NodeNames.ofProcess() != null));
        }
    }
}

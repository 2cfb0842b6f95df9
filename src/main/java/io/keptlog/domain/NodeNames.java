// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain;

import com.google.common.net.InetAddresses;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.net.spi.InetAddressResolver;
import java.net.spi.InetAddressResolverProvider;
import java.time.Duration;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.LoggerFactory;

/**
 * The resolver of the process. It answers for the names of nodes at once, with their last known addresses, and looks
 * each of them up again on a thread of its own. All other names go to the system's resolver. ZooKeeper looks up a dead
 * server before each vote that it sends, under a lock, so a slow failure would stop the election. Thread-safe.
 */
public final class NodeNames implements InetAddressResolver {
    private static final Duration REFRESH_EVERY = Duration.ofSeconds(2);
    private static final Duration FIRST_ANSWER = Duration.ofSeconds(30);

    private static volatile @Nullable NodeNames installed;

    private final InetAddressResolver system;
    private final Duration refreshEvery;
    private final Map<String, Name> names = new ConcurrentHashMap<>();
    private volatile LookupPolicy policy = LookupPolicy.of(LookupPolicy.IPV4 | LookupPolicy.IPV6);

    /** The JVM finds this in {@code META-INF/services}, at its first lookup. */
    public static final class Provider extends InetAddressResolverProvider {
        @Override
        public InetAddressResolver get(Configuration configuration) {
            var names = new NodeNames(configuration.builtinResolver(), REFRESH_EVERY);
            installed = names;
            return names;
        }

        @Override
        public String name() {
            return "keptlog";
        }
    }

    NodeNames(InetAddressResolver system, Duration refreshEvery) {
        this.system = system;
        this.refreshEvery = refreshEvery;
    }

    /** Null if the JVM has chosen its resolver without this class, for example for an agent that started earlier. */
    public static @Nullable NodeNames ofProcess() {
        try {
            // The first lookup installs the resolver, and tells it the JVM's policy.
            InetAddress _ = InetAddress.getByName("localhost");
        } catch (UnknownHostException e) {
            LoggerFactory.getLogger(NodeNames.class).debug("this machine does not know localhost", e);
        }
        return installed;
    }

    /** From now on, only the first lookup of this name waits. That lasts as long as the process. */
    public void watch(String host) {
        if (!InetAddresses.isInetAddress(host)) {
            names.computeIfAbsent(host, Name::new).start();
        }
    }

    void close() {
        names.values().forEach(name -> name.refresh.close());
    }

    @Override
    public Stream<InetAddress> lookupByName(String host, LookupPolicy asked) throws UnknownHostException {
        // The JVM passes the same policy to every lookup.
        policy = asked;
        Name name = names.get(host.toLowerCase(Locale.ROOT));
        if (name == null) {
            return system.lookupByName(host, asked);
        }
        boolean _ = name.firstAnswerDue.await(name.answered);
        List<InetAddress> known = name.usable();
        if (known.isEmpty()) {
            throw new UnknownHostException(host);
        }
        return known.stream();
    }

    /** The JDK's HTTPS server asks for the name of each client. */
    @Override
    public String lookupByAddress(byte[] address) throws UnknownHostException {
        for (Name name : names.values()) {
            if (name.usable().stream().anyMatch(known -> Arrays.equals(known.getAddress(), address))) {
                return name.host;
            }
        }
        return system.lookupByAddress(address);
    }

    private final class Name {
        final String host;
        final PeriodicTask refresh;
        final CountDownLatch answered = new CountDownLatch(1);
        final Deadline firstAnswerDue = Deadline.in(FIRST_ANSWER);
        volatile List<InetAddress> addresses = List.of();
        volatile boolean resolves;
        private boolean started;

        Name(String host) {
            this.host = host;
            this.refresh = new PeriodicTask("lookup-" + host, refreshEvery, this::lookUp);
        }

        synchronized void start() {
            if (!started) {
                started = true;
                refresh.start(Duration.ZERO);
            }
        }

        private void lookUp() {
            try {
                addresses = system.lookupByName(host, policy).toList();
                resolves = true;
            } catch (UnknownHostException e) {
                resolves = false;
                // The logger is not static, because the logging itself may cause the first lookup.
                LoggerFactory.getLogger(NodeNames.class).debug("{} keeps its last address: {}", host, e.toString());
            } finally {
                answered.countDown();
            }
        }

        /** A container may get the address of a dead one, and its bookie must not answer in the other's name. */
        List<InetAddress> usable() {
            List<InetAddress> last = addresses;
            boolean taken = !resolves
                    && names.values().stream()
                            .anyMatch(other -> other.resolves && !Collections.disjoint(other.addresses, last));
            return taken ? List.of() : last;
        }
    }
}

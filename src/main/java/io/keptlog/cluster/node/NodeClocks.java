// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.node;

import com.google.common.collect.Sets;
import io.keptlog.cluster.support.ClockWitnesses;
import io.keptlog.cluster.support.NodeAddress;
import io.keptlog.cluster.support.NodeLogin;
import io.keptlog.domain.Deadline;
import java.io.IOException;
import java.net.HttpURLConnection;
import java.net.http.HttpResponse;
import java.time.Duration;
import java.time.Instant;
import java.time.format.DateTimeFormatter;
import java.time.format.DateTimeParseException;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeoutException;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Reads the clocks of the nodes from the header {@code Date} of their {@link StatusServer}. That answers before
 * their brokers have started, and in every release. Only the listed nodes vote. Thread-safe.
 */
public final class NodeClocks implements ClockWitnesses {
    private static final Logger LOG = LoggerFactory.getLogger(NodeClocks.class);

    /** The header has whole seconds. */
    private static final Duration CUT_OFF = Duration.ofMillis(500);

    private final List<String> nodes;
    private final Supplier<List<String>> live;
    private final String self;
    private final StatusClient client;

    /** @param live the nodes with a session, also further ones */
    public NodeClocks(String self, List<NodeAddress> nodes, Supplier<List<String>> live, NodeLogin login) {
        this.nodes = nodes.stream().map(NodeAddress::toString).toList();
        this.live = live;
        this.self = self;
        this.client = new StatusClient(nodes, login);
    }

    @Override
    public Map<String, Optional<Reading>> ask() {
        return ClockWitnesses.askAll(Sets.union(Set.copyOf(nodes), Set.copyOf(live.get())), this::timeOf);
    }

    @Override
    public boolean votes(String witness) {
        return nodes.contains(witness);
    }

    private Optional<Instant> timeOf(String node, Deadline deadline) {
        if (node.equals(self)) {
            return Optional.of(Instant.now());
        }
        try {
            HttpResponse<String> reply = client.get(NodeAddress.parse(node), deadline);
            return reply.headers()
                    .firstValue("Date")
                    .filter(date -> reply.statusCode() == HttpURLConnection.HTTP_OK)
                    .map(date -> Instant.from(DateTimeFormatter.RFC_1123_DATE_TIME.parse(date))
                            .plus(CUT_OFF));
        } catch (IOException
                | ExecutionException
                | TimeoutException
                | DateTimeParseException
                | IllegalArgumentException e) {
            LOG.debug("node {} has not told its time: {}", node, e.toString());
            return Optional.empty();
        }
    }

    @Override
    public void close() {
        client.close();
    }
}

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import static io.keptlog.client.internal.Transport.ANY_SERVER;

import io.keptlog.client.internal.Request;
import java.io.IOException;
import java.lang.System.Logger.Level;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import tools.jackson.databind.JsonNode;

/**
 * Knows which of the client's servers owns each partition of a topic, so that a request needs no second broker. It asks the configured URLs in the
 * background, and never learns an address from a reply. Every broker serves every partition, so an outdated owner only costs time. Thread-safe.
 */
final class PartitionOwners {
    static final int ANY_PARTITION = -1;

    private static final Duration ASK_TIMEOUT = Duration.ofSeconds(2);
    private static final long REFRESH_NANOS = TimeUnit.SECONDS.toNanos(5);
    /** The pause between questions doubles up to this time, while all partitions stay with their owners. */
    private static final long REFRESH_MAX_NANOS = TimeUnit.SECONDS.toNanos(30);
    /** A quiet topic would cause more questions than it has requests. */
    private static final int USES_PER_REFRESH = 8;

    private final ClientContext client;
    private final Request question;
    private Owners known = Owners.NONE;
    private long position = ThreadLocalRandom.current().nextInt();
    private long uses;
    private long refreshNanos = System.nanoTime();
    private long pauseNanos = REFRESH_NANOS;
    private boolean refreshing;

    /** @param rotation all partitions, also those without a known owner, with those of one server in a row */
    private record Owners(Map<Integer, Integer> servers, List<Integer> rotation) {
        static final Owners NONE = new Owners(Map.of(), List.of());

        boolean isComplete() {
            return servers.size() == rotation.size();
        }

        /** The server that owns all partitions, or ANY_SERVER. */
        int sole() {
            int first = servers.getOrDefault(0, ANY_SERVER);
            boolean same = isComplete()
                    && !rotation.isEmpty()
                    && Objects.equals(servers.get(rotation.get(0)), servers.get(rotation.get(rotation.size() - 1)));
            return same ? first : ANY_SERVER;
        }
    }

    PartitionOwners(ClientContext client, String topicPath) {
        this.client = client;
        this.question = Request.of("GET", topicPath + "/owned-partitions", ASK_TIMEOUT);
    }

    /** Asks at the second use already, for a worker, which lives long. Its first claim opens the partitions. */
    synchronized void askEarly() {
        uses = USES_PER_REFRESH - 2;
    }

    /** The index of the owner's URL, or ANY_SERVER. For ANY_PARTITION, that server must own all. */
    int serverOf(int partition) {
        if (client.servers() == 1) {
            return ANY_SERVER;
        }
        Owners owners = use();
        return partition == ANY_PARTITION ? owners.sole() : owners.servers.getOrDefault(partition, ANY_SERVER);
    }

    /** Each partition in turn, or ANY_PARTITION while no owners are known. The owner seldom changes from one call to the next. */
    synchronized int nextPartition() {
        List<Integer> rotation = use().rotation;
        return rotation.isEmpty() ? ANY_PARTITION : rotation.get(Math.floorMod(position++, rotation.size()));
    }

    private synchronized Owners use() {
        if (client.servers() > 1
                && ++uses >= USES_PER_REFRESH
                && !refreshing
                && System.nanoTime() - refreshNanos >= 0) {
            uses = 0;
            refreshing = client.tryInBackground(this::refresh);
        }

        return known;
    }

    private void refresh() {
        Owners found = Owners.NONE;
        try {
            found = ask();
        } catch (InterruptedException closing) {
            Thread.currentThread().interrupt();
        } finally {
            synchronized (this) {
                boolean steady = found.isComplete() && found.equals(known);
                pauseNanos = steady ? Math.min(REFRESH_MAX_NANOS, 2 * pauseNanos) : REFRESH_NANOS;
                known = found;
                refreshNanos = System.nanoTime() + pauseNanos;
                refreshing = false;
            }
        }
    }

    private Owners ask() throws InterruptedException {
        Map<Integer, Integer> servers = new HashMap<>();
        int current = client.currentServer();
        int count = 0;
        for (int step = 0; step < client.servers(); step++) {
            int server = (current + step) % client.servers();
            try {
                JsonNode reply = client.ask(server, question).json();
                count = Math.max(count, reply.path("partitions_count").asInt(0));
                reply.path("owned").forEach(partition -> servers.putIfAbsent(partition.asInt(), server));
            } catch (IOException e) {
                ClientContext.LOG.log(Level.DEBUG, "A server does not say which partitions it owns.", e);
                if (step == 0) {
                    return Owners.NONE;
                }
            }
            if (step == 0 && servers.size() == count) {
                // This may be a single node, and the other URLs its standbys, which must get nothing while it answers.
                return Owners.NONE;
            }
            if (servers.size() == count) {
                break;
            }
        }
        List<Integer> rotation = new ArrayList<>();
        for (int partition = 0; partition < count; partition++) {
            rotation.add(partition);
        }
        rotation.sort(Comparator.comparing(partition -> servers.getOrDefault(partition, ANY_SERVER)));
        return new Owners(servers, rotation);
    }
}

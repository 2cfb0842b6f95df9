// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.status;

import com.github.benmanes.caffeine.cache.Cache;
import com.github.benmanes.caffeine.cache.Caffeine;
import com.github.benmanes.caffeine.cache.Ticker;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;

/**
 * The clients of the last five minutes. Over HTTP a client is a user at an address. Thread-safe; limited to
 * {@link #CLIENTS_REMEMBERED_MAX}; lost when the process ends.
 */
public final class ClientRegistry {
    /** Clients that are remembered; the least recent ones are forgotten first. */
    private static final int CLIENTS_REMEMBERED_MAX = 10_000;

    private static final Duration REMEMBERED = Duration.ofMinutes(5);

    private final Cache<Origin, Client> clients;
    private final AtomicLong nextId = new AtomicLong(1);

    /** @param ticker the clock that decides when a client is forgotten */
    public ClientRegistry(Ticker ticker) {
        clients = Caffeine.newBuilder()
                .maximumSize(CLIENTS_REMEMBERED_MAX)
                .expireAfterAccess(REMEMBERED)
                .ticker(ticker)
                .executor(Runnable::run)
                .build();
    }

    private record Origin(int userId, String address) {}

    public record Client(long id, int userId, String address) {}

    /** Records that an authenticated user made a request from this address. */
    public void seen(int userId, String address) {
        var _ = clients.get(
                new Origin(userId, address),
                o -> new Client(nextId.getAndIncrement() & 0xFFFF_FFFFL, o.userId(), o.address()));
    }

    public List<Client> list() {
        clients.cleanUp();
        return clients.asMap().values().stream()
                .sorted(Comparator.comparingLong(Client::id))
                .toList();
    }

    public Client get(long id) {
        return list().stream()
                .filter(c -> c.id() == id)
                .findFirst()
                .orElseThrow(() ->
                        new KeptlogException(ErrorCode.CLIENT_NOT_FOUND, "Client " + id + " not found.", "client_id"));
    }
}

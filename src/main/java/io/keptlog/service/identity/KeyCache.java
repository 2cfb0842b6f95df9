// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.identity;

import com.google.common.base.Ascii;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.Finding;
import io.keptlog.domain.PeriodicTask;
import io.keptlog.domain.catalog.CatalogChange;
import io.keptlog.domain.catalog.IssuerKeys;
import io.keptlog.storage.Catalog;
import java.io.IOException;
import java.text.ParseException;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.time.temporal.ChronoUnit;
import java.util.Optional;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps the keys of one issuer current. They never expire: only a successful fetch, by any broker, replaces them. They are in the catalog,
 * so restarts, new brokers and restores have them while the issuer is away. Fetches run on a thread of their own. Thread-safe.
 */
final class KeyCache implements AutoCloseable {
    static final Duration REPORT_AFTER = Duration.ofMinutes(2);
    /** Anybody can send a token with an unknown key. */
    static final Duration ON_DEMAND_EVERY = Duration.ofSeconds(5);

    private static final Logger LOG = LoggerFactory.getLogger(KeyCache.class);
    private static final Duration FETCH_EVERY = Duration.ofMinutes(1);
    private static final Duration FETCH_WAIT = Duration.ofSeconds(3);
    private static final int REASON_MAX_CHARS = 500;

    private final Issuer issuer;
    private final Catalog catalog;
    private final InstantSource clock;
    private final PeriodicTask task;
    private final AtomicReference<Known> known = new AtomicReference<>(new Known(KeySet.EMPTY, null));

    private volatile @Nullable Outage outage;
    /** Opens when the next fetch to begin has ended. Guarded by this. */
    private CountDownLatch nextFetch = new CountDownLatch(1);
    /** Guarded by this. */
    private @Nullable Demand demand;

    /** The keys count while the catalog has {@code stored}. They are newer than that if the catalog has not taken them yet. */
    private record Known(KeySet keys, @Nullable IssuerKeys stored) {}

    private record Outage(Instant since, String reason) {}

    private record Demand(Instant at, Deadline waitUntil, CountDownLatch fetched) {}

    KeyCache(Issuer issuer, Catalog catalog, InstantSource clock) {
        this.issuer = issuer;
        this.catalog = catalog;
        this.clock = clock;
        this.task = new PeriodicTask("issuer-" + issuer.name(), FETCH_EVERY, this::refresh);
    }

    void start() {
        task.start(Duration.ZERO);
    }

    Issuer issuer() {
        return issuer;
    }

    /** Does no I/O. */
    KeySet current() {
        return known.updateAndGet(last -> {
                    IssuerKeys stored = stored();
                    return stored == null || stored.equals(last.stored) ? last : new Known(parse(stored), stored);
                })
                .keys;
    }

    private @Nullable IssuerKeys stored() {
        IssuerKeys stored = catalog.state().issuerKeys().get(issuer.name());
        return stored != null && stored.url().equals(issuer.url()) ? stored : null;
    }

    private static KeySet parse(IssuerKeys stored) {
        try {
            return KeySet.parse(stored.jwks());
        } catch (ParseException e) {
            throw new IllegalStateException("the catalog has invalid keys of " + stored.url(), e);
        }
    }

    /** For a token that no known key has signed: briefly waits for a fetch, which such tokens share. */
    KeySet latest() {
        Demand shared = demand();
        boolean _ = shared.waitUntil.await(shared.fetched);
        return current();
    }

    private synchronized Demand demand() {
        Instant now = clock.instant();
        if (demand == null || Duration.between(demand.at, now).abs().compareTo(ON_DEMAND_EVERY) >= 0) {
            demand = new Demand(now, Deadline.in(FETCH_WAIT), nextFetch);
            task.wake();
        }
        return demand;
    }

    private synchronized CountDownLatch beginFetch() {
        CountDownLatch fetched = nextFetch;
        nextFetch = new CountDownLatch(1);
        return fetched;
    }

    void refresh() {
        CountDownLatch fetched = beginFetch();
        KeySet keys;
        try {
            keys = KeySet.parse(issuer.keys().fetch());
            known.set(new Known(keys, stored()));
        } catch (IOException | ParseException | RuntimeException e) {
            failed(e);
            return;
        } finally {
            fetched.countDown();
        }
        if (keys.isEmpty()) {
            failed(new IOException("It has no key for signatures with EC, or with RSA of at least 2048 bits."));
        } else if (outage != null) {
            outage = null;
            LOG.info("The keys of an issuer can be fetched again: issuer={}", issuer.name());
        }
        var wanted = new IssuerKeys(issuer.url(), keys.json());
        if (!wanted.equals(stored())) {
            catalog.change(state -> new CatalogChange.IssuerKeysFetched(issuer.name(), wanted));
            known.set(new Known(keys, wanted));
            LOG.info("Stored the new keys of an issuer: issuer={}", issuer.name());
        }
    }

    private void failed(Exception cause) {
        String text =
                cause instanceof IOException ? cause.getMessage() : "Its keys cannot be read: " + cause.getMessage();
        String reason =
                Ascii.truncate(String.valueOf(text), REASON_MAX_CHARS, "…").replaceAll("\\p{Cc}", "?");
        Outage before = outage;
        outage = new Outage(before == null ? clock.instant() : before.since, reason);
        if (before == null) {
            LOG.warn("The keys of an issuer cannot be fetched: issuer={} reason={}", issuer.name(), reason);
        }
    }

    /** Why the last fetch has failed. */
    Optional<String> failure() {
        return Optional.ofNullable(outage).map(Outage::reason);
    }

    Optional<Finding> finding() {
        Outage now = outage;
        if (now == null) {
            return Optional.empty();
        }
        String text = "The keys of the issuer " + issuer.name() + " could not be fetched since "
                + now.since.truncatedTo(ChronoUnit.SECONDS);
        if (current().isEmpty()) {
            return Optional.of(Finding.critical(
                    Finding.Reason.ISSUER_UNREACHABLE, text + ", so all of its tokens are refused. " + now.reason));
        }
        return clock.instant().isBefore(now.since.plus(REPORT_AFTER))
                ? Optional.empty()
                : Optional.of(Finding.warning(
                        Finding.Reason.ISSUER_UNREACHABLE, text + ", so the last ones stay in use. " + now.reason));
    }

    /** Does not wait for an issuer that hangs. */
    @Override
    public void close() {
        boolean _ = task.end(Duration.ofMillis(100));
    }
}

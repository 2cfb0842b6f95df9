// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import io.keptlog.client.internal.Backoff;
import java.io.IOException;
import java.time.Duration;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;

/**
 * Extends a worker's claims until the server has the outcomes of their jobs. Each partition gets one request for that,
 * which waits neither for outcomes nor for an earlier extension. It marks lost claims and cancelled jobs, and then rings
 * the alarm, so that the dispatcher stops their handlers. Thread-safe.
 */
final class Leases {
    private static final int EXTENSIONS_PER_LEASE = 3;
    /** An extension also carries the jobs' progress, and its reply says which of them are cancelled. */
    private static final long INTERVAL_MAX_MILLIS = 2_000;

    private static final long REQUEST_MIN_MILLIS = 1_000;

    private final WorkerContext worker;
    private final WorkRequests requests;
    private final Executor threads;
    private final Backoff backoff = new Backoff();
    private final Set<Claim> claims = new LinkedHashSet<>();
    /** It means nothing while there are no claims. */
    private long dueNanos;

    Leases(WorkerContext worker, WorkRequests requests, Executor threads) {
        this.worker = worker;
        this.requests = requests;
        this.threads = threads;
    }

    synchronized void add(Claim claim) {
        long nanos = claim.arrivedNanos + intervalNanos(claim);
        dueNanos = claims.isEmpty() ? nanos : dueNanos;
        claims.add(claim);
        extendBy(nanos);
    }

    synchronized void remove(Claim claim) {
        claims.remove(claim);
    }

    private static long intervalNanos(Claim claim) {
        return TimeUnit.MILLISECONDS.toNanos(Math.min(claim.leaseMillis / EXTENSIONS_PER_LEASE, INTERVAL_MAX_MILLIS));
    }

    private void extendBy(long nanos) {
        dueNanos = nanos - dueNanos < 0 ? nanos : dueNanos;
        worker.alarm().ringBy(dueNanos);
    }

    /** Begins the extensions if they are due, and sets the alarm for the next ones. */
    synchronized void tick(long nowNanos) {
        claims.removeIf(claim -> claim.isLost);
        if (claims.isEmpty() || !worker.alarm().hasCome(dueNanos, nowNanos)) {
            return;
        }
        dueNanos = nowNanos
                + claims.stream().mapToLong(Leases::intervalNanos).min().orElseThrow();
        worker.alarm().ringBy(dueNanos);
        for (List<Claim> ofPartition : claims.stream()
                .collect(Collectors.groupingBy(claim -> claim.partition))
                .values()) {
            threads.execute(() -> extend(ofPartition));
        }
    }

    private void extend(List<Claim> some) {
        long leaseMillis = some.getFirst().leaseMillis;
        try {
            requests.extend(some, Duration.ofMillis(Math.max(leaseMillis / EXTENSIONS_PER_LEASE, REQUEST_MIN_MILLIS)));
            succeeded();
            worker.notifier().succeeded();
        } catch (IOException e) {
            if (worker.notifier().isFinal(e)) {
                some.forEach(claim -> claim.isLost = true);
            } else if (retrySoon(some, e)) {
                worker.notifier().failed(e);
            }
        } catch (InterruptedException ended) {
            Thread.currentThread().interrupt();
        }
        worker.alarm().ringBy(System.nanoTime());
    }

    private synchronized void succeeded() {
        backoff.reset();
    }

    /** Returns false if the claims have ended. After a restart a claim gets its whole lease again, so an outage alone ends none. */
    private synchronized boolean retrySoon(List<Claim> some, IOException failure) {
        boolean isNeeded = some.stream().anyMatch(claims::contains);
        if (isNeeded) {
            extendBy(System.nanoTime() + TimeUnit.MILLISECONDS.toNanos(backoff.nextMillis(failure)));
        }
        return isNeeded;
    }
}

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client.tasks;

import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/**
 * One transaction of the database, as the outbox knows it. A {@link TransactionSource} creates one for each
 * transaction, in that transaction's thread, and reports its end. One that has no rows costs nothing.
 */
public final class OutboxTransaction {
    private final Thread thread = Thread.currentThread();
    private volatile @Nullable Joined joined;
    private volatile boolean isOpen = true;

    /**
     * @param jobs by the id of their row, the addresses of the jobs that the relay has not sent yet
     * @param relayed completes when this process's relay has had its turn at the rows
     */
    private record Joined(
            String id, OutboxRelay relay, Map<String, List<JobAddress>> jobs, CompletableFuture<Void> relayed) {}

    /** Call this when the transaction has committed, or if nobody knows whether it has. It does not block. */
    public void committed() {
        Joined rows = end();
        if (rows != null) {
            rows.relay.send(this);
        }
    }

    public void rolledBack() {
        Joined rows = end();
        if (rows != null) {
            rows.relay.forget(this);
        }
    }

    /** Says that the caller will end the transaction without a word, so that the relay must look for its rows. */
    void leftToCaller() {
        Joined rows = end();
        if (rows != null) {
            rows.relay.watch(this);
        }
    }

    private @Nullable Joined end() {
        boolean wasOpen = isOpen;
        isOpen = false;
        return wasOpen ? joined : null;
    }

    /** Call this before each insert. */
    void join(OutboxRelay relay, Map<String, List<JobAddress>> jobs) {
        if (joined == null) {
            joined = new Joined(
                    UUID.randomUUID().toString(), relay, new ConcurrentHashMap<>(), new CompletableFuture<>());
            relay.remember(this);
        }
        joined().jobs.putAll(jobs);
        jobs.forEach((rowId, addresses) -> {
            addresses.forEach(address -> address.transaction = this);
            if (addresses.getFirst().id == null) {
                relay.awaitIds(rowId, addresses);
            }
        });
    }

    private Joined joined() {
        return Objects.requireNonNull(joined);
    }

    /** The column {@code tx} of its rows. */
    String id() {
        return joined().id;
    }

    boolean isOpen() {
        return isOpen;
    }

    /** Whether this thread would wait for itself if it waited for one of the transaction's jobs. */
    boolean isOpenInThisThread() {
        return isOpen && thread.equals(Thread.currentThread());
    }

    /** Tells the handles of a row's jobs where the server has stored them. */
    void stored(String rowId, List<JobAddress> receipts) {
        JobAddress.storedAs(joined().jobs.remove(rowId), receipts);
    }

    CompletableFuture<Void> relayed() {
        return joined().relayed;
    }
}

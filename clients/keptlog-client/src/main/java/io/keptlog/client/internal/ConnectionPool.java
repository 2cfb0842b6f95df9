// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client.internal;

import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.http.HttpConnectTimeoutException;
import java.net.http.HttpTimeoutException;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashSet;
import java.util.Iterator;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import javax.net.ssl.SSLContext;
import org.apache.hc.core5.http.HttpStatus;
import org.jspecify.annotations.Nullable;

/**
 * Gives each request a connection of its own, and keeps it for the next. Every connection has a deadline: that of its request, or the end of
 * its idle time. One thread closes those that are overdue; it runs only while there are connections, and requests seldom wake it. Thread-safe.
 */
final class ConnectionPool implements AutoCloseable {
    private static final Duration CONNECT_TIMEOUT = Duration.ofSeconds(10);
    /** The addresses of a name share the time to connect, but each gets this much while it lasts. */
    private static final Duration CONNECT_MIN = Duration.ofSeconds(3);
    /** Keeps differences of System.nanoTime from overflowing. */
    private static final Duration TIMEOUT_MAX = Duration.ofDays(36_500);

    private final @Nullable Supplier<SSLContext> tls;
    private final long idleNanos;
    private final NameLookups names;
    private final FailedAddresses failed = new FailedAddresses();
    private final Set<Entry> all = new HashSet<>();
    /** The most recently used comes first, so that spare ones expire. */
    private final Deque<Entry> idle = new ArrayDeque<>();

    private boolean watched;
    private long nextLookNanos;
    private boolean closed;

    private static final class Entry {
        final HttpConnection connection;
        final InetSocketAddress address;
        final List<InetSocketAddress> ofItsName;
        long deadlineNanos;
        volatile boolean overdue;

        Entry(HttpConnection connection, InetSocketAddress address, List<InetSocketAddress> ofItsName) {
            this.address = address;
            this.ofItsName = ofItsName;
            this.connection = connection;
        }
    }

    /** @param tls null for that of the Java runtime */
    ConnectionPool(@Nullable Supplier<SSLContext> tls, Duration idleTime) {
        this(tls, idleTime, new NameLookups(host -> List.of(InetAddress.getAllByName(host))));
    }

    ConnectionPool(@Nullable Supplier<SSLContext> tls, Duration idleTime, NameLookups names) {
        this.names = names;
        this.tls = tls;
        this.idleNanos = idleTime.toNanos();
    }

    /**
     * Sends the request. Its timeout covers everything from the connect to the last byte of the response. The server may close an idle
     * connection just as the request leaves; a safe request is then sent once more, on a new connection.
     */
    Answer exchange(Endpoint server, Request request, @Nullable String authorization)
            throws IOException, InterruptedException {
        if (Thread.interrupted()) {
            throw new InterruptedException();
        }
        Duration timeout = shorter(request.timeout(), TIMEOUT_MAX);
        long deadlineNanos = System.nanoTime() + timeout.toNanos();
        Entry reused = reuse(server, deadlineNanos);
        if (reused != null) {
            try {
                Answer answer = exchange(reused, request, authorization, timeout);
                // Some proxies send a 408 before they close an idle connection.
                if (!request.isSafe() || answer.status() != HttpStatus.SC_REQUEST_TIMEOUT) {
                    return answer;
                }
            } catch (IOException e) {
                if (!request.isSafe() || reused.overdue || reused.connection.hasResponse()) {
                    throw e;
                }
            }
        }
        Duration left = reused == null ? timeout : Duration.ofNanos(Math.max(0, deadlineNanos - System.nanoTime()));
        return exchange(
                connect(server, shorter(left, CONNECT_TIMEOUT), deadlineNanos), request, authorization, timeout);
    }

    private Answer exchange(Entry entry, Request request, @Nullable String authorization, Duration timeout)
            throws IOException, InterruptedException {
        try {
            Answer answer = entry.connection.exchange(request, authorization);
            if (Transport.UNAVAILABLE.contains(answer.status())) {
                failed.add(entry.address);
            }
            return answer;
        } catch (IOException e) {
            throwIfInterrupted();
            failed.add(entry.address);
            throw entry.overdue ? new HttpTimeoutException("it took longer than " + text(timeout)) : named(e);
        } finally {
            release(entry);
        }
    }

    private @Nullable Entry reuse(Endpoint server, long deadlineNanos) {
        Entry entry = takeIdle(server, deadlineNanos);
        while (entry != null && (failed.hasBetter(entry.address, entry.ofItsName) || entry.connection.isStale())) {
            discard(entry);
            entry = takeIdle(server, deadlineNanos);
        }
        return entry;
    }

    private synchronized @Nullable Entry takeIdle(Endpoint server, long deadlineNanos) {
        for (Iterator<Entry> entries = idle.iterator(); entries.hasNext(); ) {
            Entry entry = entries.next();
            if (entry.connection.server().url().equals(server.url())) {
                entries.remove();
                closeAt(entry, deadlineNanos);
                return entry;
            }
        }
        return null;
    }

    /** Tries each address of the server's name, or of its proxy's. */
    private Entry connect(Endpoint server, Duration timeout, long deadlineNanos)
            throws IOException, InterruptedException {
        long endNanos = System.nanoTime() + timeout.toNanos();
        InetSocketAddress proxy = server.proxy();
        try {
            List<InetSocketAddress> addresses = failed.bestFirst(resolve(
                    proxy != null ? proxy : InetSocketAddress.createUnresolved(server.host(), server.port()),
                    endNanos));
            IOException failure = null;
            for (int i = 0; ; i++) {
                long leftNanos = endNanos - System.nanoTime();
                if (failure != null && (i == addresses.size() || leftNanos <= 0)) {
                    throw failure;
                }
                var entry = new Entry(new HttpConnection(server), addresses.get(i), addresses);
                long shareNanos = Math.max(CONNECT_MIN.toNanos(), leftNanos / (addresses.size() - i));
                try {
                    open(entry, proxy != null, Math.min(leftNanos, shareNanos));
                    closeAt(entry, deadlineNanos);
                    return entry;
                } catch (IOException e) {
                    throwIfInterrupted();
                    failed.add(entry.address);
                    // A bad certificate says more than an address at which nobody listens.
                    if (failure == null || NoReply.isTlsMismatch(e)) {
                        Duration waited = shareNanos < leftNanos ? Duration.ofNanos(shareNanos) : timeout;
                        failure = entry.overdue
                                ? new HttpConnectTimeoutException("connecting took longer than " + text(waited))
                                : e;
                    }
                }
            }
        } catch (IOException e) {
            throwIfInterrupted();
            throw NoReply.wasNotSent(e) ? e : new NoReply.NotConnected(named(e));
        }
    }

    private List<InetSocketAddress> resolve(InetSocketAddress peer, long deadlineNanos)
            throws IOException, InterruptedException {
        if (!peer.isUnresolved()) {
            return List.of(peer);
        }
        return names.addressesOf(peer.getHostString(), deadlineNanos).stream()
                .map(address -> new InetSocketAddress(address, peer.getPort()))
                .toList();
    }

    private void open(Entry entry, boolean isProxy, long timeoutNanos) throws IOException {
        boolean connected = false;
        try {
            add(entry, System.nanoTime() + timeoutNanos);
            entry.connection.connect(entry.address, isProxy, tls);
            connected = true;
        } finally {
            if (!connected) {
                discard(entry);
            }
        }
    }

    private static void throwIfInterrupted() throws InterruptedException {
        if (Thread.interrupted()) {
            throw new InterruptedException();
        }
    }

    private synchronized IOException named(IOException failure) {
        return closed ? new IOException("the client was closed", failure) : failure;
    }

    private synchronized void add(Entry entry, long deadlineNanos) throws IOException {
        if (closed) {
            throw new IOException("the client was closed");
        }
        if (!watched) {
            var thread = new Thread(null, this::watch, "keptlog-deadlines", 0, false);
            thread.setDaemon(true);
            thread.start();
            watched = true;
        }
        all.add(entry);
        closeAt(entry, deadlineNanos);
    }

    private synchronized void closeAt(Entry entry, long deadlineNanos) {
        entry.deadlineNanos = deadlineNanos;
        if (deadlineNanos - nextLookNanos < 0) {
            notifyAll();
        }
    }

    private synchronized void release(Entry entry) {
        if (entry.connection.isReusable() && !entry.overdue && !closed) {
            idle.addFirst(entry);
            closeAt(entry, System.nanoTime() + idleNanos);
        } else {
            discard(entry);
        }
    }

    private synchronized void discard(Entry entry) {
        all.remove(entry);
        entry.connection.close();
    }

    private synchronized void watch() {
        try {
            while (!all.isEmpty()) {
                long nowNanos = System.nanoTime();
                long waitNanos = closeOverdue(nowNanos);
                nextLookNanos = nowNanos + waitNanos;
                TimeUnit.NANOSECONDS.timedWait(this, all.isEmpty() ? 0 : waitNanos);
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        } finally {
            // Without this thread, no request would have a deadline. The next connection starts another.
            watched = false;
            closeAll();
        }
    }

    /** Returns the time until the next deadline. */
    private long closeOverdue(long nowNanos) {
        long waitNanos = idleNanos;
        for (Entry entry : all.toArray(new Entry[0])) {
            long leftNanos = entry.deadlineNanos - nowNanos;
            if (leftNanos > 0) {
                waitNanos = Math.min(waitNanos, leftNanos);
            } else {
                entry.overdue = true;
                idle.removeLastOccurrence(entry);
                discard(entry);
            }
        }
        return waitNanos;
    }

    private void closeAll() {
        all.forEach(entry -> entry.connection.close());
        all.clear();
        idle.clear();
    }

    /** Also ends the requests that are under way. */
    @Override
    public synchronized void close() {
        closed = true;
        closeAll();
        notifyAll();
    }

    private static Duration shorter(Duration one, Duration other) {
        return one.compareTo(other) < 0 ? one : other;
    }

    private static String text(Duration time) {
        long millis = time.toMillis();
        return millis % 1_000 == 0 ? millis / 1_000 + " s" : millis + " ms";
    }
}

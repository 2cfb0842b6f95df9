// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client.internal;

import java.io.IOException;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.net.http.HttpConnectTimeoutException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

/**
 * Resolves the names of servers and proxies within a deadline. The system's resolver has none and ignores interrupts, so it runs on another thread:
 * at most one for a name, however many requests have given up on it. Thread-safe.
 */
final class NameLookups {
    private final Resolver resolver;
    private final Map<String, Future<List<InetAddress>>> latest = new HashMap<>();

    interface Resolver {
        List<InetAddress> addressesOf(String host) throws UnknownHostException;
    }

    NameLookups(Resolver resolver) {
        this.resolver = resolver;
    }

    List<InetAddress> addressesOf(String host, long deadlineNanos) throws IOException, InterruptedException {
        try {
            return lookup(host).get(deadlineNanos - System.nanoTime(), TimeUnit.NANOSECONDS);
        } catch (TimeoutException e) {
            throw new TimedOut(host);
        } catch (ExecutionException e) {
            throw new IOException("the name " + host + " could not be resolved", e.getCause());
        }
    }

    private synchronized Future<List<InetAddress>> lookup(String host) {
        Future<List<InetAddress>> begun = latest.get(host);
        if (begun != null && !begun.isDone()) {
            return begun;
        }
        var task = new FutureTask<>(() -> resolver.addressesOf(host));
        var thread = new Thread(null, task, "keptlog-resolver", 0, false);
        thread.setDaemon(true);
        thread.start();
        latest.put(host, task);
        return task;
    }

    static final class TimedOut extends HttpConnectTimeoutException {
        private static final long serialVersionUID = 1;

        TimedOut(String host) {
            super("the name " + host + " was not resolved in time");
        }
    }
}

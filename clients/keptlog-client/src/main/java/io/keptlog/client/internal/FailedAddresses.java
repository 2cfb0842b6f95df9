// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client.internal;

import java.net.InetSocketAddress;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/** Remembers which addresses have failed, so that the other addresses of their name get a turn. Thread-safe. */
final class FailedAddresses {
    private static final int REMEMBERED_MAX = 256;

    /** Oldest first. */
    private final Map<InetSocketAddress, Long> failedNanos = new LinkedHashMap<>();

    synchronized void add(InetSocketAddress address) {
        failedNanos.remove(address);
        failedNanos.put(address, System.nanoTime());
        if (failedNanos.size() > REMEMBERED_MAX) {
            failedNanos.remove(failedNanos.keySet().iterator().next());
        }
    }

    /** The address that has failed last comes last. */
    synchronized List<InetSocketAddress> bestFirst(List<InetSocketAddress> addresses) {
        List<InetSocketAddress> oldestFirst = List.copyOf(failedNanos.keySet());
        return addresses.stream()
                .sorted(Comparator.comparingInt(oldestFirst::indexOf))
                .toList();
    }

    /** Whether this address has failed lately, and another one of its name has not. */
    synchronized boolean hasBetter(InetSocketAddress address, List<InetSocketAddress> ofItsName) {
        return hasFailedLately(address) && !ofItsName.stream().allMatch(this::hasFailedLately);
    }

    private boolean hasFailedLately(InetSocketAddress address) {
        Long nanos = failedNanos.get(address);
        return nanos != null && System.nanoTime() - nanos < Transport.AVOIDED.toNanos();
    }
}

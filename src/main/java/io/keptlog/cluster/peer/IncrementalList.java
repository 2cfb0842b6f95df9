// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.peer;

import com.google.common.collect.Sets;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.LongFunction;

/**
 * A list that one broker polls from another, of which only the changes are sent, as in Kafka's incremental fetch. Each side keeps the last version. If their
 * versions differ, after a lost response or because another broker has asked, the whole list is sent. Thread-safe.
 *
 * @param <T> a value; the order of the list is not kept
 */
final class IncrementalList<T> {
    private final AtomicReference<Version<T>> last = new AtomicReference<>(new Version<>(0, Set.of()));

    private record Version<T>(long id, Set<T> entries) {}

    /** @param whole whether the added entries replace all that the caller has */
    record Changes<T>(long version, boolean whole, List<T> added, List<T> removed) {}

    /** For the broker that answers. */
    Changes<T> changesSince(long version, List<T> entries) {
        var now = new Version<T>(ThreadLocalRandom.current().nextLong(1, Long.MAX_VALUE), new HashSet<>(entries));
        Version<T> before = last.getAndSet(now);
        return before.id != version
                ? new Changes<>(now.id, true, entries, List.of())
                : new Changes<>(
                        now.id,
                        false,
                        List.copyOf(Sets.difference(now.entries, before.entries)),
                        List.copyOf(Sets.difference(before.entries, now.entries)));
    }

    /** For the broker that asks. Returns the whole list as it was during this call, and never an earlier one. */
    List<T> fetch(LongFunction<Changes<T>> changesSince) {
        Version<T> before = Objects.requireNonNull(last.get());
        Changes<T> changes = changesSince.apply(before.id);
        Set<T> entries = changes.whole ? new HashSet<>() : new HashSet<>(before.entries);
        changes.removed.forEach(entries::remove);
        entries.addAll(changes.added);
        last.set(new Version<>(changes.version, entries));
        return List.copyOf(entries);
    }
}

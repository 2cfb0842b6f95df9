// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain.catalog;

import io.keptlog.domain.claims.QueueEntry;
import java.util.Collections;
import java.util.SortedMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * A topic of SNS. It stores no message, but names the queues of its stream that get a copy of each. It is stored as JSON: the names of the components must
 * not change.
 *
 * @param attributes by their names in SNS, without those that have their default
 * @param subscriptions by the name of the queue
 */
public record SnsTopicEntry(
        String name,
        long createdAtMicros,
        SortedMap<String, String> attributes,
        SortedMap<String, String> tags,
        SortedMap<String, Subscription> subscriptions) {
    public SnsTopicEntry {
        attributes = Collections.unmodifiableSortedMap(new TreeMap<>(attributes));
        tags = Collections.unmodifiableSortedMap(new TreeMap<>(tags));
        subscriptions = Collections.unmodifiableSortedMap(new TreeMap<>(subscriptions));
    }

    /**
     * @param id a UUID, which ends its ARN
     * @param queue its name. The queue may be missing
     * @param raw whether the queue gets the message itself instead of an envelope
     * @param filterPolicy empty if it has none
     * @param filtersBody whether the policy looks at the body instead of the attributes
     * @param dropped whether it takes no message, because its definitions file no longer declares it
     */
    public record Subscription(
            String id, String queue, boolean raw, String filterPolicy, boolean filtersBody, boolean dropped) {
        public Subscription(String id, String queue, boolean raw, String filterPolicy, boolean filtersBody) {
            this(id, queue, raw, filterPolicy, filtersBody, false);
        }

        public Subscription asDropped() {
            return new Subscription(id, queue, raw, filterPolicy, filtersBody, true);
        }
    }

    public boolean fifo() {
        return QueueEntry.isFifo(name);
    }

    public @Nullable Subscription findSubscription(String id) {
        return subscriptions.values().stream()
                .filter(one -> one.id.equals(id))
                .findFirst()
                .orElse(null);
    }

    public SnsTopicEntry with(Subscription subscription) {
        var next = new TreeMap<>(subscriptions);
        next.put(subscription.queue, subscription);
        return new SnsTopicEntry(name, createdAtMicros, attributes, tags, next);
    }

    public SnsTopicEntry withoutSubscription(String id) {
        var next = new TreeMap<>(subscriptions);
        next.values().removeIf(one -> one.id.equals(id));
        return new SnsTopicEntry(name, createdAtMicros, attributes, tags, next);
    }
}

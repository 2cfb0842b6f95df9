// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain;

import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Counts the outcomes of an SNS topic's messages. Each valid message of a call counts as published, repeated or failed.
 *
 * @param unrouted those of the published ones that have reached no queue
 * @param repeated all of their copies were stored already
 * @param failed their call got an error, but some queues may have them
 * @param queues for the published ones, by the queue of each subscription
 * @param refusals null if there were none
 */
public record SnsCounts(
        long published,
        long unrouted,
        long repeated,
        long failed,
        Map<String, Copies> queues,
        @Nullable Refusals refusals) {
    public static final SnsCounts NONE = new SnsCounts(0, 0, 0, 0, Map.of());

    public SnsCounts(long published, long unrouted, long repeated, long failed, Map<String, Copies> queues) {
        this(published, unrouted, repeated, failed, queues, null);
    }

    /** The calls that were refused as invalid, with the time and the reason of the last one. */
    public record Refusals(long calls, long lastAtMicros, String lastReason) {
        Refusals plus(@Nullable Refusals other) {
            if (other == null) {
                return this;
            }
            Refusals last = other.lastAtMicros > lastAtMicros ? other : this;
            return new Refusals(calls + other.calls, last.lastAtMicros, last.lastReason);
        }
    }

    /** @param missing copies that were dropped because the queue did not exist */
    public record Copies(long delivered, long filtered, long missing) {
        public static final Copies NONE = new Copies(0, 0, 0);

        public Copies plus(Copies other) {
            return new Copies(delivered + other.delivered, filtered + other.filtered, missing + other.missing);
        }
    }

    /** With the names that metrics show. */
    public record OfTopic(String stream, String topic, SnsCounts counts) {}

    public long refusedCalls() {
        return refusals == null ? 0 : refusals.calls;
    }

    public Copies queue(String name) {
        return queues.getOrDefault(name, Copies.NONE);
    }

    public SnsCounts plus(SnsCounts other) {
        var all = new TreeMap<>(queues);
        other.queues.forEach((name, copies) -> all.merge(name, copies, Copies::plus));
        return new SnsCounts(
                published + other.published,
                unrouted + other.unrouted,
                repeated + other.repeated,
                failed + other.failed,
                all,
                refusals == null ? other.refusals : refusals.plus(other.refusals));
    }
}

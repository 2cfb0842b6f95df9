// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain.claims;

import io.keptlog.domain.message.Slice;
import io.keptlog.domain.message.Slice.Gap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * The reply to a claim or a receive: the messages that the worker got, and their lease.
 *
 * @param offsets ascending, except that a receive has them key by key; empty if there was nothing to claim
 * @param deliveries for each offset, how often it was delivered, including this time
 * @param gaps messages that the group found missing since its last claim in this partition
 * @param past what happened to these messages before; null if nothing special did
 * @param messages contains all of these, if another broker has sent them with the grant. It pins no memory, and is not
 *     part of the JSON
 * @param filled null unless this is the reply to a {@link ClaimCall.Fill}
 */
public record Grant(
        long token,
        long leaseMillis,
        long[] offsets,
        int[] deliveries,
        List<Gap> gaps,
        @Nullable Past past,
        @Nullable Slice messages,
        @Nullable Filled filled) {
    public static final Grant NOTHING = new Grant(0, 0, new long[0], new int[0], List.of(), null);

    /**
     * @param leaseExpired whether the one message of this claim comes alone because a lease on it has run out
     * @param copies by offset, of the messages that were moved as dead letters and then retried
     * @param returnedMillis by offset, the Unix time of that retry, where it is known
     * @param batches one for each last job among these messages; null if there is none
     */
    public record Past(
            boolean leaseExpired,
            Map<Long, DeadLetterCopy> copies,
            @Nullable Map<Long, Long> returnedMillis,
            @Nullable List<BatchCounts> batches) {
        public static final Past NONE = new Past(false, Map.of(), null, null);

        /** 0 unless the job has come back from a dead letter topic. */
        public long returnedAtMillis(long offset) {
            return returnedMillis == null ? 0 : returnedMillis.getOrDefault(offset, 0L);
        }
    }

    /**
     * @param prefetched whether the end of the lease would count as a delivery for none of the jobs
     * @param alone whether the claim's one job must be the only one of the worker's reply
     * @param lastReasons by offset, the reason with which a job last came back, where it has one
     */
    public record Filled(boolean prefetched, boolean alone, long payloadBytes, Map<Long, String> lastReasons) {}

    public Grant(long token, long leaseMillis, long[] offsets, int[] deliveries, List<Gap> gaps, @Nullable Past past) {
        this(token, leaseMillis, offsets, deliveries, gaps, past, null, null);
    }

    /** Returns the grant in the reply to any call, or null if the reply hands out no job. */
    public static @Nullable Grant in(Object reply) {
        Object part = reply instanceof Reported reported ? reported.grant() : reply;
        return part instanceof Grant grant && !grant.isEmpty() ? grant : null;
    }

    public Grant with(Slice all) {
        return new Grant(token, leaseMillis, offsets, deliveries, gaps, past, all, filled);
    }

    public Past pastOrNone() {
        return Objects.requireNonNullElse(past, Past.NONE);
    }

    public boolean isEmpty() {
        return offsets.length == 0;
    }
}

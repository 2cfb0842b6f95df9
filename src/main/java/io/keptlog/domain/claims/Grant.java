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
 * @param filled null unless this is the reply to a {@link ClaimCall.Fill} or a {@link ClaimCall.Reclaim}
 * @param repeat null unless the grant is empty, and its request may have been repeated
 */
public record Grant(
        long token,
        long leaseMillis,
        long[] offsets,
        int[] deliveries,
        List<Gap> gaps,
        @Nullable Past past,
        @Nullable Slice messages,
        @Nullable Filled filled,
        @Nullable Repeat repeat) {
    public static final Grant NOTHING = new Grant(0, 0, new long[0], new int[0], List.of(), null);

    public enum Repeat {
        /** Another attempt of the request may have claims in other partitions. */
        POSSIBLE,
        /** The request must claim nothing more, because its claim has ended or a later attempt has taken over. */
        OVER
    }

    public static Grant nothing(Repeat repeat) {
        return new Grant(0, 0, new long[0], new int[0], List.of(), null, null, null, repeat);
    }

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
     * @param failedForGood the offsets of the jobs that come only for their hooks; null if there are none
     */
    public record Filled(
            boolean prefetched,
            boolean alone,
            long payloadBytes,
            Map<Long, String> lastReasons,
            @Nullable List<Long> failedForGood) {}

    public Grant(long token, long leaseMillis, long[] offsets, int[] deliveries, List<Gap> gaps, @Nullable Past past) {
        this(token, leaseMillis, offsets, deliveries, gaps, past, null, null, null);
    }

    /** Returns the grant in the reply to any call, or null if the reply hands out no job. */
    public static @Nullable Grant in(Object reply) {
        Object part = reply instanceof Reported reported ? reported.grant() : reply;
        return part instanceof Grant grant && !grant.isEmpty() ? grant : null;
    }

    public Grant with(Slice all) {
        return new Grant(token, leaseMillis, offsets, deliveries, gaps, past, all, filled, repeat);
    }

    public Past pastOrNone() {
        return Objects.requireNonNullElse(past, Past.NONE);
    }

    public boolean isEmpty() {
        return offsets.length == 0;
    }
}

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims.state;

import io.keptlog.claims.state.Change.Claim;
import io.keptlog.domain.SlowTimers;
import java.time.Duration;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The open claims of a group in one partition with their leases, and the claims that ended a short while ago. Not
 * thread-safe.
 */
public final class ClaimTable {
    /**
     * How long an ended claim is remembered, so that a worker that has lost the reply can repeat its acknowledgement.
     */
    public static final long ENDED_KEPT_MILLIS =
            SlowTimers.scaled(Duration.ofMinutes(5)).toMillis();

    private static final int ENDED_MAX = 10_000;
    /**
     * The most offset ranges that all ended claims may have together. Each range takes 16 bytes, so fewer claims are
     * remembered if their offsets are scattered.
     */
    private static final int ENDED_RANGES_MAX = 200_000;

    private static final int CLAIM_BYTES = 200;
    private static final int RANGE_BYTES = 16;

    /**
     * @param untilMillis the monotonic time at which an open claim's lease runs out, or at which an ended claim is
     *     forgotten
     */
    private record Timed(Claim claim, long untilMillis) implements Comparable<Timed> {
        @Override
        public int compareTo(Timed other) {
            int byTime = Long.compare(untilMillis, other.untilMillis);
            return byTime != 0 ? byTime : Long.compare(claim.token(), other.claim.token());
        }

        int ranges() {
            return claim.offsets().ranges() + claim.released().ranges();
        }
    }

    /** The open claims, each under the {@link #key} of its token. */
    private final NavigableMap<Long, Timed> open = new TreeMap<>();

    private final TreeSet<Timed> leases = new TreeSet<>();
    private final LinkedHashMap<Long, Timed> ended = new LinkedHashMap<>();
    private int endedRanges;

    /** The tokens of the open claims that a repeated request has got again. They are not stored. */
    private final Set<Long> grantedAgain = new HashSet<>(0);

    /** Swaps the halves of a token. Its lowest 32 bits are the claim's mark, so the keys are sorted by mark. */
    private static long key(long token) {
        return Long.rotateLeft(token, Integer.SIZE);
    }

    public @Nullable Claim get(long token) {
        Timed found = open.get(key(token));
        if (found == null) {
            found = ended.get(token);
        }
        return found == null ? null : found.claim;
    }

    /**
     * @param leaseBegins true to start the lease now; false to keep the end of the lease if the claim is already open
     */
    void put(Claim claim, boolean leaseBegins, long nowMillis) {
        Timed before = remove(claim.token());
        if (claim.open()) {
            // Add one millisecond, because clock readings are rounded down.
            var timed = new Timed(
                    claim, before == null || leaseBegins ? nowMillis + claim.leaseMillis() + 1 : before.untilMillis);
            open.put(key(claim.token()), timed);
            leases.add(timed);
        } else {
            grantedAgain.remove(claim.token());
            var timed = new Timed(claim, nowMillis + ENDED_KEPT_MILLIS);
            ended.put(claim.token(), timed);
            endedRanges += timed.ranges();
            forgetOld(nowMillis);
        }
    }

    private @Nullable Timed remove(long token) {
        Timed wasOpen = open.remove(key(token));
        if (wasOpen != null) {
            leases.remove(wasOpen);
        }
        Timed wasEnded = ended.remove(token);
        if (wasEnded != null) {
            endedRanges -= wasEnded.ranges();
        }
        return wasOpen;
    }

    public void noteGrantedAgain(long token) {
        grantedAgain.add(token);
    }

    public boolean wasGrantedAgain(long token) {
        return grantedAgain.contains(token);
    }

    /** Restarts the leases of all open claims, so that they begin at this monotonic time. */
    public void beginLeases(long atMillis) {
        leases.stream().map(Timed::claim).toList().forEach(claim -> put(claim, true, atMillis));
    }

    /** The open claim with this mark, or null. */
    public @Nullable Claim openWithMark(Mark mark) {
        Map.Entry<Long, Timed> next = open.ceilingEntry(key(Integer.toUnsignedLong(mark.stored())));
        return next != null && next.getValue().claim.mark().equals(mark) ? next.getValue().claim : null;
    }

    public void forgetOld(long nowMillis) {
        while (!ended.isEmpty()
                && (ended.size() > ENDED_MAX
                        || endedRanges > ENDED_RANGES_MAX
                        || ended.firstEntry().getValue().untilMillis <= nowMillis)) {
            endedRanges -= ended.pollFirstEntry().getValue().ranges();
        }
    }

    /** Removes the offsets from {@code end} on from every claim, and forgets each claim that has no offsets left. */
    public void cutAt(long end, long nowMillis) {
        for (Claim claim : all().filter(c -> c.offsets().end() > end).toList()) {
            OffsetRanges left = claim.offsets().filter(offset -> offset < end);
            if (left.isEmpty()) {
                grantedAgain.remove(claim.token());
                remove(claim.token());
            } else {
                put(claim.with(left, claim.released().filter(left::contains)), false, nowMillis);
            }
        }
    }

    /** A claim whose lease has run out, or null. */
    public @Nullable Claim expired(long nowMillis) {
        return nextExpiryMillis() <= nowMillis ? leases.first().claim : null;
    }

    /** Returns the monotonic time at which the next lease runs out, or {@link Long#MAX_VALUE} if no claim is open. */
    public long nextExpiryMillis() {
        return leases.isEmpty() ? Long.MAX_VALUE : leases.first().untilMillis;
    }

    public long longestLeaseMillis() {
        return leases.stream()
                .mapToLong(timed -> timed.claim.leaseMillis())
                .max()
                .orElse(0);
    }

    public int openCount() {
        return open.size();
    }

    public boolean isEmpty() {
        return open.isEmpty() && ended.isEmpty();
    }

    /** Returns the ended claims from oldest to newest, followed by the open claims. */
    public Stream<Claim> all() {
        return Stream.concat(ended.values().stream(), leases.stream()).map(Timed::claim);
    }

    long heapBytes() {
        return (long) CLAIM_BYTES * (open.size() + ended.size()) + (long) RANGE_BYTES * endedRanges;
    }
}

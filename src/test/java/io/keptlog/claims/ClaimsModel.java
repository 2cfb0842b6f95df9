// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.domain.claims.Grant;
import io.keptlog.domain.claims.GroupOptions.Order;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.LongStream;

/** Judges a history of claims from what the workers were told, without looking into the server. Throws an AssertionError at the first broken promise. */
final class ClaimsModel {
    /** @param known false after a power cut, which the server may not remember it through */
    private record Lease(long token, long untilMillis, boolean known) {}

    private final Order order;
    private final List<String> keys;
    private final Map<Long, Lease> leases = new HashMap<>();
    /** Acknowledged by a worker, or copied as a dead letter. */
    private final BitSet handled = new BitSet();
    /** Of these, what must never come again. */
    private final BitSet certain = new BitSet();

    /** Retried after they were moved, or due at a time of their own: these have no fixed place in the order of their key. */
    private final BitSet unordered = new BitSet();
    /** An operator has made them come before their time, or the wall clock was seen behind it. */
    private final BitSet due = new BitSet();

    private final List<Long> times;

    /** Both lists follow the log, and have the key and the time of delivery of each message. */
    ClaimsModel(Order order, List<String> keys, List<Long> times) {
        this.order = order;
        this.keys = keys;
        this.times = times;
    }

    /** The server can have seen this time. */
    void clockShows(long wallMillis) {
        for (int offset = due.nextClearBit(0); offset < times.size(); offset = due.nextClearBit(offset + 1)) {
            due.set(offset, times.get(offset) <= wallMillis);
        }
    }

    private boolean hasItsPlace(int offset) {
        return times.get(offset) == 0 && !unordered.get(offset);
    }

    private boolean ordered(int earlier, int later) {
        return order == Order.PARTITION
                || (order == Order.KEY
                        && keys.get(earlier) != null
                        && Objects.equals(keys.get(earlier), keys.get(later)));
    }

    void claimed(Grant claim, long nowMillis) {
        var taken = new ArrayList<Integer>();
        for (long offset : claim.offsets()) {
            assertThat(certain.get((int) offset))
                    .as("%d comes again after its acknowledgement", offset)
                    .isFalse();
            if (times.get((int) offset) != 0 && !due.get((int) offset)) {
                throw new AssertionError(offset + " comes before its time");
            }
            leases.forEach((other, lease) -> {
                if (lease.untilMillis >= nowMillis && (other == offset || ordered(other.intValue(), (int) offset))) {
                    throw new AssertionError(offset + " is claimed while " + other + " is under a running lease");
                }
            });
            for (int earlier = handled.nextClearBit(0); earlier < offset; earlier = handled.nextClearBit(earlier + 1)) {
                if (ordered(earlier, (int) offset)
                        && hasItsPlace(earlier)
                        && !unordered.get((int) offset)
                        && !taken.contains(earlier)) {
                    throw new AssertionError(offset + " overtakes " + earlier);
                }
            }
            taken.add((int) offset);
        }
        LongStream.of(claim.offsets())
                .forEach(offset -> leases.put(offset, new Lease(claim.token(), nowMillis + claim.leaseMillis(), true)));
    }

    void extended(Grant claim, long untilMillis) {
        leases.replaceAll(
                (offset, lease) -> lease.token == claim.token() ? new Lease(lease.token, untilMillis, true) : lease);
    }

    /** The worker gives up these messages, and the later ones of their keys. */
    void released(Grant claim, List<Long> offsets) {
        leases.entrySet()
                .removeIf(held -> held.getValue().token == claim.token()
                        && offsets.stream()
                                .anyMatch(o -> o.equals(held.getKey())
                                        || (o < held.getKey()
                                                && ordered(
                                                        o.intValue(),
                                                        held.getKey().intValue()))));
    }

    void acknowledged(Grant claim, List<Long> offsets, long nowMillis) {
        for (long offset : offsets) {
            Lease lease = leases.remove(offset);
            if (lease != null && lease.known && lease.token != claim.token() && lease.untilMillis >= nowMillis) {
                throw new AssertionError("a stale worker has acknowledged " + offset);
            }
            handled.set((int) offset);
            certain.set((int) offset);
        }
    }

    void deadLetter(long offset) {
        handled.set((int) offset);
    }

    void retried(long offset, boolean moved) {
        due.set((int) offset);
        if (moved) {
            unordered.set((int) offset);
            certain.clear((int) offset);
        }
    }

    void skipped(long offset) {
        handled.set((int) offset);
        certain.set((int) offset);
    }

    /** Somebody has set the stored offset: claims end, and everything after it comes again. */
    void reset(long storedOffset) {
        leases.clear();
        handled.clear();
        certain.clear();
        handled.set(0, (int) storedOffset + 1);
    }

    /** @param acknowledgementsKept whether they were persisted */
    void powerCut(int logEnd, boolean acknowledgementsKept) {
        leases.keySet().removeIf(offset -> offset >= logEnd);
        leases.replaceAll((offset, lease) -> new Lease(lease.token, lease.untilMillis, false));
        due.clear(logEnd, Integer.MAX_VALUE);
        unordered.clear(logEnd, Integer.MAX_VALUE);
        handled.clear(logEnd, Integer.MAX_VALUE);
        certain.clear(acknowledgementsKept ? logEnd : 0, Integer.MAX_VALUE);
    }

    void storedOffset(long offset) {
        assertThat(offset).as("the stored offset skips a message").isLessThan(handled.nextClearBit(0));
    }
}

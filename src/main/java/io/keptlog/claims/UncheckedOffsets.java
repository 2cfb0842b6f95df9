// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims;

import com.google.common.collect.ImmutableRangeSet;
import com.google.common.collect.Range;
import com.google.common.collect.RangeSet;
import com.google.common.collect.TreeRangeSet;
import io.keptlog.claims.steps.GroupActions;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PartitionRef;
import java.util.List;
import java.util.function.Function;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The offsets of one partition that recovery reports name as affected, and that a group has not checked since the
 * newest report. Use it between steps, without the group's lock. Thread-safe: two calls may check the same offsets,
 * which does no harm.
 */
final class UncheckedOffsets {
    private static final Logger LOG = LoggerFactory.getLogger(UncheckedOffsets.class);

    private record State(long reportsVersion, List<Range<Long>> reported, RangeSet<Long> offsets) {}

    private final Supplier<GroupActions> actions;
    private final PartitionRef partition;
    private final long incarnation;
    private volatile State state = new State(Long.MIN_VALUE, List.of(), ImmutableRangeSet.of());

    UncheckedOffsets(Supplier<GroupActions> actions, PartitionRef partition, long incarnation) {
        this.actions = actions;
        this.partition = partition;
        this.incarnation = incarnation;
    }

    /**
     * Returns the unchecked offsets as far as this broker knows them. The result may lack a report that another broker
     * has just stored, so never end a dead letter on the strength of it.
     */
    RangeSet<Long> known() {
        return current().offsets;
    }

    /**
     * Returns the unchecked offsets after asking the store of recovery reports, so the result reflects every report
     * that was stored before this call.
     */
    RangeSet<Long> latest() {
        State known = current();
        List<Range<Long>> reported = actions.get().reportedOffsets(partition, incarnation);
        return reported.equals(known.reported) ? known.offsets : TreeRangeSet.create(reported);
    }

    /**
     * Runs a check on each range of unchecked offsets.
     *
     * @param until no further check begins after this deadline
     * @param check checks one range, and returns the offsets that remain unchecked. If it throws, as it does at a
     *     damaged message, the whole range remains unchecked
     */
    void check(Deadline until, Function<Range<Long>, RangeSet<Long>> check) {
        State before = current();
        RangeSet<Long> left = TreeRangeSet.create();
        for (Range<Long> range : before.offsets.asRanges()) {
            try {
                left.addAll(until.passed() ? ImmutableRangeSet.of(range) : check.apply(range));
            } catch (KeptlogException e) {
                left.add(range);
                LOG.debug("Reported offsets stay unchecked: partition={} offsets={}: {}", partition, range, e.reason());
            }
        }
        state = new State(before.reportsVersion, before.reported, left);
    }

    private State current() {
        long version = actions.get().reportsVersion();
        State known = state;
        if (known.reportsVersion != version) {
            List<Range<Long>> reported = actions.get().reportedOffsets(partition, incarnation);
            known = new State(version, reported, TreeRangeSet.create(reported));
            state = known;
        }
        return known;
    }
}

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.replication;

import io.keptlog.cluster.ledgers.BadCopies;
import io.keptlog.cluster.ledgers.BadCopies.Note;
import io.keptlog.cluster.ledgers.BadCopies.Span;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.DepthReport;
import io.keptlog.domain.DepthReport.DepthRange;
import java.util.List;
import java.util.function.Function;
import java.util.function.UnaryOperator;

/** One attempt to repair the entries of a {@link BadCopies.Note}, which can take several time slices. For one thread. */
final class BadCopyRepair {
    private final Note note;
    private final Deadline begin;
    private final long waitMillis;
    private long next;
    private boolean left;

    BadCopyRepair(Note note) {
        this(note, 0);
    }

    private BadCopyRepair(Note note, long waitMillis) {
        this.note = note;
        this.waitMillis = waitMillis;
        this.begin = Deadline.inMillis(waitMillis);
        this.next = note.entries().first();
    }

    enum Outcome {
        UNFINISHED,
        HEALED,
        FAILED
    }

    /** Whether the status must fail because of this range, even for an owner that has not read it. */
    static boolean needsNote(DepthRange range) {
        return range.corrupt() > 0 || (range.absent() > 0 && range.present() == 1);
    }

    Note note() {
        return note;
    }

    /** The attempt after a failed one, which waits longer. */
    BadCopyRepair again(Note now) {
        return new BadCopyRepair(
                now,
                Math.clamp(2 * waitMillis, LedgerAudit.DEPTH_AGAIN_MIN_MILLIS, LedgerAudit.DEPTH_AGAIN_MAX_MILLIS));
    }

    /**
     * @param entries the confirmed ones of the ledger
     * @param repair repairs some entries from the first of these on, and returns their state afterwards
     * @param notGivenUp leaves out the ranges whose loss was accepted
     */
    Outcome run(
            long entries,
            Function<Span, DepthReport> repair,
            UnaryOperator<List<DepthRange>> notGivenUp,
            Deadline slice) {
        if (!begin.passed()) {
            return Outcome.UNFINISHED;
        }
        long last = Math.min(note.entries().last(), entries - 1);
        while (next <= last) {
            DepthReport after = repair.apply(new Span(next, last));
            if (after.entries() == 0) {
                // They are too young.
                return Outcome.FAILED;
            }
            // A bookie that does not answer may be the one with the bad copy.
            left |= !notGivenUp
                    .apply(after.ranges().stream()
                            .filter(range -> needsNote(range) || range.unreachable() > 0)
                            .toList())
                    .isEmpty();
            next += after.entries();
            if (next <= last && slice.passed()) {
                return Outcome.UNFINISHED;
            }
        }
        return left ? Outcome.FAILED : Outcome.HEALED;
    }
}

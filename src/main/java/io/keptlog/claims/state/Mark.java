// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims.state;

import org.jspecify.annotations.Nullable;

/**
 * Identifies the delivery that last had a job. A worker's answer about a job counts only while the job still has the
 * mark of that worker's delivery.
 *
 * @param stored the four bytes that are stored for the mark, which are random for a delivery
 */
public record Mark(Kind kind, int stored) {
    enum Kind {
        /** Nothing has happened to the job since it was read from the log, so it can be evicted and read again. */
        UNTOUCHED,
        /**
         * An operator has retried the job, or the server has postponed it. No claim or receipt handle is valid for the
         * job.
         */
        REQUEUED,
        /** A claim or an SQS receive has handed the job out. */
        DELIVERY
    }

    static final Mark UNTOUCHED = new Mark(Kind.UNTOUCHED, 0);
    static final Mark REQUEUED = new Mark(Kind.REQUEUED, 1);

    public static Mark of(int stored) {
        return stored == UNTOUCHED.stored
                ? UNTOUCHED
                : stored == REQUEUED.stored ? REQUEUED : new Mark(Kind.DELIVERY, stored);
    }

    /** Compares only {@link #stored}, which decides the kind. The generated method would be slow in the loops over a claim's jobs. */
    @Override
    public boolean equals(@Nullable Object other) {
        return other instanceof Mark mark && mark.stored == stored;
    }

    @Override
    public int hashCode() {
        return stored;
    }

    public boolean isUntouched() {
        return kind == Kind.UNTOUCHED;
    }

    public boolean isDelivery() {
        return kind == Kind.DELIVERY;
    }
}

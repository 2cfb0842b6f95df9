// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims.state;

import java.util.List;

/**
 * The delivery state of an unfinished job, with the allowed transitions. There is no phase for finished jobs: a job can
 * be finished in any phase, and is then removed. Users see a {@link io.keptlog.domain.claims.JobState} instead.
 */
public enum Phase {
    /** The job can be claimed as soon as it is the first job of its key. */
    WAITING,
    /** The job is under the lease of a claim, and that claim is in the {@link ClaimTable}. */
    CLAIMED,
    /** The job was received from an SQS queue, and is under a lease of its own. */
    RECEIVED,
    /** The job is a dead letter that is still in its partition. The later jobs of its key must wait for it. */
    DEAD,
    /** The job is delivered again when its back-off ends. The later jobs of its key must wait for it. */
    BACKOFF,
    /** The job is not yet due for its first delivery, and has no place in the order of its key until it is due. */
    SCHEDULED,
    /**
     * The job is a dead letter that was copied to the dead letter topic. The group has moved on, and remembers the job
     * only so that an operator can retry or skip it.
     */
    MOVED,

    /** The job is the last job of a batch that has open jobs, and has no place in the order of its key meanwhile. */
    HELD;

    /**
     * The phases, indexed by the numbers under which they are stored. A received job is stored as a claimed job with a
     * due time.
     */
    private static final List<Phase> STORED = List.of(WAITING, CLAIMED, DEAD, BACKOFF, SCHEDULED, MOVED, HELD);

    static Phase of(int stored, boolean hasDueTime) {
        Phase phase = STORED.get(stored);
        return phase == CLAIMED && hasDueTime ? RECEIVED : phase;
    }

    int stored() {
        return STORED.indexOf(this == RECEIVED ? CLAIMED : this);
    }

    public boolean isRunning() {
        return this == CLAIMED || this == RECEIVED;
    }

    /**
     * Returns whether a worker or an operator may move a job from this phase to {@code next}. Apart from these
     * transitions, the end of a job's {@link Job#hasTimer timer} moves the job to {@link #WAITING}, and
     * {@link BatchHolds} moves a last job between that phase and {@link #HELD}.
     */
    public boolean mayBecome(Phase next) {
        return switch (this) {
            // A waiting job becomes dead when an SQS receive finds that it has had its last delivery. It backs off when
            // its message is damaged. It stays waiting when a receive is withdrawn after its lease has ended.
            case WAITING -> next.isRunning() || next == WAITING || next == DEAD || next == BACKOFF;
            case CLAIMED -> next == WAITING || next == BACKOFF || next == DEAD;
            // A received job stays received when an SQS client changes its visibility timeout.
            case RECEIVED -> next == RECEIVED || next == WAITING;
            case DEAD -> next == WAITING || next == MOVED;
            case BACKOFF, SCHEDULED, MOVED -> next == WAITING;
            case HELD -> false;
        };
    }

    boolean isOrderedByKey() {
        return this != SCHEDULED && this != MOVED && this != HELD;
    }
}

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims;

/** Where an unfinished job stands. From every phase a job can be finished, which removes it. The order of the constants is stored. */
enum Phase {
    /** Can be claimed as soon as it is the first of its key. */
    WAITING,
    /** Under a lease. */
    RUNNING,
    /** A dead letter in its partition. It holds back its key. */
    DEAD,
    /** Comes again at its time, and holds back its key until then. */
    BACKOFF,
    /** Has never been due, and has no place among the jobs of its key yet. */
    SCHEDULED,
    /** A dead letter that was copied to its topic. The group has passed it, and remembers it for an operator. */
    MOVED;

    private static final Phase[] ALL = values();

    static Phase of(int stored) {
        return ALL[stored];
    }

    @SuppressWarnings("EnumOrdinal")
    int stored() {
        return ordinal();
    }

    /** The transitions that workers and operators cause. Time makes a paused or a scheduled job a waiting one. */
    boolean mayBecome(Phase next) {
        return switch (this) {
            case WAITING -> next == RUNNING;
            case RUNNING -> next == WAITING || next == BACKOFF || next == DEAD;
            case DEAD -> next == WAITING || next == MOVED;
            case BACKOFF, SCHEDULED, MOVED -> next == WAITING;
        };
    }

    boolean hasTimer() {
        return this == BACKOFF || this == SCHEDULED;
    }

    boolean isOrderedByKey() {
        return this != SCHEDULED && this != MOVED;
    }
}

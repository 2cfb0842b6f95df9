// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims;

import java.util.List;

/**
 * The secondary indexes of a {@link Window}. Each page counts its jobs by category, so counts and searches skip the pages that have none. A job can be in several.
 * Categories are derived from a job's fields, and are not stored.
 */
enum JobCategory {
    ALL,
    /** Was never moved to the dead letter topic, so it holds back the group's stored offset. */
    IN_PARTITION,
    /** Its key, size and time must still be read from the log. */
    UNREAD,
    /** Can be claimed now. */
    READY,
    /** Ready, and {@link Job#isFailing failing}. */
    READY_FAILING,
    /** Ready, and not failing. */
    READY_FRESH,
    /** Was never delivered, and waits behind another job of its key. */
    BEHIND_KEY,
    /** Waits as the log has it, so its message tells its age. */
    UNTOUCHED,
    /** In its partition, and not scheduled. */
    DUE,
    RUNNING,
    /** Running, under a lease of its own. */
    RECEIVED,
    RETRYING,
    /** Retrying, and not yet due. */
    BACKOFF,
    SCHEDULED,
    /** Blocked or moved. */
    DEAD,
    /** A dead letter in its partition. */
    BLOCKED,
    MOVED,
    /** Was moved, and then retried. */
    REDRIVEN;

    static final List<JobCategory> VALUES = List.of(values());

    @SuppressWarnings("EnumOrdinal")
    int index() {
        return ordinal();
    }

    int bit() {
        return 1 << index();
    }

    /** The {@link #bit}s of all categories of the job. */
    static int of(Job job) {
        int bits = ALL.bit() | (job.read ? 0 : UNREAD.bit()) | (job.isRetrying() ? RETRYING.bit() : 0);
        if (job.copy == null) {
            bits |= IN_PARTITION.bit() | (job.phase == Phase.SCHEDULED ? 0 : DUE.bit());
        } else if (job.phase != Phase.MOVED) {
            bits |= REDRIVEN.bit();
        }
        if (job.phase == Phase.WAITING && job.read && job.mark.isUntouched() && job.dueMillis == 0) {
            bits |= UNTOUCHED.bit();
        }
        return bits
                | switch (job.phase) {
                    case WAITING ->
                        !job.read
                                ? 0
                                : job.before == Job.NONE ? ready(job) : job.deliveries == 0 ? BEHIND_KEY.bit() : 0;
                    case CLAIMED -> RUNNING.bit();
                    case RECEIVED -> RUNNING.bit() | RECEIVED.bit();
                    case DEAD -> DEAD.bit() | BLOCKED.bit();
                    case BACKOFF -> BACKOFF.bit();
                    case SCHEDULED -> SCHEDULED.bit();
                    case MOVED -> DEAD.bit() | MOVED.bit();
                };
    }

    private static int ready(Job job) {
        return READY.bit() | (job.isFailing() ? READY_FAILING : READY_FRESH).bit();
    }
}

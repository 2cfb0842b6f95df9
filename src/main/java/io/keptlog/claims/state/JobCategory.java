// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims.state;

import java.util.List;

/**
 * The secondary indexes of a {@link Window}. Each page counts its jobs by category, so that a count or a search can
 * skip the pages that have no job of a category. A job can be in several categories. Categories are derived from a
 * job's fields, and are not stored.
 */
public enum JobCategory {
    ALL,
    /** The job was never moved to the dead letter topic, so it holds back the group's stored offset. */
    IN_PARTITION,
    /** The job's key, size and due time must still be read from the log. */
    UNREAD,
    /** The job can be claimed now. */
    READY,
    /** The job can be claimed now, and {@link Job#isFailing keeps failing}. */
    READY_FAILING,
    /** The job can be claimed now, and does not count as failing. */
    READY_FRESH,
    /** The job has no counted delivery, and waits behind another job of its key. */
    BEHIND_KEY,
    /** The job is waiting, and was never delivered, scheduled or retried. So its age is the age of its message. */
    UNTOUCHED,
    /**
     * The job's time of delivery has come, and the job was never moved to the dead letter topic. It need not be ready:
     * it may also be unread, running, waiting behind its key, in a back-off, or dead. It is not waiting for its batch.
     */
    DUE,
    RUNNING,
    /** The job was received through SQS, and is running under a lease of its own instead of a claim's. */
    RECEIVED,
    RETRYING,
    /** The job is waiting for its back-off to end before it is retried. */
    BACKOFF,
    SCHEDULED,
    /** The job is a dead letter, whether or not it was moved to the dead letter topic. */
    DEAD,
    /** The job is a dead letter that is still in its partition, because it has not been moved or skipped. */
    BLOCKED,
    MOVED,
    /** The job is not a dead letter. */
    ALIVE,

    /** The job is the last job of a batch, in any phase. */
    LAST,

    /** The job is a last job that waits for the open jobs of its batch. */
    AWAITING_BATCH,

    /** The job was moved to the dead letter topic, and has been retried since. */
    REDRIVEN;

    static final List<JobCategory> VALUES = List.of(values());

    @SuppressWarnings("EnumOrdinal")
    int index() {
        return ordinal();
    }

    int bit() {
        return 1 << index();
    }

    boolean has(Job job) {
        return this == ALL || (of(job) & bit()) != 0;
    }

    /** Returns a bit mask with the {@link #bit} of each category that the job is in. */
    static int of(Job job) {
        int bits = ALL.bit() | (job.read ? 0 : UNREAD.bit()) | (job.isRetrying() ? RETRYING.bit() : 0);
        bits |= (job.isAlive() ? ALIVE.bit() : 0) | (job.batch == null ? 0 : LAST.bit());
        if (job.copy == null) {
            bits |= IN_PARTITION.bit() | (job.phase == Phase.SCHEDULED || job.phase == Phase.HELD ? 0 : DUE.bit());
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
                    case HELD -> AWAITING_BATCH.bit();
                    case MOVED -> DEAD.bit() | MOVED.bit();
                };
    }

    private static int ready(Job job) {
        return READY.bit() | (job.isFailing() ? READY_FAILING : READY_FRESH).bit();
    }
}

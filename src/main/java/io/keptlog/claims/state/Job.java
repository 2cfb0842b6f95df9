// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims.state;

import com.google.common.hash.HashFunction;
import com.google.common.hash.Hashing;
import io.keptlog.domain.claims.DeadLetterCopy;
import io.keptlog.domain.claims.GroupOptions;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * One message that a group has not finished, with its phase, its count of deliveries and its place among the jobs of
 * its key. A job holds no payload. Most jobs exist only as packed bytes in {@link JobPages}, so a {@code Job} object is
 * valid only until the next change of its {@link Window}; compare jobs by offset. Only the window writes the fields.
 */
public final class Job {
    /** The value of {@link #key} for a job that has no key, and so is not ordered by key behind any other job. */
    public static final long NO_KEY = 0;

    static final int KEY_BYTES = 7;
    /** The value of an offset field that points to no job. */
    public static final long NONE = -1;

    /** After this many deliveries, a job counts as failing and is handed out after the other jobs, as in SQS. */
    private static final int FAILING_DELIVERIES = 3;

    private static final HashFunction KEY_HASH = Hashing.farmHashFingerprint64();

    public final long offset;
    /**
     * Whether the message's key, size and due time have been read from the log. Until then, the job cannot be claimed.
     */
    public boolean read;
    /**
     * A hash of the message's key, {@link #KEY_BYTES} bytes long. If two keys have the same hash, their jobs are worked
     * on in order as if they had one key, which does no harm.
     */
    public long key;

    /** The job's name, or null if it has none or has not been read. */
    public @Nullable JobName name;

    public int payloadBytes;
    public Phase phase = Phase.WAITING;
    public int deliveries;
    /** Whether the job must be the only one in its claim. */
    public boolean alone;

    public Mark mark = Mark.UNTOUCHED;
    /**
     * The Unix time at which the job's back-off, schedule or SQS lease ends or has ended, or at which an operator
     * retried the job. It is 0 if none of these applies.
     */
    public long dueMillis;
    /** The Unix time from which the job must not begin. It is 0 if there is none, or once the job has begun. */
    public long expiresMillis;

    /**
     * Whether a handler may have started the job in a delivery that {@link #deliveries} no longer counts. It is kept
     * only for jobs that have a name or an expiry. Rules ask {@link #hasBegun}.
     */
    public boolean begun;

    /** Whether the job has no try left, and comes again only so that a worker runs its task's hook. */
    public boolean failedForGood;
    /** The id of the user who received the job through SQS. It is valid only in the phase {@link Phase#RECEIVED}. */
    public int userId;

    public Reason reason = Reason.NONE;
    /**
     * Where the job's copy is in a dead letter topic, or null if the job was never moved to one. A job with a copy does
     * not hold back the group's stored offset.
     */
    public @Nullable DeadLetterCopy copy;
    /**
     * When the job last returned from its dead letter topic, in Unix time. It is 0 if the job has not returned, or if
     * the time was not recorded.
     */
    public long returnedMillis;

    /** The other jobs for which this job waits, or null unless it is a last job. It stays when the job is evicted. */
    public @Nullable Batch batch;

    /**
     * The offsets of the previous job ({@code before}) and the next job ({@code after}) in the linked list of jobs with
     * the same key, or {@link #NONE}.
     */
    public long before = NONE;

    public long after = NONE;
    // The next three fields are set only in the first job of a key, and only if the key has further jobs.
    long last = NONE;
    /** How many later jobs of the same key are waiting or in back-off. */
    public int followers;
    /** How many of the {@link #followers} are waiting with no delivery counted, as opposed to being retried. */
    int untriedFollowers;

    public Job(long offset) {
        this.offset = offset;
    }

    /**
     * Returns whether an expired lease is the reason why the job must be the only one in its claim. The only other
     * possible reason is an operator's retry of a single dead letter.
     */
    public boolean isAloneAfterExpiry() {
        return alone && (mark.isDelivery() || reason.is(Reason.Cause.LEASE_EXPIRED));
    }

    /** Returns whether the job becomes {@link Phase#WAITING} by itself at {@link #dueMillis}. */
    boolean hasTimer() {
        return phase == Phase.BACKOFF || phase == Phase.SCHEDULED || phase == Phase.RECEIVED;
    }

    /** Returns whether the job is a moved dead letter whose copy may be owned by a dead letter queue. */
    public boolean isQueued(GroupOptions options) {
        return phase == Phase.MOVED && copy != null && copy.place().mayBeQueued(options);
    }

    /** Returns whether the job is not a dead letter, and so keeps the last job of its batch waiting. */
    public boolean isAlive() {
        return phase != Phase.DEAD && phase != Phase.MOVED;
    }

    /** Returns the offset at which this last job's batch begins. */
    public long batchOffset() {
        return offset - Objects.requireNonNull(batch).total;
    }

    public boolean isRetrying() {
        return phase == Phase.BACKOFF || (phase == Phase.WAITING && deliveries > 0);
    }

    /**
     * Returns whether the job keeps failing, so that it could occupy every claim if it always came first. That includes
     * a job whose reply could not be sent: such a delivery is not counted, so the limit of deliveries would never stop
     * the job.
     */
    public boolean isFailing() {
        return deliveries >= FAILING_DELIVERIES || reason.is(Reason.Cause.UNSENT);
    }

    /**
     * Returns whether the job is running, or a handler may have started it before. Ask this only of a job that has a
     * name or an expiry. After a reset, a job has not begun, but {@code BegunOffsets} keeps it from expiring.
     */
    public boolean hasBegun() {
        return begun || deliveries > 0;
    }

    /** Like {@link #hasBegun}, but for any job. One without an expiry counts as soon as it has had any delivery. */
    public boolean mayHaveBegun() {
        return !mark.isUntouched() && !canExpire();
    }

    /** Returns whether the job is skipped at {@link #expiresMillis}. */
    public boolean canExpire() {
        return expiresMillis != 0 && !hasBegun();
    }

    public boolean hasNoTryLeft(int maxDeliveries) {
        return failedForGood || deliveries >= maxDeliveries;
    }

    public boolean isUntried() {
        return phase == Phase.WAITING && deliveries == 0;
    }

    /** Returns whether this job, as the first of its key, makes the later jobs of the key count as held. */
    public boolean blocksItsKey() {
        return phase == Phase.DEAD || isRetrying();
    }

    /** Returns the value of {@link #key} for the key of a message. */
    public static long keyHash(byte @Nullable [] key) {
        return key == null ? NO_KEY : (KEY_HASH.hashBytes(key).asLong() >>> (Long.SIZE - KEY_BYTES * Byte.SIZE)) | 1;
    }
}

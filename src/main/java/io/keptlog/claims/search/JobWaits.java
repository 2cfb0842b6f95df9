// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims.search;

import io.keptlog.claims.state.ClaimState;
import io.keptlog.claims.state.Job;
import io.keptlog.claims.state.Phase;
import io.keptlog.claims.state.Window;
import io.keptlog.domain.claims.BatchCounts;
import io.keptlog.domain.claims.ClaimCall;
import io.keptlog.domain.claims.JobPage;
import io.keptlog.domain.claims.JobStatus;
import io.keptlog.domain.claims.JobWait;
import io.keptlog.domain.claims.JobWait.Cause;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Derives the {@link JobWait} of a job from its group's state, and changes nothing. Use it only inside a step. */
public final class JobWaits {
    private JobWaits() {}

    /** Returns null if the job does not wait, and is tied to no other job. */
    public static @Nullable JobWait of(ClaimState state, ClaimCall.FindJob call, JobStatus status) {
        JobPage.Listed open = status.open();
        Cause cause = open == null ? null : causeOf(state.window, call, open, status.batch());
        BatchCounts batch = status.batch();
        var wait = new JobWait(
                cause,
                cause == Cause.EARLIER_JOB ? jobAhead(state.window, call) : null,
                state.batches.lastOffsetOf(call.offset()),
                batch == null ? List.of() : state.batches.firstOpen(batch, JobWait.LISTED_MAX),
                batch == null ? List.of() : state.batches.firstFailed(batch, JobWait.LISTED_MAX));
        return wait.equals(JobWait.NONE) ? null : wait;
    }

    /** If several causes apply, this returns the one that must end first. */
    private static @Nullable Cause causeOf(
            Window window, ClaimCall.FindJob call, JobPage.Listed open, @Nullable BatchCounts batch) {
        Job job = window.get(call.offset());
        Phase phase = job == null ? Phase.WAITING : job.phase;
        return switch (open.state()) {
            case RUNNING, DEAD -> null;
            case SCHEDULED -> Cause.TIME;
            case RETRYING, HELD, READY -> {
                if (phase == Phase.BACKOFF) {
                    yield open.deliveries() == 0 ? Cause.PUT_OFF : Cause.BACKOFF;
                }
                if (phase == Phase.HELD || (batch != null && batch.open() > 0)) {
                    yield Cause.BATCH;
                }
                if (jobAhead(window, call) != null) {
                    yield Cause.EARLIER_JOB;
                }
                yield window.lines.limits.room(keyOf(job, call)) == 0 ? Cause.KEY_LIMIT : Cause.WORKER;
            }
        };
    }

    private static @Nullable Long jobAhead(Window window, ClaimCall.FindJob call) {
        Job job = window.get(call.offset());
        if (job != null && job.read) {
            return job.before == Job.NONE ? null : Long.valueOf(window.first(job).offset);
        }
        Job first = window.firstWithKey(keyOf(job, call));
        return first == null ? null : Long.valueOf(first.offset);
    }

    /** A job that the group has not read has its key only in its message. */
    private static long keyOf(@Nullable Job job, ClaimCall.FindJob call) {
        if (job != null && job.read) {
            return job.key;
        }
        ClaimCall.FindJob.Message message = call.message();
        return message == null ? Job.NO_KEY : Job.keyHash(message.key());
    }
}

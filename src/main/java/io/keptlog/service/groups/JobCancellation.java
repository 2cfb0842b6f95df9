// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.groups;

import io.keptlog.domain.Deadline;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.catalog.CallerCheck;
import io.keptlog.domain.claims.ClaimCall;
import io.keptlog.domain.claims.Decided;
import java.util.Objects;

/** Cancels single jobs. The caller checks the permission first, and a long call repeats that check. Thread-safe. */
public final class JobCancellation {
    /** The group gets this long to read its backlog up to the job. It keeps what it has read, so a repeated call gets further. */
    private static final int READING_MAX_MILLIS = 20_000;

    private final JobLookup lookup;
    private final ClaimService claims;

    public JobCancellation(JobLookup lookup, ClaimService claims) {
        this.lookup = lookup;
        this.claims = claims;
    }

    /**
     * Makes sure that the job is never handed out again, and returns it as it is afterwards.
     *
     * @throws KeptlogException as {@link JobLookup#find}, and SERVER_BUSY if the group cannot reach the job now
     */
    public FoundJob cancel(JobAddress address) {
        FoundJob job = lookup.find(address);
        if (job.status().isEndedOrDead()) {
            return job;
        }
        // Only a group that protects its jobs stores decisions about them.
        claims.beginDecisions(address.group());
        var enough = Deadline.inMillis(READING_MAX_MILLIS);
        Decided decided;
        do {
            CallerCheck.current().ifOld();
            decided = lookup.call(job.partition(), job.group(), new ClaimCall.Cancel(job.offset()));
        } while (decided.nextOffset() != null && !enough.passed());
        if (decided.nextOffset() != null || decided.limit() != null) {
            throw KeptlogException.retryable(
                    ErrorCode.SERVER_BUSY,
                    "The job was not cancelled, because the group has not read that far. "
                            + Objects.requireNonNullElse(decided.limit(), "Call again."),
                    1);
        }
        return lookup.find(address);
    }
}

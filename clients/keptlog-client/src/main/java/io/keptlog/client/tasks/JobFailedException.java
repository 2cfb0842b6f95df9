// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client.tasks;

import io.keptlog.client.KeptlogException;
import java.util.Locale;
import java.util.UUID;
import org.jspecify.annotations.Nullable;

/** The job is a dead letter, or has ended without being done. */
public final class JobFailedException extends KeptlogException {
    private static final long serialVersionUID = 1;

    /** See {@link #id()}. */
    private final UUID id;
    /** See {@link #state()}. */
    private final JobState state;
    /** See {@link #reason()}. */
    private final @Nullable String reason;
    /** See {@link #skipReason()}. */
    private final @Nullable String skipReason;

    JobFailedException(UUID id, JobState state, @Nullable String reason, @Nullable String skipReason) {
        this(id, state, reason, skipReason, null);
    }

    JobFailedException(
            UUID id, JobState state, @Nullable String reason, @Nullable String skipReason, @Nullable Throwable cause) {
        super(
                "job_failed",
                0,
                "The job " + id + " is " + state.name().toLowerCase(Locale.ROOT) + "."
                        + (reason == null ? "" : " " + reason),
                cause);
        this.id = id;
        this.state = state;
        this.reason = reason;
        this.skipReason = skipReason;
    }

    public UUID id() {
        return id;
    }

    public JobState state() {
        return state;
    }

    /** Why the job has failed, if the server knows that. */
    public @Nullable String reason() {
        return reason;
    }

    /** See {@link JobStatus#skipReason}. */
    public @Nullable String skipReason() {
        return skipReason;
    }
}

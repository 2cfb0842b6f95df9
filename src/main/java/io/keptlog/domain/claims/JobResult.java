// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain.claims;

import java.nio.charset.StandardCharsets;
import org.jspecify.annotations.Nullable;

/**
 * The result of a job that is done.
 *
 * @param endedMillis the Unix time of the acknowledgement; 0 if the result is gone
 * @param json one JSON value in UTF-8, or the bytes of {@link #encodeError}; empty if the result is gone, or if there
 *     was none
 * @param label null while the result is pending, and if it was logged without one
 */
public record JobResult(
        long endedMillis, byte[] json, @Nullable JobLabel label) {
    /** Stands for a result that may have expired or been dropped. The job may also never have had one. */
    public static final JobResult GONE = new JobResult(0, new byte[0]);

    public JobResult(long endedMillis, byte[] json) {
        this(endedMillis, json, null);
    }

    public JobResult withLabel(@Nullable JobLabel ofJob) {
        return new JobResult(endedMillis, json, ofJob);
    }

    /** Returns a result that is gone, but still says whose it was. */
    public JobResult expired() {
        return label == null ? GONE : GONE.withLabel(label);
    }

    /** Returns the note that a job has ended without a result. A lookup never returns it. */
    public static JobResult nothing(long endedMillis) {
        return new JobResult(endedMillis, new byte[0]);
    }

    /**
     * Returns the bytes that are stored in place of a result that could not be stored, and that last as long as a result
     * would. They are a zero, with which no JSON begins, and then the text in UTF-8.
     */
    public static byte[] encodeError(String text) {
        return ('\0' + text).getBytes(StandardCharsets.UTF_8);
    }

    static boolean isError(byte[] stored) {
        return stored.length > 0 && stored[0] == 0;
    }

    /** Returns why the job has no result although it has returned something, or null. */
    public @Nullable String error() {
        return isError(json) ? new String(json, 1, json.length - 1, StandardCharsets.UTF_8) : null;
    }

    public boolean isNothing() {
        return endedMillis != 0 && json.length == 0;
    }

    public boolean wasKept() {
        return json.length > 0;
    }
}

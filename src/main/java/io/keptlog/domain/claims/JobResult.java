// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain.claims;

/**
 * The result of a job that is done.
 *
 * @param endedMillis the Unix time of the acknowledgement; 0 if the result is gone
 * @param json one JSON value in UTF-8; empty if the result is gone, or if there was none
 */
public record JobResult(long endedMillis, byte[] json) {
    /** Stands for a result that may have expired or been dropped. The job may also never have had one. */
    public static final JobResult GONE = new JobResult(0, new byte[0]);

    /** Returns the note that a job has ended without a result. A lookup never returns it. */
    public static JobResult nothing(long endedMillis) {
        return new JobResult(endedMillis, new byte[0]);
    }

    public boolean isNothing() {
        return endedMillis != 0 && json.length == 0;
    }

    public boolean wasKept() {
        return json.length > 0;
    }
}

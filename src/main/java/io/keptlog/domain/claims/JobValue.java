// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain.claims;

/**
 * The result or the progress that a worker reports for one job of its claim.
 *
 * @param json one JSON value in UTF-8, exactly as the worker has written it
 */
public record JobValue(long offset, byte[] json) {
    public static final int RESULT_MAX_BYTES = 64 << 10;
    public static final int PROGRESS_MAX_BYTES = 1 << 10;
}

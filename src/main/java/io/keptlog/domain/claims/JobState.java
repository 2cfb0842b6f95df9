// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain.claims;

import java.util.Locale;

/** Why a group has not finished a message, as its operator sees it. A message that only waits for a worker has none of these states. */
public enum JobState {
    /** Under a lease. */
    RUNNING,
    /** Has failed, or was given back for a while, and comes again. */
    RETRYING,
    /** Has never been due. */
    SCHEDULED,
    /** Waits behind an earlier job of its key that is dead or retrying. */
    HELD,
    /** A dead letter that nobody has retried or skipped, in its partition or moved. */
    DEAD;

    public String wireName() {
        return name().toLowerCase(Locale.ROOT);
    }
}

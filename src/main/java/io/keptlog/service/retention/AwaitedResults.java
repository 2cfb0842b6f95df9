// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.retention;

import io.keptlog.claims.ClaimRouter;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.claims.ClaimCall;
import io.keptlog.domain.claims.NeededResults;
import io.keptlog.service.retention.ResultLogs.Results;
import io.keptlog.storage.Catalog;
import io.keptlog.storage.Format;
import java.time.Duration;

/** Asks a group which expired results the last jobs of its batches still need. Thread-safe. */
public final class AwaitedResults {
    private static final Duration CALL_WAIT = Duration.ofSeconds(10);

    /** One group gets this long in a round. The next round need not repeat what it has written again by then. */
    private static final Duration ROUND_MAX = Duration.ofSeconds(30);

    private final Catalog catalog;
    private final ClaimRouter router;

    public AwaitedResults(Catalog catalog, ClaimRouter router) {
        this.catalog = catalog;
        this.router = router;
    }

    /**
     * Returns the position up to which no last job needs the result log, and at most {@code endPosition}.
     *
     * @param renews whether the group writes the needed results again, so that a later call returns {@code endPosition}
     * @throws io.keptlog.domain.KeptlogException if the group cannot answer now
     */
    long unneededEnd(Results results, long endPosition, boolean renews) {
        if (!catalog.uses(Format.BEGUN_JOBS)) {
            return endPosition;
        }
        var enough = Deadline.in(ROUND_MAX);
        long end = endPosition;
        for (Long from = 0L; from != null; ) {
            if (enough.passed()) {
                return 0;
            }
            NeededResults needed = router.call(
                    results.partition(),
                    results.group().id(),
                    new ClaimCall.KeepResults(from, endPosition, renews),
                    Deadline.in(CALL_WAIT));
            end = Math.min(end, needed.firstPosition());
            from = needed.nextOffset();
        }
        return end;
    }
}

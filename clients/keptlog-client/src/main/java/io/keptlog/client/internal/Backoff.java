// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client.internal;

import java.io.IOException;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** Pauses between retries. Each is twice as long as the previous one, up to a limit. For one thread at a time. */
public final class Backoff {
    static final long MAX_MILLIS = 2_000;
    private static final long FIRST_MILLIS = 100;
    /** Clients that failed together do not all come back together: a pause is up to a fifth shorter. */
    private static final long JITTER_SHARE = 5;

    private long nextMillis = FIRST_MILLIS;

    /** The length of the next pause, which is at least the Retry-After of the failure. */
    public long nextMillis(@Nullable IOException failure) {
        long own = nextMillis - ThreadLocalRandom.current().nextLong(nextMillis / JITTER_SHARE);
        nextMillis = Math.min(MAX_MILLIS, nextMillis * 2);
        return Math.max(own, failure instanceof ServerRefused refused ? refused.retryAfterMillis() : 0);
    }

    /** Pauses without a failure, for example after an empty reply. */
    public void pause() throws InterruptedException {
        TimeUnit.MILLISECONDS.sleep(nextMillis(null));
    }

    public void reset() {
        nextMillis = FIRST_MILLIS;
    }
}

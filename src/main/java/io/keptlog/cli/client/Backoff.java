// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.client;

import java.util.concurrent.TimeUnit;

/** Pauses between retries. Each is twice as long as the previous one, up to a limit. For one thread. */
public final class Backoff {
    private static final long FIRST_MILLIS = 100;
    private static final long MAX_MILLIS = 2_000;

    private long nextMillis = FIRST_MILLIS;

    /**
     * @param atLeastMillis the pause that the server asked for, or 0
     */
    public void pause(long atLeastMillis) throws InterruptedException {
        TimeUnit.MILLISECONDS.sleep(Math.max(atLeastMillis, nextMillis));
        nextMillis = Math.min(MAX_MILLIS, nextMillis * 2);
    }

    public void reset() {
        nextMillis = FIRST_MILLIS;
    }
}

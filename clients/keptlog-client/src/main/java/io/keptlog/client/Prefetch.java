// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import io.keptlog.client.internal.Request;
import java.io.IOException;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * One attempt to read a reader's next page, on another thread. It does not wait for events and moves no cursor, so it can be dropped at any time, and a
 * reader needs no closing.
 */
final class Prefetch {
    /** An older page is read again, because its events may have been deleted since, or the permission to read them withdrawn. */
    static final long FRESH_NANOS = TimeUnit.SECONDS.toNanos(1);

    private final Future<Reply> reply;
    private volatile long endedNanos;

    Prefetch(Connection connection, Request request) {
        reply = connection.inBackground(() -> {
            try {
                return Reply.of(connection.send(request));
            } finally {
                endedNanos = System.nanoTime();
            }
        });
    }

    /**
     * Waits for at most the request's timeout.
     *
     * @return null if the page should be read again, because it is old or has no events
     * @throws IOException the attempt has just failed
     */
    @Nullable
    Reply await() throws IOException, InterruptedException {
        try {
            Reply page = reply.get();
            return isFresh() && page.eventCount() > 0 ? page : null;
        } catch (ExecutionException e) {
            if (isFresh() && e.getCause() instanceof IOException failure) {
                throw failure;
            }
            // If the cause lasts, the reader's own attempt meets it.
            return null;
        }
    }

    private boolean isFresh() {
        return System.nanoTime() - endedNanos < FRESH_NANOS;
    }
}

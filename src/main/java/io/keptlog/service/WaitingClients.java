// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service;

import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * Clients that wait for new messages: long polls, event streams and claims. Limits their number, and wakes them when the server stops.
 * Thread-safe. A client is refused before it has begun, with SERVER_BUSY, TOO_MANY_LIVE_READERS or SHUTTING_DOWN.
 */
public final class WaitingClients {
    private static final int RETRY_SECONDS = 5;

    private final int readersMax;
    private final int readersPerUserMax;
    private final AtomicInteger readers = new AtomicInteger();
    private final Map<Integer, Integer> byUser = new ConcurrentHashMap<>();
    private final Set<LiveReader> waiting = ConcurrentHashMap.newKeySet();
    private volatile boolean stopping;

    /**
     * @param readersMax clients that wait at the same time, of the whole server
     * @param readersPerUserMax the same of one user
     */
    public WaitingClients(int readersMax, int readersPerUserMax) {
        this.readersMax = readersMax;
        this.readersPerUserMax = readersPerUserMax;
    }

    public int count() {
        return readers.get();
    }

    /** Refuses new readers and wakes the others, which then end by themselves. */
    public void stop() {
        stopping = true;
        waiting.forEach(LiveReader::wake);
    }

    /** The error for a reader whose wait ends because the server stops. */
    public static KeptlogException stopped() {
        return KeptlogException.retryable(ErrorCode.SHUTTING_DOWN, "The server is shutting down.", 1);
    }

    /**
     * Admits a reader, which the caller must close.
     *
     * @param wake runs when the server stops; a reader that waits in its own way checks {@link LiveReader#isStopping} before each wait
     */
    public LiveReader admit(int userId, Runnable wake) {
        return admit(userId, wake, 1, readersMax, readersPerUserMax);
    }

    /**
     * Admits a sender that waits for its job, but only while half of the places are free. Such senders pile up when
     * one queue is stuck, and must not keep the workers of other queues from waiting.
     *
     * @param places how many places the sender takes. It never takes more than all that its user's senders may have
     */
    public LiveReader admitSender(int userId, int places) {
        int max = Math.ceilDiv(readersMax, 2);
        int perUserMax = Math.ceilDiv(readersPerUserMax, 2);
        return admit(userId, () -> {}, Math.max(1, Math.min(places, Math.min(max, perUserMax))), max, perUserMax);
    }

    private LiveReader admit(int userId, Runnable wake, int places, int max, int perUserMax) {
        if (readers.addAndGet(places) > max) {
            readers.addAndGet(-places);
            throw KeptlogException.retryable(
                    ErrorCode.SERVER_BUSY, "Too many clients are waiting for messages.", RETRY_SECONDS);
        }
        if (byUser.merge(userId, places, Integer::sum) > perUserMax) {
            left(userId, places);
            throw KeptlogException.retryable(
                    ErrorCode.TOO_MANY_LIVE_READERS,
                    "Too many clients of this user are waiting for messages.",
                    RETRY_SECONDS);
        }
        var reader = new LiveReader(() -> stopping, wake, closed -> {
            if (waiting.remove(closed)) {
                left(userId, places);
            }
        });
        waiting.add(reader);
        if (stopping) {
            reader.close();
            throw stopped();
        }
        return reader;
    }

    private void left(int userId, int places) {
        byUser.computeIfPresent(userId, (id, count) -> count == places ? null : count - places);
        readers.addAndGet(-places);
    }
}

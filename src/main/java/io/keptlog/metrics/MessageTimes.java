// SPDX-License-Identifier: Apache-2.0
package io.keptlog.metrics;

import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.Timer;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReferenceArray;
import org.jspecify.annotations.Nullable;

/**
 * Measures produce and poll requests under the name and the tags that Spring uses for all others. Spring's own observation would take a tenth
 * of their time. Thread-safe.
 */
public final class MessageTimes {
    /** The name that Spring uses. */
    static final String NAME = "http.server.requests";

    private static final String NONE = "none";
    private static final int STATUSES = 600;
    private static final String[] OUTCOMES = {
        "UNKNOWN", "INFORMATIONAL", "SUCCESS", "REDIRECTION", "CLIENT_ERROR", "SERVER_ERROR"
    };

    private final MeterRegistry registry;
    /** By the pattern of the path, then by method and status. */
    private final Map<String, AtomicReferenceArray<Timer>> byPattern = new ConcurrentHashMap<>();

    public MessageTimes(MeterRegistry registry) {
        this.registry = registry;
    }

    /**
     * @param get whether the method is GET; otherwise it is POST
     * @param pattern of the path; one of a few constants
     * @param failure what the request ended with, if it has no response
     */
    public void record(boolean get, String pattern, int status, @Nullable Throwable failure, long nanos) {
        timer(get, pattern, status, failure).record(nanos, TimeUnit.NANOSECONDS);
    }

    private Timer timer(boolean get, String pattern, int status, @Nullable Throwable failure) {
        if (status < 0 || status >= STATUSES || failure != null) {
            return register(get, pattern, status, failure);
        }
        AtomicReferenceArray<Timer> timers =
                byPattern.computeIfAbsent(pattern, ignored -> new AtomicReferenceArray<>(2 * STATUSES));
        int index = (get ? STATUSES : 0) + status;
        Timer timer = timers.get(index);
        if (timer == null) {
            timer = register(get, pattern, status, null);
            timers.set(index, timer);
        }
        return timer;
    }

    private Timer register(boolean get, String pattern, int status, @Nullable Throwable failure) {
        String exception = failure == null ? NONE : failure.getClass().getSimpleName();
        int family = status / 100;
        return Timer.builder(NAME)
                .tag("exception", exception)
                .tag("error", exception)
                .tag("method", get ? "GET" : "POST")
                .tag("outcome", family > 0 && family < OUTCOMES.length ? OUTCOMES[family] : OUTCOMES[0])
                .tag("status", Integer.toString(status))
                .tag("uri", pattern)
                .register(registry);
    }
}

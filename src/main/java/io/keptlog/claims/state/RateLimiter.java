// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims.state;

import io.keptlog.domain.claims.LimitUsage;
import io.keptlog.domain.claims.RateLimit;

/**
 * The arithmetic of a group's {@code rate_limit}, on the monotonic clock. A sliding window enforces the limit. In
 * addition, a token bucket spreads the deliveries over the limit's time span. Without the bucket, a backlog would use
 * all deliveries at once, and an urgent job would have to wait for the whole span. Not thread-safe.
 */
public final class RateLimiter {
    /**
     * How much later than its recorded time a delivery may really have been sent. A partition takes the time before it
     * stores the lease, and replies only afterwards.
     */
    public static final long STORING_MILLIS = 1_000;
    /**
     * A delivery counts against the limit for this much longer than the limit's time span, because replies do not all
     * take the same time to reach their workers.
     */
    public static final long JITTER_MILLIS = 20;
    /** The fraction of the limit that may be delivered in one burst. A burst may have one more job than that. */
    private static final double BURST = 0.2;

    private final DeliveryLog delivered = new DeliveryLog();
    private RateLimit limit;
    private long nowMillis;
    private double tokens;

    public RateLimiter(RateLimit limit, long nowMillis) {
        this.limit = limit;
        this.nowMillis = nowMillis;
        this.tokens = tokensMax();
    }

    private double tokensMax() {
        return 1 + BURST * limit.deliveries();
    }

    private double tokensPerMilli() {
        return (double) limit.deliveries() / limit.spanMillis();
    }

    /** Sets the present time and limit. Call this before the other methods. */
    public void advance(RateLimit current, long millis) {
        boolean changed = !current.equals(limit);
        limit = current;
        tokens = changed ? tokensMax() : Math.min(tokensMax(), tokens + (millis - nowMillis) * tokensPerMilli());
        nowMillis = millis;
        delivered.forgetUpTo(millis - limit.spanMillis() - JITTER_MILLIS);
    }

    /**
     * Returns how many more jobs may be delivered now.
     *
     * @param reserved how many jobs are reserved by permits that are not committed yet
     */
    public long room(long reserved) {
        return Math.min((long) tokens, limit.deliveries() - delivered.total() - reserved);
    }

    /** Returns whether the limit would have no room even if all uncommitted permits were returned unused. */
    public boolean isUsedUp(long reserved) {
        return tokens + reserved < 1 || delivered.total() >= limit.deliveries();
    }

    /** Returns how long to wait until the limit may allow another delivery. */
    public long waitMillis() {
        if (tokens < 1) {
            return (long) Math.ceil((1 - tokens) / tokensPerMilli());
        }
        return isIdle() ? Long.MAX_VALUE : delivered.oldestMillis() + limit.spanMillis() + JITTER_MILLIS - nowMillis;
    }

    public void reserve(int jobs) {
        tokens -= jobs;
    }

    public void commit(int reserved, int used) {
        tokens = Math.min(tokensMax(), tokens + reserved - used);
        if (used > 0) {
            delivered.put(delivered.sliceWith(nowMillis, used, limit));
        }
    }

    public void addEarlier(LimitUsage.Deliveries earlier) {
        long atMillis = nowMillis - Math.max(0, earlier.ageMillis() - STORING_MILLIS);
        delivered.put(delivered.sliceWith(atMillis, earlier.count(), limit));
    }

    public boolean isIdle() {
        return delivered.total() == 0;
    }
}

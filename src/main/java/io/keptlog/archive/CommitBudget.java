// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive;

import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Backpressure for producers: limits the bytes that may be appended per commit to what the store can upload before an {@code archived} write times out
 * (docs/adr/0150). The limit follows the measured upload speed. Only the archiver's thread reports commits and uploads; any thread may call the rest.
 */
final class CommitBudget {
    /**
     * The quota on the bytes that producers append stays in force for this long after a write with the durability
     * {@code archived} last waited for a commit.
     */
    static final Duration IN_USE_FOR = Duration.ofHours(1);

    /**
     * Each commit should take at most this fraction (one sixth) of the write timeout. A write waits for two commits,
     * the running one and its own. The rest is a margin for brokers that learn of a commit late, and for a store that
     * slows down.
     */
    private static final int COMMITS_PER_TIMEOUT = 6;

    private static final long UNMEASURED_BYTES = 32 << 20;
    private static final long MIN_BYTES = 256 << 10;

    /** Smaller uploads are normally not used to measure the speed, because their time is mostly latency. */
    private static final long SAMPLE_BYTES = 4 << 20;

    private static final double OLD_SAMPLES_WEIGHT = 0.75;

    private final InstantSource clock;
    private final double commitNanos;
    private final double maxBytes;
    private volatile Quota quota;
    private volatile @Nullable Instant lastWait;
    private volatile boolean suspended;

    private double sampledBytes;
    private double sampledNanos;
    private long uploadedInRound;

    /**
     * How many bytes may be appended in one round, which normally lasts from one commit to the next.
     *
     * @param round the round's number, which is never 0. When it changes, writers may use the bytes again
     */
    record Quota(long round, long bytes) {
        Quota dividedBy(int brokers) {
            return new Quota(round, bytes / brokers);
        }
    }

    /** @param uploadBytesPerSecond 0 for no limit */
    CommitBudget(Duration writeTimeout, long uploadBytesPerSecond, InstantSource clock) {
        this.clock = clock;
        this.commitNanos = (double) writeTimeout.toNanos() / COMMITS_PER_TIMEOUT;
        this.maxBytes = uploadBytesPerSecond == 0
                ? Double.MAX_VALUE
                : (double) uploadBytesPerSecond * commitNanos / (double) TimeUnit.SECONDS.toNanos(1);
        // Start at a random number, so that brokers do not confuse these rounds with those of the previous leader.
        this.quota = new Quota(ThreadLocalRandom.current().nextLong(1, Long.MAX_VALUE / 2), bounded(UNMEASURED_BYTES));
    }

    private long bounded(double bytes) {
        return Math.max(MIN_BYTES, (long) Math.min(maxBytes, bytes));
    }

    void writeWaits() {
        lastWait = clock.instant();
    }

    /**
     * Returns the current quota. It is null while nobody uses {@code archived} writes, and after a commit has failed.
     */
    @Nullable
    Quota quota() {
        Instant last = lastWait;
        return last != null
                        && !suspended
                        && Duration.between(last, clock.instant()).abs().compareTo(IN_USE_FOR) < 0
                ? quota
                : null;
    }

    /** Call when a commit begins. */
    void nextRound() {
        uploadedInRound = 0;
        quota = new Quota(quota.round + 1, quota.bytes);
    }

    /** Call when a commit has failed. */
    void suspend() {
        suspended = true;
    }

    void resume() {
        suspended = false;
    }

    void uploaded(long frameBytes, long nanos) {
        if (frameBytes >= Math.min(SAMPLE_BYTES, quota.bytes / 8)) {
            sampledBytes = OLD_SAMPLES_WEIGHT * sampledBytes + (double) frameBytes;
            sampledNanos = OLD_SAMPLES_WEIGHT * sampledNanos + (double) Math.max(1, nanos);
            quota = new Quota(quota.round, bounded(commitNanos * sampledBytes / sampledNanos));
        }
        uploadedInRound += frameBytes;
        // A commit of a large backlog takes long, and must not block writers until it ends. So they get a new quota
        // whenever it has uploaded twice that amount.
        if (uploadedInRound / 2 >= quota.bytes) {
            nextRound();
            resume();
        }
    }
}

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive;

import io.keptlog.archive.CommitBudget.Quota;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.PartitionRef;
import io.keptlog.storage.Archive.Admission;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Divides the {@link CommitBudget} between topics, and makes a write wait when its topic has used its part. A topic may
 * take more only while its own total stays below what remains free in the budget, so the busiest topics are throttled
 * first. Thread-safe.
 */
final class TopicQuotas {
    private final Supplier<@Nullable Quota> quotas;
    private final ReentrantLock lock = new ReentrantLock();
    private final Condition changed = lock.newCondition();
    private volatile long congestedRound;

    // Guarded by the lock.
    private final Map<Topic, Long> takenBytes = new HashMap<>();
    private long round;
    private long totalBytes;

    private record Topic(int streamId, int topicId) {}

    /** @param quotas supplies the current quota. It returns null while there is no limit, and never waits */
    TopicQuotas(Supplier<@Nullable Quota> quotas) {
        this.quotas = quotas;
    }

    /** See {@link io.keptlog.storage.Archive#admit}. */
    @Nullable
    Admission admit(PartitionRef ref, long bytes, Deadline deadline) {
        if (quotas.get() == null) {
            return Admission.FREE;
        }
        var topic = new Topic(ref.streamId(), ref.topicId());
        lock.lock();
        try {
            return deadline.awaitResult(changed, () -> take(topic, bytes));
        } finally {
            lock.unlock();
        }
    }

    private @Nullable Admission take(Topic topic, long bytes) {
        Quota quota = quotas.get();
        if (quota == null) {
            return Admission.FREE;
        }
        if (quota.round() != round) {
            round = quota.round();
            takenBytes.clear();
            totalBytes = 0;
        }
        // A batch counts against the total with at most a quarter of the quota. So even a huge batch is admitted in the
        // next round, and leaves room for other topics.
        long quarter = quota.bytes() / 4;
        long counted = Math.min(bytes, quarter);
        if (totalBytes + counted >= quarter) {
            congestedRound = round;
        }
        if (takenBytes.getOrDefault(topic, 0L) + counted > quota.bytes() - totalBytes - counted) {
            congestedRound = round;
            return null;
        }
        takenBytes.merge(topic, bytes, Long::sum);
        totalBytes += counted;
        return () -> giveBack(quota.round(), topic, bytes, counted);
    }

    private void giveBack(long takenInRound, Topic topic, long bytes, long counted) {
        lock.lock();
        try {
            if (takenInRound == round) {
                takenBytes.merge(topic, -bytes, Long::sum);
                totalBytes -= counted;
                changed.signalAll();
            }
        } finally {
            lock.unlock();
        }
    }

    /** The last round in which so much was written that its commit should not wait for the interval; 0 if there was none. */
    long congestedRound() {
        return congestedRound;
    }

    /** Call when the quota may have changed. */
    void wake() {
        lock.lock();
        try {
            changed.signalAll();
        } finally {
            lock.unlock();
        }
    }
}

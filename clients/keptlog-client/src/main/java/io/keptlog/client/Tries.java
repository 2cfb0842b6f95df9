// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import io.keptlog.client.internal.TaskRules;
import java.time.Duration;
import java.util.concurrent.ThreadLocalRandom;

/**
 * One delivery of a job, as its task's own limit and back-off see it. The server knows only the queue's limit, but it
 * counts crashes too. So a task's limit holds if the worker rejects a job that comes once more, instead of running it.
 *
 * @param count the number of this delivery, which is 1 for the first
 * @param queueLimit the queue's limit at the time of this delivery
 * @param hasFailedForGood whether the server has handed the job out for its hook alone
 * @param lastReason the reason with which the job last came back, or an empty text
 */
record Tries(TaskRules rules, int count, int queueLimit, boolean hasFailedForGood, String lastReason) {
    /** The server adds as much to its own back-off. */
    private static final double JITTER = 0.2;

    /** How many tries the handler gets. The hook needs one of the queue's deliveries if the last try crashes. */
    int limit() {
        int allowed = queueLimit - (rules.hasOnDead() ? 1 : 0);
        return Math.max(1, rules.maxDeliveries() == 0 ? allowed : Math.min(rules.maxDeliveries(), allowed));
    }

    boolean isLast() {
        return hasFailedForGood || count >= limit();
    }

    /** Whether the handler's last try has ended without making a dead letter, as after a crash. Only the hook may run. */
    boolean isSpent() {
        return hasFailedForGood || (count > limit() && hasOwnLimit());
    }

    private boolean hasOwnLimit() {
        return rules.maxDeliveries() > 0 || rules.hasOnDead();
    }

    /** Applies the task's limit and back-off to a failed try. After the last one, the job comes again for its hook. */
    Outcome afterFailure(Outcome failure) {
        if (isSpent()) {
            return failure.as(Outcome.Kind.REJECT);
        }
        Outcome release = isLast() && hasOwnLimit() ? failure.as(Outcome.Kind.REJECT) : withBackoff(failure);
        // An earlier try asks for the hook too, because somebody may have lowered the queue's limit while it ran.
        return rules.hasOnDead() ? release.withOnDead() : release;
    }

    private Outcome withBackoff(Outcome failure) {
        Duration backoff = rules.backoff();
        if (failure.delay() != null || failure.minDelay() != null) {
            return failure;
        }
        if (backoff == null) {
            return failure.withMinDelay(rules.minDelay());
        }
        double doubled = Math.scalb((double) backoff.toMillis(), count - 1);
        double millis = Math.min(doubled, (double)
                Math.max(backoff.toMillis(), rules.backoffMax().toMillis()));
        double jitter = ThreadLocalRandom.current().nextDouble(JITTER);
        return failure.withDelay(Duration.ofMillis(Math.round(millis * (1 + jitter))));
    }
}

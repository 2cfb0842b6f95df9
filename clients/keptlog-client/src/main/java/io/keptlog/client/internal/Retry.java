// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client.internal;

import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;

/** Repeats requests that are safe to repeat. */
public final class Retry {
    private Retry() {}

    public interface Attempt<T> {
        T run(boolean isRetry) throws IOException, InterruptedException;
    }

    public interface Policy {
        /** Whether to try again after a failure that may pass. */
        boolean again(IOException failure, boolean isFirstFailure);
    }

    /** Whether the server was busy or not reachable. */
    public static boolean isTransient(IOException failure) {
        return failure instanceof ServerRefused refused ? refused.isTransient() : !NoReply.isTlsMismatch(failure);
    }

    /** Retries until the time is up, or until the server asks for a pause that would end long after that. */
    public static Policy within(Duration limit) {
        return within(limit, Retry::isTransient);
    }

    /** The same for other failures than the transient ones. */
    public static Policy within(Duration limit, Predicate<IOException> mayPass) {
        long end = System.nanoTime() + TimeUnit.NANOSECONDS.convert(limit);
        return (failure, isFirstFailure) -> {
            long leftNanos = end - System.nanoTime();
            long askedMillis = failure instanceof ServerRefused refused ? refused.retryAfterMillis() : 0;
            return mayPass.test(failure)
                    && leftNanos >= 0
                    && askedMillis <= TimeUnit.NANOSECONDS.toMillis(leftNanos) + Backoff.MAX_MILLIS;
        };
    }

    /** Returns the first success. A refusal that a retry cannot change is thrown without asking the policy. */
    public static <T> T run(Policy policy, Attempt<T> attempt) throws IOException, InterruptedException {
        return runWhile(
                (failure, isFirstFailure) -> !isRefusal(failure) && policy.again(failure, isFirstFailure), attempt);
    }

    /** Whether the server has answered with an error that does not pass by itself. */
    public static boolean isRefusal(IOException failure) {
        return failure instanceof ServerRefused refused && !refused.isTransient();
    }

    /** Returns the first success, and asks the policy after every failure. */
    public static <T> T runWhile(Policy policy, Attempt<T> attempt) throws IOException, InterruptedException {
        var backoff = new Backoff();
        for (boolean isRetry = false; ; isRetry = true) {
            try {
                return attempt.run(isRetry);
            } catch (IOException e) {
                if (Thread.interrupted()) {
                    throw new InterruptedException();
                }
                if (!policy.again(e, !isRetry)) {
                    throw e;
                }
                TimeUnit.MILLISECONDS.sleep(backoff.nextMillis(e));
            }
        }
    }
}

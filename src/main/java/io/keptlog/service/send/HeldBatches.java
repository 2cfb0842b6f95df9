// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.send;

import io.keptlog.domain.Deadline;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.message.MessageBatch.ProducerStamp;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Holds back a producer's batch that has overtaken the one before it. Only the log decides whether a batch is the next; this merely tries
 * again when the producer has appended, and at growing intervals because it may do so through another broker. Thread-safe.
 */
final class HeldBatches {
    static final Duration HOLD = Duration.ofSeconds(1);
    /** Their memory also counts as that of the user's requests. */
    static final int PER_USER_MAX = 64;

    private static final long FIRST_LOOK_NANOS = TimeUnit.MILLISECONDS.toNanos(4);

    private final Duration hold;
    private final int perUserMax;
    /** By producer id. The lists never change. */
    private final Map<Long, List<Semaphore>> signals = new ConcurrentHashMap<>();

    private final Map<Integer, Integer> heldByUser = new ConcurrentHashMap<>();

    HeldBatches(Duration hold, int perUserMax) {
        this.hold = hold;
        this.perUserMax = perUserMax;
    }

    /**
     * Repeats an append for as long as the messages before the stamp are missing.
     *
     * @throws KeptlogException SEQUENCE_GAP when the time is up or too many batches of the user are held, and what the append throws
     */
    <T> T appendInSequence(int userId, ProducerStamp stamp, Supplier<T> append) {
        Deadline end = Deadline.in(hold);
        // Before the first try, so that no append goes unnoticed.
        var signal = new Semaphore(0);
        signals.compute(stamp.producerId(), (id, others) -> with(others, signal));
        boolean held = false;
        try {
            for (long lookNanos = FIRST_LOOK_NANOS; ; ) {
                try {
                    return append.get();
                } catch (KeptlogException e) {
                    if (!isEarly(stamp, e) || end.passed()) {
                        throw e;
                    }
                    if (!held) {
                        held = true;
                        if (heldByUser.merge(userId, 1, Integer::sum) > perUserMax) {
                            throw e;
                        }
                    }
                    if (Deadline.inNanos(Math.min(lookNanos, end.remainingNanos()))
                            .tryAcquire(signal)) {
                        signal.drainPermits();
                    } else {
                        lookNanos *= 2;
                    }
                }
            }
        } finally {
            signals.computeIfPresent(stamp.producerId(), (id, all) -> without(all, signal));
            if (held) {
                heldByUser.computeIfPresent(userId, (id, count) -> count == 1 ? null : count - 1);
            }
        }
    }

    /** Call this after each append of a producer. */
    void appended(long producerId) {
        signals.getOrDefault(producerId, List.of()).forEach(Semaphore::release);
    }

    private static boolean isEarly(ProducerStamp stamp, KeptlogException refusal) {
        return refusal.code() == ErrorCode.SEQUENCE_GAP
                && !(refusal.details().get("expected_sequence") instanceof Number expected
                        && Long.compareUnsigned(expected.longValue(), stamp.sequence()) > 0);
    }

    private static List<Semaphore> with(@Nullable List<Semaphore> others, Semaphore signal) {
        List<Semaphore> all = others == null ? new ArrayList<>(1) : new ArrayList<>(others);
        all.add(signal);
        return all;
    }

    private static @Nullable List<Semaphore> without(List<Semaphore> all, Semaphore signal) {
        List<Semaphore> rest = new ArrayList<>(all);
        rest.remove(signal);
        return rest.isEmpty() ? null : rest;
    }
}

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.support;

import com.google.common.collect.Maps;
import io.keptlog.domain.Deadline;
import java.time.Duration;
import java.time.Instant;
import java.util.Collection;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.BiFunction;
import java.util.function.Function;

/** The machines whose majority decides what time it is. This one is asked like the others, if it is among them. */
public interface ClockWitnesses extends AutoCloseable {
    /** A later answer may have been on its way while this process was frozen. */
    Duration ANSWER = Duration.ofSeconds(2);

    /** @param atNanos {@link System#nanoTime} of this process when the witness's clock showed the time */
    record Reading(Instant time, long atNanos) {
        public Instant at(long nanos) {
            return time.plusNanos(nanos - atNanos);
        }
    }

    /** By the name of a node or the address of a broker; empty for one that has not answered. */
    Map<String, Optional<Reading>> ask();

    /** False for one that is asked only to find out whether it answers. */
    default boolean votes(String witness) {
        return true;
    }

    @Override
    default void close() {}

    /** Asks all at once. */
    static <W> Map<W, Optional<Reading>> askAll(
            Collection<W> witnesses, BiFunction<W, Deadline, Optional<Instant>> timeOf) {
        var asked = Maps.toMap(
                witnesses,
                witness -> CompletableFuture.supplyAsync(
                                () -> askOne(deadline -> timeOf.apply(witness, deadline)), Thread::startVirtualThread)
                        .completeOnTimeout(Optional.empty(), ANSWER.toMillis(), TimeUnit.MILLISECONDS));
        return Map.copyOf(Maps.transformValues(asked, CompletableFuture::join));
    }

    static Optional<Reading> askOne(Function<Deadline, Optional<Instant>> time) {
        Deadline deadline = Deadline.in(ANSWER);
        return time.apply(deadline)
                .map(told -> new Reading(told, System.nanoTime()))
                .filter(reading -> !deadline.passed());
    }
}

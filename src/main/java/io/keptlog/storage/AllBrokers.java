// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage;

import io.keptlog.domain.Deadline;
import java.util.List;
import java.util.function.Function;

/** Asks every broker of a cluster about something that each knows only for itself. A single node asks itself. Thread-safe. */
public interface AllBrokers {
    AllBrokers ONLY_THIS = new AllBrokers() {
        @Override
        public <Q, A> Query<Q, A> register(String name, Class<Q> request, Class<A> reply, Function<Q, A> here) {
            return (asked, deadline) -> new Replies<>(List.of(here.apply(asked)), true);
        }
    };

    /**
     * Lets this broker answer a query, and returns the way to ask it. Requests and replies travel as JSON, so neither the name nor those of their
     * components may change.
     */
    <Q, A> Query<Q, A> register(String name, Class<Q> request, Class<A> reply, Function<Q, A> here);

    /** Changes nothing. */
    interface Query<Q, A> {
        Replies<A> ask(Q request, Deadline deadline);
    }

    /** @param complete false if a broker did not answer in time, or is too old to know the query */
    record Replies<A>(List<A> replies, boolean complete) {}
}

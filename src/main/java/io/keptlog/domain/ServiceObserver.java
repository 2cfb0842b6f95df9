// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain;

import io.keptlog.domain.message.Slice.Gap;

/** Receives events from the services, for metrics. Called on request threads: implementations return at once and throw nothing. */
public interface ServiceObserver {
    ServiceObserver NONE = new ServiceObserver() {};

    /**
     * A produce request was acknowledged.
     *
     * @param messages 0 if all of them had already been stored
     */
    default void produced(Durability reached, long messages, long bytes, long nanos) {}

    /** A batch was appended and is not waited for ({@code ack=none}). */
    default void dispatched(long messages, long bytes) {}

    default void polled(int messages) {}

    /** A worker got these messages in a claim. */
    default void claimed(int messages) {}

    /** One request has carried so many calls. */
    default void sharedCalls(int calls) {}

    /** A poll could not store its consumer's offset. */
    default void autoCommitFailed() {}

    default void segmentsDeleted(Gap.Reason reason, int segments, long bytes) {}
}

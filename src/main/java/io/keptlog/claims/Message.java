// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims;

import org.jspecify.annotations.Nullable;

/** What a group knows of a message that it has not finished. A full window has 100,000 of these, so every field counts. Only {@link Window} writes them. */
final class Message {
    /** The key of a message that waits for no other. */
    static final long NO_KEY = 0;

    enum Phase {
        WAITING,
        CLAIMED,
        /** A dead letter that is not yet moved or passed. */
        DEAD
    }

    final long offset;
    /** A hash. Two keys with the same one are worked on in order, which does no harm. */
    long key;

    int payloadBytes;
    Phase phase = Phase.WAITING;
    short deliveries;
    boolean alone;
    /** The mark of its last claim; 0 if it had none. */
    int claim;
    /** On the monotonic clock; 0 if it has no pause. */
    long dueMillis;
    /** The unfinished neighbours with the same key. */
    @Nullable
    Message before;

    @Nullable
    Message after;

    Message(long offset) {
        this.offset = offset;
    }
}

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain.message;

import java.time.Instant;
import java.util.UUID;

/**
 * The layout of the message ids that the server makes. They have the form of a version 4 UUID, whose first 48 bits are
 * the Unix time in milliseconds. That time tells a search where to look first. It is only a hint, because a sender can
 * choose an id of the same form, and clocks can be wrong.
 *
 * <p>A sender that needs a job's id before the send makes a UUID of version 7, which begins with the time too.
 */
public final class TimedIds {
    private static final int TIME_SHIFT = 16;
    private static final long VERSION = 0x4000;
    private static final long SENDERS_VERSION = 0x7000;
    private static final long VERSION_BITS = 0xF000;

    /** The bits between the version and the variant. */
    private static final long SPARE = 0xFFF;

    private TimedIds() {}

    /** Returns a new id for a message of this topic. Its spare bits are a second hint, which names the topic. */
    public static UUID next(Instant now, int topicId) {
        return new UUID(high(now.toEpochMilli(), topicId), UUID.randomUUID().getLeastSignificantBits());
    }

    /** @param spare only its lowest 12 bits are used */
    public static long high(long millis, long spare) {
        return millis << TIME_SHIFT | VERSION | (spare & SPARE);
    }

    /** Returns the low half of an id, which is the variant of a UUID and 62 of these bits. */
    public static long low(long random) {
        return random >>> 2 | Long.MIN_VALUE;
    }

    /** Returns the Unix time in milliseconds at which this id was made, if it {@link #hasTime has a time}. */
    public static long millis(UUID id) {
        return millis(id.getMostSignificantBits());
    }

    public static long millis(long high) {
        return high >>> TIME_SHIFT;
    }

    /** Returns whether this is the high half of a UUID of version 7. */
    public static boolean isOfSender(long high) {
        return (high & VERSION_BITS) == SENDERS_VERSION;
    }

    /** Returns whether the server may have made this id, or it is a UUID of version 7. */
    public static boolean hasTime(UUID id) {
        return (id.version() == 4 || id.version() == 7) && id.variant() == 2;
    }

    public static boolean pointsToTopic(UUID id, int topicId) {
        return (id.getMostSignificantBits() & SPARE) == (topicId & SPARE);
    }
}

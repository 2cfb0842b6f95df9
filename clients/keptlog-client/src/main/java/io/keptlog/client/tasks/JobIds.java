// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client.tasks;

import java.security.SecureRandom;
import java.time.Instant;
import java.util.UUID;

/**
 * Makes the ids that a sender gives its jobs. They are UUIDs of version 7, by whose time the server finds a job. Their
 * last four digits are the job's index in its row of the outbox.
 */
final class JobIds {
    private static final int VERSION = 7;
    private static final long INDEX_MASK = 0xFFFF;
    private static final long VARIANT = 1L << 63;
    private static final int TIME_SHIFT = 16;
    private static final SecureRandom RANDOM = new SecureRandom();

    private JobIds() {}

    /** Returns a new id with the index 0. */
    static UUID next(Instant now) {
        long random = RANDOM.nextLong();
        return new UUID(
                now.toEpochMilli() << TIME_SHIFT | VERSION << 12 | (random & 0xFFF),
                VARIANT | (random >>> 2 & ~INDEX_MASK));
    }

    static boolean isOfSender(UUID id) {
        return id.version() == VERSION;
    }

    static UUID withIndex(UUID id, int index) {
        return new UUID(id.getMostSignificantBits(), (id.getLeastSignificantBits() & ~INDEX_MASK) | index);
    }

    static int indexOf(UUID id) {
        return (int) (id.getLeastSignificantBits() & INDEX_MASK);
    }

    /** Returns the id of the row that has this job. */
    static String rowOf(UUID job) {
        return withIndex(job, 0).toString();
    }

    static Instant timeOf(UUID id) {
        return Instant.ofEpochMilli(id.getMostSignificantBits() >>> TIME_SHIFT);
    }
}

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain;

import java.util.Arrays;
import java.util.Locale;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/** The failures that a successful write survives. A topic demands a level, and an acknowledgement reports the level that was reached. */
public enum Durability {
    /** Appended, not synced. Survives a crash of the process. */
    REPLICATED,
    /** The data and the names of new files are on stable storage. Survives a power failure. */
    PERSISTED;

    public String wireName() {
        return name().toLowerCase(Locale.ROOT);
    }

    public static Optional<Durability> parse(String text) {
        return Arrays.stream(values())
                .filter(d -> d.wireName().equalsIgnoreCase(text))
                .findFirst();
    }

    public Durability atLeast(Durability other) {
        return compareTo(other) >= 0 ? this : other;
    }

    /**
     * What a write has survived, proven at the moment it is reported.
     *
     * @param durability the level reached
     * @param copies proven copies: in a cluster the ack quorum, not the write quorum
     * @param ledgerId only in a cluster
     * @param entryId only in a cluster
     */
    public record Evidence(
            Durability durability,
            StoredIn storedIn,
            int copies,
            @Nullable Long ledgerId,
            @Nullable Long entryId) {
        public enum StoredIn {
            PAGE_CACHE,
            STABLE_STORAGE,
            ACK_QUORUM
        }

        public static final Evidence IN_PAGE_CACHE =
                new Evidence(Durability.REPLICATED, StoredIn.PAGE_CACHE, 1, null, null);
        public static final Evidence ON_STABLE_STORAGE =
                new Evidence(Durability.PERSISTED, StoredIn.STABLE_STORAGE, 1, null, null);
    }

    /**
     * The messages that a failure would destroy now. For a power failure, these are the unsynced messages of replicated topics; a persisted
     * topic has acknowledged none.
     *
     * @param ageMillis age of the oldest of these messages, or of an older write that still waits for its fsync; 0 when there is none
     */
    public record AtRisk(long messages, long bytes, long ageMillis) {
        public static final AtRisk NOTHING = new AtRisk(0, 0, 0);

        public AtRisk plus(AtRisk other) {
            return new AtRisk(messages + other.messages, bytes + other.bytes, Math.max(ageMillis, other.ageMillis));
        }
    }

    /** Which messages a poll may return. */
    public enum Visibility {
        /** On a replicated topic all appended messages, on a persisted one only synced messages. */
        TOPIC,
        /** Only messages that survive a power failure. */
        PERSISTED
    }
}

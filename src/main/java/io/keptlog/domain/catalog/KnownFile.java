// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain.catalog;

import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;

/**
 * What the catalog remembers of one definitions file, through all its versions. Stored as JSON: the names of the
 * components must not change.
 *
 * @param id random. The options of groups name their file by it
 * @param userId who has first applied the file
 * @param notes what the file has declared, oldest first. Each key is the {@link DeclaredSecrets#mark mark} of a thing
 *     or of one of its settings, and each value is the mark of what it was set to, or {@link #DROPPED}
 */
public record KnownFile(String id, int userId, Traits traits, Map<String, String> notes) {
    /** The note of a user whom the file has made inactive by dropping it. */
    public static final String DROPPED = "dropped";

    public KnownFile {
        notes = Collections.unmodifiableMap(new LinkedHashMap<>(notes));
    }

    /**
     * What the next version of a file is recognised by. A text is empty if it is not known.
     *
     * @param name the file's own key {@code name}
     * @param fileName the last part of its path
     * @param location the mark of the machine and the path from which it was last applied
     * @param ofServer whether a server has applied it at its start
     * @param sample the lowest marks of the names of its users, topics, groups and queues
     * @param mixed whether some of its notes may be those of another file that only resembles it
     */
    public record Traits(
            String name, String fileName, String location, boolean ofServer, List<String> sample, boolean mixed) {
        public Traits {
            sample = List.copyOf(sample);
        }

        /** Whether only its content tells this file from others. */
        public boolean isAnonymous() {
            return name.isEmpty() && location.isEmpty() && !ofServer;
        }
    }

    /** Returns the key of a user's note. It outlasts a renaming. */
    public static String keyOf(UserEntry user) {
        return DeclaredSecrets.mark("user/" + user.id() + "/" + user.createdAtMicros());
    }

    public KnownFile with(Map<String, String> newNotes) {
        return new KnownFile(id, userId, traits, newNotes);
    }

    public KnownFile withoutNotes(Predicate<Map.Entry<String, String>> unwanted) {
        var kept = new LinkedHashMap<>(notes);
        return kept.entrySet().removeIf(unwanted) ? with(kept) : this;
    }
}

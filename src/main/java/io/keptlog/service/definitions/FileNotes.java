// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.definitions;

import com.google.common.collect.Sets;
import io.keptlog.domain.catalog.DeclaredSecrets;
import io.keptlog.domain.catalog.KnownFile;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.domain.claims.OptionSetter;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.HexFormat;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.ThreadLocalRandom;
import org.jspecify.annotations.Nullable;

/**
 * What one draft's file has declared in its earlier versions, and what it declares now. The planners ask it what the
 * file has dropped.
 *
 * <p>A note has the value that the file has set, so it no longer counts once somebody has set another. A setting belongs
 * to the file that has named it last. A user, an inbox or a subscription can belong to several files, and only the last
 * of them switches it off. Planners note only what the applicant may change, so a mere reader changes no note.
 */
final class FileNotes {
    private final List<KnownFile> before;
    private final @Nullable KnownFile earlier;
    private final List<KnownFile> others;
    private final LinkedHashMap<String, String> notes = new LinkedHashMap<>();

    /** Null if nothing may be noted. */
    private final @Nullable KnownFile file;

    /** The keys of the notes that this file takes from the others. */
    private final Set<String> taken = new HashSet<>();

    private boolean isUsed;

    /** @param identity null for a draft that is never stored, and until all brokers can read the notes */
    FileNotes(List<KnownFile> known, @Nullable FileIdentity identity, int userId) {
        KnownFile found = identity == null ? null : identity.earlierVersion(known).orElse(null);
        before = known;
        earlier = found;
        others = known.stream()
                .filter(other -> found == null || !other.id().equals(found.id()))
                .toList();
        if (identity == null) {
            file = null;
        } else if (found == null) {
            String id = HexFormat.of().toHexDigits(ThreadLocalRandom.current().nextLong());
            file = new KnownFile(id, userId, identity.traits(), Map.of());
        } else {
            file = new KnownFile(found.id(), found.userId(), identity.after(found.traits()), Map.of());
            notes.putAll(found.notes());
        }
    }

    /** Returns the key for something in a topic. It outlasts a renaming of the topic or its stream. */
    static String keyOf(TopicEntry topic, String part) {
        return DeclaredSecrets.mark(
                "topic/" + topic.streamId() + "/" + topic.id() + "/" + topic.createdAtMicros() + "/" + part);
    }

    /** Whether the catalog is to learn of this file for the first time. */
    boolean isNew() {
        return file != null && earlier == null && isUsed;
    }

    /** Whether this {@link OptionSetter} means the file. */
    boolean isSetter(String setter) {
        return file != null && setter.equals(OptionSetter.file(file.id()));
    }

    /** Returns the {@link OptionSetter} for the options that the file names, and makes sure that the file is stored. */
    Optional<String> useAsSetter() {
        isUsed = true;
        return Optional.ofNullable(file).map(known -> OptionSetter.file(known.id()));
    }

    /** Returns the settings that the file has set to their present values and no longer names, and forgets them. */
    Set<String> dropSettings(String thing, Map<String, String> present, Set<String> named) {
        var dropped = new TreeSet<String>();
        for (String setting : Sets.difference(present.keySet(), named)) {
            String mark = notes.remove(keyOf(thing, setting));
            if (mark != null && mark.equals(DeclaredSecrets.mark(present.getOrDefault(setting, "")))) {
                dropped.add(setting);
            }
        }
        return dropped;
    }

    /** @param values those that the thing has after the file. A setting that has its default may be missing */
    void declareSettings(String thing, Map<String, String> values, Set<String> named) {
        isUsed = true;
        for (String setting : named) {
            String key = keyOf(thing, setting);
            String value = values.get(setting);
            taken.add(key);
            if (value == null) {
                notes.remove(key);
            } else {
                declare(key, value);
            }
        }
    }

    private static String keyOf(String thing, String setting) {
        return DeclaredSecrets.mark(thing + "/" + setting);
    }

    /** @param value tells the thing from another one that later gets the same key */
    void declare(String key, String value) {
        isUsed = true;
        notes.putLast(key, DeclaredSecrets.mark(value));
    }

    boolean hasDeclared(String key, String value) {
        return DeclaredSecrets.mark(value).equals(notes.get(key));
    }

    void forget(String key) {
        isUsed = true;
        notes.remove(key);
    }

    /** Returns how a message can name another file that declares this too. */
    Optional<String> otherDeclarer(String key, String value) {
        String mark = DeclaredSecrets.mark(value);
        return others.stream()
                .filter(other -> mark.equals(other.notes().get(key)))
                .map(KnownFile::traits)
                .map(other -> other.name().isEmpty() ? other.fileName() : other.name())
                .map(name -> name.isEmpty() ? "another file" : "the file '" + name + "'")
                .findFirst();
    }

    void noteDroppedUser(String key) {
        notes.putLast(key, KnownFile.DROPPED);
    }

    /** Returns whether any file has made this user inactive by dropping it, and forgets that. */
    boolean takeDroppedUser(String key) {
        boolean byAnother =
                others.stream().anyMatch(other -> KnownFile.DROPPED.equals(other.notes().get(key)));
        if (byAnother) {
            taken.add(key);
        }
        return notes.remove(key, KnownFile.DROPPED) || byAnother;
    }

    /** Returns all files that the catalog is to know after this draft. */
    List<KnownFile> files() {
        if (file == null || !isUsed) {
            return before;
        }
        var files = new ArrayList<KnownFile>();
        others.forEach(other -> files.add(other.withoutNotes(note -> taken.contains(note.getKey()))));
        files.add(file.with(notes));
        List<KnownFile> limited = FileIdentity.limited(files);
        return Set.copyOf(limited).equals(Set.copyOf(before)) ? before : limited;
    }
}

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.definitions;

import com.google.common.collect.Iterables;
import com.google.common.collect.Maps;
import com.google.common.collect.Sets;
import io.keptlog.domain.catalog.DeclaredSecrets;
import io.keptlog.domain.catalog.KnownFile;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.domain.claims.OptionSetter;
import io.keptlog.service.definitions.FileIdentity.Match;
import io.keptlog.service.definitions.Outcome.Resource;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.HexFormat;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * What one draft's file has declared in its earlier versions, and what it declares now. The planners ask it what the
 * file has dropped.
 *
 * <p>A note has the value that the file has set, so it no longer counts once somebody has set another. A setting belongs
 * to the file that has named it last. A user, an inbox or a subscription can belong to several files, and only the last
 * of them switches it off. Planners note only what the applicant may change, so a mere reader changes no note.
 *
 * <p>If the earlier version is only a guess, nothing is dropped, and {@link #settleDoubts} tells the applicant.
 */
final class FileNotes {
    private static final int DOUBTS_SHOWN_MAX = 10;

    private final List<KnownFile> before;
    private final @Nullable FileIdentity identity;
    private final @Nullable KnownFile earlier;
    private final boolean isGuess;
    private final List<KnownFile> others;
    private final LinkedHashMap<String, String> notes = new LinkedHashMap<>();

    /** This file as it is stored if it continues no other. Null if nothing may be noted. */
    private final @Nullable KnownFile fresh;

    /** The keys of the notes that this version declares. */
    private final Set<String> declared = new HashSet<>();

    /** The keys of the notes that this file takes from the others. */
    private final Set<String> taken = new HashSet<>();

    /** What the file would drop if the guess were right. */
    private final Set<String> doubts = new LinkedHashSet<>();

    /** Whether the doubts include a user, an inbox or a subscription. */
    private boolean doubtsAThing;

    private boolean isUsed;

    /** @param identity null for a draft that is never stored, and until all brokers can read the notes */
    FileNotes(List<KnownFile> known, @Nullable FileIdentity identity, int userId) {
        Match match = identity == null ? null : identity.earlierVersion(known).orElse(null);
        this.identity = identity;
        before = known;
        earlier = match == null ? null : match.file();
        isGuess = match != null && !match.isSure();
        others = known.stream()
                .filter(other ->
                        match == null || !other.id().equals(match.file().id()))
                .toList();
        String id = HexFormat.of().toHexDigits(ThreadLocalRandom.current().nextLong());
        fresh = identity == null ? null : new KnownFile(id, userId, identity.traits(), Map.of());
        if (earlier != null) {
            notes.putAll(earlier.notes());
        }
    }

    /**
     * Returns the known file whose id and notes this one keeps, or null. A file with a name keeps none on a guess, because
     * its next version would be sure, and would drop what is left of them.
     */
    private @Nullable KnownFile continued() {
        return isGuess && hasName() ? null : earlier;
    }

    private boolean hasName() {
        return fresh != null && !fresh.traits().name().isEmpty();
    }

    /**
     * Returns whether the file may reset a setting that its earlier version has declared.
     *
     * @param what the setting, as a message names it
     */
    boolean mayReset(String what) {
        if (isGuess) {
            doubts.add(what);
        }
        return !isGuess;
    }

    /** Works like {@link #mayReset}, for a user, an inbox or a subscription. */
    boolean maySwitchOff(Resource thing) {
        doubtsAThing |= isGuess;
        return mayReset("the " + thing);
    }

    /**
     * Call this after all planners. If something was not dropped because of a guess, it refuses a file without a name.
     * It only warns of a file with a new name, and of the settings that a piped file lacks, which is often just a part.
     * It also only warns of a server's own file, because nobody is there to correct it, and workers need the rest.
     */
    void settleDoubts(Entry file, Consumer<String> warn) {
        if (identity == null || earlier == null || doubts.isEmpty()) {
            return;
        }
        String fileName = earlier.traits().fileName();
        String other = "an earlier file" + (fileName.isEmpty() ? "" : " ('" + fileName + "')") + " that also declares "
                + String.join(", ", Iterables.limit(doubts, DOUBTS_SHOWN_MAX))
                + (doubts.size() > DOUBTS_SHOWN_MAX ? ", and more" : "");
        if (hasName()) {
            warn.accept("This file has a new name, and resembles " + other + ". All of that stays as it is. If you"
                    + " have taken it out on purpose, switch it off or reset it by hand.");
            return;
        }
        String advice = "This file has no name, and may be a new version of " + other + ". If it is, add 'name: "
                + FileIdentity.offeredName(earlier) + "' to it, and all of that will be switched off or reset. If it"
                + " is another file, give it a name of your own.";
        if (!identity.traits().ofServer() && (doubtsAThing || identity.knowsBothFileNames(earlier.traits()))) {
            throw file.invalid(advice);
        }
        warn.accept(advice);
    }

    /** Returns the key for something in a topic. It outlasts a renaming of the topic or its stream. */
    static String keyOf(TopicEntry topic, String part) {
        return DeclaredSecrets.mark(
                "topic/" + topic.streamId() + "/" + topic.id() + "/" + topic.createdAtMicros() + "/" + part);
    }

    /** Whether the catalog is to learn of this file for the first time. */
    boolean isNew() {
        return fresh != null && earlier == null && isUsed;
    }

    /** Whether this {@link OptionSetter} means the file or its earlier version. */
    boolean isSetter(String setter) {
        return Stream.of(fresh, earlier).anyMatch(file -> file != null && setter.equals(OptionSetter.file(file.id())));
    }

    /** Returns the {@link OptionSetter} for the options that the file names, and makes sure that the file is stored. */
    Optional<String> useAsSetter() {
        isUsed = true;
        return Optional.ofNullable(continued() == null ? fresh : earlier).map(known -> OptionSetter.file(known.id()));
    }

    /** Returns the settings that the file has set to their present values and no longer names, and forgets them. */
    Set<String> dropSettings(Resource resource, String thing, Map<String, String> present, Set<String> named) {
        return dropSettings(resource, thing, present, named, setting -> true);
    }

    /** @param wouldChange whether dropping a setting changes its value. If not, it is no reason to refuse a guess */
    Set<String> dropSettings(
            Resource resource,
            String thing,
            Map<String, String> present,
            Set<String> named,
            Predicate<String> wouldChange) {
        var dropped = new TreeSet<String>();
        for (String setting : Sets.difference(present.keySet(), named)) {
            String key = keyOf(thing, setting);
            if (!hasDeclared(key, present.getOrDefault(setting, ""))) {
                notes.remove(key);
            } else if (wouldChange.test(setting) ? mayReset(setting + " for the " + resource) : !isGuess) {
                notes.remove(key);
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
        declared.add(key);
        notes.putLast(key, DeclaredSecrets.mark(value));
    }

    boolean hasDeclared(String key, String value) {
        return DeclaredSecrets.mark(value).equals(notes.get(key));
    }

    void forget(String key) {
        isUsed = true;
        notes.remove(key);
    }

    /** Returns another file that declares this too, if there is one. A sure match then forgets its own note. */
    Optional<KnownFile> leaveToOther(String key, String value) {
        String mark = DeclaredSecrets.mark(value);
        Optional<KnownFile> declarer = others.stream()
                .filter(other -> mark.equals(other.notes().get(key)))
                .findFirst();
        if (declarer.isPresent() && !isGuess) {
            forget(key);
        }
        return declarer;
    }

    /**
     * Returns whether the file drops a token, a key or a schedule that its list lacks, and forgets it. It leaves only those
     * that it has never declared, while a file with a name has. A file without a name may be this one under an
     * earlier file name, such as a temporary one, and a token that was taken out of it must not go on working.
     */
    boolean dropsFromList(String key) {
        return notes.remove(key) != null
                || identity == null
                || others.stream()
                        .noneMatch(other -> other.notes().containsKey(key)
                                && !other.traits().name().isEmpty());
    }

    void noteDroppedUser(String key) {
        notes.putLast(key, KnownFile.DROPPED);
    }

    /** Returns whether any file has made this user inactive by dropping it, and forgets that. */
    boolean takeDroppedUser(String key) {
        boolean wasDropped = notes.remove(key, KnownFile.DROPPED)
                || others.stream()
                        .anyMatch(
                                other -> KnownFile.DROPPED.equals(other.notes().get(key)));
        if (wasDropped) {
            taken.add(key);
        }
        return wasDropped;
    }

    /** Returns all files that the catalog is to know after this draft. */
    List<KnownFile> files() {
        if (identity == null || fresh == null || !isUsed) {
            return before;
        }
        var files = new ArrayList<KnownFile>();
        others.forEach(other -> files.add(other.withoutNotes(note -> taken.contains(note.getKey()))));
        if (earlier == null) {
            files.add(fresh.with(notes));
        } else if (continued() == null) {
            // An earlier file that has something which this one would drop is another file, so it keeps what they
            // share.
            KnownFile rest = earlier.withoutNotes(
                    note -> taken.contains(note.getKey()) || (doubts.isEmpty() && declared.contains(note.getKey())));
            if (!rest.notes().isEmpty() || !doubts.isEmpty()) {
                files.add(rest);
            }
            files.add(fresh.with(Maps.filterKeys(notes, declared::contains)));
        } else {
            boolean declaresMore = !earlier.notes().keySet().containsAll(declared);
            boolean leavesSomeOut = notes.entrySet().stream()
                    .anyMatch(note -> !declared.contains(note.getKey())
                            && !note.getValue().equals(KnownFile.DROPPED));
            boolean mixed = isGuess && (leavesSomeOut || !doubts.isEmpty());
            files.add(new KnownFile(
                    earlier.id(), earlier.userId(), identity.after(earlier.traits(), declaresMore, mixed), notes));
        }
        List<KnownFile> limited = FileIdentity.limited(files);
        return Set.copyOf(limited).equals(Set.copyOf(before)) ? before : limited;
    }
}

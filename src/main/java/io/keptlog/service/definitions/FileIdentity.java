// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.definitions;

import com.google.common.base.Ascii;
import com.google.common.base.Strings;
import com.google.common.collect.HashMultiset;
import com.google.common.collect.Multiset;
import io.keptlog.domain.catalog.DeclaredSecrets;
import io.keptlog.domain.catalog.KnownFile;
import io.keptlog.domain.catalog.KnownFile.Traits;
import io.keptlog.service.definitions.Outcome.Resource;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * Finds the known file of which a definitions file is a new version, and limits the number of known files. A match is
 * either sure or a guess. To take two files for one would switch off the other's users, so {@link FileNotes} drops
 * nothing on a guess. A file that was forgotten counts as a new one.
 */
final class FileIdentity {
    static final int FILES_MAX = 100;
    static final int NOTES_MAX = 10_000;

    private static final int NEWEST_KEPT = 10;
    private static final int SAMPLE_MAX = 100;
    private static final int NAME_MAX_CHARS = 100;
    private static final int OFFERED_ID_CHARS = 8;

    private final Traits traits;

    record Match(KnownFile file, boolean isSure) {}

    /**
     * @param location the machine and the path of the file, or an empty text if they are not known
     * @param ofServer whether a server applies the file at its start
     */
    FileIdentity(Entry file, String location, boolean ofServer) {
        String name = Strings.nullToEmpty(file.text(Shape.NAME));
        if (name.length() > NAME_MAX_CHARS) {
            throw file.get(Shape.NAME).invalid("A file's name can have at most " + NAME_MAX_CHARS + " characters.");
        }
        String fileName = location.substring(Math.max(location.lastIndexOf('/'), location.lastIndexOf('\\')) + 1);
        traits = new Traits(
                name,
                Ascii.truncate(fileName, NAME_MAX_CHARS, ""),
                location.isEmpty() || ofServer ? "" : DeclaredSecrets.mark(location),
                ofServer,
                sampleOf(file),
                false);
    }

    /**
     * Returns the lowest marks of the file's users, topics, groups and queues, in ascending order. Two files that declare
     * mostly the same things also have mostly the same lowest marks.
     */
    private static List<String> sampleOf(Entry file) {
        var things = new ArrayList<Resource>();
        file.each(Shape.USERS).forEach(user -> things.add(Resource.user(user.name())));
        for (Entry stream : file.each(Shape.STREAMS)) {
            Resource parent = Resource.stream(stream.name());
            stream.each(Shape.QUEUES).forEach(queue -> things.add(parent.queue(queue.name())));
            stream.each(Shape.SNS_TOPICS).forEach(topic -> things.add(parent.snsTopic(topic.name())));
            for (Entry topic : stream.each(Shape.TOPICS)) {
                Resource resource = parent.topic(topic.name());
                things.add(resource);
                topic.each(Shape.GROUPS).forEach(group -> things.add(resource.group(group.name())));
            }
        }
        return things.stream()
                .map(thing -> DeclaredSecrets.mark(thing.toString()))
                .sorted()
                .limit(SAMPLE_MAX)
                .toList();
    }

    Traits traits() {
        return traits;
    }

    /**
     * Returns the traits to store for this version. They keep those of the earlier one that this one says nothing about.
     *
     * @param declaresMore whether this version declares anything that the earlier one did not
     * @param mixed as in {@link Traits}
     */
    Traits after(Traits earlier, boolean declaresMore, boolean mixed) {
        return new Traits(
                traits.name(),
                traits.fileName().isEmpty() ? earlier.fileName() : traits.fileName(),
                traits.location().isEmpty() && !declaresMore ? earlier.location() : traits.location(),
                traits.ofServer() || (earlier.ofServer() && !declaresMore),
                traits.sample(),
                mixed);
    }

    /** Returns the name with which a file says that it is a new version of this one, even if this one has no name. */
    static String offeredName(KnownFile file) {
        String own = file.traits().name();
        return own.isEmpty() ? "file-" + Ascii.truncate(file.id(), OFFERED_ID_CHARS, "") : own;
    }

    /**
     * Looks for a file of this name, then for one without a name at the same place, and then for one without a name that
     * resembles this one. So a file that has just got its name continues the one that it was.
     */
    Optional<Match> earlierVersion(List<KnownFile> known) {
        List<KnownFile> unnamed = known.reversed().stream()
                .filter(file -> file.traits().name().isEmpty())
                .toList();
        return known.stream()
                .filter(file -> traits.name().equals(offeredName(file)))
                .findAny()
                .map(file -> new Match(file, true))
                .or(() -> unnamed.stream()
                        .filter(file -> isAtTheSamePlace(file.traits()))
                        .findFirst()
                        .map(file -> new Match(file, isEditOf(file.traits()))))
                .or(() -> unnamed.stream()
                        .filter(file -> resembles(file.traits()))
                        .findFirst()
                        .map(file -> new Match(file, false)));
    }

    boolean knowsBothFileNames(Traits other) {
        return !traits.fileName().isEmpty() && !other.fileName().isEmpty();
    }

    private boolean isAtTheSamePlace(Traits earlier) {
        return traits.ofServer()
                ? earlier.ofServer()
                : !traits.location().isEmpty() && traits.location().equals(earlier.location());
    }

    /**
     * Decides about a file at the same place. If it both lacks things and has new ones, it may be another file, because a
     * script can write the file of each tenant to one path. A server has only one file of a name.
     */
    private boolean isEditOf(Traits earlier) {
        boolean isSameFileOfServer = traits.ofServer() && traits.fileName().equals(earlier.fileName());
        return !earlier.mixed()
                && (isSameFileOfServer
                        || includes(traits.sample(), earlier.sample())
                        || includes(earlier.sample(), traits.sample()));
    }

    /** A full sample says nothing about the marks above its last one, so those count as included. */
    private static boolean includes(List<String> sample, List<String> marks) {
        return marks.stream()
                .allMatch(mark ->
                        sample.contains(mark) || (sample.size() == SAMPLE_MAX && mark.compareTo(sample.getLast()) > 0));
    }

    /** Finds a file again that is applied from another checkout, or through a pipe. */
    private boolean resembles(Traits earlier) {
        int ours = traits.sample().size();
        int theirs = earlier.sample().size();
        long shared =
                earlier.sample().stream().filter(traits.sample()::contains).count();
        if (knowsBothFileNames(earlier)) {
            return traits.fileName().equals(earlier.fileName()) && 2 * shared > Math.min(ours, theirs);
        }
        // People also pipe in small parts of a file, so the larger of the two counts, and a name keeps a part apart.
        return traits.name().isEmpty() && 2 * shared > Math.max(ours, theirs);
    }

    /**
     * Returns the files within the limits. Whoever has the most files loses one, and the file with the most notes loses
     * its oldest, so that nobody can push out those of others. Files with a name and those of servers are kept longest.
     * The newest files always stay, or else a full list of named files would leave no room for one without a name.
     *
     * @param files the one that was changed last is at the end
     */
    static List<KnownFile> limited(List<KnownFile> files) {
        var kept = new ArrayList<>(files);
        if (kept.size() > FILES_MAX) {
            Multiset<Integer> byUser =
                    HashMultiset.create(kept.stream().map(KnownFile::userId).toList());
            kept.remove(Collections.max(
                    kept.subList(0, kept.size() - NEWEST_KEPT),
                    Comparator.comparingInt((KnownFile file) -> byUser.count(file.userId()))
                            .thenComparing(file -> file.traits().name().isEmpty()
                                    && !file.traits().ofServer())
                            .thenComparing(file -> file.traits().isAnonymous())));
        }
        int excess = kept.stream().mapToInt(file -> file.notes().size()).sum() - NOTES_MAX;
        while (excess > 0) {
            KnownFile largest = Collections.max(
                    kept, Comparator.comparingInt(file -> file.notes().size()));
            Set<String> oldest = largest.notes().keySet().stream().limit(excess).collect(Collectors.toSet());
            kept.set(kept.indexOf(largest), largest.withoutNotes(note -> oldest.contains(note.getKey())));
            excess -= oldest.size();
        }
        return kept;
    }
}

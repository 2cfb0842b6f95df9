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
 * Recognises a definitions file as a new version of one that the catalog knows, and limits that memory. To take two
 * files for one would switch off the other's users, while to take one for two only leaves things as they are. So a
 * doubtful file counts as a new one, and so does one that was forgotten.
 */
final class FileIdentity {
    static final int FILES_MAX = 100;
    static final int NOTES_MAX = 10_000;

    private static final int SAMPLE_MAX = 25;
    private static final int NAME_MAX_CHARS = 100;

    private final Traits traits;

    /** @param location as in {@link DefinitionsFile} */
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
                sampleOf(file));
    }

    /** Two files that declare mostly the same things also have mostly the same lowest marks. */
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

    /** Returns the traits of this version. It keeps those of an earlier one that it says nothing about. */
    Traits after(Traits earlier) {
        return new Traits(
                traits.name(),
                traits.fileName().isEmpty() ? earlier.fileName() : traits.fileName(),
                traits.location().isEmpty() ? earlier.location() : traits.location(),
                traits.ofServer() || earlier.ofServer(),
                traits.sample());
    }

    /** A file that has just got its name continues the one without a name that it was. */
    Optional<KnownFile> earlierVersion(List<KnownFile> known) {
        List<KnownFile> unnamed = known.reversed().stream()
                .filter(file -> file.traits().name().isEmpty())
                .toList();
        return known.stream()
                .filter(file -> !traits.name().isEmpty() && file.traits().name().equals(traits.name()))
                .findAny()
                .or(() -> unnamed.stream()
                        .filter(file -> isAtTheSamePlace(file.traits()))
                        .findFirst())
                .or(() -> unnamed.stream()
                        .filter(file -> resembles(file.traits()))
                        .findFirst());
    }

    private boolean isAtTheSamePlace(Traits earlier) {
        return traits.ofServer()
                ? earlier.ofServer()
                : !traits.location().isEmpty() && traits.location().equals(earlier.location());
    }

    /** Finds a file again that is applied from another checkout, or through a pipe. */
    private boolean resembles(Traits earlier) {
        // A name of its own is the way to keep a partial file apart from the whole one.
        boolean mayBeIt = traits.fileName().isEmpty() || earlier.fileName().isEmpty()
                ? traits.name().isEmpty()
                : traits.fileName().equals(earlier.fileName());
        long shared =
                earlier.sample().stream().filter(traits.sample()::contains).count();
        return mayBeIt
                && 2 * shared > Math.max(earlier.sample().size(), traits.sample().size());
    }

    /**
     * Returns the files within the limits. Whoever has the most files loses one, and the file with the most notes loses
     * its oldest, so that nobody can push out those of others.
     *
     * @param files the one that was changed last is at the end
     */
    static List<KnownFile> limited(List<KnownFile> files) {
        var kept = new ArrayList<>(files);
        if (kept.size() > FILES_MAX) {
            Multiset<Integer> byUser =
                    HashMultiset.create(kept.stream().map(KnownFile::userId).toList());
            kept.remove(Collections.max(
                    kept,
                    Comparator.comparingInt((KnownFile file) -> byUser.count(file.userId()))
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

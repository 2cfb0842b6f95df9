// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.definitions;

import com.google.common.collect.Sets;
import io.keptlog.domain.Identifier;
import io.keptlog.domain.catalog.AppliedDefinitions;
import io.keptlog.domain.catalog.CatalogChange;
import io.keptlog.domain.catalog.CatalogState;
import io.keptlog.domain.catalog.Permissions;
import io.keptlog.domain.catalog.StreamEntry;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.domain.catalog.UserEntry;
import io.keptlog.service.ChangeWarnings.Notice;
import io.keptlog.service.definitions.Outcome.Resource;
import io.keptlog.service.schedules.ScheduleDraft;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Collects the entries that a file changes in one state of the catalog, and the report about them. Nothing here is stored yet. */
final class Draft {
    final CatalogState before;
    final Applicant applicant;
    final Permissions held;
    final ChosenSecrets secrets;
    final Leniency leniency;
    final FileNotes notes;
    final Takeover takeover = new Takeover();

    private final List<CatalogChange.StreamCreated> streams = new ArrayList<>();
    private final Map<List<Integer>, TopicEntry> topics = new LinkedHashMap<>();
    private final List<CatalogChange.SnsTopicSaved> snsTopics = new ArrayList<>();
    private final List<UserEntry> users = new ArrayList<>();
    private final Map<Resource, Outcome.Change> changes = new LinkedHashMap<>();
    private final List<String> warnings = new ArrayList<>();
    private final List<Supplier<List<String>>> warningsOfChanges = new ArrayList<>();
    private final Set<Resource> declared = new HashSet<>();
    private final List<Resource> undeclaredOptions = new ArrayList<>();
    private boolean hasUnreportedChanges;

    Draft(CatalogState before, Applicant applicant) {
        this(before, applicant, Leniency.NONE, null);
    }

    /** @param identity null if the draft neither notes what its file declares, nor drops anything */
    Draft(CatalogState before, Applicant applicant, Leniency leniency, @Nullable FileIdentity identity) {
        this(
                new FileNotes(
                        before.definitions().knownFiles(),
                        identity,
                        applicant.actor().userId()),
                before,
                applicant,
                leniency);
    }

    private Draft(FileNotes notes, CatalogState before, Applicant applicant, Leniency leniency) {
        this.notes = notes;
        this.leniency = leniency;
        this.before = before;
        this.applicant = applicant;
        this.held = Applicant.permissions(before, applicant.actor().userId());
        this.secrets = new ChosenSecrets(before.definitions(), applicant.actor().userId(), warnings::add);
    }

    int userId() {
        return applicant.actor().userId();
    }

    void put(CatalogChange.StreamCreated stream) {
        streams.add(stream);
    }

    void put(TopicEntry topic) {
        topics.put(List.of(topic.streamId(), topic.id()), topic);
    }

    /** For a change that must be stored although it changes no setting, such as who has declared a schedule. */
    void putUnreported(TopicEntry topic) {
        put(topic);
        hasUnreportedChanges = true;
    }

    /** Takes over the changes of a topic's schedules, if there are any. They are stored even if none was reported. */
    void put(ScheduleDraft schedules) {
        if (schedules.isChanged()) {
            putUnreported(schedules.after());
        }
    }

    void put(CatalogChange.SnsTopicSaved topic) {
        snsTopics.add(topic);
    }

    void put(UserEntry user) {
        users.add(user);
    }

    /** The topic with all changes so far. */
    TopicEntry latest(TopicEntry topic) {
        return topics.getOrDefault(List.of(topic.streamId(), topic.id()), topic);
    }

    /** The catalog with all changes so far. It is a copy, so call this once for a pass over the file, and not for each entry. */
    CatalogState state() {
        return before.apply(change(before.definitions()));
    }

    CatalogChange.DefinitionsApplied change(AppliedDefinitions applied) {
        return new CatalogChange.DefinitionsApplied(
                List.copyOf(streams),
                List.copyOf(topics.values()),
                List.copyOf(users),
                applied.withSecrets(secrets.texts()).withKnownFiles(notes.files()),
                List.copyOf(snsTopics));
    }

    Resource declare(Resource resource) {
        declared.add(resource);
        return resource;
    }

    /** Notes the options that a declared resource has, although the file does not name them. */
    void leaves(Resource resource, Set<String> present, Set<String> named) {
        Sets.difference(present, named).forEach(key -> undeclaredOptions.add(resource.option(key)));
    }

    /** Reports a new resource, or one that has differences, and returns whether it did. */
    boolean report(Resource resource, boolean isNew, List<String> differences) {
        boolean changed = isNew || !differences.isEmpty();
        if (changed) {
            changes.merge(
                    resource,
                    new Outcome.Change(isNew ? "create" : "update", resource, List.copyOf(differences)),
                    Outcome.Change::and);
        }
        return changed;
    }

    /** Reports a resource that the file deletes. It is therefore not listed as undeclared. */
    void reportDeletion(Resource resource) {
        changes.put(declare(resource), new Outcome.Change("delete", resource, List.of()));
    }

    static List<String> differences(Map<String, String> old, Map<String, String> now) {
        var differences = new ArrayList<String>();
        for (String key : new TreeSet<>(Sets.union(old.keySet(), now.keySet()))) {
            if (!Objects.equals(old.get(key), now.get(key))) {
                differences.add(key + "=" + now.getOrDefault(key, "")
                        + (old.containsKey(key) ? " (was " + old.get(key) + ")" : ""));
            }
        }
        return differences;
    }

    /** For something that is wrong whether or not the file changes anything. */
    void warn(String warning) {
        warnings.add(warning);
    }

    void warn(Resource resource, List<Notice> notices) {
        warnings.addAll(about(resource, notices.stream().map(Notice::text)));
    }

    /** For what the user may have chosen on purpose, and is told only once. */
    void warnOfChange(Resource resource, List<Notice> notices) {
        if (!notices.isEmpty()) {
            warnOfChange(resource, () -> notices.stream().map(Notice::text));
        }
    }

    /** @param texts is asked only for the outcome, while the catalog does not wait, so it may read logs */
    void warnOfChange(Resource resource, Supplier<Stream<String>> texts) {
        warningsOfChanges.add(() -> about(resource, texts.get()));
    }

    void warnOfChange(Supplier<List<String>> texts) {
        warningsOfChanges.add(texts);
    }

    void warnOfKeptExpiry(Resource resource, String option) {
        warnOfChange(
                resource,
                () -> Stream.of("It keeps the '" + option
                        + "' that the file has dropped, because the default is shorter. To shorten it, declare it."));
    }

    private static List<String> about(Resource resource, Stream<String> texts) {
        return texts.map(text -> resource + ": " + text).toList();
    }

    /**
     * For a file that is not applied again: it keeps the lasting warnings, and the notes of the secrets in use. If the
     * catalog does not know what the file declares, because an earlier release has applied it, it learns that too.
     */
    Draft withoutChanges() {
        var unchanged =
                notes.isNew() ? new Draft(notes, before, applicant, Leniency.NONE) : new Draft(before, applicant);
        unchanged.warnings.addAll(warnings);
        unchanged.declared.addAll(declared);
        unchanged.secrets.keepObserved(secrets);
        return unchanged;
    }

    /** Whether there is nothing to store. */
    boolean isEmpty() {
        return changes.isEmpty()
                && users.isEmpty()
                && !hasUnreportedChanges
                && !secrets.hasNewNotes()
                && notes.files().equals(before.definitions().knownFiles());
    }

    Outcome outcome() {
        var all = new ArrayList<>(warnings);
        warningsOfChanges.forEach(texts -> all.addAll(texts.get()));
        var undeclared = new ArrayList<>(Undeclared.find(before, userId(), declared));
        undeclared.addAll(undeclaredOptions);
        return new Outcome(List.copyOf(changes.values()), List.copyOf(undeclared), List.copyOf(all));
    }

    static StreamEntry requireStream(CatalogState state, Entry at, String name) {
        StreamEntry stream = state.findStream(new Identifier.Name(name));
        if (stream == null) {
            throw at.invalid("There is no stream '" + name + "'. Declare it under 'streams'.");
        }
        return stream;
    }

    static TopicEntry requireTopic(StreamEntry stream, Entry at, String name) {
        TopicEntry topic = stream.findTopic(new Identifier.Name(name));
        if (topic == null) {
            throw at.invalid("The stream has no topic '" + name + "'. Declare it under 'topics'.");
        }
        return topic;
    }
}

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.definitions;

import com.google.common.base.Strings;
import io.keptlog.domain.Secrets;
import io.keptlog.domain.catalog.CatalogState;
import io.keptlog.domain.catalog.InboxEntry;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.service.definitions.ChosenSecrets.Secret;
import io.keptlog.service.definitions.Outcome.Resource;
import io.keptlog.service.inboxes.InboxService;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.UnaryOperator;

/** Drafts the inboxes of a file. */
public final class InboxPlanner {
    private static final InboxEntry.Settings DEFAULTS = new InboxEntry.Settings(null, null, List.of(), null);

    private final InboxService inboxes;
    private final UnaryOperator<InboxEntry.Settings> checked;

    /** @param checked returns settings as they are stored, or refuses them */
    public InboxPlanner(InboxService inboxes, UnaryOperator<InboxEntry.Settings> checked) {
        this.inboxes = inboxes;
        this.checked = checked;
    }

    void plan(Entry file, Draft draft) {
        CatalogState state = draft.state();
        for (Entry stream : file.each(Shape.STREAMS)) {
            for (Entry declared : stream.each(Shape.TOPICS)) {
                TopicEntry topic = Draft.requireTopic(
                        Draft.requireStream(state, stream, stream.name()), declared, declared.name());
                Resource parent = Resource.stream(stream.name()).topic(topic.name());
                declared.each(Shape.INBOXES)
                        .forEach(inbox -> inbox(
                                inbox, draft.declare(parent.inbox(inbox.name())), draft.latest(topic), state, draft));
                dropUnnamed(declared, parent, topic, draft);
            }
        }
    }

    private static void dropUnnamed(Entry declared, Resource parent, TopicEntry topic, Draft draft) {
        boolean manages = draft.held.on(topic.streamId(), topic.id()).manageTopic();
        for (InboxEntry old : topic.inboxes().values()) {
            var inbox = new DroppedThings.Unnamed(parent.inbox(old.name()), keyOf(topic, old.name()), old.sha256Hex());
            if (manages
                    && !old.dropped()
                    && !declared.get(Shape.INBOXES).has(old.name())
                    && DroppedThings.drops(inbox, declared, Shape.INBOXES, draft)) {
                draft.put(draft.latest(topic).with(old.asDropped()));
            }
        }
    }

    private static String keyOf(TopicEntry topic, String name) {
        return FileNotes.keyOf(topic, "inbox/" + name);
    }

    private void inbox(Entry declared, Resource resource, TopicEntry topic, CatalogState state, Draft draft) {
        declared.requirePermission(draft.held.on(topic.streamId(), topic.id()).manageTopic(), "manage_topic");
        InboxEntry old = topic.inboxes().get(declared.name());
        InboxEntry.Settings present = old == null ? DEFAULTS : old.settings();
        String key = keyOf(topic, declared.name());
        Set<String> named = declared.members().keySet();
        Map<String, String> texts = written(present);
        texts.keySet().removeAll(draft.notes.dropSettings(resource, key, texts, named));
        InboxEntry.Settings settings = settings(declared, texts);
        List<String> differences = Draft.differences(written(present), written(settings));
        String oldDigest = old == null ? null : old.sha256Hex();
        // An inbox's URL with a short secret is never looked up, so even a server for development refuses one.
        String digest = declared.has(Shape.SECRET)
                ? ChosenSecrets.digest(declared, Secrets.INBOX_PREFIX, Leniency.NONE)
                : oldDigest;
        if (digest == null) {
            throw ChosenSecrets.missing(declared, resource);
        }
        boolean hasSecret = declared.has(Shape.SECRET);
        Secret wanted = Secret.ofInbox(state, topic, declared.name(), digest);
        if (!digest.equals(oldDigest)) {
            draft.secrets.requireUnique(
                    declared.get(Shape.SECRET),
                    digest,
                    draft.before.credentials().topicOfInbox(digest) != null);
            if (draft.secrets.isRevoked(wanted)) {
                draft.secrets.refuse(wanted, resource, old != null);
                if (old == null) {
                    return;
                }
                hasSecret = false;
            } else {
                draft.secrets.replace(
                        oldDigest == null ? null : Secret.ofInbox(state, topic, declared.name(), oldDigest), wanted);
                differences.add("new secret");
            }
        } else if (hasSecret) {
            draft.secrets.confirm(wanted);
        }
        String kept = old == null || hasSecret ? digest : old.sha256Hex();
        if (old != null && old.dropped()) {
            differences.add(DroppedThings.DECLARED_AGAIN);
        }
        draft.notes.declare(key, kept);
        draft.notes.declareSettings(key, written(settings), named);
        if (draft.report(resource, old == null, differences)) {
            if (hasSecret) {
                declared.check(() -> draft.applicant.actor().requireMayCreateCredential(draft.before));
            }
            // Without the secret, only the former user may know the URL, and must not get the applicant's permissions.
            int userId = old == null || hasSecret ? draft.userId() : old.creatorId();
            draft.put(declared.located(() -> inboxes.withInbox(topic, declared.name(), kept, userId, settings)));
        }
        draft.leaves(resource, written(settings).keySet(), declared.members().keySet());
        draft.takeover.inbox(
                resource,
                topic,
                declared.name(),
                hasSecret && draft.applicant.actor().mayCreateCredential(draft.before));
    }

    /** An empty text removes a setting. */
    private InboxEntry.Settings settings(Entry declared, Map<String, String> kept) {
        var texts = new TreeMap<>(kept);
        texts.putAll(declared.texts());
        texts.values().removeIf(String::isEmpty);
        return declared.located(() -> checked.apply(new InboxEntry.Settings(
                texts.get(Shape.KEY_FROM),
                texts.get(Shape.ID_FROM),
                List.of(texts.getOrDefault(Shape.KEEP_HEADERS, "")),
                texts.get(Shape.SPLIT))));
    }

    static Map<String, String> written(InboxEntry.Settings settings) {
        var texts = new TreeMap<>(Map.of(
                Shape.KEY_FROM, Strings.nullToEmpty(settings.keyFrom()),
                Shape.ID_FROM, Strings.nullToEmpty(settings.idFrom()),
                Shape.KEEP_HEADERS, String.join(",", settings.keepHeaders()),
                Shape.SPLIT, Strings.nullToEmpty(settings.split())));
        texts.values().removeIf(String::isEmpty);
        return texts;
    }
}

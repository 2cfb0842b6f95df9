// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.inboxes;

import static java.nio.charset.StandardCharsets.US_ASCII;

import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.Identifier;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.Secrets;
import io.keptlog.domain.catalog.CatalogChange;
import io.keptlog.domain.catalog.CatalogState;
import io.keptlog.domain.catalog.InboxEntry;
import io.keptlog.domain.catalog.InboxEntry.Activity;
import io.keptlog.domain.catalog.InboxEntry.Settings;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.service.CatalogLookup;
import io.keptlog.service.CatalogLookup.Missing;
import io.keptlog.service.Micros;
import io.keptlog.storage.Catalog;
import java.security.MessageDigest;
import java.security.SecureRandom;
import java.time.InstantSource;
import java.util.Base64;
import java.util.List;
import java.util.regex.Pattern;
import org.apache.commons.codec.digest.DigestUtils;
import org.jspecify.annotations.Nullable;

/**
 * Creates, finds and deletes inboxes. A secret is {@code kpin_STREAMID_TOPICID_RANDOM} with 256 random bits, unless a definitions file
 * has chosen it. The catalog keeps its SHA-256. Thread-safe.
 */
public final class InboxService {
    public static final int INBOXES_PER_TOPIC_MAX = 100;

    private static final int SETTING_MAX_CHARS = 1_000;
    private static final int RANDOM_BYTES = 32;
    private static final Pattern SECRET = Pattern.compile(Secrets.INBOX_PREFIX + "[\\w-]{20,95}");

    private final Catalog catalog;
    private final InstantSource clock;
    private final SecureRandom random = new SecureRandom();

    public InboxService(Catalog catalog, InstantSource clock) {
        this.catalog = catalog;
        this.clock = clock;
    }

    /** An inbox and its topic. */
    public record Inbox(int streamId, int topicId, InboxEntry entry) {}

    /** A new inbox. Its secret is shown once and stored nowhere. */
    public record Created(Inbox inbox, String secret) {
        @Override
        public String toString() {
            return "Created[" + inbox.entry().name() + "]";
        }
    }

    /** Sorted by name. */
    public List<Inbox> list(Identifier stream, Identifier topic) {
        TopicEntry found = CatalogLookup.topic(catalog.state(), stream, topic, Missing.SPECIFIC);
        return found.inboxes().values().stream()
                .map(entry -> new Inbox(found.streamId(), found.id(), entry))
                .toList();
    }

    public Created create(Identifier stream, Identifier topic, String name, int creatorId, Settings settings) {
        requireValid(name, settings);
        byte[] bytes = new byte[RANDOM_BYTES];
        random.nextBytes(bytes);
        String randomPart = Base64.getUrlEncoder().withoutPadding().encodeToString(bytes);
        CatalogChange.InboxCreated created = catalog.change(state -> {
            TopicEntry parent = CatalogLookup.topic(state, stream, topic, Missing.SPECIFIC);
            requireRoom(parent, name);
            String digest = DigestUtils.sha256Hex(secret(parent.streamId(), parent.id(), randomPart));
            return new CatalogChange.InboxCreated(
                    parent.streamId(),
                    parent.id(),
                    new InboxEntry(name, digest, Micros.now(clock), creatorId, settings, Activity.NONE));
        });
        return new Created(
                new Inbox(created.streamId(), created.topicId(), created.inbox()),
                secret(created.streamId(), created.topicId(), randomPart));
    }

    /** The topic with this inbox, whose secret has this digest, in place of any of that name. Changes nothing. */
    public TopicEntry withInbox(TopicEntry topic, String name, String sha256Hex, int creatorId, Settings settings) {
        requireValid(name, settings);
        InboxEntry old = topic.inboxes().get(name);
        if (old != null && old.sha256Hex().equals(sha256Hex)) {
            return topic.with(old.with(creatorId, settings));
        }
        requireRoom(topic.withoutInbox(name), name);
        return topic.with(new InboxEntry(name, sha256Hex, Micros.now(clock), creatorId, settings, Activity.NONE));
    }

    private void requireValid(String name, Settings settings) {
        CatalogLookup.requireName(name, ErrorCode.BAD_REQUEST);
        if (name.equals(".") || name.equals("..")) {
            throw new KeptlogException(
                    ErrorCode.BAD_REQUEST, "The name must not be '.' or '..', which no path can contain.", "name");
        }
        requireShort(settings.keyFrom(), "key_from");
        requireShort(settings.idFrom(), "id_from");
        requireShort(String.join(",", settings.keepHeaders()), "keep_headers");
    }

    private static String secret(int streamId, int topicId, String randomPart) {
        return Secrets.INBOX_PREFIX + streamId + "_" + topicId + "_" + randomPart;
    }

    private static void requireShort(@Nullable String setting, String field) {
        if (setting != null && setting.length() > SETTING_MAX_CHARS) {
            throw new KeptlogException(
                    ErrorCode.BAD_REQUEST,
                    "'" + field + "' can have at most " + SETTING_MAX_CHARS + " characters.",
                    field);
        }
    }

    private static void requireRoom(TopicEntry topic, String name) {
        if (topic.inboxes().containsKey(name)) {
            throw new KeptlogException(
                    ErrorCode.INBOX_NAME_ALREADY_EXISTS,
                    "The topic already has an inbox named '" + name + "'. Delete it to get a new URL.",
                    "name");
        }
        if (topic.inboxes().size() >= INBOXES_PER_TOPIC_MAX) {
            throw new KeptlogException(
                    ErrorCode.BAD_REQUEST,
                    "A topic can have at most " + INBOXES_PER_TOPIC_MAX + " inboxes; delete one first.");
        }
    }

    public void delete(Identifier stream, Identifier topic, String name) {
        catalog.change(state -> {
            TopicEntry parent = CatalogLookup.topic(state, stream, topic, Missing.SPECIFIC);
            if (!parent.inboxes().containsKey(name)) {
                throw new KeptlogException(
                        ErrorCode.RESOURCE_NOT_FOUND,
                        "The topic has no inbox named '" + Secrets.hidden(name) + "'.",
                        "name");
            }
            return new CatalogChange.InboxDeleted(parent.streamId(), parent.id(), name);
        });
    }

    /** Null if no inbox has this secret, or if that inbox is switched off. */
    public @Nullable Inbox find(String secret) {
        if (!SECRET.matcher(secret).matches()) {
            return null;
        }
        return find(catalog.state(), DigestUtils.sha256Hex(secret));
    }

    private static @Nullable Inbox find(CatalogState state, String sha256Hex) {
        TopicEntry topic = state.credentials().topicOfInbox(sha256Hex);
        return topic == null ? null : find(state, topic.streamId(), topic.id(), sha256Hex);
    }

    static @Nullable Inbox find(CatalogState state, int streamId, int topicId, String sha256Hex) {
        TopicEntry topic = state.findTopic(streamId, topicId);
        if (topic == null) {
            return null;
        }
        byte[] digest = sha256Hex.getBytes(US_ASCII);
        for (InboxEntry entry : topic.inboxes().values()) {
            if (!entry.dropped()
                    && MessageDigest.isEqual(digest, entry.sha256Hex().getBytes(US_ASCII))) {
                return new Inbox(streamId, topicId, entry);
            }
        }
        return null;
    }
}

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage;

import com.fasterxml.jackson.annotation.JsonAutoDetect.Visibility;
import com.fasterxml.jackson.annotation.JsonCreator;
import com.fasterxml.jackson.annotation.JsonSubTypes;
import com.fasterxml.jackson.annotation.JsonTypeInfo;
import io.keptlog.domain.catalog.AppliedDefinitions;
import io.keptlog.domain.catalog.CatalogChange;
import io.keptlog.domain.catalog.CatalogState;
import io.keptlog.domain.catalog.CatalogState.Tombstone;
import io.keptlog.domain.catalog.IssuerKeys;
import io.keptlog.domain.catalog.SnsTopicEntry;
import io.keptlog.domain.catalog.StreamEntry;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.domain.catalog.UserEntry;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Function;
import tools.jackson.core.JacksonException;
import tools.jackson.databind.DeserializationFeature;
import tools.jackson.databind.json.JsonMapper;

/** Encodes catalog changes and whole catalogs as UTF-8 JSON. Decoding anything else throws an IllegalArgumentException. */
public final class CatalogJson {
    private CatalogJson() {}

    /** The stored part of a state; the rest is derived from it. */
    record Snapshot(
            int nextStreamId,
            List<StreamEntry> streams,
            int nextUserId,
            List<UserEntry> users,
            List<Tombstone> removals,
            Map<String, Long> revokedSessions,
            AppliedDefinitions definitions,
            Map<String, IssuerKeys> issuerKeys) {}

    public static byte[] encode(CatalogChange change) {
        return Mapper.MAPPER.writerFor(CatalogChange.class).writeValueAsBytes(change);
    }

    public static CatalogChange decode(byte[] json) {
        try {
            return Mapper.read(json, CatalogChange.class);
        } catch (JacksonException e) {
            throw new IllegalArgumentException("not a catalog change: " + e.getOriginalMessage(), e);
        }
    }

    public static byte[] encode(CatalogState state) {
        var snapshot = new Snapshot(
                state.nextStreamId(),
                List.copyOf(state.streams().values()),
                state.nextUserId(),
                List.copyOf(state.users().values()),
                List.copyOf(state.removals()),
                state.revokedSessions(),
                state.definitions(),
                state.issuerKeys());
        return Mapper.MAPPER.writeValueAsBytes(snapshot);
    }

    public static CatalogState decodeState(byte[] json) {
        try {
            Snapshot s = Mapper.read(json, Snapshot.class);
            return new CatalogState(
                    s.nextStreamId,
                    byId(s.streams, StreamEntry::id),
                    s.nextUserId,
                    byId(s.users, UserEntry::id),
                    new LinkedHashSet<>(s.removals),
                    s.revokedSessions,
                    s.definitions,
                    s.issuerKeys);
        } catch (JacksonException e) {
            throw new IllegalArgumentException("not a catalog: " + e.getOriginalMessage(), e);
        }
    }

    private static <E> SortedMap<Integer, E> byId(List<E> entries, Function<E, Integer> id) {
        var map = new TreeMap<Integer, E>();
        entries.forEach(e -> map.put(id.apply(e), e));
        return map;
    }

    /** The names of the changes in the journal. They are part of the format: never rename one. */
    @JsonTypeInfo(use = JsonTypeInfo.Id.NAME, property = "change")
    @JsonSubTypes({
        @JsonSubTypes.Type(value = CatalogChange.StreamCreated.class, name = "stream_created"),
        @JsonSubTypes.Type(value = CatalogChange.StreamUpdated.class, name = "stream_updated"),
        @JsonSubTypes.Type(value = CatalogChange.StreamDeleted.class, name = "stream_deleted"),
        @JsonSubTypes.Type(value = CatalogChange.TopicCreated.class, name = "topic_created"),
        @JsonSubTypes.Type(value = CatalogChange.TopicUpdated.class, name = "topic_updated"),
        @JsonSubTypes.Type(value = CatalogChange.TopicDeleted.class, name = "topic_deleted"),
        @JsonSubTypes.Type(value = CatalogChange.TopicsPurged.class, name = "topics_purged"),
        @JsonSubTypes.Type(value = CatalogChange.PartitionsAdded.class, name = "partitions_added"),
        @JsonSubTypes.Type(value = CatalogChange.PartitionsRemoved.class, name = "partitions_removed"),
        @JsonSubTypes.Type(value = CatalogChange.CarryLogAdded.class, name = "carry_log_added"),
        @JsonSubTypes.Type(value = CatalogChange.CopiesAdopted.class, name = "copies_adopted"),
        @JsonSubTypes.Type(value = CatalogChange.ResultLogAdded.class, name = "result_log_added"),
        @JsonSubTypes.Type(value = CatalogChange.GroupCreated.class, name = "group_created"),
        @JsonSubTypes.Type(value = CatalogChange.GroupUpdated.class, name = "group_updated"),
        @JsonSubTypes.Type(value = CatalogChange.GroupDeleted.class, name = "group_deleted"),
        @JsonSubTypes.Type(value = CatalogChange.InboxCreated.class, name = "inbox_created"),
        @JsonSubTypes.Type(value = CatalogChange.InboxDeleted.class, name = "inbox_deleted"),
        @JsonSubTypes.Type(value = CatalogChange.InboxesCalled.class, name = "inboxes_called"),
        @JsonSubTypes.Type(value = CatalogChange.ScheduleSaved.class, name = "schedule_saved"),
        @JsonSubTypes.Type(value = CatalogChange.SchedulesSaved.class, name = "schedules_saved"),
        @JsonSubTypes.Type(value = CatalogChange.ScheduleDeleted.class, name = "schedule_deleted"),
        @JsonSubTypes.Type(value = CatalogChange.PartitionsRemovedAt.class, name = "partitions_removed_at"),
        @JsonSubTypes.Type(value = CatalogChange.ResizeMarked.class, name = "resize_marked"),
        @JsonSubTypes.Type(value = CatalogChange.SnsTopicSaved.class, name = "sns_topic_saved"),
        @JsonSubTypes.Type(value = CatalogChange.SnsTopicDeleted.class, name = "sns_topic_deleted"),
        @JsonSubTypes.Type(value = CatalogChange.UserCreated.class, name = "user_created"),
        @JsonSubTypes.Type(value = CatalogChange.UserUpdated.class, name = "user_updated"),
        @JsonSubTypes.Type(value = CatalogChange.PasswordChanged.class, name = "password_changed"),
        @JsonSubTypes.Type(value = CatalogChange.PermissionsChanged.class, name = "permissions_changed"),
        @JsonSubTypes.Type(value = CatalogChange.IdentitiesChanged.class, name = "identities_changed"),
        @JsonSubTypes.Type(value = CatalogChange.IssuerKeysFetched.class, name = "issuer_keys_fetched"),
        @JsonSubTypes.Type(value = CatalogChange.UserDeleted.class, name = "user_deleted"),
        @JsonSubTypes.Type(value = CatalogChange.TokenCreated.class, name = "token_created"),
        @JsonSubTypes.Type(value = CatalogChange.TokenDeleted.class, name = "token_deleted"),
        @JsonSubTypes.Type(value = CatalogChange.AccessKeyCreated.class, name = "access_key_created"),
        @JsonSubTypes.Type(value = CatalogChange.AccessKeyDeleted.class, name = "access_key_deleted"),
        @JsonSubTypes.Type(value = CatalogChange.DefinitionsApplied.class, name = "definitions_applied"),
        @JsonSubTypes.Type(value = CatalogChange.SessionRevoked.class, name = "session_revoked"),
        @JsonSubTypes.Type(value = CatalogChange.RemovalsDone.class, name = "removals_done")
    })
    interface CatalogTypes {}

    /** A stream is no record, so this names the constructor that takes its stored members. */
    abstract static class StreamMembers {
        @JsonCreator
        StreamMembers(
                int id,
                long createdAtMicros,
                String name,
                Map<String, String> options,
                int nextTopicId,
                SortedMap<Integer, TopicEntry> topics,
                SortedMap<String, SnsTopicEntry> snsTopics) {}
    }

    /** Maps Java records to JSON by their components. Unknown members are errors, and so are missing ones, except {@link OptionalMembers}. */
    public static final class Mapper {
        static final JsonMapper MAPPER = JsonMapper.builder()
                .changeDefaultVisibility(v -> v.withFieldVisibility(Visibility.ANY)
                        .withGetterVisibility(Visibility.NONE)
                        .withIsGetterVisibility(Visibility.NONE))
                .enable(DeserializationFeature.FAIL_ON_UNKNOWN_PROPERTIES)
                .enable(DeserializationFeature.FAIL_ON_MISSING_CREATOR_PROPERTIES)
                .enable(DeserializationFeature.FAIL_ON_NULL_FOR_PRIMITIVES)
                .enable(DeserializationFeature.FAIL_ON_TRAILING_TOKENS)
                .addModule(OptionalMembers.module())
                .addMixIn(CatalogChange.class, CatalogTypes.class)
                .addMixIn(CatalogChange.PermissionsChanged.class, StoredPermissions.ConvertedChange.class)
                .addMixIn(StreamEntry.class, StreamMembers.class)
                .addMixIn(UserEntry.class, StoredUser.Converted.class)
                .build();

        private Mapper() {}

        public static byte[] write(Object value) {
            return MAPPER.writeValueAsBytes(value);
        }

        /**
         * @throws tools.jackson.core.JacksonException the bytes are not exactly one value of this type
         * @throws IllegalArgumentException for {@code null}
         */
        public static <T> T read(byte[] json, Class<T> type) {
            T value = MAPPER.readValue(json, type);
            if (value == null) {
                throw new IllegalArgumentException("null is not a valid " + type.getSimpleName());
            }
            return value;
        }
    }
}

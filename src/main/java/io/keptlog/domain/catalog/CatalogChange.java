// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain.catalog;

import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.catalog.CatalogState.Tombstone;
import io.keptlog.domain.catalog.TopicEntry.GroupEntry;
import io.keptlog.domain.catalog.TopicEntry.PartitionEntry;
import io.keptlog.domain.catalog.TopicEntry.TopicOptions;
import io.keptlog.domain.catalog.UserEntry.TokenEntry;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * One durable change of the catalog. It contains all results, such as new ids, incarnations and times, so that a replay leads to the same state.
 * Changes are stored as JSON: the names of the components must not change. Times in microseconds since the epoch.
 */
public sealed interface CatalogChange {
    record StreamCreated(int streamId, long createdAtMicros, String name, Map<String, String> options)
            implements CatalogChange {}

    record StreamUpdated(int streamId, String name, Map<String, String> options) implements CatalogChange {}

    record StreamDeleted(int streamId) implements CatalogChange {}

    record TopicCreated(
            int streamId,
            int topicId,
            long createdAtMicros,
            String name,
            TopicOptions options,
            List<PartitionEntry> partitions)
            implements CatalogChange {}

    record TopicUpdated(int streamId, int topicId, String name, TopicOptions options) implements CatalogChange {}

    record TopicDeleted(int streamId, int topicId) implements CatalogChange {}

    /** Every partition of these topics gets a new incarnation. */
    record TopicsPurged(int streamId, Map<Integer, List<PartitionEntry>> partitionsByTopic) implements CatalogChange {}

    record PartitionsAdded(int streamId, int topicId, List<PartitionEntry> partitions) implements CatalogChange {}

    /** Removes the last {@code count} partitions. */
    record PartitionsRemoved(int streamId, int topicId, int count) implements CatalogChange {}

    /** Takes the place of {@link PartitionsRemoved} for a topic with schedules, which need the time. */
    record PartitionsRemovedAt(int streamId, int topicId, int count, long atMicros) implements CatalogChange {}

    /** @param mark replaces that of each topic; null opens them to sends */
    record ResizeMarked(List<Topic> topics, @Nullable ResizeMark mark) implements CatalogChange {
        public record Topic(int streamId, int topicId) {
            public static Topic of(TopicEntry topic) {
                return new Topic(topic.streamId(), topic.id());
            }
        }
    }

    record CarryLogAdded(int streamId, int topicId, int partitionId, long incarnation) implements CatalogChange {}

    /** The partition has no dead letter any more whose original a release before 0.3.0 has deleted. */
    record CopiesAdopted(int streamId, int topicId, int partitionId) implements CatalogChange {}

    record ResultLogAdded(int streamId, int topicId, int partitionId, TopicEntry.ResultLogEntry log)
            implements CatalogChange {}

    record GroupCreated(int streamId, int topicId, GroupEntry group) implements CatalogChange {}

    record GroupUpdated(int streamId, int topicId, GroupEntry group) implements CatalogChange {}

    record GroupDeleted(int streamId, int topicId, int groupId) implements CatalogChange {}

    record InboxCreated(int streamId, int topicId, InboxEntry inbox) implements CatalogChange {}

    record InboxDeleted(int streamId, int topicId, String name) implements CatalogChange {}

    /** Replaces the activity of these inboxes. */
    record InboxesCalled(List<Called> inboxes) implements CatalogChange {
        public record Called(int streamId, int topicId, String name, InboxEntry.Activity activity) {}
    }

    /** Adds a schedule, or replaces the one with its name. */
    record ScheduleSaved(int streamId, int topicId, ScheduleEntry schedule) implements CatalogChange {}

    /** Does {@link ScheduleSaved} for each of them, in their order. */
    record SchedulesSaved(int streamId, int topicId, List<ScheduleEntry> schedules) implements CatalogChange {}

    record ScheduleDeleted(int streamId, int topicId, String name) implements CatalogChange {}

    /** Adds an SNS topic, or replaces the one with its name. */
    record SnsTopicSaved(int streamId, SnsTopicEntry topic) implements CatalogChange {}

    /** Also deletes the topic in which it has numbered its messages. */
    record SnsTopicDeleted(int streamId, String name) implements CatalogChange {}

    record UserCreated(UserEntry user) implements CatalogChange {}

    /** Changes name and status; a change of status ends the user's sessions. */
    record UserUpdated(int userId, String username, boolean active) implements CatalogChange {}

    /**
     * Changes the password and ends all sessions of the user except one.
     *
     * @param keptSession JWT id of the session that made the change, or null
     */
    record PasswordChanged(
            int userId, String passwordHash, @Nullable String keptSession) implements CatalogChange {
        @Override
        public String toString() {
            return "PasswordChanged[" + userId + "]";
        }
    }

    /** @param beforeUpgrade see {@link UserEntry#permissionsBeforeUpgrade}. Only a change that an earlier release has stored has it */
    record PermissionsChanged(
            int userId,
            @Nullable Permissions permissions,
            @Nullable Permissions beforeUpgrade) implements CatalogChange {
        public PermissionsChanged(int userId, @Nullable Permissions permissions) {
            this(userId, permissions, null);
        }
    }

    record IdentitiesChanged(int userId, List<Identity> identities) implements CatalogChange {}

    record IssuerKeysFetched(String issuer, IssuerKeys keys) implements CatalogChange {}

    record UserDeleted(int userId) implements CatalogChange {}

    record TokenCreated(int userId, TokenEntry token) implements CatalogChange {}

    record TokenDeleted(int userId, String name) implements CatalogChange {}

    record AccessKeyCreated(int userId, AccessKeyEntry key) implements CatalogChange {}

    record AccessKeyDeleted(int userId, String name) implements CatalogChange {}

    /** All that a definitions file changes. Each entry is new, or replaces the one with its id; a stream keeps its topics. */
    record DefinitionsApplied(
            List<StreamCreated> streams,
            List<TopicEntry> topics,
            List<UserEntry> users,
            AppliedDefinitions applied,
            List<SnsTopicSaved> snsTopics)
            implements CatalogChange {
        public DefinitionsApplied(
                List<StreamCreated> streams,
                List<TopicEntry> topics,
                List<UserEntry> users,
                AppliedDefinitions applied) {
            this(streams, topics, users, applied, List.of());
        }

        /** The partitions that this change adds to a state. */
        public List<PartitionSpec> newPartitions(CatalogState before) {
            return topics.stream()
                    .flatMap(topic -> topic.specs().stream())
                    .filter(spec -> !before.has(spec))
                    .toList();
        }
    }

    /** Logs a JWT out. The catalog remembers it until it would have expired. */
    record SessionRevoked(String jwtId, long expirySeconds) implements CatalogChange {}

    /** The files of these tombstones are deleted. */
    record RemovalsDone(List<Tombstone> removals) implements CatalogChange {}
}

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain.catalog;

import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import java.util.Collections;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * What a user may do on the whole server, on single streams and on single topics. These are the permissions of Iggy, and
 * manage_jobs. A wider permission includes narrower ones: manage_servers includes read_servers; manage_users includes
 * read_users; manage_streams includes read_streams and manage_topics; read_streams includes read_topics; manage_topics
 * includes read_topics, poll_messages, send_messages and manage_jobs. A permission on the server applies to every stream,
 * and a permission on a stream to all of its topics.
 *
 * <p>Unlike in Iggy, reading does not include poll_messages, because that also allows taking and cancelling jobs. Reading
 * does allow every call that Iggy allows with poll_messages; see {@link TopicPermissions#mayReadMessages}.
 *
 * <p>Requests, replies and the catalog's journal contain this record as JSON: the names of the components must not change.
 *
 * @param streams by stream id; null and an empty map mean the same, but differ in JSON
 */
public record Permissions(
        GlobalPermissions global, @Nullable Map<Integer, StreamPermissions> streams) {
    public Permissions {
        if (global == null) {
            throw new KeptlogException(ErrorCode.BAD_REQUEST, "'permissions.global' is missing.", "permissions.global");
        }
        streams = byId(streams);
    }

    /** A sorted copy. A client may have sent null for a stream or topic. */
    private static <T> @Nullable Map<Integer, T> byId(@Nullable Map<Integer, T> permissions) {
        if (permissions == null) {
            return null;
        }
        var sorted = new TreeMap<>(permissions);
        if (sorted.containsValue(null)) {
            throw new KeptlogException(
                    ErrorCode.BAD_REQUEST, "The permissions of a stream or topic must not be null.", "permissions");
        }
        return Collections.unmodifiableMap(sorted);
    }

    public record GlobalPermissions(
            boolean manageServers,
            boolean readServers,
            boolean manageUsers,
            boolean readUsers,
            boolean manageStreams,
            boolean readStreams,
            boolean manageTopics,
            boolean readTopics,
            boolean pollMessages,
            boolean sendMessages,
            boolean manageJobs) {
        public static final GlobalPermissions NONE =
                new GlobalPermissions(false, false, false, false, false, false, false, false, false, false);
        public static final GlobalPermissions ALL =
                new GlobalPermissions(true, true, true, true, true, true, true, true, true, true);

        /** Takes the permissions that Iggy has. */
        public GlobalPermissions(
                boolean manageServers,
                boolean readServers,
                boolean manageUsers,
                boolean readUsers,
                boolean manageStreams,
                boolean readStreams,
                boolean manageTopics,
                boolean readTopics,
                boolean pollMessages,
                boolean sendMessages) {
            this(
                    manageServers,
                    readServers,
                    manageUsers,
                    readUsers,
                    manageStreams,
                    readStreams,
                    manageTopics,
                    readTopics,
                    pollMessages,
                    sendMessages,
                    false);
        }

        private GlobalPermissions with(boolean poll, boolean jobs) {
            return new GlobalPermissions(
                    manageServers,
                    readServers,
                    manageUsers,
                    readUsers,
                    manageStreams,
                    readStreams,
                    manageTopics,
                    readTopics,
                    poll,
                    sendMessages,
                    jobs);
        }

        private StreamPermissions onEachStream() {
            return new StreamPermissions(
                    manageStreams, readStreams, manageTopics, readTopics, pollMessages, sendMessages, manageJobs, null);
        }
    }

    public record StreamPermissions(
            boolean manageStream,
            boolean readStream,
            boolean manageTopics,
            boolean readTopics,
            boolean pollMessages,
            boolean sendMessages,
            boolean manageJobs,
            @Nullable Map<Integer, TopicPermissions> topics) {
        public StreamPermissions {
            topics = byId(topics);
        }

        /** Takes the permissions that Iggy has. */
        public StreamPermissions(
                boolean manageStream,
                boolean readStream,
                boolean manageTopics,
                boolean readTopics,
                boolean pollMessages,
                boolean sendMessages,
                @Nullable Map<Integer, TopicPermissions> topics) {
            this(manageStream, readStream, manageTopics, readTopics, pollMessages, sendMessages, false, topics);
        }

        private static final StreamPermissions NONE =
                new StreamPermissions(false, false, false, false, false, false, null);

        private StreamPermissions withoutEmptyGrants() {
            if (topics == null) {
                return this;
            }
            var granting = new TreeMap<>(topics);
            granting.values().removeIf(TopicPermissions.NONE::equals);
            return with(pollMessages, manageJobs, granting.isEmpty() ? null : granting);
        }

        private StreamPermissions with(boolean poll, boolean jobs, @Nullable Map<Integer, TopicPermissions> newTopics) {
            return new StreamPermissions(
                    manageStream, readStream, manageTopics, readTopics, poll, sendMessages, jobs, newTopics);
        }

        private StreamPermissions withPollForReaders(boolean pollsEverywhere) {
            if (pollsEverywhere || including(this, NONE).pollMessages) {
                return this;
            }
            if (readStream || readTopics) {
                return with(true, manageJobs, topics);
            }
            return with(false, manageJobs, changeEach(topics, TopicPermissions::withPollForReaders));
        }

        private StreamPermissions withManageJobsOf(StreamPermissions other) {
            var all = new TreeMap<>(orEmpty(topics));
            orEmpty(other.topics).forEach((id, topic) -> {
                if (topic.manageJobs) {
                    TopicPermissions own = all.getOrDefault(id, TopicPermissions.NONE);
                    all.put(id, own.with(own.pollMessages, true));
                }
            });
            return with(pollMessages, manageJobs || other.manageJobs, all.isEmpty() ? topics : all);
        }

        private boolean namesManageJobs() {
            return manageJobs || orEmpty(topics).values().stream().anyMatch(TopicPermissions::manageJobs);
        }

        private TopicPermissions onEachTopic() {
            return new TopicPermissions(manageTopics, readTopics, pollMessages, sendMessages, manageJobs);
        }
    }

    public record TopicPermissions(
            boolean manageTopic, boolean readTopic, boolean pollMessages, boolean sendMessages, boolean manageJobs) {
        private static final TopicPermissions NONE = new TopicPermissions(false, false, false, false);

        /** Takes the permissions that Iggy has. */
        public TopicPermissions(boolean manageTopic, boolean readTopic, boolean pollMessages, boolean sendMessages) {
            this(manageTopic, readTopic, pollMessages, sendMessages, false);
        }

        /** Whether they allow reading messages and events, and storing the offsets of consumers. */
        public boolean mayReadMessages() {
            return readTopic || pollMessages;
        }

        /** Whether they allow seeing the topic, and its groups with their counts. */
        public boolean mayReadGroups() {
            return readTopic || manageJobs;
        }

        /** Whether they allow seeing jobs, workers and schedules. */
        public boolean mayReadJobs() {
            return mayReadMessages() || manageJobs;
        }

        private TopicPermissions with(boolean poll, boolean jobs) {
            return new TopicPermissions(manageTopic, readTopic, poll, sendMessages, jobs);
        }

        private TopicPermissions withPollForReaders() {
            return with(pollMessages || (readTopic && !manageTopic), manageJobs);
        }
    }

    public static final Permissions NONE = new Permissions(GlobalPermissions.NONE, null);
    public static final Permissions ROOT = new Permissions(GlobalPermissions.ALL, null);

    /** The same permissions without the streams and topics on which they grant nothing. */
    public Permissions withoutEmptyGrants() {
        if (streams == null) {
            return this;
        }
        var granting = new TreeMap<Integer, StreamPermissions>();
        streams.forEach((id, stream) -> {
            StreamPermissions some = stream.withoutEmptyGrants();
            if (!some.equals(StreamPermissions.NONE)) {
                granting.put(id, some);
            }
        });
        return new Permissions(global, granting);
    }

    /** Adds poll_messages wherever these permissions allow reading without it. */
    public Permissions withPollForReaders() {
        GlobalPermissions held = everywhere();
        boolean pollsEverywhere = held.pollMessages || held.readTopics;
        return new Permissions(
                pollsEverywhere && !held.pollMessages ? global.with(true, global.manageJobs) : global,
                changeEach(streams, stream -> stream.withPollForReaders(pollsEverywhere)));
    }

    private static <T> @Nullable Map<Integer, T> changeEach(@Nullable Map<Integer, T> byId, UnaryOperator<T> change) {
        if (byId == null) {
            return null;
        }
        var changed = new TreeMap<>(byId);
        changed.replaceAll((id, permissions) -> change.apply(permissions));
        return changed;
    }

    /** Adds manage_jobs wherever the other permissions name it. */
    public Permissions withManageJobsOf(Permissions other) {
        var all = new TreeMap<>(orEmpty(streams));
        orEmpty(other.streams).forEach((id, stream) -> {
            if (stream.namesManageJobs()) {
                all.put(id, stream(id).withManageJobsOf(stream));
            }
        });
        return new Permissions(
                global.with(global.pollMessages, global.manageJobs || other.global.manageJobs),
                all.isEmpty() ? streams : all);
    }

    private static <T> Map<Integer, T> orEmpty(@Nullable Map<Integer, T> byId) {
        return byId == null ? Map.of() : byId;
    }

    /** The permissions on the whole server, including the narrower ones. */
    public GlobalPermissions everywhere() {
        StreamPermissions streams = including(global.onEachStream(), StreamPermissions.NONE);
        return new GlobalPermissions(
                global.manageServers,
                global.manageServers || global.readServers,
                global.manageUsers,
                global.manageUsers || global.readUsers,
                streams.manageStream,
                streams.readStream,
                streams.manageTopics,
                streams.readTopics,
                streams.pollMessages,
                streams.sendMessages,
                streams.manageJobs);
    }

    /** The permissions on a stream, including the narrower ones, but not those on single topics. */
    public StreamPermissions on(int streamId) {
        return including(global.onEachStream(), stream(streamId));
    }

    /** The permissions on a topic, including the narrower ones. */
    public TopicPermissions on(int streamId, int topicId) {
        var topics = stream(streamId).topics;
        TopicPermissions wide = on(streamId).onEachTopic();
        TopicPermissions own =
                topics == null ? TopicPermissions.NONE : topics.getOrDefault(topicId, TopicPermissions.NONE);
        boolean manage = wide.manageTopic || own.manageTopic;
        boolean read = manage || wide.readTopic || own.readTopic;
        return new TopicPermissions(
                manage,
                read,
                manage || wide.pollMessages || own.pollMessages,
                manage || wide.sendMessages || own.sendMessages,
                manage || wide.manageJobs || own.manageJobs);
    }

    /** Whether they include any permission on the stream, or on one of its topics. */
    public boolean anyOn(int streamId) {
        return !on(streamId).equals(StreamPermissions.NONE) || stream(streamId).withoutEmptyGrants().topics != null;
    }

    /** Whether they grant something on this very topic, and not only on its stream or on the server. */
    public boolean namesTopic(int streamId, int topicId) {
        return !orEmpty(stream(streamId).topics)
                .getOrDefault(topicId, TopicPermissions.NONE)
                .equals(TopicPermissions.NONE);
    }

    /**
     * Whether their holder may learn the stream's name without reading the stream. That needs a permission on this very
     * stream or on one of its topics, or a visible group, because the list of all groups names their streams.
     */
    public boolean revealsNameOf(StreamEntry entry) {
        return !stream(entry.id()).withoutEmptyGrants().equals(StreamPermissions.NONE)
                || entry.topics().values().stream()
                        .anyMatch(topic -> !topic.groups().isEmpty()
                                && on(entry.id(), topic.id()).mayReadGroups());
    }

    private StreamPermissions stream(int streamId) {
        return streams == null ? StreamPermissions.NONE : streams.getOrDefault(streamId, StreamPermissions.NONE);
    }

    private static StreamPermissions including(StreamPermissions wide, StreamPermissions own) {
        boolean manageStream = wide.manageStream || own.manageStream;
        boolean readStream = manageStream || wide.readStream || own.readStream;
        boolean manageTopics = manageStream || wide.manageTopics || own.manageTopics;
        boolean readTopics = readStream || manageTopics || wide.readTopics || own.readTopics;
        return new StreamPermissions(
                manageStream,
                readStream,
                manageTopics,
                readTopics,
                manageTopics || wide.pollMessages || own.pollMessages,
                manageTopics || wide.sendMessages || own.sendMessages,
                manageTopics || wide.manageJobs || own.manageJobs,
                null);
    }

    /**
     * Describes the first of the other permissions that these do not include; null if they include them all. The streams and topics need not
     * exist: ids are never reused, so a permission cannot apply to a different stream later.
     */
    public @Nullable String firstMissing(Permissions other) {
        String missing = missing(everywhere(), other.global);
        if (missing != null || other.streams == null) {
            return missing;
        }
        for (var stream : other.streams.entrySet()) {
            int id = stream.getKey();
            missing = missing(on(id), stream.getValue());
            if (missing != null) {
                return missing + " on stream " + id;
            }
            var topics = stream.getValue().topics;
            for (var topic :
                    topics == null ? Map.<Integer, TopicPermissions>of().entrySet() : topics.entrySet()) {
                missing = missing(on(id, topic.getKey()), topic.getValue());
                if (missing != null) {
                    return missing + " on topic " + topic.getKey() + " of stream " + id;
                }
            }
        }
        return null;
    }

    private static @Nullable String missing(GlobalPermissions held, GlobalPermissions wanted) {
        if (wanted.manageServers && !held.manageServers) {
            return "manage_servers";
        }
        if (wanted.readServers && !held.readServers) {
            return "read_servers";
        }
        if (wanted.manageUsers && !held.manageUsers) {
            return "manage_users";
        }
        if (wanted.readUsers && !held.readUsers) {
            return "read_users";
        }
        if (wanted.manageStreams && !held.manageStreams) {
            return "manage_streams";
        }
        if (wanted.readStreams && !held.readStreams) {
            return "read_streams";
        }
        return missing(held.onEachStream(), wanted.onEachStream());
    }

    private static @Nullable String missing(StreamPermissions held, StreamPermissions wanted) {
        if (wanted.manageStream && !held.manageStream) {
            return "manage_stream";
        }
        if (wanted.readStream && !held.readStream) {
            return "read_stream";
        }
        if (wanted.manageTopics && !held.manageTopics) {
            return "manage_topics";
        }
        if (wanted.readTopics && !held.readTopics) {
            return "read_topics";
        }
        return missing(held.onEachTopic(), wanted.onEachTopic());
    }

    private static @Nullable String missing(TopicPermissions held, TopicPermissions wanted) {
        if (wanted.manageTopic && !held.manageTopic) {
            return "manage_topic";
        }
        if (wanted.readTopic && !held.readTopic) {
            return "read_topic";
        }
        if (wanted.pollMessages && !held.pollMessages) {
            return "poll_messages";
        }
        if (wanted.manageJobs && !held.manageJobs) {
            return "manage_jobs";
        }
        return wanted.sendMessages && !held.sendMessages ? "send_messages" : null;
    }
}

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain.catalog;

import io.keptlog.domain.Identifier;
import io.keptlog.domain.Limits;
import io.keptlog.domain.PartitionRef;
import io.keptlog.domain.PartitionSpec;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * All streams, topics and users at one moment; immutable. {@link #apply} returns the next state. It throws IllegalStateException for a change
 * that does not fit, which means that the change was decided on another state.
 */
public final class CatalogState {
    /** Logged-out sessions of one user that the catalog remembers by id. */
    public static final int REVOKED_SESSIONS_PER_USER_MAX = 2_000;
    /** The same for all users; each takes about 25 bytes of a cluster's catalog. */
    public static final int REVOKED_SESSIONS_MAX = 8_000;

    public static final CatalogState EMPTY =
            new CatalogState(0, new TreeMap<>(), 0, new TreeMap<>(), Set.of(), Map.of());

    private final int nextStreamId;
    private final SortedMap<Integer, StreamEntry> streams;
    private final int nextUserId;
    private final SortedMap<Integer, UserEntry> users;
    private final Set<Tombstone> removals;
    private final Map<String, Long> revokedSessions;
    private final AppliedDefinitions definitions;
    private final SortedMap<String, IssuerKeys> issuerKeys;
    private final Map<String, StreamEntry> streamsByName = new HashMap<>();
    private final Map<String, UserEntry> usersByName = new HashMap<>();

    /** Built at its first use, because most states are replaced before that. */
    private volatile @Nullable CredentialIndex credentials;

    /** A state without applied definitions and issuers' keys. */
    public CatalogState(
            int nextStreamId,
            SortedMap<Integer, StreamEntry> streams,
            int nextUserId,
            SortedMap<Integer, UserEntry> users,
            Set<Tombstone> removals,
            Map<String, Long> revokedSessions) {
        this(nextStreamId, streams, nextUserId, users, removals, revokedSessions, AppliedDefinitions.NONE, Map.of());
    }

    /** Copies its arguments. */
    public CatalogState(
            int nextStreamId,
            SortedMap<Integer, StreamEntry> streams,
            int nextUserId,
            SortedMap<Integer, UserEntry> users,
            Set<Tombstone> removals,
            Map<String, Long> revokedSessions,
            AppliedDefinitions definitions,
            Map<String, IssuerKeys> issuerKeys) {
        this.issuerKeys = Collections.unmodifiableSortedMap(new TreeMap<>(issuerKeys));
        this.definitions = definitions;
        this.nextStreamId = nextStreamId;
        this.streams = Collections.unmodifiableSortedMap(new TreeMap<>(streams));
        this.nextUserId = nextUserId;
        this.users = Collections.unmodifiableSortedMap(new TreeMap<>(users));
        this.removals = Collections.unmodifiableSet(new LinkedHashSet<>(removals));
        this.revokedSessions = Map.copyOf(revokedSessions);
        streams.values().forEach(s -> streamsByName.put(s.name(), s));
        users.values().forEach(u -> usersByName.put(u.username(), u));
    }

    public int nextStreamId() {
        return nextStreamId;
    }

    public SortedMap<Integer, StreamEntry> streams() {
        return streams;
    }

    public int nextUserId() {
        return nextUserId;
    }

    public SortedMap<Integer, UserEntry> users() {
        return users;
    }

    /** Deleted partitions whose files may still exist. */
    public Set<Tombstone> removals() {
        return removals;
    }

    /** Ids of logged-out JWTs with the time at which each would have expired, in seconds since the epoch. */
    public Map<String, Long> revokedSessions() {
        return revokedSessions;
    }

    public AppliedDefinitions definitions() {
        return definitions;
    }

    /** By the name of the issuer. */
    public SortedMap<String, IssuerKeys> issuerKeys() {
        return issuerKeys;
    }

    public CredentialIndex credentials() {
        CredentialIndex known = credentials;
        if (known == null) {
            known = new CredentialIndex(streams, users.values());
            credentials = known;
        }
        return known;
    }

    /** Counts the access keys whose secrets can be computed from this state alone. A key ends with its stream. */
    public long keysWithoutMasterSecret() {
        return users.values().stream()
                .flatMap(user -> user.accessKeys().values().stream())
                .filter(key -> key.masterSecretCheck() == null && streams.containsKey(key.streamId()))
                .count();
    }

    public @Nullable StreamEntry findStream(Identifier identifier) {
        return identifier.find(streams, streamsByName);
    }

    public @Nullable UserEntry findUser(Identifier identifier) {
        return identifier.find(users, usersByName);
    }

    public @Nullable TopicEntry findTopic(int streamId, int topicId) {
        StreamEntry stream = streams.get(streamId);
        return stream == null ? null : stream.topics().get(topicId);
    }

    /** The partition or hidden log that has this place now, with its present incarnation. */
    public @Nullable PartitionSpec findPartition(PartitionRef ref) {
        TopicEntry topic = findTopic(ref.streamId(), ref.topicId());
        if (topic == null || ref.visibleId() >= topic.partitions().size()) {
            return null;
        }
        TopicEntry.PartitionEntry partition = topic.partitions().get(ref.visibleId());
        if (ref.isResultLog()) {
            return partition.resultLogs().stream()
                    .map(results -> topic.resultSpec(partition, results))
                    .filter(spec -> spec.ref().equals(ref))
                    .findAny()
                    .orElse(null);
        }
        return ref.isCarryLog() ? topic.carrySpec(partition) : topic.spec(partition);
    }

    /** Null if this incarnation of the partition has none, or is gone. */
    public @Nullable PartitionSpec findCarryLog(PartitionSpec partition) {
        return has(partition) ? findPartition(partition.ref().carryLog()) : null;
    }

    /** Returns null if the group has no result log in this incarnation of the partition, or if the partition is gone. */
    public @Nullable PartitionSpec findResultLog(PartitionSpec partition, int groupId) {
        if (!has(partition)) {
            return null;
        }
        TopicEntry topic = topic(partition.ref().streamId(), partition.ref().topicId());
        TopicEntry.PartitionEntry entry = topic.partitions().get(partition.ref().partitionId());
        TopicEntry.ResultLogEntry results = entry.findResultLog(groupId);
        return results == null ? null : topic.resultSpec(entry, results);
    }

    /** False once it was deleted or purged. */
    public boolean has(PartitionSpec partition) {
        PartitionSpec present = findPartition(partition.ref());
        return present != null && present.incarnation() == partition.incarnation();
    }

    public CatalogState apply(CatalogChange change) {
        return with(DeclaredSecrets.after(this, change)).changed(change);
    }

    private CatalogState changed(CatalogChange change) {
        return switch (change) {
            case CatalogChange.StreamCreated c ->
                put(new StreamEntry(c.streamId(), c.createdAtMicros(), c.name(), c.options(), 0, new TreeMap<>()));
            case CatalogChange.StreamUpdated c -> put(stream(c.streamId()).with(c.name(), c.options()));
            case CatalogChange.StreamDeleted c -> delete(stream(c.streamId()));
            case CatalogChange.TopicCreated c ->
                put(new TopicEntry(
                        c.streamId(),
                        c.topicId(),
                        c.createdAtMicros(),
                        c.name(),
                        c.options(),
                        c.partitions(),
                        0,
                        new TreeMap<>(),
                        new TreeMap<>()));
            case CatalogChange.TopicUpdated c ->
                put(topic(c.streamId(), c.topicId()).with(c.name(), c.options()));
            case CatalogChange.TopicDeleted c -> delete(topic(c.streamId(), c.topicId()));
            case CatalogChange.TopicsPurged c -> purge(c);
            case CatalogChange.PartitionsAdded c -> {
                TopicEntry topic = topic(c.streamId(), c.topicId());
                var all = new ArrayList<>(topic.partitions());
                all.addAll(c.partitions());
                yield put(topic.with(all));
            }
            case CatalogChange.PartitionsRemoved c -> removePartitions(topic(c.streamId(), c.topicId()), c.count(), 0);
            case CatalogChange.PartitionsRemovedAt c ->
                removePartitions(topic(c.streamId(), c.topicId()), c.count(), c.atMicros());
            case CatalogChange.ResizeMarked c -> {
                CatalogState state = this;
                for (CatalogChange.ResizeMarked.Topic one : c.topics()) {
                    state = state.put(state.topic(one.streamId(), one.topicId()).withResize(c.mark()));
                }
                yield state;
            }
            case CatalogChange.CarryLogAdded c -> {
                TopicEntry topic = topic(c.streamId(), c.topicId());
                var all = new ArrayList<>(topic.partitions());
                all.set(c.partitionId(), all.get(c.partitionId()).withCarryLog(c.incarnation()));
                yield put(topic.with(all));
            }
            case CatalogChange.CopiesAdopted c -> {
                TopicEntry topic = topic(c.streamId(), c.topicId());
                var all = new ArrayList<>(topic.partitions());
                all.set(c.partitionId(), all.get(c.partitionId()).withCopiesAdopted());
                yield put(topic.with(all));
            }
            case CatalogChange.ResultLogAdded c -> {
                TopicEntry topic = topic(c.streamId(), c.topicId());
                var all = new ArrayList<>(topic.partitions());
                all.set(c.partitionId(), all.get(c.partitionId()).withResultLog(c.log()));
                yield put(topic.with(all));
            }
            case CatalogChange.GroupCreated c ->
                put(topic(c.streamId(), c.topicId()).with(c.group()));
            case CatalogChange.GroupUpdated c ->
                put(topic(c.streamId(), c.topicId()).with(c.group()));
            case CatalogChange.GroupDeleted c -> deleteGroup(topic(c.streamId(), c.topicId()), c.groupId());
            case CatalogChange.InboxCreated c ->
                put(topic(c.streamId(), c.topicId()).with(c.inbox()));
            case CatalogChange.InboxDeleted c ->
                put(topic(c.streamId(), c.topicId()).withoutInbox(c.name()));
            case CatalogChange.InboxesCalled c -> {
                CatalogState state = this;
                for (CatalogChange.InboxesCalled.Called called : c.inboxes()) {
                    TopicEntry topic = state.topic(called.streamId(), called.topicId());
                    InboxEntry inbox = require(topic.inboxes().get(called.name()), "inbox " + called.name());
                    state = state.put(topic.with(inbox.with(called.activity())));
                }
                yield state;
            }
            case CatalogChange.ScheduleSaved c ->
                put(topic(c.streamId(), c.topicId()).with(c.schedule()));
            case CatalogChange.SchedulesSaved c ->
                put(topic(c.streamId(), c.topicId()).withAll(c.schedules()));
            case CatalogChange.ScheduleDeleted c ->
                put(topic(c.streamId(), c.topicId()).withoutSchedule(c.name()));
            case CatalogChange.SnsTopicSaved c -> put(stream(c.streamId()).withSns(c.topic()));
            case CatalogChange.SnsTopicDeleted c -> {
                TopicEntry sequence = stream(c.streamId()).findSequenceLog(c.name());
                CatalogState rest = put(stream(c.streamId()).withoutSns(c.name()));
                yield sequence == null ? rest : rest.delete(sequence);
            }
            case CatalogChange.UserCreated c -> put(c.user());
            case CatalogChange.UserUpdated c -> put(user(c.userId()).with(c.username(), c.active()));
            case CatalogChange.PasswordChanged c ->
                put(user(c.userId()).withPassword(c.passwordHash(), c.keptSession()));
            case CatalogChange.PermissionsChanged c -> put(user(c.userId()).with(c.permissions(), c.beforeUpgrade()));
            case CatalogChange.IdentitiesChanged c -> put(user(c.userId()).withIdentities(c.identities()));
            case CatalogChange.IssuerKeysFetched c -> {
                var keys = new TreeMap<>(issuerKeys);
                keys.put(c.issuer(), c.keys());
                yield new CatalogState(
                        nextStreamId, streams, nextUserId, users, removals, revokedSessions, definitions, keys);
            }
            case CatalogChange.UserDeleted c -> delete(user(c.userId()));
            case CatalogChange.TokenCreated c -> put(user(c.userId()).with(c.token()));
            case CatalogChange.TokenDeleted c -> put(user(c.userId()).withoutToken(c.name()));
            case CatalogChange.AccessKeyCreated c -> put(user(c.userId()).with(c.key(), streams.keySet()));
            case CatalogChange.AccessKeyDeleted c -> put(user(c.userId()).withoutAccessKey(c.name()));
            case CatalogChange.DefinitionsApplied c -> merge(c);
            case CatalogChange.SessionRevoked c -> {
                var revoked = new HashMap<>(revokedSessions);
                revoked.put(c.jwtId(), c.expirySeconds());
                yield next(streams, users, removals, revoked);
            }
            case CatalogChange.RemovalsDone c -> {
                var left = new LinkedHashSet<>(removals);
                c.removals().forEach(left::remove);
                yield next(streams, users, left, revokedSessions);
            }
        };
    }

    /** The next state, in which no id is used a second time. */
    private CatalogState next(
            SortedMap<Integer, StreamEntry> newStreams,
            SortedMap<Integer, UserEntry> newUsers,
            Set<Tombstone> newRemovals,
            Map<String, Long> newRevokedSessions) {
        return new CatalogState(
                nextId(nextStreamId, newStreams),
                newStreams,
                nextId(nextUserId, newUsers),
                newUsers,
                newRemovals,
                newRevokedSessions,
                definitions,
                issuerKeys);
    }

    /** Copies each changed stream once, however many of its topics change. */
    private CatalogState merge(CatalogChange.DefinitionsApplied change) {
        var newStreams = new TreeMap<>(streams);
        for (CatalogChange.StreamCreated stream : change.streams()) {
            newStreams.compute(
                    stream.streamId(),
                    (id, old) -> old == null
                            ? new StreamEntry(
                                    id, stream.createdAtMicros(), stream.name(), stream.options(), 0, new TreeMap<>())
                            : old.with(stream.name(), stream.options()));
        }
        change.topics().stream()
                .collect(Collectors.groupingBy(TopicEntry::streamId))
                .forEach((id, changed) -> {
                    StreamEntry stream = require(newStreams.get(id), "stream " + id);
                    var topics = new TreeMap<>(stream.topics());
                    changed.forEach(topic -> topics.put(topic.id(), topic));
                    newStreams.put(id, stream.with(topics));
                });
        change.snsTopics().stream()
                .collect(Collectors.groupingBy(
                        CatalogChange.SnsTopicSaved::streamId,
                        Collectors.mapping(CatalogChange.SnsTopicSaved::topic, Collectors.toList())))
                .forEach((id, saved) -> newStreams.put(
                        id, require(newStreams.get(id), "stream " + id).withSns(saved)));
        var newUsers = new TreeMap<>(users);
        change.users().forEach(user -> newUsers.put(user.id(), user));
        return new CatalogState(
                nextId(nextStreamId, newStreams),
                newStreams,
                nextId(nextUserId, newUsers),
                newUsers,
                removals,
                revokedSessions,
                change.applied(),
                issuerKeys);
    }

    /** The id of the next new entry: ids are never used again. */
    static int nextId(int former, SortedMap<Integer, ?> entries) {
        return entries.isEmpty() ? former : Math.max(former, entries.lastKey() + 1);
    }

    private static <E> E require(@Nullable E entry, String what) {
        if (entry == null) {
            throw new IllegalStateException("no " + what);
        }
        return entry;
    }

    StreamEntry stream(int id) {
        return require(streams.get(id), "stream " + id);
    }

    TopicEntry topic(int streamId, int topicId) {
        return require(findTopic(streamId, topicId), "topic " + streamId + "/" + topicId);
    }

    UserEntry user(int id) {
        return require(users.get(id), "user " + id);
    }

    private CatalogState put(StreamEntry stream) {
        return put(stream, List.of());
    }

    private CatalogState put(StreamEntry stream, List<Tombstone> gone) {
        var next = new TreeMap<>(streams);
        next.put(stream.id(), stream);
        return next(next, users, removalsAnd(gone), revokedSessions);
    }

    private CatalogState delete(StreamEntry stream) {
        var next = new TreeMap<>(streams);
        next.remove(stream.id());
        List<Tombstone> gone = stream.topics().values().stream()
                .flatMap(t -> tombstones(t).stream())
                .toList();
        return next(next, users, removalsAnd(gone), revokedSessions);
    }

    private CatalogState with(AppliedDefinitions applied) {
        return applied.equals(definitions)
                ? this
                : new CatalogState(
                        nextStreamId, streams, nextUserId, users, removals, revokedSessions, applied, issuerKeys);
    }

    private CatalogState put(TopicEntry topic) {
        return put(topic, List.of());
    }

    private CatalogState put(TopicEntry topic, List<Tombstone> gone) {
        StreamEntry stream = stream(topic.streamId());
        var topics = new TreeMap<>(stream.topics());
        topics.put(topic.id(), topic);
        return put(stream.with(topics), gone);
    }

    private CatalogState delete(TopicEntry topic) {
        StreamEntry stream = stream(topic.streamId());
        var topics = new TreeMap<>(stream.topics());
        topics.remove(topic.id());
        return put(stream.with(topics), tombstones(topic));
    }

    /** Changes all topics at once, because each new state copies every stream. */
    private CatalogState purge(CatalogChange.TopicsPurged change) {
        StreamEntry stream = stream(change.streamId());
        var topics = new TreeMap<>(stream.topics());
        var gone = new ArrayList<Tombstone>();
        change.partitionsByTopic().forEach((id, partitions) -> {
            TopicEntry topic = topic(stream.id(), id);
            gone.addAll(tombstones(topic));
            topics.put(id, topic.with(partitions));
        });
        return put(stream.with(topics), gone);
    }

    private CatalogState removePartitions(TopicEntry topic, int count, long atMicros) {
        int kept = topic.partitions().size() - count;
        if (kept < 0) {
            throw new IllegalStateException("topic " + topic.id() + " has fewer than " + count + " partitions");
        }
        List<Tombstone> gone = tombstones(topic).stream()
                .filter(one -> one.ref().visibleId() >= kept)
                .toList();
        return put(topic.with(topic.partitions().subList(0, kept), atMicros), gone);
    }

    private CatalogState deleteGroup(TopicEntry topic, int groupId) {
        TopicEntry rest = topic.withoutGroup(groupId);
        Set<Tombstone> kept = Set.copyOf(tombstones(rest));
        return put(
                rest,
                tombstones(topic).stream().filter(one -> !kept.contains(one)).toList());
    }

    private static List<Tombstone> tombstones(TopicEntry topic) {
        return topic.storedSpecs().stream()
                .map(s -> new Tombstone(s.ref(), s.incarnation()))
                .toList();
    }

    private Set<Tombstone> removalsAnd(List<Tombstone> gone) {
        var next = new LinkedHashSet<>(removals);
        next.addAll(gone);
        return next;
    }

    private CatalogState put(UserEntry user) {
        var next = new TreeMap<>(users);
        UserEntry former = next.put(user.id(), user);
        boolean sameSessions = former == null || former.generation() == user.generation();
        return next(
                streams,
                next,
                removals,
                sameSessions ? revokedSessions : revokedWithout(user.id(), user.keptSession()));
    }

    private CatalogState delete(UserEntry user) {
        var next = new TreeMap<>(users);
        next.remove(user.id());
        return next(streams, next, removals, revokedWithout(user.id(), null));
    }

    /** A new generation has ended all sessions of the user except the kept one, so only that one must still be remembered. */
    private Map<String, Long> revokedWithout(int userId, @Nullable String keptSession) {
        var next = new HashMap<>(revokedSessions);
        next.keySet().removeIf(id -> UserEntry.isSessionOf(userId, id) && !id.equals(keptSession));
        return next;
    }

    /** Whether the list of revoked sessions has space for one more of this user. */
    public boolean hasRoomToRevoke(int userId) {
        return revokedSessions.size() < REVOKED_SESSIONS_MAX
                && revokedSessions.keySet().stream()
                                .filter(id -> UserEntry.isSessionOf(userId, id))
                                .count()
                        < REVOKED_SESSIONS_PER_USER_MAX;
    }

    /** The same state without the revocations of tokens that have expired. */
    public CatalogState withoutExpiredRevocations(long nowSeconds) {
        if (revokedSessions.values().stream().noneMatch(expiry -> isExpired(expiry, nowSeconds))) {
            return this;
        }
        var next = new HashMap<>(revokedSessions);
        next.values().removeIf(expiry -> isExpired(expiry, nowSeconds));
        return next(streams, users, removals, next);
    }

    /** Whether every broker considers the token expired, even one whose clock is slow. */
    public static boolean isExpired(long expirySeconds, long nowSeconds) {
        return expirySeconds + Limits.CLOCKS_APART_MAX_SECONDS < nowSeconds;
    }

    /** A deleted incarnation of a partition whose files may still exist. */
    public record Tombstone(PartitionRef ref, long incarnation) {}
}

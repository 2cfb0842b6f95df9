// SPDX-License-Identifier: Apache-2.0
package io.keptlog.access;

import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.catalog.CatalogState;
import io.keptlog.domain.catalog.Permissions;
import io.keptlog.domain.catalog.Permissions.GlobalPermissions;
import io.keptlog.domain.catalog.Permissions.StreamPermissions;
import io.keptlog.domain.catalog.Permissions.TopicPermissions;
import io.keptlog.domain.catalog.UserEntry;
import io.keptlog.service.catalog.CatalogService;
import io.keptlog.service.users.Actor;
import io.keptlog.service.users.UserService;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.springframework.stereotype.Component;

/**
 * Checks the permissions of the current caller; {@link Permissions} defines which permission includes which. Each check
 * returns if the caller has the permission, and throws UNAUTHORIZED (403) otherwise. Each check reads the current
 * catalog, so changes of permissions apply at once. Root may do everything. Thread-safe.
 *
 * <p>Check the permission before answering 404. If a resource does not exist, pass {@link CatalogService#ABSENT} as its
 * id. Then only callers whose permission covers all resources learn that it is absent.
 */
@Component
public class AccessControl {
    private final UserService users;

    public AccessControl(UserService users) {
        this.users = users;
    }

    /**
     * The current caller.
     *
     * @throws KeptlogException UNAUTHENTICATED when the request is not authenticated
     */
    public Caller caller() {
        return current()
                .orElseThrow(() ->
                        new KeptlogException(ErrorCode.UNAUTHENTICATED, "This request has no valid credentials."));
    }

    /** The current caller; empty on a public path without valid credentials. */
    public Optional<Caller> current() {
        return Caller.current();
    }

    /** The current caller's permissions. */
    public Permissions permissions() {
        return user(caller()).effectivePermissions();
    }

    /**
     * Requires the permission to read statistics, clients, snapshots, Prometheus metrics, recovery reports and details
     * about the server.
     */
    public void readServers() {
        global("read_servers", GlobalPermissions::readServers);
    }

    /** Requires the permission to change the server itself, such as its bookies and racks, or to run a repair. */
    public void manageServers() {
        global("manage_servers", GlobalPermissions::manageServers);
    }

    public boolean mayReadServers() {
        return current()
                .map(c -> user(c).effectivePermissions().everywhere().readServers())
                .orElse(false);
    }

    public void readUsers() {
        global("read_users", GlobalPermissions::readUsers);
    }

    public void manageUsers() {
        global("manage_users", GlobalPermissions::manageUsers);
    }

    /**
     * Returns a check that the caller may manage users, and has all the permissions that are to be granted.
     *
     * @param granted the permissions to be granted, or null for none
     * @return the check, which is not run yet. Pass it to {@link UserService#provided}
     */
    public Consumer<CatalogState> granting(@Nullable Permissions granted) {
        Caller caller = caller();
        return state -> {
            Permissions held = manager(state, caller).effectivePermissions();
            String missing = held.firstMissing(granted == null ? Permissions.NONE : granted);
            if (missing != null) {
                throw new KeptlogException(
                        ErrorCode.UNAUTHORIZED,
                        "You cannot grant the permission " + missing + ", because you do not have it.",
                        "permissions");
            }
        };
    }

    /**
     * Returns a check that the caller may change or delete this user. The caller must have every permission that the
     * user has, and only root can change root.
     *
     * @return the check, which is not run yet. Pass it to {@link UserService#provided}. It does not fail merely because
     *     the user does not exist
     */
    public Consumer<CatalogState> changing(int userId) {
        Caller caller = caller();
        return state -> {
            UserEntry manager = manager(state, caller);
            UserEntry user = state.users().get(userId);
            String refusal = user == null ? null : refusalToChange(manager, user);
            if (refusal != null) {
                throw new KeptlogException(ErrorCode.UNAUTHORIZED, refusal);
            }
        };
    }

    /**
     * Works like {@link #changing}, and refuses the caller's own user, because changing one's own password needs the
     * current one.
     */
    public Consumer<CatalogState> resettingPassword(int userId) {
        if (userId == caller().userId()) {
            throw new KeptlogException(
                    ErrorCode.UNAUTHORIZED,
                    "You cannot reset your own password. Change it with the current one, or ask another administrator.");
        }
        return changing(userId);
    }

    private static @Nullable String refusalToChange(UserEntry manager, UserEntry user) {
        if (user.isRoot() && !manager.isRoot()) {
            return "Only root can change root.";
        }
        String missing = manager.effectivePermissions().firstMissing(user.effectivePermissions());
        return missing == null
                ? null
                : "You cannot change a user who has the permission " + missing + ", because you do not have it.";
    }

    /**
     * Returns the actor with which the caller manages this user's access keys and tokens. If the user is not the
     * caller, the caller must pass the check of {@link #changing}, both now and again at each change.
     */
    public Actor actingFor(int userId) {
        Caller caller = caller();
        if (userId == caller.userId()) {
            return new Actor(userId, caller.personalToken(), caller.outside() != null, state -> {});
        }
        Consumer<CatalogState> check = changing(userId);
        var _ = users.provided(check);
        return new Actor(caller.userId(), caller.personalToken(), caller.outside() != null, check);
    }

    /**
     * Requires that the caller may create a credential; a caller from an outside issuer needs manage_users for that.
     * Call this before setting a password or creating an inbox. For tokens and access keys, the {@link Actor} makes the
     * check.
     */
    public void createCredential() {
        var _ = users.provided(actingFor(caller().userId())::requireMayCreateCredential);
    }

    /** The users whom the caller may change, sorted by id. */
    public List<UserEntry> managedUsers() {
        manageUsers();
        UserEntry manager = user(caller());
        return users.list().stream()
                .filter(user -> refusalToChange(manager, user) == null)
                .toList();
    }

    private static UserEntry manager(CatalogState state, Caller caller) {
        UserEntry user = active(state.users().get(caller.userId()));
        if (!user.effectivePermissions().everywhere().manageUsers()) {
            throw refused("manage_users");
        }
        return user;
    }

    /** Requires the permission to list all streams. */
    public void readStreams() {
        global("read_streams", GlobalPermissions::readStreams);
    }

    public void createStream() {
        global("manage_streams", GlobalPermissions::manageStreams);
    }

    public void readStream(int streamId) {
        stream(streamId, "read_stream", StreamPermissions::readStream);
    }

    /** Requires the permission to change, delete or purge this stream, or to manage its policies. */
    public void manageStream(int streamId) {
        stream(streamId, "manage_stream", StreamPermissions::manageStream);
    }

    /** Requires the permission to list this stream's topics. */
    public void readTopics(int streamId) {
        stream(streamId, "read_topics", StreamPermissions::readTopics);
    }

    public void createTopic(int streamId) {
        stream(streamId, "manage_topics", StreamPermissions::manageTopics);
    }

    /**
     * Requires the permission to read this topic's durability and its consumers. As in Iggy, the same permission allows
     * creating and deleting groups, as long as they have no jobs to lose.
     */
    public void readTopic(int streamId, int topicId) {
        topic(streamId, topicId, "read_topic", TopicPermissions::readTopic);
    }

    /** Requires the permission to change, delete or purge this topic, or to manage its partitions and segments. */
    public void manageTopic(int streamId, int topicId) {
        topic(streamId, topicId, "manage_topic", TopicPermissions::manageTopic);
    }

    /** Requires the permission to read this topic's messages and events, and to use its consumer offsets. */
    public void readMessages(int streamId, int topicId) {
        topic(streamId, topicId, "poll_messages or read_topic", TopicPermissions::mayReadMessages);
    }

    /** Requires the permission to see this topic, and its groups with their counts. */
    public void readGroups(int streamId, int topicId) {
        topic(streamId, topicId, "read_topic or manage_jobs", TopicPermissions::mayReadGroups);
    }

    /** Requires the permission to see this topic's jobs, workers and schedules. */
    public void readJobs(int streamId, int topicId) {
        topic(streamId, topicId, "poll_messages, read_topic or manage_jobs", TopicPermissions::mayReadJobs);
    }

    /** Requires the permission to retry and skip this topic's jobs, and to pause its groups. */
    public void manageJobs(int streamId, int topicId) {
        topic(streamId, topicId, "manage_jobs", TopicPermissions::manageJobs);
    }

    /** Requires the permission to cancel this topic's jobs, or to pause its groups for a time. Reading does not include it. */
    public void cancelJobs(int streamId, int topicId) {
        topic(streamId, topicId, "poll_messages or manage_jobs", held -> held.pollMessages() || held.manageJobs());
    }

    /** Requires the permission to claim or receive this topic's jobs, and to finish them. Reading does not include it. */
    public void pollMessages(int streamId, int topicId) {
        topic(streamId, topicId, "poll_messages", TopicPermissions::pollMessages);
    }

    /**
     * Requires the permission to send messages to this topic, which also covers the barrier that waits for sent
     * messages.
     */
    public void sendMessages(int streamId, int topicId) {
        topic(streamId, topicId, "send_messages", TopicPermissions::sendMessages);
    }

    /**
     * Requires any permission on this stream or on one of its topics. That is enough to have an access key for the
     * stream, and to list its queues.
     */
    public void useStream(int streamId) {
        if (!user(caller()).effectivePermissions().anyOn(streamId)) {
            throw new KeptlogException(
                    ErrorCode.UNAUTHORIZED, "You need a permission on this stream, or on one of its topics.");
        }
    }

    /**
     * Checks a new access key: both the caller and the key's owner need some permission in the stream. The key would be
     * useless if its owner had none.
     */
    public void useStreamFor(UserEntry owner, int streamId) {
        useStream(streamId);
        if (streamId != CatalogService.ABSENT && !owner.effectivePermissions().anyOn(streamId)) {
            throw new KeptlogException(
                    ErrorCode.BAD_REQUEST,
                    "User '" + owner.username() + "' has no permission on this stream or its topics. Grant one first.",
                    "stream");
        }
    }

    public boolean mayReadJobs(int streamId, int topicId) {
        return user(caller()).effectivePermissions().on(streamId, topicId).mayReadJobs();
    }

    public boolean mayManageTopic(int streamId, int topicId) {
        return user(caller()).effectivePermissions().on(streamId, topicId).manageTopic();
    }

    public boolean mayReadGroups(int streamId, int topicId) {
        return user(caller()).effectivePermissions().on(streamId, topicId).mayReadGroups();
    }

    /**
     * Requires any permission on this topic, the least of which are those to send and to poll. Each one allows reading
     * the URL, the attributes and the tags of a queue.
     */
    public void sendOrPoll(int streamId, int topicId) {
        require("send_messages or poll_messages", maySendOrPoll(streamId, topicId));
    }

    public boolean maySendOrPoll(int streamId, int topicId) {
        TopicPermissions held = user(caller()).effectivePermissions().on(streamId, topicId);
        return held.sendMessages() || held.mayReadJobs();
    }

    private void global(String permission, Predicate<GlobalPermissions> allows) {
        require(permission, allows.test(user(caller()).effectivePermissions().everywhere()));
    }

    private void stream(int streamId, String permission, Predicate<StreamPermissions> allows) {
        require(permission, allows.test(user(caller()).effectivePermissions().on(streamId)));
    }

    private void topic(int streamId, int topicId, String permission, Predicate<TopicPermissions> allows) {
        require(permission, allows.test(user(caller()).effectivePermissions().on(streamId, topicId)));
    }

    private static void require(String permission, boolean held) {
        if (!held) {
            throw refused(permission);
        }
    }

    private UserEntry user(Caller caller) {
        return active(users.find(caller.userId()));
    }

    private static UserEntry active(@Nullable UserEntry user) {
        if (user == null || !user.active()) {
            throw new KeptlogException(ErrorCode.UNAUTHENTICATED, "Your user no longer exists or is not active.");
        }
        return user;
    }

    private static KeptlogException refused(String permission) {
        return new KeptlogException(ErrorCode.UNAUTHORIZED, "You need the permission " + permission + ".");
    }
}

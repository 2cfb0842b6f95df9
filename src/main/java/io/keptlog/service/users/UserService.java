// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.users;

import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.Identifier;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.Limits;
import io.keptlog.domain.catalog.CatalogChange;
import io.keptlog.domain.catalog.CatalogState;
import io.keptlog.domain.catalog.Identity;
import io.keptlog.domain.catalog.Permissions;
import io.keptlog.domain.catalog.UserEntry;
import io.keptlog.service.ChangeWarnings.Notice;
import io.keptlog.service.Micros;
import io.keptlog.service.Senders;
import io.keptlog.storage.Catalog;
import java.nio.charset.StandardCharsets;
import java.time.InstantSource;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.UUID;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Users with their passwords, permissions and ended sessions. A call that returned is durable; one that threw changed nothing, unless the code
 * is SYNC_FAILED. The caller checks permissions. Thread-safe.
 */
public final class UserService {
    private static final Logger LOG = LoggerFactory.getLogger(UserService.class);
    private static final int USERNAME_MIN_BYTES = 3;
    private static final int PASSWORD_MIN_BYTES = 3;
    /** Streams in the permissions of one user, and topics in each stream. */
    public static final int PERMISSIONS_PER_LEVEL_DEFAULT = 1_000;

    private final Catalog catalog;
    private final PasswordHashing hashing;
    private final InstantSource clock;
    private final int permissionsPerLevelMax;
    /** Set by {@link #provided} before the copy is used. */
    private Consumer<CatalogState> check = state -> {};

    public UserService(Catalog catalog, PasswordHashing hashing, InstantSource clock) {
        this(catalog, hashing, clock, PERMISSIONS_PER_LEVEL_DEFAULT);
    }

    public UserService(Catalog catalog, PasswordHashing hashing, InstantSource clock, int permissionsPerLevelMax) {
        this.permissionsPerLevelMax = permissionsPerLevelMax;
        this.catalog = catalog;
        this.hashing = hashing;
        this.clock = clock;
    }

    /**
     * The same service with a condition: a change is only made if the check passes on the very state that the change is applied to, so a
     * concurrent change cannot bypass it. The check also runs now, before a password is looked at.
     *
     * @param check throws KeptlogException to refuse the change
     */
    public UserService provided(Consumer<CatalogState> check) {
        check.accept(catalog.state());
        var checked = new UserService(catalog, hashing, clock, permissionsPerLevelMax);
        checked.check = check;
        return checked;
    }

    /** Whether the catalog is damaged, and may have users, permissions or tokens that were deleted. */
    public boolean mayBeOutdated() {
        return catalog.damage() != null;
    }

    private <C extends CatalogChange> C change(Function<CatalogState, C> decide) {
        return catalog.change(state -> {
            check.accept(state);
            return decide.apply(state);
        });
    }

    /** Makes a change that may take permissions away, and returns the warning about what it stops. */
    private List<Notice> restrict(Function<CatalogState, CatalogChange> decide) {
        // The decision may be repeated on a later state; the last one counts.
        var decidedOn = new AtomicReference<CatalogState>();
        CatalogChange made = change(state -> {
            decidedOn.set(state);
            return decide.apply(state);
        });
        CatalogState before = Objects.requireNonNull(decidedOn.get());
        return Senders.stoppedBetween(before, before.apply(made));
    }

    public @Nullable UserEntry find(int userId) {
        return catalog.state().users().get(userId);
    }

    public @Nullable UserEntry find(Identifier identifier) {
        return catalog.state().findUser(identifier);
    }

    /** Finds by name only, even if the name consists of digits. */
    public @Nullable UserEntry findByName(String username) {
        return catalog.state().findUser(new Identifier.Name(username));
    }

    public UserEntry require(Identifier identifier) {
        UserEntry user = find(identifier);
        if (user == null) {
            throw notFound();
        }
        return user;
    }

    /** Sorted by id. */
    public List<UserEntry> list() {
        return List.copyOf(catalog.state().users().values());
    }

    public boolean isEmpty() {
        return catalog.state().users().isEmpty();
    }

    public UserEntry create(String username, String password, boolean active, @Nullable Permissions permissions) {
        return create(username, password, active, permissions, List.of());
    }

    /**
     * @param password null for a user who cannot log in with one
     * @param identities have been checked
     */
    public UserEntry create(
            String username,
            @Nullable String password,
            boolean active,
            @Nullable Permissions permissions,
            List<Identity> identities) {
        return create(username, password, active, permissions, identities, state -> requireFree(state, username));
    }

    private UserEntry create(
            String username,
            @Nullable String password,
            boolean active,
            @Nullable Permissions permissions,
            List<Identity> identities,
            Consumer<CatalogState> condition) {
        requireUsername(username);
        if (password != null) {
            requirePassword(password, "password");
        }
        Permissions granted = granting(permissions);
        condition.accept(catalog.state());
        String hash = password == null ? hashing.decoy() : hashing.hash(password);
        return change(state -> {
                    condition.accept(state);
                    return new CatalogChange.UserCreated(newUser(state.nextUserId(), username, hash, active)
                            .with(granted)
                            .withIdentities(identities));
                })
                .user();
    }

    /** The entry of a new user without permissions. Changes nothing. */
    public UserEntry newUser(int id, String username, String passwordHash, boolean active) {
        requireUsername(username);
        // A restored catalog gives IDs out again. The sessions of an ID's former user must not fit its new one.
        int generation = ThreadLocalRandom.current().nextInt(1 << 30);
        return new UserEntry(
                id, Micros.now(clock), username, passwordHash, active, generation, null, null, new TreeMap<>());
    }

    /**
     * Creates the first user of a new store, who has every permission. Does nothing if there are users already, or if another broker creates one
     * at the same time.
     *
     * @return whether the user was created
     */
    public boolean createRoot(String username, String password) {
        if (!isEmpty()) {
            return false;
        }
        try {
            create(username, password, true, Permissions.ROOT, List.of(), UserService::requireNoUsers);
            return true;
        } catch (KeptlogException e) {
            if (e.code() == ErrorCode.USER_ALREADY_EXISTS) {
                return false;
            }
            throw e;
        }
    }

    /** Checks without a limit of attempts, so it must not be given a client's text. */
    public boolean isPasswordOfRoot(String password) {
        UserEntry root = find(UserEntry.ROOT_ID);
        return root != null && hashing.matches(password, root.passwordHash());
    }

    /** Changes name and status; null keeps the present value. A change of status ends all sessions of the user. */
    public List<Notice> update(int userId, @Nullable String username, @Nullable Boolean active) {
        if (username != null) {
            requireUsername(username);
        }
        return restrict(state -> {
            UserEntry user = require(state, userId);
            String nextName = username == null ? user.username() : username;
            boolean nextActive = active == null ? user.active() : active;
            if (!nextName.equals(user.username())) {
                requireFree(state, nextName);
            }
            if (user.isRoot() && !nextActive) {
                throw new KeptlogException(
                        ErrorCode.CANNOT_CHANGE_PERMISSIONS, "The root user cannot be deactivated.", "status");
            }
            return new CatalogChange.UserUpdated(userId, nextName, nextActive);
        });
    }

    /** @throws KeptlogException USER_STILL_SENDS */
    public void delete(int userId) {
        if (userId == UserEntry.ROOT_ID) {
            throw new KeptlogException(ErrorCode.CANNOT_DELETE_USER, "Root cannot be deleted.");
        }
        change(state -> {
            var deleted = new CatalogChange.UserDeleted(require(state, userId).id());
            Senders.requireNoneStopped(state, state.apply(deleted));
            return deleted;
        });
    }

    /**
     * Changes the password and ends all sessions of the user except one.
     *
     * @param keptSession JWT id of the session that makes the change, or null
     * @return the user after the change
     */
    public UserEntry changePassword(
            int userId, String currentPassword, String newPassword, @Nullable String keptSession) {
        UserEntry user = require(catalog.state(), userId);
        if (currentPassword.length() > Limits.PASSWORD_MAX_BYTES
                || !hashing.matches(currentPassword, user.passwordHash())) {
            throw wrongPassword();
        }
        requirePassword(newPassword, "new_password");
        String hash = hashing.hash(newPassword);
        change(state -> {
            if (!require(state, userId).passwordHash().equals(user.passwordHash())) {
                throw wrongPassword();
            }
            return new CatalogChange.PasswordChanged(userId, hash, keptSession);
        });
        return require(catalog.state(), userId);
    }

    /**
     * Sets a password without the current one, and ends all sessions of the user.
     *
     * @return the user after the change
     */
    public UserEntry resetPassword(int userId, String newPassword) {
        requirePassword(newPassword, "new_password");
        String hash = hashing.hash(newPassword);
        change(state -> new CatalogChange.PasswordChanged(require(state, userId).id(), hash, null));
        return require(catalog.state(), userId);
    }

    public List<Notice> changePermissions(int userId, @Nullable Permissions permissions) {
        return changePermissions(userId, user -> permissions);
    }

    /** Replaces the permissions that Iggy has, and keeps manage_jobs wherever the user has it. */
    public List<Notice> changePermissionsOfIggy(int userId, Permissions permissions) {
        return changePermissions(userId, user -> permissions.withManageJobsOf(user.effectivePermissions()));
    }

    private List<Notice> changePermissions(int userId, Function<UserEntry, @Nullable Permissions> wanted) {
        if (userId == UserEntry.ROOT_ID) {
            throw new KeptlogException(
                    ErrorCode.CANNOT_CHANGE_PERMISSIONS, "The permissions of root cannot be changed.");
        }
        return restrict(
                state -> new CatalogChange.PermissionsChanged(userId, granting(wanted.apply(require(state, userId)))));
    }

    /** Lists the users to whom the upgrade has given poll_messages, and whose permissions nobody has set since. */
    public void logUpgradedReaders() {
        List<String> names = list().stream()
                .filter(user -> user.permissionsBeforeUpgrade() != null)
                .map(UserEntry::username)
                .toList();
        if (!names.isEmpty()) {
            LOG.warn(
                    "The upgrade has given poll_messages to the users who could read, because reading alone does not allow"
                            + " taking or cancelling jobs. Set their permissions again, with poll_messages for those who work on"
                            + " jobs, also in definitions files: users={}",
                    names);
        }
    }

    /** @param identities have been checked */
    public void changeIdentities(int userId, List<Identity> identities) {
        change(state ->
                new CatalogChange.IdentitiesChanged(require(state, userId).id(), identities));
    }

    /**
     * Ends a session. Of several concurrent calls only one succeeds. If the list of ended sessions is full, the user gets a new generation
     * instead, which needs no space in the list but ends the user's other sessions as well.
     *
     * @param check throws if the session does not belong to this user or is no longer valid; sees the state that the change is applied to
     * @return the generation for a session that replaces this one
     */
    public int endSession(int userId, String jwtId, long expirySeconds, Consumer<@Nullable UserEntry> check) {
        // The decision may be repeated on a later state; the last one counts.
        var generation = new AtomicInteger();
        this.<CatalogChange>change(state -> {
            UserEntry user = state.users().get(userId);
            check.accept(user);
            if (user == null || state.revokedSessions().containsKey(jwtId)) {
                throw new KeptlogException(ErrorCode.UNAUTHENTICATED, "This session has already ended.");
            }
            if (state.hasRoomToRevoke(userId)) {
                generation.set(user.generation());
                return new CatalogChange.SessionRevoked(jwtId, expirySeconds);
            }
            generation.set(user.generation() + 1);
            return new CatalogChange.PasswordChanged(userId, user.passwordHash(), null);
        });
        return generation.get();
    }

    public boolean isRevoked(String jwtId) {
        return catalog.state().revokedSessions().containsKey(jwtId);
    }

    private static void requireNoUsers(CatalogState state) {
        if (!state.users().isEmpty()) {
            throw new KeptlogException(ErrorCode.USER_ALREADY_EXISTS, "There are users already.", "username");
        }
    }

    private static void requireFree(CatalogState state, String username) {
        if (state.findUser(new Identifier.Name(username)) != null) {
            throw new KeptlogException(
                    ErrorCode.USER_ALREADY_EXISTS, "A user named '" + username + "' already exists.", "username");
        }
    }

    static UserEntry require(CatalogState state, int userId) {
        UserEntry user = state.users().get(userId);
        if (user == null) {
            throw notFound();
        }
        return user;
    }

    private static KeptlogException notFound() {
        return new KeptlogException(ErrorCode.RESOURCE_NOT_FOUND, "This user does not exist.", "user_id");
    }

    private static KeptlogException wrongPassword() {
        return new KeptlogException(
                ErrorCode.INVALID_CREDENTIALS, "The current password is wrong.", "current_password");
    }

    // Rules for names, passwords and permissions; lengths are in UTF-8 bytes

    public static void requireUsername(String username) {
        requireName(username, USERNAME_MIN_BYTES, Limits.USERNAME_MAX_BYTES, ErrorCode.INVALID_USERNAME, "username");
    }

    /** A password may contain any character. */
    private static void requirePassword(String password, String field) {
        requireLength(password, PASSWORD_MIN_BYTES, Limits.PASSWORD_MAX_BYTES, ErrorCode.INVALID_PASSWORD, field);
    }

    /** The permissions as they are stored: without entries that grant nothing. */
    public @Nullable Permissions granting(@Nullable Permissions wanted) {
        if (wanted == null) {
            return null;
        }
        Permissions granting = wanted.withoutEmptyGrants();
        if (granting.streams() != null) {
            requireFew(granting.streams(), "streams", "permissions.streams");
            granting.streams().forEach((id, stream) -> {
                if (stream.topics() != null) {
                    requireFew(stream.topics(), "topics of stream " + id, "permissions.streams." + id + ".topics");
                }
            });
        }
        return granting;
    }

    private void requireFew(Map<Integer, ?> named, String what, String field) {
        if (named.size() > permissionsPerLevelMax) {
            throw new KeptlogException(
                    ErrorCode.BAD_REQUEST,
                    "Permissions can name at most " + permissionsPerLevelMax + " " + what + "; these name "
                            + named.size() + ". Grant a wider permission, or raise keptlog.max-permissions-per-level.",
                    field);
        }
    }

    static void requireName(String name, int minBytes, int maxBytes, ErrorCode code, String field) {
        requireLength(name, minBytes, maxBytes, code, field);
        if (name.codePoints().anyMatch(Character::isISOControl)) {
            throw new KeptlogException(code, "'" + field + "' must not contain control characters.", field);
        }
    }

    private static void requireLength(String text, int minBytes, int maxBytes, ErrorCode code, String field) {
        int length = text.getBytes(StandardCharsets.UTF_8).length;
        if (length < minBytes || length > maxBytes) {
            throw new KeptlogException(
                    code,
                    "'" + field + "' must have " + minBytes + " to " + maxBytes + " bytes in UTF-8; this one has "
                            + length + ".",
                    field);
        }
    }

    /** Hashes passwords with a salt and checks them. Slow on purpose; thread-safe. */
    public interface PasswordHashing {
        String hash(String password);

        boolean matches(String password, String hash);

        /** A hash that matches no password but takes as long to check as any other, so that timing does not reveal which users exist. */
        default String decoy() {
            return hash(UUID.randomUUID().toString());
        }
    }
}

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain.catalog;

import java.util.Collections;
import java.util.List;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.UUID;
import org.jspecify.annotations.Nullable;

/**
 * A user.
 *
 * @param generation starts at random and increases with each change of password or status, which ends the sessions of older generations
 * @param keptSession JWT id of the session that made the last such change and therefore stays valid, or null
 * @param permissions null if none were granted
 * @param permissionsBeforeUpgrade what an earlier release has stored, if the upgrade has added poll_messages to it. Otherwise it is null, and so it is
 *     once the permissions have been set again
 */
public record UserEntry(
        int id,
        long createdAtMicros,
        String username,
        String passwordHash,
        boolean active,
        int generation,
        @Nullable String keptSession,
        @Nullable Permissions permissions,
        SortedMap<String, TokenEntry> tokens,
        SortedMap<String, AccessKeyEntry> accessKeys,
        List<Identity> identities,
        @Nullable Permissions permissionsBeforeUpgrade) {
    public static final int ROOT_ID = 0;

    public UserEntry {
        tokens = Collections.unmodifiableSortedMap(new TreeMap<>(tokens));
        accessKeys = Collections.unmodifiableSortedMap(new TreeMap<>(accessKeys));
        identities = List.copyOf(identities);
    }

    /** A user without access keys and identities. */
    public UserEntry(
            int id,
            long createdAtMicros,
            String username,
            String passwordHash,
            boolean active,
            int generation,
            @Nullable String keptSession,
            @Nullable Permissions permissions,
            SortedMap<String, TokenEntry> tokens) {
        this(
                id,
                createdAtMicros,
                username,
                passwordHash,
                active,
                generation,
                keptSession,
                permissions,
                tokens,
                new TreeMap<>(),
                List.of(),
                null);
    }

    public boolean isRoot() {
        return id == ROOT_ID;
    }

    /** A new JWT id. It contains the user's id, so that revoked sessions can be counted by user. */
    public static String newSession(int userId) {
        return userId + "." + UUID.randomUUID();
    }

    public static boolean isSessionOf(int userId, String jwtId) {
        return jwtId.startsWith(userId + ".");
    }

    /** Finds a personal access token by its digest, because a deleted token's name can be used again. */
    public @Nullable TokenEntry token(String sha256Hex) {
        for (TokenEntry token : tokens.values()) {
            if (token.sha256Hex().equals(sha256Hex)) {
                return token;
            }
        }
        return null;
    }

    /** The user's permissions; root always has all of them. */
    public Permissions effectivePermissions() {
        if (isRoot()) {
            return Permissions.ROOT;
        }
        return permissions == null ? Permissions.NONE : permissions;
    }

    /** A change of status begins a new generation. */
    public UserEntry with(String newName, boolean nowActive) {
        boolean same = active == nowActive;
        return new UserEntry(
                id,
                createdAtMicros,
                newName,
                passwordHash,
                nowActive,
                same ? generation : generation + 1,
                same ? keptSession : null,
                permissions,
                tokens,
                accessKeys,
                identities,
                permissionsBeforeUpgrade);
    }

    public UserEntry withPassword(String newHash, @Nullable String newKeptSession) {
        return new UserEntry(
                id,
                createdAtMicros,
                username,
                newHash,
                active,
                generation + 1,
                newKeptSession,
                permissions,
                tokens,
                accessKeys,
                identities,
                permissionsBeforeUpgrade);
    }

    public UserEntry with(@Nullable Permissions newPermissions) {
        return with(newPermissions, null);
    }

    UserEntry with(@Nullable Permissions newPermissions, @Nullable Permissions beforeUpgrade) {
        return new UserEntry(
                id,
                createdAtMicros,
                username,
                passwordHash,
                active,
                generation,
                keptSession,
                newPermissions,
                tokens,
                accessKeys,
                identities,
                beforeUpgrade);
    }

    public UserEntry with(TokenEntry token) {
        var next = new TreeMap<>(tokens);
        next.put(token.name(), token);
        return new UserEntry(
                id,
                createdAtMicros,
                username,
                passwordHash,
                active,
                generation,
                keptSession,
                permissions,
                next,
                accessKeys,
                identities,
                permissionsBeforeUpgrade);
    }

    public UserEntry withoutToken(String name) {
        var next = new TreeMap<>(tokens);
        if (next.remove(name) == null) {
            throw new IllegalStateException("user " + id + " has no such token");
        }
        return new UserEntry(
                id,
                createdAtMicros,
                username,
                passwordHash,
                active,
                generation,
                keptSession,
                permissions,
                next,
                accessKeys,
                identities,
                permissionsBeforeUpgrade);
    }

    /** Also forgets the keys of streams that no longer exist. */
    public UserEntry with(AccessKeyEntry key, Set<Integer> streamIds) {
        var next = new TreeMap<>(accessKeys);
        next.values().removeIf(other -> !streamIds.contains(other.streamId()));
        next.put(key.name(), key);
        return withAccessKeys(next);
    }

    public UserEntry withoutAccessKey(String name) {
        var next = new TreeMap<>(accessKeys);
        if (next.remove(name) == null) {
            throw new IllegalStateException("user " + id + " has no such access key");
        }
        return withAccessKeys(next);
    }

    private UserEntry withAccessKeys(SortedMap<String, AccessKeyEntry> keys) {
        return new UserEntry(
                id,
                createdAtMicros,
                username,
                passwordHash,
                active,
                generation,
                keptSession,
                permissions,
                tokens,
                keys,
                identities,
                permissionsBeforeUpgrade);
    }

    public UserEntry withIdentities(List<Identity> newIdentities) {
        return new UserEntry(
                id,
                createdAtMicros,
                username,
                passwordHash,
                active,
                generation,
                keptSession,
                permissions,
                tokens,
                accessKeys,
                newIdentities,
                permissionsBeforeUpgrade);
    }

    @Override
    public String toString() {
        return "UserEntry[" + id + " " + username + "]";
    }

    /**
     * A personal access token.
     *
     * @param sha256Hex digest of the token's text, which is not stored
     * @param expiryAtMicros −1 = never
     */
    public record TokenEntry(String name, String sha256Hex, long createdAtMicros, long expiryAtMicros) {
        public boolean isExpired(long nowMicros) {
            return expiryAtMicros >= 0 && nowMicros >= expiryAtMicros;
        }

        @Override
        public String toString() {
            return "TokenEntry[" + name + "]";
        }
    }
}

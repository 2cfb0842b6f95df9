// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.definitions;

import com.google.common.base.Strings;
import com.google.common.collect.Sets;
import io.keptlog.domain.Identifier;
import io.keptlog.domain.Limits;
import io.keptlog.domain.catalog.CatalogState;
import io.keptlog.domain.catalog.Identity;
import io.keptlog.domain.catalog.KnownFile;
import io.keptlog.domain.catalog.Permissions;
import io.keptlog.domain.catalog.UserEntry;
import io.keptlog.service.definitions.ChosenSecrets.Secret;
import io.keptlog.service.definitions.Outcome.Resource;
import io.keptlog.service.identity.IdentityService;
import io.keptlog.service.users.AccessKeyService;
import io.keptlog.service.users.TokenService;
import io.keptlog.service.users.UserService;
import java.nio.charset.StandardCharsets;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/** Drafts the users of a file, with their passwords, identities and permissions. */
public final class UserPlanner {
    static final String INACTIVE = "inactive";

    private static final int PASSWORD_MIN_CHARS = 12;

    private final UserService users;
    private final IdentityService identities;
    private final CredentialPlanner credentials;

    public UserPlanner(
            UserService users,
            IdentityService identities,
            AccessKeyService keys,
            TokenService tokens,
            InstantSource clock) {
        this.users = users;
        this.identities = identities;
        this.credentials = new CredentialPlanner(keys, tokens, clock);
    }

    void plan(Entry file, Draft draft, Passwords passwords) {
        CatalogState state = draft.state();
        int nextId = state.nextUserId();
        for (Entry declared : file.each(Shape.USERS)) {
            UserEntry old = state.findUser(new Identifier.Name(declared.name()));
            int id = old == null ? nextId : old.id();
            Runnable mayChange = () -> draft.applicant.changing().apply(id).accept(draft.before);
            // Even "no change" tells that a secret is right. Users need no permission for their own keys and tokens.
            if (id != draft.userId()) {
                declared.check(mayChange);
            }
            Resource resource = draft.declare(Resource.user(declared.name()));
            var differences = new ArrayList<String>();
            UserEntry user = withPassword(declared, old, id, passwords, draft, differences);
            if (user == null) {
                continue;
            }
            nextId = Math.max(nextId, id + 1);
            // Users who may change only themselves must not keep another file from switching them off.
            if (draft.held.everywhere().manageUsers() && !user.isRoot()) {
                user = noted(declared, user, draft, differences);
            }
            user = withStatus(declared.get(Shape.STATUS), user, differences);
            if (declared.has(Shape.PERMISSIONS)) {
                user = withPermissions(declared.get(Shape.PERMISSIONS), user, state, draft, differences);
            }
            if (declared.has(Shape.IDENTITIES)) {
                user = withIdentities(declared.get(Shape.IDENTITIES), user, draft, differences);
            }
            if (draft.report(resource, old == null, differences)) {
                declared.check(mayChange);
            }
            if (old == null) {
                declared.requireClearName();
            }
            draft.leaves(resource, keysInUse(user, state), declared.members().keySet());
            user = credentials.plan(declared, user, state, draft);
            if (!user.equals(old)) {
                draft.put(user);
            }
        }
        if (draft.held.everywhere().manageUsers()) {
            state.users().values().stream()
                    .filter(user -> !file.get(Shape.USERS).has(user.username()))
                    .forEach(user -> dropIfDeclared(file, user, draft));
        }
    }

    /** Notes that the file declares the user. Returns it as active if only a file has made it inactive. */
    private static UserEntry noted(Entry declared, UserEntry user, Draft draft, List<String> differences) {
        String key = KnownFile.keyOf(user);
        Set<String> named = declared.members().keySet();
        Map<String, String> inactive = Map.of(Shape.STATUS, INACTIVE);
        boolean wasDropped = draft.notes.takeDroppedUser(key);
        boolean statusIsDropped = !draft.notes
                .dropSettings(Resource.user(user.username()), key, inactive, named, status -> !user.active())
                .isEmpty();
        boolean isToBeInactive = INACTIVE.equalsIgnoreCase(
                Strings.nullToEmpty(declared.text(Shape.STATUS)).strip());
        draft.notes.declare(key, "");
        draft.notes.declareSettings(
                key, isToBeInactive ? inactive : Map.of(), Sets.intersection(named, inactive.keySet()));
        if (user.active() || declared.has(Shape.STATUS) || !(wasDropped || statusIsDropped)) {
            return user;
        }
        differences.add(wasDropped ? DroppedThings.DECLARED_AGAIN : Shape.STATUS + "=active");
        return user.with(user.username(), true);
    }

    private static void dropIfDeclared(Entry file, UserEntry user, Draft draft) {
        var unnamed = new DroppedThings.Unnamed(Resource.user(user.username()), KnownFile.keyOf(user), "");
        if (!draft.notes.hasDeclared(unnamed.key(), unnamed.value())) {
            return;
        }
        if (!user.active()) {
            // It was inactive before, so declaring it again must not activate it.
            if (file.has(Shape.USERS)) {
                draft.notes.forget(unnamed.key());
            }
        } else if (user.id() == draft.userId()) {
            DroppedThings.stays(unnamed, "it is your own user. To switch it off, let another apply the file.", draft);
        } else if (DroppedThings.drops(unnamed, file, Shape.USERS, draft)) {
            file.get(Shape.USERS)
                    .check(() -> draft.applicant.changing().apply(user.id()).accept(draft.before));
            draft.notes.noteDroppedUser(unnamed.key());
            draft.put(user.with(user.username(), false));
        }
    }

    private static Set<String> keysInUse(UserEntry user, CatalogState state) {
        var keys = new TreeSet<String>();
        if (!user.active()) {
            keys.add(Shape.STATUS);
        }
        if (!user.isRoot()
                && !NamedPermissions.write(user.effectivePermissions(), state)
                        .members()
                        .isEmpty()) {
            keys.add(Shape.PERMISSIONS);
        }
        if (!user.identities().isEmpty()) {
            keys.add(Shape.IDENTITIES);
        }
        return keys;
    }

    /** Returns null for a deleted user who would return with a revoked password. */
    private @Nullable UserEntry withPassword(
            Entry declared,
            @Nullable UserEntry old,
            int id,
            Passwords passwords,
            Draft draft,
            List<String> differences) {
        Entry at = declared.get(Shape.PASSWORD);
        String password = at.text();
        if (password != null) {
            at.requirePermission(draft.held.everywhere().manageUsers(), "manage_users");
            checkLength(at, password, draft.leniency);
        }
        if (password == null ? old != null : isPresentOrRevoked(declared.name(), password, old, passwords, draft)) {
            return old;
        }
        // Otherwise a stolen token or session would be enough to take the account over.
        if (id == draft.userId() && !draft.applicant.equals(Applicant.SERVER)) {
            throw at.invalid(
                    "A file cannot change your own password, because that needs the current one. Change it with 'keptlog user' first.");
        }
        differences.add(password == null ? "no password" : "new password");
        String hash = passwords.hash(declared.name(), password);
        if (password != null) {
            draft.secrets.replace(
                    old == null ? null : Secret.ofPassword(declared.name(), old.passwordHash()),
                    Secret.ofPassword(declared.name(), hash));
        }
        return old == null
                ? declared.located(() -> users.newUser(id, declared.name(), hash, true))
                : old.withPassword(hash, null);
    }

    private static void checkLength(Entry at, String password, Leniency leniency) {
        String rule = "A password must have at least " + PASSWORD_MIN_CHARS + " characters, and at most "
                + Limits.PASSWORD_MAX_BYTES + " bytes.";
        if (password.getBytes(StandardCharsets.UTF_8).length > Limits.PASSWORD_MAX_BYTES) {
            throw at.invalid(rule);
        }
        if (password.length() < PASSWORD_MIN_CHARS) {
            leniency.tolerate(at.invalid(rule));
        }
    }

    private static boolean isPresentOrRevoked(
            String name, String password, @Nullable UserEntry old, Passwords passwords, Draft draft) {
        List<String> revoked = draft.secrets.revokedPasswords(name);
        if (old != null && passwords.isPresent(password, old.passwordHash(), revoked)) {
            draft.secrets.confirm(Secret.ofPassword(name, old.passwordHash()));
            return true;
        }
        for (String hash : revoked) {
            if (passwords.matches(password, hash)) {
                draft.secrets.refuse(
                        Secret.ofPassword(name, hash),
                        "The password of the " + Resource.user(name) + " was revoked, and is not brought back. "
                                + (old == null
                                        ? "The user is not created again. Choose a new password, or remove the entry."
                                        : "The present password stays. Declare that one, or choose a new one."));
                return true;
            }
        }
        return false;
    }

    private static UserEntry withStatus(Entry status, UserEntry user, List<String> differences) {
        String typed = status.text();
        if (typed == null) {
            return user;
        }
        String text = typed.strip().toLowerCase(Locale.ROOT);
        boolean active = text.equals("active");
        if (!active && (!text.equals(INACTIVE) || user.isRoot())) {
            throw status.invalid("The status must be active or inactive, and root is always active.");
        }
        if (active != user.active()) {
            differences.add(Shape.STATUS + "=" + text);
        }
        return user.with(user.username(), active);
    }

    private UserEntry withIdentities(Entry declared, UserEntry user, Draft draft, List<String> differences) {
        var wanted = new LinkedHashSet<Identity>();
        var toCheck = new ArrayList<IdentityService.Wanted>();
        for (Entry one : declared.members().values()) {
            Identity identity = wanted(one).identity();
            Secret noted = Secret.ofIdentity(user, identity);
            if (user.identities().contains(identity)) {
                draft.secrets.confirm(noted);
            } else if (draft.secrets.isRevokedForItsHolder(noted)) {
                draft.secrets.refuse(
                        noted,
                        "The identity " + identity + " of the " + Resource.user(user.username())
                                + " was revoked, and is not brought back. Remove the entry, or add the identity again"
                                + " in the console or with 'keptlog user identities'.");
                continue;
            } else {
                draft.secrets.replace(null, noted);
            }
            if (wanted.add(identity)) {
                toCheck.add(wanted(one));
            }
        }
        var present = new LinkedHashSet<>(user.identities());
        if (wanted.equals(present)) {
            return user;
        }
        Sets.difference(wanted, present).forEach(one -> differences.add("+identity " + one));
        Sets.difference(present, wanted).forEach(one -> differences.add("-identity " + one));
        return declared.located(() -> user.withIdentities(identities.checked(user, toCheck)));
    }

    private static IdentityService.Wanted wanted(Entry declared) {
        var identity = new Identity(
                Strings.nullToEmpty(declared.text(Shape.ISSUER)),
                new TreeMap<>(declared.get(Shape.CLAIMS).texts()));
        return new IdentityService.Wanted(identity, Boolean.parseBoolean(declared.text(Shape.ALLOW_ANYBODY)));
    }

    static Tree written(Identity identity) {
        return new Tree()
                .text(Shape.ISSUER, identity.issuer())
                .entry(Shape.CLAIMS, Tree.of(identity.claims()))
                .text(Shape.ALLOW_ANYBODY, IdentityService.isBroad(identity) ? "true" : null);
    }

    private UserEntry withPermissions(
            Entry declared, UserEntry user, CatalogState state, Draft draft, List<String> differences) {
        declared.requirePermission(draft.held.everywhere().manageUsers(), "manage_users");
        Permissions permissions = NamedPermissions.read(declared, state);
        Tree present = NamedPermissions.write(user.effectivePermissions(), state);
        Tree wanted = NamedPermissions.write(permissions, state);
        if (wanted.equals(present)) {
            // The file confirms what the upgrade has added, so no later start lists this user as an upgraded reader.
            return user.with(user.permissions());
        }
        if (user.isRoot()) {
            throw declared.invalid("The permissions of root cannot be changed. Leave them out.");
        }
        declared.check(() -> draft.applicant.granting().apply(permissions).accept(draft.before));
        if (user.permissionsBeforeUpgrade() != null && !permissions.equals(permissions.withPollForReaders())) {
            draft.warn("The user '" + user.username()
                    + "' loses the poll_messages that the upgrade has added, and can then"
                    + " neither take nor cancel jobs. If this is a worker, add poll_messages to the file.");
        }
        Sets.difference(wanted.paths(), present.paths()).forEach(path -> differences.add("+" + path));
        Sets.difference(present.paths(), wanted.paths()).forEach(path -> differences.add("-" + path));
        return declared.located(() -> user.with(users.granting(permissions)));
    }
}

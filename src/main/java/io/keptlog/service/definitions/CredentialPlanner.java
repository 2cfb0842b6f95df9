// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.definitions;

import io.keptlog.domain.Identifier;
import io.keptlog.domain.Quantities;
import io.keptlog.domain.catalog.AccessKeyEntry;
import io.keptlog.domain.catalog.CatalogState;
import io.keptlog.domain.catalog.DeclaredSecrets;
import io.keptlog.domain.catalog.KnownFile;
import io.keptlog.domain.catalog.StreamEntry;
import io.keptlog.domain.catalog.UserEntry;
import io.keptlog.domain.catalog.UserEntry.TokenEntry;
import io.keptlog.service.ChangeWarnings;
import io.keptlog.service.Micros;
import io.keptlog.service.catalog.CatalogService;
import io.keptlog.service.definitions.ChosenSecrets.Secret;
import io.keptlog.service.definitions.Outcome.Resource;
import io.keptlog.service.users.AccessKeyService;
import io.keptlog.service.users.TokenService;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;

/**
 * Drafts the access keys and the personal access tokens of a user. A list that the file contains replaces those whose
 * secrets a file has declared, {@link FileNotes#dropsFromList unless that was another file with a name}. Dropping one
 * does not revoke its secret, so a rollback restores it.
 */
final class CredentialPlanner {
    private final AccessKeyService keys;
    private final TokenService tokens;
    private final InstantSource clock;

    CredentialPlanner(AccessKeyService keys, TokenService tokens, InstantSource clock) {
        this.clock = clock;
        this.keys = keys;
        this.tokens = tokens;
    }

    /** Returns the user with them. */
    UserEntry plan(Entry declared, UserEntry owner, CatalogState state, Draft draft) {
        UserEntry user = withoutDroppedKeys(declared, withoutDroppedTokens(declared, owner, draft), state, draft);
        for (Entry key : declared.each(Shape.ACCESS_KEYS)) {
            user = withKey(key, user, state, draft);
            checkKey(key.name(), user, state, draft);
            note(user, Shape.ACCESS_KEYS, key.name(), draft);
        }
        for (Entry token : declared.each(Shape.TOKENS)) {
            user = withToken(token, user, draft);
            checkToken(token, user, draft);
            note(user, Shape.TOKENS, token.name(), draft);
        }
        return user;
    }

    /** Users who may change only themselves get no note, so that they cannot keep another file from deleting their tokens. */
    private static void note(UserEntry owner, String list, String name, Draft draft) {
        if (draft.held.everywhere().manageUsers()) {
            draft.notes.declare(keyOf(owner, list, name), "");
        }
    }

    private static String keyOf(UserEntry owner, String list, String name) {
        return DeclaredSecrets.mark(KnownFile.keyOf(owner) + "/" + list + "/" + name);
    }

    private static boolean drops(Entry declared, UserEntry owner, String list, String name, Draft draft) {
        return declared.has(list)
                && !declared.get(list).members().containsKey(name)
                && draft.notes.dropsFromList(keyOf(owner, list, name));
    }

    private static UserEntry withoutDroppedTokens(Entry declared, UserEntry owner, Draft draft) {
        UserEntry user = owner;
        for (TokenEntry token : owner.tokens().values()) {
            if (drops(declared, owner, Shape.TOKENS, token.name(), draft)
                    && draft.secrets.wasDeclared(Secret.ofToken(owner, token.name(), token.sha256Hex()))) {
                draft.reportDeletion(Resource.user(owner.username()).token(token.name()));
                draft.secrets.release(token.sha256Hex());
                user = user.withoutToken(token.name());
            }
        }
        return user;
    }

    private UserEntry withoutDroppedKeys(Entry declared, UserEntry owner, CatalogState state, Draft draft) {
        UserEntry user = owner;
        for (AccessKeyEntry key : Exporter.keys(state, owner).toList()) {
            if (drops(declared, owner, Shape.ACCESS_KEYS, key.name(), draft) && wasDeclared(owner, key, draft)) {
                draft.reportDeletion(Resource.user(owner.username()).key(key.name()));
                draft.secrets.release(key.id());
                user = user.withoutAccessKey(key.name());
            }
        }
        return user;
    }

    private boolean wasDeclared(UserEntry owner, AccessKeyEntry key, Draft draft) {
        if (key.chosenSecret() != null) {
            return true;
        }
        String secret = keys.secret(key);
        return secret != null
                && draft.secrets.wasDeclared(Secret.ofKey(owner, key.name(), key.streamId(), key.id(), secret));
    }

    private UserEntry withKey(Entry declared, UserEntry user, CatalogState state, Draft draft) {
        String name = declared.name();
        Resource resource = draft.declare(Resource.user(user.username()).key(name));
        AccessKeyEntry old = Exporter.keys(state, user)
                .filter(key -> key.name().equals(name))
                .findAny()
                .orElse(null);
        Map<String, String> present = old == null ? Map.of() : written(old, state);
        String id = declared.text(Shape.ID);
        String streamName = declared.text(Shape.STREAM);
        if (id == null || streamName == null) {
            throw declared.invalid("An access key needs a 'stream', an 'id' and a 'secret'.");
        }
        List<String> differences = Draft.differences(present, Map.of(Shape.STREAM, streamName, Shape.ID, id));
        String secret = ChosenSecrets.ofKey(declared, draft.leniency);
        if (secret == null) {
            if (!differences.isEmpty()) {
                throw ChosenSecrets.missing(declared, resource);
            }
            return user;
        }
        if (id.equals(secret)) {
            draft.leniency.tolerate(
                    declared.invalid("The id of an access key is public, so it must not be the same as the secret."));
        }
        StreamEntry found = state.findStream(new Identifier.Name(streamName));
        declared.requirePermission(
                draft.held.anyOn(found == null ? CatalogService.ABSENT : found.id()),
                "send_messages, or another one, on the key's stream");
        int streamId = Draft.requireStream(state, declared.get(Shape.STREAM), streamName)
                .id();
        boolean sameId = id.equals(present.get(Shape.ID));
        draft.secrets.requireUnique(
                declared.get(Shape.ID),
                id,
                !sameId && draft.before.credentials().userOfKey(id) != null);
        String oldSecret = old == null ? null : keys.secret(old);
        Secret wanted = Secret.ofKey(user, name, streamId, id, secret);
        boolean isPresent = secret.equals(oldSecret);
        // Without the former master secret, nobody can tell whether this is the present secret.
        boolean unreadable = old != null && oldSecret == null && differences.isEmpty();
        if (unreadable
                ? draft.secrets.isRevokedWithAnyId(wanted)
                : !(isPresent && sameId) && isRevoked(wanted, secret, draft)) {
            draft.secrets.refuse(wanted, resource, old != null);
            return user;
        }
        if (old != null && differences.isEmpty() && (isPresent || unreadable)) {
            draft.secrets.confirm(wanted);
            if (isPresent && !keys.lacksMasterSecret(old)) {
                AccessKeyEntry renewed = AccessKeyService.renewed(draft.before, old, draft.applicant.actor());
                return reportRenewal(resource, old.expiryAtMicros(), renewed.expiryAtMicros(), draft)
                        ? user.with(renewed, state.streams().keySet())
                        : user;
            }
            differences.add("encrypted again");
        } else {
            if (!isPresent) {
                differences.add("new secret");
            }
            draft.secrets.replace(
                    old == null || oldSecret == null
                            ? null
                            : Secret.ofKey(user, name, old.streamId(), old.id(), oldSecret),
                    wanted);
        }
        UserEntry without = old == null ? user : user.withoutAccessKey(name);
        AccessKeyEntry key = declared.located(
                () -> keys.chosen(state, without, streamId, name, id, secret, draft.applicant.actor()));
        draft.report(resource, old == null, withExpiry(differences, key.expiryAtMicros()));
        return without.with(key, state.streams().keySet());
    }

    private static boolean reportRenewal(Resource resource, long oldExpiry, long newExpiry, Draft draft) {
        return oldExpiry != newExpiry
                && draft.report(
                        resource,
                        false,
                        newExpiry < 0 ? List.of("no longer expires") : withExpiry(List.of(), newExpiry));
    }

    /** Warns if the key does not work, or will stop working. */
    private void checkKey(String name, UserEntry user, CatalogState state, Draft draft) {
        AccessKeyEntry key = user.accessKeys().get(name);
        if (key == null || !state.streams().containsKey(key.streamId())) {
            return;
        }
        Resource resource = Resource.user(user.username()).key(name);
        if (!user.effectivePermissions().anyOn(key.streamId())) {
            draft.warn("The " + resource + " can do nothing, because its user has no permission on the stream.");
        }
        if (keys.secret(key) == null) {
            draft.warn("The " + resource
                    + " does not work, because it was made with another master secret. Declare its secret.");
        }
        warnOfInheritedExpiry(resource, key.expiryAtMicros(), draft);
    }

    private void checkToken(Entry declared, UserEntry user, Draft draft) {
        TokenEntry token = user.tokens().get(declared.name());
        if (token == null || token.expiryAtMicros() < 0) {
            return;
        }
        Resource resource = Resource.user(user.username()).token(token.name());
        draft.warn(resource, ChangeWarnings.ofExpiry(Shape.EXPIRY, lifetimeMicros(declared.get(Shape.EXPIRY)), true));
        if (!declared.has(Shape.EXPIRY) && draft.secrets.hasInheritedExpiry(token)) {
            warnOfInheritedExpiry(resource, token.expiryAtMicros(), draft);
        } else if (token.isExpired(Micros.now(clock))) {
            draft.warn("The " + resource + " expired at " + time(token.expiryAtMicros()) + ". Give it a new secret.");
        } else if (!declared.has(Shape.EXPIRY)) {
            draft.leaves(resource, Set.of(Shape.EXPIRY), Set.of());
        }
    }

    private void warnOfInheritedExpiry(Resource resource, long atMicros, Draft draft) {
        if (atMicros >= 0) {
            draft.warn("The " + resource + (atMicros > Micros.now(clock) ? " expires at " : " expired at ")
                    + time(atMicros) + ", with the token that was used to create it. To renew it, apply the file with"
                    + " its secret, and use a password or a token that lasts longer.");
        }
    }

    /** Keys may share a secret. While one of them has it, only the ids of the deleted ones are barred. */
    private boolean isRevoked(Secret wanted, String secret, Draft draft) {
        return draft.secrets.isRevoked(wanted)
                || (draft.secrets.isRevokedWithAnyId(wanted)
                        && draft.before.users().values().stream()
                                .flatMap(user -> Exporter.keys(draft.before, user))
                                .noneMatch(key -> secret.equals(keys.secret(key))));
    }

    static Map<String, String> written(AccessKeyEntry key, CatalogState state) {
        return new TreeMap<>(Map.of(
                Shape.STREAM,
                Objects.requireNonNull(state.streams().get(key.streamId())).name(),
                Shape.ID,
                key.id()));
    }

    private UserEntry withToken(Entry declared, UserEntry user, Draft draft) {
        String name = declared.name();
        Resource resource = draft.declare(Resource.user(user.username()).token(name));
        TokenEntry old = user.tokens().get(name);
        long lifetime = lifetimeMicros(declared.get(Shape.EXPIRY));
        String digest = ChosenSecrets.digest(declared, TokenService.PREFIX, draft.leniency);
        if (old != null && (digest == null || digest.equals(old.sha256Hex()))) {
            if (lifetime != 0 && old.expiryAtMicros() != old.createdAtMicros() + lifetime) {
                throw declared.get(Shape.EXPIRY)
                        .invalid("The token has another expiry, which can change only together with its secret.");
            }
            if (digest == null) {
                return user;
            }
            draft.secrets.confirm(Secret.ofToken(user, name, digest));
            TokenEntry renewed = lifetime == 0 && draft.secrets.hasInheritedExpiry(old)
                    ? TokenService.renewed(draft.before, old, draft.applicant.actor())
                    : old;
            return reportRenewal(resource, old.expiryAtMicros(), renewed.expiryAtMicros(), draft)
                    ? user.with(renewed)
                    : user;
        }
        if (digest == null) {
            throw ChosenSecrets.missing(declared, resource);
        }
        draft.secrets.requireUnique(
                declared.get(Shape.SECRET), digest, draft.before.credentials().userOfToken(digest) != null);
        Secret wanted = Secret.ofToken(user, name, digest);
        if (draft.secrets.isRevoked(wanted)) {
            draft.secrets.refuse(wanted, resource, old != null);
            return user;
        }
        draft.secrets.replace(old == null ? null : Secret.ofToken(user, name, old.sha256Hex()), wanted);
        UserEntry without = old == null ? user : user.withoutToken(name);
        TokenEntry token = declared.located(
                () -> tokens.chosen(draft.before, without, name, digest, lifetime, draft.applicant.actor()));
        draft.report(resource, old == null, withExpiry(List.of("new secret"), token.expiryAtMicros()));
        if (lifetime == 0 && token.expiryAtMicros() >= 0) {
            draft.secrets.inheritsExpiry(user, token);
        }
        return without.with(token);
    }

    /** 0 means as long as allowed. */
    private static long lifetimeMicros(Entry expiry) {
        String text = expiry.text();
        return text == null
                ? 0
                : Quantities.duration(text)
                        .filter(Duration::isPositive)
                        .map(TimeUnit.MICROSECONDS::convert)
                        .orElseThrow(() -> expiry.invalid(
                                "The expiry must be a duration with its unit, such as 90d. Leave it out for a token that never expires."
                                        + Quantities.durationHint(text)));
    }

    /** The expiry may come from the token that the file is applied with, which is easy to overlook. */
    private static List<String> withExpiry(List<String> details, long atMicros) {
        return atMicros < 0
                ? details
                : Stream.concat(details.stream(), Stream.of("expires " + time(atMicros)))
                        .toList();
    }

    private static Instant time(long micros) {
        return Instant.ofEpochSecond(TimeUnit.MICROSECONDS.toSeconds(micros));
    }
}

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.identity;

import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.Finding;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.catalog.Identity;
import io.keptlog.domain.catalog.IdentityIndex;
import io.keptlog.domain.catalog.IdentityIndex.Match;
import io.keptlog.domain.catalog.UserEntry;
import io.keptlog.storage.Catalog;
import java.time.InstantSource;
import java.util.Collection;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** Decides which users the token of an outside issuer may act as. Each call reads the current catalog. Thread-safe. */
public final class IdentityService implements AutoCloseable {
    private static final int IDENTITIES_PER_USER_MAX = 100;
    private static final int CLAIMS_MAX = 10;
    private static final int TEXT_MAX_CHARS = 500;

    /** At an issuer that many customers share, anybody can get a token with any usual value of these claims. */
    private static final Set<String> COMMON_CLAIMS = Set.of(
            "aud",
            "iss",
            "typ",
            "ver",
            "token_use",
            "acr",
            "amr",
            "email_verified",
            // GitHub and GitLab take these from the caller's own repository.
            "ref",
            "ref_type",
            "ref_protected",
            "ref_path",
            "base_ref",
            "head_ref",
            "environment",
            "environment_protected",
            "environment_action",
            "deployment_tier",
            "pipeline_source",
            "runner_environment",
            "workflow",
            "event_name",
            "repository_visibility");

    private final Catalog catalog;
    private final List<Issuer> issuers;
    private final List<String> names;
    private final List<KeyCache> keys;
    private final TokenVerifier verifier;

    public IdentityService(List<Issuer> issuers, Catalog catalog, InstantSource clock) {
        this.catalog = catalog;
        this.issuers = List.copyOf(issuers);
        this.names = issuers.stream().map(Issuer::name).toList();
        this.keys =
                issuers.stream().map(one -> new KeyCache(one, catalog, clock)).toList();
        this.verifier = new TokenVerifier(keys, clock);
    }

    /** Begins to fetch keys, and does not wait for them. */
    public void start() {
        keys.forEach(KeyCache::start);
    }

    public List<Issuer> issuers() {
        return issuers;
    }

    /** Waits for a few seconds if the token has a key that is not known yet. */
    public VerifiedToken verify(String token) throws TokenRefused {
        return verifier.verify(token);
    }

    /** The active users whom the token may act as. */
    public List<Match> usersOf(VerifiedToken token) {
        IdentityIndex index = catalog.state().credentials().identities();
        return token.users()
                .get(
                        index,
                        () -> matching(index, token).stream()
                                .filter(match -> match.user().active())
                                .toList());
    }

    /** The lenient rules count only if the exact rule finds nobody, because a token that matches a second user is refused. */
    private static Collection<Match> matching(IdentityIndex index, VerifiedToken token) {
        Collection<Match> exact = index.matching(List.of(token.issuer()), token.claims());
        return exact.isEmpty() ? index.matching(token.issuers(), token.lenientClaims()) : exact;
    }

    /** Returns the issuer of a match that this service has returned. */
    public Issuer issuerOf(Match match) {
        return issuers.get(names.indexOf(match.identity().issuer()));
    }

    /** Null if the user is gone or inactive, has lost this identity, or if its issuer is no longer trusted. */
    public @Nullable Match find(int userId, long fingerprint) {
        Match match = catalog.state().credentials().identities().find(userId, fingerprint);
        return match != null
                        && match.user().active()
                        && names.contains(match.identity().issuer())
                ? match
                : null;
    }

    /** @param token null if it is not valid */
    public record Explanation(String reason, @Nullable VerifiedToken token, List<String> users) {}

    public Explanation explain(String text) {
        VerifiedToken token;
        try {
            token = verify(text);
        } catch (TokenRefused e) {
            return new Explanation(e.reason(), null, List.of());
        }
        List<String> users = usernames(usersOf(token));
        if (!users.isEmpty()) {
            return new Explanation("The token can act as " + String.join(" or ", users) + ".", token, users);
        }
        List<String> inactive = usernames(matching(catalog.state().credentials().identities(), token));
        return new Explanation(
                inactive.isEmpty()
                        ? "The token is valid, but no user has an identity of the issuer "
                                + String.join(" or ", token.issuers()) + " whose claims all match."
                        : "The token is valid, but it matches only inactive users: " + String.join(", ", inactive)
                                + ".",
                token,
                users);
    }

    public static List<String> usernames(Collection<Match> matches) {
        return matches.stream().map(match -> match.user().username()).toList();
    }

    /** @param allowAnybody whether the identity may be {@link #isBroad broad}. It is not stored */
    public record Wanted(Identity identity, boolean allowAnybody) {}

    /** Whether anybody with an account at a shared issuer can get a token that matches the identity. */
    public static boolean isBroad(Identity identity) {
        return COMMON_CLAIMS.containsAll(identity.claims().keySet().stream()
                .map(IdentityService::withoutPointer)
                .toList());
    }

    private static String withoutPointer(String claim) {
        return claim.startsWith("/") ? claim.substring(1) : claim;
    }

    /**
     * Returns the identities as they are stored. Those that the user has already are not checked again, so they may
     * name an issuer that is gone.
     *
     * @param user null for a new one
     * @throws KeptlogException BAD_REQUEST
     */
    public List<Identity> checked(@Nullable UserEntry user, List<Wanted> wanted) {
        if (user != null && user.isRoot() && !wanted.isEmpty()) {
            throw invalid("Root cannot have identities. Create another user with the permissions that you need.");
        }
        if (wanted.size() > IDENTITIES_PER_USER_MAX) {
            throw invalid(
                    "A user can have at most " + IDENTITIES_PER_USER_MAX + " identities. Use the claim of a group.");
        }
        wanted.stream()
                .filter(one -> user == null || !user.identities().contains(one.identity))
                .forEach(this::requireValid);
        return wanted.stream().map(Wanted::identity).distinct().toList();
    }

    private void requireValid(Wanted wanted) {
        Identity identity = wanted.identity;
        if (!names.contains(identity.issuer())) {
            throw invalid("An identity's 'issuer' must be a name from the setting keptlog.issuers, which has "
                    + (names.isEmpty() ? "none" : String.join(", ", names)) + ".");
        }
        if (identity.claims().isEmpty() || identity.claims().size() > CLAIMS_MAX) {
            throw invalid("An identity needs 1 to " + CLAIMS_MAX + " 'claims', such as sub.");
        }
        identity.claims().forEach((name, value) -> {
            if (!isPlain(name) || !isPlain(value)) {
                throw invalid("The name and the value of a claim must have 1 to " + TEXT_MAX_CHARS
                        + " characters, and no control characters.");
            }
        });
        requireNarrow(wanted);
    }

    /** @throws KeptlogException BAD_REQUEST: the identity is {@link #isBroad broad} without saying so */
    private static void requireNarrow(Wanted wanted) {
        if (isBroad(wanted.identity) && !wanted.allowAnybody) {
            throw invalid("Anybody with an account at the issuer may be able to match the identity " + wanted.identity
                    + ". Add a claim that names who is meant, such as 'sub' or 'groups'. If everybody there is meant,"
                    + " set the identity's 'allow_anybody' to true.");
        }
    }

    private static boolean isPlain(String text) {
        return !text.isEmpty()
                && text.length() <= TEXT_MAX_CHARS
                && text.codePoints()
                        .noneMatch(c -> Character.isISOControl(c) || Character.getType(c) == Character.SURROGATE);
    }

    private static KeptlogException invalid(String reason) {
        return new KeptlogException(ErrorCode.BAD_REQUEST, reason, "identities");
    }

    public List<Finding> findings() {
        return keys.stream().flatMap(one -> one.finding().stream()).toList();
    }

    @Override
    public void close() {
        keys.forEach(KeyCache::close);
    }
}

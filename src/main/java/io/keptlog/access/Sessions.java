// SPDX-License-Identifier: Apache-2.0
package io.keptlog.access;

import com.github.benmanes.caffeine.cache.Cache;
import com.github.benmanes.caffeine.cache.Caffeine;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.catalog.UserEntry;
import io.keptlog.domain.catalog.UserEntry.TokenEntry;
import io.keptlog.service.Micros;
import io.keptlog.service.users.TokenService;
import io.keptlog.service.users.UserService;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.Objects;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import org.springframework.security.oauth2.core.OAuth2TokenValidatorResult;
import org.springframework.security.oauth2.jose.jws.MacAlgorithm;
import org.springframework.security.oauth2.jwt.JwsHeader;
import org.springframework.security.oauth2.jwt.Jwt;
import org.springframework.security.oauth2.jwt.JwtClaimsSet;
import org.springframework.security.oauth2.jwt.JwtDecoder;
import org.springframework.security.oauth2.jwt.JwtEncoder;
import org.springframework.security.oauth2.jwt.JwtEncoderParameters;
import org.springframework.security.oauth2.jwt.JwtException;
import org.springframework.security.oauth2.jwt.NimbusJwtDecoder;
import org.springframework.security.oauth2.jwt.NimbusJwtEncoder;

/**
 * Issues, verifies, refreshes and revokes access tokens (JWTs). Thread-safe.
 *
 * <p>A verified signature is cached. Everything that can change (expiry, revocation, the user's state) is checked for
 * each request, so a revoked token is refused at once. A revocation is on stable storage before the logout is answered.
 *
 * <p>A token contains its user's generation number. Changing the user's password or status starts a new generation,
 * which ends all of the user's sessions except the one that changed the password. An access token that was created from
 * a personal access token contains that token's digest, and ends when the personal access token is deleted.
 */
public final class Sessions {
    /** The lifetime of an access token. */
    static final int SESSION_SECONDS = 3_600;
    /**
     * Longer tokens are refused without being decoded. The tokens that this server issues have about 350 characters.
     */
    private static final int SESSION_TOKEN_MAX_CHARS = 1_000;
    /** How many verified JWTs are cached, so that their next requests need no signature check. */
    private static final int SESSIONS_CACHED_MAX = 10_000;
    /**
     * How often one user may refresh access tokens in a minute. Each refresh changes the catalog, and a client needs
     * only one an hour.
     */
    public static final int REFRESHES_PER_MINUTE_MAX = 60;
    /** The most users whose refreshes are counted at the same time. */
    private static final int REFRESHING_USERS_MAX = 10_000;

    private static final String GENERATION = "gen";
    private static final String MADE_FROM = "pat";
    /**
     * The characters and the length that a JWT may have. Base64 decoders ignore other characters, so without this check
     * a token with arbitrary text after its valid signature would be accepted.
     */
    private static final Pattern JWT = Pattern.compile("[A-Za-z0-9_.-]{1," + SESSION_TOKEN_MAX_CHARS + "}");

    private final UserService users;
    private final InstantSource clock;
    private final SigningKeys keys;
    private volatile Signer signer;
    /** How often each user has refreshed an access token in the present minute, keyed by the user's id. */
    private final Cache<Integer, Refreshes> refreshes =
            Caffeine.newBuilder().maximumSize(REFRESHING_USERS_MAX).build();

    public Sessions(SigningKeys keys, UserService users, InstantSource clock) {
        this.users = users;
        this.clock = clock;
        this.keys = keys;
        this.signer = Signer.of(keys.current());
    }

    /**
     * A signing key with its encoder, its decoder and its cache of verified tokens. The cache is replaced together with
     * the key, so that no token stays verified after a rotation.
     */
    private record Signer(SigningKey key, JwtEncoder encoder, JwtDecoder decoder, Cache<String, Verified> verified) {
        static Signer of(SigningKey key) {
            NimbusJwtDecoder decoder = NimbusJwtDecoder.withSecretKey(key.key())
                    .macAlgorithm(MacAlgorithm.HS256)
                    .build();
            // Switch off the decoder's own validation, because this class checks the expiry for each request, without
            // tolerance.
            decoder.setJwtValidator(jwt -> OAuth2TokenValidatorResult.success());
            return new Signer(
                    key,
                    NimbusJwtEncoder.withSecretKey(key.key())
                            .algorithm(MacAlgorithm.HS256)
                            .build(),
                    decoder,
                    Caffeine.newBuilder()
                            .maximumSize(SESSIONS_CACHED_MAX)
                            .expireAfterWrite(Duration.ofSeconds(SESSION_SECONDS))
                            // Maintain the cache on the calling thread. The work is short, and handing it to another
                            // thread would cost more.
                            .executor(Runnable::run)
                            .build());
        }
    }

    private Signer signer() {
        SigningKey key = keys.current();
        Signer known = signer;
        if (!known.key().equals(key)) {
            known = Signer.of(key);
            signer = known;
        }
        return known;
    }

    private record Verified(int userId, Caller.Session session) {}

    private record Refreshes(int count, long firstAtSeconds) {
        Refreshes withoutOne() {
            return new Refreshes(Math.max(0, count - 1), firstAtSeconds);
        }
    }

    /**
     * A new access token.
     *
     * @param expirySeconds when the token expires, in Unix time
     */
    public record Issued(int userId, String token, long expirySeconds) {
        @Override
        public String toString() {
            return "Issued[" + userId + "]";
        }
    }

    public Issued issue(UserEntry user) {
        return issue(signer(), user.id(), user.generation(), null);
    }

    /**
     * Issues an access token for a login with a personal access token. It ends when the personal access token is
     * deleted.
     */
    public Issued issue(TokenService.Owner owner) {
        return issue(
                signer(),
                owner.user().id(),
                owner.user().generation(),
                owner.token().sha256Hex());
    }

    private Issued issue(Signer with, int userId, int generation, @Nullable String madeFrom) {
        Instant now = clock.instant();
        long expirySeconds = now.getEpochSecond() + SESSION_SECONDS;
        var claims = JwtClaimsSet.builder()
                .id(UserEntry.newSession(userId))
                .subject(Integer.toString(userId))
                .issuedAt(now)
                .expiresAt(Instant.ofEpochSecond(expirySeconds))
                .claim(GENERATION, generation);
        if (madeFrom != null) {
            claims.claim(MADE_FROM, madeFrom);
        }
        JwsHeader header = JwsHeader.with(MacAlgorithm.HS256).type("JWT").build();
        String token = with.encoder()
                .encode(JwtEncoderParameters.from(header, claims.build()))
                .getTokenValue();
        return new Issued(userId, token, expirySeconds);
    }

    /** @throws KeptlogException UNAUTHENTICATED if the token is invalid, expired or revoked */
    public Caller verify(String token) {
        Signer current = signer();
        Verified remembered = current.verified().getIfPresent(token);
        if (remembered == null && !JWT.matcher(token).matches()) {
            throw refused("The access token is not valid. Log in to get a new one.");
        }
        Verified known = remembered == null ? decode(current, token) : remembered;
        Caller.Session session = known.session();
        if (users.isRevoked(session.jwtId())) {
            throw refused("This access token has been revoked by a logout.");
        }
        Caller caller = Caller.of(requireCurrent(session, users.find(known.userId())), session);
        if (remembered == null) {
            // Cache the token only after all checks have passed, so that invalid tokens take no memory.
            current.verified().put(token, known);
        }
        return caller;
    }

    /**
     * Returns whether the token is in the cache of verified tokens. It may have expired or been revoked since it was
     * cached.
     */
    boolean remembers(String token) {
        return signer().verified().getIfPresent(token) != null;
    }

    long remembered() {
        Cache<String, Verified> verified = signer().verified();
        verified.cleanUp();
        return verified.estimatedSize();
    }

    /**
     * Exchanges a valid token for a new one and revokes the old one. If several calls send the same token, only one
     * gets a new one.
     *
     * @throws KeptlogException UNAUTHENTICATED; TOO_MANY_LOGIN_ATTEMPTS with the time to wait
     */
    public Issued refresh(String token) {
        // Take the signing key before verifying. If the key is rotated meanwhile, the new token must be invalid too.
        Signer before = signer();
        Caller caller = verify(token);
        Caller.Session session = Objects.requireNonNull(caller.session(), "verified");
        countRefresh(caller.userId());
        int generation;
        try {
            generation = users.endSession(
                    caller.userId(),
                    session.jwtId(),
                    session.expirySeconds(),
                    user -> requireRefreshable(session, requireCurrent(session, user)));
        } catch (KeptlogException e) {
            // Take the count back, because only successful refreshes count against the limit. Of several simultaneous
            // refreshes with the same token, only one succeeds.
            refreshes.asMap().computeIfPresent(caller.userId(), (id, counted) -> counted.withoutOne());
            throw e;
        }
        return issue(before, caller.userId(), generation, session.madeFrom());
    }

    private void countRefresh(int userId) {
        long now = clock.instant().getEpochSecond();
        Refreshes counted = refreshes
                .asMap()
                .compute(
                        userId,
                        (id, old) -> old == null || Math.abs(now - old.firstAtSeconds()) >= 60
                                ? new Refreshes(1, now)
                                : new Refreshes(old.count() + 1, old.firstAtSeconds()));
        if (counted.count() > REFRESHES_PER_MINUTE_MAX) {
            throw KeptlogException.retryable(
                    ErrorCode.TOO_MANY_LOGIN_ATTEMPTS,
                    "A user can refresh access tokens at most " + REFRESHES_PER_MINUTE_MAX + " times a minute.",
                    (int) (counted.firstAtSeconds() + 60 - now));
        }
    }

    /** Revokes the caller's access token, if there is one. */
    public void revoke(Caller caller) {
        Caller.Session session = caller.session();
        if (session != null) {
            users.endSession(
                    caller.userId(), session.jwtId(), session.expirySeconds(), user -> requireCurrent(session, user));
        }
    }

    /**
     * The session's user, if the session is still valid.
     *
     * @throws KeptlogException UNAUTHENTICATED
     */
    private UserEntry requireCurrent(Caller.Session session, @Nullable UserEntry user) {
        if (session.expirySeconds() <= clock.instant().getEpochSecond()) {
            throw refused("This access token has expired.");
        }
        if (user == null || !user.active() || !isOf(session, user)) {
            throw refused("This access token is no longer valid: the user or the password has changed.");
        }
        if (session.madeFrom() != null && user.token(session.madeFrom()) == null) {
            throw refused(
                    "This access token is no longer valid: the personal access token that it was created from has been deleted.");
        }
        return user;
    }

    /**
     * Throws if the session was created from a personal access token that has expired. The access token itself stays
     * valid until its own expiry, but cannot be refreshed.
     */
    private void requireRefreshable(Caller.Session session, UserEntry user) {
        TokenEntry token = session.madeFrom() == null ? null : user.token(session.madeFrom());
        if (token != null && token.isExpired(Micros.now(clock))) {
            throw refused("The personal access token that this access token was created from has expired.");
        }
    }

    /**
     * Returns whether the session belongs to the user's present generation. The one session that changed the user's
     * password counts too, even after a restart.
     */
    private static boolean isOf(Caller.Session session, UserEntry user) {
        return session.generation() == user.generation() || session.jwtId().equals(user.keptSession());
    }

    private static Verified decode(Signer signer, String token) {
        try {
            Jwt jwt = signer.decoder().decode(token);
            Instant expiry = jwt.getExpiresAt();
            if (jwt.getId() == null
                    || jwt.getSubject() == null
                    || !UserEntry.isSessionOf(Integer.parseInt(jwt.getSubject()), jwt.getId())
                    || expiry == null
                    || !(jwt.getClaims().get(GENERATION) instanceof Number generation)) {
                throw refused("This access token was not issued by this server.");
            }
            return new Verified(
                    Integer.parseInt(jwt.getSubject()),
                    new Caller.Session(
                            jwt.getId(),
                            expiry.getEpochSecond(),
                            generation.intValue(),
                            jwt.getClaimAsString(MADE_FROM),
                            signer.key()));
        } catch (JwtException | NumberFormatException e) {
            throw refused("The access token is not valid. Log in to get a new one.");
        }
    }

    private static KeptlogException refused(String reason) {
        return new KeptlogException(ErrorCode.UNAUTHENTICATED, reason);
    }
}

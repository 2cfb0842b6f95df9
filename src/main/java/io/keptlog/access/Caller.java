// SPDX-License-Identifier: Apache-2.0
package io.keptlog.access;

import io.keptlog.domain.catalog.Identity;
import io.keptlog.domain.catalog.IdentityIndex.Match;
import io.keptlog.domain.catalog.UserEntry;
import io.keptlog.service.users.TokenService;
import java.security.Principal;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;
import org.springframework.security.authentication.UsernamePasswordAuthenticationToken;
import org.springframework.security.core.context.SecurityContext;
import org.springframework.security.core.context.SecurityContextHolder;
import org.springframework.security.core.context.SecurityContextImpl;

/**
 * The user who sent the current request.
 *
 * @param username the user's name at the time of the authentication
 * @param session the access token (JWT) of the request, or null if the request was authenticated in another way
 * @param personalToken the digest of the personal access token that was sent or that the session was created from, or
 *     null if there is none
 * @param url the secret URL by which somebody acts for this user, or null if none was used
 * @param outside the identity from an outside issuer by which somebody acts as this user, or null if none was used
 */
public record Caller(
        int userId,
        String username,
        @Nullable Session session,
        @Nullable String personalToken,
        @Nullable Url url,
        @Nullable Outside outside)
        implements Principal {
    public static final int NO_INBOX = 0;

    public Caller(int userId, String username, @Nullable Session session, @Nullable String personalToken) {
        this(userId, username, session, personalToken, null, null);
    }

    /**
     * A caller who was authenticated by an outside issuer.
     *
     * @param expiry when the issuer's token, or the temporary key that was obtained with it, expires
     */
    public record Outside(Identity identity, String subject, Instant expiry) {}

    /**
     * The secret URL that authenticated a request, which is an inbox or a read link.
     *
     * @param share identifies the share of the server's request limits that the URL's requests count against
     * @param inbox distinguishes the inboxes that use the same share; {@link #NO_INBOX} for a read link
     * @param nanosLeft returns the time until the URL expires
     * @param recheck throws if the URL is no longer valid
     */
    public record Url(int streamId, int topicId, int share, int inbox, LongSupplier nanosLeft, Runnable recheck) {}

    /**
     * A verified access token.
     *
     * @param expirySeconds when the token expires, in Unix time
     * @param generation the user's generation when the token was issued. A change of password or status starts a new
     *     one
     * @param madeFrom the digest of the personal access token that was used to log in, or null if none was used
     * @param key the key that signed the token
     */
    public record Session(
            String jwtId,
            long expirySeconds,
            int generation,
            @Nullable String madeFrom,
            SigningKey key) {}

    static Caller of(UserEntry user, @Nullable Session session) {
        return new Caller(user.id(), user.username(), session, session == null ? null : session.madeFrom());
    }

    static Caller of(Match match, String subject, Instant expiry) {
        return new Caller(
                match.user().id(),
                match.user().username(),
                null,
                null,
                null,
                new Outside(match.identity(), subject, expiry));
    }

    static Caller of(TokenService.Owner owner) {
        return new Caller(
                owner.user().id(), owner.user().username(), null, owner.token().sha256Hex());
    }

    /** The caller of this thread; empty on a public path without valid credentials. */
    public static Optional<Caller> current() {
        var authentication = SecurityContextHolder.getContext().getAuthentication();
        return authentication != null && authentication.getPrincipal() instanceof Caller caller
                ? Optional.of(caller)
                : Optional.empty();
    }

    /**
     * Returns the id of the share of the server's request limits that this request counts against. It is the user's id,
     * except for a request to an inbox.
     */
    public int share() {
        return url == null ? userId : url.share();
    }

    /**
     * Returns a number that identifies this request's inbox within its {@link #share}, or {@link #NO_INBOX} if the
     * request is not to an inbox.
     */
    public int inbox() {
        return url == null ? NO_INBOX : url.inbox();
    }

    @Override
    public String getName() {
        return username;
    }

    /**
     * Makes this the caller of the current thread, so that {@link AccessControl} finds it. No permissions are captured
     * here, because each check looks them up.
     */
    public void enter() {
        SecurityContextHolder.setContext(
                new SecurityContextImpl(UsernamePasswordAuthenticationToken.authenticated(this, "", List.of())));
    }

    /** Runs a check with this caller as the current thread's caller, and then restores the previous one. */
    public void run(Runnable check) {
        SecurityContext before = SecurityContextHolder.getContext();
        try {
            enter();
            check.run();
        } finally {
            SecurityContextHolder.setContext(before);
        }
    }
}

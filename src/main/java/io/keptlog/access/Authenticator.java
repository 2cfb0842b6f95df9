// SPDX-License-Identifier: Apache-2.0
package io.keptlog.access;

import io.keptlog.domain.DevelopmentMode;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.catalog.Permissions;
import io.keptlog.domain.catalog.UserEntry;
import io.keptlog.service.users.TokenService;
import io.keptlog.service.users.UserService;
import java.nio.charset.StandardCharsets;
import java.time.InstantSource;
import java.util.Base64;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Authenticates a request by its Authorization header. {@code Bearer} takes an access token (JWT), a personal access
 * token or the token of an outside issuer. {@code Basic} takes a username and its password, or any name and a personal
 * access token. Thread-safe.
 *
 * <p>A damaged catalog may have forgotten that a user, a permission or a token was deleted. In that case only root is
 * let in, with its password or with a session that began after this server started.
 */
public final class Authenticator {
    private final Sessions sessions;
    private final TokenService tokens;
    private final PasswordCheck passwords;
    private final OutsideLogins outside;
    private final UserService users;
    private final boolean needsNoLogin;
    private final long startSeconds;

    public Authenticator(
            Sessions sessions,
            TokenService tokens,
            PasswordCheck passwords,
            OutsideLogins outside,
            UserService users,
            Optional<DevelopmentMode> development,
            InstantSource clock) {
        this.needsNoLogin = development.isPresent();
        this.sessions = sessions;
        this.tokens = tokens;
        this.passwords = passwords;
        this.outside = outside;
        this.users = users;
        this.startSeconds = clock.instant().getEpochSecond();
    }

    /**
     * @param chosenUser the value of {@link OutsideLogins#USER_HEADER}
     * @throws KeptlogException ACCESS_TOKEN_MISSING (no header, another scheme, or no credentials), UNAUTHENTICATED,
     *     INVALID_PERSONAL_ACCESS_TOKEN, TOO_MANY_LOGIN_ATTEMPTS, CATALOG_FENCED
     */
    public Caller authenticate(@Nullable String header, @Nullable String chosenUser, String address) {
        Caller caller = identify(header, chosenUser, address);
        if (caller.userId() != UserEntry.ROOT_ID || caller.personalToken() != null) {
            requireCompleteCatalog();
        }
        Caller.Session session = caller.session();
        if (session != null
                && users.mayBeOutdated()
                && session.expirySeconds() - Sessions.SESSION_SECONDS < startSeconds) {
            throw new KeptlogException(
                    ErrorCode.UNAUTHENTICATED,
                    "The server cannot tell whether this access token was revoked. Log in again.");
        }
        return caller;
    }

    /**
     * Checks the password of a login.
     *
     * @throws KeptlogException INVALID_CREDENTIALS, TOO_MANY_LOGIN_ATTEMPTS, CATALOG_FENCED
     */
    public UserEntry logIn(String username, String password, String address) {
        UserEntry user = userWithPassword(username, password, address);
        if (!user.isRoot()) {
            requireCompleteCatalog();
        }
        return user;
    }

    /** {@code keptlog dev} prints a password for root, which must work even if a definitions file has given root another. */
    private UserEntry userWithPassword(String username, String password, String address) {
        UserEntry root = rootWithoutLogin();
        return root != null && root.username().equals(username) && password.equals(DevelopmentMode.ROOT)
                ? root
                : passwords.check(username, password, address);
    }

    /** Returns the user of the requests without credentials, who exists only in {@link DevelopmentMode}. */
    @Nullable
    UserEntry rootWithoutLogin() {
        return needsNoLogin ? users.find(UserEntry.ROOT_ID) : null;
    }

    boolean hasIdentity(int userId, long fingerprint) {
        return outside.hasIdentity(userId, fingerprint);
    }

    void requireCompleteCatalog() {
        if (users.mayBeOutdated()) {
            throw new KeptlogException(
                    ErrorCode.CATALOG_FENCED,
                    "The server's list of users and tokens is damaged. Until it is restored, only root can log in, with its password.");
        }
    }

    private Caller identify(@Nullable String header, @Nullable String chosenUser, String address) {
        String bearer = credentials(header, "Bearer");
        if (bearer != null) {
            boolean mayBeOutside =
                    outside.hasIssuers() && !bearer.startsWith(TokenService.PREFIX) && !sessions.remembers(bearer);
            Caller caller = mayBeOutside ? outside.authenticate(bearer, chosenUser, address) : null;
            return caller == null ? bearer(bearer) : caller;
        }
        String basic = credentials(header, "Basic");
        if (basic != null) {
            return basic(basic, address);
        }
        UserEntry root = rootWithoutLogin();
        if (root != null) {
            return Caller.of(root, null);
        }
        throw new KeptlogException(
                ErrorCode.ACCESS_TOKEN_MISSING,
                "This request needs credentials: 'Authorization: Bearer' with an access token, or HTTP Basic with"
                        + " username and password.");
    }

    /** Returns the caller's present permissions, or null if its user has been deleted. */
    public @Nullable Permissions permissionsOf(Caller caller) {
        UserEntry user = users.find(caller.userId());
        return user == null ? null : user.effectivePermissions();
    }

    /**
     * Looks up a personal access token, and returns it with its user. It does not check whether the user is active.
     *
     * @throws KeptlogException INVALID_PERSONAL_ACCESS_TOKEN, CATALOG_FENCED
     */
    public TokenService.Owner ownerOf(String personalAccessToken) {
        TokenService.Owner owner = tokens.find(personalAccessToken);
        if (owner == null) {
            throw new KeptlogException(
                    ErrorCode.INVALID_PERSONAL_ACCESS_TOKEN,
                    personalAccessToken.startsWith(TokenService.PREFIX)
                            ? "This personal access token does not exist or has expired."
                            : "A personal access token begins with " + TokenService.PREFIX
                                    + ". Create one in the console, with 'keptlog token create', or with POST /personal-access-tokens.");
        }
        requireCompleteCatalog();
        return owner;
    }

    private Caller bearer(String token) {
        if (!token.startsWith(TokenService.PREFIX)) {
            return sessions.verify(token);
        }
        TokenService.Owner owner = ownerOf(token);
        if (!owner.user().active()) {
            throw new KeptlogException(ErrorCode.UNAUTHENTICATED, "The user that this token belongs to is not active.");
        }
        return Caller.of(owner);
    }

    private Caller basic(String base64, String address) {
        String pair = decode(base64);
        int colon = pair.indexOf(':');
        if (colon < 0) {
            throw new KeptlogException(
                    ErrorCode.UNAUTHENTICATED,
                    "The HTTP Basic credentials are not valid: there is no colon after the username.");
        }
        String password = pair.substring(colon + 1);
        // A real password may look like a token, so a value that is not a known token is still checked as a password.
        boolean likeToken = password.startsWith(TokenService.PREFIX);
        if (likeToken && tokens.find(password) != null) {
            return bearer(password);
        }
        try {
            return Caller.of(userWithPassword(pair.substring(0, colon), password, address), null);
        } catch (KeptlogException e) {
            if (e.code() == ErrorCode.INVALID_CREDENTIALS) {
                throw new KeptlogException(
                        ErrorCode.UNAUTHENTICATED,
                        likeToken ? "This personal access token does not exist or has expired." : e.reason());
            }
            throw e;
        }
    }

    private static String decode(String base64) {
        try {
            return new String(Base64.getDecoder().decode(base64), StandardCharsets.UTF_8);
        } catch (IllegalArgumentException e) {
            throw new KeptlogException(
                    ErrorCode.UNAUTHENTICATED, "The HTTP Basic credentials are not valid: not base64.");
        }
    }

    /**
     * Returns the text that follows the scheme in an Authorization header, or null if the header has another scheme or
     * nothing follows.
     */
    private static @Nullable String credentials(@Nullable String header, String scheme) {
        if (header == null || !header.regionMatches(true, 0, scheme + " ", 0, scheme.length() + 1)) {
            return null;
        }
        String rest = header.substring(scheme.length() + 1).strip();
        return rest.isEmpty() ? null : rest;
    }
}

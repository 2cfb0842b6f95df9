// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.users;

import io.keptlog.access.AccessControl;
import io.keptlog.access.Authenticator;
import io.keptlog.access.Sessions;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.catalog.UserEntry;
import io.keptlog.http.edge.CatalogUse;
import io.keptlog.service.users.TokenService;
import io.swagger.v3.oas.annotations.Operation;
import io.swagger.v3.oas.annotations.media.Schema;
import io.swagger.v3.oas.annotations.security.SecurityRequirements;
import io.swagger.v3.oas.annotations.tags.Tag;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.validation.Valid;
import jakarta.validation.constraints.NotNull;
import org.jspecify.annotations.Nullable;
import org.springframework.http.HttpStatus;
import org.springframework.web.bind.annotation.DeleteMapping;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RequestBody;
import org.springframework.web.bind.annotation.ResponseStatus;
import org.springframework.web.bind.annotation.RestController;

/** Login with a password or a personal access token, refresh of access tokens, and logout. */
@Tag(name = "Login")
@RestController
public class LoginController {
    private final Authenticator authenticator;
    private final Sessions sessions;
    private final AccessControl access;

    LoginController(Authenticator authenticator, Sessions sessions, AccessControl access) {
        this.authenticator = authenticator;
        this.sessions = sessions;
        this.access = access;
    }

    @Operation(
            summary = "Log in with username and password",
            description =
                    "Returns an access token that is valid for one hour. Failed logins are limited per username"
                            + " and address. In the example, replace the username and password with your own. If you did not"
                            + " configure a root user, it is iggy, and its password is in secret/root-password in the data directory.")
    @SecurityRequirements
    @CatalogUse.Declared(CatalogUse.IN_OUTAGE)
    @PostMapping("/users/login")
    IdentityInfo login(@Valid @RequestBody LoginRequest request, HttpServletRequest http) {
        UserEntry user = authenticator.logIn(request.username(), request.password(), http.getRemoteAddr());
        return IdentityInfo.of(sessions.issue(user));
    }

    @Operation(
            summary = "Log out",
            description = "Revokes this request's access token, also across restarts. A personal access token or a"
                    + " password stays valid. After a very large number of logouts within an hour, a logout may also"
                    + " end the user's other sessions.")
    @DeleteMapping("/users/logout")
    @ResponseStatus(HttpStatus.NO_CONTENT)
    void logout() {
        sessions.revoke(access.caller());
    }

    @Operation(
            summary = "Exchange a valid access token for a new one",
            description = "Revokes the old token; when several requests send the same token, only one of them gets a"
                    + " new one. Limited to 60 a minute for each user. Refused once the personal access token that"
                    + " was used to log in has expired. In the example, replace YOUR_TOKEN with access_token.token from the"
                    + " response of a login.")
    @SecurityRequirements
    @PostMapping("/users/refresh-token")
    IdentityInfo refreshToken(@Valid @RequestBody TokenRequest request) {
        return IdentityInfo.of(sessions.refresh(request.token()));
    }

    @Operation(
            summary = "Log in with a personal access token",
            description = "Returns an access token that is valid for one hour, even if the personal access token"
                    + " expires earlier. Deleting the personal access token revokes it. In the example, replace"
                    + " YOUR_TOKEN with the token that POST /personal-access-tokens returned.")
    @SecurityRequirements
    @CatalogUse.Declared(CatalogUse.IN_OUTAGE)
    @PostMapping("/personal-access-tokens/login")
    IdentityInfo loginWithPersonalAccessToken(@Valid @RequestBody TokenRequest request) {
        TokenService.Owner owner = authenticator.ownerOf(request.token());
        if (!owner.user().active()) {
            throw new KeptlogException(ErrorCode.USER_INACTIVE, "The user that this token belongs to is not active.");
        }
        return IdentityInfo.of(sessions.issue(owner));
    }

    public record IdentityInfo(
            @Schema(description = "User id; root is 0.") int userId, AccessToken accessToken) {
        public record AccessToken(
                @Schema(description = "Send it as 'Authorization: Bearer <token>'.")
                String token,

                @Schema(description = "Expiry, in seconds since the epoch.")
                long expiry) {}

        public static IdentityInfo of(Sessions.Issued issued) {
            return new IdentityInfo(issued.userId(), new AccessToken(issued.token(), issued.expirySeconds()));
        }

        @Override
        public String toString() {
            return "IdentityInfo[" + userId + "]";
        }
    }

    /** The client's version and context are accepted and ignored. */
    @Schema(example = "{\"username\": \"iggy\", \"password\": \"YOUR_PASSWORD\"}")
    public record LoginRequest(
            @NotNull @Schema(example = "iggy") String username,
            @NotNull @Schema(example = "YOUR_PASSWORD") String password,
            @Nullable String version,
            @Nullable String context) {
        @Override
        public String toString() {
            return "LoginRequest[" + username + "]";
        }
    }

    /** An access token to refresh, or a personal access token to log in with. */
    public record TokenRequest(
            @NotNull @Schema(description = "The complete token.", example = "YOUR_TOKEN")
            String token) {
        @Override
        public String toString() {
            return "TokenRequest[]";
        }
    }
}

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.users;

import io.keptlog.domain.catalog.UserEntry.TokenEntry;
import io.keptlog.http.WireValues.U64;
import io.keptlog.http.extras.ChecksExtras;
import io.keptlog.http.headers.Warning;
import io.keptlog.http.users.UserLookup.Owner;
import io.keptlog.service.ChangeWarnings;
import io.keptlog.service.users.TokenService;
import io.swagger.v3.oas.annotations.Operation;
import io.swagger.v3.oas.annotations.media.Content;
import io.swagger.v3.oas.annotations.media.Schema;
import io.swagger.v3.oas.annotations.responses.ApiResponse;
import io.swagger.v3.oas.annotations.tags.Tag;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import jakarta.validation.Valid;
import jakarta.validation.constraints.NotNull;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.springframework.http.HttpStatus;
import org.springframework.web.bind.annotation.DeleteMapping;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.PathVariable;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RequestBody;
import org.springframework.web.bind.annotation.ResponseStatus;
import org.springframework.web.bind.annotation.RestController;

/** The personal access tokens of the caller, and of the users whom the caller manages. */
@Tag(name = "Personal access tokens")
@RestController
@ChecksExtras
public class TokenController {
    private static final String OWN = "/personal-access-tokens";
    private static final String OF_USER = UserLookup.USER_PATH + OWN;

    private final TokenService tokens;
    private final UserLookup users;

    TokenController(TokenService tokens, UserLookup users) {
        this.tokens = tokens;
        this.users = users;
    }

    @Operation(summary = "List your own tokens", description = "Expired tokens are listed until they are deleted.")
    @GetMapping(OWN)
    List<TokenInfo> listPersonalAccessTokens(HttpServletRequest http, HttpServletResponse response) {
        return list(users.owner(null, null, http, response));
    }

    @Operation(summary = "List a user's tokens", description = UserLookup.NEEDS)
    @GetMapping(OF_USER)
    List<TokenInfo> listUserTokens(
            @PathVariable(UserLookup.FIELD) String user, HttpServletRequest http, HttpServletResponse response) {
        return list(users.owner(user, null, http, response));
    }

    private List<TokenInfo> list(Owner owner) {
        return tokens.list(owner.id()).stream().map(TokenInfo::of).toList();
    }

    @Operation(
            summary = "Create a token",
            description = "The token is shown only in this reply. Send it as a bearer token, or use it to log in. A"
                    + " token that is created with another personal access token expires no later than that one.",
            responses = {
                @ApiResponse(responseCode = "200", description = "OK", useReturnTypeSchema = true),
                @ApiResponse(
                        responseCode = "404",
                        description = "resource_not_found: there is no such user.",
                        content = @Content(mediaType = "application/json", schema = @Schema(ref = "Error")))
            })
    @PostMapping(OWN)
    RawToken createPersonalAccessToken(
            @Valid @RequestBody CreateTokenRequest request, HttpServletRequest http, HttpServletResponse response) {
        return create(users.owner(null, request.user(), http, response), request, response);
    }

    @Operation(summary = "Create a token for a user", description = UserLookup.NEEDS)
    @PostMapping(OF_USER)
    RawToken createUserToken(
            @PathVariable(UserLookup.FIELD) String user,
            @Valid @RequestBody CreateTokenRequest request,
            HttpServletRequest http,
            HttpServletResponse response) {
        return create(users.owner(user, request.user(), http, response), request, response);
    }

    private RawToken create(Owner owner, CreateTokenRequest request, HttpServletResponse response) {
        long expiryMicros = request.expiry() == null ? 0 : request.expiry().bits();
        // The member is always a number, so its lack of a unit is no sign of a mistake.
        Warning.addEach(response, ChangeWarnings.ofExpiry("expiry", expiryMicros, true));
        return new RawToken(tokens.create(owner.id(), request.name(), expiryMicros, owner.actor())
                .text());
    }

    @Operation(summary = "Delete a token")
    @DeleteMapping(OWN + "/{name}")
    @ResponseStatus(HttpStatus.NO_CONTENT)
    void deletePersonalAccessToken(
            @PathVariable("name") String name, HttpServletRequest http, HttpServletResponse response) {
        Owner owner = users.owner(null, null, http, response);
        tokens.delete(owner.id(), name, owner.actor());
    }

    @Operation(summary = "Delete a user's token", description = UserLookup.NEEDS)
    @DeleteMapping(OF_USER + "/{name}")
    @ResponseStatus(HttpStatus.NO_CONTENT)
    void deleteUserToken(
            @PathVariable(UserLookup.FIELD) String user,
            @PathVariable("name") String name,
            HttpServletRequest http,
            HttpServletResponse response) {
        Owner owner = users.owner(user, null, http, response);
        tokens.delete(owner.id(), name, owner.actor());
    }

    @Schema(example = "{\"name\": \"build\", \"expiry\": 0}")
    public record CreateTokenRequest(
            @NotNull @Schema(description = "3 to 30 bytes.", example = "build")
            String name,

            @Nullable
            @Schema(
                    description = "Lifetime in microseconds. 0 or absent: the server's default (never"
                            + " expires). 18446744073709551615: never expires.")
            U64 expiry,

            @Nullable
            @Schema(description = "The name or the id of the owner. Default: the user in the path, or else you.")
            String user) {}

    public record TokenInfo(
            String name,

            @Nullable
            @Schema(description = "Expiry in microseconds since the epoch; null when the token never expires.")
            Long expiryAt) {
        public static TokenInfo of(TokenEntry token) {
            return new TokenInfo(token.name(), token.expiryAtMicros() < 0 ? null : token.expiryAtMicros());
        }
    }

    public record RawToken(
            @Schema(description = "Shown only once.") String token) {
        @Override
        public String toString() {
            return "RawToken[]";
        }
    }
}

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.users;

import com.fasterxml.jackson.annotation.JsonAnySetter;
import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.annotation.JsonProperty;
import com.fasterxml.jackson.annotation.JsonUnwrapped;
import io.keptlog.access.AccessControl;
import io.keptlog.access.Caller;
import io.keptlog.access.PasswordCheck;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.catalog.CatalogState;
import io.keptlog.domain.catalog.Identity;
import io.keptlog.domain.catalog.Permissions;
import io.keptlog.domain.catalog.UserEntry;
import io.keptlog.http.Preconditions;
import io.keptlog.http.WireValues.OptionText;
import io.keptlog.http.edge.CatalogUse;
import io.keptlog.http.extras.FlatUpdate;
import io.keptlog.http.extras.RouteExtras;
import io.keptlog.http.extras.SentByIggy;
import io.keptlog.http.headers.ReplyHeader;
import io.keptlog.http.headers.Warning;
import io.keptlog.service.ChangeWarnings;
import io.keptlog.service.identity.IdentityService;
import io.keptlog.service.users.UserService;
import io.swagger.v3.oas.annotations.Operation;
import io.swagger.v3.oas.annotations.Parameter;
import io.swagger.v3.oas.annotations.media.Content;
import io.swagger.v3.oas.annotations.media.Schema;
import io.swagger.v3.oas.annotations.responses.ApiResponse;
import io.swagger.v3.oas.annotations.tags.Tag;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import jakarta.validation.Valid;
import jakarta.validation.constraints.NotNull;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.springframework.http.HttpHeaders;
import org.springframework.http.HttpStatus;
import org.springframework.web.bind.annotation.DeleteMapping;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.PathVariable;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.PutMapping;
import org.springframework.web.bind.annotation.RequestBody;
import org.springframework.web.bind.annotation.RequestHeader;
import org.springframework.web.bind.annotation.RequestMapping;
import org.springframework.web.bind.annotation.ResponseStatus;
import org.springframework.web.bind.annotation.RestController;
import tools.jackson.databind.JsonNode;

/** Users, their status, passwords and permissions. */
@Tag(name = "Users")
@RestController
@RequestMapping("/users")
public class UserController {
    private static final String FIELD = UserLookup.FIELD;
    private static final List<String> IGGY_PERMISSIONS = List.of(
            "manage_servers",
            "read_servers",
            "manage_users",
            "read_users",
            "manage_streams",
            "read_streams",
            "manage_topics",
            "read_topics",
            "poll_messages",
            "send_messages");

    private final UserService users;
    private final UserLookup lookup;
    private final PasswordCheck passwords;
    private final IdentityService identities;
    private final AccessControl access;

    UserController(
            UserService users,
            UserLookup lookup,
            PasswordCheck passwords,
            IdentityService identities,
            AccessControl access) {
        this.identities = identities;
        this.users = users;
        this.lookup = lookup;
        this.passwords = passwords;
        this.access = access;
    }

    @Operation(summary = "List all users", description = "Needs read_users.")
    @GetMapping
    List<UserInfo> listUsers() {
        access.readUsers();
        return users.list().stream().map(UserInfo::of).toList();
    }

    @Operation(
            summary = "Create a user",
            description = "Needs manage_users and every permission that the new user gets.")
    @PostMapping
    UserDetails createUser(@Valid @RequestBody CreateUserRequest request, HttpServletResponse response) {
        List<IdentityService.Wanted> wanted =
                request.identities() == null ? List.of() : IdentityBody.parse(request.identities());
        if (request.password() == null && wanted.isEmpty()) {
            throw new KeptlogException(ErrorCode.BAD_REQUEST, "'password' must not be null.", "password");
        }
        access.manageUsers();
        requireNoOptions(request.options());
        boolean active = request.status() == null || request.status().isActive();
        Permissions permissions = request.permissions();
        UserEntry user = users.provided(access.granting(permissions))
                .create(request.username(), request.password(), active, permissions, identities.checked(null, wanted));
        Warning.addEach(response, ChangeWarnings.ofName(user.username()));
        return UserDetails.of(user);
    }

    @Operation(
            summary = "Get a user by id or name, or yourself as 'me'",
            description = "Needs read_users, except for your own user.")
    @CatalogUse.Declared(value = CatalogUse.IN_OUTAGE, onlyFor = "/users/me")
    @GetMapping("/{user_id}")
    UserDetails getUser(@PathVariable(FIELD) String text, HttpServletResponse response) {
        UserEntry user = lookup.find(text);
        if (user == null || user.id() != access.caller().userId()) {
            access.readUsers();
        }
        if (user == null) {
            throw UserLookup.absent(ErrorCode.NOT_FOUND, text);
        }
        UserDetails details = UserDetails.of(user);
        ReplyHeader.ETAG.set(response, Preconditions.entityTag(details));
        return details;
    }

    @Operation(
            summary = "Change a user's name or status",
            description = "Needs manage_users and every permission that the user has. Changing the status ends the"
                    + " user's sessions.")
    @PutMapping("/{user_id}")
    @ResponseStatus(HttpStatus.NO_CONTENT)
    void updateUser(
            @PathVariable(FIELD) String text,
            @Parameter(description = Preconditions.IF_MATCH)
                    @RequestHeader(name = HttpHeaders.IF_MATCH, required = false)
                    @Nullable
                    String ifMatch,
            @Valid @RequestBody UpdateUserRequest request,
            HttpServletResponse response) {
        access.manageUsers();
        request.requireKnownMembers();
        requireNoOptions(request.options());
        int id = require(text).id();
        Boolean active = request.status() == null ? null : request.status().isActive();
        Warning.addEach(
                response,
                users.provided(access.changing(id).andThen(unchanged(id, ifMatch)))
                        .update(id, request.username(), active));
        Warning.addEach(response, ChangeWarnings.ofName(request.username()));
    }

    @Operation(
            summary = "Delete a user",
            description = "Needs manage_users and every permission that the user has. Root cannot be deleted.",
            responses = {
                @ApiResponse(responseCode = "204", description = "No Content"),
                @ApiResponse(
                        responseCode = "409",
                        description =
                                "user_still_sends: inboxes, schedules or dead letters send with the permissions of this active user.",
                        content = @Content(mediaType = "application/json", schema = @Schema(ref = "Error")))
            })
    @DeleteMapping("/{user_id}")
    @ResponseStatus(HttpStatus.NO_CONTENT)
    void deleteUser(
            @PathVariable(FIELD) String text,
            @Parameter(description = Preconditions.IF_MATCH)
                    @RequestHeader(name = HttpHeaders.IF_MATCH, required = false)
                    @Nullable
                    String ifMatch) {
        access.manageUsers();
        int id = require(text).id();
        users.provided(access.changing(id).andThen(unchanged(id, ifMatch))).delete(id);
    }

    @Operation(
            summary = "Change a password",
            description = "You can change your own password. With manage_users, you can also change that of a user who"
                    + " has no permission that you lack. Both need the current password. Ends the user's other"
                    + " sessions. Wrong passwords count as failed logins.")
    @PutMapping("/{user_id}/password")
    @ResponseStatus(HttpStatus.NO_CONTENT)
    void changePassword(
            @PathVariable(FIELD) String text,
            @Valid @RequestBody ChangePasswordRequest request,
            HttpServletRequest http) {
        Caller caller = access.caller();
        UserEntry user = lookup.find(text);
        boolean own = user != null && user.id() == caller.userId();
        if (!own) {
            access.manageUsers();
        }
        if (user == null) {
            throw UserLookup.absent(ErrorCode.RESOURCE_NOT_FOUND, text);
        }
        access.createCredential();
        Caller.Session session = own ? caller.session() : null;
        UserService allowed = own ? users : users.provided(access.changing(user.id()));
        passwords.attempt(
                user.username(),
                http.getRemoteAddr(),
                () -> allowed.changePassword(
                        user.id(),
                        request.currentPassword(),
                        request.newPassword(),
                        session == null ? null : session.jwtId()));
    }

    @Operation(
            summary = "Reset another user's password",
            description = "Needs manage_users and every permission that the user has, but not the current password."
                    + " You cannot reset your own. Ends all sessions of the user. Personal access tokens and access"
                    + " keys stay valid.")
    @PostMapping("/{user_id}/password/reset")
    @ResponseStatus(HttpStatus.NO_CONTENT)
    void resetPassword(@PathVariable(FIELD) String text, @Valid @RequestBody ResetPasswordRequest request) {
        access.manageUsers();
        int id = require(text).id();
        users.provided(access.resettingPassword(id)).resetPassword(id, request.newPassword());
    }

    @Operation(
            summary = "Replace a user's permissions",
            description = "Needs manage_users and every permission that the user has or gets. Root's permissions"
                    + " cannot be changed. A body that names all ten global permissions of Iggy, and manage_jobs nowhere, is"
                    + " taken to come from a client of Iggy, and keeps manage_jobs wherever the user has it.")
    @PutMapping("/{user_id}/permissions")
    @ResponseStatus(HttpStatus.NO_CONTENT)
    void changePermissions(
            @PathVariable(FIELD) String text,
            @Parameter(description = Preconditions.IF_MATCH)
                    @RequestHeader(name = HttpHeaders.IF_MATCH, required = false)
                    @Nullable
                    String ifMatch,
            @Valid @RequestBody ChangePermissionsRequest request,
            HttpServletRequest http,
            HttpServletResponse response) {
        access.manageUsers();
        JsonNode body = RouteExtras.body(http);
        if (!body.has("permissions") && body.size() > (body.has(FIELD) ? 1 : 0)) {
            // Whatever the other members mean, they do not ask to withdraw all permissions.
            throw new KeptlogException(
                    ErrorCode.INVALID_COMMAND,
                    "The member 'permissions' is missing. To withdraw all permissions, set it to null.",
                    "permissions");
        }
        int id = require(text).id();
        Permissions permissions = request.permissions();
        UserService allowed = users.provided(
                access.changing(id).andThen(access.granting(permissions)).andThen(unchanged(id, ifMatch)));
        Warning.addEach(
                response,
                permissions != null && isFromIggy(body.path("permissions"))
                        ? allowed.changePermissionsOfIggy(id, permissions)
                        : allowed.changePermissions(id, permissions));
    }

    /** Iggy's clients name every global permission that they know, and they don't know manage_jobs. */
    private static boolean isFromIggy(JsonNode permissions) {
        return IGGY_PERMISSIONS.stream().allMatch(permissions.path("global")::has)
                && permissions.findValue("manage_jobs") == null;
    }

    @Operation(
            summary = "Replace a user's outside identities",
            description =
                    "Needs manage_users and every permission that the user has, also for your own user. The tokens,"
                            + " temporary keys and read links of a removed identity stop working at once. Root has no identities.")
    @PutMapping("/{user_id}/identities")
    @ResponseStatus(HttpStatus.NO_CONTENT)
    void changeIdentities(
            @PathVariable(FIELD) String text,
            @Parameter(description = Preconditions.IF_MATCH)
                    @RequestHeader(name = HttpHeaders.IF_MATCH, required = false)
                    @Nullable
                    String ifMatch,
            @Valid @RequestBody ChangeIdentitiesRequest request) {
        access.manageUsers();
        UserEntry user = require(text);
        UserService allowed = users.provided(access.changing(user.id()).andThen(unchanged(user.id(), ifMatch)));
        List<Identity> wanted = identities.checked(user, IdentityBody.parse(request.identities()));
        allowed.changeIdentities(user.id(), wanted);
    }

    /** Returns the check of {@code If-Match}, for {@link UserService#provided}. */
    private static Consumer<CatalogState> unchanged(int userId, @Nullable String ifMatch) {
        return state -> {
            UserEntry user = state.users().get(userId);
            new Preconditions(ifMatch, null).require("user", user == null ? null : UserDetails.of(user));
        };
    }

    private UserEntry require(String text) {
        UserEntry user = lookup.find(text);
        if (user == null) {
            throw UserLookup.absent(ErrorCode.RESOURCE_NOT_FOUND, text);
        }
        return user;
    }

    private static void requireNoOptions(@Nullable Map<String, OptionText> options) {
        if (options != null && !options.isEmpty()) {
            throw unsupported(options.keySet().iterator().next());
        }
    }

    private static KeptlogException unsupported(String key) {
        return new KeptlogException(
                ErrorCode.UNSUPPORTED_OPTION_KEY,
                "Unsupported option key: " + key.substring(0, Math.min(key.length(), 64)),
                key.length() <= 64 ? key : "options");
    }

    private static final String PERMISSIONS_EXAMPLE =
            "\"permissions\": {\"global\": {\"read_streams\": true, \"send_messages\": true}}}";

    /** Lengths are checked in UTF-8 bytes. */
    @Schema(example = "{\"username\": \"orders-writer\", \"password\": \"a long password\", " + PERMISSIONS_EXAMPLE)
    public record CreateUserRequest(
            @NotNull @Schema(description = "3 to 50 bytes.", example = "orders-writer")
            String username,

            @Nullable
            @Schema(
                    description = "3 to 100 bytes. Required unless the user has identities.",
                    example = "a long password")
            String password,

            @Nullable @Schema(description = "Default active.")
            UserStatus status,

            @Nullable Permissions permissions,
            @Nullable List<@NotNull @Valid IdentityBody> identities,

            @Nullable @Schema(description = "Must be empty: there are no user options.", example = "{}")
            Map<String, @NotNull OptionText> options) {
        @Override
        public String toString() {
            return "CreateUserRequest[" + username + "]";
        }
    }

    public record UserDetails(
            @JsonUnwrapped UserInfo user,
            @Nullable Permissions permissions,

            @Nullable @JsonInclude(JsonInclude.Include.NON_NULL) @Schema(description = "Absent if there are none.")
            List<Identity> identities) {
        public static UserDetails of(UserEntry user) {
            return new UserDetails(
                    UserInfo.of(user), user.permissions(), user.identities().isEmpty() ? null : user.identities());
        }
    }

    public enum UserStatus {
        @JsonProperty("active")
        ACTIVE,
        @JsonProperty("inactive")
        INACTIVE;

        static UserStatus of(boolean active) {
            return active ? ACTIVE : INACTIVE;
        }

        public boolean isActive() {
            return this == ACTIVE;
        }
    }

    public record ChangePasswordRequest(
            @NotNull @Schema(example = "a long password") String currentPassword,

            @NotNull @Schema(description = "3 to 100 bytes.", example = "a longer password")
            String newPassword) {
        @Override
        public String toString() {
            return "ChangePasswordRequest[]";
        }
    }

    public record ResetPasswordRequest(
            @NotNull @Schema(description = "3 to 100 bytes.", example = "a long password")
            String newPassword) {
        @Override
        public String toString() {
            return "ResetPasswordRequest[]";
        }
    }

    public record UserInfo(
            int id,

            @Schema(description = "Microseconds since the epoch.")
            long createdAt,

            UserStatus status,
            String username,

            @Schema(description = "Always empty: there are no user options.")
            Map<String, String> options) {
        public static UserInfo of(UserEntry user) {
            return new UserInfo(
                    user.id(), user.createdAtMicros(), UserStatus.of(user.active()), user.username(), Map.of());
        }
    }

    @Schema(example = "{\"identities\": []}")
    public record ChangeIdentitiesRequest(@NotNull List<@NotNull @Valid IdentityBody> identities) {}

    /** null withdraws all permissions. */
    @Schema(example = "{" + PERMISSIONS_EXAMPLE)
    public record ChangePermissionsRequest(@Nullable Permissions permissions) {}

    /** Null or absent members stay unchanged. */
    @FlatUpdate
    @SentByIggy(FIELD)
    public record UpdateUserRequest(
            @Nullable @Schema(description = "3 to 50 bytes.", example = "orders-writer")
            String username,

            @Nullable UserStatus status,

            @Nullable @Schema(description = "Must be empty: there are no user options.", example = "{}")
            Map<String, @NotNull OptionText> options,

            @Nullable @Schema(description = "Must be empty: no member has a default to return to.", example = "[]")
            Set<@NotNull String> reset,

            @Schema(hidden = true) @JsonAnySetter @Nullable Map<String, @Nullable OptionText> others) {
        void requireKnownMembers() {
            OptionText.texts(others).keySet().stream()
                    // Some clients repeat the id of the path.
                    .filter(key -> !key.equals(FIELD))
                    .findFirst()
                    .ifPresent(key -> {
                        throw unsupported(key);
                    });
            if (reset != null && !reset.isEmpty()) {
                String key = reset.iterator().next();
                throw key.equals("username") || key.equals("status")
                        ? new KeptlogException(
                                ErrorCode.OPTION_NOT_RESETTABLE, "'" + key + "' has no default to return to.", key)
                        : unsupported(key);
            }
        }
    }
}

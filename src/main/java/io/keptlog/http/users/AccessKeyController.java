// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.users;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.keptlog.access.AccessControl;
import io.keptlog.domain.Identifier;
import io.keptlog.domain.catalog.AccessKeyEntry;
import io.keptlog.domain.catalog.UserEntry;
import io.keptlog.http.ResourceAccess;
import io.keptlog.http.extras.ChecksExtras;
import io.keptlog.http.users.UserLookup.Owner;
import io.keptlog.service.users.AccessKeyService;
import io.keptlog.service.users.AccessKeyService.AccessKey;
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
import org.jspecify.annotations.Nullable;
import org.springframework.http.HttpStatus;
import org.springframework.web.bind.annotation.DeleteMapping;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.PathVariable;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RequestBody;
import org.springframework.web.bind.annotation.RequestParam;
import org.springframework.web.bind.annotation.ResponseStatus;
import org.springframework.web.bind.annotation.RestController;

/** The access keys of the caller, and of the users whom the caller manages. */
@Tag(name = "Access keys")
@RestController
@ChecksExtras
public class AccessKeyController {
    private static final String OWN = "/access-keys";
    private static final String OF_USER = UserLookup.USER_PATH + OWN;
    private static final String NAME_EXISTS = "access_key_name_already_exists: the user has a key with this name.";

    private final AccessKeyService keys;
    private final ResourceAccess resources;
    private final AccessControl access;
    private final UserLookup users;

    AccessKeyController(AccessKeyService keys, ResourceAccess resources, AccessControl access, UserLookup users) {
        this.keys = keys;
        this.resources = resources;
        this.access = access;
        this.users = users;
    }

    @Operation(summary = "List your own access keys", description = "Expired keys are listed until they are deleted.")
    @GetMapping(OWN)
    List<AccessKeyInfo> listAccessKeys(
            @Parameter(description = "Lists the keys of all users whom you may change. Needs manage_users.")
                    @RequestParam(name = "all", defaultValue = "false")
                    boolean all,
            HttpServletRequest http,
            HttpServletResponse response) {
        Owner caller = users.owner(null, null, http, response);
        return list(all ? access.managedUsers() : List.of(caller.user()));
    }

    @Operation(summary = "List a user's access keys", description = UserLookup.NEEDS)
    @GetMapping(OF_USER)
    List<AccessKeyInfo> listUserAccessKeys(
            @PathVariable(UserLookup.FIELD) String user, HttpServletRequest http, HttpServletResponse response) {
        return list(List.of(users.owner(user, null, http, response).user()));
    }

    private List<AccessKeyInfo> list(List<UserEntry> owners) {
        return owners.stream()
                .flatMap(owner -> keys.list(owner.id()).stream())
                .map(key -> AccessKeyInfo.of(key, null))
                .toList();
    }

    @Operation(
            summary = "Create an access key",
            description =
                    "Needs any permission in the stream. SQS clients sign their requests with the key, which has your permissions"
                            + " in that stream alone. The secret is shown only in this reply. A key that is created with a personal"
                            + " access token expires with that token.",
            responses = {
                @ApiResponse(responseCode = "200", description = "OK", useReturnTypeSchema = true),
                @ApiResponse(
                        responseCode = "404",
                        description =
                                "stream_id_not_found: there is no such stream. resource_not_found: there is no such user.",
                        content = @Content(mediaType = "application/json", schema = @Schema(ref = "Error"))),
                @ApiResponse(
                        responseCode = "409",
                        description = NAME_EXISTS,
                        content = @Content(mediaType = "application/json", schema = @Schema(ref = "Error")))
            })
    @PostMapping(OWN)
    AccessKeyInfo createAccessKey(
            @Valid @RequestBody CreateAccessKey request, HttpServletRequest http, HttpServletResponse response) {
        return create(users.owner(null, request.user(), http, response), request);
    }

    @Operation(
            summary = "Create an access key for a user",
            description = UserLookup.NEEDS + " The user needs any permission in the stream.",
            responses = {
                @ApiResponse(responseCode = "200", description = "OK", useReturnTypeSchema = true),
                @ApiResponse(
                        responseCode = "409",
                        description = NAME_EXISTS,
                        content = @Content(mediaType = "application/json", schema = @Schema(ref = "Error")))
            })
    @PostMapping(OF_USER)
    AccessKeyInfo createUserAccessKey(
            @PathVariable(UserLookup.FIELD) String user,
            @Valid @RequestBody CreateAccessKey request,
            HttpServletRequest http,
            HttpServletResponse response) {
        return create(users.owner(user, request.user(), http, response), request);
    }

    private AccessKeyInfo create(Owner owner, CreateAccessKey request) {
        Identifier stream = resources.stream(request.stream(), (control, id) -> control.useStreamFor(owner.user(), id));
        AccessKey key = keys.create(owner.id(), stream, request.name(), owner.actor());
        return AccessKeyInfo.of(key, keys.secret(key.entry()));
    }

    @Operation(summary = "Delete an access key", description = "The key stops working at once.")
    @DeleteMapping(OWN + "/{name}")
    @ResponseStatus(HttpStatus.NO_CONTENT)
    void deleteAccessKey(
            @Parameter(example = "web") @PathVariable("name") String name,
            HttpServletRequest http,
            HttpServletResponse response) {
        Owner owner = users.owner(null, null, http, response);
        keys.delete(owner.id(), name, owner.actor());
    }

    @Operation(summary = "Delete a user's access key", description = UserLookup.NEEDS)
    @DeleteMapping(OF_USER + "/{name}")
    @ResponseStatus(HttpStatus.NO_CONTENT)
    void deleteUserAccessKey(
            @PathVariable(UserLookup.FIELD) String user,
            @Parameter(example = "web") @PathVariable("name") String name,
            HttpServletRequest http,
            HttpServletResponse response) {
        Owner owner = users.owner(user, null, http, response);
        keys.delete(owner.id(), name, owner.actor());
    }

    @Schema(example = "{\"stream\": \"orders\", \"name\": \"web\"}")
    public record CreateAccessKey(
            @NotNull @Schema(description = "The name or the id of the stream.", example = "orders")
            String stream,

            @NotNull @Schema(description = "1 to 64 bytes.", example = "web")
            String name,

            @Nullable
            @Schema(description = "The name or the id of the owner. Default: the user in the path, or else you.")
            String user) {}

    public record AccessKeyInfo(
            String name,
            String user,
            String stream,

            @Schema(description = "The stream's id as 12 digits. It is part of every queue's URL.")
            String accountId,

            String accessKeyId,

            @Nullable @JsonInclude(JsonInclude.Include.NON_NULL) @Schema(description = "Only when the key is created.")
            String secretAccessKey,

            @Schema(description = "Microseconds since the epoch.")
            long createdAt,

            @Nullable
            @JsonInclude(JsonInclude.Include.NON_NULL)
            @Schema(description = "Microseconds since the epoch; absent if the key never expires.")
            Long expiryAt) {

        static AccessKeyInfo of(AccessKey key, @Nullable String secret) {
            AccessKeyEntry entry = key.entry();
            return new AccessKeyInfo(
                    entry.name(),
                    key.user().username(),
                    key.stream().name(),
                    key.stream().accountId(),
                    entry.id(),
                    secret,
                    entry.createdAtMicros(),
                    entry.expiryAtMicros() < 0 ? null : entry.expiryAtMicros());
        }

        @Override
        public String toString() {
            return "AccessKeyInfo[" + name + "]";
        }
    }
}

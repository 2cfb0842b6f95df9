// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.inboxes;

import com.fasterxml.jackson.annotation.JsonFormat;
import com.fasterxml.jackson.annotation.JsonInclude;
import io.keptlog.access.AccessControl;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.catalog.InboxEntry;
import io.keptlog.domain.catalog.InboxEntry.Activity;
import io.keptlog.domain.catalog.InboxEntry.Refusal;
import io.keptlog.domain.catalog.InboxEntry.Settings;
import io.keptlog.domain.catalog.UserEntry;
import io.keptlog.http.ResourceAccess;
import io.keptlog.http.ResourceAccess.Topic;
import io.keptlog.http.ServerUrl;
import io.keptlog.http.WireValues;
import io.keptlog.http.codec.EventForm.Split;
import io.keptlog.http.edge.ApiPaths;
import io.keptlog.http.edge.SecretRoute;
import io.keptlog.http.send.EventRules;
import io.keptlog.service.inboxes.InboxActivity;
import io.keptlog.service.inboxes.InboxService;
import io.keptlog.service.inboxes.InboxService.Inbox;
import io.keptlog.service.users.UserService;
import io.swagger.v3.oas.annotations.Operation;
import io.swagger.v3.oas.annotations.Parameter;
import io.swagger.v3.oas.annotations.media.Content;
import io.swagger.v3.oas.annotations.media.Schema;
import io.swagger.v3.oas.annotations.responses.ApiResponse;
import io.swagger.v3.oas.annotations.tags.Tag;
import jakarta.servlet.http.HttpServletRequest;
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
import org.springframework.web.bind.annotation.RequestMapping;
import org.springframework.web.bind.annotation.ResponseStatus;
import org.springframework.web.bind.annotation.RestController;

/** Manages the inboxes of a topic. {@link InboxRoute} serves their URLs. */
@Tag(name = "Inboxes and read links")
@RestController
@RequestMapping(ApiPaths.TOPIC + "/inboxes")
public class InboxController {
    private final InboxService inboxes;
    private final InboxActivity activity;
    private final UserService users;
    private final ResourceAccess resources;
    private final AccessControl access;

    InboxController(
            InboxService inboxes,
            InboxActivity activity,
            UserService users,
            ResourceAccess resources,
            AccessControl access) {
        this.inboxes = inboxes;
        this.activity = activity;
        this.users = users;
        this.resources = resources;
        this.access = access;
    }

    @Operation(
            summary = "List the inboxes of a topic",
            description = "Needs manage_topic. Calls through other brokers of a cluster appear within about a minute.")
    @GetMapping
    List<InboxInfo> listInboxes(HttpServletRequest http) {
        Topic at = resources.unambiguousTopic(http, AccessControl::manageTopic);
        return inboxes.list(at.stream(), at.topic()).stream()
                .map(inbox -> info(inbox, null, null))
                .toList();
    }

    @Operation(
            summary = "Create an inbox",
            description =
                    "Needs manage_topic. Whoever has the URL can POST events to this topic, with your permissions and"
                            + " without credentials. The URL is shown only in this reply.",
            responses = {
                @ApiResponse(responseCode = "200", description = "OK", useReturnTypeSchema = true),
                @ApiResponse(
                        responseCode = "409",
                        description = "inbox_name_already_exists: the topic has an inbox with this name.",
                        content = @Content(mediaType = "application/json", schema = @Schema(ref = "Error")))
            })
    @PostMapping
    InboxInfo createInbox(HttpServletRequest http, @Valid @RequestBody CreateInbox request) {
        Topic at = resources.unambiguousTopic(http, AccessControl::manageTopic);
        access.createCredential();
        InboxService.Created created = inboxes.create(
                at.stream(), at.topic(), request.name(), access.caller().userId(), settings(request));
        String path = SecretRoute.INBOXES + created.secret();
        return info(created.inbox(), ServerUrl.of(http) + path, path);
    }

    private static Settings settings(CreateInbox request) {
        List<String> kept = request.keepHeaders();
        return checked(
                new Settings(request.keyFrom(), request.idFrom(), kept == null ? List.of() : kept, request.split()));
    }

    /** The settings as they are stored. Refuses now what would make the inbox refuse its sender later. */
    public static Settings checked(Settings request) {
        EventRules rules = EventRules.parse(
                request.split(), request.keyFrom(), request.idFrom(), String.join(",", request.keepHeaders()));
        Split split = rules.split();
        if (rules.idHeader() != null && rules.keyFrom() != null && split != null && split != Split.NONE) {
            throw new KeptlogException(
                    ErrorCode.BAD_REQUEST,
                    "With 'key_from' and 'split', each event goes to its own partition and needs its own id, so 'id_from'"
                            + " must be a JSON pointer such as /id.",
                    "id_from");
        }
        return new Settings(
                request.keyFrom(),
                request.idFrom(),
                rules.keptHeaders().stream().sorted().toList(),
                split == null ? null : WireValues.word(split));
    }

    @Operation(summary = "Delete an inbox", description = "Needs manage_topic. Its URL stops working at once.")
    @DeleteMapping("/{name}")
    @ResponseStatus(HttpStatus.NO_CONTENT)
    void deleteInbox(HttpServletRequest http, @Parameter(example = "github") @PathVariable("name") String name) {
        Topic at = resources.unambiguousTopic(http, AccessControl::manageTopic);
        inboxes.delete(at.stream(), at.topic(), name);
    }

    private InboxInfo info(Inbox inbox, @Nullable String url, @Nullable String path) {
        InboxEntry entry = inbox.entry();
        Settings settings = entry.settings();
        UserEntry creator = users.find(entry.creatorId());
        Activity latest = activity.of(inbox);
        Refusal refusal = latest.refusal();
        return new InboxInfo(
                entry.name(),
                url,
                path,
                settings.keyFrom(),
                settings.idFrom(),
                settings.keepHeaders(),
                settings.split(),
                entry.createdAtMicros(),
                creator == null ? null : creator.username(),
                latest.calledAtMicros() == 0 ? null : latest.calledAtMicros(),
                refusal == null ? null : new InboxRefusal(refusal.atMicros(), refusal.code(), refusal.reason()),
                activity.eventsWithoutKey(inbox),
                entry.dropped());
    }

    @Schema(
            example =
                    "{\"name\": \"github\", \"id_from\": \"X-GitHub-Delivery\", \"keep_headers\": [\"X-GitHub-Event\"]}")
    public record CreateInbox(
            @NotNull @Schema(description = "1 to 255 bytes.", example = "github")
            String name,

            @Nullable @Schema(description = "A JSON pointer to each event's key, such as /customer/id.")
            String keyFrom,

            @Nullable
            @Schema(
                    description = "A header with the id of a request, or a JSON pointer to the id of each event."
                            + " A repeat within the topic's idempotency_window is not stored, whatever its body.")
            String idFrom,

            @Nullable
            @JsonFormat(with = JsonFormat.Feature.ACCEPT_SINGLE_VALUE_AS_ARRAY)
            @Schema(description = "Request headers to store with the events.")
            List<@NotNull String> keepHeaders,

            @Nullable @Schema(description = "lines, csv, array or none. By default the content type decides.")
            String split) {}

    public record InboxInfo(
            String name,

            @Nullable
            @JsonInclude(JsonInclude.Include.NON_NULL)
            @Schema(
                    description = "Only when the inbox is created. With the address by which that request has"
                            + " reached the server.")
            String url,

            @Nullable
            @JsonInclude(JsonInclude.Include.NON_NULL)
            @Schema(description = "The end of the URL, for senders that reach the server by another address.")
            String path,

            @Nullable String keyFrom,
            @Nullable String idFrom,
            List<String> keepHeaders,
            @Nullable String split,

            @Schema(description = "Microseconds since the epoch.")
            long createdAt,

            @Nullable @Schema(description = "Null if that user was deleted.")
            String createdBy,

            @Nullable @Schema(description = "Microseconds since the epoch; null if it was never called.")
            Long lastCalledAt,

            @Nullable InboxRefusal lastRefusal,

            @Schema(
                    description =
                            "The events in which key_from found no key, and which this server has stored since its start.")
            long eventsWithoutKey,

            @Schema(description = "Whether its URL is switched off, because its definitions file has dropped it.")
            boolean dropped) {
        @Override
        public String toString() {
            return "InboxInfo[" + name + "]";
        }
    }

    @Schema(description = "The error with which an inbox has last answered a request.")
    public record InboxRefusal(
            @Schema(description = "Microseconds since the epoch.")
            long at,

            String code,
            String reason) {}
}

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.groups;

import com.google.common.collect.Sets;
import io.keptlog.access.AccessControl;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.Identifier;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.catalog.CallerCheck;
import io.keptlog.domain.claims.GroupOptions;
import io.keptlog.http.ResourceAccess;
import io.keptlog.http.ResourceAccess.Topic;
import io.keptlog.http.WireValues.OptionText;
import io.keptlog.http.edge.ApiPaths;
import io.keptlog.http.extras.ChecksExtras;
import io.keptlog.http.extras.Extras;
import io.keptlog.http.extras.RouteExtras;
import io.keptlog.http.extras.Setting;
import io.keptlog.http.extras.StrictBody;
import io.keptlog.http.groups.GroupReplies.AllGroupsReply;
import io.keptlog.http.groups.GroupReplies.GroupDetailsReply;
import io.keptlog.http.groups.GroupReplies.GroupReply;
import io.keptlog.http.headers.Warning;
import io.keptlog.service.ChangeWarnings;
import io.keptlog.service.groups.ClaimService.GroupName;
import io.keptlog.service.groups.GroupOption;
import io.keptlog.service.groups.GroupReset;
import io.keptlog.service.groups.GroupService;
import io.keptlog.service.groups.GroupService.GroupView;
import io.keptlog.service.groups.LagService;
import io.keptlog.service.sqs.QueueLifecycle;
import io.keptlog.service.sqs.QueueViews;
import io.keptlog.service.status.GroupAttention;
import io.swagger.v3.oas.annotations.Operation;
import io.swagger.v3.oas.annotations.media.Content;
import io.swagger.v3.oas.annotations.media.Schema;
import io.swagger.v3.oas.annotations.tags.Tag;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import jakarta.validation.Valid;
import jakarta.validation.constraints.NotNull;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.springframework.http.HttpStatus;
import org.springframework.web.bind.annotation.DeleteMapping;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.PathVariable;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.PutMapping;
import org.springframework.web.bind.annotation.RequestBody;
import org.springframework.web.bind.annotation.ResponseStatus;
import org.springframework.web.bind.annotation.RestController;
import tools.jackson.databind.json.JsonMapper;

/** Consumer groups, their options and their lag. */
@Tag(name = "Consumer groups")
@RestController
public class GroupController {
    private static final String GROUPS = ApiPaths.TOPIC + "/consumer-groups";
    private static final String GROUP = ApiPaths.GROUP;

    /** Groups in the list of the whole server: a reply of about 1 MB. */
    private static final int LISTED_MAX = 1_000;

    private static final Extras.Known NO_PARAMETERS = new Extras.Known(Set.of(), List.of());

    private final GroupService groups;
    private final QueueLifecycle queues;
    private final QueueViews queueViews;
    private final GroupReset resets;
    private final LagService lags;
    private final GroupAttention attention;
    private final AccessControl access;
    private final ResourceAccess resources;
    private final JsonMapper mapper;

    GroupController(
            GroupService groups,
            QueueLifecycle queues,
            QueueViews queueViews,
            GroupReset resets,
            LagService lags,
            GroupAttention attention,
            AccessControl access,
            ResourceAccess resources,
            JsonMapper mapper) {
        this.groups = groups;
        this.queues = queues;
        this.queueViews = queueViews;
        this.resets = resets;
        this.lags = lags;
        this.attention = attention;
        this.access = access;
        this.resources = resources;
        this.mapper = mapper;
    }

    @Operation(
            summary = "List the groups of all topics",
            description = "Lists the groups of the topics for which the caller has read_topic or manage_jobs.")
    @GetMapping("/consumer-groups")
    @ChecksExtras
    AllGroupsReply listAllConsumerGroups(HttpServletRequest http) {
        Extras.refuseAll(http, NO_PARAMETERS);
        List<GroupView> found = groups.readableBy(access.caller().userId(), LISTED_MAX + 1);
        return AllGroupsReply.of(
                lags.of(found.stream().limit(LISTED_MAX).toList()),
                found.size() > LISTED_MAX,
                attention.check(),
                queueViews.deadLetterQueues());
    }

    @Operation(summary = "List a topic's consumer groups", description = "Needs read_topic or manage_jobs.")
    @GetMapping(GROUPS)
    List<GroupReply> listConsumerGroups(HttpServletRequest http) {
        Topic at = resources.topic(http, AccessControl::readGroups);
        GroupAttention.Check check = attention.check();
        return lags.of(groups.list(at.stream(), at.topic())).stream()
                .map(one -> GroupReply.of(one, check))
                .toList();
    }

    @Operation(summary = "Create a consumer group", description = "Needs read_topic; with options, manage_topic.")
    @PostMapping(GROUPS)
    @ChecksExtras
    GroupDetailsReply createConsumerGroup(
            HttpServletRequest http, HttpServletResponse response, @Valid @RequestBody CreateGroup request) {
        Map<String, String> options = OptionText.texts(request.options());
        Topic at = resources.topic(http, options.isEmpty() ? AccessControl::readTopic : AccessControl::manageTopic);
        RouteExtras.check(http, response, () -> {
            var all = new ArrayList<>(misplaced(options));
            all.add(Setting.ofObject("options", "Use the member 'options'.", misplaced(options)));
            return all;
        });
        var wanted = new GroupService.NewGroup(
                request.name(),
                options,
                Objects.requireNonNullElse(request.protectsJobs(), false),
                Objects.requireNonNullElse(request.implicit(), false));
        GroupView created =
                groups.create(at.stream(), at.topic(), wanted, access.caller().userId());
        queues.reconnectSources(created, access.caller().userId());
        warnOfNew(created, response);
        return GroupDetailsReply.of(lags.details(created), attention.check());
    }

    static void warnOfNew(GroupView group, HttpServletResponse response) {
        Warning.addEach(response, ChangeWarnings.ofName(group.name()));
        warnOfOptions(group, group.entry().options().explicit(), response);
    }

    private static void warnOfOptions(GroupView group, Set<String> named, HttpServletResponse response) {
        Warning.addEach(response, ChangeWarnings.ofGroup(group.topic(), group.entry(), group.deadLetterTopic(), named));
    }

    /** Options that a request may have put beside the member {@code options}. */
    static List<Setting> misplaced(Map<String, String> options) {
        return GroupOption.KEYS.stream()
                .map(key -> Setting.withValue(key, "Use '" + key + "' inside the member 'options'.", options.get(key)))
                .toList();
    }

    @Operation(
            summary = "Get a consumer group by id or name",
            description = "Needs read_topic or manage_jobs. Shows its options, its lag, and what holds it up.")
    @GetMapping(GROUP)
    GroupDetailsReply getConsumerGroup(HttpServletRequest http, @PathVariable("group_id") String group) {
        GroupName name = name(http, group, AccessControl::readGroups);
        return GroupDetailsReply.of(
                lags.details(groups.get(name.stream(), name.topic(), name.group())), attention.check());
    }

    @Operation(
            summary = "Change a group's options, pause it or resume it",
            description =
                    "Needs manage_topic; for paused alone, manage_jobs is enough. Absent options stay unchanged. order cannot be changed after the first claim.",
            requestBody =
                    @io.swagger.v3.oas.annotations.parameters.RequestBody(
                            required = true,
                            content =
                                    @Content(
                                            mediaType = "application/json",
                                            schema = @Schema(implementation = UpdateGroup.class))))
    @PutMapping(GROUP)
    @ResponseStatus(HttpStatus.NO_CONTENT)
    @ChecksExtras
    void updateConsumerGroup(
            HttpServletRequest http, HttpServletResponse response, @PathVariable("group_id") String group)
            throws IOException {
        GroupName name = name(http, group, AccessControl::manageJobs);
        UpdateGroup request = StrictBody.read(
                http, mapper, UpdateGroup.class, List.of("options", "reset"), () -> misplaced(Map.of()));
        Extras.refuseAll(http, NO_PARAMETERS);
        Set<String> reset = new HashSet<>(Objects.requireNonNullElse(request.reset(), Set.of()));
        if (reset.contains(null)) {
            throw new KeptlogException(ErrorCode.INVALID_FORMAT, "'reset' must list the keys of options.", "reset");
        }
        Objects.requireNonNullElse(request.options(), Map.<String, OptionText>of())
                .forEach((key, value) -> {
                    if (value == null) {
                        reset.add(key);
                    }
                });
        Map<String, String> options = OptionText.texts(request.options());
        if (options.isEmpty() && reset.isEmpty()) {
            throw new KeptlogException(
                    ErrorCode.INVALID_COMMAND, "The body names nothing to change; send 'options' or 'reset'.");
        }
        if (!Sets.union(options.keySet(), reset).equals(Set.of(GroupOption.PAUSED.key()))) {
            resources.needs(
                    resources.topic(new Topic(name.stream(), name.topic()), AccessControl::manageTopic),
                    AccessControl::manageTopic);
        }
        GroupView before = groups.get(name.stream(), name.topic(), name.group());
        groups.update(name, options, reset, access.caller().userId());
        GroupView changed = groups.get(name.stream(), name.topic(), name.group());
        warnOfOptions(changed, Sets.union(options.keySet(), reset), response);
        if (options.containsKey(GroupOption.QUEUE.key())) {
            queues.reconnectSources(changed, access.caller().userId());
        }
        String start = options.get(GroupOption.START.key());
        if (start != null && resets.hasIgnoredStart(before, changed, start)) {
            Warning.IGNORED.add(
                    response,
                    "The group keeps its earlier 'start', because a later one would pass over its jobs. Skip them to end them.");
        }
    }

    @Operation(
            summary = "Pause a group for a time",
            description =
                    "Needs poll_messages or manage_jobs, so a worker may call it. It never shortens another pause. Setting the option paused to false ends it.",
            requestBody =
                    @io.swagger.v3.oas.annotations.parameters.RequestBody(
                            required = true,
                            content =
                                    @Content(
                                            mediaType = "application/json",
                                            schema = @Schema(implementation = PauseGroup.class))))
    @PostMapping(GROUP + "/pause")
    @ChecksExtras
    PausedReply pauseConsumerGroup(HttpServletRequest http, @PathVariable("group_id") String group) throws IOException {
        GroupName name = name(http, group, AccessControl::cancelJobs);
        PauseGroup request = StrictBody.read(http, mapper, PauseGroup.class, List.of("duration"), List::of);
        Extras.refuseAll(http, NO_PARAMETERS);
        return new PausedReply(groups.pauseFor(name, Objects.requireNonNullElse(request.duration(), ""))
                .toString());
    }

    @Operation(
            summary = "Repeat the jobs of a group from the first message or from a time on",
            description =
                    "Needs read_topic or poll_messages; if the group protects its jobs, manage_topic. Ends its open claims. Older jobs stay as they are, and so do skipped and cancelled ones."
                            + " A reset that would only move forward, or that might run jobs whose end is forgotten, gets 409. After an error, repeat it: some partitions may have moved.",
            requestBody =
                    @io.swagger.v3.oas.annotations.parameters.RequestBody(
                            required = true,
                            content =
                                    @Content(
                                            mediaType = "application/json",
                                            schema = @Schema(implementation = ResetGroup.class))))
    @PostMapping(GROUP + "/reset")
    @ResponseStatus(HttpStatus.NO_CONTENT)
    @ChecksExtras
    void resetConsumerGroup(
            HttpServletRequest http, HttpServletResponse response, @PathVariable("group_id") String group)
            throws IOException {
        GroupName name = name(http, group, AccessControl::readMessages);
        ResetGroup request =
                StrictBody.read(http, mapper, ResetGroup.class, List.of("to", "include_skipped", "dry_run"), List::of);
        Extras.refuseAll(http, NO_PARAMETERS);
        int userId = access.caller().userId();
        CallerCheck.current().needs(() -> groups.requireMayMove(name, userId));
        resets.reset(
                name,
                Objects.requireNonNullElse(request.to(), ""),
                Objects.requireNonNullElse(request.includeSkipped(), false),
                Objects.requireNonNullElse(request.dryRun(), false),
                userId);
    }

    @Operation(
            summary = "Delete a consumer group and its offsets",
            description = "Needs read_topic; if the group protects its jobs, manage_topic.")
    @DeleteMapping(GROUP)
    @ResponseStatus(HttpStatus.NO_CONTENT)
    void deleteConsumerGroup(HttpServletRequest http, @PathVariable("group_id") String group) {
        GroupName name = name(http, group, AccessControl::readTopic);
        groups.requireMayMove(name, access.caller().userId());
        groups.delete(name.stream(), name.topic(), name.group());
    }

    private GroupName name(HttpServletRequest http, String group, ResourceAccess.TopicCheck check) {
        Identifier groupId = Identifier.parse(group, "group_id");
        Topic at = resources.topic(http, check);
        return new GroupName(at.stream(), at.topic(), groupId);
    }

    public record CreateGroup(
            @NotNull @Schema(description = "1 to 255 bytes of UTF-8, without control characters.", example = "billing")
            String name,

            @Schema(description = GroupOptions.SUMMARY, example = "{\"lease\": \"1m\", \"max_deliveries\": 5}")
            @Nullable
            Map<String, @Nullable OptionText> options,

            @Schema(
                    description =
                            "Whether retention keeps the group's unfinished jobs from its creation on. A group with options always does"
                                    + " that, and any other one from its first claim.",
                    example = "true")
            @Nullable
            Boolean protectsJobs,

            @Schema(
                    description =
                            "True if a worker or a reader creates the group only because it is missing. That gets 404 on a topic that was"
                                    + " made for a queue, where a misspelled name would run the finished jobs again.",
                    example = "false")
            @Nullable
            Boolean implicit) {}

    public record UpdateGroup(
            @Schema(
                    description = GroupOptions.SUMMARY + " Null returns an option to its default.",
                    example = "{\"paused\": false}")
            @Nullable
            Map<String, @Nullable OptionText> options,

            @Schema(description = "Keys of options that return to their default.", example = "[]") @Nullable
            Set<String> reset) {}

    public record PauseGroup(
            @Schema(
                    description = "A duration with its unit, at most 1d.",
                    example = "30s",
                    requiredMode = Schema.RequiredMode.REQUIRED)
            @Nullable
            String duration) {}

    public record PausedReply(
            @Schema(description = "When the pause ends.", format = "date-time")
            String pausedUntil) {}

    public record ResetGroup(
            @Schema(
                    description = "first, an RFC 3339 time, or a duration ago such as 15m.",
                    example = "first",
                    requiredMode = Schema.RequiredMode.REQUIRED)
            @Nullable
            String to,

            @Schema(
                    description =
                            "Whether skipped and cancelled jobs run too, and those whose end the group has forgotten.",
                    example = "false")
            @Nullable
            Boolean includeSkipped,

            @Schema(description = "Changes nothing, but is refused if the reset would be.", example = "false") @Nullable
            Boolean dryRun) {}
}

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.declarations;

import io.keptlog.access.AccessControl;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.Identifier;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.claims.Worker;
import io.keptlog.http.ResourceAccess;
import io.keptlog.http.ResourceAccess.Topic;
import io.keptlog.http.WireValues;
import io.keptlog.http.WireValues.OptionText;
import io.keptlog.http.edge.ApiPaths;
import io.keptlog.http.extras.ChecksExtras;
import io.keptlog.http.extras.Extras;
import io.keptlog.http.extras.StrictBody;
import io.keptlog.service.declarations.Declaration;
import io.keptlog.service.declarations.Declaration.Mode;
import io.keptlog.service.declarations.DeclarationService;
import io.keptlog.service.groups.ClaimService.GroupName;
import io.keptlog.service.schedules.ScheduleRules.Written;
import io.keptlog.service.workers.LiveDeclarations;
import io.swagger.v3.oas.annotations.Operation;
import io.swagger.v3.oas.annotations.media.Content;
import io.swagger.v3.oas.annotations.media.Schema;
import io.swagger.v3.oas.annotations.parameters.RequestBody;
import io.swagger.v3.oas.annotations.tags.Tag;
import jakarta.servlet.http.HttpServletRequest;
import java.io.IOException;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.Function;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.springframework.http.HttpHeaders;
import org.springframework.web.bind.annotation.PathVariable;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RestController;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;

/** Takes all that a program's code says about a group. */
@Tag(name = "Consumer groups")
@RestController
public class DeclarationController {
    /** A request has this attribute if it was a dry run or a repeat without a change, which the audit log leaves out. */
    public static final String ROUTINE = DeclarationController.class.getName() + ".routine";

    private static final int SCHEDULES_MAX = 1_000;
    private static final List<String> MEMBERS = List.of("mode", "options", "tasks", "schedules", "dry_run");
    private static final List<String> OF_TASKS = List.of("max_deliveries", "on_dead");
    private static final List<String> OF_SCHEDULES =
            List.of("cron", "every", "zone", "task", "payload", "key", "headers", "content_type", "expires", "unique");

    private final DeclarationService declarations;
    private final ResourceAccess resources;
    private final AccessControl access;
    private final JsonMapper json;

    DeclarationController(
            DeclarationService declarations, ResourceAccess resources, AccessControl access, JsonMapper json) {
        this.declarations = declarations;
        this.resources = resources;
        this.access = access;
        this.json = json;
    }

    @Operation(
            summary = "Declare a group's options, tasks and schedules",
            description = "Needs read_topic, poll_messages or manage_jobs, and a worker needs poll_messages. It changes"
                    + " options only with manage_topic, and schedules only with manage_jobs and send_messages. It gets"
                    + " 403 if the group lacks a declared limit or schedule that the caller may not set.",
            requestBody =
                    @RequestBody(
                            required = true,
                            content =
                                    @Content(
                                            mediaType = "application/json",
                                            schema = @Schema(implementation = Declare.class))))
    @PostMapping(ApiPaths.GROUP + ApiPaths.DECLARE)
    @ChecksExtras
    Declared declareGroup(HttpServletRequest http, @PathVariable("group_id") String group) throws IOException {
        Topic at = resources.unambiguousTopic(http, AccessControl::readJobs);
        JsonNode body = StrictBody.largeObject(http, MEMBERS);
        Extras.refuseAll(http, new Extras.Known(Set.of(), List.of()));
        body.path("tasks").forEach(task -> Extras.refuseMembers(task.propertyNames(), OF_TASKS, List.of()));
        body.path("schedules").forEach(one -> Extras.refuseMembers(one.propertyNames(), OF_SCHEDULES, List.of()));
        Declaration declared = StrictBody.bind(body, http, json, Declare.class).declaration();
        if (declared.mode() != Mode.ONCE) {
            at = resources.unambiguousTopic(http, AccessControl::pollMessages);
        }
        var worker = new Worker(
                access.caller().userId(),
                http.getRemoteAddr(),
                Objects.requireNonNullElse(http.getHeader(HttpHeaders.USER_AGENT), ""));
        Declaration.Result result = declarations.declare(
                new GroupName(at.stream(), at.topic(), Identifier.parse(group, "group_id")), declared, worker);
        if (declared.dryRun()
                || (declared.mode() == Mode.REPEAT && result.changes().isEmpty())) {
            http.setAttribute(ROUTINE, true);
        }
        return Declared.of(result);
    }

    private static KeptlogException invalid(String reason, String member) {
        return new KeptlogException(ErrorCode.BAD_REQUEST, reason, member);
    }

    @Schema(example = "{\"options\": {\"lease\": \"1m\"}}")
    record Declare(
            @Nullable
            @Schema(
                    description =
                            "A worker says start, and then repeat with the User-Agent of its claims. The default is once, which drops nothing.",
                    allowableValues = {"once", "start", "repeat"})
            String mode,

            @Nullable @Schema(description = "The options that the code names. start is ignored.")
            Map<String, @Nullable OptionText> options,

            @Nullable
            @Schema(
                    description =
                            "A task worker's tasks by name. With this member, a queue gets the defaults of the task libraries that nobody has set.")
            Map<String, @Nullable DeclaredTask> tasks,

            @Nullable @Schema(description = "A worker's schedules by name, at most 1,000.")
            Map<String, @Nullable DeclaredSchedule> schedules,

            @Nullable
            @Schema(
                    description =
                            "For the mode once: changes nothing, and lists the options that differ, whoever may change them.")
            Boolean dryRun) {
        Declaration declaration() {
            Mode chosen = Stream.of(Mode.values())
                    .filter(one -> WireValues.word(one).equals(Objects.requireNonNullElse(mode, "once")))
                    .findAny()
                    .orElseThrow(() -> invalid("'mode' can only be 'once', 'start' or 'repeat'.", "mode"));
            Map<String, Written> written = each(schedules, "schedules", DeclaredSchedule::written);
            boolean isDryRun = Boolean.TRUE.equals(dryRun);
            if (isDryRun && chosen != Mode.ONCE) {
                throw invalid("'dry_run' works only with the mode 'once'.", "dry_run");
            }
            if (!written.isEmpty() && chosen == Mode.ONCE) {
                throw invalid("Only a worker declares 'schedules', with the mode 'start' or 'repeat'.", "schedules");
            }
            if (written.size() > SCHEDULES_MAX) {
                throw invalid("Code can declare at most " + SCHEDULES_MAX + " schedules.", "schedules");
            }
            return new Declaration(
                    chosen,
                    isDryRun,
                    OptionText.texts(options),
                    tasks == null ? null : each(tasks, "tasks", DeclaredTask::task),
                    written);
        }

        private static <W, T> Map<String, T> each(
                @Nullable Map<String, @Nullable W> given, String member, Function<W, T> convert) {
            var converted = new LinkedHashMap<String, T>();
            if (given != null) {
                given.forEach((name, value) -> {
                    if (value == null) {
                        throw invalid("Each member of '" + member + "' must be an object.", member);
                    }
                    converted.put(name, convert.apply(value));
                });
            }
            return converted;
        }
    }

    record DeclaredTask(
            @Nullable @Schema(description = "The task's own limit of tries.")
            Integer maxDeliveries,

            @Nullable @Schema(description = "Whether it has a hook, which needs one more delivery.")
            Boolean onDead) {
        Declaration.Task task() {
            if (maxDeliveries != null && (maxDeliveries < 1 || maxDeliveries == Integer.MAX_VALUE)) {
                throw invalid(
                        "The 'max_deliveries' of a task must be from 1 to " + (Integer.MAX_VALUE - 1) + ".", "tasks");
            }
            return new Declaration.Task(maxDeliveries, Boolean.TRUE.equals(onDead));
        }
    }

    @Schema(description = "The settings of a schedule, as for setting one.")
    record DeclaredSchedule(
            @Nullable String cron,
            @Nullable String every,
            @Nullable String zone,
            @Nullable String task,
            @Nullable String payload,
            @Nullable String key,
            @Nullable Map<String, String> headers,
            @Nullable String contentType,
            @Nullable String expires,
            @Nullable Boolean unique) {
        Written written() {
            Map<String, String> given = Objects.requireNonNullElse(headers, Map.of());
            if (given.values().stream().anyMatch(Objects::isNull)) {
                throw invalid("The value of a header must be a string, not null.", "headers");
            }
            return new Written(
                    cron,
                    every,
                    zone,
                    task,
                    payload,
                    key,
                    given,
                    contentType,
                    null,
                    expires,
                    Boolean.TRUE.equals(unique));
        }
    }

    record Declared(
            List<DeclaredChange> changes,

            @Schema(description = "Sentences for the program's log.")
            List<String> warnings,

            @Schema(description = "All options of the group, as they are now.")
            Map<String, String> options,

            @Schema(
                    description =
                            "The max_deliveries and backoff that the group does not enforce. The worker uses them for each task without its own.")
            Map<String, String> taskDefaults,

            @Schema(description = "A worker repeats its declaration after this time.", example = "15s")
            String repeatAfter) {
        static Declared of(Declaration.Result result) {
            return new Declared(
                    result.changes().stream()
                            .map(one -> new DeclaredChange(
                                    WireValues.word(one.kind()), one.name(), one.from(), one.to(), one.text()))
                            .toList(),
                    result.warnings(),
                    result.options(),
                    result.taskDefaults(),
                    LiveDeclarations.REPEAT.toSeconds() + "s");
        }
    }

    record DeclaredChange(
            @Schema(allowableValues = {"option", "schedule"})
            String kind,

            String name,

            @Schema(description = "An option's value before. For a schedule: running, paused, or empty for none.")
            String from,

            @Schema(description = "The same afterwards.") String to,

            @Schema(description = "A sentence for the program's log.")
            String text) {}
}

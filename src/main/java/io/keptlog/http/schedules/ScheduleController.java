// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.schedules;

import com.google.common.base.Splitter;
import io.keptlog.access.AccessControl;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.catalog.Declarer;
import io.keptlog.domain.catalog.ScheduleEntry;
import io.keptlog.domain.catalog.ScheduleEntry.Settings;
import io.keptlog.http.Preconditions;
import io.keptlog.http.ResourceAccess;
import io.keptlog.http.ResourceAccess.Topic;
import io.keptlog.http.WireValues;
import io.keptlog.http.edge.ApiPaths;
import io.keptlog.http.extras.StrictBody;
import io.keptlog.http.headers.ReplyHeader;
import io.keptlog.http.headers.Warning;
import io.keptlog.http.send.IdempotencyHeader;
import io.keptlog.service.schedules.ScheduleRules;
import io.keptlog.service.schedules.ScheduleService;
import io.swagger.v3.oas.annotations.Operation;
import io.swagger.v3.oas.annotations.Parameter;
import io.swagger.v3.oas.annotations.enums.ParameterIn;
import io.swagger.v3.oas.annotations.media.Content;
import io.swagger.v3.oas.annotations.media.Schema;
import io.swagger.v3.oas.annotations.parameters.RequestBody;
import io.swagger.v3.oas.annotations.tags.Tag;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.springframework.http.HttpHeaders;
import org.springframework.http.HttpStatus;
import org.springframework.web.bind.annotation.DeleteMapping;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.PathVariable;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.PutMapping;
import org.springframework.web.bind.annotation.RequestHeader;
import org.springframework.web.bind.annotation.RequestMapping;
import org.springframework.web.bind.annotation.RequestParam;
import org.springframework.web.bind.annotation.ResponseStatus;
import org.springframework.web.bind.annotation.RestController;
import tools.jackson.databind.json.JsonMapper;

/** Manages the schedules of a topic. */
@Tag(name = "Schedules")
@RestController
@RequestMapping(ApiPaths.TOPIC + "/schedules")
class ScheduleController {
    private static final String TASK = "task";
    private static final String DECLARED_BY = "declared_by";
    private static final List<String> MEMBERS = List.of(
            "cron",
            "every",
            "zone",
            "task",
            "payload",
            "key",
            "headers",
            "content_type",
            "expires",
            "unique",
            "paused",
            "declared_by");

    private final ScheduleService schedules;
    private final ResourceAccess resources;
    private final AccessControl access;
    private final JsonMapper json;

    ScheduleController(ScheduleService schedules, ResourceAccess resources, AccessControl access, JsonMapper json) {
        this.schedules = schedules;
        this.resources = resources;
        this.access = access;
        this.json = json;
    }

    @Operation(
            summary = "List the schedules of a topic",
            description = "Needs read_topic, poll_messages or manage_jobs.")
    @GetMapping
    List<ScheduleInfo> listSchedules(
            HttpServletRequest http,
            @Parameter(description = "Only the schedules of exactly this task.")
                    @RequestParam(name = TASK, required = false)
                    @Nullable
                    String task,
            @Parameter(
                            description =
                                    "Only the schedules of these declarers, with commas between them: code, file, runtime or none.")
                    @RequestParam(name = DECLARED_BY, required = false)
                    @Nullable
                    String declaredBy) {
        Topic at = resources.unambiguousTopic(http, AccessControl::readJobs);
        List<Declarer> declarers = declaredBy == null
                ? List.of(Declarer.values())
                : Splitter.on(',')
                        .trimResults()
                        .splitToStream(declaredBy)
                        .map(one -> declarer(one, DECLARED_BY, Declarer.values()))
                        .toList();
        Predicate<ScheduleEntry> wanted = one -> declarers.contains(one.declarer())
                && (task == null || task.equals(one.settings().task()));
        return schedules.list(at.stream(), at.topic(), wanted).stream()
                .map(ScheduleInfo::of)
                .toList();
    }

    @Operation(summary = "Get a schedule", description = "Needs read_topic, poll_messages or manage_jobs.")
    @GetMapping("/{name}")
    ScheduleInfo getSchedule(
            HttpServletRequest http,
            HttpServletResponse response,
            @Parameter(example = "daily") @PathVariable("name") String name) {
        Topic at = resources.unambiguousTopic(http, AccessControl::readJobs);
        ScheduleService.View view = schedules.get(at.stream(), at.topic(), name);
        ReplyHeader.ETAG.set(response, Preconditions.entityTag(view.entry().settings()));
        return ScheduleInfo.of(view);
    }

    @Operation(
            summary = "Set a schedule",
            description =
                    "Needs manage_jobs and send_messages. Creates the schedule or replaces its settings. It then sends"
                            + " with your permissions, and makes no job for the past. The same settings again are no change.",
            requestBody =
                    @RequestBody(
                            required = true,
                            content =
                                    @Content(
                                            mediaType = "application/json",
                                            schema = @Schema(implementation = SetSchedule.class))))
    @PutMapping("/{name}")
    ScheduleInfo setSchedule(
            HttpServletRequest http,
            HttpServletResponse response,
            @Parameter(example = "daily") @PathVariable("name") String name,
            @Parameter(description = Preconditions.IF_MATCH)
                    @RequestHeader(name = HttpHeaders.IF_MATCH, required = false)
                    @Nullable
                    String ifMatch,
            @Parameter(description = Preconditions.IF_NONE_MATCH)
                    @RequestHeader(name = HttpHeaders.IF_NONE_MATCH, required = false)
                    @Nullable
                    String ifNoneMatch)
            throws IOException {
        Topic at = resources.unambiguousTopic(http, ScheduleController::manageAndSend);
        SetSchedule request = StrictBody.read(http, json, SetSchedule.class, MEMBERS, List::of);
        ScheduleService.Saved saved = schedules.set(
                at.stream(),
                at.topic(),
                name,
                request.written(),
                declarer(request.declaredBy(), DECLARED_BY, Declarer.CODE, Declarer.RUNTIME),
                access.caller().userId(),
                old -> new Preconditions(ifMatch, ifNoneMatch).require("schedule", old));
        Warning.addEach(response, saved.warnings());
        return ScheduleInfo.of(saved.view());
    }

    @Operation(
            summary = "Pause a schedule",
            description = "Needs manage_jobs and send_messages. Sets paused to true, and changes no other setting.",
            requestBody =
                    @RequestBody(
                            content =
                                    @Content(
                                            mediaType = "application/json",
                                            schema = @Schema(implementation = PauseSchedule.class))))
    @PostMapping("/{name}/pause")
    ScheduleInfo pauseSchedule(HttpServletRequest http, @Parameter(example = "daily") @PathVariable("name") String name)
            throws IOException {
        Topic at = resources.unambiguousTopic(http, ScheduleController::manageAndSend);
        PauseSchedule request = StrictBody.read(http, json, PauseSchedule.class, List.of("dropped_by"), List::of);
        Declarer declarer = declarer(request.droppedBy(), "dropped_by", Declarer.CODE);
        int userId = access.caller().userId();
        return ScheduleInfo.of(
                declarer == Declarer.NONE
                        ? schedules.setPaused(at.stream(), at.topic(), name, true, userId)
                        : schedules.drop(at.stream(), at.topic(), name, declarer, userId));
    }

    @Operation(
            summary = "Resume a schedule",
            description = "Needs manage_jobs and send_messages. Sets paused to false, and changes no other setting.")
    @PostMapping("/{name}/resume")
    ScheduleInfo resumeSchedule(
            HttpServletRequest http, @Parameter(example = "daily") @PathVariable("name") String name)
            throws IOException {
        Topic at = resources.unambiguousTopic(http, ScheduleController::manageAndSend);
        var _ = StrictBody.object(http, json, List.of(), List::of);
        return ScheduleInfo.of(schedules.setPaused(
                at.stream(), at.topic(), name, false, access.caller().userId()));
    }

    private static Declarer declarer(@Nullable String written, String member, Declarer... allowed) {
        List<String> words = Stream.of(allowed).map(WireValues::word).toList();
        if (written != null && !words.contains(written)) {
            throw new KeptlogException(
                    ErrorCode.BAD_REQUEST,
                    "'" + member + "' can only be '" + String.join("' or '", words) + "'.",
                    member);
        }
        return written == null ? Declarer.NONE : allowed[words.indexOf(written)];
    }

    @Operation(
            summary = "Run a schedule now",
            description =
                    "Needs manage_jobs and send_messages. Stores one extra job, even if the schedule is paused. The"
                            + " schedule's next, last_job and missed stay as they are.",
            parameters =
                    @Parameter(
                            name = IdempotencyHeader.NAME,
                            in = ParameterIn.HEADER,
                            description =
                                    "Within the topic's idempotency_window, the same key for the same schedule stores nothing and gets the first job.",
                            schema = @Schema(type = "string")))
    @PostMapping("/{name}/run")
    ExtraJob runSchedule(HttpServletRequest http, @Parameter(example = "daily") @PathVariable("name") String name)
            throws IOException {
        Topic at = resources.unambiguousTopic(http, ScheduleController::manageAndSend);
        var _ = StrictBody.object(http, json, List.of(), List::of);
        return ExtraJob.of(schedules.runNow(at.stream(), at.topic(), name, IdempotencyHeader.keyIn(http)));
    }

    @Operation(
            summary = "Delete a schedule",
            description = "Needs manage_jobs and send_messages. The jobs that it has made stay.")
    @DeleteMapping("/{name}")
    @ResponseStatus(HttpStatus.NO_CONTENT)
    void deleteSchedule(
            HttpServletRequest http,
            @Parameter(example = "daily") @PathVariable("name") String name,
            @Parameter(
                            description =
                                    "With runtime, the call is refused if the schedule belongs to code, to a file or to another task.")
                    @RequestParam(name = DECLARED_BY, required = false)
                    @Nullable
                    String declaredBy,
            @Parameter(description = "The schedule's task, for declared_by.")
                    @RequestParam(name = TASK, required = false)
                    @Nullable
                    String task,
            @Parameter(description = Preconditions.IF_MATCH)
                    @RequestHeader(name = HttpHeaders.IF_MATCH, required = false)
                    @Nullable
                    String ifMatch) {
        Topic at = resources.unambiguousTopic(http, ScheduleController::manageAndSend);
        if (task != null && declaredBy == null) {
            throw new KeptlogException(ErrorCode.BAD_REQUEST, "'task' needs declared_by=runtime.", TASK);
        }
        schedules.delete(
                at.stream(),
                at.topic(),
                name,
                declarer(declaredBy, DECLARED_BY, Declarer.RUNTIME),
                task,
                old -> new Preconditions(ifMatch, null).require("schedule", old));
    }

    private static void manageAndSend(AccessControl access, int streamId, int topicId) {
        access.manageJobs(streamId, topicId);
        access.sendMessages(streamId, topicId);
    }

    @Schema(example = "{\"cron\": \"0 6 * * MON-FRI\", \"zone\": \"Europe/Berlin\", \"payload\": \"daily report\"}")
    record SetSchedule(
            @Nullable @Schema(description = "The five fields of Unix, or a name such as @daily. Give this or every.")
            String cron,

            @Nullable @Schema(description = "A duration from 1s up. The times are its multiples since 1970 in UTC.")
            String every,

            @Nullable @Schema(description = "The time zone of cron. The default is UTC.")
            String zone,

            @Nullable @Schema(description = "The task that each job calls. The job gets it as the header keptlog-task.")
            String task,

            @Nullable
            @Schema(
                    description = "The text of each job.",
                    example = "daily report",
                    requiredMode = Schema.RequiredMode.REQUIRED)
            String payload,

            @Nullable @Schema(description = "The key of each job. Without one, the jobs go to partition 0.")
            String key,

            @Nullable Map<String, String> headers,

            @Nullable @Schema(description = "The default is application/json for valid JSON, and otherwise text/plain.")
            String contentType,

            @Nullable
            @Schema(description = "A job that has not begun this long after it was made is skipped, such as 10m.")
            String expires,

            @Nullable
            @Schema(
                    description =
                            "A job is skipped while an earlier one still waits. Its name is the schedule's, which is also its key if it has none.")
            Boolean unique,

            @Nullable
            @Schema(description = "Without it, a paused schedule stays paused. Paused times don't count as missed.")
            Boolean paused,

            @Nullable
            @Schema(
                    description =
                            "Says that a worker's code declares the schedule, or that an application sets it at run time. Neither can change a schedule of the other.",
                    allowableValues = {"code", "runtime"})
            String declaredBy) {
        ScheduleRules.Written written() {
            Map<String, String> given = Objects.requireNonNullElse(headers, Map.of());
            if (given.values().stream().anyMatch(Objects::isNull)) {
                throw new KeptlogException(
                        ErrorCode.BAD_REQUEST, "The value of a header must be a string, not null.", "headers");
            }
            return new ScheduleRules.Written(
                    cron,
                    every,
                    zone,
                    task,
                    payload,
                    key,
                    given,
                    contentType,
                    paused,
                    expires,
                    Boolean.TRUE.equals(unique));
        }
    }

    @Schema(example = "{}")
    record PauseSchedule(
            @Nullable
            @Schema(
                    description =
                            "Pauses the schedule only if code has declared it, and only until it is declared again.",
                    allowableValues = "code")
            String droppedBy) {}

    record ScheduleInfo(
            String name,
            @Nullable String cron,
            @Nullable String every,
            String zone,
            @Nullable String task,
            String payload,
            @Nullable String key,
            Map<String, String> headers,
            @Nullable String contentType,
            @Nullable String expires,
            boolean unique,
            boolean paused,

            @Nullable @Schema(description = "Who has last declared it: file, code or runtime. It is null if none has.")
            String declaredBy,

            @Schema(description = "Whether it is paused only because its declarer has dropped it.")
            boolean dropped,

            @Nullable @Schema(description = "The user with whose permissions it sends; null if that user was deleted.")
            String setBy,

            @Schema(description = "The next five times in ISO 8601; empty while it is paused.")
            List<String> next,

            @Nullable ScheduleJob lastJob,

            @Nullable
            @Schema(description = "How many times have made no job; null while the partition does not answer.")
            Long missed,

            @Nullable @Schema(description = "Why it cannot send, or why its last job is not known.")
            String problem) {
        static ScheduleInfo of(ScheduleService.View view) {
            Settings settings = view.entry().settings();
            ScheduleService.Job last = view.last();
            Declarer declarer = view.entry().declarer();
            return new ScheduleInfo(
                    view.entry().name(),
                    settings.cron(),
                    ScheduleRules.every(settings),
                    settings.zone(),
                    settings.task(),
                    settings.payload(),
                    settings.key(),
                    settings.headers(),
                    settings.contentType(),
                    ScheduleRules.expires(settings),
                    settings.unique(),
                    settings.paused(),
                    declarer == Declarer.NONE ? null : WireValues.word(declarer),
                    view.entry().dropped(),
                    view.user(),
                    view.next(),
                    last == null ? null : ScheduleJob.of(last),
                    view.missed(),
                    view.problem());
        }
    }

    @Schema(description = "A job that a schedule has made.")
    record ScheduleJob(
            @Schema(description = "The value of its header keptlog-scheduled-for.")
            String scheduledFor,

            int partitionId,
            long offset,

            @Schema(description = "The job's state in each group that is known to have it, by the group's name.")
            Map<String, String> states) {
        static ScheduleJob of(ScheduleService.Job job) {
            return new ScheduleJob(job.scheduledFor(), job.partitionId(), job.offset(), job.states());
        }
    }

    @Schema(description = "The job of a schedule that was run now.")
    record ExtraJob(
            @Schema(description = "The value of its header keptlog-scheduled-for.")
            String scheduledFor,

            int partitionId,
            long offset,
            @Schema(description = "Always empty.") Map<String, String> states,

            @Schema(description = "True if an earlier call with the same Idempotency-Key had stored the job.")
            boolean duplicate) {
        static ExtraJob of(ScheduleService.ExtraJob extra) {
            ScheduleService.Job job = extra.job();
            return new ExtraJob(job.scheduledFor(), job.partitionId(), job.offset(), job.states(), extra.duplicate());
        }
    }
}

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.groups;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.keptlog.access.AccessControl;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.Identifier;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.catalog.CallerCheck;
import io.keptlog.domain.claims.ClaimCall.Decide.Action;
import io.keptlog.domain.claims.JobState;
import io.keptlog.domain.message.JobOptions;
import io.keptlog.domain.message.TaskName;
import io.keptlog.http.ResourceAccess;
import io.keptlog.http.ResourceAccess.Topic;
import io.keptlog.http.WireValues;
import io.keptlog.http.edge.ApiPaths;
import io.keptlog.http.extras.ChecksExtras;
import io.keptlog.http.extras.Extras;
import io.keptlog.http.extras.StrictBody;
import io.keptlog.http.headers.Warning;
import io.keptlog.service.groups.Backlogs;
import io.keptlog.service.groups.ClaimService.GroupName;
import io.keptlog.service.groups.FoundJob;
import io.keptlog.service.groups.JobBound;
import io.keptlog.service.groups.JobCancellation;
import io.keptlog.service.groups.JobService;
import io.keptlog.service.groups.JobService.Outcome;
import io.keptlog.service.groups.JobService.Position;
import io.keptlog.service.groups.JobService.Selection;
import io.swagger.v3.oas.annotations.Operation;
import io.swagger.v3.oas.annotations.media.Schema;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import java.io.IOException;
import java.util.Base64;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.PathVariable;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RequestMapping;
import org.springframework.web.bind.annotation.RestController;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;

/** An operator's decisions about the jobs that a group has not finished. {@code openapi-base.yaml} describes the routes. */
@RestController
@ChecksExtras
@RequestMapping(ApiPaths.GROUP + "/jobs")
public class JobController {
    /** The attribute of a request that tells the audit log what was decided. */
    public static final String DECISION = JobController.class.getName() + ".decision";

    static final String BATCH = "batch";

    private static final String JOBS = "jobs";
    private static final String STATE = "state";
    private static final String KEY = "key";
    private static final String TASK = "task";
    private static final String REASON = "reason";
    private static final Extras.Known NO_PARAMETERS = new Extras.Known(Set.of(), List.of());
    private static final Extras.Known OF_A_CANCELLATION = new Extras.Known(Set.of(JobAddresses.ID, BATCH), List.of());

    private final JobService jobs;
    private final Backlogs backlogs;
    private final JobCancellation cancellation;
    private final JobReplies replies;
    private final ResourceAccess resources;

    private final JsonMapper mapper;

    JobController(
            JobService jobs,
            Backlogs backlogs,
            JobCancellation cancellation,
            JobReplies replies,
            ResourceAccess resources,
            JsonMapper mapper) {
        this.jobs = jobs;
        this.backlogs = backlogs;
        this.cancellation = cancellation;
        this.replies = replies;
        this.resources = resources;

        this.mapper = mapper;
    }

    record Decision(
            @Nullable JsonNode jobs,
            @Nullable String state,
            @Nullable JsonNode key,
            @Nullable String reason,
            @Nullable String task,
            @Nullable String bound,
            @Nullable String before,
            @Nullable Long beforeOffset,
            @Nullable Long partitionId,
            @Nullable Boolean dryRun) {
        boolean hasLimit() {
            return before != null || beforeOffset != null;
        }

        boolean onlyCounts() {
            return Boolean.TRUE.equals(dryRun);
        }
    }

    record DecisionReply(
            long count,
            boolean more,

            @JsonInclude(JsonInclude.Include.NON_NULL) @Nullable
            String before,

            @JsonInclude(JsonInclude.Include.NON_NULL) @Nullable
            String bound) {}

    @Operation(hidden = true)
    @PostMapping("/retry")
    DecisionReply retryJobs(
            HttpServletRequest request, HttpServletResponse response, @PathVariable("group_id") String group)
            throws IOException {
        GroupName name = name(request, group, AccessControl::manageJobs);
        Decision body = body(request);
        if (body.hasLimit() && body.state() == null) {
            throw new KeptlogException(
                    ErrorCode.BAD_REQUEST, "A retry of the jobs before a time or an offset needs 'state'.", STATE);
        }
        Selection selection = selection(name, body);
        Outcome outcome = jobs.decide(name, Action.RETRY, selection, body.onlyCounts());
        if (selection.state() == JobState.HELD) {
            Warning.JOBS_HELD.add(
                    response,
                    "A held job cannot pass the earlier one of its key or name. Retry or skip that one, and it follows. A last job follows the open jobs of its batch.");
        } else if (outcome.groupIsPaused() && outcome.count() > 0) {
            Warning.GROUP_PAUSED.add(response, "The group is paused, so these jobs come when it is resumed.");
        }
        return reply(request, body, selection, outcome);
    }

    @Operation(hidden = true)
    @PostMapping("/skip")
    DecisionReply skipJobs(HttpServletRequest request, @PathVariable("group_id") String group) throws IOException {
        GroupName name;
        KeptlogException mayOnlyCancel = null;
        try {
            name = name(request, group, AccessControl::manageJobs);
        } catch (KeptlogException e) {
            if (e.code() != ErrorCode.UNAUTHORIZED) {
                throw e;
            }
            mayOnlyCancel = e;
            name = name(request, group, AccessControl::cancelJobs);
        }
        Decision body = body(request);
        Selection selection = selection(name, body);
        return reply(
                request,
                body,
                selection,
                mayOnlyCancel == null
                        ? backlogs.skip(name, selection, body.onlyCounts())
                        : jobs.cancel(name, selection, body.onlyCounts(), mayOnlyCancel));
    }

    @Operation(hidden = true)
    @PostMapping("/{partition_id}/{offset}/cancel")
    void cancelJob(
            HttpServletRequest request,
            HttpServletResponse response,
            @PathVariable("group_id") String group,
            @PathVariable("partition_id") String partitionId,
            @PathVariable("offset") String offset)
            throws IOException {
        GroupName name = name(request, group, AccessControl::cancelJobs);
        StrictBody.object(request, mapper, List.of(), List::of);
        Extras.refuseAll(request, OF_A_CANCELLATION);
        boolean withBatch = WireValues.flag(JobQueryController.parameter(request, BATCH), BATCH);
        FoundJob job = cancellation.cancel(JobAddresses.of(request, name, partitionId, offset), withBatch);
        request.setAttribute(
                DECISION,
                "the job is " + job.stateName()
                        + (withBatch && job.status().batch() != null ? ", and its batch is cancelled" : ""));
        CallerCheck.current().ifOld();
        replies.one(job, false, response);
    }

    record BoundReply(String bound) {}

    @Operation(hidden = true)
    @GetMapping("/bound")
    BoundReply getJobBound(HttpServletRequest request, @PathVariable("group_id") String group) {
        GroupName name = name(request, group, AccessControl::cancelJobs);
        Extras.refuseAll(request, NO_PARAMETERS);
        JobBound bound = cancellation.presentBound(name);
        CallerCheck.current().ifOld();
        return new BoundReply(bound.text());
    }

    record WaitingJobs(
            @Nullable String name,
            @Nullable String task,
            @Nullable String bound) {}

    record CancelledReply(long count) {}

    @Operation(hidden = true)
    @PostMapping("/cancel-waiting")
    CancelledReply cancelWaitingJobs(HttpServletRequest request, @PathVariable("group_id") String group)
            throws IOException {
        GroupName name = name(request, group, AccessControl::cancelJobs);
        WaitingJobs body =
                StrictBody.read(request, mapper, WaitingJobs.class, List.of("name", TASK, JobBound.MEMBER), List::of);
        Extras.refuseAll(request, NO_PARAMETERS);
        long count = cancellation.cancelWaiting(
                name,
                body.task() == null ? null : TaskName.checked(body.task(), "task"),
                JobOptions.Name.checked(Objects.requireNonNullElse(body.name(), ""), "name"),
                body.bound() == null ? null : JobBound.parse(body.bound()));
        request.setAttribute(DECISION, count + " waiting jobs, by name");
        CallerCheck.current().ifOld();
        return new CancelledReply(count);
    }

    record ClearedReply(
            @Schema(description = "The lost messages that were counted until now.")
            long count) {}

    @Operation(
            tags = "Claims",
            summary = "Set a group's count of lost messages to 0",
            description =
                    "Needs manage_topic. Call it when you have dealt with a loss, to end its finding and its alert. No job is changed.")
    @PostMapping("/clear-lost")
    ClearedReply clearLostJobs(HttpServletRequest request, @PathVariable("group_id") String group) {
        GroupName name = name(request, group, AccessControl::manageTopic);
        Extras.refuseAll(request, NO_PARAMETERS);
        long count = jobs.clearLost(name);
        request.setAttribute(DECISION, count + " lost jobs");
        return new ClearedReply(count);
    }

    /** Keys and reasons can be personal data, so the audit log says only that there were some. */
    private static DecisionReply reply(
            HttpServletRequest request, Decision body, Selection selection, Outcome outcome) {
        JobState state = selection.state();
        Backlogs.Limit before = selection.before();
        request.setAttribute(
                DECISION,
                outcome.count() + " " + (selection.named() != null ? "named" : state != null ? state.wireName() : "due")
                        + " jobs"
                        + (before == null
                                ? ""
                                : ", before "
                                        + Objects.requireNonNullElse(before.time(), "offset " + body.beforeOffset()))
                        + (selection.key() == null ? "" : ", by key")
                        + (selection.reason() == null ? "" : ", by reason")
                        + (selection.task() == null ? "" : ", by task")
                        + (selection.bound() == null ? "" : ", within a bound")
                        + (body.onlyCounts() ? ", dry run" : ""));
        JobBound bound = outcome.bound();
        return new DecisionReply(
                outcome.count(),
                outcome.more(),
                before == null ? null : before.time(),
                bound == null ? null : bound.text());
    }

    private Decision body(HttpServletRequest request) throws IOException {
        Decision body = StrictBody.read(
                request,
                mapper,
                Decision.class,
                List.of(
                        JOBS,
                        STATE,
                        KEY,
                        REASON,
                        TASK,
                        JobBound.MEMBER,
                        Backlogs.BEFORE,
                        Backlogs.BEFORE_OFFSET,
                        Backlogs.PARTITION_ID,
                        "dry_run"),
                List::of);
        Extras.refuseAll(request, NO_PARAMETERS);
        return body;
    }

    private Selection selection(GroupName name, Decision body) {
        if (body.partitionId() != null && !body.hasLimit()) {
            throw new KeptlogException(
                    ErrorCode.BAD_REQUEST, "'partition_id' needs 'before' or 'before_offset'.", Backlogs.PARTITION_ID);
        }
        JsonNode named = body.jobs();
        byte[] key = key(body.key());
        if (named == null || named.isNull()) {
            if (body.state() == null && !body.hasLimit()) {
                throw new KeptlogException(
                        ErrorCode.BAD_REQUEST,
                        "Choose the jobs by 'jobs', or by 'state', 'before' or 'before_offset', with 'task', 'key' and 'reason' if you like.",
                        STATE);
            }
            String bound = body.bound();
            return new Selection(
                    null,
                    state(body.state()),
                    key,
                    body.reason(),
                    limit(name, body),
                    body.task(),
                    bound == null ? null : JobBound.parse(bound));
        }
        if (key != null || body.reason() != null || body.task() != null || body.bound() != null || body.hasLimit()) {
            throw new KeptlogException(
                    ErrorCode.BAD_REQUEST,
                    "'jobs' cannot be combined with 'task', 'key', 'reason', 'bound', 'before' or 'before_offset'.",
                    JOBS);
        }
        if (!named.isArray() || named.isEmpty() || named.size() > JobService.JOBS_MAX) {
            throw invalid(JOBS, "'jobs' must list 1 to " + JobService.JOBS_MAX + " jobs. Choose more by 'state'.");
        }
        // Other members are allowed, so that the jobs of a list can be sent back as they are.
        List<JobService.Named> listed =
                named.valueStream().map(JobController::named).toList();
        return new Selection(listed, state(body.state()), null, null, null, null, null);
    }

    private Backlogs.@Nullable Limit limit(GroupName name, Decision body) {
        String time = body.before();
        Long offset = body.beforeOffset();
        if (time != null && offset != null) {
            throw new KeptlogException(
                    ErrorCode.BAD_REQUEST, "'before' cannot be combined with 'before_offset'.", Backlogs.BEFORE);
        }
        if (body.partitionId() != null && body.partitionId() < 0) {
            throw invalid(Backlogs.PARTITION_ID, "'partition_id' must not be negative.");
        }
        if (time != null) {
            return backlogs.beforeTime(name, time, body.partitionId());
        }
        return offset == null ? null : backlogs.beforeOffset(name, offset, body.partitionId());
    }

    /** A listed job has its id under both names, and a receipt as {@code message_id}. */
    private static JobService.Named named(JsonNode job) {
        JsonNode id = job.path(job.hasNonNull("message_id") ? "message_id" : JobAddresses.ID);
        String text = id.isMissingNode() || id.isNull() ? null : id.asString("");
        return new JobService.Named(
                new Position(number(job, "partition_id"), number(job, "offset")), JobAddresses.expectedId(text, JOBS));
    }

    static long number(JsonNode job, String member) {
        JsonNode value = job.path(member);
        if (!value.isIntegralNumber() || !value.canConvertToLong() || value.longValue() < 0) {
            throw invalid(JOBS, "Each of 'jobs' needs '" + member + "', a whole number that is not negative.");
        }
        return value.longValue();
    }

    /** As an event shows it. A whole number is its digits, as when it is taken from a payload. */
    private static byte @Nullable [] key(@Nullable JsonNode sent) {
        if (sent == null || sent.isNull()) {
            return null;
        }
        if (sent.isString() || sent.isIntegralNumber()) {
            return sent.asString().getBytes(UTF_8);
        }
        String reason = "'key' must be text, or an object whose member 'base64' has its bytes.";
        if (!sent.path("base64").isString()) {
            throw invalid(KEY, reason);
        }
        try {
            return Base64.getDecoder().decode(sent.path("base64").asString());
        } catch (IllegalArgumentException e) {
            throw invalid(KEY, reason);
        }
    }

    private static @Nullable JobState state(@Nullable String text) {
        return text == null
                ? null
                : JobState.parse(text).orElseThrow(() -> invalid(STATE, "'state' must be " + JobState.choices() + "."));
    }

    private static KeptlogException invalid(String field, String reason) {
        return new KeptlogException(ErrorCode.INVALID_FORMAT, reason, field);
    }

    private GroupName name(HttpServletRequest request, String group, ResourceAccess.TopicCheck check) {
        Topic at = resources.topic(request, check);
        return new GroupName(at.stream(), at.topic(), Identifier.parse(group, "group_id"));
    }
}

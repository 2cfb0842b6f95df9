// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.groups;

import io.keptlog.access.AccessControl;
import io.keptlog.domain.Identifier;
import io.keptlog.http.ResourceAccess;
import io.keptlog.http.ResourceAccess.Topic;
import io.keptlog.http.edge.ApiPaths;
import io.keptlog.http.extras.ChecksExtras;
import io.keptlog.http.extras.Extras;
import io.keptlog.service.groups.ClaimService.GroupName;
import io.keptlog.service.groups.JobAddress;
import io.keptlog.service.groups.JobLookup;
import io.keptlog.service.workers.FailureService;
import io.keptlog.service.workers.WorkerService;
import io.swagger.v3.oas.annotations.Operation;
import io.swagger.v3.oas.annotations.Parameter;
import io.swagger.v3.oas.annotations.media.Schema;
import io.swagger.v3.oas.annotations.tags.Tag;
import jakarta.servlet.http.HttpServletRequest;
import java.time.Instant;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.PathVariable;
import org.springframework.web.bind.annotation.RequestParam;
import org.springframework.web.bind.annotation.RestController;

/** The workers of a group, and what they have said about their failures. */
@Tag(name = "Consumer groups")
@RestController
@ChecksExtras
class WorkerController {
    private static final Extras.Known NO_PARAMETERS = new Extras.Known(Set.of(), List.of());

    private final WorkerService workers;
    private final FailureService failures;
    private final JobLookup lookup;
    private final AccessControl access;
    private final ResourceAccess resources;

    WorkerController(
            WorkerService workers,
            FailureService failures,
            JobLookup lookup,
            AccessControl access,
            ResourceAccess resources) {
        this.workers = workers;
        this.failures = failures;
        this.lookup = lookup;
        this.access = access;
        this.resources = resources;
    }

    @Schema(name = "Workers")
    record WorkersReply(
            @Schema(description = "The busiest first; at most 1,000.")
            List<WorkerReply> workers,

            @Schema(description = "false if a broker did not answer, or there is more than can be listed.")
            boolean complete) {}

    @Schema(
            name = "Worker",
            description =
                    "A user at an address with a User-Agent. After a restart, only the user of a running job is known.")
    record WorkerReply(
            @Schema(description = "null if the user was deleted.") @Nullable
            String user,

            @Schema(description = "Only for its own user, and with read_servers.") @Nullable
            String address,

            @Nullable String userAgent,

            @Schema(description = "Its claims that wait for a job.")
            int waiting,

            @Schema(description = "The jobs that it holds.") int running,

            @Schema(description = "The ten of them that it has held longest.")
            List<HeldJob> jobs,

            @Nullable Instant lastSeen) {}

    record HeldJob(
            int partitionId,
            long offset,

            @Schema(description = "When it was claimed.") @Nullable
            Instant since) {}

    @Operation(
            summary = "List a group's workers",
            description =
                    "Needs read_topic, poll_messages or manage_jobs. Lists those that hold jobs, wait for some, or have claimed in the last 90 seconds.")
    @GetMapping(ApiPaths.GROUP + "/workers")
    WorkersReply listWorkers(HttpServletRequest http, @PathVariable("group_id") String group) {
        WorkerService.Listing found = workers.list(name(http, group, NO_PARAMETERS));
        return new WorkersReply(found.workers().stream().map(this::reply).toList(), found.complete());
    }

    private WorkerReply reply(WorkerService.Row row) {
        boolean seesAddress = access.mayReadServers()
                || access.caller().userId() == row.worker().userId();
        return new WorkerReply(
                row.user(),
                seesAddress ? known(row.worker().address()) : null,
                known(row.worker().userAgent()),
                row.waiting(),
                row.running(),
                row.jobs().stream()
                        .map(job -> new HeldJob(job.partitionId(), job.offset(), known(job.sinceMillis())))
                        .toList(),
                known(row.lastSeenMillis()));
    }

    private static @Nullable String known(String text) {
        return text.isEmpty() ? null : text;
    }

    private static @Nullable Instant known(long millis) {
        return millis == 0 ? null : Instant.ofEpochMilli(millis);
    }

    @Schema(name = "JobFailures")
    record FailuresReply(
            @Schema(description = "The newest first; at most ten.")
            List<FailureReply> failures,

            @Schema(description = "false if a broker did not answer.")
            boolean complete) {}

    @Schema(name = "JobFailure")
    record FailureReply(
            Instant time,
            @Nullable String reason,
            @Schema(description = "Such as a stack trace.") String detail) {}

    @Operation(
            summary = "Show the details of a job's failures",
            description =
                    "Needs read_topic, poll_messages or manage_jobs. Lists the releases that had a detail, as far as the server still has them.")
    @GetMapping(ApiPaths.GROUP + "/jobs/{partition_id}/{offset}/failures")
    FailuresReply listJobFailures(
            HttpServletRequest http,
            @PathVariable("group_id") String group,
            @PathVariable("partition_id") String partitionId,
            @Parameter(example = "0", schema = @Schema(type = "integer", format = "int64", minimum = "0"))
                    @PathVariable("offset")
                    String offset,
            @Parameter(
                            description =
                                    "The id of the job's message. If the offset now holds another message, the reply is a 404.")
                    @RequestParam(name = JobAddresses.ID, required = false)
                    @Nullable
                    String id) {
        JobAddress job = JobAddresses.of(http, name(http, group, JobAddresses.ONLY_ID), partitionId, offset);
        lookup.requireId(job);
        FailureService.Found found = failures.find(job.group(), job.partitionId(), job.offset());
        return new FailuresReply(
                found.failures().stream()
                        .map(one -> new FailureReply(
                                Instant.ofEpochMilli(one.timeMillis()), known(one.reason()), one.detail()))
                        .toList(),
                found.complete());
    }

    private GroupName name(HttpServletRequest http, String group, Extras.Known parameters) {
        Topic at = resources.topic(http, AccessControl::readJobs);
        Extras.refuseAll(http, parameters);
        return new GroupName(at.stream(), at.topic(), Identifier.parse(group, "group_id"));
    }
}

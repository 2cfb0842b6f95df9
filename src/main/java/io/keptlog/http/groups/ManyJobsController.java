// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.groups;

import io.keptlog.access.AccessControl;
import io.keptlog.domain.Identifier;
import io.keptlog.domain.catalog.CallerCheck;
import io.keptlog.http.ResourceAccess;
import io.keptlog.http.edge.ApiPaths;
import io.keptlog.http.edge.FastRoute;
import io.keptlog.http.edge.RequestBudget;
import io.keptlog.http.extras.ChecksExtras;
import io.keptlog.service.groups.ClaimService.GroupName;
import io.keptlog.service.groups.JobLookup;
import io.keptlog.service.groups.ManyJobs;
import io.swagger.v3.oas.annotations.Operation;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import java.io.IOException;
import java.time.Duration;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RequestMapping;
import org.springframework.web.bind.annotation.RestController;
import tools.jackson.databind.json.JsonMapper;

/** Looks up, awaits and cancels many jobs with one request. {@code openapi-base.yaml} describes the routes. */
@RestController
@ChecksExtras
@RequestMapping(ApiPaths.GROUP + "/jobs")
class ManyJobsController {
    private final ManyJobs jobs;
    private final JobReplies replies;
    private final AccessControl access;
    private final ResourceAccess resources;
    private final RequestBudget budget;
    private final JsonMapper mapper;

    ManyJobsController(
            ManyJobs jobs,
            JobReplies replies,
            AccessControl access,
            ResourceAccess resources,
            RequestBudget budget,
            JsonMapper mapper) {
        this.jobs = jobs;
        this.replies = replies;
        this.access = access;
        this.resources = resources;
        this.budget = budget;
        this.mapper = mapper;
    }

    @Operation(hidden = true)
    @FastRoute(body = FastRoute.Body.JOB_VALUES)
    @PostMapping("/lookup")
    void lookUpJobs(HttpServletRequest request, HttpServletResponse response) throws IOException {
        GroupName name = name(request, AccessControl::readJobs);
        var body = ManyJobsBody.ofLookup(request, mapper);
        Duration waitFor = body.waitFor();
        if (waitFor == null) {
            reply(jobs.find(name, body.jobs(), body.follows(), body.withPayloads()), body, response);
            return;
        }
        int userId = access.caller().userId();
        var wait = new JobLookup.Wait(waitFor, body.forAll(), userId, step -> {
            // From now on, the places for waiting clients limit the memory of this request.
            RequestBudget.releaseBody(request);
            budget.whileWaiting(userId, step);
        });
        reply(jobs.await(name, body.jobs(), body.follows(), body.withPayloads(), wait), body, response);
    }

    @Operation(hidden = true)
    @PostMapping("/cancel")
    void cancelJobs(HttpServletRequest request, HttpServletResponse response) throws IOException {
        GroupName name = name(request, AccessControl::cancelJobs);
        var body = ManyJobsBody.ofCancellation(request, mapper);
        request.setAttribute(
                JobController.DECISION,
                body.jobs().stream().mapToInt(ManyJobs.Named::count).sum() + " named jobs"
                        + (body.withBatches() ? ", with their batches" : ""));
        reply(jobs.cancel(name, body.jobs(), body.withBatches(), body.withPayloads()), body, response);
    }

    private void reply(ManyJobs.Answers answers, ManyJobsBody body, HttpServletResponse response) throws IOException {
        // The call may have waited for the owner of a partition.
        CallerCheck.current().ifOld();
        replies.many(answers, body, response);
    }

    private GroupName name(HttpServletRequest request, ResourceAccess.TopicCheck check) {
        ResourceAccess.Topic at = resources.topic(request, check);
        return new GroupName(
                at.stream(), at.topic(), Identifier.parse(ClaimController.variable(request, "group_id"), "group_id"));
    }
}

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.groups;

import io.keptlog.access.AccessControl;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.Identifier;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.claims.ClaimCall;
import io.keptlog.domain.claims.ClaimCall.Release.Outcome;
import io.keptlog.domain.claims.Worker;
import io.keptlog.http.ResourceAccess;
import io.keptlog.http.ResourceAccess.Topic;
import io.keptlog.http.WireValues.OptionText;
import io.keptlog.http.edge.ApiPaths;
import io.keptlog.http.edge.FastRoute;
import io.keptlog.http.extras.ChecksExtras;
import io.keptlog.http.extras.Extras;
import io.keptlog.http.extras.StrictBody;
import io.keptlog.http.headers.Warning;
import io.keptlog.service.groups.ClaimService;
import io.keptlog.service.groups.ClaimService.GroupName;
import io.keptlog.service.groups.ClaimService.Receipt;
import io.keptlog.service.groups.JobAddress;
import io.keptlog.service.groups.JobLookup;
import io.keptlog.service.workers.WorkerRegistry;
import io.swagger.v3.oas.annotations.Operation;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.springframework.http.MediaType;
import org.springframework.web.HttpMediaTypeNotAcceptableException;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RequestMapping;
import org.springframework.web.bind.annotation.RestController;
import org.springframework.web.servlet.HandlerMapping;
import tools.jackson.databind.json.JsonMapper;

/** What workers and operators say about claims. The bodies are JSON whatever their content type says, so {@code openapi-base.yaml} describes the routes. */
@RestController
@ChecksExtras
@RequestMapping(ApiPaths.GROUP)
class ClaimController {
    private static final Extras.Known NO_PARAMETERS = new Extras.Known(Set.of(), List.of());
    private static final String OFFSETS = "offsets";

    private final ClaimService claims;
    private final ClaimHandler handler;
    private final WorkHandler work;
    private final WorkerRegistry workers;
    private final FailureDetails details;
    private final WorkerBodies bodies;
    private final JobLookup lookup;
    private final AccessControl access;
    private final ResourceAccess resources;
    private final JsonMapper mapper;

    ClaimController(
            ClaimService claims,
            ClaimHandler handler,
            WorkHandler work,
            WorkerRegistry workers,
            FailureDetails details,
            WorkerBodies bodies,
            JobLookup lookup,
            AccessControl access,
            ResourceAccess resources,
            JsonMapper mapper) {
        this.claims = claims;
        this.handler = handler;
        this.work = work;
        this.workers = workers;
        this.details = details;
        this.bodies = bodies;
        this.lookup = lookup;
        this.access = access;
        this.resources = resources;
        this.mapper = mapper;
    }

    @Operation(hidden = true)
    @FastRoute(body = FastRoute.Body.JOB_VALUES, shareable = true)
    @PostMapping("/claims")
    void claim(HttpServletRequest request, HttpServletResponse response)
            throws IOException, HttpMediaTypeNotAcceptableException {
        handler.serve(group(request, AccessControl::pollMessages), request, response);
    }

    @Operation(hidden = true)
    @FastRoute(body = FastRoute.Body.JOB_VALUES, shareable = true)
    @PostMapping("/work")
    void work(HttpServletRequest request, HttpServletResponse response)
            throws IOException, HttpMediaTypeNotAcceptableException {
        work.serve(group(request, AccessControl::pollMessages), request, response);
    }

    record Ack(@Nullable List<@Nullable Long> offsets) {}

    @Operation(hidden = true)
    @FastRoute(body = FastRoute.Body.JOB_VALUES, shareable = true)
    @PostMapping("/claims/{claim_id}/ack")
    void acknowledge(HttpServletRequest request, HttpServletResponse response) throws IOException {
        GroupName group = group(request, AccessControl::pollMessages);
        WorkerBodies.Report body = bodies.withResults(request, List.of(OFFSETS, WorkerBodies.RESULTS), List::of);
        List<Long> offsets = offsets(bind(body, request, Ack.class).offsets());
        int userId = access.caller().userId();
        String claimId = variable(request, "claim_id");
        Worker worker = ClaimHandler.worker(userId, request);
        Receipt receipt = claims.settle(
                group, claimId, token -> new ClaimCall.Acknowledge(userId, token, offsets, worker, body.values()));
        workers.finished(claimId, receipt.settled().messages());
        ClaimHandler.warnIfNotKept(Warning.RESULT_NOT_KEPT, receipt, response);
        reply(response, receipt);
    }

    record Extend(@Nullable OptionText lease) {}

    @Operation(hidden = true)
    @FastRoute(body = FastRoute.Body.JOB_VALUES, shareable = true)
    @PostMapping("/claims/{claim_id}/extend")
    void extend(HttpServletRequest request, HttpServletResponse response) throws IOException {
        GroupName group = group(request, AccessControl::pollMessages);
        WorkerBodies.Report body = bodies.withProgress(request, response, List.of("lease", WorkerBodies.PROGRESS));
        OptionText lease = bind(body, request, Extend.class).lease();
        Long leaseMillis = ClaimHandler.leaseMillis(textOf(lease));
        int userId = access.caller().userId();
        String claimId = variable(request, "claim_id");
        Receipt receipt =
                claims.settle(group, claimId, token -> new ClaimCall.Extend(userId, token, leaseMillis, body.values()));
        ClaimHandler.warnIfNotKept(Warning.PROGRESS_NOT_KEPT, receipt, response);
        workers.extended(claimId, receipt.settled().leaseMillis());
        reply(response, receipt);
    }

    record Release(
            @Nullable String outcome,
            @Nullable List<@Nullable Long> offsets,
            @Nullable OptionText delay,
            @Nullable OptionText minDelay,
            @Nullable String reason,
            @Nullable String detail) {}

    @Operation(hidden = true)
    @FastRoute(shareable = true)
    @PostMapping("/claims/{claim_id}/release")
    void release(HttpServletRequest request, HttpServletResponse response) throws IOException {
        GroupName group = group(request, AccessControl::pollMessages);
        Release body = body(request, Release.class, "outcome", OFFSETS, "delay", "min_delay", "reason", "detail");
        Outcome outcome = Releases.outcome(Objects.requireNonNullElse(body.outcome(), "retry"));
        if (outcome == null) {
            throw new KeptlogException(
                    ErrorCode.INVALID_FORMAT, "'outcome' must be retry, return, unstarted or reject.", "outcome");
        }
        List<Long> offsets = offsets(body.offsets());
        Releases.Pause pause = Releases.pause(outcome, textOf(body.delay()), textOf(body.minDelay()));
        String reason = Releases.reason(body.reason(), response);
        int userId = access.caller().userId();
        String claimId = variable(request, "claim_id");
        Receipt receipt = claims.settle(
                group,
                claimId,
                token -> new ClaimCall.Release(
                        userId, token, outcome, offsets, pause.delayMillis(), reason, pause.minDelayMillis()));
        String detail = body.detail();
        // A repeated release has no messages.
        if (detail != null && !detail.isBlank() && receipt.settled().messages() > 0) {
            details.keep(group, claimId, offsets, reason, detail, response);
        }
        workers.finished(claimId, receipt.settled().messages());
        reply(response, receipt);
    }

    private static @Nullable String textOf(@Nullable OptionText sent) {
        return sent == null ? null : sent.text();
    }

    @Operation(hidden = true)
    @PostMapping("/blocked/{partition_id}/{offset}/retry")
    void retryBlockedMessage(HttpServletRequest request, HttpServletResponse response) throws IOException {
        unblock(false, request, response);
    }

    @Operation(hidden = true)
    @PostMapping("/blocked/{partition_id}/{offset}/skip")
    void skipBlockedMessage(HttpServletRequest request, HttpServletResponse response) throws IOException {
        unblock(true, request, response);
    }

    private void unblock(boolean skip, HttpServletRequest request, HttpServletResponse response) throws IOException {
        GroupName group = group(request, AccessControl::manageJobs);
        StrictBody.object(request, mapper, List.of(), List::of);
        Extras.refuseAll(request, JobAddresses.ONLY_ID);
        JobAddress job =
                JobAddresses.of(request, group, variable(request, "partition_id"), variable(request, "offset"));
        lookup.requireId(job);
        // No partition ever has 2^63 messages.
        long offset = job.offset() < 0 ? Long.MAX_VALUE : job.offset();
        reply(response, claims.unblock(group, job.partitionId(), new ClaimCall.Unblock(offset, skip)));
    }

    private GroupName group(HttpServletRequest request, ResourceAccess.TopicCheck check) {
        Topic at = resources.topic(request, check);
        return new GroupName(at.stream(), at.topic(), Identifier.parse(variable(request, "group_id"), "group_id"));
    }

    static String variable(HttpServletRequest request, String name) {
        if (request.getAttribute(HandlerMapping.URI_TEMPLATE_VARIABLES_ATTRIBUTE) instanceof Map<?, ?> all
                && all.get(name) instanceof String value) {
            return value;
        }
        throw new IllegalStateException("the path of this request has no " + name);
    }

    private <T> T body(HttpServletRequest request, Class<T> type, String... members) throws IOException {
        T body = StrictBody.read(request, mapper, type, List.of(members), List::of);
        Extras.refuseAll(request, NO_PARAMETERS);
        return body;
    }

    private <T> T bind(WorkerBodies.Report body, HttpServletRequest request, Class<T> type) {
        T rest = StrictBody.bind(body.rest(), request, mapper, type);
        Extras.refuseAll(request, NO_PARAMETERS);
        return rest;
    }

    private static @Nullable List<Long> offsets(@Nullable List<@Nullable Long> sent) {
        if (sent == null) {
            return null;
        }
        if (sent.size() > ClaimCall.MESSAGES_MAX || sent.stream().anyMatch(offset -> offset == null || offset < 0)) {
            throw new KeptlogException(
                    ErrorCode.INVALID_FORMAT,
                    "'offsets' must list at most " + ClaimCall.MESSAGES_MAX + " offsets of the claim's messages.",
                    OFFSETS);
        }
        return sent.stream().map(Objects::requireNonNull).toList();
    }

    /** Also to a worker that accepts only octet streams, because it sends the same headers as with its claim. */
    private void reply(HttpServletResponse response, Receipt receipt) throws IOException {
        byte[] json = mapper.writeValueAsBytes(ReceiptReply.of(receipt));
        response.setContentType(MediaType.APPLICATION_JSON_VALUE);
        response.setContentLength(json.length);
        response.getOutputStream().write(json);
    }
}

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.groups;

import io.keptlog.access.AccessControl;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.ServiceObserver;
import io.keptlog.domain.catalog.CallerCheck;
import io.keptlog.domain.claims.ClaimCall;
import io.keptlog.domain.claims.GroupOptions;
import io.keptlog.domain.claims.Reported;
import io.keptlog.domain.claims.Worker;
import io.keptlog.http.WireValues;
import io.keptlog.http.codec.BinaryForm;
import io.keptlog.http.codec.EventWriter;
import io.keptlog.http.codec.RecordsWriter;
import io.keptlog.http.edge.Accept;
import io.keptlog.http.edge.BufferedReply;
import io.keptlog.http.edge.RequestBudget;
import io.keptlog.http.extras.Extras;
import io.keptlog.http.extras.StrictBody;
import io.keptlog.http.groups.WorkBody.JobName;
import io.keptlog.http.headers.Warning;
import io.keptlog.http.read.ReadEventsHandler;
import io.keptlog.service.groups.ClaimService.ClaimRequest;
import io.keptlog.service.groups.ClaimService.Claimed;
import io.keptlog.service.groups.ClaimService.GroupName;
import io.keptlog.service.groups.WorkService;
import io.keptlog.service.groups.WorkService.Effect;
import io.keptlog.service.groups.WorkService.Refusal;
import io.keptlog.service.groups.WorkService.Slots;
import io.keptlog.service.groups.WorkService.Verdict;
import io.keptlog.service.workers.FailureService;
import io.keptlog.service.workers.WorkerRegistry;
import io.keptlog.service.workers.WorkerService;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.http.MediaType;
import org.springframework.stereotype.Component;
import org.springframework.web.HttpMediaTypeNotAcceptableException;

/**
 * Handles one request of {@code POST …/work}, from its body to its reply. Claims whose reply cannot be written are
 * returned, and do not count. Keeps no state.
 */
@Component
class WorkHandler {
    private static final Logger LOG = LoggerFactory.getLogger(WorkHandler.class);

    private static final String CALL_ID = "call_id";
    private static final String ON_DEAD = "on_dead";
    private static final Extras.Known KNOWN = new Extras.Known(
            Set.of(
                    "slots",
                    "prefetch",
                    CALL_ID,
                    ON_DEAD,
                    "max_bytes",
                    "wait",
                    "lease",
                    "partition_id",
                    ClaimHandler.PREFER,
                    "payload"),
            List.of());
    private static final List<MediaType> OFFERED = List.of(MediaType.APPLICATION_JSON, BinaryForm.MEDIA_TYPE);
    private static final long DEFAULT_MAX_BYTES = 1 << 20;

    private final WorkService work;
    private final WorkerService workers;
    private final WorkerRegistry registry;
    private final FailureDetails details;
    private final AccessControl access;
    private final RequestBudget budget;
    private final EventWriter writer;
    private final RecordsWriter records;
    private final ServiceObserver observer;

    WorkHandler(
            WorkService work,
            WorkerService workers,
            WorkerRegistry registry,
            FailureDetails details,
            AccessControl access,
            RequestBudget budget,
            EventWriter writer,
            RecordsWriter records,
            ServiceObserver observer) {
        this.work = work;
        this.workers = workers;
        this.registry = registry;
        this.details = details;
        this.access = access;
        this.budget = budget;
        this.writer = writer;
        this.records = records;
        this.observer = observer;
    }

    /** @param group where the caller may poll; checked again after each wait */
    void serve(GroupName group, HttpServletRequest request, HttpServletResponse response)
            throws IOException, HttpMediaTypeNotAcceptableException {
        var exchange = new Exchange(group, request, response);
        boolean written = false;
        try {
            exchange.fill(exchange.report());
            exchange.reply();
            written = true;
        } finally {
            if (!written) {
                exchange.takeBack();
            }
        }
    }

    /** Holds what is left of a request after its report, so that the results do not stay in memory meanwhile. */
    private record Wish(Slots slots, Worker worker, boolean isFilled) {}

    private final class Exchange {
        private final GroupName group;
        private final HttpServletRequest request;
        private final HttpServletResponse response;
        private final List<Map<String, Object>> refused = new ArrayList<>();
        private final List<Map<String, Object>> cancelled = new ArrayList<>();
        private List<Claimed> claims = List.of();
        private boolean isBinary;
        private boolean exactBytes;

        Exchange(GroupName group, HttpServletRequest request, HttpServletResponse response) {
            this.group = group;
            this.request = request;
            this.response = response;
        }

        Wish report() throws IOException, HttpMediaTypeNotAcceptableException {
            WorkBody body = WorkBody.parse(StrictBody.text(request), response);
            Extras.refuseAll(request, KNOWN);
            isBinary = Accept.of(request).choose(OFFERED).equals(BinaryForm.MEDIA_TYPE);
            exactBytes = ReadEventsHandler.exactBytes(request.getParameter("payload"));
            Worker worker = ClaimHandler.worker(access.caller().userId(), request);
            var report = new WorkService.Report(worker, body.outcomes, body.extensions, body.unanswered);
            Slots slots = slots(worker.userId(), report.needsVerdict());

            Verdict verdict = work.report(report, slots);
            claims = Objects.requireNonNullElse(verdict.claimed(), List.of());
            keepDetails(verdict.effects(), body);
            verdict.effects().forEach(this::note);
            if (verdict.failure() != null) {
                throw verdict.failure();
            }
            verdict.refused().forEach(this::refuse);
            warn(Warning.RESULT_NOT_KEPT, body.resultNotKept);
            warn(Warning.RESULT_NOT_KEPT, verdict.resultsNotKept());
            warn(Warning.PROGRESS_NOT_KEPT, verdict.progressNotKept());
            return new Wish(slots, worker, verdict.claimed() != null);
        }

        private Slots slots(int userId, boolean hasVerdict) {
            Duration waitFor = ClaimHandler.waitFor(request.getParameter("wait"));
            String maxBytes = request.getParameter("max_bytes");
            String callId = request.getParameter(CALL_ID);
            return new Slots(
                    new ClaimRequest(
                            group,
                            userId,
                            jobCount("slots"),
                            jobCount("prefetch"),
                            maxBytes == null ? DEFAULT_MAX_BYTES : ClaimHandler.maxBytes(maxBytes),
                            hasVerdict ? Duration.ZERO : waitFor,
                            ClaimHandler.leaseMillis(request.getParameter("lease")),
                            ClaimHandler.partition(request, "partition_id"),
                            ClaimHandler.partition(request, ClaimHandler.PREFER)),
                    callId == null ? null : WorkBody.requireCallId(callId, CALL_ID),
                    hasVerdict,
                    WireValues.flag(request.getParameter(ON_DEAD), ON_DEAD));
        }

        private int jobCount(String parameter) {
            return (int)
                    Math.min(ClaimCall.MESSAGES_MAX, WireValues.u32(request.getParameter(parameter), parameter, 0));
        }

        /** Keeps the details of the jobs that this call has released, so a repeated call adds none. */
        private void keepDetails(List<Effect> effects, WorkBody body) {
            var failures = new ArrayList<FailureService.Report>();
            for (Effect one : effects) {
                var alike = new LinkedHashMap<WorkBody.Detail, List<Long>>();
                for (long offset : one.effect().released()) {
                    WorkBody.Detail detail = body.details.get(new JobName(one.claimId(), offset));
                    if (detail != null) {
                        alike.computeIfAbsent(detail, first -> new ArrayList<>())
                                .add(offset);
                    }
                }
                alike.forEach((detail, offsets) -> failures.add(
                        new FailureService.Report(one.claimId(), offsets, detail.reason(), detail.text())));
            }
            details.keep(group, failures, response);
        }

        private void note(Effect one) {
            Reported.Effect effect = one.effect();
            if (effect.leaseMillis() > 0) {
                registry.extended(one.claimId(), effect.leaseMillis());
            } else {
                registry.finished(
                        one.claimId(), effect.done() + effect.released().size());
            }
            effect.cancelled().forEach(offset -> cancelled.add(job(one.claimId(), offset)));
        }

        private void refuse(Refusal refusal) {
            Map<String, Object> members = job(refusal.claimId(), refusal.offset());
            members.put("code", refusal.code());
            members.put("reason", refusal.reason());
            refused.add(members);
        }

        private static Map<String, Object> job(String claimId, @Nullable Long offset) {
            var members = new LinkedHashMap<String, Object>(Map.of("claim_id", claimId));
            if (offset != null) {
                members.put("offset", offset);
            }
            return members;
        }

        private void warn(Warning warning, @Nullable String reason) {
            if (reason != null) {
                warning.add(response, reason);
            }
        }

        void fill(Wish wish) {
            RequestBudget.releaseBody(request);
            if (wish.slots.wanted().maxMessages() > 0) {
                claims = workers.filling(group, wish.worker, () -> wish.isFilled ? claims : search(wish));
            }
        }

        private List<Claimed> search(Wish wish) {
            try {
                List<Claimed> found = ClaimHandler.unlessClientLeaves(
                        budget,
                        wish.worker.userId(),
                        request,
                        response,
                        sleepWrapper -> work.fill(wish.slots, sleepWrapper));
                return Objects.requireNonNullElse(found, List.of());
            } catch (KeptlogException e) {
                if (!wish.slots.hasVerdict()) {
                    throw e;
                }
                LOG.debug("A worker gets its verdict without jobs, and its next call gets the error: {}", e.reason());
                return List.of();
            }
        }

        void reply() throws IOException {
            if (!claims.isEmpty()) {
                // The claims may have waited for the owner of a partition.
                CallerCheck.current().ifOld();
                if (request.getAttribute(BufferedReply.ATTRIBUTE) instanceof BufferedReply buffered) {
                    buffered.ifUnsent(this::takeBack);
                }
            }
            try {
                write();
            } catch (KeptlogException e) {
                if (e.code() != ErrorCode.PARTITION_NOT_FOUND || response.isCommitted() || claims.isEmpty()) {
                    throw e;
                }
                // A purge has taken a claim along with its messages.
                response.resetBuffer();
                takeBack();
                claims = List.of();
                write();
            }
            claims.forEach(claim -> observer.claimed(claim.grant().offsets().length));
        }

        private void write() throws IOException {
            GroupOptions options = work.optionsOf(group);
            var members = new EventWriter.WorkMembers(
                    refused, cancelled, WireValues.word(options.order()), options.maxDeliveries());
            var body = new ShortReply(response);
            if (isBinary) {
                response.setContentType(BinaryForm.TYPE);
                records.writeClaims(members, claims, body);
            } else {
                response.setContentType(MediaType.APPLICATION_JSON_VALUE);
                writer.writeClaims(members, claims, exactBytes, body);
            }
            body.finish();
            // Otherwise a short reply is sent, and fails, only after the handler has returned.
            response.getOutputStream().flush();
        }

        void takeBack() {
            for (Claimed claim : claims) {
                claim.withdraw().run();
                registry.finished(claim.claimId(), Integer.MAX_VALUE);
            }
        }
    }
}

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.groups;

import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.message.PastedId;
import io.keptlog.http.codec.MessageIds;
import io.keptlog.http.extras.Extras;
import io.keptlog.http.extras.StrictBody;
import io.keptlog.service.groups.JobService.Position;
import io.keptlog.service.groups.ManyJobs;
import io.keptlog.service.groups.MessageSearch;
import jakarta.servlet.http.HttpServletRequest;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.UUID;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;

/**
 * The body of a call for many jobs.
 *
 * @param waitFor null if the call answers for open jobs too
 * @param follows whether the survivor answers for a job that has given way
 * @param withBatches whether a cancellation includes the open jobs of each last job's batch
 */
record ManyJobsBody(
        List<ManyJobs.Named> jobs,
        boolean withPayloads,
        boolean exactBytes,
        boolean details,
        @Nullable Duration waitFor,
        boolean forAll,
        boolean follows,
        boolean withBatches) {
    private static final String JOBS = "jobs";
    private static final String PAYLOAD = "payload";
    private static final String DETAILS = "details";
    private static final String WAIT = "wait";
    private static final String UNTIL = "until";
    private static final String PARTITION_ID = "partition_id";
    private static final String OFFSET = "offset";
    private static final String COUNT = "count";
    private static final List<String> OF_A_JOB = List.of(JobAddresses.ID, PARTITION_ID, OFFSET, COUNT);
    private static final Extras.Known NO_PARAMETERS = new Extras.Known(Set.of(), List.of());

    static ManyJobsBody ofLookup(HttpServletRequest request, JsonMapper mapper) throws IOException {
        List<String> members = List.of(JOBS, PAYLOAD, DETAILS, WAIT, UNTIL, JobQueryController.FOLLOW);
        return read(request, mapper, members, ManyJobs.LOOKED_UP_MAX);
    }

    static ManyJobsBody ofCancellation(HttpServletRequest request, JsonMapper mapper) throws IOException {
        return read(request, mapper, List.of(JOBS, PAYLOAD, DETAILS, JobController.BATCH), ManyJobs.CANCELLED_MAX);
    }

    private static ManyJobsBody read(HttpServletRequest request, JsonMapper mapper, List<String> members, int max)
            throws IOException {
        JsonNode body = StrictBody.readLarge(request, mapper, JsonNode.class, members);
        Extras.refuseAll(request, NO_PARAMETERS);
        String payload = choice(body, PAYLOAD, "none", "base64");
        String until = choice(body, UNTIL, "any", "all");
        if (until != null && !body.hasNonNull(WAIT)) {
            throw invalid(UNTIL, "'until' needs 'wait'.");
        }
        return new ManyJobsBody(
                jobs(body.path(JOBS), max),
                !"none".equals(payload),
                "base64".equals(payload),
                flag(body, DETAILS, true),
                body.hasNonNull(WAIT) ? ClaimHandler.waitFor(body.path(WAIT).asString("")) : null,
                "all".equals(until),
                flag(body, JobQueryController.FOLLOW, false),
                flag(body, JobController.BATCH, false));
    }

    private static boolean flag(JsonNode body, String member, boolean absent) {
        if (body.hasNonNull(member) && !body.path(member).isBoolean()) {
            throw invalid(member, "'" + member + "' must be true or false.");
        }
        return body.hasNonNull(member) ? body.path(member).booleanValue() : absent;
    }

    private static @Nullable String choice(JsonNode body, String member, String one, String other) {
        String text = body.hasNonNull(member) ? body.path(member).asString("") : null;
        if (text != null && !text.equals(one) && !text.equals(other)) {
            throw invalid(member, "'" + member + "' must be " + one + " or " + other + ".");
        }
        return text;
    }

    private static List<ManyJobs.Named> jobs(JsonNode listed, int max) {
        List<ManyJobs.Named> jobs =
                listed.isArray() ? listed.valueStream().map(ManyJobsBody::job).toList() : List.of();
        if (jobs.isEmpty() || jobs.stream().mapToLong(ManyJobs.Named::count).sum() > max) {
            throw invalid(JOBS, "'jobs' must list 1 to " + max + " jobs. A range counts with each of its jobs.");
        }
        return jobs;
    }

    private static ManyJobs.Named job(JsonNode job) {
        Extras.refuseMembers(job.propertyNames(), OF_A_JOB, List.of());
        MessageSearch id = job.hasNonNull(JobAddresses.ID) ? id(job.path(JobAddresses.ID)) : MessageSearch.ANY;
        if (!job.hasNonNull(PARTITION_ID) && !job.hasNonNull(OFFSET) && !job.hasNonNull(COUNT)) {
            if (id.id() == null) {
                throw invalid(JOBS, "Each of 'jobs' must be an object with 'id', or with 'partition_id' and 'offset'.");
            }
            return new ManyJobs.Named(null, 1, id);
        }
        var position = new Position(JobController.number(job, PARTITION_ID), JobController.number(job, OFFSET));
        long count = job.hasNonNull(COUNT) ? JobController.number(job, COUNT) : 1;
        if (count == 0 || position.offset() > Long.MAX_VALUE - count) {
            throw invalid(JOBS, "The 'count' of a range must be at least 1, and its offsets must be below 2^63 - 1.");
        }
        return new ManyJobs.Named(position, Math.clamp(count, 1, Integer.MAX_VALUE), id);
    }

    private static MessageSearch id(JsonNode sent) {
        String text = sent.asString("");
        UUID id = MessageIds.parse(text);
        if (id == null) {
            throw invalid(
                    JOBS,
                    "The 'id' of a job must be the whole id of its message, such as the message_id of its receipt.");
        }
        return new MessageSearch(id, new PastedId(text, text, id), null);
    }

    private static KeptlogException invalid(String field, String reason) {
        return new KeptlogException(ErrorCode.INVALID_FORMAT, reason, field);
    }
}

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.codec;

import com.google.common.base.Strings;
import io.keptlog.domain.claims.BatchCounts;
import io.keptlog.domain.claims.DeadLetterHeaders;
import io.keptlog.domain.claims.ExpiredLease;
import io.keptlog.domain.claims.JobLabel;
import io.keptlog.domain.claims.JobPage;
import io.keptlog.domain.claims.JobPage.Listed;
import io.keptlog.domain.claims.JobResult;
import io.keptlog.domain.claims.JobWait;
import io.keptlog.domain.claims.QueueEntry;
import io.keptlog.domain.claims.Skip;
import io.keptlog.domain.claims.Worker;
import io.keptlog.domain.message.BufferPool;
import io.keptlog.domain.message.EventAttributes;
import io.keptlog.domain.message.RecordReader;
import io.keptlog.domain.message.Slice.Gap;
import io.keptlog.service.groups.FoundJob;
import io.keptlog.service.groups.FrameworkTask;
import io.keptlog.service.groups.JobMessages;
import io.keptlog.service.groups.JobService;
import io.keptlog.service.workers.EndingLog;
import io.keptlog.service.workers.Failure;
import io.keptlog.service.workers.JobDetails;
import java.io.IOException;
import java.io.OutputStream;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.UUID;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;
import tools.jackson.databind.node.ObjectNode;

/**
 * Writes jobs as events with further members. A job whose message is gone has only its position and, if it has a result, its id and task beside those members.
 * Thread-safe. All methods leave the stream open, and fail as those of {@link PollWriter} do.
 */
public final class JobWriter {
    private final BufferPool pool;

    public JobWriter(BufferPool pool) {
        this.pool = pool;
    }

    /**
     * How a caller gets to see jobs.
     *
     * @param exactBytes whether every payload is written as base64
     * @param withGroup whether each job names its topic and its group
     * @param seesAddress says whose addresses the caller may see
     */
    public record View(boolean withPayloads, boolean exactBytes, boolean withGroup, Predicate<Worker> seesAddress) {}

    /** Writes a page of unfinished jobs. */
    public void writeUnfinished(
            List<JobService.Part> parts, @Nullable String cursor, boolean exactBytes, OutputStream out)
            throws IOException {
        try (var buffer = new ReplyBuffer(pool, out)) {
            var json = new EventJson(buffer, pool, exactBytes);
            buffer.put("{\"jobs\":[");
            for (int i = 0; i < parts.size(); i++) {
                buffer.put(i == 0 ? "" : ",");
                jobs(parts.get(i), json, buffer);
            }
            buffer.put(cursor == null ? "]}" : "],\"cursor\":\"" + cursor + "\"}");
            buffer.finish();
        }
    }

    private static void jobs(JobService.Part part, EventJson json, ReplyBuffer buffer) throws IOException {
        int[] next = {0};
        List<Gap> _ = part.messages().forEach((index, message, attributes) -> {
            goneJobs(part, next[0], index, json, buffer);
            json.open(part.partitionId(), part.jobs().get(index).offset(), message, attributes);
            describeMessage(message, attributes, part.sourceQueue().apply(attributes), json, buffer);
            endJob(part, index, json, buffer);
            next[0] = index + 1;
        });
        goneJobs(part, next[0], part.jobs().size(), json, buffer);
    }

    private static void goneJobs(JobService.Part part, int from, int to, EventJson json, ReplyBuffer buffer)
            throws IOException {
        for (int index = from; index < to; index++) {
            json.position(part.partitionId(), part.jobs().get(index).offset());
            endJob(part, index, json, buffer);
        }
    }

    private static void endJob(JobService.Part part, int index, EventJson json, ReplyBuffer buffer) throws IOException {
        Listed job = part.jobs().get(index);
        describeUnfinished(job, job.userId() == null ? null : part.users().get(job.userId()), json, buffer);
        buffer.put(index + 1 < part.jobs().size() ? "}," : "}");
    }

    public void writeOne(JobDetails.Report job, View view, OutputStream out) throws IOException {
        try (var buffer = new ReplyBuffer(pool, out)) {
            job(job, view, new EventJson(buffer, pool, view.exactBytes), buffer);
            buffer.finish();
        }
    }

    /** @param members the members of the page beside {@code jobs} */
    public void writePage(List<JobDetails.Report> jobs, ObjectNode members, View view, OutputStream out)
            throws IOException {
        try (var buffer = new ReplyBuffer(pool, out)) {
            var json = new EventJson(buffer, pool, view.exactBytes);
            buffer.put("{\"jobs\":[");
            for (int i = 0; i < jobs.size(); i++) {
                buffer.put(i == 0 ? "" : ",");
                job(jobs.get(i), view, json, buffer);
            }
            endPage(members, buffer);
        }
    }

    private static void endPage(ObjectNode members, ReplyBuffer buffer) throws IOException {
        buffer.put(']');
        for (Map.Entry<String, JsonNode> member : members.properties()) {
            buffer.put(",\"" + member.getKey() + "\":");
            buffer.put(JsonMapper.shared().writeValueAsBytes(member.getValue()));
        }
        buffer.put('}');
        buffer.finish();
    }

    private static void job(JobDetails.Report report, View view, EventJson json, ReplyBuffer buffer)
            throws IOException {
        FoundJob job = report.job();
        List<Gap> gone = job.messages()
                .forEach((index, message, attributes) -> begin(job, message, attributes, view, json, buffer));
        if (!gone.isEmpty()) {
            beginWithoutMessage(job, json);
        }
        end(report, view, json, buffer);
    }

    /** @param index the job's number in its request */
    public record Answer(int index, JobDetails.Report report) {}

    /**
     * Writes the reply of a call for many jobs.
     *
     * @param jobs by partition and offset, so that their messages can be read together
     * @param errors the answers for the other jobs
     * @param members the members of the reply beside {@code jobs}
     */
    public void writeAnswers(
            List<Answer> jobs, List<ObjectNode> errors, ObjectNode members, View view, OutputStream out)
            throws IOException {
        try (var buffer = new ReplyBuffer(pool, out)) {
            var json = new EventJson(buffer, pool, view.exactBytes);
            buffer.put("{\"jobs\":[");
            int from = 0;
            for (int to = 1; to <= jobs.size(); to++) {
                if (to == jobs.size()
                        || !follows(
                                jobs.get(to).report.job(),
                                jobs.get(to - 1).report.job())) {
                    buffer.put(from == 0 ? "" : ",");
                    answers(jobs.subList(from, to), view, json, buffer);
                    from = to;
                }
            }
            for (int i = 0; i < errors.size(); i++) {
                buffer.put(i == 0 && jobs.isEmpty() ? "" : ",");
                buffer.put(JsonMapper.shared().writeValueAsBytes(errors.get(i)));
            }
            endPage(members, buffer);
        }
    }

    private static boolean follows(FoundJob job, FoundJob previous) {
        return job.partitionId() == previous.partitionId() && job.offset() > previous.offset();
    }

    private static void answers(List<Answer> run, View view, EventJson json, ReplyBuffer buffer) throws IOException {
        int[] next = {0};
        List<Gap> _ = JobMessages.joined(
                        run.stream().map(one -> one.report.job().messages()).toList())
                .forEach((index, message, attributes) -> {
                    goneAnswers(run, next[0], index, view, json, buffer);
                    begin(run.get(index).report.job(), message, attributes, view, json, buffer);
                    endAnswer(run, index, view, json, buffer);
                    next[0] = index + 1;
                });
        goneAnswers(run, next[0], run.size(), view, json, buffer);
    }

    private static void goneAnswers(List<Answer> run, int from, int to, View view, EventJson json, ReplyBuffer buffer)
            throws IOException {
        for (int index = from; index < to; index++) {
            FoundJob job = run.get(index).report.job();
            beginWithoutMessage(job, json);
            endAnswer(run, index, view, json, buffer);
        }
    }

    private static void endAnswer(List<Answer> run, int index, View view, EventJson json, ReplyBuffer buffer)
            throws IOException {
        buffer.put(",\"index\":" + run.get(index).index);
        end(run.get(index).report, view, json, buffer);
        buffer.put(index + 1 < run.size() ? "," : "");
    }

    private static void begin(
            FoundJob job,
            RecordReader message,
            EventAttributes attributes,
            View view,
            EventJson json,
            ReplyBuffer buffer)
            throws IOException {
        if (view.withPayloads) {
            json.open(job.partitionId(), job.offset(), message, attributes);
        } else {
            json.describe(job.partitionId(), job.offset(), message, attributes);
        }
        describeMessage(message, attributes, job.sourceQueue().apply(attributes), json, buffer);
    }

    /** Leaves out the time, although the label has it, because clients take a job with a time for one with a payload. */
    private static void beginWithoutMessage(FoundJob job, EventJson json) throws IOException {
        json.position(job.partitionId(), job.offset());
        JobLabel label = job.status().label();
        if (label != null) {
            json.identify(label.id().getMostSignificantBits(), label.id().getLeastSignificantBits());
            json.text("message_id", label.id().toString());
            optional("task", label.task(), json);
        }
    }

    private static void end(JobDetails.Report report, View view, EventJson json, ReplyBuffer buffer)
            throws IOException {
        FoundJob job = report.job();
        if (view.withGroup) {
            QueueEntry queue = job.group().options().queue();
            json.text("topic", job.topic().name());
            json.text("group", job.group().name());
            buffer.put(",\"topic_id\":" + job.topic().id() + ",\"group_id\":"
                    + job.group().id());
            optional("queue", queue == null ? null : queue.name(), json);
        }
        Listed open = job.status().open();
        if (open != null) {
            describeUnfinished(open, report.user(), json, buffer);
        } else {
            describeFinished(report, view, json, buffer);
        }
        BatchCounts batch = job.status().batch();
        if (batch != null) {
            buffer.put(
                    ",\"batch\":{\"from_offset\":" + batch.fromOffset() + ",\"total\":" + batch.total() + ",\"done\":"
                            + batch.done() + ",\"failed\":" + batch.failed() + ",\"open\":" + batch.open() + "}");
        }
        JobWait wait = job.status().waiting();
        if (wait != null) {
            describeWait(wait, json, buffer);
        }
        List<Failure> failures = report.failures();
        if (failures != null) {
            failures(failures, json, buffer);
        }
        buffer.put('}');
    }

    private static void describeMessage(
            RecordReader message,
            EventAttributes attributes,
            @Nullable String sourceQueue,
            EventJson json,
            ReplyBuffer buffer)
            throws IOException {
        json.text("message_id", new UUID(message.idHigh(), message.idLow()).toString());
        optional("source_queue", sourceQueue, json);
        buffer.put(DeadLetterHeaders.nameExpiredLease(attributes) ? ",\"source_lease_expired\":true" : "");
        FrameworkTask task = FrameworkTask.of(message);
        if (task != null) {
            json.text("task", task.name());
            optional("task_id", task.id(), json);
            optional("task_args", task.args(), json);
            optional("task_kwargs", task.kwargs(), json);
        }
    }

    private static void describeUnfinished(Listed job, @Nullable String user, EventJson json, ReplyBuffer buffer)
            throws IOException {
        json.text("state", job.state().wireName());
        buffer.put(",\"delivery_count\":" + job.deliveries());
        if (job.dueMillis() != null) {
            json.time("due", job.dueMillis());
        }
        optional("reason", job.reason(), json);
        buffer.put(ExpiredLease.REASON.equals(job.reason()) ? ",\"lease_expired\":true" : "");
        buffer.put(job.heldBy() == null ? "" : ",\"held_by\":" + job.heldBy());
        optional("user", user, json);
        buffer.put(job.moved() ? ",\"moved\":true" : "");
        JobPage.Running running = job.running();
        if (running != null) {
            if (running.startedMillis() != null) {
                json.time("started", running.startedMillis());
            }
            if (running.progress() != null) {
                buffer.put(",\"progress\":");
                buffer.put(running.progress());
            }
            buffer.put(running.cancelled() ? ",\"cancelled\":true" : "");
        }
    }

    private static void describeWait(JobWait wait, EventJson json, ReplyBuffer buffer) throws IOException {
        JobWait.Cause cause = wait.cause();
        optional("waits_for", cause == null ? null : cause.wireName(), json);
        buffer.put(wait.behind() == null ? "" : ",\"waits_behind\":" + wait.behind());
        buffer.put(wait.lastJob() == null ? "" : ",\"last_job\":" + wait.lastJob());
        offsets("open_in_batch", wait.openInBatch(), buffer);
        offsets("failed_in_batch", wait.failedInBatch(), buffer);
    }

    private static void offsets(String member, List<Long> offsets, ReplyBuffer buffer) throws IOException {
        if (!offsets.isEmpty()) {
            buffer.put(",\"" + member + "\":");
            buffer.put(JsonMapper.shared().writeValueAsBytes(offsets));
        }
    }

    private static void describeFinished(JobDetails.Report report, View view, EventJson json, ReplyBuffer buffer)
            throws IOException {
        json.text("state", report.job().stateName());
        Skip skip = report.job().status().skip();
        if (skip != null) {
            json.text("skip_reason", skip.cause().wireName());
            buffer.put(skip.survivor() == null ? "" : ",\"gave_way_to\":" + skip.survivor());
            optional("gave_way_to_id", Objects.toString(report.job().survivorId(), null), json);
        }
        JobResult result = report.job().status().result();
        String resultError = result == null ? null : result.error();
        optional("result_error", resultError, json);
        if (result != null && resultError == null) {
            buffer.put(result.wasKept() ? ",\"result\":" : ",\"result_gone\":true");
            buffer.put(result.json());
        }
        EndingLog.Detail ending = report.ending();
        if (ending == null) {
            return;
        }
        json.time("ended", ending.timeMillis());
        buffer.put(",\"delivery_count\":" + ending.deliveries());
        optional("user", report.user(), json);
        Worker worker = ending.worker();
        if (worker != null) {
            optional("user_agent", Strings.emptyToNull(worker.userAgent()), json);
            optional("address", view.seesAddress.test(worker) ? Strings.emptyToNull(worker.address()) : null, json);
        }
    }

    private static void failures(List<Failure> failures, EventJson json, ReplyBuffer buffer) throws IOException {
        buffer.put(",\"failures\":[");
        for (int i = 0; i < failures.size(); i++) {
            Failure failure = failures.get(i);
            buffer.put(i == 0 ? "{\"detail\":" : ",{\"detail\":");
            buffer.put(JsonMapper.shared().writeValueAsBytes(failure.detail()));
            json.time("time", failure.timeMillis());
            if (failure.reason().isEmpty()) {
                buffer.put(",\"reason\":null");
            } else {
                json.text("reason", failure.reason());
            }
            buffer.put('}');
        }
        buffer.put(']');
    }

    private static void optional(String member, @Nullable String text, EventJson json) throws IOException {
        if (text != null) {
            json.text(member, text);
        }
    }
}

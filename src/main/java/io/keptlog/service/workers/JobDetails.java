// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.workers;

import io.keptlog.domain.Deadline;
import io.keptlog.domain.ReplyMemory;
import io.keptlog.domain.catalog.UserEntry;
import io.keptlog.domain.claims.JobEnd;
import io.keptlog.domain.claims.JobPage;
import io.keptlog.domain.claims.JobResult;
import io.keptlog.domain.claims.JobStatus;
import io.keptlog.domain.claims.Worker;
import io.keptlog.service.groups.FoundJob;
import io.keptlog.storage.AllBrokers;
import io.keptlog.storage.Catalog;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.function.BinaryOperator;
import java.util.function.IntFunction;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Adds to jobs what the brokers still know of their ends and their failures. A broker that does not answer in time
 * only leaves its details out. Thread-safe.
 */
public final class JobDetails {
    /** The time for all details of one reply. */
    private static final int ASKING_MAX_MILLIS = 1_500;

    /** The heap of one ending, or of one failure without its texts. */
    private static final int DETAIL_BYTES = 150;

    /** However little memory a reply has left, it may have this much text of failures. */
    private static final int FAILURES_MIN_CHARS = 16 << 10;

    private final Catalog catalog;
    private final FailureService failures;
    private final AllBrokers.Query<Request, Reply> query;

    /** @param endedMillis the Unix time at which the only job has ended, if its result tells; otherwise null */
    record Request(
            String group,
            List<EndingLog.Job> jobs,
            @Nullable Long endedMillis) {}

    record Reply(List<EndingLog.Detail> details) {}

    /**
     * @param ending null if the job is unfinished, or the details of its end are no longer kept
     * @param user the name of the user who has the job or has acknowledged it; null if that is not known
     * @param failures the newest first; null if they were not asked for
     */
    public record Report(
            FoundJob job,
            EndingLog.@Nullable Detail ending,
            @Nullable String user,
            @Nullable List<Failure> failures) {
        /** Returns about how much heap the details take beside the job. */
        public long detailBytes() {
            long ofFailures = failures == null
                    ? 0
                    : failures.stream()
                            .mapToLong(one -> DETAIL_BYTES
                                    + (long) Character.BYTES
                                            * (one.reason().length()
                                                    + one.detail().length()))
                            .sum();
            return ofFailures + (ending == null ? 0 : DETAIL_BYTES);
        }
    }

    /** @param hasAllFailures false if a broker did not answer, so that failures may be missing */
    public record Reports(List<Report> jobs, boolean hasAllFailures) {}

    public JobDetails(Catalog catalog, EndingLog endings, FailureService failures, Optional<AllBrokers> brokers) {
        this.catalog = catalog;
        this.failures = failures;
        query = brokers.orElse(AllBrokers.ONLY_THIS)
                .register(
                        "endings",
                        Request.class,
                        Reply.class,
                        request -> new Reply(endings.find(request.group, request.jobs, request.endedMillis)));
    }

    /** Returns a report for each job, in the same order. */
    public List<Report> of(List<FoundJob> jobs, boolean withFailures) {
        var deadline = Deadline.inMillis(ASKING_MAX_MILLIS);
        return reports(jobs, index -> withFailures ? failuresOf(jobs.get(index), deadline) : null, deadline);
    }

    /**
     * Returns the reports of the first jobs, with their failures. It leaves out the later jobs if those failures are large.
     *
     * @param jobs of one group
     * @param heldBytes what the reply already needs of its {@link ReplyMemory}
     */
    public Reports ofFirst(List<FoundJob> jobs, long heldBytes) {
        if (jobs.stream().noneMatch(job -> job.status().mayHaveFailed())) {
            return new Reports(
                    jobs.stream().map(job -> report(job, null, List.of())).toList(), true);
        }
        long wantedChars = Math.min(
                FailureService.REPLY_MAX_CHARS,
                (long) jobs.size() * FailureService.LISTED_MAX * Failure.DETAIL_MAX_BYTES);
        long roomBytes = ReplyMemory.current().growTowards(heldBytes + Character.BYTES * wantedChars) - heldBytes;
        FailureService.OfJobs found = failures.findFirst(
                groupOf(jobs.getFirst()),
                jobs.stream()
                        .map(job -> new FailureCodec.Job(
                                job.partitionId(), job.partition().incarnation(), job.offset()))
                        .toList(),
                Math.clamp(roomBytes / Character.BYTES, FAILURES_MIN_CHARS, FailureService.REPLY_MAX_CHARS),
                Deadline.inMillis(ASKING_MAX_MILLIS));
        List<FoundJob> first = jobs.subList(0, found.failures().size());
        IntFunction<@Nullable List<Failure>> failed = index ->
                jobs.get(index).status().mayHaveFailed() ? found.failures().get(index) : List.of();
        return new Reports(reports(first, failed, Deadline.inMillis(ASKING_MAX_MILLIS)), found.complete());
    }

    /** Returns a report for each job that has only what its group knows. It asks no broker, and reads no file. */
    public Reports without(List<FoundJob> jobs) {
        return new Reports(jobs.stream().map(job -> report(job, null, null)).toList(), true);
    }

    private List<Report> reports(List<FoundJob> jobs, IntFunction<@Nullable List<Failure>> failed, Deadline deadline) {
        JobResult result = jobs.size() == 1 ? jobs.getFirst().status().result() : null;
        Long endedMillis = result != null && result.wasKept() ? Long.valueOf(result.endedMillis()) : null;
        var endings = new HashMap<String, Map<EndingLog.Job, EndingLog.Detail>>();
        jobs.stream()
                .filter(job -> job.status().end() != null && job.status().end() != JobEnd.FINISHED)
                .filter(job -> job.status().skip() == null)
                .collect(Collectors.groupingBy(
                        job -> groupOf(job).fileName(), Collectors.mapping(JobDetails::idOf, Collectors.toList())))
                .forEach((group, ended) -> endings.put(
                        group,
                        newest(new Request(group, ended.stream().distinct().toList(), endedMillis), deadline)));
        var reports = new ArrayList<Report>(jobs.size());
        for (FoundJob job : jobs) {
            EndingLog.Detail ending =
                    endings.getOrDefault(groupOf(job).fileName(), Map.of()).get(idOf(job));
            reports.add(report(job, ending, failed.apply(reports.size())));
        }
        return reports;
    }

    private Map<EndingLog.Job, EndingLog.Detail> newest(Request request, Deadline deadline) {
        return query.ask(request, deadline).replies().stream()
                .flatMap(reply -> reply.details.stream())
                .collect(Collectors.toMap(
                        detail -> new EndingLog.Job(detail.incarnation(), detail.offset()),
                        detail -> detail,
                        BinaryOperator.maxBy(Comparator.comparingLong(EndingLog.Detail::timeMillis))));
    }

    private List<Failure> failuresOf(FoundJob job, Deadline deadline) {
        return job.status().mayHaveFailed()
                ? failures.find(groupOf(job), job.partition(), job.offset(), deadline)
                        .failures()
                : List.of();
    }

    private Report report(FoundJob job, EndingLog.@Nullable Detail newest, @Nullable List<Failure> failed) {
        JobStatus status = job.status();
        // A detail that contradicts the group, or is older than its history, is from an earlier run of the job.
        EndingLog.Detail ending =
                newest != null && newest.end() == status.end() && newest.timeMillis() >= status.historyMillis()
                        ? newest
                        : null;
        JobPage.Listed open = status.open();
        Worker worker = ending == null ? null : ending.worker();
        Integer userId = open != null ? open.userId() : worker == null ? null : Integer.valueOf(worker.userId());
        UserEntry user = userId == null ? null : catalog.state().users().get(userId);
        // A later user can have the id of one who was deleted.
        boolean isSame = user != null
                && (ending == null || TimeUnit.MICROSECONDS.toMillis(user.createdAtMicros()) <= ending.timeMillis());
        return new Report(job, ending, user != null && isSame ? user.username() : null, failed);
    }

    private static NamedGroup groupOf(FoundJob job) {
        return new NamedGroup(job.topic(), job.group());
    }

    private static EndingLog.Job idOf(FoundJob job) {
        return new EndingLog.Job(job.partition().incarnation(), job.offset());
    }
}

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.groups;

import io.keptlog.access.AccessControl;
import io.keptlog.domain.ReplyMemory;
import io.keptlog.domain.message.BufferPool;
import io.keptlog.http.codec.JobWriter;
import io.keptlog.http.edge.ErrorWriter;
import io.keptlog.http.edge.LazyList;
import io.keptlog.service.groups.FoundJob;
import io.keptlog.service.groups.JobIdSearch;
import io.keptlog.service.groups.JobService;
import io.keptlog.service.groups.ManyJobs;
import io.keptlog.service.groups.SearchCursor;
import io.keptlog.service.workers.JobDetails;
import jakarta.servlet.http.HttpServletResponse;
import java.io.IOException;
import java.io.OutputStream;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.springframework.http.MediaType;
import org.springframework.stereotype.Component;
import tools.jackson.databind.json.JsonMapper;
import tools.jackson.databind.node.ObjectNode;

/** Writes the replies that show jobs with their details, and charges them to the {@link ReplyMemory}. */
@Component
class JobReplies {
    private final JobDetails details;
    private final JobWriter writer;
    private final AccessControl access;

    JobReplies(JobDetails details, BufferPool pool, AccessControl access) {
        this.details = details;
        this.writer = new JobWriter(pool);
        this.access = access;
    }

    void one(FoundJob job, boolean exactBytes, HttpServletResponse response) throws IOException {
        JobDetails.Report report = charged(details.of(List.of(job), true)).getFirst();
        writer.writeOne(report, view(exactBytes, false), json(response));
    }

    void unfinished(
            JobService.Listing listing, @Nullable String cursor, boolean exactBytes, HttpServletResponse response)
            throws IOException {
        ReplyMemory.current()
                .hold(listing.parts().stream()
                        .flatMap(part -> part.jobs().stream())
                        .mapToLong(FoundJob::heapBytes)
                        .sum());
        writer.writeUnfinished(listing.parts(), cursor, exactBytes, json(response));
    }

    void finished(List<FoundJob> jobs, @Nullable String cursor, boolean exactBytes, HttpServletResponse response)
            throws IOException {
        ObjectNode members = JsonMapper.shared().createObjectNode();
        if (cursor != null) {
            members.put("cursor", cursor);
        }
        List<JobDetails.Report> reports = charged(details.of(jobs, false));
        writer.writePage(reports, members, view(exactBytes, false), json(response));
    }

    void found(JobIdSearch.Page page, boolean exactBytes, HttpServletResponse response) throws IOException {
        ObjectNode members = JsonMapper.shared().createObjectNode().put("complete", page.complete());
        SearchCursor next = page.next();
        if (next != null) {
            members.put("cursor", next.text());
        }
        Instant searchedBackTo = page.searchedBackTo();
        if (searchedBackTo != null) {
            members.put(
                    "searched_back_to",
                    searchedBackTo.truncatedTo(ChronoUnit.MILLIS).toString());
        }
        page.unsearched()
                .forEach(one -> members.withArrayProperty("unsearched")
                        .addObject()
                        .put("topic", one.topic())
                        .put("partition_id", one.partitionId())
                        .put("reason", one.reason()));
        List<JobDetails.Report> reports = charged(details.of(page.jobs(), true));
        writer.writePage(reports, members, view(exactBytes, true), json(response));
    }

    void many(ManyJobs.Answers answers, ManyJobsBody asked, HttpServletResponse response) throws IOException {
        List<ManyJobs.Found> found = answers.found();
        List<FoundJob> jobs = found.stream().map(ManyJobs.Found::job).toList();
        JobDetails.Reports all = asked.details() ? details.ofFirst(jobs, answers.heapBytes()) : details.without(jobs);
        List<JobDetails.Report> reports = all.jobs();
        ReplyMemory.current()
                .hold(answers.heapBytes()
                        + reports.stream()
                                .mapToLong(JobDetails.Report::detailBytes)
                                .sum());
        ObjectNode members =
                JsonMapper.shared().createObjectNode().put("more", answers.more() || reports.size() < found.size());
        if (!all.hasAllFailures()) {
            members.put("failures_incomplete", true);
        }
        writer.writeAnswers(
                IntStream.range(0, reports.size())
                        .mapToObj(i -> new JobWriter.Answer(found.get(i).index(), reports.get(i)))
                        .toList(),
                LazyList.of(answers.failed(), JobReplies::error),
                members,
                view(asked.withPayloads(), asked.exactBytes(), false),
                json(response));
    }

    private static List<JobDetails.Report> charged(List<JobDetails.Report> reports) {
        ReplyMemory.current()
                .hold(reports.stream()
                        .mapToLong(report -> report.job().heapBytes() + report.detailBytes())
                        .sum());
        return reports;
    }

    private static ObjectNode error(ManyJobs.Failed failed) {
        ObjectNode answer = JsonMapper.shared().createObjectNode().put("index", failed.index());
        answer.putObject("error")
                .put("status", ErrorWriter.status(failed.error().code()))
                .put("code", failed.error().code().code())
                .put("reason", failed.error().reason());
        return answer;
    }

    private JobWriter.View view(boolean exactBytes, boolean withGroup) {
        return view(true, exactBytes, withGroup);
    }

    private JobWriter.View view(boolean withPayloads, boolean exactBytes, boolean withGroup) {
        boolean seesAll = access.mayReadServers();
        int userId = access.caller().userId();
        return new JobWriter.View(withPayloads, exactBytes, withGroup, worker -> seesAll || worker.userId() == userId);
    }

    private static OutputStream json(HttpServletResponse response) throws IOException {
        response.setContentType(MediaType.APPLICATION_JSON_VALUE);
        return response.getOutputStream();
    }
}

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import io.keptlog.client.internal.Answer;
import io.keptlog.client.internal.JsonText;
import io.keptlog.client.internal.Request;
import java.io.IOException;
import java.net.HttpURLConnection;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;
import tools.jackson.databind.node.ObjectNode;

/**
 * The other jobs of the batch whose {@linkplain Producer#sendWithLast last job} a handler is running. Each of them had
 * ended or was a dead letter when the last job was handed out. Thread-safe.
 */
public final class JobBatch {
    /** The server looks up at most so many jobs in one request. */
    private static final int ASKED_MAX = 5_000;

    private final GroupRequests requests;
    private final int partition;
    private final long fromOffset;
    private final int total;
    private final int failed;

    /** @param json one of the {@code batches} of a claim */
    JobBatch(GroupRequests requests, int partition, JsonNode json) {
        this.requests = requests;
        this.partition = partition;
        this.fromOffset = json.path("from_offset").asLong();
        this.total = json.path("total").asInt();
        this.failed = json.path("failed").asInt();
    }

    /** The number of other jobs. */
    public int total() {
        return total;
    }

    /** How many of the other jobs were dead letters, or had ended without being done, when the last job was handed out. */
    public int failed() {
        return failed;
    }

    /**
     * Asks the server for the other jobs, with their results but without their messages. They are in the order of the send.
     * A job that lies before the group's start has the ending {@link JobEnding#FINISHED}.
     */
    public List<JobReport> statuses() {
        SortedMap<Integer, JobReport> found = new TreeMap<>();
        while (found.size() < total) {
            // A repeat after an error asks only for the jobs that still have no answer.
            boolean _ = requests.client.call(isRetry -> lookUpMissing(found));
        }
        return List.copyOf(found.values());
    }

    /**
     * Asks the server for the results of the other jobs, as JSON and in the order of the send. The element of a job without
     * a result is null.
     *
     * @throws RejectException if a job is not done, or its result is gone. Unless the handler catches this, the last job
     *     becomes a dead letter, which waits for its batch again when an operator retries the dead letters
     */
    public List<@Nullable String> resultsJson() {
        List<@Nullable String> results = new ArrayList<>(total);
        for (JobReport job : statuses()) {
            if (job.ending() != JobEnding.DONE) {
                throw new RejectException("A job of the batch is not done: " + job);
            }
            if (job.isResultGone()) {
                String why = Objects.requireNonNullElse(job.resultError(), "It has expired or was dropped.");
                throw new RejectException("The result of a job of the batch is gone: " + job + ". " + why);
            }
            results.add(job.resultJson());
        }
        return Collections.unmodifiableList(results);
    }

    private boolean lookUpMissing(Map<Integer, JobReport> found) throws IOException, InterruptedException {
        int[] missing = IntStream.range(0, total)
                .filter(index -> !found.containsKey(index))
                .limit(ASKED_MAX)
                .toArray();
        List<Map<String, Long>> jobs = IntStream.of(missing)
                .mapToObj(index -> Map.of("partition_id", (long) partition, "offset", fromOffset + index))
                .toList();
        Answer answer = requests.client.send(Request.json(
                "POST",
                requests.groupPath + "/jobs/lookup",
                Map.of("jobs", jobs, "payload", "none", "details", false),
                requests.client.requestTimeout()));
        List<ObjectNode> answers = JsonText.readJobs(answer);
        if (answers.isEmpty()) {
            throw new IOException("The reply has none of the jobs. Is this the address of a Keptlog server?");
        }
        JsonNode failure = null;
        for (ObjectNode job : answers) {
            int index = missing[job.path("index").asInt()];
            if (job.at("/error/status").asInt(0) == HttpURLConnection.HTTP_NOT_FOUND) {
                job.put("partition_id", partition)
                        .put("offset", fromOffset + index)
                        .put("state", "finished");
            } else if (job.has("error")) {
                failure = job.path("error");
                continue;
            }
            found.put(index, new JobReport(job, requests.topic, requests.group, null));
        }
        if (failure != null) {
            var error = new Answer(
                    failure.path("status").asInt(),
                    Map.of(),
                    JsonMapper.shared().writeValueAsBytes(failure));
            throw requests.client.refusal(error, requests.client.currentServer());
        }
        return true;
    }
}

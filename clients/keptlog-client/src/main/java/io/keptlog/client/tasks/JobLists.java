// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client.tasks;

import io.keptlog.client.KeptlogException;
import io.keptlog.client.internal.JobCalls;
import io.keptlog.client.tasks.Lookups.Kind;
import java.io.IOException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.stream.Gatherer;
import java.util.stream.Gatherers;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.type.TypeFactory;

/** Lists, retries and skips the jobs of one queue that a {@link JobQuery} selects. */
final class JobLists {
    private static final int NAMED_JOBS_MAX = 1_000;

    private final JobQueue queue;

    JobLists(JobQueue queue) {
        queue.remote().client.requireServer();
        this.queue = queue;
    }

    Stream<JobStatus<Object>> list(JobQuery query) {
        if (query.ids != null) {
            return matching(query, query.ids).map(this::statusOf);
        }
        if (query.state != null) {
            return pages(query, query.state).map(this::statusOf);
        }
        // Without a state, the server may leave out the ready jobs, so those come in a second list.
        return Stream.of(false, true)
                .flatMap(isReady -> pages(query, isReady ? JobState.READY : null)
                        .filter(job -> isReady || JobState.of(job) != JobState.READY))
                .map(this::statusOf);
    }

    /** Fetches each page only when the stream needs it. */
    private Stream<JsonNode> pages(JobQuery query, @Nullable JobState state) {
        Map<String, Object> parameters = filter(query, state, "exact_task");
        parameters.put("payload", "base64");
        return Stream.generate(() -> parameters).<JsonNode>gather(Gatherer.ofSequential((none, asked, jobs) -> {
            JsonNode page = queue.remote().get(at -> JobCalls.page(at.groupPath(), asked));
            asked.put("cursor", page.path("cursor").asString(""));
            return page.path("jobs").valueStream().allMatch(jobs::push) && page.hasNonNull("cursor");
        }));
    }

    private static Map<String, Object> filter(JobQuery query, @Nullable JobState state, String taskMember) {
        Map<String, Object> members = new HashMap<>();
        if (state != null) {
            members.put("state", state.wireName());
        }
        if (query.task != null) {
            members.put(taskMember, query.task);
        }
        if (query.key != null) {
            members.put("key", query.key);
        }
        return members;
    }

    /** @param action {@code retry} or {@code skip} */
    long decide(String action, JobQuery query) {
        if (query.state == null) {
            throw new IllegalArgumentException("To " + action
                    + " jobs, name their state with JobQuery.in, so that no call touches all by mistake.");
        }
        if (query.ids != null) {
            return matching(query, query.ids)
                    .map(job -> Map.of(
                            "partition_id", job.path("partition_id"),
                            "offset", job.path("offset"),
                            "id", job.path("message_id")))
                    .gather(Gatherers.windowFixed(NAMED_JOBS_MAX))
                    .mapToLong(jobs ->
                            post(action, Map.of("jobs", jobs)).path("count").asLong())
                    .sum();
        }
        try {
            return JobCalls.changeAll(filter(query, query.state, "task"), body -> post(action, body), count -> {});
        } catch (IOException e) {
            throw KeptlogException.of(e);
        } catch (InterruptedException e) {
            throw KeptlogException.interrupted(e);
        }
    }

    private JsonNode post(String action, Map<String, ?> body) {
        return queue.remote().change("POST", at -> at.groupPath() + "/jobs/" + action, body);
    }

    private Stream<JsonNode> matching(JobQuery query, List<UUID> ids) {
        List<JobAddress> jobs = ids.stream().map(id -> new JobAddress(id, null)).toList();
        return queue.finder().lookUp(Kind.STATUS, jobs, queue.remote().client.retryTimeout()).stream()
                .filter(job -> query.matches(statusOf(job)));
    }

    private JobStatus<Object> statusOf(JsonNode job) {
        return new JobStatus<>(job, null, queue.codec(), TypeFactory.unknownType());
    }
}

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.admin;

import io.keptlog.cli.client.ServerClient;
import io.keptlog.client.internal.Answer;
import io.keptlog.client.internal.Body;
import io.keptlog.client.internal.JobCalls;
import io.keptlog.client.internal.Retry;
import io.keptlog.client.internal.ServerRefused;
import java.io.IOException;
import java.net.HttpURLConnection;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;

/** The calls for one job that a {@link StreamSearch} has found. Each returns the job in the form that the search has. */
final class FoundJobCalls {
    /** How long a call is repeated while the server is away or busy. */
    private static final Duration RETRY_TIME = Duration.ofSeconds(30);

    /** The members that a search adds, and that the reply for a single job lacks. */
    private static final List<String> OF_SEARCH = List.of("stream", "topic", "group", "topic_id", "group_id", "queue");

    private final ServerClient client;

    FoundJobCalls(ServerClient client) {
        this.client = client;
    }

    /**
     * Adds the job's result, because a search leaves results out. A job whose end the group has forgotten has the state
     * {@code finished}, and may have had a result too.
     */
    JsonNode withResult(JsonNode job) throws IOException, InterruptedException {
        String state = job.path("state").asString();
        if (!(state.equals("done") || state.equals("finished")) || !job.has("message_id")) {
            return job;
        }
        try {
            return await(job, Duration.ZERO);
        } catch (ServerRefused e) {
            if (e.status() != HttpURLConnection.HTTP_NOT_FOUND) {
                throw e;
            }
            // Retention or a purge has deleted the job since the search.
            return job.deepCopy().asObject().put("result_gone", true);
        }
    }

    /** Returns the job when it has ended or has become a dead letter, or as it is when the time is up. */
    JsonNode await(JsonNode job, Duration timeout) throws IOException, InterruptedException {
        long beganNanos = System.nanoTime();
        return asFound(
                job,
                JobCalls.await(
                        place(job),
                        "",
                        timeout,
                        () -> Retry.within(Collections.max(
                                List.of(RETRY_TIME, timeout.minusNanos(System.nanoTime() - beganNanos)))),
                        this::send));
    }

    /** Works like {@link #await}, but goes on with the survivor of a job that gives way, within the same time. */
    JsonNode follow(JsonNode found, Duration timeout) throws IOException, InterruptedException {
        long beganNanos = System.nanoTime();
        JsonNode job = await(found, timeout);
        while (job.has("gave_way_to_id")) {
            JsonNode survivor = job.deepCopy()
                    .asObject()
                    .set("offset", job.path("gave_way_to"))
                    .set("message_id", job.path("gave_way_to_id"));
            Duration left = timeout.minusNanos(System.nanoTime() - beganNanos);
            job = await(survivor, left.isNegative() ? Duration.ZERO : left);
        }
        return job;
    }

    JsonNode cancel(JsonNode job) throws IOException, InterruptedException {
        return asFound(job, Retry.run(Retry.within(RETRY_TIME), isRetry -> JobCalls.cancel(place(job), this::send)));
    }

    /** The client's timeout is longer than any wait, so the wait needs no extra time. */
    private Answer send(String method, String path, Duration wait) throws IOException, InterruptedException {
        return client.send(method, path, Body.NONE, Map.of());
    }

    private static JobCalls.Place place(JsonNode job) {
        return new JobCalls.Place(
                ServerClient.path(
                        "streams",
                        job.path("stream").asString(),
                        "topics",
                        job.path("topic_id").asString(),
                        "consumer-groups",
                        job.path("group_id").asString()),
                job.path("partition_id").asInt(),
                job.path("offset").asLong(),
                job.path("message_id").stringValue(null));
    }

    private static JsonNode asFound(JsonNode found, JsonNode reply) {
        ObjectNode job = reply.asObject();
        OF_SEARCH.stream().filter(found::has).forEach(member -> job.set(member, found.path(member)));
        return job;
    }
}

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.training;

import java.io.IOException;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.ExecutionException;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;

/** The part of the {@link TrainingRun} that sends jobs, asks for them and runs them as the libraries for Python and TypeScript do. */
final class TaskTraining {
    private static final String EVENTS = "/streams/tasks/topics/jobs/events";
    private static final String JOBS = "/streams/tasks/topics/jobs/consumer-groups/jobs/jobs";
    private static final String WORK = "/streams/tasks/topics/jobs/consumer-groups/jobs/work";
    private static final int ROUNDS_PER_BULK = 20;
    private static final int BULK_JOBS = 500;
    private static final String ARGUMENTS = "{\"doc\":7,\"text\":\"a page\"}";
    /** Some of these jobs have options, so that the compiled code is ready for both kinds. */
    private static final String BULK = IntStream.range(0, BULK_JOBS)
            .mapToObj(i -> "{\"task\":\"resize\",\"data\":" + ARGUMENTS
                    + (i % 5 == 0 ? ",\"key\":\"k" + i + "\",\"headers\":{\"tenant\":\"a\"}" : "")
                    + (i % 50 == 0 ? ",\"deliver_after\":\"5s\",\"expires\":\"10m\",\"replace\":\"doc\"}" : "}"))
            .collect(Collectors.joining(",", "{\"events\":[", "]}"));

    private TaskTraining() {}

    /** @param login the value of the header Authorization */
    static void run(List<String> urls, String login, Duration length)
            throws IOException, InterruptedException, ExecutionException {
        String streams = urls.getFirst() + "/streams";
        var _ = TrainingClient.post(streams, login, Map.of("name", "tasks"));
        var _ = TrainingClient.post(
                streams + "/tasks/queues",
                login,
                Map.of("name", "jobs", "tags", Map.of("keptlog-task-payload", "json-object")));
        TrainingClient.repeat(length, urls, (url, round) -> {
            boolean bulk = round % ROUNDS_PER_BULK == 0;
            String receipt = TrainingClient.send(
                    "POST",
                    url + EVENTS + (bulk ? "?ids=true" : "?task=resize"),
                    Map.of(
                            "Authorization",
                            login,
                            "Content-Type",
                            bulk ? "application/vnd.keptlog.events+json" : "application/json",
                            "Idempotency-Key",
                            UUID.randomUUID().toString()),
                    bulk ? BULK : ARGUMENTS);
            askFor(JsonMapper.shared().readTree(receipt).at("/confirmations/0"), url + JOBS, login, round);
            work(url + WORK, login);
        });
    }

    /** Fills a worker's slots, reports these jobs while it fills them again, and then reports the rest. */
    private static void work(String url, String login) throws IOException, InterruptedException {
        List<Map<String, ?>> outcomes = List.of();
        for (int slots : new int[] {1, 10, 0}) {
            String query = "?slots=" + slots + "&call_id=" + UUID.randomUUID();
            JsonNode reply = TrainingClient.post(url + query, login, Map.of("outcomes", outcomes));
            outcomes = reply.path("claims")
                    .valueStream()
                    .flatMap(
                            claim -> claim.path("events").valueStream().<Map<String, ?>>map(job -> outcome(claim, job)))
                    .toList();
        }
    }

    private static Map<String, Object> outcome(JsonNode claim, JsonNode job) {
        Map<String, Object> outcome =
                new HashMap<>(Map.of("claim_id", claim.path("claim_id"), "offset", job.path("offset")));
        boolean fails =
                job.path("delivery_count").asInt() == 1 && job.path("offset").asLong() % 3 == 0;
        outcome.putAll(
                fails
                        ? Map.of("outcome", "retry", "delay", "0s", "reason", "no page", "detail", "at resize")
                        : Map.of("outcome", "done", "result", Map.of("pages", 1)));
        return outcome;
    }

    /** Looks up, awaits or cancels the jobs of a send. */
    private static void askFor(JsonNode sent, String url, String login, int round)
            throws IOException, InterruptedException {
        JsonNode unused;
        if (round % ROUNDS_PER_BULK == 0) {
            var range = List.of(Map.of(
                    "partition_id", sent.path("partition_id"), "offset", sent.path("base_offset"), "count", BULK_JOBS));
            unused = TrainingClient.post(url + "/cancel", login, Map.of("jobs", range));
            unused = TrainingClient.post(
                    url + "/lookup", login, Map.of("jobs", range, "wait", "0s", "payload", "none", "details", false));
        } else {
            unused = TrainingClient.post(
                    url + "/lookup", login, Map.of("jobs", List.of(Map.of("id", sent.path("message_id")))));
        }
    }
}

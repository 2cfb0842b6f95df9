// SPDX-License-Identifier: Apache-2.0
package io.keptlog.training;

import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.ExecutionException;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/** The part of the {@link TrainingRun} that sends jobs as the libraries for Python and TypeScript do. */
final class TaskTraining {
    private static final String EVENTS = "/streams/tasks/topics/jobs/events";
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
        var unused = TrainingClient.post(streams, login, Map.of("name", "tasks"));
        unused = TrainingClient.post(
                streams + "/tasks/queues",
                login,
                Map.of("name", "jobs", "tags", Map.of("keptlog-task-payload", "json-object")));
        TrainingClient.repeat(length, urls, (url, round) -> {
            boolean bulk = round % ROUNDS_PER_BULK == 0;
            String unusedReceipt = TrainingClient.send(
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
        });
    }
}

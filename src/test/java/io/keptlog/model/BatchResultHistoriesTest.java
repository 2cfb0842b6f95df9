// SPDX-License-Identifier: Apache-2.0
package io.keptlog.model;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import tools.jackson.databind.JsonNode;

/** The results of a batch last until its last job has ended. The model knows nothing of these jobs. */
class BatchResultHistoriesTest extends WrittenHistory {
    private static final String OTHER = "the result of a job outside the batch";

    private void sendBatch(Group group, int others) {
        step("batch");
        model.api
                .http(
                        "POST",
                        group.topic.path + "/events?last=true",
                        Map.of("events", Collections.nCopies(others + 1, Map.of("text", "job"))),
                        "Content-Type",
                        "application/vnd.keptlog.events+json",
                        "Idempotency-Key",
                        "batch-" + model.step)
                .insist();
    }

    /** Claims the next job, and reports this outcome for it. */
    private void run(Group group, String outcome, @Nullable Object result) {
        step(outcome);
        JsonNode claim =
                model.api.http("POST", group.path + "/claims", "").insist().json();
        String path = group.path + "/claims/" + claim.path("claim_id").asString();
        if (!outcome.equals("done")) {
            model.api
                    .http("POST", path + "/release", Map.of("outcome", outcome))
                    .insist();
        } else if (result == null) {
            model.api.http("POST", path + "/ack", "").insist();
        } else {
            var value = Map.of("offset", claim.at("/events/0/offset"), "result", result);
            model.api
                    .http("POST", path + "/ack", Map.of("results", List.of(value)))
                    .insist();
        }
    }

    private void runAnotherJob(Group group) {
        model.api.http("POST", group.topic.path + "/events", "other").insist();
        run(group, "done", OTHER);
    }

    private List<String> results(Group group, int count) {
        step("lookup");
        Map<String, Integer> range = Map.of("partition_id", 0, "offset", 0, "count", count);
        return model.api
                .http("POST", group.path + "/jobs/lookup", Map.of("jobs", List.of(range)))
                .insist()
                .at("/jobs")
                .valueStream()
                .sorted(Comparator.comparingInt(job -> job.path("index").asInt()))
                .map(job -> job.has("result_gone")
                        ? "gone"
                        : job.path("result").asString(job.path("state").asString("unknown")))
                .toList();
    }

    private Stream<String> files(Group group) {
        return model.node().machine.segments(Space.directory(group.topic)).values().stream();
    }

    @Test
    void aFailureOnFridayIsMendedOnMondayAndKeepsNoOtherResults() {
        Group group = group(topic("t0", "message_expiry", "1h"), "g", "order", "none");
        sendBatch(group, 3);
        run(group, "done", "five");
        run(group, "done", null);
        run(group, "reject", null);
        run(group, "reject", null);
        runAnotherJob(group);

        idle("2d");
        model.server.restart();
        runAnotherJob(group);
        idle("2d");

        assertThat(results(group, 4)).containsExactly("five", "done", "dead", "dead");
        assertThat(files(group)).noneMatch(file -> file.contains(OTHER));
        model.api
                .http("POST", group.path + "/jobs/retry", Map.of("state", "dead"))
                .insist();
        run(group, "done", "seven");
        assertThat(results(group, 4)).containsExactly("five", "done", "seven", "ready");
        run(group, "done", "twelve");
        assertThat(results(group, 4)).containsSubsequence("seven", "twelve").doesNotContain("five");
        idle("31h");
        assertThat(files(group)).noneMatch(file -> file.contains("five"));
        Topics.delete(group.topic);
    }

    @Test
    void aLastJobThatNeverEndsKeepsItsResultsForThirtyDays() {
        Group group = group(topic("t0"), "g", "order", "none", "result_expiry", "7d");
        sendBatch(group, 1);
        run(group, "done", "five");
        run(group, "reject", null);

        idle("29d");
        assertThat(results(group, 2)).containsExactly("five", "dead");
        idle("25h");
        assertThat(results(group, 2)).containsExactly("gone", "dead");
        idle("10d");
        assertThat(files(group)).noneMatch(file -> file.contains("five"));
        Topics.delete(group.topic);
    }

    @Test
    void aLastJobThatTheGroupHasNotReadKeepsResultsToo() {
        Group group = group(topic("t0"), "g", "order", "none", "result_expiry", "1s");
        runAnotherJob(group);
        sendBatch(group, 10_000);
        run(group, "done", "five");

        idle("3h");

        assertThat(results(group, 2)).containsExactly("gone", "five");
        assertThat(files(group)).noneMatch(file -> file.contains(OTHER));
        Topics.delete(group.topic);
    }
}

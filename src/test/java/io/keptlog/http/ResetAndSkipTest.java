// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.Reply;
import io.keptlog.system.harness.WorkGroup;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.beans.factory.annotation.Autowired;

/** Only a skip, a cancellation, a purge or a deletion ends a job that has not run, and only that job. */
@ServerTest
class ResetAndSkipTest {
    private static final String QUEUE = "'queue': 'NAME'";

    @Autowired
    Client root;

    private WorkGroup group(String options) {
        String topic = root.newTopic(1);
        return WorkGroup.create(root, topic, options.replace("NAME", "q" + Integer.toHexString(topic.hashCode())));
    }

    private void remind(String topic) {
        root.send("POST", topic + "/events?deliver_after=30d", "next month").expect(201);
    }

    private Reply job(WorkGroup group, long offset) {
        return root.get(group.path() + "/jobs/0/" + offset);
    }

    /** A job shows its time in milliseconds, so each of these gets a millisecond of its own. */
    private static WorkGroup fillApart(WorkGroup group, String... keys) {
        for (String key : keys) {
            long before = System.currentTimeMillis();
            await().pollInterval(Duration.ofMillis(1)).until(() -> System.currentTimeMillis() > before);
            group.fill(key);
        }
        return group;
    }

    private String timeOf(WorkGroup group, long offset) {
        return job(group, offset).text("/time");
    }

    private Reply storeOffset(WorkGroup group, long offset) {
        return root.put(
                group.topic() + "/consumer-offsets",
                "{'consumer_kind': 'consumer_group', 'consumer_id': '%s', 'offset': %s}",
                group.name(),
                offset);
    }

    private static List<Long> work(WorkGroup group) {
        Reply claim = group.claim("max_messages=100");
        if (claim.status() == 204) {
            return List.of();
        }
        group.say(claim, "ack", "").expect(200);
        return WorkGroup.offsets(claim);
    }

    @ParameterizedTest
    @ValueSource(strings = {"", QUEUE})
    void aQueueOrAGroupThatHasClaimedTakesNoOffset(String options) {
        WorkGroup group = group(options);
        if (options.isEmpty()) {
            group.get().has("/takes_offsets", true);
            group.claim("").expect(204);
        }
        group.fill("a", "b").get().has("/takes_offsets", false);

        assertThat(storeOffset(group, 1)
                        .refused(409, 409, "group_takes_no_offset")
                        .text("/reason"))
                .contains("tail", "reset", "skip");
        assertThat(work(group)).containsExactly(0L, 1L);
        root.delete(group.topic() + "/consumer-offsets/" + group.name() + "?consumer_kind=consumer_group")
                .refused(409, 409, "group_takes_no_offset");
        // A poll commits only for a consumer, which is not the group of the same name.
        root.get(group.topic() + "/messages?auto_commit=true&count=1&consumer_id=" + group.name())
                .expect(200);
        root.get(group.topic() + "/messages?auto_commit=true&consumer_kind=consumer_group&consumer_id=" + group.name())
                .refused(400);
        assertThat(work(group)).isEmpty();
    }

    @ParameterizedTest
    @ValueSource(strings = {"", QUEUE})
    void aResetKeepsOlderJobsAndTheirResultsAndRunsNoCancelledJob(String options) {
        WorkGroup group = group(options).fill("done", "dead");
        group.say(group.claim(""), "ack", "{'results': [{'offset': 0, 'result': 7}]}")
                .expect(200);
        group.rejectNext();
        remind(group.topic());
        fillApart(group, "repeated", "cancelled", "last");
        group.post("/jobs/0/4/cancel", "").has("/state", "skipped");
        assertThat(work(group)).containsExactly(3L, 5L);
        String time = timeOf(group, 3);

        for (int i = 0; i < 2; i++) {
            group.post("/reset", "{'to': '" + time + "'}").expect(204);

            job(group, 0).has("/state", "done").has("/result", 7);
            job(group, 4).has("/state", "skipped");
            group.get().has("/dead", 1).has("/scheduled", 1).has("/ready", 2);
            assertThat(work(group)).containsExactly(3L, 5L);
        }
        group.post("/reset", "{'to': '" + time + "', 'include_skipped': true}").expect(204);
        assertThat(work(group)).containsExactly(3L, 4L, 5L);
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void aResetThatWouldOnlyMoveForwardNamesSkip(boolean hasClaimed) {
        WorkGroup group = group("'lease': '1m'");
        if (hasClaimed) {
            group.claim("").expect(204);
        }
        fillApart(group, "a", "b");

        for (String to : List.of("now", timeOf(group, 1), Instant.now().toString())) {
            assertThat(group.post("/reset", "{'to': '" + to + "'}")
                            .refused(409, 409, "nothing_to_repeat")
                            .text("/reason"))
                    .contains("skip");
        }
        assertThat(work(group)).containsExactly(0L, 1L);
    }

    @Test
    void aResetCountsTheJobsWhoseEndIsForgotten() {
        WorkGroup group = group("").fill("a", "b", "c");
        storeOffset(group, 1).expect(204);
        assertThat(work(group)).containsExactly(2L);

        assertThat(group.post("/reset", "{'to': 'first'}")
                        .refused(409, 409, "job_ends_forgotten")
                        .text("/reason"))
                .contains("how 2 of the jobs", "include_skipped");
        assertThat(work(group)).isEmpty();
        group.post("/reset", "{'to': 'first', 'include_skipped': true}").expect(204);
        assertThat(work(group)).containsExactly(0L, 1L, 2L);
    }

    @Test
    void aSkipEndsTheBacklogBeforeAnOffsetOrATimeButNoRunningJobOrJobForLater() {
        WorkGroup group = group("'lease': '1m'").fill("running");
        group.claim("").expect(200);
        remind(group.topic());
        root.send("POST", group.topic() + "/events", "1\n".repeat(30_000), "Content-Type", Client.NDJSON)
                .expect(201);
        fillApart(group, "a", "b");

        group.post("/jobs/skip", "{'before_offset': 4, 'dry_run': true}").has("/count", 2);
        group.post("/jobs/skip", "{'before_offset': 4}").has("/count", 2);
        group.post("/jobs/skip", "{'before': '" + timeOf(group, 30_003) + "'}")
                .has("/count", 29_999)
                .has("/more", false);

        group.get().has("/claimed", 1).has("/scheduled", 1).has("/ready", 1).has("/balance/skipped", 30_001);
        group.post("/reset", "{'to': 'first'}").expect(204);
        group.get().has("/lag_messages", 2).has("/scheduled", 1);
        group.post("/jobs/skip", "{'before': 'now', 'state': 'scheduled'}").has("/count", 1);
        assertThat(work(group)).containsExactly(0L, 30_003L);
    }

    @Test
    void aGroupThatStoresOffsetsGoesOnDoingSoAfterASkipAndAReset() {
        WorkGroup group = fillApart(group(""), "a", "b", "c");
        storeOffset(group, 0).expect(204);

        group.post("/jobs/skip", "{'before': 'now'}").has("/count", 2);
        group.get().has("/partitions/0/stored_offset", 2);
        group.post("/reset", "{'to': '" + timeOf(group, 1) + "'}").expect(204);
        group.get().has("/partitions/0/stored_offset", 0).has("/takes_offsets", true);
    }

    @Test
    void aSkipBeforeTheFirstReadLeavesAGroupFreeToStoreOffsets() {
        WorkGroup group = group("").fill("a", "b");

        group.post("/jobs/skip", "{'before': 'now'}").has("/count", 2);

        group.fill("c", "d").get().has("/partitions/0/stored_offset", 1).has("/takes_offsets", true);
        storeOffset(group, 2).expect(204);
        group.get().has("/lag_messages", 1);
        group.post("/jobs/skip", "{'before': 'now'}").has("/count", 1);
        group.post("/reset", "{'to': 'first', 'include_skipped': true}").expect(204);
        storeOffset(group, 0).expect(204);
        assertThat(work(group)).containsExactly(1L, 2L, 3L);
        storeOffset(group, 0).refused(409, 409, "group_takes_no_offset");
    }

    @Test
    void aResetBeforeTheFirstClaimRunsNoSkippedJob() {
        WorkGroup group = group("").fill("a");
        remind(group.topic());
        group.post("/jobs/skip", "{'before': 'now'}").has("/count", 1);
        group.fill("b").post("/jobs/skip", "{'before': 'now'}").has("/count", 1);

        group.fill("c").post("/reset", "{'to': 'first'}").expect(204);

        group.get().has("/scheduled", 1);
        assertThat(work(group)).containsExactly(3L);
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "{'before_offset': 0}",
                "{'before_offset': 9, 'partition_id': 0}",
                "{'before_offset': -1, 'partition_id': 0}",
                "{'before': 'now', 'before_offset': 0, 'partition_id': 0}",
                "{'before': ''}",
                "{'before': '2999-01-01T00:00:00Z'}",
                "{'state': 'ready', 'partition_id': 0}",
                "{'before': 'now', 'jobs': [{'partition_id': 0, 'offset': 0}]}",
                "{'jobs': [{'partition_id': 0, 'offset': 0, 'id': ''}]}"
            })
    void anUnclearSkipIsRefused(String body) {
        WorkGroup group = WorkGroup.create(root, root.newTopic(2), "").fill("a");

        group.post("/jobs/skip", body).refused(400);

        group.get().has("/lag_messages", 1);
    }

    @Test
    void aNewGroupKeepsTheJobsForLaterFromBeforeItsStart() {
        WorkGroup early = group("").fill("a");
        remind(early.topic());

        WorkGroup late = WorkGroup.create(root, early.topic(), "'start': 'now'");

        late.get().has("/scheduled", 1).has("/lag_messages", 0);
        late.set("'keep_scheduled': false").refused(400, 4041, "unsupported_option_key");
    }

    @ParameterizedTest
    @ValueSource(strings = {"retry", "skip"})
    void aDecisionDoesNotHitTheJobThatAPurgeHasGivenTheOffset(String decision) {
        WorkGroup group = group("");
        remind(group.topic());
        String listed = "{'jobs': " + root.get(group.path() + "/jobs").at("/jobs") + "}";
        root.delete(group.topic() + "/purge").expect(204);
        group.post("/jobs/" + decision, listed).refused(404);
        remind(group.topic());

        assertThat(group.post("/jobs/" + decision, listed).refused(404).text("/reason"))
                .contains("another id");

        String id = job(group, 0).has("/state", "scheduled").text("/message_id");
        group.post("/jobs/" + decision, "{'jobs': [{'partition_id': 0, 'offset': 0, 'id': '" + id + "'}]}")
                .has("/count", 1);
    }
}

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.Reply;
import io.keptlog.system.harness.WorkGroup;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;

/** Retrying, skipping and listing by an exact task, and deciding about just the jobs that a dry run has counted. */
@ServerTest
class CountedJobsTest {
    @Autowired
    Client root;

    private WorkGroup group(String... tasks) {
        WorkGroup group = WorkGroup.create(root, root.newTopic(1), "");
        send(group, tasks);
        return group;
    }

    private void send(WorkGroup group, String... tasks) {
        for (String task : tasks) {
            root.send("POST", group.topic() + "/events?task=" + task, "x").expect(201);
        }
    }

    private List<String> listed(WorkGroup group, String query) {
        return root.get(group.path() + "/jobs?" + query).expect(200).at("/jobs").findValuesAsString("offset");
    }

    /** Counts with a dry run, and returns the body that acts on those jobs. */
    private static String counted(WorkGroup group, String action, String filter, int count) {
        Reply reply = group.post("/jobs/" + action, "{" + filter + ", 'dry_run': true}")
                .has("/count", count);
        return "{" + filter + ", 'bound': '" + reply.text("/bound") + "'}";
    }

    @Test
    void aTaskIsMatchedByItsWholeName() {
        WorkGroup group = group("mail", "mail_digest", "Mail", "mail", "mail", "mail_digest");
        IntStream.range(0, 4).forEach(job -> group.rejectNext());

        assertThat(listed(group, "state=dead&exact_task=mail")).containsExactly("0", "3");
        assertThat(listed(group, "state=dead&task=mail")).hasSize(4);
        group.post("/jobs/retry", "{'state': 'dead', 'task': ''}").has("/count", 0);
        group.post("/jobs/retry", "{'state': 'dead', 'task': 'mail'}").has("/count", 2);
        assertThat(listed(group, "state=dead")).containsExactly("1", "2");
        group.post("/jobs/skip", "{'before': 'now', 'task': 'mail_digest'}").has("/count", 2);
        assertThat(listed(group, "state=skipped&exact_task=mail_digest")).containsExactly("5", "1");
        assertThat(listed(group, "state=skipped&exact_task=mail")).isEmpty();
        group.get().has("/dead", 1).has("/ready", 3);
    }

    @Test
    void aBoundLeavesOutTheJobsThatWereSentOrHaveDiedSinceTheCount() {
        WorkGroup group = group("a", "a", "a", "a");
        group.rejectNext();
        Reply between = group.claim("").expect(200);
        group.rejectNext();
        String dead = counted(group, "skip", "'state': 'dead'", 2);
        String ready = counted(group, "skip", "'state': 'ready'", 1);
        String none = counted(group, "skip", "'state': 'scheduled'", 0);
        group.say(between, "release", "{'outcome': 'reject'}").expect(200);
        send(group, "a");
        root.send("POST", group.topic() + "/events?deliver_after=1h", "x").expect(201);

        group.post("/jobs/skip", dead).has("/count", 2).hasMembers("", "count", "more");
        group.post("/jobs/skip", ready).has("/count", 1);
        group.post("/jobs/skip", none).has("/count", 0);

        assertThat(listed(group, "state=skipped")).containsExactly("3", "2", "0");
    }

    @Test
    void aBoundHasNoJobAfterAPurgeAndIsRefusedIfItIsDamaged() {
        WorkGroup group = group("a");
        String body = counted(group, "skip", "'state': 'ready'", 1);
        root.delete(group.topic() + "/purge").expect(204);
        send(group, "a");

        group.post("/jobs/skip", body).has("/count", 0);
        for (String bound :
                List.of("", "x", "b_", "b_1.0", "b_1.-1.2", "b_1.1y2p0ij32e8e7.1", "b_1:0.1", "b_1:0.zzzz.0")) {
            assertThat(group.post("/jobs/skip", "{'state': 'ready', 'bound': '" + bound + "'}")
                            .refused(400)
                            .text("/reason"))
                    .contains("'bound' must be");
        }
        group.get().has("/ready", 1);
    }

    @Test
    void aBoundOfManyScatteredJobsFitsIntoARequest() {
        WorkGroup group = group();
        String lines = IntStream.range(0, 24_000)
                .mapToObj(i -> "{\"headers\": {\"task\": \"t" + i % 2 + "\"}}\n")
                .collect(Collectors.joining());
        root.send("POST", group.topic() + "/events?split=lines", lines).expect(201);
        String body = counted(group, "skip", "'state': 'ready', 'task': 't1'", 12_000);
        send(group, "t1");

        assertThat(body).hasSizeLessThan(25_000);
        group.post("/jobs/skip", body).has("/count", 12_000).has("/more", false);
        assertThat(listed(group, "state=ready&exact_task=t1")).containsExactly("24000");
    }

    @Test
    void aBoundOfManyScatteredJobsLeavesOutAJobThatHasEnteredTheStateBetweenThem() {
        WorkGroup group = group();
        String events = IntStream.range(0, 14_000)
                .mapToObj(i -> i % 2 == 0 ? "{\"text\": \"x\"}" : "{\"text\": \"x\", \"deliver_after\": \"1h\"}")
                .collect(Collectors.joining(",", "{\"events\": [", "]}"));
        root.send("POST", group.topic() + "/events", events, "Content-Type", "application/vnd.keptlog.events+json")
                .expect(201);
        String body = counted(group, "skip", "'state': 'ready'", 7_000);
        group.post("/jobs/retry", "{'jobs': [{'partition_id': 0, 'offset': 11001}]}")
                .has("/count", 1);

        // The call leaves the 1,000 counted jobs around the new one alone.
        group.post("/jobs/skip", body).has("/count", 6_000).has("/more", false);

        root.get(group.path() + "/jobs/0/11001").has("/state", "ready");
        root.get(group.path() + "/jobs/0/13998").has("/state", "skipped");
    }
}

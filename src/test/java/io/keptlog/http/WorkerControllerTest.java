// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.system.harness.Await;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.Reply;
import io.keptlog.system.harness.WorkGroup;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;

/** The list of workers, and the details of their failures. */
@ServerTest
class WorkerControllerTest {
    @Autowired
    Client root;

    private static Reply workers(WorkGroup group) {
        return group.user().get(group.path() + "/workers");
    }

    private static Reply failures(WorkGroup group, int offset) {
        return group.user().get(group.path() + "/jobs/0/" + offset + "/failures");
    }

    @Test
    void workersAreListedWithWhatTheyHoldAndWhetherTheyWait() {
        WorkGroup group =
                WorkGroup.create(root, root.newTopic(1), "'lease': '1h'").fill("a", "b", "c");
        assertThat(workers(group).expect(200).at("/workers")).isEmpty();
        Reply two = group.claim("max_messages=2", "User-Agent", "busy <1>");
        Reply one = group.claim("", "User-Agent", "less busy");
        var waiting = CompletableFuture.supplyAsync(() -> group.claim("wait=60s", "User-Agent", "idle"));
        Await.until(
                "a waiting worker",
                Duration.ofSeconds(60),
                () -> workers(group).at("/workers").size() == 3);

        workers(group)
                .has("/complete", true)
                .has("/workers/0/user_agent", "busy <1>")
                .has("/workers/0/user", Client.USERNAME)
                .has("/workers/0/address", "127.0.0.1")
                .has("/workers/0/running", 2)
                .has("/workers/0/waiting", 0)
                .has("/workers/1/jobs/0/offset", 2)
                .has("/workers/2/user_agent", "idle")
                .has("/workers/2/waiting", 1);

        group.say(two, "ack", "").expect(200);
        group.say(one, "release", "{'outcome': 'return'}").expect(200);
        waiting.join().has("/events/0/offset", 2);
        workers(group)
                .has("/workers/0/user_agent", "idle")
                .has("/workers/0/running", 1)
                .has("/workers/0/waiting", 0)
                .has("/workers/1/running", 0);

        group.post("/reset", "{'to': 'first'}").expect(204);
        workers(group).has("/workers/0/running", 0);
    }

    @Test
    void bothNeedPollMessagesAndTheAddressOfAnotherUserNeedsMore() {
        WorkGroup group = WorkGroup.create(root, root.newTopic(1), "").fill("a");
        group.claim("").expect(200);
        WorkGroup reader = group.as(root.as(root.newUser("{'global': {'poll_messages': true}}"), "a word"));
        WorkGroup sender = group.as(root.as(root.newUser("{'global': {'send_messages': true}}"), "a word"));

        workers(reader).has("/workers/0/running", 1).has("/workers/0/address", null);
        failures(reader, 0).expect(200);
        workers(sender).expect(403);
        failures(sender, 0).expect(403);
        root.get(group.path() + "/jobs/7/0/failures").expect(404);
        root.get(group.path() + "/jobs/0/first/failures").expect(400);
    }

    @Test
    void eachFailureOfAJobKeepsItsDetailUntilTheTopicIsPurged() {
        WorkGroup group =
                WorkGroup.create(root, root.newTopic(1), "'backoff': '0s'").fill("a", "b");
        Reply both = group.claim("max_messages=2");
        group.say(both, "release", "{'reason': 'first', 'detail': 'Zoë\\n\\tat line 1'}")
                .expect(200);
        group.say(both, "release", "{'reason': 'first', 'detail': 'a repeat'}").expect(200);
        group.say(group.claim("wait=60s"), "release", "{'outcome': 'reject', 'offsets': [0], 'detail': 'second'}")
                .expect(200);

        assertThat(failures(group, 0)
                        .has("/failures/1/reason", "first")
                        .at("/failures")
                        .findValuesAsString("detail"))
                .containsExactly("second", "Zoë\n\tat line 1");
        assertThat(failures(group, 1).at("/failures")).hasSize(1);
        assertThat(failures(WorkGroup.create(root, group.topic(), ""), 0).at("/failures"))
                .isEmpty();

        root.delete(group.topic() + "/purge").expect(204);
        assertThat(failures(group.fill("new"), 0).expect(200).at("/failures")).isEmpty();
    }

    @Test
    void aLongDetailLosesItsMiddleAndTheReleaseStillCounts() {
        WorkGroup group = WorkGroup.create(root, root.newTopic(1), "").fill("a");

        Reply released = group.say(group.claim(""), "release", "{'detail': 'begin" + "€".repeat(30_000) + "end'}");

        assertThat(released.has("/messages", 1).header("Keptlog-Warning")).startsWith("detail_cut");
        String kept = failures(group, 0).text("/failures/0/detail");
        assertThat(kept).matches("begin€+\n\\[…]\n€+end");
        assertThat(kept.getBytes(StandardCharsets.UTF_8)).hasSizeBetween(8_000, 8 << 10);
    }
}

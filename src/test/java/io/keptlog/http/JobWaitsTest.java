// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.Reply;
import io.keptlog.system.harness.WorkGroup;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;

/** A job's status says why the job waits, and which other jobs it is tied to. */
@ServerTest
class JobWaitsTest {
    @Autowired
    Client root;

    private WorkGroup group(String options) {
        return WorkGroup.create(root, root.newTopic(1), "'lease': '1h', " + options);
    }

    private Reply job(WorkGroup group, int offset) {
        return root.get(group.path() + "/jobs/0/" + offset).expect(200);
    }

    @Test
    void aJobThatWasPutOffDiffersFromOneThatHasFailed() {
        WorkGroup group = group("'order': 'none'").fill("a", "b", "c").fillWith("deliver_after=1h", 1);
        group.say(group.claim(""), "release", "{'outcome': 'return', 'delay': '1h'}")
                .expect(200);
        group.say(group.claim(""), "release", "{'delay': '1h'}").expect(200);

        job(group, 0).has("/state", "retrying").has("/waits_for", "put_off");
        job(group, 1).has("/state", "retrying").has("/waits_for", "backoff");
        job(group, 2).has("/waits_for", "worker");
        job(group, 3).has("/waits_for", "time");
        group.claim("").expect(200);
        assertThat(job(group, 2).json().has("waits_for")).isFalse();
    }

    @Test
    void aReadyJobNamesTheRunningJobOfItsKeyBeforeAndAfterTheGroupHasReadIt() {
        WorkGroup group = group("'order': 'key'").fill("a");
        group.claim("").expect(200);
        group.fill("a", "b");

        job(group, 1).has("/state", "ready").has("/waits_for", "earlier_job").has("/waits_behind", 0);
        job(group, 2).has("/waits_for", "worker");
        assertThat(WorkGroup.offsets(group.claim(""))).containsExactly(2L);
        job(group, 1).has("/waits_for", "earlier_job").has("/waits_behind", 0);
    }

    @Test
    void aJobWaitsForItsKeysLimitOnlyWhileThatIsFull() {
        WorkGroup group = group("'order': 'none', 'max_in_flight_per_key': 1").fill("a", "a", "b");
        Reply claim = group.claim("");

        job(group, 1).has("/state", "ready").has("/waits_for", "key_limit");
        job(group, 2).has("/waits_for", "worker");
        group.say(claim, "ack", "").expect(200);
        job(group, 1).has("/waits_for", "worker");
    }

    @Test
    void aLastJobListsItsFirstOpenAndFailedJobsAndTheyNameIt() {
        WorkGroup group = group("'order': 'none'")
                .fillBatch(IntStream.range(0, 31).mapToObj(i -> "k" + i).toArray(String[]::new));
        assertThat(job(group, 30).has("/waits_for", "batch").at("/open_in_batch"))
                .hasSize(20);

        group.say(group.claim(""), "ack", "").expect(200);
        group.post("/jobs/0/1/cancel", "").expect(200);
        group.rejectNext();
        group.say(group.claim("max_messages=26"), "ack", "").expect(200);

        Reply last = job(group, 30).has("/waits_for", "batch");
        assertThat(last.at("/open_in_batch")).hasToString("[29]");
        assertThat(last.at("/failed_in_batch")).hasToString("[1,2]");
        for (int offset : new int[] {0, 1, 2, 29}) {
            job(group, offset).has("/last_job", 30);
        }

        group.say(group.claim(""), "ack", "").expect(200);
        group.say(group.claim(""), "ack", "").expect(200);
        assertThat(job(group, 30).has("/state", "done").at("/failed_in_batch")).hasToString("[1,2]");
    }
}

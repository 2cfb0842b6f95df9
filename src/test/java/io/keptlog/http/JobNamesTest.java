// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.service.WaitingClients;
import io.keptlog.system.harness.Await;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.Reply;
import io.keptlog.system.harness.WorkGroup;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.beans.factory.annotation.Autowired;

/** What senders and operators see of jobs with names. */
@ServerTest
class JobNamesTest {
    @Autowired
    Client root;

    @Autowired
    WaitingClients waiting;

    private WorkGroup group(int partitions) {
        return WorkGroup.create(root, root.newTopic(partitions), "'order': 'none', 'backoff': '0s'");
    }

    /** Returns the job's id. */
    private String send(WorkGroup group, String query) {
        return root.send("POST", group.topic() + "/events?" + query, "job")
                .expect(201)
                .text("/confirmations/0/message_id");
    }

    private Reply get(WorkGroup group, String below) {
        return root.get(group.path() + "/jobs" + below);
    }

    private CompletableFuture<Reply> waitingCall(Supplier<Reply> call) {
        int before = waiting.count();
        var reply = CompletableFuture.supplyAsync(call, Thread::startVirtualThread);
        Await.until("the call waits", Duration.ofSeconds(10), () -> waiting.count() > before || reply.isDone());
        return reply;
    }

    @Test
    void aJobThatGaveWayLeadsToItsSurvivor() {
        WorkGroup group = group(1);
        String first = send(group, "replace=a");
        String second = send(group, "replace=a");

        get(group, "/0/0").has("/gave_way_to", 1).has("/gave_way_to_id", second);
        get(group, "?state=skipped").has("/jobs/0/gave_way_to_id", second);
        get(group, "/0/0?follow=true&id=" + first).has("/message_id", second).has("/state", "ready");
        group.post("/jobs/lookup", "{'jobs': [{'id': '" + first + "'}], 'follow': true}")
                .has("/jobs/0/index", 0)
                .has("/jobs/0/message_id", second);
        get(group, "/0/0?follow=yes").refused(400);
    }

    @ParameterizedTest
    @ValueSource(strings = {"one", "any", "all"})
    void aWaitGoesOnWithEachSurvivor(String until) {
        WorkGroup group = group(1);
        group.fillWith("replace=a&deliver_after=1h", 2);
        String body = "{'jobs': [{'partition_id': 0, 'offset': 0, 'count': 2}], 'follow': true, 'wait': '20s', 'until': '"
                + until + "'}";
        CompletableFuture<Reply> reply = waitingCall(() ->
                until.equals("one") ? get(group, "/0/0?follow=true&wait=20s") : group.post("/jobs/lookup", body));

        send(group, "replace=a");
        group.say(group.claim(""), "ack", "{'results': [{'offset': 2, 'result': 12}]}")
                .expect(200);

        for (String job : until.equals("one") ? List.of("") : List.of("/jobs/0", "/jobs/1")) {
            reply.join().has(job + "/offset", 2).has(job + "/result", 12);
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"unique=true", "unique=false", "replace=True"})
    void aFlagIsNoName(String query) {
        Reply reply = root.send("POST", root.newTopic(1) + "/events?" + query, "job");

        assertThat(reply.expect(400).text("/reason")).contains("takes a name");
    }
}

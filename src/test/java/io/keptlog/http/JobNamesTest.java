// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.service.WaitingClients;
import io.keptlog.system.harness.Await;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.MovingKeys;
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
        get(group, "?state=skipped&key=a").has("/jobs/0/message_id", first);
        get(group, "?state=ready&key=a").has("/jobs/0/message_id", second);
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
        String body =
                "{'jobs': [{'partition_id': 0, 'offset': 0, 'count': 2}], 'follow': true, 'wait': '20s', 'until': '"
                        + until + "'}";
        CompletableFuture<Reply> reply = waitingCall(
                () -> until.equals("one") ? get(group, "/0/0?follow=true&wait=20s") : group.post("/jobs/lookup", body));

        send(group, "replace=a");
        group.say(group.claim(""), "ack", "{'results': [{'offset': 2, 'result': 12}]}")
                .expect(200);

        for (String job : until.equals("one") ? List.of("") : List.of("/jobs/0", "/jobs/1")) {
            reply.join().has(job + "/offset", 2).has(job + "/result", 12);
        }
    }

    @Test
    void aNameShowsItsRunningJobOrElseItsWaitingOneOrElseItsLast() {
        WorkGroup group = group(3);
        String named = "/named?task=ocr&name=a";
        get(group, named).expect(404).has("/field", "name");
        String first = send(group, "task=ocr&unique=a");
        get(group, named).has("/message_id", first).has("/state", "ready");
        Reply running = group.claim("");
        String second = send(group, "task=ocr&unique=a");
        send(group, "task=ocr&unique=a");

        get(group, named).has("/message_id", first).has("/state", "running");
        group.say(running, "ack", "{}").expect(200);
        get(group, named).has("/message_id", second).has("/state", "ready");
        group.say(group.claim(""), "ack", "{'results': [{'offset': 1, 'result': 7}]}")
                .expect(200);
        String keyed = send(group, "task=ocr&unique=a&key=acme");
        get(group, named).has("/message_id", second).has("/result", 7);
        get(group, named + "&key=a").has("/message_id", second);
        get(group, named + "&key=acme").has("/message_id", keyed);
        get(group, "/named?name=a").expect(404);
        get(group, "/named?task=ocr").refused(400);
    }

    @Test
    void skippingABacklogLeavesTheSurvivorOfALaterSend() {
        WorkGroup group =
                group(1).fillWith("unique=a", 1).fillWith("unique=b", 2).fillWith("unique=a", 1);
        get(group, "/0/3").has("/gave_way_to", 0);

        group.post("/jobs/skip", "{'before_offset': 3}").has("/count", 1);

        get(group, "/0/0").has("/state", "ready");
        String bound =
                group.post("/jobs/skip", "{'state': 'ready', 'dry_run': true}").text("/bound");
        group.post("/jobs/skip", "{'state': 'ready', 'bound': '" + bound + "'}").has("/count", 1);
    }

    @Test
    void partitionsCannotChangeWhileANameWouldMove() {
        WorkGroup group = group(1).fill("plain");
        String partitions = group.topic() + "/partitions";
        String key = "key=" + MovingKeys.MOVES;
        root.send("POST", group.topic() + "/events?split=lines&" + key, "job\n".repeat(11_000))
                .expect(201);
        send(group, "unique=" + MovingKeys.STAYS);
        send(group, "replace=reminder&deliver_after=1h&" + key);

        root.post(partitions, "{'partitions_count': 1}").expect(409).has("/code", "unfinished_jobs");
        get(group, "/named?name=reminder&" + key).has("/state", "scheduled");
        group.post("/jobs/cancel-waiting", "{'name': 'reminder'}").has("/count", 1);
        root.post(partitions, "{'partitions_count': 1}").expect(200, 204);
    }

    @Test
    void theJobsOfAFailingUniqueScheduleDoNotPileUp() {
        WorkGroup group = group(1);
        String schedule = group.topic() + "/schedules/report";
        root.put(schedule, "{'every': '300d', 'payload': '{}', 'unique': true, 'expires': '1h'}")
                .expect(200);
        for (int time = 0; time < 4; time++) {
            root.post(schedule + "/run", "{}").expect(200);
            Reply claim = group.claim("max_messages=10");
            assertThat(WorkGroup.offsets(claim)).containsExactly(0L);
            group.say(claim, "release", "{}").expect(200);
        }

        get(group, "/0/1").has("/state", "held").has("/held_by", 0);
        get(group, "/0/3").has("/gave_way_to", 1);
    }

    @ParameterizedTest
    @ValueSource(strings = {"unique=true", "unique=false", "replace=True"})
    void aFlagIsNoName(String query) {
        Reply reply = root.send("POST", root.newTopic(1) + "/events?" + query, "job");

        assertThat(reply.expect(400).text("/reason")).contains("takes a name");
    }
}

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.Reply;
import io.keptlog.system.harness.WorkGroup;
import java.time.Duration;
import java.util.List;
import java.util.stream.DoubleStream;
import java.util.stream.Stream;

/** A group whose calls go to two brokers in turn, of which at most one owns the partition. */
final class ClaimsThroughTwoBrokers {
    private ClaimsThroughTwoBrokers() {}

    /** The second broker protects a schedule that a live worker has declared through the first. */
    private static void checkDeclarations(Client first, Client second) {
        first.post("/streams/work/queues", "{'name': 'mails'}").expect(200);
        String topic = Client.topic("work", "mails");
        first.post(
                        topic + "/consumer-groups/mails/declare",
                        "{'mode': 'start', 'tasks': {}, 'schedules': {'new-year': {'cron': '@yearly', 'payload': '{}'}}}")
                .has("/options/max_deliveries", "10");
        second.post(topic + "/schedules/new-year/pause", "{'dropped_by': 'code'}")
                .has("/paused", false);
        second.delete("/streams/work/queues/mails").expect(204);
    }

    private static void checkTaskFigures(Client first, Client second) {
        first.createTopic("work", "tasks", 4, "replicated");
        WorkGroup group = WorkGroup.create(first, Client.topic("work", "tasks"), "");
        for (int partition = 0; partition < 4; partition++) {
            group.fillWith("task=ocr&partition_id=" + partition, 2);
            Reply claim = group.claim("max_messages=2&wait=60s&partition_id=" + partition);
            group.as(second)
                    .say(claim, "release", "{'outcome': 'reject', 'offsets': [0], 'reason': 'torn'}")
                    .expect(200);
            group.say(claim, "ack", "").expect(200);
        }
        for (Client broker : List.of(first, second)) {
            await().atMost(Duration.ofSeconds(60)).untilAsserted(() -> {
                Reply ocr = broker.get(group.path() + "/tasks?task=ocr&steps=true")
                        .has("/complete", true)
                        .has("/tasks/0/done", 4)
                        .has("/tasks/0/recent/died", 4)
                        .has("/tasks/0/reasons/0/count", 4);
                assertThat(ocr.at("/tasks/0").propertyNames()).contains("wait", "run", "steps");
            });
        }
    }

    static void check(Client first, Client second) {
        first.createStream("work");
        first.createTopic("work", "jobs", 2, "persisted");
        first.createTopic("work", "dead", 1, "replicated");
        String topic = Client.topic("work", "jobs");
        WorkGroup one = WorkGroup.create(first, topic, "'dead_letter_topic': 'dead'");
        WorkGroup other = one.as(second);
        checkDeclarations(first, second);
        checkTaskFigures(first, second);
        first.produce(topic, 0, "a", "b", "c");
        first.produce(topic, 1, "d");

        Reply claim = other.claim("partition_id=0&wait=60s").has("/events/0/text", "a");
        first.get(one.path() + "/workers")
                .has("/complete", true)
                .has("/workers/0/address", "127.0.0.1")
                .has("/workers/0/running", 1);
        one.say(claim, "extend", "{'lease': '1m'}").has("/lease_ms", 60_000);
        one.say(claim, "ack", "").has("/stored_in", "ack_quorum");
        other.say(claim, "ack", "").has("/stored_offset", 0);
        first.get(one.path() + "/workers").has("/workers/0/running", 0);
        other.say(one.claim("partition_id=0"), "release", "{'outcome': 'reject', 'offsets': [1], 'detail': 'a trace'}")
                .expect(200);
        first.get(one.path() + "/jobs/0/1/failures").has("/complete", true).has("/failures/0/detail", "a trace");
        second.get(Client.topic("work", "dead") + "/events?wait=60s").has("/events/0/text", "b");
        first.storeOffset(topic, 0, "audit", 0).expect(204);
        await().atMost(Duration.ofSeconds(60)).untilAsserted(() -> {
            one.get().has("/lag_messages", 2).has("/dead_letters", 1);
            other.get().has("/lag_messages", 2).has("/dead_letters", 1);
            assertThat(lag(first, second, one.name())).isEqualTo(2);
            assertThat(lag(first, second, "audit")).isEqualTo(3);
            assertThat(series(first, second, "keptlog_group_workers", one.name())
                            .max())
                    .hasValue(1);
            assertThat(series(first, second, "keptlog_group_job_duration_seconds_count", one.name())
                            .sum())
                    .isOne();
            assertThat(series(first, second, "keptlog_attention", "dead_letters")
                            .max())
                    .hasValue(1);
            assertThat(second.get("/attention").at("/findings").findValuesAsString("reason"))
                    .contains("dead_letters");
        });

        for (WorkGroup through : new WorkGroup[] {one, other}) {
            through.user()
                    .get(through.path() + "/jobs?state=dead")
                    .has("/jobs/0/text", "b")
                    .has("/jobs/0/moved", true);
            String id = through.user()
                    .get(through.path() + "/jobs?state=ready")
                    .has("/jobs/0/text", "c")
                    .text("/jobs/1/message_id");
            through.user().get(through.path() + "/jobs?id=" + id).has("/jobs/0/text", "d");
            assertThat(through.get().has("/ready", 2).at("/ready_age_seconds").asDouble())
                    .isPositive();
            through.post("/jobs/retry", "{'state': 'dead'}").has("/count", 1);
            through.say(through.claim("partition_id=0").has("/events/0/text", "b"), "release", "{'outcome': 'reject'}")
                    .expect(200);
            through.user()
                    .send("POST", topic + "/events?partition_id=1&key=k&deliver_after=1h", "later")
                    .expect(201);
            through.get().has("/scheduled", 1).has("/dead", 1);
            through.post("/jobs/skip", "{'state': 'scheduled', 'key': 'k'}").has("/count", 1);
        }

        for (WorkGroup through : new WorkGroup[] {one, other}) {
            through.post("/reset", "{'to': 'first'}").expect(204);
            Reply two = through.claim("partition_id=0&prefetch=1").has("/events/1/text", "b");
            Reply next = through.claim(
                    "partition_id=0&ack=" + two.json().path("claim_id").asString());
            assertThat(next.has("/events/0/text", "c").header("Keptlog-Ack"))
                    .contains("stored_offset=1", "stored_in=ack_quorum");
        }

        for (WorkGroup through : new WorkGroup[] {one, other}) {
            through.post("/reset", "{'to': 'first'}").expect(204);
            reportAndRefill(through);
        }

        other.post("/reset", "{'to': 'first'}").expect(204);
        one.claim("partition_id=0").has("/events/0/text", "a");
        other.set("'paused': true").expect(204);
        await().atMost(Duration.ofSeconds(60)).untilAsserted(() -> one.get().has("/paused", true));
        one.claim("").expect(204);
        checkPauseForATime(first, second);
        checkNames(first, second);
        checkRepeatsAndHooks(first, second);
    }

    private static void checkPauseForATime(Client first, Client second) {
        first.createTopic("work", "paused", 1, "replicated");
        WorkGroup one = WorkGroup.create(first, Client.topic("work", "paused"), "'max_in_flight': 1");
        WorkGroup other = one.fill("a").as(second);
        String end = other.post("/pause", "{'duration': '1h'}").text("/paused_until");
        await().atMost(Duration.ofSeconds(60)).untilAsserted(() -> one.get().has("/paused_until", end));
        one.post("/pause", "{'duration': '1ms'}").has("/paused_until", end);
        List.of(one, other).forEach(through -> through.claim("").expect(204));

        one.set("'paused': false").expect(204);
        other.claim("wait=60s").expect(200);
    }

    private static void checkRepeatsAndHooks(Client first, Client second) {
        first.createTopic("work", "repeated", 2, "replicated");
        String topic = Client.topic("work", "repeated");
        WorkGroup one = WorkGroup.create(first, topic, "'max_deliveries': 1");
        for (WorkGroup through : new WorkGroup[] {one, one.as(second)}) {
            String query = "/work?slots=1&on_dead=true&call_id=" + Client.freshName("call");
            through.fill("a");
            Reply tried = one.post(query + "&wait=60s", "");
            assertThat(through.post(query, "").at("/claims")).hasSize(1).isEqualTo(tried.at("/claims"));

            String outcome = "{'outcomes': [{'claim_id': '%s', 'offset': " + tried.number("/claims/0/events/0/offset")
                    + ", 'outcome': %s}]}";
            String work = one.path() + "/work?slots=1&on_dead=true";
            Reply forHook = through.user()
                    .post(work, outcome.formatted(tried.text("/claims/0/claim_id"), "'reject', 'on_dead': true"));
            assertThat(forHook.at("/claims/0/failed_for_good")).hasSize(1);
            through.user()
                    .post(work, outcome.formatted(forHook.text("/claims/0/claim_id"), "'done', 'result_error': 'no'"));
            through.user()
                    .get(one.path() + "/jobs/" + tried.number("/claims/0/partition_id") + "/"
                            + tried.number("/claims/0/events/0/offset"))
                    .has("/result_error", "no");
        }
    }

    private static void checkNames(Client first, Client second) {
        first.createTopic("work", "named", 1, "replicated");
        WorkGroup one = WorkGroup.create(first, Client.topic("work", "named"), "");
        int offset = 0;
        for (WorkGroup through : new WorkGroup[] {one, one.as(second)}) {
            through.fillWith("replace=a&task=t", 2);
            through.user().get(one.path() + "/jobs/0/" + offset).has("/gave_way_to", offset + 1);
            through.user().get(one.path() + "/jobs?state=skipped").has("/jobs/0/skip_reason", "gave_way");
            through.user()
                    .get(one.path() + "/jobs/0/" + offset + "?follow=true")
                    .has("/offset", offset + 1);
            through.user().get(one.path() + "/jobs/named?task=t&name=a").has("/offset", offset + 1);
            String bound = through.user().get(one.path() + "/jobs/bound").text("/bound");
            through.post("/jobs/cancel-waiting", "{'name': 'a', 'task': 't', 'bound': 'b'}")
                    .has("/count", 0);
            through.post("/jobs/cancel-waiting", "{'name': 'a', 'task': 't', 'bound': '" + bound + "'}")
                    .has("/count", 1);
            through.claim("").expect(204);
            offset += 2;
        }
    }

    private static double lag(Client first, Client second, String name) {
        return series(first, second, "keptlog_consumer_lag_messages", name).sum();
    }

    private static DoubleStream series(Client first, Client second, String metric, String name) {
        return Stream.of(first, second)
                .flatMap(broker -> broker.get("/actuator/prometheus").text().lines())
                .filter(line -> line.startsWith(metric + "{") && line.contains('"' + name + '"'))
                .mapToDouble(line -> Double.parseDouble(line.substring(line.lastIndexOf(' ') + 1)));
    }

    private static void reportAndRefill(WorkGroup group) {
        String work = group.path() + "/work?partition_id=0&slots=2";
        String id = group.user()
                .post(work, "{}")
                .has("/claims/0/events/1/text", "b")
                .text("/claims/0/claim_id");
        group.user()
                .post(
                        work,
                        "{'outcomes': [{'claim_id': '%s', 'offset': 0, 'outcome': 'done', 'result': 7},"
                                + " {'claim_id': '%s', 'offsets': [1, 2], 'outcome': 'retry', 'delay': '0s', 'reason': 'busy'}]}",
                        id,
                        id)
                .has("/refused/0/code", "invalid_offset")
                .has("/claims/0/last_reasons/1", "busy")
                .has("/claims/0/events/1/text", "c");
        group.user().get(group.path() + "/jobs/0/0").has("/result", 7);
    }
}

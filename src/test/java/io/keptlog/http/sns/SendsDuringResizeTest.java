// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.sns;

import static io.keptlog.system.harness.MovingKeys.MOVES;
import static io.keptlog.system.harness.MovingKeys.STAYS;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.keptlog.domain.Identifier;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.service.ResizeGate;
import io.keptlog.service.catalog.CatalogService;
import io.keptlog.service.groups.UnfinishedJobs;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.Reply;
import io.keptlog.system.harness.WorkGroup;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.ObjIntConsumer;
import java.util.function.Supplier;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.beans.factory.annotation.Autowired;

/** Sends that arrive by each way in, after a resize has counted the jobs and before it changes the partitions. */
class SendsDuringResizeTest extends SnsFixture {
    private static final String EVENTS = "application/vnd.keptlog.events+json";

    @Autowired
    CatalogService catalog;

    @Autowired
    UnfinishedJobs jobs;

    @Autowired
    ResizeGate gate;

    /** Each of them stores one message with the key that moves. */
    private List<Supplier<Reply>> waysInto(String topic) {
        sns.subscribeRaw("news", "a").expect(200);
        String inbox = root.post(topic + "/inboxes", "{'name': 'hook', 'key_from': '/id'}")
                .expect(200)
                .text("/path");
        String schedule = topic + "/schedules/report";
        root.put(schedule, "{'every': '300d', 'payload': 'due', 'key': '%s'}", MOVES)
                .expect(200);
        WorkGroup failing = WorkGroup.create(root, stream + "/topics/b", "'dead_letter_topic': 'a'")
                .fill(MOVES);
        String byKey = Client.batch(
                Client.json("{'kind': 'messages_key', 'value': '%s'}", Client.base64(MOVES)), List.of("message"));
        String twoKeys =
                Client.json("{'events': [{'text': 'x', 'key': '%s'}, {'text': 'y', 'key': '%s'}]}", STAYS, MOVES);
        String events = topic + "/events";
        String messages = topic + "/messages";
        return List.of(
                () -> root.send("POST", events + "?key=" + MOVES, "event"),
                () -> root.send("POST", events + "?unique=" + MOVES, "named"),
                () -> root.send("POST", events + "?key=" + MOVES, "once", "Idempotency-Key", "1"),
                () -> root.send("POST", events, twoKeys, "Content-Type", EVENTS),
                () -> root.send("POST", events, twoKeys, "Content-Type", EVENTS, "Idempotency-Key", "2"),
                () -> root.send("POST", messages, byKey, "Content-Type", Client.JSON),
                () -> root.send("POST", messages, byKey, "Content-Type", Client.JSON, "Idempotency-Key", "3"),
                () -> root.send("POST", messages, "{}\n", "Content-Type", Client.NDJSON, "Keptlog-Key", MOVES),
                () -> root.as(null).post(inbox, "{'id': '%s'}", MOVES),
                () -> root.post(schedule + "/run", "{}"),
                () -> sqs.on("a", "SendMessage", "'MessageBody': 'of sqs', 'MessageGroupId': '" + MOVES + "'"),
                () -> sns.publish("news", "of sns", "MessageGroupId", MOVES),
                failing::rejectNext);
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void theyWaitAndGoToTheNewPartitionOfTheirKey(boolean adds) {
        String topic = stream + "/topics/a";
        if (!adds) {
            root.post(topic + "/partitions", "{'partitions_count': 1}").expect(200);
        }
        List<Supplier<Reply>> ways = waysInto(topic);
        var replies = new ArrayList<CompletableFuture<Reply>>();
        ObjIntConsumer<TopicEntry> check = jobs.newCheck();
        ObjIntConsumer<TopicEntry> sendingAfterTheCount = (entry, count) -> {
            check.accept(entry, count);
            if (entry.resize() != null) {
                ways.forEach(way -> replies.add(CompletableFuture.supplyAsync(way, Thread::startVirtualThread)));
                await().until(() -> gate.heldSends() >= ways.size());
                root.get(topic).has("/messages_count", 0);
            }
        };

        if (adds) {
            catalog.addPartitions(new Identifier.Numeric(streamId), new Identifier.Name("a"), 1, sendingAfterTheCount);
        } else {
            catalog.removePartitions(
                    new Identifier.Numeric(streamId), new Identifier.Name("a"), 1, sendingAfterTheCount);
        }

        assertThat(replies).hasSameSizeAs(ways).allSatisfy(reply -> reply.join().expect(200, 201, 202));
        int staying = 2;
        await().untilAsserted(() -> root.get(topic).has("/messages_count", ways.size() + staying));
        root.get(topic).has("/partitions/0/messages_count", adds ? staying : ways.size() + staying);
    }
}

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.domain.ComputePlaces;
import io.keptlog.domain.LongComputation;
import io.keptlog.service.sns.Publication;
import io.keptlog.service.sns.SnsMessage;
import io.keptlog.service.sns.SnsPublisher;
import io.keptlog.service.sqs.Invocation;
import io.keptlog.service.sqs.MessageMetadata;
import io.keptlog.system.harness.Await;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.Reply;
import io.keptlog.system.harness.SnsClient;
import io.keptlog.system.harness.SqsClient;
import io.keptlog.system.harness.WorkGroup;
import java.time.Duration;
import java.util.List;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.IntPredicate;
import java.util.function.Supplier;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.web.server.LocalServerPort;

/** Which requests need one of the places for long computations, and which do not. */
@ServerTest
class LongRequestsTest {
    private static final Duration PATIENCE = Duration.ofSeconds(30);
    private static final Executor OWN_THREAD =
            task -> Thread.ofPlatform().daemon().start(task);
    private static final int PLACES = Math.max(1, Runtime.getRuntime().availableProcessors() / 2);

    @Autowired
    Client root;

    @Autowired
    ComputePlaces places;

    @LocalServerPort
    int port;

    /** Sends the request while another user computes in all places, and returns whether it has waited for one. */
    private boolean waits(Supplier<Reply> request) {
        return callWaits(() -> assertThat(request.get().status()).isIn(200, 204));
    }

    private boolean callWaits(Runnable request) {
        var mayEnd = new AtomicBoolean();
        var taken = new AtomicInteger();
        for (int i = 0; i < PLACES; i++) {
            OWN_THREAD.execute(() -> LongComputation.forUser(places, -1)
                    .call(() -> LongComputation.run(() -> {
                        LongComputation.awaitTimeSlice();
                        taken.incrementAndGet();
                        while (!mayEnd.get()) {
                            Thread.onSpinWait();
                        }
                        return true;
                    })));
        }
        CompletableFuture<Void> reply;
        boolean waited;
        try {
            Await.until("all places are taken", PATIENCE, () -> taken.get() == PLACES);
            reply = CompletableFuture.runAsync(request, OWN_THREAD);
            Await.until("the request waits or is answered", PATIENCE, () -> places.waiting() > 0 || reply.isDone());
            waited = !reply.isDone();
        } finally {
            mayEnd.set(true);
        }
        reply.join();
        return waited;
    }

    @Test
    void searchesListsAndDecisionsAboutManyJobsWaitButTheCallsForOneJobDoNot() {
        WorkGroup group = WorkGroup.create(root, root.newTopic(1), "").fill("a", "b");
        group.say(group.claim(""), "ack", "").expect(200);
        String jobs = group.path() + "/jobs";
        String id = root.get(jobs + "/0/0").text("/message_id");

        assertThat(waits(() -> root.get(Client.streamOf(group.topic()) + "/jobs?id=7")))
                .isTrue();
        assertThat(waits(() -> root.get(Client.streamOf(group.topic()) + "/jobs?scan=false&id=" + id)))
                .isFalse();
        assertThat(waits(() -> group.post("/jobs/lookup", "{'jobs': [{'id': '" + id + "'}]}")))
                .isFalse();
        assertThat(waits(() -> root.get(jobs + "?reason=timeout"))).isTrue();
        assertThat(waits(() -> root.get(jobs + "?task=mail"))).isTrue();
        assertThat(waits(() -> root.get(jobs + "?state=done&task=mail"))).isTrue();
        assertThat(waits(() -> group.post("/jobs/retry", "{'state': 'dead', 'dry_run': true}")))
                .isTrue();
        assertThat(waits(() -> root.get(jobs + "/0/0"))).isFalse();
        assertThat(waits(() -> group.post("/jobs/skip", "{'jobs': [{'partition_id': 0, 'offset': 1}]}")))
                .isFalse();
    }

    @Test
    void aLookupByIdWaitsOnceItHasReadManyMessages() {
        WorkGroup group = WorkGroup.create(root, root.newTopic(1), "");
        root.post(group.topic() + "/events?split=array", "[" + "1,".repeat(2_999) + "1]")
                .expect(201);
        IntPredicate waitsForJob = offset -> {
            String id = root.get(group.path() + "/jobs/0/" + offset).text("/message_id");
            return waits(() -> group.post("/jobs/lookup", "{'jobs': [{'id': '" + id + "'}]}")
                    .has("/jobs/0/offset", offset));
        };

        assertThat(waitsForJob.test(500)).isFalse();
        assertThat(waitsForJob.test(2_999)).isTrue();
    }

    @Test
    void aListOfSchedulesWaitsButOneScheduleDoesNot() {
        String schedules = root.newTopic(1) + "/schedules";
        root.put(schedules + "/leap", "{'cron': '0 0 29 2 *', 'payload': 'x'}").expect(200);

        assertThat(waits(() -> root.get(schedules))).isTrue();
        assertThat(waits(() -> root.get(schedules + "/leap"))).isFalse();
        root.delete(schedules + "/leap").expect(204);
    }

    @Test
    void aListOfGroupsWaitsOnlyIfItLooksAtManyPartitions() {
        String topic = root.newTopic(32);
        Supplier<Reply> list = () -> root.get(topic + "/consumer-groups");

        WorkGroup.create(root, topic, "");
        assertThat(waits(list)).isFalse();
        for (int i = 0; i < 15; i++) {
            WorkGroup.create(root, topic, "");
        }
        assertThat(waits(list)).isTrue();
        root.delete(topic).expect(204);
    }

    @Test
    void aPublishWaitsOnlyIfItsFiltersAndItsMessageAreLarge(@Autowired SnsPublisher publisher) {
        String stream = "/streams/" + Client.freshName("filters");
        root.createStream(stream.substring("/streams/".length()));
        String server = "http://127.0.0.1:" + port;
        SqsClient sqs = SqsClient.of(server, new Client(server), stream);
        var sns = new SnsClient(sqs);
        sns.create("news").expect(200);
        sqs.create("mail", "").expect(200);
        String policy = "{\"k\": [{\"wildcard\": \"*" + "a".repeat(200) + "*\"}]}";
        sns.subscribe("news", "mail", "FilterPolicyScope", "MessageBody", "FilterPolicy", policy)
                .expect(200);

        assertThat(waits(() -> sns.publish("news", "{\"k\": \"b\"}"))).isFalse();
        assertThat(waits(() -> sns.publish("news", "{\"k\": \"" + "b".repeat(100_000) + "\"}")))
                .isTrue();

        // The owner of a FIFO topic filters the messages that other brokers forward, on a thread that serves no
        // request.
        sns.create("news.fifo").expect(200);
        sns.subscribe("news.fifo", "mail", "FilterPolicyScope", "MessageBody", "FilterPolicy", policy)
                .expect(200);
        var message = new SnsMessage("b".repeat(100_000), null, new MessageMetadata(new TreeMap<>(), "g", "d", null));
        var forwarded = new Publication(root.get(stream).at("/id").asInt(), "news.fifo", "", "", List.of(message));
        assertThat(callWaits(() -> publisher.publish(forwarded, Invocation.unknown())))
                .isTrue();
        root.delete("/access-keys/" + sqs.keyName());
        root.delete(stream).expect(204);
    }
}

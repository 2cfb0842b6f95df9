// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.keptlog.service.WaitingClients;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.Reply;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.springframework.beans.factory.annotation.Autowired;

/** The path by which Iggy's clients poll since 0.10. */
@ServerTest
@ExtendWith(NoLiveReaders.class)
class DeferredPollTest {
    private static final String WAITS = "?wait_us=60000000&request_timeout_us=61000000&";

    @Autowired
    Client root;

    @Autowired
    WaitingClients readers;

    private CompletableFuture<Reply> waiting(String method, String path) {
        int before = readers.count();
        CompletableFuture<Reply> reply =
                CompletableFuture.supplyAsync(() -> root.send(method, path, ""), Thread::startVirtualThread);
        await().atMost(Duration.ofSeconds(50)).until(() -> readers.count() > before || reply.isDone());
        return reply;
    }

    private static Reply result(CompletableFuture<Reply> poll) {
        return poll.orTimeout(50, TimeUnit.SECONDS).join().expect(200);
    }

    @Test
    void aPollWaitsForAsManyMessagesAsItAsksFor() {
        String topic = root.newTopic(1);
        root.produce(topic, 0, "a");
        CompletableFuture<Reply> poll = waiting("GET", topic + "/messages/deferred" + WAITS + "min_count=3");
        root.produce(topic, 0, "b");
        assertThat(poll).isNotDone();
        root.produce(topic, 0, "c", "d");
        assertThat(result(poll).payloads()).containsExactly("a", "b", "c", "d");
    }

    @Test
    void theEndOfTheWaitAnswersWithWhatThereIs() {
        String topic = root.newTopic(1);
        String path = topic + "/messages/deferred?wait_us=100000&min_count=2&count=2";
        root.get(path).expect(200).has("/count", 0);
        root.produce(topic, 0, "a");
        assertThat(root.get(path).payloads()).containsExactly("a");
    }

    @Test
    void aFullReplyDoesNotWaitForMoreMessages() {
        String topic = root.newTopic(1);
        root.produce(topic, 0, "x".repeat(500));
        String path = topic + "/messages/deferred" + WAITS + "min_count=2&max_bytes=344";
        assertThat(root.get(path).expect(200).offsets()).containsExactly(0L);
    }

    @Test
    void onlyAPostStoresTheOffsetAndOnlyOfWhatItReturns() {
        String topic = root.newTopic(1);
        String path = topic + "/messages/deferred" + WAITS + "kind=next&consumer_id=7&min_count=2&auto_commit=true";
        root.get(path).refused(400, 3, "invalid_command").has("/field", "auto_commit");
        root.produce(topic, 0, "a");
        CompletableFuture<Reply> poll = waiting("POST", path);
        root.offset(topic, 0, "7").refused(404);
        root.produce(topic, 0, "b");
        assertThat(result(poll).payloads()).containsExactly("a", "b");
        await().atMost(Duration.ofSeconds(60))
                .until(() -> root.offset(topic, 0, "7").status() == 200);
        root.offset(topic, 0, "7").has("/stored_offset", 1);
    }

    @ParameterizedTest
    @CsvSource({
        "count=0, 4009, min_count",
        "min_count=0, 4009, min_count",
        "min_count=11, 4009, min_count",
        "max_bytes=343, 80, max_bytes",
        "max_bytes=4294967296, 4, max_bytes",
        "wait_us=600000001, 3, wait_us",
        "wait_us=5s, 4, wait_us",
        "request_timeout_us=0, 3, request_timeout_us",
        "request_timeout_us=630000001, 3, request_timeout_us",
        "request_timeout_us=1999999, 3, request_timeout_us",
        "consumer_kind=consumer_group, 3, consumer_kind"
    })
    void limitsAreThoseOfIggy(String query, int id, String field) {
        root.get(root.newTopic(1) + "/messages/deferred?" + query)
                .refused(400)
                .has("/id", id)
                .has("/field", field);
    }

    @Test
    void whoeverMayOnlySendGets403() {
        String topic = root.newTopic(1);
        Client sender = root.as(root.newUser("{'global': {'send_messages': true}}"), "a word");
        sender.get(topic + "/messages/deferred").refused(403);
        root.get(topic.replaceAll("[^/]+$", "absent") + "/messages/deferred").refused(404);
    }
}

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.keptlog.service.WaitingClients;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.RawSocket;
import io.keptlog.system.harness.Reply;
import io.keptlog.system.harness.WorkGroup;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.web.server.LocalServerPort;

/** A worker's calls, over a real connection. */
@ServerTest
@ExtendWith(NoLiveReaders.class)
class ClaimControllerTest {
    private static final Duration SOON = Duration.ofSeconds(60);

    private final Client root;
    private final WaitingClients readers;
    private final int port;

    @Autowired
    ClaimControllerTest(WaitingClients readers, @LocalServerPort int port) {
        this.root = new Client("http://127.0.0.1:" + port);
        this.readers = readers;
        this.port = port;
    }

    private WorkGroup group(String options) {
        return WorkGroup.create(root, root.newTopic(1), options);
    }

    private String poller() {
        return root.newUser("{'global': {'poll_messages': true}}");
    }

    @Test
    void aClaimHasEventsAndItsAcknowledgementAReceiptAlsoWhenItIsRepeated() {
        WorkGroup group = WorkGroup.create(root, root.newTopic(1, "consumer_offset_durability", "persisted"), "");
        group.claim("").expect(204);
        group.fill("a", "b", "c");
        Reply claim = group.claim("max_messages=2")
                .expect(200)
                .hasMembers("", "claim_id", "partition_id", "lease_ms", "events", "gaps")
                .has("/lease_ms", 30_000)
                .has("/events/1/key", "b")
                .has("/events/1/text", "b")
                .has("/events/1/delivery_count", 1)
                .has("/gaps", List.of());
        for (int i = 0; i < 2; i++) {
            group.say(claim, "ack", "")
                    .expect(200)
                    .hasMembers("", "partition_id", "messages", "stored_offset", "durability", "stored_in", "copies")
                    .has("/messages", 2)
                    .has("/stored_offset", 1)
                    .has("/stored_in", "stable_storage");
        }
        assertThat(WorkGroup.offsets(group.claim("max_messages=5000"))).containsExactly(2L);
    }

    @Test
    void oneRequestAcknowledgesAndClaimsAndHasTheReceiptAlsoWithoutAMessage() {
        WorkGroup group = WorkGroup.create(root, root.newTopic(1, "consumer_offset_durability", "persisted"), "");
        group.fill("a", "a");
        Reply first = group.claim("ack=").expect(200);
        assertThat(first.header("Keptlog-Ack")).isEmpty();
        Reply second = group.claim("ack=" + id(first)).has("/events/0/offset", 1);
        assertThat(second.header("Keptlog-Ack"))
                .isEqualTo(
                        "partition_id=0, messages=1, stored_offset=0, durability=persisted, stored_in=stable_storage, copies=1");
        for (int i = 0; i < 2; i++) {
            assertThat(group.claim("ack=" + id(second)).expect(204).header("Keptlog-Ack"))
                    .contains("stored_offset=1");
        }
        group.get().has("/lag_messages", 0).has("/done", 2);
    }

    @Test
    void aRequestWhoseAcknowledgementIsRefusedClaimsNothingAndABadOneAcknowledgesNothing() {
        WorkGroup group = group("").fill("a", "b", "c");
        Reply released = group.claim("");
        Reply open = group.claim("");
        group.say(released, "release", "{'outcome': 'return'}").expect(200);
        group.claim("ack=" + id(released)).refused(409, 409, "claim_expired");
        group.claim("ack=null").refused(400);
        group.as(root.login(poller(), "a word")).claim("ack=" + id(open)).refused(403);
        group.claim("wait=soon&ack=" + id(open)).refused(400);
        group.get().has("/claimed", 1).has("/done", 0);
        assertThat(group.claim("partition_id=9&ack=" + id(open)).refused(404).header("Keptlog-Ack"))
                .contains("messages=1");
    }

    @Test
    void theAcknowledgementDoesNotWaitForTheNextMessage() throws Exception {
        WorkGroup group = group("").fill("a");
        String id = id(group.claim(""));
        var next = CompletableFuture.supplyAsync(() -> group.claim("wait=60s&ack=" + id));
        await().atMost(SOON).untilAsserted(() -> group.get().has("/done", 1));
        group.fill("b");
        next.get(60, TimeUnit.SECONDS).has("/events/0/text", "b");
    }

    @Test
    void aPrefetchNamesTheOrderAndExcludesABatch() {
        WorkGroup group = group("'order': 'none'").fill("a", "b", "c");
        group.claim("prefetch=1&max_messages=2").refused(400);
        group.claim("prefetch=1", "Accept", Client.BYTES).refused(400);
        group.claim("prefetch=true").refused(400);
        Reply claim = group.claim("prefetch=1");
        assertThat(WorkGroup.offsets(claim)).containsExactly(0L, 1L);
        assertThat(claim.header("Keptlog-Order")).isEqualTo("none");
        assertThat(WorkGroup.offsets(group.claim("prefetch=4294967295"))).containsExactly(2L);
    }

    @Test
    void aShortClaimHasALengthAndALongOneIsWhole() {
        WorkGroup group = group("").fill("a", "x".repeat(5_000));
        Reply first = group.claim("").has("/events/0/text", "a");
        assertThat(first.header("Content-Length")).isEqualTo(Integer.toString(first.body().length));
        group.claim("").has("/events/0/text", "x".repeat(5_000));
    }

    private static String id(Reply claim) {
        return claim.json().path("claim_id").asString();
    }

    @Test
    void keysRunInParallelAndEachKeepsItsOrder() {
        WorkGroup group = group("").fill("a", "a", "a", "b");
        Reply first = group.claim("max_messages=2");
        assertThat(WorkGroup.offsets(group.claim("max_messages=9"))).containsExactly(3L);
        group.say(first, "ack", "{'offsets': [1]}").refused(409, 409, "ack_out_of_order");
        group.say(first, "ack", "{'offsets': [3]}").refused(400);
        group.say(first, "ack", "{'offsets': [0]}").expect(200).has("/stored_offset", 0);
        group.claim("").expect(204);
        group.say(first, "ack", "{}").expect(200);
        assertThat(WorkGroup.offsets(group.claim(""))).containsExactly(2L);
    }

    @Test
    void aClaimEndsAtItsBytesButAlwaysHasOneMessage() {
        WorkGroup group = group("").fill("aaaa", "bbbb", "cccc");
        assertThat(WorkGroup.offsets(group.claim("max_messages=9&max_bytes=1"))).containsExactly(0L);
        assertThat(WorkGroup.offsets(group.claim("max_messages=9&max_bytes=1KiB")))
                .containsExactly(1L, 2L);
    }

    @Test
    void aRetryCountsAndWaitsAndAReturnDoesNeither() {
        WorkGroup group = group("'backoff': '1h'").fill("a");
        group.say(group.claim(""), "release", "{'outcome': 'return'}").expect(200);
        group.say(group.claim("").has("/events/0/delivery_count", 1), "release", "{'delay': '10ms'}")
                .expect(200);
        group.say(group.claim("wait=60s").has("/events/0/delivery_count", 2), "release", "")
                .expect(200);
        group.claim("").expect(204);
        group.get().has("/retrying", 1);
    }

    @Test
    void aLeaseCanBeExtendedAndWhenItHasRunOutTheMessageBelongsToTheNextWorker() {
        WorkGroup group = group("").fill("a");
        Reply slow = group.claim("lease=1h").has("/lease_ms", 3_600_000);
        group.say(slow, "extend", "{'lease': '1s'}").expect(200).has("/lease_ms", 1_000);
        Reply next = group.claim("wait=60s").has("/events/0/delivery_count", 2);
        group.say(slow, "ack", "").refused(409, 409, "claim_expired");
        group.say(slow, "extend", "").refused(409, 409, "claim_expired");
        group.say(next, "ack", "").expect(200);
    }

    @Test
    void anOctetStreamIsOneExactPayloadWithTheRestInHeaders() {
        WorkGroup group = group("");
        byte[] payload = {0, -1, '\n'};
        root.send("POST", group.topic() + "/events?key=k", payload, "Content-Type", "image/png")
                .expect(201);
        group.fill("a%0Ab", "x".repeat(8_000));
        Reply claim = group.claim("", "Accept", Client.BYTES).expect(200);
        assertThat(claim.body()).isEqualTo(payload);
        assertThat(List.of(
                        "Keptlog-Key",
                        "Keptlog-Offset",
                        "Content-Type",
                        "Keptlog-Content-Type",
                        "Keptlog-Delivery-Count"))
                .map(claim::header)
                .containsExactly("k", "0", "image/png", "image/png", "1");
        root.send(
                        "POST",
                        group.path() + "/claims/" + claim.header("Keptlog-Claim-Id") + "/ack",
                        "",
                        "Accept",
                        Client.BYTES)
                .expect(200);
        assertThat(group.claim("", "Accept", Client.BYTES).header("Keptlog-Key-Base64"))
                .isEqualTo(Client.base64("a\nb"));
        assertThat(group.claim("", "Accept", Client.BYTES).expect(200).header("Keptlog-Warning"))
                .startsWith("header_too_long");
        group.claim("max_messages=2", "Accept", Client.BYTES).refused(400);
    }

    @Test
    void whatTheRoutesDoNotKnowIsRefusedAndChangesNothing() {
        WorkGroup group = group("").fill("a");
        for (String query : List.of(
                "count=5",
                "max_messages=0",
                "max_bytes=0",
                "wait=5",
                "wait=61s",
                "lease=30",
                "lease=999ms",
                "lease=61m",
                "partition_id=x")) {
            group.claim(query).refused(400);
        }
        group.claim("partition_id=1").refused(404);
        group.claim("", "Keptlog-Lease", "5s").refused(400);
        group.claim("", "Accept", "text/html").refused(406);
        assertThat(group.post("/claims", "{'max_messages': 5}").refused(400).text("/reason"))
                .contains("query parameter");
        root.get(group.path() + "/claims").refused(405);

        Reply claim = group.claim("").has("/events/0/delivery_count", 1);
        for (String body : List.of(
                "{'offset': 0}",
                "{'offsets': 0}",
                "{'offsets': [-1]}",
                "{'offsets': [null]}",
                "{'offsets': ['0']}",
                "{'offsets': [0.5]}",
                "[0]",
                "{",
                "offsets=0",
                "{} {}")) {
            group.say(claim, "ack", body).refused(400);
        }
        for (String body : List.of(
                "{'outcome': 'nack'}",
                "{'delay': 5}",
                "{'delay': '31d'}",
                "{'outcome': 'reject', 'delay': '1s'}",
                "{'reason': 1}")) {
            group.say(claim, "release", body).refused(400);
        }
        group.say(claim, "extend", "{'lease': 30}").refused(400);
        group.say(claim, "release?outcome=reject", "").refused(400);
        group.say(claim, "ack", "{'offsets': []}").has("/messages", 0);
        group.get().has("/open_claims", 1).has("/lag_messages", 1).has("/dead_letters", 0);
    }

    @Test
    void aForeignUnknownOrMalformedClaimIsRefusedAndSoIsOneOfAPurgedOrDeletedTopic() {
        WorkGroup group = group("").fill("a");
        Reply claim = group.claim("");
        for (String verb : List.of("ack", "extend", "release")) {
            group.as(root.login(poller(), "a word")).say(claim, verb, "").refused(403, 41, "unauthorized");
            WorkGroup.create(root, group.topic(), "").say(claim, verb, "").refused(404, 404, "claim_not_found");
            group.post("/claims/" + "A".repeat(32) + "/" + verb, "").refused(404, 404, "claim_not_found");
            group.post("/claims/null/" + verb, "").refused(400, 400, "bad_request");
        }
        group.get().has("/open_claims", 1).has("/lag_messages", 1);
        root.delete(group.topic() + "/purge").expect(204);
        group.fill("b").say(claim, "ack", "").refused(409, 409, "claim_expired");
        root.delete(group.topic()).expect(204);
        group.say(claim, "ack", "").refused(404, 2010, "topic_id_not_found");
    }

    private CompletableFuture<Reply> waiting(WorkGroup group) {
        int before = readers.count();
        var reply = CompletableFuture.supplyAsync(() -> group.claim("wait=60s"), Thread::startVirtualThread);
        await().atMost(SOON).until(() -> readers.count() > before || reply.isDone());
        return reply.orTimeout(50, TimeUnit.SECONDS);
    }

    @Test
    void aWaitingWorkerGetsTheNextMessageUnlessItHasLostThePermission() {
        WorkGroup group = WorkGroup.create(root, root.newTopic(3), "");
        String user = poller();
        CompletableFuture<Reply> dismissed = waiting(group.as(root.login(user, "a word")));
        CompletableFuture<Reply> next = waiting(group);
        root.put("/users/" + user + "/permissions", "{'permissions': null}").expect(204);
        group.fill("a");
        dismissed.join().refused(403, 41, "unauthorized");
        next.join().expect(200).has("/events/0/delivery_count", 1);
    }

    // Reported elsewhere: aws-sdk-js #2350.
    @ParameterizedTest
    @ValueSource(strings = {"", "{}"})
    void aWorkerThatHasHungUpDuringItsWaitTakesNothing(String body) {
        WorkGroup group = group("");
        int before = readers.count();
        try (var socket = new RawSocket(port)) {
            socket.send(RawSocket.request("POST", group.path() + "/claims?wait=60s", body, RawSocket.ROOT));
            await().atMost(SOON).until(() -> readers.count() > before);
            socket.endOutput();
            group.fill("a");
            socket.read().expect(204);
        }
        group.claim("").has("/events/0/delivery_count", 1);
    }

    @Test
    void aClaimWhoseReplyCannotBeWrittenComesAgainUncounted() {
        WorkGroup group = group("'lease': '1h'");
        for (int i = 0; i < 4; i++) {
            root.produce(group.topic(), 0, "x".repeat(1_000_000));
        }
        try (var socket = new RawSocket(port, "127.0.0.1", 4_096)) {
            socket.send(RawSocket.request("POST", group.path() + "/claims?max_messages=4", "", RawSocket.ROOT));
            await().atMost(SOON).until(() -> group.get().number("/open_claims") == 1);
        }
        group.claim("wait=60s").has("/events/0/offset", 0).has("/events/0/delivery_count", 1);
    }
}

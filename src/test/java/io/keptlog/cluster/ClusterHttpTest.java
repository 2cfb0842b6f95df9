// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.Keptlog;
import io.keptlog.client.KeptlogClient;
import io.keptlog.client.Message;
import io.keptlog.client.Producer;
import io.keptlog.client.Reader;
import io.keptlog.cluster.metadata.ClusterMetadata;
import io.keptlog.cluster.metadata.SharedSecrets;
import io.keptlog.domain.Identifier;
import io.keptlog.domain.SnsCounts;
import io.keptlog.http.sns.FifoRace;
import io.keptlog.service.ResizeGate;
import io.keptlog.service.catalog.CatalogService;
import io.keptlog.service.retention.RetentionService;
import io.keptlog.service.sns.SnsActivity;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.MovingKeys;
import io.keptlog.system.harness.Reply;
import io.keptlog.system.harness.ResizeRace;
import io.keptlog.system.harness.SnsClient;
import io.keptlog.system.harness.SqsClient;
import io.keptlog.system.harness.WorkGroup;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.springframework.boot.web.server.servlet.context.ServletWebServerApplicationContext;
import org.springframework.context.ConfigurableApplicationContext;
import tools.jackson.databind.JsonNode;

/** The HTTP API of a broker on real bookies. */
@Tag("long")
class ClusterHttpTest {
    @TempDir
    static Path directory;

    private static LocalCluster cluster;
    private static ConfigurableApplicationContext server;
    private static Client client;

    @BeforeAll
    static void start() throws Exception {
        cluster = new LocalCluster(directory, 3);
        server = startBroker("broker");
        client = clientOf(server);
        LocalCluster.awaitSyncedBookies(client, 3);
    }

    private static ConfigurableApplicationContext startBroker(String name) {
        return startBroker(name, "");
    }

    private static ConfigurableApplicationContext startBroker(String name, String definitions) {
        return Keptlog.application()
                .run(
                        "--keptlog.definitions=" + definitions,
                        "--server.port=0",
                        "--server.address=127.0.0.1",
                        "--keptlog.root-username=" + Client.USERNAME,
                        "--keptlog.root-password=" + Client.PASSWORD,
                        "--keptlog.cluster.metadata-uri=" + cluster.metadataUri(),
                        // Long enough for a machine that is busy with other tests.
                        "--keptlog.cluster.session-timeout=20s",
                        "--keptlog.write-timeout=" + LocalCluster.WRITE_TIMEOUT_SECONDS + "s",
                        "--keptlog.cluster.broker-name=" + name);
    }

    static Client clientOf(ConfigurableApplicationContext broker) {
        return new Client("http://127.0.0.1:"
                + ((ServletWebServerApplicationContext) broker).getWebServer().getPort());
    }

    @AfterAll
    static void stop() {
        server.close();
        cluster.close();
    }

    /** The path of a new topic in a new stream. */
    private static String createTopic(String stream, String options) {
        client.post("/streams", "{'name': '" + stream + "', 'options': " + options + "}")
                .expect(200);
        client.createTopic(stream, "t", 1, "persisted");
        return Client.topic(stream, "t");
    }

    @Test
    void sendsThroughAnotherBrokerWaitForAChangeOfThePartitions() {
        try (ConfigurableApplicationContext second = startBroker("sending")) {
            Client other = clientOf(second);
            for (int round = 0; round < 4; round++) {
                ResizeRace.run(client, other, round % 2 == 0);
            }
            String topic = createTopic("closed", "{}");
            var reply = new CompletableFuture<Reply>();
            server.getBean(CatalogService.class)
                    .addPartitions(new Identifier.Name("closed"), new Identifier.Name("t"), 1, (entry, count) -> {
                        if (entry.resize() != null) {
                            reply.completeAsync(
                                    () -> other.send("POST", topic + "/events?key=" + MovingKeys.MOVES, "job"),
                                    Thread::startVirtualThread);
                            Awaitility.await()
                                    .until(() ->
                                            second.getBean(ResizeGate.class).heldSends() > 0);
                        }
                    });
            reply.join().expect(201);
            client.get(topic).has("/partitions/1/messages_count", 1);
        }
    }

    @Test
    void aRotationEndsTheSessionsOfAllBrokersWhichGoOnCallingEachOther() {
        try (ConfigurableApplicationContext second = startBroker("rotating");
                var metadata = new ClusterMetadata(cluster.metadataUri(), 20_000)) {
            Client other = clientOf(second);
            String topic = createTopic("rotated", "{}");
            String old = "Bearer " + client.session(Client.USERNAME, Client.PASSWORD);
            other.as(old).get("/users/me").expect(200);
            byte[] peerKey = metadata.secrets().get("peer");

            client.post("/signing-key/rotate", "").expect(204);

            other.as(old).post("/streams", "{'name': 'by-the-old-key'}").expect(401);
            String fresh = "Bearer " + client.session(Client.USERNAME, Client.PASSWORD);
            for (Client broker : List.of(client, other)) {
                broker.as(old).get("/users/me").expect(401);
                broker.as(fresh).produce(topic, 0, "after");
            }
            assertThat(metadata.getLatest(SharedSecrets.path("peer")).bytes()).isNotEqualTo(peerKey);

            // A broker that is only read from follows too.
            other.post("/signing-key/rotate", "").expect(204);
            Awaitility.await()
                    .atMost(Duration.ofSeconds(60))
                    .untilAsserted(() -> client.as(fresh).get("/users/me").expect(401));
        }
    }

    @Test
    void theWriteQuorumGuaranteeIsAValidatedStreamOption() {
        String topic = createTopic("guaranteed", "{'guarantee_write_quorum': 'true'}");
        client.get("/streams/guaranteed")
                .has("/options/guarantee_write_quorum/value", "true")
                .has("/options/guarantee_write_quorum/explicit", true);
        String option = "{'name': 'guaranteed', 'options': {'guarantee_write_quorum': '%s'}}";
        client.put("/streams/guaranteed", option, "maybe")
                .expect(400)
                .has("/id", 4042)
                .has("/field", "guarantee_write_quorum");
        assertThat(client.get("/options/stream").json().findValuesAsString("key"))
                .containsExactly("ensemble_size", "write_quorum", "ack_quorum", "guarantee_write_quorum");

        client.produce(topic, 0, "a");
        client.produce(topic, 0, "a");
        Awaitility.await().atMost(Duration.ofSeconds(60)).untilAsserted(() -> {
            Reply kept = client.get(topic + "/partitions/0/replication")
                    .has("/kept/guaranteed", true)
                    .has("/kept/messages/audited", 2)
                    .has("/kept/messages/below_write_quorum", 0);
            assertThat(kept.text("/kept/looked_at")).endsWith("Z");
        });

        client.put("/streams/guaranteed", option, "false").expect(204);
        Awaitility.await().atMost(Duration.ofSeconds(60)).untilAsserted(() -> client.get(
                        topic + "/partitions/0/replication")
                .has("/kept/guaranteed", false));
    }

    @Test
    void aBrokersDefinitionsHoldForAllAndItsRestartUndoesNothing() throws Exception {
        String secret = "a-made-up-secret-of-this-test";
        Files.writeString(directory.resolve("secret"), secret);
        String file = Files.writeString(
                        directory.resolve("definitions.yaml"),
                        """
                        streams: {declared: {account_id: "123456789012", options: {ensemble_size: 3}, queues: {q: {lease: 1m}}}}
                        users: {root: {access_keys: {own: {stream: declared, id: OWN, secret: "${file:secret}"}}}}
                        """)
                .toString();
        var sqs = new SqsClient(urlOf(server), client.as(null), "own", "OWN", secret, "123456789012");
        startBroker("declaring", file).close();
        Awaitility.await().atMost(Duration.ofSeconds(60)).untilAsserted(() -> sqs.send("q", "hello"));
        client.post("/definitions", "{'text': 'streams: {declared: {queues: {q: {lease: 2m}}}}'}")
                .expect(200);
        client.delete("/access-keys/own").expect(204);

        try (ConfigurableApplicationContext again = startBroker("declaring", file)) {
            clientOf(again).get("/streams/declared").has("/options/ensemble_size/value", "3");
            assertThat(clientOf(again).get("/definitions").text("/text"))
                    .contains("lease: 2m")
                    .doesNotContain("OWN");
        }
        client.delete("/streams/declared").expect(204);
    }

    @Test
    void aQueueAndItsKeyWorkThroughEitherBrokerAndAfterOneHasLeft() {
        String message = "'MessageBody': 'x', 'MessageGroupId': 'g', 'MessageDeduplicationId': '1'";
        SqsClient sqs = SqsClient.of(urlOf(server), client, client.newStream());
        String id;
        String handle;
        try (ConfigurableApplicationContext second = startBroker("for-queues")) {
            SqsClient other = sqs.at(urlOf(second));
            LocalCluster.awaitSyncedBookies(clientOf(second), 3);
            other.create("q.fifo", "'FifoQueue': 'true', 'VisibilityTimeout': '600'")
                    .expect(200);
            id = sqs.on("q.fifo", "SendMessage", message).expect(200).text("/MessageId");
            other.on("q.fifo", "SendMessage", message).has("/MessageId", id);
            handle = other.receive("q.fifo", "'WaitTimeSeconds': 20")
                    .has("/Messages/0/MessageId", id)
                    .text("/Messages/0/ReceiptHandle");
        }
        Awaitility.await().atMost(Duration.ofSeconds(60)).untilAsserted(() -> sqs.on("q.fifo", "SendMessage", message)
                .has("/MessageId", id));
        assertThat(SqsClient.bodies(sqs.receive("q.fifo", ""))).isEmpty();
        sqs.on("q.fifo", "DeleteMessage", "'ReceiptHandle': '" + handle + "'").expect(200);
        sqs.on("q.fifo", "DeleteQueue", "").expect(200);
    }

    @Test
    void eventsWithAnIdempotencyKeyAreStoredOnceThroughEitherBrokerAndAfterOneHasLeft() {
        String topic = client.newTopic(4);
        String cursor = client.get(topic + "/events").expect(200).text("/cursor");
        try (ConfigurableApplicationContext second = startBroker("second")) {
            Client other = clientOf(second);
            LocalCluster.awaitSyncedBookies(other, 3);
            sendEvents(other, topic, 201);
            sendEvents(client, topic, 200);
            other.send("POST", topic + "/events?key=k0", "other", "Idempotency-Key", "0")
                    .refused(422);
            String traced = client.newTopic(1) + "/events";
            for (Client broker : List.of(client, other, client)) {
                String event = Client.json(
                        "{'events': [{'text': 'a', 'headers': {'traceparent': '" + Client.freshName("trace") + "'}}]}");
                broker.send(
                                "POST",
                                traced,
                                event,
                                "Idempotency-Key",
                                "0",
                                "Content-Type",
                                "application/vnd.keptlog.events+json")
                        .expect(200, 201)
                        .has("/confirmations/0/base_offset", 0);
            }
            other.post(topic + "/partitions", "{'partitions_count': 1}").expect(200, 201, 204);
            sendEvents(other, topic, 200);
            assertThat(other.get(topic + "/events?cursor=" + cursor).json().findValuesAsString("key"))
                    .hasSize(8)
                    .contains("k7");
        }
        sendEvents(client, topic, 200);
        assertThat(client.get(topic + "/events?wait=5s&cursor=" + cursor).at("/events"))
                .hasSize(8);
    }

    @Test
    void theJavaClientsRecordsPassThroughEitherBroker() {
        try (ConfigurableApplicationContext second = startBroker("records");
                KeptlogClient one = javaClientOf(server);
                KeptlogClient other = javaClientOf(second)) {
            LocalCluster.awaitSyncedBookies(clientOf(second), 3);
            other.admin().createStream("records");
            for (String codec : List.of("none", "lz4")) {
                other.admin().createTopic("records", codec, 4, Map.of("stored_compression", codec));
                List<String> sent = IntStream.range(0, 400)
                        .mapToObj(i -> i + "x".repeat(300))
                        .toList();
                try (Producer producer = other.newProducer().build()) {
                    sent.stream()
                            .map(text -> producer.send(
                                    "records", codec, Message.text(text).withKey(text)))
                            .toList()
                            .forEach(CompletableFuture::join);
                }
                for (KeptlogClient either : List.of(one, other)) {
                    Reader reader = either.newReader("records", codec).limit(30).build();
                    List<String> read = new ArrayList<>();
                    Awaitility.await()
                            .atMost(Duration.ofMinutes(1))
                            .pollInterval(Duration.ofMillis(1))
                            .until(() -> {
                                reader.poll(Duration.ofSeconds(1)).events().forEach(event -> read.add(event.text()));
                                return read.size() >= sent.size();
                            });
                    assertThat(read).containsExactlyInAnyOrderElementsOf(sent);
                }
            }
            one.admin().deleteStream("records");
        }
    }

    @Test
    void keyedLinesReachTheOwnersOfManyPartitionsInOrder() {
        try (ConfigurableApplicationContext second = startBroker("lines")) {
            Client other = clientOf(second);
            LocalCluster.awaitSyncedBookies(other, 3);
            String topic = other.newTopic(8);
            List<String> lines = IntStream.range(0, 400)
                    .mapToObj(i -> "{\"k\":\"k" + i % 100 + "\",\"n\":" + i + "}")
                    .toList();
            Reply sent = other.send(
                            "POST",
                            topic + "/events?split=lines&key_from=/k",
                            String.join("\n", lines),
                            "Content-Type",
                            "application/x-ndjson")
                    .expect(201)
                    .has("/stored_lines", lines.size());
            assertThat(sent.at("/confirmations")).hasSize(8);
            List<Integer> read = client.get(topic + "/events?limit=1000").json().findValuesAsString("n").stream()
                    .map(Integer::valueOf)
                    .toList();
            assertThat(read).hasSize(lines.size()).doesNotHaveDuplicates();
            assertThat(read.stream()
                            .collect(Collectors.groupingBy(n -> n % 100))
                            .values())
                    .allSatisfy(ofAKey -> assertThat(ofAKey).isSorted());
            Awaitility.await().atMost(Duration.ofSeconds(60)).untilAsserted(() -> assertThat(
                            Stream.of(client, other).flatMap(broker -> broker.get(topic + "/owned-partitions")
                                    .has("/partitions_count", 8)
                                    .at("/owned")
                                    .valueStream()))
                    .hasSize(8)
                    .doesNotHaveDuplicates());

            List<Reply> receipts = Stream.of(other, client)
                    .map(broker -> broker.send(
                            "POST",
                            topic + "/events?split=lines&key_from=/k&ids=true&expires=1h",
                            String.join("\n", lines),
                            "Idempotency-Key",
                            "once"))
                    .toList();
            assertThat(receipts).extracting(Reply::status).containsExactly(201, 200);
            for (String member : List.of("message_ids", "partition_ids", "offsets", "time")) {
                assertThat(receipts.getLast().json().findValues(member))
                        .isNotEmpty()
                        .isEqualTo(receipts.getFirst().json().findValues(member));
            }
        }
    }

    private static KeptlogClient javaClientOf(ConfigurableApplicationContext broker) {
        return KeptlogClient.builder()
                .urls("http://127.0.0.1:"
                        + ((ServletWebServerApplicationContext) broker)
                                .getWebServer()
                                .getPort())
                .password(Client.USERNAME, Client.PASSWORD)
                .build();
    }

    @Test
    void schedulesMakeEachJobOnceWhileTheirPartitionsMove() {
        String topic = client.newTopic(4);
        List<String> keys = List.of("a", "b", "c", "d", "e", "f");
        keys.forEach(key -> client.put(topic + "/schedules/" + key, "{'every': '1s', 'payload': 'x', 'key': '%s'}", key)
                .expect(200));
        awaitNextJobs(client, topic);
        try (ConfigurableApplicationContext second = startBroker("schedules")) {
            Client other = clientOf(second);
            LocalCluster.awaitSyncedBookies(other, 3);
            other.post(topic + "/partitions", "{'partitions_count': 3}").expect(200, 204);
            Awaitility.await().atMost(Duration.ofSeconds(120)).until(() -> !other.get(topic + "/owned-partitions")
                    .at("/owned")
                    .isEmpty());
            awaitNextJobs(other, topic);
        }
        awaitNextJobs(client, topic);
        keys.forEach(key -> client.delete(topic + "/schedules/" + key).expect(204));
        assertThat(client.get(topic + "/events?limit=1000")
                        .at("/events")
                        .valueStream()
                        .map(event -> event.path("headers").toString()))
                .hasSizeGreaterThanOrEqualTo(3 * keys.size())
                .doesNotHaveDuplicates();
    }

    private static void awaitNextJobs(Client broker, String topic) {
        String now = Instant.now().truncatedTo(ChronoUnit.SECONDS).toString();
        Awaitility.await().atMost(Duration.ofSeconds(120)).untilAsserted(() -> assertThat(
                        broker.get(topic + "/schedules").expect(200).json())
                .allMatch(schedule ->
                        schedule.at("/last_job/scheduled_for").asString("").compareTo(now) > 0));
    }

    @Test
    void anInboxAndAReadLinkWorkThroughEveryBroker() {
        String topic = client.newTopic(4);
        try (ConfigurableApplicationContext second = startBroker("inboxes")) {
            Client other = clientOf(second).as(null);
            LocalCluster.awaitSyncedBookies(clientOf(second), 3);
            String inbox = client.post(topic + "/inboxes", "{'name': 'hook', 'split': 'array', 'id_from': '/id'}")
                    .expect(200)
                    .text("/path");
            other.post(inbox, "[{'id': 1}, {'id': 2}, {'id': 3}]").expect(201);
            other.post(inbox, "[{}]").refused(400);
            client.as(null).post(inbox, "[{'id': 3, 'try': 2}, {'id': 1}]").expect(200);
            client.as(null).post(inbox, "[{'id': 4}, {'id': 2}]").expect(201);
            String link = client.post(topic + "/read-links", "{}").text("/path");
            Awaitility.await().atMost(Duration.ofSeconds(120)).untilAsserted(() -> {
                assertThat(other.get(link).at("/events")).hasSize(4);
                client.get(topic + "/inboxes").has("/0/last_refusal/code", "bad_request");
            });

            client.delete(topic + "/inboxes/hook").expect(204);
            Awaitility.await()
                    .atMost(Duration.ofSeconds(60))
                    .pollInterval(Duration.ofSeconds(1))
                    .untilAsserted(() -> other.get(inbox).refused(401));
        }
    }

    private static void sendEvents(Client broker, String topic, int status) {
        for (int i = 0; i < 8; i++) {
            // Only the first request has this id, so a repeat must read it from the partition's owner.
            String id = new UUID(0, i + 1).toString();
            broker.send(
                            "POST",
                            topic + "/events?task=t&key=k" + i,
                            "body",
                            "Idempotency-Key",
                            "" + i,
                            "Keptlog-Message-Id",
                            status == 201 ? id : "99")
                    .expect(status)
                    .has("/confirmations/0/message_id", id);
        }
    }

    @Test
    void aGroupSharesWorkThroughEitherBrokerAndEachPartitionIsCountedOnce() {
        try (ConfigurableApplicationContext second = startBroker("second")) {
            LocalCluster.awaitSyncedBookies(clientOf(second), 3);
            ClaimsThroughTwoBrokers.check(client, clientOf(second));
        }
    }

    @Test
    void carriedJobsOutliveAResetThroughEitherBrokerAndTheirOwner() {
        WorkGroup group;
        try (ConfigurableApplicationContext second = startBroker("second")) {
            LocalCluster.awaitSyncedBookies(clientOf(second), 3);
            client.createStream("carried");
            client.createTopic("carried", "jobs", 4, "persisted", "message_expiry", "1ms");
            String topic = Client.topic("carried", "jobs");
            group = WorkGroup.create(client, topic, "'delay': '1h'");
            group.claim("").expect(204);
            Function<Client, Reply> once =
                    broker -> broker.send("POST", topic + "/events?partition_id=0", "job", "Idempotency-Key", "k");
            String id = once.apply(client).expect(201).text("/confirmations/0/message_id");
            for (int partition = 1; partition < 4; partition++) {
                client.produce(topic, partition, "job");
            }
            Awaitility.await().atMost(Duration.ofSeconds(60)).untilAsserted(() -> {
                server.getBean(RetentionService.class).round();
                second.getBean(RetentionService.class).round();
                client.get(topic).has("/messages_count", 0);
            });
            for (Client broker : List.of(client, clientOf(second))) {
                once.apply(broker).expect(200).has("/confirmations/0/message_id", id);
            }

            group.post("/reset", "{'to': 'first'}").expect(204);
            client.get(topic + "/partitions/1000000/replication").expect(200);
            group.as(clientOf(second)).post("/reset", "{'to': '1ms'}").expect(204);
        }
        Awaitility.await()
                .atMost(Duration.ofSeconds(60))
                .untilAsserted(() -> group.get().has("/scheduled", 4).has("/lost", 0));
        group.set("'delay': '0s'").expect(204);
        for (int partition = 0; partition < 4; partition++) {
            group.claim("wait=60s&partition_id=" + partition).has("/events/0/text", "job");
        }
    }

    @Test
    void aStartIsStoredThroughEitherBrokerAndOutlivesItsOwner() {
        WorkGroup group;
        try (ConfigurableApplicationContext second = startBroker("second")) {
            LocalCluster.awaitSyncedBookies(clientOf(second), 3);
            client.createStream("started");
            client.createTopic("started", "jobs", 4, "persisted", "message_expiry", "1h");
            String topic = Client.topic("started", "jobs");
            for (int partition = 0; partition < 4; partition++) {
                client.produce(topic, partition, "before");
            }
            group = WorkGroup.create(client, topic, "'start': 'now'");
            for (int partition = 0; partition < 4; partition++) {
                client.produce(topic, partition, "job");
            }
            group.as(clientOf(second)).set("'start': 'now'").expect(204);
        }
        Awaitility.await()
                .atMost(Duration.ofSeconds(60))
                .untilAsserted(() -> group.get().has("/lag_messages", 4).has("/lost", 0));
        for (int partition = 0; partition < 4; partition++) {
            group.claim("wait=60s&partition_id=" + partition).has("/events/0/text", "job");
        }
    }

    @Test
    void aQueueWorksThroughEitherBrokerAndKeepsItsLeasesWhenOneLeaves() {
        QueueThroughTwoBrokers queue;
        try (ConfigurableApplicationContext second = startBroker("second")) {
            LocalCluster.awaitSyncedBookies(clientOf(second), 3);
            queue = new QueueThroughTwoBrokers(client, urlOf(server));
            queue.workThroughBoth(urlOf(second));
        }
        queue.finishAlone();
    }

    @Test
    void snsTopicsWorkThroughEitherBroker() {
        try (ConfigurableApplicationContext second = startBroker("publishing")) {
            LocalCluster.awaitSyncedBookies(clientOf(second), 3);
            String stream = client.newStream();
            var here = new SnsClient(SqsClient.of(urlOf(server), client, stream));
            var there = new SnsClient(here.sqs().at(urlOf(second)));
            FifoRace.run(List.of(here, there));
            for (SnsClient broker : List.of(here, there)) {
                SnsClient.refused(broker.publish("race.fifo", "without a group"), 400, "InvalidParameter");
                String entry = "MessageAttributes.entry.1.";
                broker.publish(
                                "race.fifo",
                                "x",
                                "MessageGroupId",
                                broker.sqs().server(),
                                "MessageDeduplicationId",
                                broker.sqs().server(),
                                entry + "Name",
                                "k",
                                entry + "Value.DataType",
                                "Binary",
                                entry + "Value.BinaryValue",
                                "AP8=")
                        .expect(200);
                broker.sqs().receive("race1.fifo", "").has("/Messages/0/MessageAttributes/k/BinaryValue", "AP8=");
            }

            here.create("news").expect(200);
            here.sqs().create("jobs", "").expect(200);
            here.subscribeRaw("news", "jobs").expect(200);
            there.attempt("call", 1).publish("news", "once").expect(200);
            here.attempt("call", 2).publish("news", "once").expect(200);
            assertThat(here.drain("jobs")).containsExactly("once");
            assertThat(server.getBean(SnsActivity.class)
                            .of(client.get(stream).at("/id").asInt())
                            .topic("news"))
                    .isEqualTo(new SnsCounts(1, 0, 1, 0, Map.of("jobs", new SnsCounts.Copies(1, 0, 0))));
            client.delete(stream).expect(204);
        }
    }

    private static String urlOf(ConfigurableApplicationContext broker) {
        return "http://127.0.0.1:"
                + ((ServletWebServerApplicationContext) broker).getWebServer().getPort();
    }

    /** One of the two brokers owns the partition, and the other one forwards. */
    @Test
    void bothBrokersRefuseWhatIsMeantForAnEarlierIncarnationOrAnotherOffset() {
        String topic = createTopic("fenced", "{}");
        client.produce(topic, 0, "old");
        try (ConfigurableApplicationContext second = startBroker("second")) {
            List<Client> both = List.of(client, clientOf(second));
            LocalCluster.awaitSyncedBookies(both.getLast(), 3);
            String old = context(client, topic);
            for (Client one : both) {
                assertThat(context(one, topic)).isEqualTo(old);
                sendWith(one, topic, old).expect(201);
                storeWith(one, topic, old).expect(204);
                pollWith(one, topic, old).expect(200);
            }
            // Each broker must refuse at once, also the one that did not make the change.
            both.getLast().delete(topic + "/purge").expect(204);
            for (Client one : both) {
                for (Reply refused :
                        List.of(sendWith(one, topic, old), storeWith(one, topic, old), pollWith(one, topic, old))) {
                    refused.refused(400, 87, "history_unavailable").has("/field", "context");
                }
                one.poll(topic, "kind=first").has("/count", 0);
                one.offset(topic, 0, "1").refused(404);
            }
            int offset = 0;
            for (Client one : both) {
                String now = context(one, topic);
                assertThat(now).isNotEqualTo(old);
                sendWith(one, topic, now).expect(201).has("/confirmations/0/base_offset", offset++);
                storeWith(one, topic, now).expect(204);
                sendAt(one, topic, offset).expect(201).has("/confirmations/0/base_offset", offset++);
                sendAt(one, topic, 0).refused(412, 412, "offset_mismatch").has("/end_offset", offset);
            }
            client.poll(topic, "kind=first").has("/count", 4);
        }
    }

    private static String context(Client broker, String topic) {
        return broker.get(topic).expect(200).at("/partitions/0/context").toString();
    }

    private static Reply sendWith(Client broker, String topic, String context) {
        return broker.post(
                topic + "/messages",
                "{'context': " + context
                        + ", 'partitioning': {'kind': 'partition_id', 'value': 'AAAAAA=='},"
                        + " 'messages': [{'payload': 'bmV3'}]}");
    }

    private static Reply storeWith(Client broker, String topic, String context) {
        return broker.put(topic + "/consumer-offsets", "{'offset': 0, 'context': " + context + "}");
    }

    private static Reply pollWith(Client broker, String topic, String context) {
        return broker.get(topic + "/messages?kind=first&context=" + Client.encoded(context));
    }

    private static Reply sendAt(Client broker, String topic, int offset) {
        return broker.send(
                "POST",
                topic + "/messages",
                Client.batch(0, "a"),
                "Content-Type",
                Client.JSON,
                "Keptlog-Expected-Offset",
                "" + offset);
    }

    @Test
    void bookiesAreListedAndTheirRacksCanBeSet() {
        Awaitility.await().atMost(Duration.ofSeconds(60)).untilAsserted(() -> {
            JsonNode bookies = client.get("/bookies").json();
            assertThat(bookies.size()).isEqualTo(3);
            for (JsonNode bookie : bookies) {
                assertThat(bookie.get("status").asString()).isEqualTo("up");
                assertThat(bookie.get("force_write_queue").isIntegralNumber()).isTrue();
                assertThat(bookie.get("adds_in_progress").isIntegralNumber()).isTrue();
                assertThat(bookie.get("under_replicated_ledgers").asInt(-1)).isZero();
                assertThat(bookie.get("decides_for").isArray()).isTrue();
                assertThat(bookie.get("disk_free_bytes").asLong()).isPositive();
                assertThat(bookie.get("disk_used_ratio").asDouble()).isBetween(0.0, 1.0);
            }
        });
        String id = cluster.bookies().getFirst().id();
        String rack = "/bookies/" + id + "/rack";
        client.put(rack, "{'rack': 'rack-a'}").expect(204);
        assertThat(rackOf(id)).isEqualTo("/rack-a");
        for (String wrong : List.of("", "a/b", "../x", "x".repeat(65))) {
            client.put(rack, "{'rack': '%s'}", wrong).expect(400).has("/field", "rack");
        }
        assertThat(rackOf(id)).isEqualTo("/rack-a");
        client.put(rack, "{'rack': null}").expect(204);
        assertThat(rackOf(id)).isEmpty();
    }

    private static String rackOf(String id) {
        return client.get("/bookies")
                .json()
                .valueStream()
                .filter(bookie -> bookie.get("id").asString().equals(id))
                .findFirst()
                .orElseThrow()
                .path("rack")
                .asString("");
    }

    @Test
    void everyPartitionIsListedWithItsOwner() {
        client.produce(createTopic("owned", "{}"), 0, "a");
        int stream = (int) client.get("/streams/owned").number("/id");
        JsonNode owners = client.get("/cluster/partitions?broker=broker").json();
        assertThat(owners.get("owned").get("broker").asInt()).isPositive();
        assertThat(owners.get("partitions").valueStream())
                .anySatisfy(one -> {
                    assertThat(one.get("stream_id").asInt()).isEqualTo(stream);
                    assertThat(one.get("partition_id").asInt()).isZero();
                })
                .allSatisfy(one -> assertThat(one.get("broker").asString()).isEqualTo("broker"));
        assertThat(client.get("/cluster/partitions?broker=another").json().get("partitions"))
                .isEmpty();
    }

    @Test
    void copiesAndBookiesHaveGauges() {
        client.produce(createTopic("metered", "{'ensemble_size': '3', 'write_quorum': '3'}"), 0, "a");
        long stream = client.get("/streams/metered").number("/id");
        Awaitility.await().atMost(Duration.ofSeconds(60)).untilAsserted(() -> assertThat(
                        client.get("/actuator/prometheus").text())
                .contains("keptlog_stream_below_write_quorum_messages{stream=\"" + stream + "\"} 0.0")
                .contains("keptlog_stream_unaudited_messages{stream=\"" + stream + "\"} 0.0")
                .contains("bookie_SERVER_STATUS{bookie=\""
                        + cluster.bookies().getFirst().id() + "\"} 1.0")
                .contains("bookkeeper_server_ADD_ENTRY_IN_PROGRESS{")
                .contains("auditor_NUM_UNDER_REPLICATED_LEDGERS 0.0")
                .contains("pulsar_broker_publish_latency{quantile=\"0.99\"}")
                .contains("pulsar_broker_publish_latency_count"));
    }
}

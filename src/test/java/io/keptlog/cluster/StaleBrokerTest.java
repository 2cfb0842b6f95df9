// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.mockito.Mockito.mock;

import io.keptlog.cluster.ownership.PartitionOwnership;
import io.keptlog.cluster.support.ClusterErrors;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.catalog.CallerCheck;
import io.keptlog.http.ResourceAccess;
import io.keptlog.model.server.TwoBrokers;
import io.keptlog.service.groups.ClaimService;
import io.keptlog.service.read.EventReadService;
import io.keptlog.service.read.LiveReaders;
import io.keptlog.service.read.PollService;
import io.keptlog.system.harness.Await;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.RawSocket;
import io.keptlog.system.harness.Reply;
import io.keptlog.system.harness.SnsClient;
import io.keptlog.system.harness.SqsClient;
import io.keptlog.system.harness.WorkGroup;
import java.lang.reflect.Constructor;
import java.net.URI;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Gatherers;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.mockito.AdditionalAnswers;
import org.springframework.beans.BeanUtils;
import org.springframework.test.util.ReflectionTestUtils;
import org.springframework.util.ReflectionUtils;

/** Something changes through one broker while the other is cut off from ZooKeeper, as if it were paused. Then that one is asked. */
@Tag("long")
class StaleBrokerTest {
    private static final Duration PATIENCE = Duration.ofMinutes(1);
    private static final String MAY_USE_TOPICS = "{'global': {'poll_messages': true, 'send_messages': true}}";

    private static TwoBrokers brokers;
    private static TwoBrokers.Broker paused;
    private static Client healthy;
    private static Client stale;

    private String stream;

    @BeforeAll
    static void start(@TempDir Path directory) throws Exception {
        brokers = new TwoBrokers(directory);
        healthy = new Client(brokers.brokers().getFirst().url());
        paused = brokers.brokers().getLast();
        stale = new Client(paused.url());
    }

    @AfterAll
    static void stop() {
        brokers.close();
    }

    @BeforeEach
    void newStream() {
        stream = Client.freshName("stream");
        healthy.createStream(stream);
    }

    @AfterEach
    void reconnect() {
        paused.reconnect();
        Await.until(
                "the broker has ZooKeeper again",
                PATIENCE,
                () -> stale.get("/streams/absent").status() == 404);
    }

    /** Creates topics with one partition until the broker owns one, and returns its name. */
    private String ownedBy(Client owner, Consumer<String> create) {
        for (int attempt = 0; attempt < 100; attempt++) {
            String name = Client.freshName("topic");
            create.accept(name);
            // The status opens the partition.
            healthy.get(Client.topic(stream, name)).expect(200);
            if (!owner.get(Client.topic(stream, name) + "/owned-partitions")
                    .at("/owned")
                    .isEmpty()) {
                return name;
            }
        }
        throw new AssertionError("the broker gets no partition");
    }

    private String topicOwnedBy(Client owner) {
        return Client.topic(stream, ownedBy(owner, name -> healthy.createTopic(stream, name, 1, "persisted")));
    }

    @SafeVarargs
    @SuppressWarnings("varargs")
    private static List<Reply> together(Supplier<Reply>... requests) {
        return Stream.of(requests)
                .gather(Gatherers.mapConcurrent(requests.length, Supplier::get))
                .toList();
    }

    private static Reply send(Client client, String topic, String text) {
        return client.send("POST", topic + "/events", text);
    }

    private static String tokenOf(String user) {
        return "Bearer "
                + healthy.post("/users/" + user + "/personal-access-tokens", "{'name': 'laptop'}")
                        .expect(200)
                        .text("/token");
    }

    /** A file's reply names no partition, so it does not need the broker that is cut off. */
    private Reply declareTopic(String path) {
        return declareTopic(path, "");
    }

    private Reply declareTopic(String path, String members) {
        String name = path.substring(path.lastIndexOf('/') + 1);
        return healthy.post("/definitions", "{'text': 'streams: {%s: {topics: {%s: {%s}}}}'}", stream, name, members);
    }

    /** A broker that cannot refresh its catalog in time answers with a 503. */
    private static void isAnswered(Reply reply, int status) {
        reply.expect(status, 503);
    }

    @Test
    void aRevokedCallerNeitherStoresNorReads() {
        String topic = topicOwnedBy(stale);
        String losesToken = healthy.newUser(MAY_USE_TOPICS);
        Client byToken = stale.as(tokenOf(losesToken));
        String losesPermission = healthy.newUser(MAY_USE_TOPICS);
        SqsClient byKey = SqsClient.of(paused.url(), stale, stream);
        byKey.create("jobs", "").expect(200);
        Client bySession = stale.login(Client.USERNAME, Client.PASSWORD);
        send(byToken, topic, "before").expect(201);

        paused.cutOff();
        together(
                        () -> healthy.delete("/users/" + losesToken + "/personal-access-tokens/laptop"),
                        () -> healthy.put(
                                "/users/" + losesPermission + "/permissions", "{'permissions': {'global': {}}}"),
                        () -> healthy.delete("/access-keys/" + byKey.keyName()),
                        () -> healthy.send("POST", "/signing-key/rotate", ""))
                .forEach(reply -> reply.expect(200, 204));
        List<Reply> replies = paused.askAndReconnect(() -> together(
                () -> send(byToken, topic, "after"),
                () -> byToken.get(topic + "/events"),
                () -> send(bySession, topic, "after"),
                () -> send(stale.as(losesPermission, "a word"), topic, "after"),
                () -> byKey.on("jobs", "SendMessage", "'MessageBody': 'after'")));

        replies.subList(0, 3).forEach(reply -> isAnswered(reply, 401));
        replies.subList(3, 5).forEach(reply -> isAnswered(reply, 403));
    }

    @Test
    void aResetOfAPasswordEndsTheSessionsOnEveryBroker() {
        String user = healthy.newUser(MAY_USE_TOPICS);
        Client bySession = stale.login(user, "a word");
        bySession.get("/streams/" + stream + "/queues").expect(200);

        paused.cutOff();
        healthy.post("/users/" + user + "/password/reset", "{'new_password': 'another'}")
                .expect(204);

        isAnswered(paused.askAndReconnect(() -> bySession.get("/streams/" + stream + "/queues")), 401);
        reconnect();
        bySession.get("/users/me").expect(401);
        stale.as(user, "a word").get("/users/me").expect(401);
        stale.as(user, "another").get("/users/me").expect(200);
    }

    @Test
    void aStaleWriteOfPermissionsIsRefusedByAnotherBroker() {
        String user = "/users/" + healthy.newUser(MAY_USE_TOPICS);
        String tag = healthy.get(user).header("ETag");
        assertThat(stale.get(user).header("ETag")).isEqualTo(tag);

        healthy.put(user + "/permissions", "{'permissions': null}").expect(204);

        String body = Client.json("{'permissions': " + MAY_USE_TOPICS + "}");
        stale.send("PUT", user + "/permissions", body, "Content-Type", Client.JSON, "If-Match", tag)
                .expect(412);
    }

    @Test
    void aWaitingReaderWhoseTokenIsRevokedGetsNoLaterMessage() {
        String topic = topicOwnedBy(healthy);
        String user = healthy.newUser(MAY_USE_TOPICS);
        Client reader = stale.as(tokenOf(user));
        var waiting =
                CompletableFuture.supplyAsync(() -> reader.get(topic + "/events?wait=30s"), Thread::startVirtualThread);
        Await.until(
                "the reader waits",
                PATIENCE,
                () -> stale.get("/clients")
                        .json()
                        .valueStream()
                        .anyMatch(client -> client.path("user_id")
                                .equals(healthy.get("/users/" + user).at("/id"))));

        paused.cutOff();
        healthy.delete("/users/" + user + "/personal-access-tokens/laptop").expect(204);
        send(healthy, topic, "secret").expect(201);

        isAnswered(paused.askAndReconnect(waiting::join), 401);
    }

    /** Runs the change during the request's first attempt to find a partition's owner, and lets the attempts of more than 100 ms fail. */
    private static Reply withChangeDuringFailover(Supplier<Reply> change, Supplier<Reply> request) {
        Object router = ReflectionTestUtils.getField(paused.context().getBean(BookKeeperStore.class), "router");
        Object ownership = ReflectionTestUtils.getField(router, "ownership");
        var attempts = new AtomicInteger();
        ReflectionTestUtils.setField(router, "ownership", mock(PartitionOwnership.class, call -> {
            boolean ofRequest = StackWalker.getInstance()
                    .walk(frames ->
                            frames.anyMatch(frame -> frame.getClassName().startsWith("io.keptlog.http.")));
            if (ofRequest && call.getMethod().getName().equals("owns") && attempts.incrementAndGet() <= 7) {
                if (attempts.get() == 1) {
                    change.get().expect(204);
                }
                throw ClusterErrors.notPrimary();
            }
            return AdditionalAnswers.delegatesTo(ownership).answer(call);
        }));
        try {
            return request.get();
        } finally {
            ReflectionTestUtils.setField(router, "ownership", ownership);
        }
    }

    @Test
    void aRequestThatWaitsForAnOwnerIsCheckedAgain() {
        WorkGroup group =
                WorkGroup.create(stale, topicOwnedBy(stale), "'lease': '1m'").fill("secret");
        List<Function<Client, Reply>> requests = List.of(
                client -> client.get(group.topic() + "/messages"),
                client -> client.get(group.topic() + "/events?from=first"),
                client -> group.as(client).claim(""),
                client -> send(client, group.topic(), "late"));
        SqsClient byKey = SqsClient.of(paused.url(), stale, stream);
        byKey.create("jobs", "").expect(200);
        byKey.on("jobs", "SendMessage", "'MessageBody': 'secret'").expect(200);

        for (Function<Client, Reply> request : requests) {
            String user = healthy.newUser(MAY_USE_TOPICS);
            Client revoked = stale.as(tokenOf(user));
            withChangeDuringFailover(
                            () -> healthy.delete("/users/" + user + "/personal-access-tokens/laptop"),
                            () -> request.apply(revoked))
                    .expect(401);
        }
        withChangeDuringFailover(
                        () -> healthy.delete("/access-keys/" + byKey.keyName()),
                        () -> byKey.on("jobs", "ReceiveMessage", "'WaitTimeSeconds': 0"))
                .expect(403);
        healthy.get(group.topic()).has("/messages_count", 1);
        // The refused claim has not taken the job.
        group.claim("").expect(200);
    }

    @ParameterizedTest
    @ValueSource(strings = {"ack", "extend", "release", "offset", "reset", "segments"})
    void aWriteThatWaitsForAnOwnerIsNotMadeForARevokedCaller(String write) {
        WorkGroup group =
                WorkGroup.create(stale, topicOwnedBy(stale), "'lease': '1m'").fill("job");
        String user = healthy.newUser("{'global': {'manage_streams': true}}");
        Client revoked = stale.as(tokenOf(user));
        Reply claim = group.as(revoked).claim("").expect(200);
        String offsets = group.topic() + "/consumer-offsets";

        withChangeDuringFailover(
                        () -> healthy.delete("/users/" + user + "/personal-access-tokens/laptop"),
                        () -> switch (write) {
                            case "offset" -> revoked.put(offsets, "{'consumer_id': 7, 'partition_id': 0, 'offset': 0}");
                            case "reset" -> group.as(revoked).post("/reset", "{'to': 'first'}");
                            case "segments" -> revoked.delete(group.topic() + "/partitions/0?segments_count=1");
                            default -> group.as(revoked).say(claim, write, "");
                        })
                .expect(401);

        healthy.get(offsets + "?consumer_id=7&partition_id=0").expect(404);
        healthy.get(group.path() + "/jobs/0/0").has("/state", "running");
    }

    @Test
    void aDeleteMessageThatWaitsForAnOwnerNeedsItsPermissionAgain() {
        String user = healthy.newUser("{'global': {'manage_streams': true}}");
        SqsClient sqs = SqsClient.of(paused.url(), stale.as(tokenOf(user)), stream);
        sqs.create("jobs", "").expect(200);
        sqs.on("jobs", "SendMessage", "'MessageBody': 'job'").expect(200);
        String handle = sqs.on("jobs", "ReceiveMessage", "'WaitTimeSeconds': 5").text("/Messages/0/ReceiptHandle");

        withChangeDuringFailover(
                        () -> healthy.put("/users/" + user + "/permissions", "{'permissions': null}"),
                        () -> sqs.on("jobs", "DeleteMessage", "'ReceiptHandle': '" + handle + "'"))
                .expect(403);
    }

    /** Runs the request, and deletes the user's token when the request's first call of the bean's field has returned. */
    private static Reply revokedAfterCall(Object bean, String field, String user, Supplier<Reply> request) {
        // After a shorter wait, the broker need not check the caller of an ordinary request again.
        return revokedAfterCall(bean, field, user, CallerCheck.CURRENT::isBound, 100, request);
    }

    private static Reply revokedAfterCall(
            Object bean,
            String field,
            String user,
            BooleanSupplier isRightThread,
            int waitMillis,
            Supplier<Reply> request) {
        Object real = ReflectionTestUtils.getField(bean, field);
        var isFirst = new AtomicBoolean(true);
        ReflectionTestUtils.setField(
                bean,
                field,
                mock(ReflectionUtils.findField(bean.getClass(), field).getType(), call -> {
                    Object answer = AdditionalAnswers.delegatesTo(real).answer(call);
                    if (isRightThread.getAsBoolean() && isFirst.getAndSet(false)) {
                        var wait = Deadline.inMillis(waitMillis);
                        healthy.delete("/users/" + user + "/personal-access-tokens/laptop")
                                .expect(204);
                        Await.until("the wait is over", PATIENCE, wait::passed);
                    }
                    return answer;
                }));
        try {
            return request.get();
        } finally {
            ReflectionTestUtils.setField(bean, field, real);
        }
    }

    @Test
    void aClaimWhoseCallerIsRevokedAfterTheGrantGivesItsJobBack() {
        WorkGroup group =
                WorkGroup.create(stale, topicOwnedBy(stale), "'lease': '1m'").fill("job");
        String user = healthy.newUser(MAY_USE_TOPICS);
        WorkGroup revoked = group.as(stale.as(tokenOf(user)));
        Object finder = ReflectionTestUtils.getField(paused.context().getBean(ClaimService.class), "finder");

        revokedAfterCall(finder, "router", user, () -> revoked.claim("")).expect(401);

        group.claim("").expect(200);
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void aRefusedClaimLeavesTheRoomOfALimitedGroupToOtherWorkers(boolean hasPermit) {
        WorkGroup group = WorkGroup.create(stale, topicOwnedBy(stale), "'lease': '1m', 'max_in_flight': 1")
                .fill("first", "second");
        group.say(group.claim("").expect(200), "ack", "").expect(200, 204);
        String user = healthy.newUser(MAY_USE_TOPICS);
        WorkGroup revoked = group.as(stale.as(tokenOf(user)));
        Object finder = ReflectionTestUtils.getField(paused.context().getBean(ClaimService.class), "finder");
        Object claims = ReflectionTestUtils.getField(paused.context().getBean(BookKeeperStore.class), "claims");
        Object coordinator = ReflectionTestUtils.getField(claims, "coordinator");

        // In the second case, the token is deleted just before the limiter counts the group's leases.
        revokedAfterCall(
                        hasPermit ? finder : coordinator,
                        hasPermit ? "router" : "groups",
                        user,
                        () -> revoked.claim(""))
                .expect(401);

        group.claim("").expect(200);
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void aSlowPollOfARevokedCallerReturnsNoMessages(boolean commits) {
        String topic = topicOwnedBy(stale);
        send(stale, topic, "secret").expect(201);
        String user = healthy.newUser(MAY_USE_TOPICS);
        Client revoked = stale.as(tokenOf(user));

        revokedAfterCall(
                        paused.context().getBean(PollService.class),
                        "catalog",
                        user,
                        () -> revoked.get(topic + "/messages?auto_commit=" + commits))
                .expect(401);
    }

    @ParameterizedTest
    @CsvSource({"messages, 100", "events, 100", "messages, 0", "events, 0"})
    void aLiveStreamShowsNoMessagesToACallerWhoIsRevokedDuringARead(String route, int readMillis) {
        String topic = topicOwnedBy(stale);
        send(stale, topic, "secret").expect(201);
        String user = healthy.newUser(MAY_USE_TOPICS);
        Client revoked = stale.as(tokenOf(user));
        boolean isEvents = route.equals("events");
        Class<?> service = isEvents ? EventReadService.class : LiveReaders.class;
        String path = topic + "/" + route + (isEvents ? "?from=first" : "?consumer_id=live&auto_commit=true");

        Reply whole = revokedAfterCall(
                paused.context().getBean(service),
                isEvents ? "catalog" : "openLogs",
                user,
                () -> Thread.currentThread().getName().equals("live-stream"),
                readMillis,
                () -> revoked.send("GET", path, "", "Accept", "text/event-stream"));

        assertThat(whole.expect(200).text())
                .contains("invalid_personal_access_token")
                .doesNotContain("\"offset\"");
        assertThat(stale.get(topic + "/messages?consumer_id=live&kind=next")
                        .expect(200)
                        .at("/messages"))
                .as("the messages after the consumer's offset")
                .hasSize(1);
    }

    @Test
    void aLiveStreamDeliversTheBatchWhoseOffsetItHasStored() {
        String topic = topicOwnedBy(stale);
        send(stale, topic, "before").expect(201);
        String user = healthy.newUser(MAY_USE_TOPICS);
        Client revoked = stale.as(tokenOf(user));
        String path = topic + "/messages?consumer_id=live&auto_commit=true";

        Reply whole = revokedAfterCall(
                paused.context().getBean(PollService.class),
                "offsets",
                user,
                () -> Thread.currentThread().getName().equals("live-stream"),
                0,
                () -> {
                    var reply = CompletableFuture.supplyAsync(
                            () -> revoked.send("GET", path, "", "Accept", "text/event-stream"));
                    Await.until(
                            "the token is deleted",
                            PATIENCE,
                            () -> revoked.get(topic).status() == 401);
                    send(stale, topic, "after").expect(201);
                    return reply.join();
                });

        assertThat(whole.expect(200).text()).containsOnlyOnce("\"offset\"").contains("invalid_personal_access_token");
        assertThat(stale.get(topic + "/messages?consumer_id=live&kind=next")
                        .expect(200)
                        .at("/messages"))
                .as("the messages after the consumer's offset")
                .hasSize(1);
    }

    @Test
    void aSlowRequestOfARevokedCallerDoesNotChangeTheCatalog() {
        String user = healthy.newUser("{'global': {'manage_streams': true}}");
        Client revoked = stale.as(tokenOf(user));
        String path = "/streams/" + stream;

        revokedAfterCall(paused.context().getBean(ResourceAccess.class), "catalog", user, () -> revoked.delete(path))
                .expect(401);

        healthy.get(path).expect(200);
    }

    /** Sends the head of a request to the paused broker, and returns when that broker waits for the body. */
    private static RawSocket begin(String path, String body, String lastHeader) {
        var socket = new RawSocket(URI.create(paused.url()).getPort());
        socket.send(RawSocket.head(
                "POST",
                path,
                "Expect: 100-continue",
                "Content-Length: " + body.length(),
                "Content-Type: application/json",
                lastHeader + "\r\n"));
        assertThat(socket.read().status()).isEqualTo(100);
        return socket;
    }

    @Test
    void aRequestWhoseBodyEndsAfterTheRevocationDoesNothing() {
        String user = healthy.newUser("{'global': {'manage_streams': true}}");
        String body = Client.json("{'name': 'late'}");
        try (var socket = begin("/streams", body, "Authorization: " + tokenOf(user))) {
            paused.cutOff();
            healthy.delete("/users/" + user + "/personal-access-tokens/laptop").expect(204);

            isAnswered(paused.askAndReconnect(() -> socket.send(body).read()), 401);
        }
        healthy.get("/streams/late").expect(404);
    }

    private static String loginOf(String user) {
        return "{\"token\": \"%s\"}".formatted(tokenOf(user).substring("Bearer ".length()));
    }

    @Test
    void aLoginWhoseBodyEndsInAnOutageIsNotDeniedByTheOldCatalog() {
        String sameLength = loginOf(healthy.newUser(MAY_USE_TOPICS));
        String user = healthy.newUser(MAY_USE_TOPICS);
        try (var socket = begin("/personal-access-tokens/login", sameLength, "Accept: */*")) {
            paused.cutOff();

            socket.send(loginOf(user)).read().expect(503);
        }
    }

    @Test
    void aNameThatWasGivenToAnotherTopicMeansThatTopic() {
        String topic = topicOwnedBy(healthy);

        paused.cutOff();
        healthy.put(topic, "{'name': 'renamed'}").expect(204);
        declareTopic(topic).expect(200);
        Reply sent = paused.askAndReconnect(() -> send(stale, topic, "new"));

        isAnswered(sent, 201);
        healthy.get(Client.topic(stream, "renamed")).has("/messages_count", 0);
    }

    @Test
    void aNewTopicAndANewTokenAreFound() {
        String user = healthy.newUser(MAY_USE_TOPICS);
        String topic = Client.topic(stream, "new");

        paused.cutOff();
        declareTopic(topic).expect(200);
        Client byToken = stale.as(tokenOf(user));
        List<Reply> replies = paused.askAndReconnect(
                () -> together(() -> stale.get(topic + "/inboxes"), () -> byToken.get("/personal-access-tokens")));

        replies.forEach(reply -> isAnswered(reply, 200));
    }

    @Test
    void aGroupThatWasPausedOrPurgedHandsOutNoJob() {
        WorkGroup stopped =
                WorkGroup.create(stale, topicOwnedBy(stale), "'lease': '1m'").fill("first", "second");
        WorkGroup purged =
                WorkGroup.create(stale, topicOwnedBy(stale), "'lease': '1m'").fill("first", "second");
        Stream.of(stopped, purged)
                .forEach(group -> group.claim("max_messages=1").expect(200));

        paused.cutOff();
        together(
                        () -> declareTopic(stopped.topic(), "groups: {" + stopped.name() + ": {paused: true}}"),
                        () -> healthy.delete(purged.topic() + "/purge"))
                .forEach(reply -> reply.expect(200, 204));
        List<Reply> claims = paused.askAndReconnect(() -> together(() -> stopped.claim(""), () -> purged.claim("")));

        claims.forEach(claim -> isAnswered(claim, 204));
    }

    /** The bookies are away during the purge, so none of them fences the owner. */
    @Test
    void aSendAfterAPurgeIsKeptIfItIsAcknowledged() throws Exception {
        healthy.put("/streams/" + stream, "{'name': '%s', 'options': {'ack_quorum': '1'}}", stream)
                .expect(204);
        String topic = topicOwnedBy(stale);
        send(stale, topic, "before").expect(201);

        paused.cutOff();
        brokers.cluster.bookies().parallelStream().forEach(bookie -> bookie.close());
        try {
            healthy.delete(topic + "/purge").expect(204);
        } finally {
            brokers.cluster.restart(0);
            brokers.cluster.restart(1);
        }
        Reply sent = paused.askAndReconnect(() -> send(stale, topic, "after"));

        Stream.of(healthy, stale).forEach(broker -> LocalCluster.awaitSyncedBookies(broker, 2));
        Await.until(
                "the topic takes messages",
                PATIENCE,
                () -> send(healthy, topic, "last").status() == 201);
        if (sent.expect(201, 503, 504).status() == 201) {
            assertThat(healthy.readAll(topic, 0)).contains("after");
        }
    }

    @Test
    void aRepeatedChangeIsAnsweredOnlyWhenItHoldsEverywhere() {
        String user = healthy.newUser(MAY_USE_TOPICS);
        Client byToken = stale.as(tokenOf(user));
        String token = "/users/" + user + "/personal-access-tokens";

        paused.cutOff();
        var first = CompletableFuture.runAsync(() -> healthy.delete(token + "/laptop"), Thread::startVirtualThread);
        Await.until(
                "the first call has deleted it",
                PATIENCE,
                () -> healthy.get(token).json().isEmpty());
        healthy.delete(token + "/laptop").expect(404);

        isAnswered(paused.askAndReconnect(() -> byToken.get("/personal-access-tokens")), 401);
        first.join();
    }

    @Test
    void anOperatorIsServedWithoutACurrentCatalog() {
        String topic = topicOwnedBy(stale);
        String returning = healthy.newUser(MAY_USE_TOPICS);
        String login = loginOf(returning);
        healthy.put("/users/" + returning, "{'status': 'inactive'}").expect(204);
        paused.cutOff();
        healthy.put("/users/" + returning, "{'status': 'active'}").expect(204);
        Client unknown = stale.as(tokenOf(healthy.newUser(MAY_USE_TOPICS)));

        stale.as(null).post("/personal-access-tokens/login", login).expect(503);
        unknown.get("/users/me").expect(503);
        List<Reply> replies = together(
                () -> send(stale, topic, "refused"),
                () -> stale.get("/ping"),
                () -> stale.get("/"),
                () -> stale.get("/actuator/health/liveness"),
                () -> stale.get("/actuator/prometheus"),
                () -> stale.login(Client.USERNAME, Client.PASSWORD).get("/users/me"),
                () -> stale.get("/metrics"),
                () -> stale.get("/attention"),
                () -> stale.get("/cluster/status"),
                () -> stale.get("/cluster/zookeeper"));

        assertThat(replies.getFirst().expect(503).text()).contains("lost contact with ZooKeeper");
        replies.subList(1, replies.size()).forEach(reply -> reply.expect(200));
        Await.until("the broker says that its list of bookies is old", PATIENCE, () -> {
            Reply bookies = stale.get("/bookies").expect(200);
            assertThat(bookies.json()).hasSize(2);
            return bookies.headers().allValues("Keptlog-Warning").stream()
                    .anyMatch(warning -> warning.startsWith("bookies_outdated"));
        });
    }

    /** Lets the broker trust its catalog for ever, as if none of its clocks saw the time pass. */
    private static void cutOffWithStoppedClocks() {
        Object lease = paused.context().getBean("catalogLease");
        paused.cutOff();
        // When this change is answered, the broker has finished its last refresh.
        healthy.newUser(MAY_USE_TOPICS);
        Constructor<?> trust =
                ReflectionTestUtils.getField(lease, "trust").getClass().getDeclaredConstructors()[0];
        ReflectionTestUtils.setField(
                lease,
                "trust",
                BeanUtils.instantiateClass(trust, System.nanoTime(), System.currentTimeMillis(), Integer.MAX_VALUE));
    }

    @Test
    void anOwnerMakesASenderWhoseClocksHaveMissedAPauseLookUpAgain() {
        String topic = topicOwnedBy(healthy);
        String user = healthy.newUser(MAY_USE_TOPICS);
        Client revoked = stale.as(tokenOf(user));
        SqsClient sqs = SqsClient.of(brokers.brokers().getFirst().url(), healthy, stream);
        var sns = new SnsClient(sqs);
        String early = ownedBy(healthy, name -> sqs.create(name, "").expect(200));
        sqs.create("late", "").expect(200);
        sns.create("news").expect(200);
        sns.subscribeRaw("news", early).expect(200);

        cutOffWithStoppedClocks();
        together(
                        () -> healthy.delete("/users/" + user + "/personal-access-tokens/laptop"),
                        () -> sns.subscribeRaw("news", "late"))
                .forEach(reply -> reply.expect(200, 204));
        List<Reply> replies = paused.askAndReconnect(() -> together(
                () -> send(revoked, topic, "revoked"),
                () -> send(stale, topic, "allowed"),
                () -> new SnsClient(sqs.at(paused.url())).publish("news", "extra")));

        replies.get(0).expect(401);
        replies.get(1).expect(201);
        replies.get(2).expect(200);
        assertThat(healthy.readAll(topic, 0)).containsExactly("allowed");
        assertThat(sns.drain(early)).containsExactly("extra");
        assertThat(sns.drain("late")).containsExactly("extra");
    }

    @Test
    void noSendFailsWhileTheCatalogKeepsChanging() {
        String topic = topicOwnedBy(healthy);
        var changes = CompletableFuture.runAsync(
                () -> {
                    for (int i = 0; i < 30; i++) {
                        healthy.newStream();
                    }
                },
                Thread::startVirtualThread);
        int sent = 0;
        for (; !changes.isDone(); sent++) {
            send(stale, topic, "one").expect(201);
        }

        changes.join();
        healthy.get(topic).has("/messages_count", sent);
    }
}

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http;

import static org.assertj.core.api.Assertions.assertThat;
import static org.mockito.Mockito.mock;

import io.keptlog.domain.ComputePlaces;
import io.keptlog.domain.LongComputation;
import io.keptlog.http.read.ReadEventsHandler;
import io.keptlog.http.send.Confirmations;
import io.keptlog.service.WaitingClients;
import io.keptlog.service.groups.JobLookup;
import io.keptlog.system.harness.Await;
import io.keptlog.system.harness.Calls;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.EventStream;
import io.keptlog.system.harness.RawSocket;
import io.keptlog.system.harness.Reply;
import io.keptlog.system.harness.SnsClient;
import io.keptlog.system.harness.SqsClient;
import io.keptlog.system.harness.WorkGroup;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;
import org.mockito.AdditionalAnswers;
import org.mockito.stubbing.Answer;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.web.server.LocalServerPort;
import org.springframework.context.ApplicationContext;
import org.springframework.test.util.ReflectionTestUtils;
import org.springframework.util.ReflectionUtils;

/**
 * Takes away a caller's secret or permission while its request waits, for each route that waits or streams. The waits
 * for a partition's owner need a cluster, and are in {@code StaleBrokerTest}.
 */
@ServerTest
@ExtendWith(NoLiveReaders.class)
class RevokedCallerTest {
    private static final Duration PATIENCE = Duration.ofSeconds(30);
    private static final Executor OWN_THREAD =
            task -> Thread.ofPlatform().daemon().start(task);

    /** After a shorter wait, the server need not check the caller again. */
    private static final long LONG_WAIT_NANOS = Duration.ofMillis(100).toNanos();

    /** A stream that does not end would send this many heartbeats in 20 s. */
    private static final int EVENTS_BEFORE_THE_END_MAX = 100;

    /** These routes wait for their body and for the store, and for nothing else. The edge checks the caller of a slow body. */
    private static final String WITHOUT_A_WAIT = """
            acknowledgeClaim cancelMoveTask changeIdentities changePassword changePermissions checkDecommission
            clearLostJobs createAccessKey createInbox createPartitions createPersonalAccessToken createReadLink
            createSnsTopic createStream createTopic createUser createUserAccessKey createUserToken deleteAccessKey
            deleteConsumerGroup deleteConsumerOffset deleteInbox deletePartitions deletePersonalAccessToken deleteQueue
            deleteSchedule deleteSegments deleteSnsTopic deleteStream deleteTopic deleteUser deleteUserAccessKey
            deleteUserToken explainToken explainTopic exportDefinitions extendClaim getAllGroupRates getArchive
            getAttention getClient getClusterMetadata getClusterStatus getConsumerOffset getGroupRates getJobBound
            getMetrics getPersistence getQueue getReplication getSchedule getServerDurability getSnsTopic getStats
            getStatsHistory getStream getTopic getUser listAccessKeys listBookies listClients listConsumers listInboxes
            getGroupTasks listJobFailures
            listMoveTasks listOptions listOwnedPartitions listPartitionOwners listPersonalAccessTokens listQueues
            listRecoveryReports listSignInIssuers listSnsTopics listStreams listTopics listUserAccessKeys listUserTokens
            listUsers listWorkers listZooKeeperServers login loginWithPersonalAccessToken logout pauseSchedule ping
            purgeStream purgeTopic refreshToken releaseClaim removeBookie removePersistence
            repairReplication resolveRecoveryReport resumeSchedule retryBlockedMessage rotateSigningKey runSchedule
            setBookieRack setPersistence setSchedule skipBlockedMessage sns:CREATE_TOPIC sns:DELETE_TOPIC
            sns:GET_SUBSCRIPTION_ATTRIBUTES sns:GET_TOPIC_ATTRIBUTES sns:LIST_SUBSCRIPTIONS
            sns:LIST_SUBSCRIPTIONS_BY_TOPIC sns:LIST_TAGS_FOR_RESOURCE sns:LIST_TOPICS sns:SET_SUBSCRIPTION_ATTRIBUTES
            sns:SET_TOPIC_ATTRIBUTES sns:SUBSCRIBE sns:TAG_RESOURCE sns:UNSUBSCRIBE sns:UNTAG_RESOURCE
            sqs:ADD_PERMISSION sqs:CANCEL_MESSAGE_MOVE_TASK sqs:CHANGE_MESSAGE_VISIBILITY
            sqs:CHANGE_MESSAGE_VISIBILITY_BATCH sqs:CREATE_QUEUE sqs:DELETE_MESSAGE sqs:DELETE_MESSAGE_BATCH
            sqs:DELETE_QUEUE sqs:GET_QUEUE_ATTRIBUTES sqs:GET_QUEUE_URL sqs:LIST_DEAD_LETTER_SOURCE_QUEUES
            sqs:LIST_MESSAGE_MOVE_TASKS sqs:LIST_QUEUES sqs:LIST_QUEUE_TAGS sqs:PURGE_QUEUE sqs:REMOVE_PERMISSION
            sqs:SET_QUEUE_ATTRIBUTES sqs:START_MESSAGE_MOVE_TASK sqs:TAG_QUEUE sqs:UNTAG_QUEUE startMoveTask
            listOwnStreams pauseConsumerGroup resetConsumerGroup resetPassword storeConsumerOffset
            subscribeQueue takeSnapshot testInbox unsubscribeQueue updateStream updateTopic updateUser
            """;

    /** With very large input, these routes run the same long computation as a list of groups or a Publish. */
    private static final String WITH_THE_WAIT_OF_ANOTHER = """
            applyDefinitions createConsumerGroup getConsumerGroup listAllConsumerGroups sns:PUBLISH_BATCH
            declareGroup updateConsumerGroup
            """;

    private record Route(String name, String waitsFor, Consumer<RevokedCallerTest> isRefused) {
        @Override
        public String toString() {
            return name + " waits for " + waitsFor;
        }
    }

    private static final List<Route> ROUTES = List.of(
            new Route("pollMessages", "a message", t -> t.awaitsMessage("GET", t.topic + "/messages?wait=30s")),
            new Route("pollDeferred", "a message", t -> t.awaitsMessage("GET", t.deferredPoll())),
            new Route("pollDeferredAndCommit", "a message", t -> t.awaitsMessage("POST", t.deferredPoll())),
            new Route("readEvents", "a message", t -> t.awaitsMessage("GET", t.topic + "/events?wait=30s")),
            new Route("readByLink", "a message", t -> t.awaitsMessage("GET", t.readLink() + "?wait=30s")),
            new Route("claimMessages", "a job", t -> t.awaitsMessage("POST", t.group.path() + "/claims?wait=30s")),
            new Route(
                    "reportAndClaim", "a job", t -> t.awaitsMessage("POST", t.group.path() + "/work?slots=2&wait=30s")),
            new Route("makeCalls", "a job", RevokedCallerTest::callAwaitsJob),
            new Route("sqs:RECEIVE_MESSAGE", "a job", RevokedCallerTest::receiveAwaitsJob),
            new Route("getJob", "the job's end", RevokedCallerTest::awaitsEnd),
            new Route("getJob", "the group", RevokedCallerTest::lookupAwaitsGroup),
            new Route("readEventPayload", "the partition", RevokedCallerTest::payloadAwaitsPartition),
            new Route("cancelJob", "the group", RevokedCallerTest::cancelAwaitsGroup),
            new Route("lookUpJobs", "the jobs' ends", RevokedCallerTest::awaitsEnds),
            new Route("lookUpJobs", "the group", t -> t.manyJobsAwaitGroup("/jobs/lookup")),
            new Route("cancelJobs", "the group", t -> t.manyJobsAwaitGroup("/jobs/cancel")),
            new Route("cancelWaitingJobs", "the group", RevokedCallerTest::cancelNameAwaitsGroup),
            new Route("getNamedJob", "the group", RevokedCallerTest::nameAwaitsGroup),
            new Route("pollMessages", "a stream", t -> t.streams(t.topic + "/messages")),
            new Route("readEvents", "a stream", t -> t.streams(t.topic + "/events")),
            new Route("readByLink", "a stream", t -> t.streams(t.readLink())),
            new Route("flushPartition", "the archive", t -> t.awaitsArchive("POST", "/partitions/0/flush")),
            new Route("flushMessages", "the archive", t -> t.awaitsArchive("GET", "/messages/flush/0/true")),
            new Route(
                    "sendMessages",
                    "its body",
                    t -> t.awaitsBody("POST", t.topic + "/messages", Client.batch(0, "x"), 403)),
            new Route("sendEvents", "its body", t -> t.awaitsBody("POST", t.topic + "/events", "{}", 403)),
            new Route("postToInbox", "its body", t -> t.awaitsBody("POST", t.inbox(), "{}", 403)),
            new Route("putToInbox", "its body", t -> t.awaitsBody("PUT", t.inbox(), "{}", 403)),
            new Route(
                    "publishToSnsTopic",
                    "its body",
                    t -> t.awaitsBody("POST", t.stream + "/sns-topics/news/publish", "{'message': 'x'}", 403)),
            new Route("claimMessages", "its body", t -> t.awaitsBody("POST", t.group.path() + "/claims", "{}", 503)),
            new Route("createQueue", "its body", t -> t.awaitsBody("POST", t.stream + "/queues", "{'name': 'b'}", 503)),
            new Route("sqs:SEND_MESSAGE", "its body", t -> t.signedAwaitsBody("SendMessage", "'MessageBody': 'x'")),
            new Route(
                    "sqs:SEND_MESSAGE_BATCH",
                    "its body",
                    t -> t.signedAwaitsBody("SendMessageBatch", "'Entries': [{'Id': 'a', 'MessageBody': 'x'}]")),
            new Route("findJobs", "a place", t -> t.awaitsPlace(() -> t.user.get(t.stream + "/jobs?id=7"), 503)),
            new Route(
                    "listJobs",
                    "a place",
                    t -> t.awaitsPlace(() -> t.user.get(t.group.path() + "/jobs?task=mail"), 403)),
            new Route("retryJobs", "a place", t -> t.decisionAwaitsPlace("retry", "dead")),
            new Route("skipJobs", "a place", t -> t.decisionAwaitsPlace("skip", "ready")),
            new Route("listSchedules", "a place", t -> t.schedulesAwaitPlace(t.topic, 403)),
            new Route("listAllSchedules", "a place", t -> t.schedulesAwaitPlace("", 503)),
            new Route("listConsumerGroups", "a place", RevokedCallerTest::groupsAwaitPlace),
            new Route("previewRetention", "a place", t -> t.awaitsPlace(() -> t.user.get(t.topic + "/retention"), 403)),
            new Route("sns:PUBLISH", "a place", RevokedCallerTest::publishAwaitsPlace));

    private enum Loss {
        SECRET,
        PERMISSION,
        /** The user may still poll, but no longer has manage_topic. */
        MANAGEMENT
    }

    @Autowired
    Client root;

    @Autowired
    ApplicationContext beans;

    @LocalServerPort
    int port;

    private final List<String> secrets = new ArrayList<>();
    private Loss loss;
    private String topic;
    private String stream;
    private WorkGroup group;
    private String userPath;
    private String authorization;
    private Client user;

    @Test
    void everyRouteIsListed() throws Exception {
        var routes = new ArrayList<String>();
        Pattern.compile("(?m)^      operationId: (\\w+)")
                .matcher(Files.readString(Path.of("openapi.yaml")))
                .results()
                .forEach(found -> routes.add(found.group(1)));
        for (String actions : List.of("sqs.Action", "sns.SnsAction")) {
            for (Object action : Class.forName("io.keptlog.http." + actions).getEnumConstants()) {
                routes.add(actions.substring(0, 3) + ":" + ((Enum<?>) action).name());
            }
        }
        Stream<String> others = Pattern.compile("\\s+").splitAsStream(WITHOUT_A_WAIT + WITH_THE_WAIT_OF_ANOTHER);

        assertThat(routes)
                .as("A new route that can wait or stream needs a case in ROUTES. Add any other to WITHOUT_A_WAIT.")
                .hasSameElementsAs(
                        Stream.concat(ROUTES.stream().map(Route::name), others).toList());
    }

    static Stream<Arguments> cases() {
        Stream<Route> movesOfAGroup = ROUTES.stream()
                .filter(route ->
                        List.of("resetConsumerGroup", "storeConsumerOffset").contains(route.name));
        return Stream.concat(
                ROUTES.stream()
                        .flatMap(route ->
                                Stream.of(Loss.SECRET, Loss.PERMISSION).map(loss -> Arguments.of(route, loss))),
                movesOfAGroup.map(route -> Arguments.of(route, Loss.MANAGEMENT)));
    }

    @ParameterizedTest
    @MethodSource("cases")
    void aCallerWhoLosesAccessDuringTheWaitIsRefused(Route route, Loss lost) {
        loss = lost;
        topic = root.newTopic(1);
        stream = Client.streamOf(topic);
        group = WorkGroup.create(root, topic, "");
        userPath = "/users/" + root.newUser("{'global': {'manage_streams': true}}");
        authorization = "Bearer "
                + root.post(userPath + "/personal-access-tokens", "{'name': 'main', 'expiry': 0}")
                        .expect(200)
                        .text("/token");
        secrets.add(userPath + "/personal-access-tokens/main");
        user = root.as(authorization);
        try {
            route.isRefused.accept(this);
        } finally {
            root.delete(stream);
            root.delete(userPath);
        }
    }

    private void revoke() {
        if (loss == Loss.SECRET) {
            secrets.forEach(secret -> root.delete(secret).expect(204));
        } else {
            String left = loss == Loss.MANAGEMENT ? "{'global': {'poll_messages': true}}" : "null";
            root.put(userPath + "/permissions", "{'permissions': " + left + "}").expect(204);
        }
    }

    private void revokeDuringALongWait() {
        long beganNanos = System.nanoTime();
        revoke();
        Await.until("the wait is long", PATIENCE, () -> System.nanoTime() - beganNanos >= LONG_WAIT_NANOS);
    }

    private int refusal(int withoutPermission) {
        return loss == Loss.SECRET ? 401 : withoutPermission;
    }

    private String deferredPoll() {
        return topic + "/messages/deferred?wait_us=30000000&request_timeout_us=40000000";
    }

    private String readLink() {
        return user.post(topic + "/read-links", "{}").expect(200).text("/path");
    }

    private String inbox() {
        secrets.add(topic + "/inboxes/hook");
        return user.post(topic + "/inboxes", "{'name': 'hook'}").expect(200).text("/path");
    }

    /** Returns a client with an access key of the user, after it has created the queue "jobs". */
    private SqsClient sqs() {
        String server = "http://127.0.0.1:" + port;
        SqsClient sqs = SqsClient.of(server, new Client(server).as(authorization), stream);
        secrets.add(userPath + "/access-keys/" + sqs.keyName());
        sqs.create("jobs", "").expect(200);
        return sqs;
    }

    private Reply revokedWhileAsleep(Supplier<Reply> request, Runnable wake) {
        CompletableFuture<Reply> reply = CompletableFuture.supplyAsync(request, OWN_THREAD);
        Await.until(
                "the request waits",
                PATIENCE,
                () -> beans.getBean(WaitingClients.class).count() > 0 || reply.isDone());
        assertThat(reply).isNotDone();
        revoke();
        wake.run();
        return reply.join();
    }

    private void awaitsMessage(String method, String path) {
        revokedWhileAsleep(() -> user.send(method, path, ""), () -> group.fill("secret"))
                .expect(refusal(403));
        group.claim("").expect(200);
    }

    private void callAwaitsJob() {
        String call = Calls.call(group.path() + "/claims?wait=30s", "");
        Reply reply = revokedWhileAsleep(() -> user.send("POST", "/calls", call), () -> group.fill("secret"));
        Calls.answers(reply).getFirst().expect(refusal(403));
    }

    private void receiveAwaitsJob() {
        SqsClient sqs = sqs();
        revokedWhileAsleep(
                        () -> sqs.on("jobs", "ReceiveMessage", "'WaitTimeSeconds': 20"),
                        () -> root.send("POST", stream + "/topics/jobs/events", "secret")
                                .expect(201))
                .expect(403);
    }

    private void awaitsEnds() {
        Reply claim = group.fill("a").claim("");
        String body = "{'jobs': [{'partition_id': 0, 'offset': 0}], 'wait': '30s'}";
        revokedWhileAsleep(() -> group.as(user).post("/jobs/lookup", body), () -> group.say(claim, "ack", ""))
                .expect(refusal(403));
    }

    private void manyJobsAwaitGroup(String call) {
        group.fill("secret");
        String body = "{'jobs': [{'partition_id': 0, 'offset': 0}]}";
        revokedDuringCall(JobLookup.class, "router", () -> group.as(user).post(call, body))
                .expect(refusal(403));
        group.claim("").expect(200);
    }

    private void awaitsEnd() {
        Reply claim = group.fill("a").claim("");
        revokedWhileAsleep(() -> user.get(group.path() + "/jobs/0/0?wait=30s"), () -> group.say(claim, "ack", ""))
                .expect(refusal(403));
    }

    private void streams(String path) {
        try (var events =
                EventStream.open(port, path, "Authorization: " + authorization).expectOk()) {
            revoke();
            EventStream.Event last = Stream.generate(events::next)
                    .limit(EVENTS_BEFORE_THE_END_MAX)
                    .takeWhile(Objects::nonNull)
                    .toList()
                    .getLast();
            assertThat(last.data())
                    .containsPattern(
                            loss == Loss.SECRET ? "unauthenticated|invalid_personal_access_token" : "unauthorized");
        }
    }

    /** Replaces a part of the server, so that the caller loses access during the request's first call of that part. */
    private Reply revokedDuringCall(Class<?> bean, String field, Answer<?> answer, Supplier<Reply> request) {
        Object owner = beans.getBean(bean);
        Object real = ReflectionTestUtils.getField(owner, field);
        var isFirst = new AtomicBoolean(true);
        Thread requester = Thread.currentThread();
        ReflectionTestUtils.setField(
                owner, field, mock(ReflectionUtils.findField(bean, field).getType(), call -> {
                    if (Thread.currentThread().equals(requester) && isFirst.getAndSet(false)) {
                        revokeDuringALongWait();
                    }
                    return answer.answer(call);
                }));
        try {
            return request.get();
        } finally {
            ReflectionTestUtils.setField(owner, field, real);
        }
    }

    /** Works like the method above, and the replaced part gives its usual answers. */
    private Reply revokedDuringCall(Class<?> bean, String field, Supplier<Reply> request) {
        Object real = ReflectionTestUtils.getField(beans.getBean(bean), field);
        return revokedDuringCall(bean, field, AdditionalAnswers.delegatesTo(real), request);
    }

    private void lookupAwaitsGroup() {
        group.fill("secret");
        revokedDuringCall(JobLookup.class, "router", () -> user.get(group.path() + "/jobs/0/0"))
                .expect(refusal(403));
    }

    private void payloadAwaitsPartition() {
        group.fill("secret");
        revokedDuringCall(ReadEventsHandler.class, "events", () -> user.get(topic + "/events/0/0"))
                .expect(refusal(403));
    }

    private void nameAwaitsGroup() {
        group.fillWith("unique=a", 1);
        revokedDuringCall(JobLookup.class, "router", () -> user.get(group.path() + "/jobs/named?name=a"))
                .expect(refusal(403));
    }

    private void cancelNameAwaitsGroup() {
        group.fillWith("unique=a", 1);
        revokedDuringCall(JobLookup.class, "router", () -> group.as(user).post("/jobs/cancel-waiting", "{'name': 'a'}"))
                .expect(refusal(403));
        group.claim("").expect(200);
    }

    private void cancelAwaitsGroup() {
        group.fill("a");
        revokedDuringCall(JobLookup.class, "router", () -> group.as(user).post("/jobs/0/0/cancel", ""))
                .expect(refusal(403));
        group.claim("").expect(200);
    }

    private void awaitsArchive(String method, String below) {
        Answer<?> hasEverything = call -> call.getMethod().getName().equals("await") ? true : null;
        revokedDuringCall(
                        Confirmations.class,
                        "archive",
                        hasEverything,
                        () -> user.send(method, topic + below, "", "Keptlog-Durability", "archived"))
                .expect(refusal(403));
    }

    private Reply revokedBeforeBody(String request) {
        String[] headAndBody = request.split("\r\n\r\n", 2);
        try (var socket = new RawSocket(port)) {
            // The server sends this status when it begins to read the body.
            socket.send(headAndBody[0] + "\r\nExpect: 100-continue\r\n\r\n")
                    .read()
                    .expect(100);
            revokeDuringALongWait();
            return socket.send(headAndBody[1]).read();
        }
    }

    private void awaitsBody(String method, String path, String json, int withoutPermission) {
        revokedBeforeBody(RawSocket.request(
                        method,
                        path,
                        Client.json(json),
                        "Content-Type: application/json",
                        "Authorization: " + authorization))
                .expect(refusal(withoutPermission));
        root.get(topic).has("/messages_count", 0);
    }

    private void signedAwaitsBody(String action, String members) {
        revokedBeforeBody(sqs().raw(action, "{'QueueUrl': 'jobs', " + members + "}"))
                .expect(403);
        root.get(stream + "/topics/jobs").has("/messages_count", 0);
    }

    /** Sends the request while another user computes in all places for long computations. */
    private Reply revokedInLine(Supplier<Reply> request) {
        ComputePlaces places = beans.getBean(ComputePlaces.class);
        int count = (int) ReflectionTestUtils.getField(places, "count");
        var mayEnd = new AtomicBoolean();
        var taken = new AtomicInteger();
        for (int i = 0; i < count; i++) {
            OWN_THREAD.execute(() -> LongComputation.forUser(places, -1)
                    .call(() -> LongComputation.run(() -> {
                        LongComputation.awaitTimeSlice();
                        taken.incrementAndGet();
                        // A computation that sleeps would lose its place.
                        while (!mayEnd.get()) {
                            Thread.onSpinWait();
                        }
                        return true;
                    })));
        }
        CompletableFuture<Reply> reply;
        try {
            Await.until("all places are taken", PATIENCE, () -> taken.get() == count);
            reply = CompletableFuture.supplyAsync(request, OWN_THREAD);
            Await.until("the request waits", PATIENCE, () -> places.waiting() > 0 || reply.isDone());
            assertThat(reply).isNotDone();
            revokeDuringALongWait();
        } finally {
            mayEnd.set(true);
        }
        return reply.join();
    }

    private void awaitsPlace(Supplier<Reply> request, int withoutPermission) {
        group.fill("a");
        revokedInLine(request).expect(refusal(withoutPermission));
    }

    private void decisionAwaitsPlace(String decision, String state) {
        awaitsPlace(() -> group.as(user).post("/jobs/" + decision, "{'state': '" + state + "'}"), 403);
        group.claim("").expect(200);
    }

    private void schedulesAwaitPlace(String above, int withoutPermission) {
        root.put(topic + "/schedules/leap", "{'cron': '0 0 29 2 *', 'payload': 'x'}")
                .expect(200);
        awaitsPlace(() -> user.get(above + "/schedules"), withoutPermission);
    }

    private void groupsAwaitPlace() {
        root.post(topic + "/partitions", "{'partitions_count': 15}").expect(200, 201, 204);
        for (int i = 0; i < 31; i++) {
            WorkGroup.create(root, topic, "");
        }
        awaitsPlace(() -> user.get(topic + "/consumer-groups"), 403);
    }

    private void publishAwaitsPlace() {
        var sns = new SnsClient(sqs());
        sns.create("news").expect(200);
        String policy = "{\"k\": [{\"wildcard\": \"*" + "b".repeat(200) + "*\"}]}";
        sns.subscribe("news", "jobs", "FilterPolicyScope", "MessageBody", "FilterPolicy", policy)
                .expect(200);

        revokedInLine(() -> sns.publish("news", "{\"k\": \"" + "b".repeat(100_000) + "\"}"))
                .expect(403);
        root.get(stream + "/topics/jobs").has("/messages_count", 0);
    }
}

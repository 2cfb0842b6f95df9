// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.sqs;

import static io.keptlog.system.harness.SqsClient.refused;
import static org.assertj.core.api.Assertions.assertThat;

import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.read.ListAppender;
import io.keptlog.access.AuditLog;
import io.keptlog.system.harness.Await;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.RawSocket;
import io.keptlog.system.harness.Reply;
import io.keptlog.system.harness.SqsClient;
import java.time.Duration;
import java.util.List;
import java.util.function.Function;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.slf4j.LoggerFactory;
import tools.jackson.databind.json.JsonMapper;

/** Who gets through, and what requests of other protocols are told. */
class SqsAccessTest extends SqsFixture {
    private String username = "";

    private SqsClient userWith(String permissions) {
        username = root.newUser(
                "{'global': {}, 'streams': {'" + stream.substring("/streams/".length()) + "': " + permissions + "}}");
        return SqsClient.of(server(), root.as(username, "a word"), stream);
    }

    private static List<String> allowed(SqsClient user) {
        return Stream.of(
                        "SendMessage",
                        "ReceiveMessage",
                        "DeleteMessage",
                        "ChangeMessageVisibilityBatch",
                        "GetQueueAttributes",
                        "TagQueue",
                        "CreateQueue")
                .filter(action -> user.on("jobs", action, "").status() != 403)
                .toList();
    }

    @Test
    void eachActionNeedsItsPermissionOnTheQueuesTopic() {
        sqs.create("other", "").expect(200);
        SqsClient sender = userWith("{'topics': {'0': {'send_messages': true}}}");
        assertThat(allowed(sender)).containsExactly("SendMessage", "GetQueueAttributes");
        sender.call("ListQueues", "{}").has("/QueueUrls", List.of(sqs.url("jobs")));
        refused(sender.on("other", "GetQueueAttributes", ""), 403, "AccessDenied");
        refused(sender.on("absent", "GetQueueAttributes", ""), 403, "AccessDenied");

        assertThat(allowed(userWith("{'poll_messages': true}")))
                .containsExactly(
                        "ReceiveMessage", "DeleteMessage", "ChangeMessageVisibilityBatch", "GetQueueAttributes");
        assertThat(allowed(userWith("{'manage_topics': true}"))).hasSize(7);
    }

    @Test
    void aKeyWorksOnlyInItsStreamEvenForRoot() {
        SqsClient elsewhere = SqsClient.of(server(), root, root.newStream());
        refused(
                elsewhere.call("SendMessage", "{'QueueUrl': '" + sqs.url("jobs") + "', 'MessageBody': 'x'}"),
                403,
                "AccessDenied");
        refused(
                elsewhere.call(
                        "GetQueueUrl", "{'QueueName': 'jobs', 'QueueOwnerAWSAccountId': '" + sqs.account() + "'}"),
                403,
                "AccessDenied");
        refused(elsewhere.create("source", redriveTo("jobs", "1")), 403, "AccessDenied");
        refused(elsewhere.call("GetQueueUrl", "{'QueueName': 'jobs'}"), 400, NO_QUEUE);
    }

    @Test
    void aKeyFollowsItsUser() {
        SqsClient user = userWith("{'send_messages': true}");
        user.send("jobs", "x");
        root.put("/users/" + username, "{'status': 'inactive'}").expect(204);
        refused(user.call("ListQueues", "{}"), 403, "InvalidClientTokenId");
        root.put("/users/" + username, "{'status': 'active'}").expect(204);
        user.send("jobs", "x");
        root.put("/users/" + username + "/permissions", "{'permissions': null}").expect(204);
        refused(user.call("ListQueues", "{}"), 403, "AccessDenied");
        root.delete("/users/" + username).expect(204);
        refused(user.call("ListQueues", "{}"), 403, "InvalidClientTokenId");
    }

    @Test
    void aDeletedKeyIsRefusedBeforeItsBodyIsRead() {
        String request = sqs.raw("ListQueues", "{}");
        root.delete("/access-keys/" + sqs.keyName()).expect(204);
        try (var socket = new RawSocket(port)) {
            refused(socket.send(request.substring(0, request.length() - 2)).read(), 403, "InvalidClientTokenId");
        }
    }

    @Test
    void aSecretThatIsReplacedWhileTheBodyArrivesIsRefused() {
        String id = "REPLACED000000000001";
        String file =
                "{'text': 'users: {rotates: {permissions: {global: {manage_streams: true}}, access_keys: {main: {stream: %s, id: %s, secret: \\\"${S}\\\"}}}}', 'variables': {'S': '%s'}}";
        String name = root.get(stream).text("/name");
        root.post("/definitions", file, name, id, "first".repeat(8)).expect(200);
        var old = new SqsClient(server(), root.as(null), "main", id, "first".repeat(8), sqs.account());
        String[] request = old.raw("ListQueues", "{}").split("\r\n\r\n");

        try (var socket = new RawSocket(port)) {
            // The server sends this status when it has found the key, and begins to read the body.
            assertThat(socket.send(request[0] + "\r\nExpect: 100-continue\r\n\r\n")
                            .read()
                            .status())
                    .isEqualTo(100);
            root.post("/definitions", file, name, id, "other".repeat(8)).expect(200);

            refused(socket.send(request[1]).read(), 403, "SignatureDoesNotMatch");
        }
        old.withSecret("other".repeat(8)).call("ListQueues", "{}").expect(200);
    }

    @Test
    @Tag("long")
    void wrongSignaturesAreThrottledButNeverLockOutARightOne() {
        Function<SqsClient, Reply> list = client -> {
            try (var socket = new RawSocket(port, "127.0.0.56", 0)) {
                return socket.send(client.raw("ListQueues", "{}")).read();
            }
        };
        refused(list.apply(sqs.withSecret("wrong")), 403, "SignatureDoesNotMatch");
        Await.until(
                "the throttle",
                Duration.ofSeconds(60),
                () -> list.apply(sqs.withSecret("wrong")).status() == 429);
        refused(list.apply(sqs.withSecret("wrong")), 429, "RequestThrottled");
        list.apply(sqs).expect(200);
    }

    @Test
    void otherRequestsAreToldWhatIsMissing() {
        refused(
                root.as(null).send("POST", "/", "{}", "X-Amz-Target", "AmazonSQS.ListQueues"),
                403,
                "MissingAuthenticationToken");
        refused(root.send("POST", "/", "{}", "X-Amz-Target", "AmazonSQS.ListQueues"), 403, "SignatureDoesNotMatch");
        refused(sqs.call("Publish", "{}"), 400, "InvalidAction");
        refused(sqs.on("jobs", "AddPermission", ""), 400, "AWS.SimpleQueueService.UnsupportedOperation");
        refused(sqs.call("RemovePermission", "{}"), 400, "AWS.SimpleQueueService.UnsupportedOperation");
        for (String body :
                List.of("[]", "{", "{'QueueUrl': 1}", "{'a': 1, 'a': 2}", "{'a': [" + "0,".repeat(9_000) + "0]}")) {
            refused(sqs.call("SendMessage", body), 400, INVALID);
        }
        Reply form = root.as(null)
                .send(
                        "POST",
                        "/",
                        "Action=ListQueues",
                        "Content-Type",
                        "application/x-www-form-urlencoded; charset=utf-8");
        assertThat(form.expect(403).text()).startsWith("<?xml").contains("<Code>MissingAuthenticationToken</Code>");
    }

    @Test
    void aQueueIsFoundWhateverTheHostAndAlsoAtItsOwnUrl() {
        String path = "/" + sqs.account() + "/jobs";
        sqs.call("SendMessage", "{'QueueUrl': 'https://queues.invalid" + path + "/', 'MessageBody': 'a'}")
                .expect(200);
        sqs.post(path, "SendMessage", Client.json("{'MessageBody': 'b'}")).expect(200);
        assertThat(stored("jobs")).containsExactly("a", "b");
        assertThat(refused(sqs.call("PurgeQueue", "{'QueueUrl': '" + server() + "/jobs'}"), 400, NO_QUEUE))
                .contains(sqs.url("NAME"));
    }

    @Test
    void anEndpointMayEndInAnAccountIdAndAnyOtherPathIsExplained() {
        String send = Client.json("{'QueueUrl': '%s', 'MessageBody': 'a'}", sqs.url("jobs"));
        for (String path : List.of("/000000000000", "/" + sqs.account() + "/")) {
            sqs.post(path, "SendMessage", send).expect(200);
            sqs.post(path, "ListQueues", "{}").has("/QueueUrls", List.of(sqs.url("jobs")));
            refused(sqs.post(path, "PurgeQueue", "{}"), 400, "MissingParameter");
        }
        for (String path : List.of("/sqs", "/queue/jobs", "/123", "/streams")) {
            assertThat(refused(sqs.post(path, "SendMessage", send), 404, "InvalidAddress"))
                    .contains(server());
        }
        assertThat(stored("jobs")).containsExactly("a", "a");

        String inbox = root.post(stream + "/topics/jobs/inboxes", "{'name': 'hook'}")
                .expect(200)
                .text("/path");
        sqs.post(inbox, "SendMessage", send).expect(200, 201);
        assertThat(stored("jobs")).endsWith(send);
    }

    @Test
    void aPolicyDoesNotTellWhetherAForbiddenQueueExists() {
        sqs.create("other", "").expect(200);
        sqs.create("other.fifo", "'FifoQueue': 'true'").expect(200);
        SqsClient manager = userWith("{'topics': {'0': {'manage_topic': true}}}");
        for (String target : List.of("other", "other.fifo", "absent")) {
            refused(
                    manager.on("jobs", "SetQueueAttributes", "'Attributes': {" + redriveTo(target, "1") + "}"),
                    403,
                    "AccessDenied");
        }
    }

    @Test
    void changesOfQueuesAreAuditedAndAllActionsAreMeasured() {
        var logger = (Logger) LoggerFactory.getLogger(AuditLog.LOGGER);
        var seen = new ListAppender<ILoggingEvent>();
        seen.start();
        logger.addAppender(seen);
        try {
            sqs.send("jobs", "x");
            sqs.on("jobs", "PurgeQueue", "").expect(200);
            sqs.on("absent", "DeleteQueue", "").expect(400);
        } finally {
            logger.detachAppender(seen);
        }
        assertThat(seen.list)
                .map(event -> JsonMapper.shared().readTree(event.getFormattedMessage()))
                // The entry for the fixture's queue is written after its reply.
                .filteredOn(line -> !line.path("event").asString().equals("createQueue"))
                .map(line -> Stream.of("event", "subject", "result", "user", "access_key_id")
                        .map(member -> line.path(member).asString())
                        .toList())
                .containsExactly(
                        List.of("purgeQueue", "jobs", "done", Client.USERNAME, sqs.keyId()),
                        List.of("deleteQueue", "absent", "refused", Client.USERNAME, sqs.keyId()));
        assertThat(root.get("/actuator/prometheus").text()).contains("uri=\"AmazonSQS.SendMessage\"");
    }
}

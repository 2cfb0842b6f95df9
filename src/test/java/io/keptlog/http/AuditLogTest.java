// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http;

import static org.assertj.core.api.Assertions.assertThat;

import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.read.ListAppender;
import io.keptlog.access.AuditLog;
import io.keptlog.system.harness.Client;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.slf4j.LoggerFactory;
import org.springframework.beans.factory.annotation.Autowired;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;

@ServerTest
class AuditLogTest {
    private final Logger logger = (Logger) LoggerFactory.getLogger(AuditLog.LOGGER);
    private final ListAppender<ILoggingEvent> seen = new ListAppender<>();

    @Autowired
    Client root;

    @BeforeEach
    void listen() {
        seen.start();
        logger.addAppender(seen);
    }

    @AfterEach
    void stop() {
        logger.detachAppender(seen);
    }

    private List<JsonNode> lines() {
        return seen.list.stream()
                .map(event -> JsonMapper.shared().readTree(event.getFormattedMessage()))
                .toList();
    }

    /** These members of each line, separated by spaces. */
    private List<String> lines(String... members) {
        return lines().stream()
                .map(line -> String.join(
                        " ",
                        List.of(members).stream()
                                .map(m -> line.path(m).asString("-"))
                                .toList()))
                .toList();
    }

    @Test
    void aChangeIsLoggedWithItsUserResultAndObject() {
        root.post("/streams", "{'name': 'audited'}").expect(200);
        root.delete("/streams/audited").expect(204);
        root.delete("/streams/audited").expect(404);
        String by = " " + Client.USERNAME + " 0 127.0.0.1";
        assertThat(lines("event", "subject", "path", "result", "status", "user", "user_id", "address"))
                .containsExactly(
                        "createStream audited /streams done 200" + by,
                        "deleteStream - /streams/audited done 204" + by,
                        "deleteStream - /streams/audited refused 404" + by);
        assertThat(lines("request_id")).doesNotContain("-", "");
    }

    @Test
    void noNameKeepsAChangeOutOfTheLog() {
        root.post("/streams", "{'name': 'flush'}").expect(200);
        root.delete("/streams/flush").expect(204);
        assertThat(lines("event")).containsExactly("createStream", "deleteStream");
    }

    @Test
    void aRefusalForWantOfAPermissionIsLoggedToo() {
        String user = root.newUser("null");
        root.as(user, "a word").post("/streams", "{'name': 'forbidden'}").expect(403);
        assertThat(lines("event", "subject", "status", "user"))
                .containsExactly(
                        "createUser " + user + " 200 " + Client.USERNAME, "createStream forbidden 403 " + user);
    }

    @Test
    void aResetOfAPasswordIsLoggedWithBothUsersAndWithoutThePassword() {
        String user = root.newUser("null");
        seen.list.clear();
        root.post("/users/" + user + "/password/reset", "{'new_password': 'reset-secret'}")
                .expect(204);
        root.post("/users/me/password/reset", "{'new_password': 'reset-secret'}")
                .expect(403);
        assertThat(lines("event", "path", "result", "user"))
                .containsExactly(
                        "resetPassword /users/" + user + "/password/reset done " + Client.USERNAME,
                        "resetPassword /users/me/password/reset refused " + Client.USERNAME);
        assertThat(lines().toString()).doesNotContain("reset-secret");
    }

    @Test
    void noLineContainsASecretAndNoTextOfAClientBeginsALine() {
        root.post("/users", "{'username': 'audit-secrets', 'password': 'first-secret'}")
                .expect(200);
        root.put(
                        "/users/audit-secrets/password",
                        "{'current_password': 'first-secret', 'new_password': 'second-secret'}")
                .expect(204);
        String token = root.post("/personal-access-tokens", "{'name': 'audit-token', 'expiry': 0}")
                .expect(200)
                .text("/token");
        root.session("audit-secrets", "second-secret");
        root.as("no\n{\"event\":\"forged\"}", "third-secret").get("/streams").expect(401);
        root.post("/streams", "{'name': 'a\\nforged'}").expect(400);
        assertThat(lines()).hasSize(6);
        assertThat(seen.list).allSatisfy(event -> assertThat(event.getFormattedMessage())
                .doesNotContain("first-secret", "second-secret", "third-secret", token, "\n"));
        assertThat(lines("event", "result").get(4)).isEqualTo("login refused");
    }

    @Test
    void readsMessagesAndConsumerOffsetsAreNotLogged() {
        String topic = root.newTopic(1);
        seen.list.clear();
        root.produce(topic, 0, "a");
        root.poll(topic, "count=1");
        root.storeOffset(topic, 0, "7", 0).expect(204);
        root.post(topic + "/partitions/0/flush", "").expect(200);
        root.get("/streams").expect(200);
        assertThat(seen.list).isEmpty();
    }
}

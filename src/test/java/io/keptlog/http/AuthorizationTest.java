// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.Reply;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.beans.factory.annotation.Autowired;

/** Every operation asks who is calling and whether they may; each permission allows what Iggy's allows and nothing else. */
@ServerTest
class AuthorizationTest {
    @Autowired
    Client root;

    /** Requests by a name for what they need; none of them changes what a later one needs. */
    private static Map<String, String> calls(String topic) {
        String stream = Client.streamOf(topic);
        var calls = new LinkedHashMap<String, String>();
        calls.put("stats", "GET /stats");
        calls.put("resolve", "POST /recovery/123456789/resolve");
        calls.put("list-users", "GET /users");
        calls.put("create-user", "POST /users {'username': '', 'password': 'a word'}");
        calls.put("list-streams", "GET /streams");
        calls.put("create-stream", "POST /streams {'name': ''}");
        calls.put("read-stream", "GET " + stream);
        calls.put("manage-stream", "PUT " + stream + " {'name': ''}");
        calls.put("absent-stream", "GET /streams/absent");
        calls.put("list-topics", "GET " + stream + "/topics");
        calls.put("create-topic", "POST " + stream + "/topics " + Client.topicJson("", 1));
        calls.put("absent-topic", "GET " + stream + "/topics/absent");
        calls.put("read-topic", "GET " + topic);
        calls.put("groups", "POST " + topic + "/consumer-groups {'name': ''}");
        calls.put("explain", "GET " + topic + "/durability");
        calls.put("consumers", "GET " + topic + "/consumers");
        calls.put("manage-topic", "PUT " + topic + " {'name': ''}");
        calls.put("partitions", "POST " + topic + "/partitions {'partitions_count': 0}");
        calls.put("segments", "DELETE " + topic + "/partitions/0?segments_count=1");
        calls.put("inboxes", "GET " + topic + "/inboxes");
        calls.put("schedules", "GET " + topic + "/schedules");
        calls.put("poll", "GET " + topic + "/messages");
        calls.put("offsets", "GET " + topic + "/consumer-offsets?consumer_id=99");
        calls.put("read-link", "POST " + topic + "/read-links {}");
        calls.put("send", "POST " + topic + "/messages " + Client.batch(0, "x"));
        calls.put("barrier", "POST " + topic + "/partitions/0/flush");
        calls.put("flush", "GET " + topic + "/messages/flush/0/true");
        return calls;
    }

    private static List<String> everything(String topic) {
        String stream = Client.streamOf(topic);
        var all = new ArrayList<>(calls(topic).values());
        all.addAll(List.of(
                "DELETE " + stream,
                "DELETE " + stream + "/purge",
                "DELETE " + topic,
                "DELETE " + topic + "/purge",
                "DELETE " + topic + "/partitions?partitions_count=1",
                "GET " + topic + "/consumer-groups",
                "GET " + topic + "/consumer-groups/0",
                "GET " + topic + "/consumer-groups/0/rates",
                "GET " + topic + "/consumer-groups/0/tasks",
                "POST " + stream + "/sns-topics/news/publish {'message': 'x'}",
                "DELETE " + topic + "/consumer-groups/0",
                "PUT " + topic + "/consumer-offsets {'offset': 0}",
                "DELETE " + topic + "/consumer-offsets/1",
                "POST " + topic + "/inboxes {'name': 'hook'}",
                "DELETE " + topic + "/inboxes/hook",
                "GET " + topic + "/schedules/daily",
                "PUT " + topic + "/schedules/daily {'cron': '@daily', 'payload': 'x'}",
                "POST " + topic + "/schedules/daily/run",
                "POST " + topic + "/schedules/daily/pause",
                "POST " + topic + "/schedules/daily/resume",
                "DELETE " + topic + "/schedules/daily",
                "GET /clients",
                "GET /stats/history",
                "GET /clients/1",
                "POST /snapshot {'snapshot_types': ['Test']}",
                "POST /signing-key/rotate",
                "GET /recovery",
                "GET /attention",
                "GET /actuator/prometheus",
                "GET /users/0",
                "PUT /users/0 {}",
                "DELETE /users/0",
                "POST /users/0/password/reset {'new_password': 'other'}",
                "PUT /users/0/permissions {'permissions': null}",
                "PUT /users/0/password {'current_password': '" + Client.PASSWORD + "', 'new_password': 'other'}"));
        return all;
    }

    private static Reply call(Client user, String call) {
        String[] parts = call.split(" ", 3);
        String[] type = parts.length == 3 ? new String[] {"Content-Type", Client.JSON} : new String[0];
        return user.send(parts[0], parts[1], parts.length == 3 ? Client.json(parts[2]) : "", type);
    }

    private Client userWith(String permissions) {
        return root.login(root.newUser(permissions), "a word");
    }

    @Test
    void strangersGetNothingAndAUserWithoutPermissionsIsNotToldWhatIsAbsent() {
        String topic = root.newTopic(1);
        Client user = userWith("null");
        for (String call : everything(topic)) {
            call(root.as(null), call).refused(401, 77, "access_token_missing");
            call(root.as("Bearer no.valid.token"), call).refused(401, 40, "unauthenticated");
            call(user, call).refused(403, 41, "unauthorized");
        }
        for (String call : everything("/streams/absent/topics/t")) {
            call(user, call).refused(403, 41, "unauthorized");
        }
        root.get(topic).expect(200);
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "/metrics",
                "/cluster/metadata",
                "/options/topic",
                "/options/stream",
                "/options/user",
                "/users/me",
                "/users/me/streams",
                "/personal-access-tokens",
                "/ping"
            })
    void everyUserCanRead(String path) {
        userWith("null").get(path).expect(200);
    }

    private static String allowed(Client user, String topic) {
        var names = new ArrayList<String>();
        calls(topic).forEach((name, call) -> {
            int status = call(user, call).status();
            if (status != 403) {
                assertThat(status).as(name).isNotEqualTo(401).isLessThan(500);
                names.add(name);
            }
        });
        return String.join(" ", names);
    }

    private static final String POLL = "schedules poll offsets read-link";
    private static final String SEND = "send barrier flush";
    private static final String READ_TOPIC = "read-topic groups explain consumers ";
    private static final String MANAGE_TOPIC =
            READ_TOPIC + "manage-topic partitions segments inboxes " + POLL + " " + SEND;

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "manage_streams|list-streams create-stream read-stream manage-stream absent-stream list-topics"
                        + " create-topic absent-topic "
                        + MANAGE_TOPIC,
                "read_streams|list-streams read-stream absent-stream list-topics absent-topic " + READ_TOPIC + POLL,
                "manage_topics|list-topics create-topic absent-topic " + MANAGE_TOPIC,
                "read_topics|list-topics absent-topic " + READ_TOPIC + POLL,
                "poll_messages|" + POLL,
                "send_messages|" + SEND,
                "manage_users|list-users create-user",
                "read_users|list-users",
                "manage_servers|stats resolve",
                "read_servers|stats"
            })
    void aGlobalPermissionAllowsExactly(String flag, String expected) {
        Client user = userWith("{'global': {'" + flag + "': true}, 'streams': null}");
        assertThat(allowed(user, root.newTopic(1))).isEqualTo(expected);
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "manage_stream|read-stream manage-stream list-topics create-topic absent-topic " + MANAGE_TOPIC,
                "read_stream|read-stream list-topics absent-topic " + READ_TOPIC + POLL,
                "manage_topics|list-topics create-topic absent-topic " + MANAGE_TOPIC,
                "read_topics|list-topics absent-topic " + READ_TOPIC + POLL,
                "poll_messages|" + POLL,
                "send_messages|" + SEND
            })
    void aPermissionOnAStreamAllowsExactlyAndOnThatStreamOnly(String flag, String expected) {
        String topic = root.newTopic(1);
        String id = topic.split("/")[2];
        Client user = userWith("{'global': {}, 'streams': {'" + id + "': {'" + flag + "': true}}}");
        assertThat(allowed(user, topic)).isEqualTo(expected);
        assertThat(allowed(user, root.newTopic(1))).isEmpty();
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "manage_topic|" + MANAGE_TOPIC,
                "read_topic|" + READ_TOPIC + POLL,
                "poll_messages|" + POLL,
                "send_messages|" + SEND
            })
    void aPermissionOnATopicAllowsExactlyAndOnThatTopicOnly(String flag, String expected) {
        String topic = root.newTopic(1);
        String[] ids = topic.split("/");
        Client user = userWith("{'global': {}, 'streams': {'" + ids[2] + "': {'topics': {'" + ids[4] + "': {'" + flag
                + "': true}}}}}");
        assertThat(allowed(user, topic)).isEqualTo(expected);
        String topics = Client.streamOf(topic) + "/topics";
        long second =
                root.post(topics, Client.topicJson("second", 1)).expect(200).number("/id");
        assertThat(allowed(user, topics + "/" + second)).isEmpty();
    }
}

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.Reply;
import io.keptlog.system.harness.WorkGroup;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.beans.factory.annotation.Autowired;

/** Reading changes no job, and manage_jobs allows an operator's decisions and nothing else. */
@ServerTest
class JobPermissionsTest {
    private static final String DAILY = "{'cron': '@daily', 'payload': 'x'}";
    private static final String OF_IGGY =
            "'manage_servers': false, 'read_servers': true, 'manage_users': false, 'read_users': false,"
                    + " 'manage_streams': false, 'read_streams': false, 'manage_topics': false, 'read_topics': false,"
                    + " 'poll_messages': false, 'send_messages': false";

    @Autowired
    Client root;

    private Client userWith(String permissions) {
        return root.login(root.newUser(permissions), "a word");
    }

    /** Fills in the ids of the topic's stream and of the topic. */
    private Client userOn(String topic, String permissions) {
        String[] path = topic.split("/");
        return userWith(permissions.replace("STREAM", path[2]).replace("TOPIC", path[4]));
    }

    private WorkGroup groupWithADeadAndAReadyJob() {
        WorkGroup group = WorkGroup.create(root, root.newTopic(1), "").fill("dead", "ready");
        group.rejectNext();
        return group;
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "{'global': {'read_streams': true}}",
                "{'global': {}, 'streams': {'STREAM': {'read_topics': true}}}",
                "{'global': {}, 'streams': {'STREAM': {'topics': {'TOPIC': {'read_topic': true}}}}}"
            })
    void aReaderSeesEverythingAndChangesNoJob(String permissions) {
        WorkGroup group = groupWithADeadAndAReadyJob();
        root.send("POST", group.topic() + "/events?deliver_after=1h", "later").expect(201);
        Client user = userOn(group.topic(), permissions);
        WorkGroup reader = group.as(user);

        for (String read : List.of("", "/jobs", "/jobs/0/1", "/jobs/0/0/failures", "/workers", "/rates", "/tasks")) {
            user.get(group.path() + read).expect(200);
        }
        for (String read : List.of("/messages", "/events", "/schedules")) {
            user.get(group.topic() + read).expect(200);
        }
        user.put(group.topic() + "/consumer-offsets", "{'consumer_id': 7, 'offset': 0}")
                .expect(204);

        reader.claim("").refused(403);
        reader.post("/jobs/0/1/cancel", "").refused(403);
        reader.post("/jobs/cancel-waiting", "{'name': 'a'}").refused(403);
        reader.user().get(reader.path() + "/jobs/bound").refused(403);
        String named = "{'jobs': [{'partition_id': 0, 'offset': 1}]}";
        reader.post("/jobs/lookup", named).has("/jobs/0/state", "ready");
        reader.post("/jobs/cancel", named).refused(403);
        reader.post("/jobs/skip", "{'state': 'scheduled'}").refused(403);
        reader.post("/reset", "{'to': 'first'}").refused(403);
        user.delete(group.path()).refused(403);
        Reply claim = group.claim("").expect(200);
        for (String verb : List.of("ack", "extend", "release")) {
            reader.say(claim, verb, "").refused(403);
        }
        group.get().has("/dead", 1).has("/scheduled", 1);
    }

    @Test
    void onlyAGroupWithoutOptionsThatHasNeverClaimedIsDeletedWithoutManageTopic() {
        String topic = root.newTopic(1);
        Client user = userWith("{'global': {'read_topics': true, 'poll_messages': true, 'manage_jobs': true}}");
        String groups = topic + "/consumer-groups";
        root.send("POST", topic + "/events", "job").expect(201);
        for (String name : List.of("plain", "working")) {
            user.post(groups, "{'name': '" + name + "'}").expect(200);
        }
        user.post(groups + "/working/claims", "").expect(200);

        user.delete(groups + "/plain").expect(204);
        assertThat(user.delete(groups + "/working").refused(403).text("/reason"))
                .contains("manage_topic", "protects its jobs");
        user.post(groups + "/working/reset", "{'to': 'first'}").refused(403);
        root.delete(groups + "/working").expect(204);
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "{'global': {'manage_jobs': true}}",
                "{'global': {}, 'streams': {'STREAM': {'manage_jobs': true}}}",
                "{'global': {}, 'streams': {'STREAM': {'topics': {'TOPIC': {'manage_jobs': true}}}}}"
            })
    void manageJobsAllowsDecisionsButNoClaimAndNoOtherOption(String permissions) {
        WorkGroup group = groupWithADeadAndAReadyJob();
        Client user = userOn(group.topic(), permissions);
        WorkGroup operator = group.as(user);

        for (String read : List.of("", "/jobs", "/jobs/0/1", "/workers", "/rates", "/tasks")) {
            user.get(group.path() + read).expect(200);
        }
        operator.claim("").refused(403);
        operator.post("/jobs/lookup", "{'jobs': [{'partition_id': 0, 'offset': 0}]}")
                .has("/jobs/0/state", "dead");
        operator.set("'lease': '1m'").refused(403);
        operator.set("'paused': true, 'lease': '1m'").refused(403);
        user.put(group.path(), "{'options': {'paused': true}, 'reset': ['lease']}")
                .refused(403);
        operator.post("/reset", "{'to': 'first'}").refused(403);
        user.delete(group.path()).refused(403);
        user.delete(group.topic()).refused(403);
        user.get(group.topic() + "/messages").refused(403);

        operator.post("/jobs/retry", "{'state': 'dead'}").has("/count", 1);
        group.rejectNext();
        operator.post("/jobs/skip", "{'state': 'dead'}").has("/count", 1);
        operator.set("'paused': true").expect(204);
        group.get().has("/paused", true);
        operator.set("'paused': false").expect(204);
        operator.post("/jobs/0/1/cancel", "").has("/state", "skipped");
    }

    @Test
    void anAdminPageNeedsOnlyManageJobsOnTheTopicOfItsQueue() {
        String stream = Client.streamOf(root.newTopic(1));
        Reply created = root.post(stream + "/queues", "{'name': 'docs'}").expect(200);
        String topic = stream + "/topics/" + created.number("/topic_id");
        root.send("POST", topic + "/events?task=ocr", "{}").expect(201);
        Client user =
                userOn(topic, "{'global': {}, 'streams': {'STREAM': {'topics': {'TOPIC': {'manage_jobs': true}}}}}");
        String byName = "/streams/" + root.get(stream).text("/name");

        Reply queue = user.get(byName + "/queues/docs").has("/group/ready", 1);
        String group =
                byName + "/topics/" + queue.number("/topic_id") + "/consumer-groups/" + queue.number("/group/id");
        user.get(group + "/jobs?state=ready&exact_task=ocr").has("/jobs/0/task", "ocr");
        user.get(group + "/workers").expect(200);
        user.put(group, "{'options': {'paused': true}}").expect(204);
        user.put(group, "{'options': {'paused': false}}").expect(204);
        user.post(group + "/jobs/retry", "{'state': 'dead', 'task': 'ocr'}").has("/count", 0);
        user.post(group + "/jobs/skip", "{'state': 'ready', 'task': 'ocr'}").has("/count", 1);
    }

    @Test
    void schedulesAreManagedWithManageJobsOnlyIfTheUserMaySend() {
        String topic = root.newTopic(1);
        String schedule = topic + "/schedules/daily";
        Client operator = userWith("{'global': {'manage_jobs': true}}");
        Client sending = userWith("{'global': {'manage_jobs': true, 'send_messages': true}}");
        userWith("{'global': {'poll_messages': true, 'send_messages': true}}")
                .put(schedule, DAILY)
                .refused(403);
        operator.put(schedule, DAILY).refused(403);
        sending.put(schedule, DAILY).expect(200);

        operator.get(schedule).expect(200);
        operator.delete(schedule).refused(403);
        for (String verb : List.of("/pause", "/resume", "/run")) {
            operator.post(schedule + verb, "").refused(403);
            sending.post(schedule + verb, "").expect(200);
        }
        sending.delete(schedule).expect(204);
    }

    @ParameterizedTest
    @ValueSource(strings = {"poll_messages", "manage_jobs"})
    void readingDoesNotSufficeToGrant(String permission) {
        String granted = "{'permissions': {'global': {'" + permission + "': true}}}";
        String path = "/users/" + root.newUser("null") + "/permissions";
        assertThat(userWith("{'global': {'manage_users': true, 'read_streams': true}}")
                        .put(path, granted)
                        .refused(403)
                        .text("/reason"))
                .contains(permission);
        userWith("{'global': {'manage_users': true, 'manage_topics': true}}")
                .put(path, granted)
                .expect(204);
        userWith("{'global': {'manage_users': true, '" + permission + "': true}}")
                .put(path, granted)
                .expect(204);
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "null",
                "{'global': {'read_servers': true}}",
                "{'global': {" + OF_IGGY + ", 'manage_jobs': false}}"
            })
    void onlyAnUpdateFromIggyKeepsManageJobs(String replacement) {
        String user = "/users/"
                + root.newUser(
                        "{'global': {'manage_jobs': true}, 'streams': {'1': {'manage_jobs': true, 'poll_messages': true},"
                                + " '2': {'topics': {'3': {'manage_jobs': true}}}}}");
        root.put(user + "/permissions", "{'permissions': {'global': {" + OF_IGGY + "}, 'streams': null}}")
                .expect(204);
        root.get(user)
                .has("/permissions/global/read_servers", true)
                .has("/permissions/global/manage_jobs", true)
                .has("/permissions/streams/1/manage_jobs", true)
                .has("/permissions/streams/1/poll_messages", false)
                .has("/permissions/streams/2/topics/3/manage_jobs", true);

        root.put(user + "/permissions", "{'permissions': " + replacement + "}").expect(204);
        assertThat(root.get(user).at("/permissions").findValuesAsString("manage_jobs"))
                .doesNotContain("true");
    }
}

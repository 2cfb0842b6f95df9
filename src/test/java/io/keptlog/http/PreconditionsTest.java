// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.Reply;
import java.util.List;
import java.util.function.IntFunction;
import java.util.stream.Gatherers;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.springframework.beans.factory.annotation.Autowired;

/** Writes with If-Match and If-None-Match. */
@ServerTest
class PreconditionsTest {
    private static final String SENDER = "{'global': {'send_messages': true}}";
    private static final int WRITERS = 8;

    @Autowired
    Client root;

    private static Reply put(Client by, String path, String body, String header, String value) {
        return by.send("PUT", path, Client.json(body), "Content-Type", Client.JSON, header, value);
    }

    private static String schedule(Object payload) {
        return "{'cron': '@yearly', 'payload': '" + payload + "'}";
    }

    private static List<Integer> together(IntFunction<Reply> write) {
        return IntStream.range(0, WRITERS)
                .boxed()
                .gather(Gatherers.mapConcurrent(WRITERS, n -> write.apply(n).status()))
                .toList();
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            quoteCharacter = '"',
            value = {
                "/permissions|{'permissions': " + SENDER + "}",
                "/identities|{'identities': []}",
                "\"\"|{'status': 'inactive'}"
            })
    void aStaleWriteToAUserChangesNothing(String below, String body) {
        String user = "/users/" + root.newUser(SENDER);
        String stale = root.get(user).header("ETag");
        root.put(user + "/permissions", "{'permissions': null}").expect(204);
        Reply revoked = root.get(user);

        put(root, user + below, body, "If-Match", stale).refused(412, 412, "precondition_failed");

        assertThat(root.get(user).json()).isEqualTo(revoked.json());
        put(root, user + below, body, "If-Match", revoked.header("ETag")).expect(204);
    }

    @Test
    void ofSeveralWritersWhoHaveReadTheSameOnlyOneSucceeds() {
        String user = "/users/" + root.newUser("null");
        String userTag = root.get(user).header("ETag");
        assertThat(together(n -> put(
                        root,
                        user + "/permissions",
                        "{'permissions': {'global': {}, 'streams': {'%d': {'send_messages': true}}}}".formatted(n),
                        "If-Match",
                        userTag)))
                .containsOnly(204, 412)
                .containsOnlyOnce(204);

        String daily = root.newTopic(1) + "/schedules/daily";
        assertThat(together(n -> put(root, daily, schedule(n), "If-None-Match", "*")))
                .containsOnly(200, 412)
                .containsOnlyOnce(200);
        String tag = root.get(daily).header("ETag");
        assertThat(together(n -> put(root, daily, schedule("next " + n), "If-Match", tag)))
                .containsOnly(200, 412)
                .containsOnlyOnce(200);
    }

    @Test
    void aTagCountsInAListAndWhenAProxyHasChangedIt() {
        String daily = root.newTopic(1) + "/schedules/daily";
        root.put(daily, schedule("a")).expect(200);
        String tag = root.get(daily).header("ETag");
        String compressed = tag.replaceFirst("\"$", "-gzip\"");
        for (String matching : List.of("*", "W/" + tag, compressed, "\"other\", " + tag)) {
            put(root, daily, schedule("a"), "If-Match", matching).expect(200);
        }
        for (String other : List.of("\"other\"", tag.replace("\"", ""), ",")) {
            put(root, daily, schedule("a"), "If-Match", other).refused(412);
        }
    }

    @Test
    void aRunKeepsTheTagOfAScheduleAndADeletedScheduleStaysDeleted() {
        String daily = root.newTopic(1) + "/schedules/daily";
        root.put(daily, schedule("a")).expect(200);
        String tag = root.get(daily).header("ETag");
        root.post(daily + "/run", "{}").expect(200);
        assertThat(root.get(daily).header("ETag")).isEqualTo(tag);

        root.delete(daily).expect(204);
        put(root, daily, schedule("b"), "If-Match", tag).refused(412);
        root.get(daily).refused(404);
    }

    @Test
    void aStaleDeletionDeletesNothing() {
        String daily = root.newTopic(1) + "/schedules/daily";
        root.put(daily, schedule("a")).expect(200);
        for (String path : List.of(daily, "/users/" + root.newUser(SENDER))) {
            root.send("DELETE", path, "", "If-Match", "\"stale\"").refused(412);

            String tag = root.get(path).expect(200).header("ETag");
            root.send("DELETE", path, "", "If-Match", tag).expect(204);
        }
    }

    @ParameterizedTest
    @CsvSource({"true", "false"})
    void aPurgeWithATagHappensOnce(boolean ofTheStream) {
        String topic = root.newTopic(2);
        String purged = ofTheStream ? topic.replaceAll("/topics.*", "") : topic;
        String tag = root.get(purged).header("Keptlog-Purge-Tag");
        root.produce(topic, 1, "old");
        IntFunction<Reply> purge = n -> root.send("DELETE", purged + "/purge", "", "If-Match", tag);

        assertThat(together(purge)).containsOnly(204, 412).containsOnlyOnce(204);
        root.produce(topic, 1, "new");
        purge.apply(0).refused(412, 412, "precondition_failed");

        root.get(topic).has("/messages_count", 1);
    }

    @Test
    void aWriteThatCannotCheckItsConditionIsRefused() {
        String topic = root.newTopic(1);
        String user = "/users/" + root.newUser(SENDER);
        for (String header : List.of("If-Match", "If-None-Match")) {
            assertThat(root.send("DELETE", topic, "", header, "*").refused(400).text("/reason"))
                    .contains(header);
            root.send("POST", topic + "/events", "an event", header, "*").refused(400);
        }
        put(root, user, "{'status': 'inactive'}", "If-None-Match", "*").refused(400);

        root.send("GET", topic, "", "If-None-Match", "\"old\"").expect(200).has("/messages_count", 0);
        root.get(user).has("/status", "active");
    }

    @Test
    void aSubscriptionIsOnlyCreatedIfAsked() {
        String stream = root.newStream();
        root.post(stream + "/queues", "{'name': 'mails'}").expect(200);
        root.post(stream + "/sns-topics", "{'name': 'news'}").expect(200);
        String path = stream + "/sns-topics/news/subscriptions/mails";
        String raw = "{'attributes': {'RawMessageDelivery': '%s'}}";
        Reply made = put(root, path, raw.formatted(true), "If-None-Match", "*").expect(200);

        put(root, path, raw.formatted(false), "If-None-Match", "*").refused(412);

        assertThat(root.get(stream + "/sns-topics/news").at("/subscriptions")).isEqualTo(made.at("/subscriptions"));
    }

    @Test
    void aCallerWithoutThePermissionCannotTestATag() {
        String strong = "/users/" + root.newUser(SENDER);
        Client manager = root.as(root.newUser("{'global': {'manage_users': true}}"), "a word");
        put(manager, strong + "/permissions", "{'permissions': null}", "If-Match", "\"x\"")
                .refused(403);
        put(manager, root.newTopic(1) + "/schedules/daily", schedule("a"), "If-Match", "*")
                .refused(403);
    }
}

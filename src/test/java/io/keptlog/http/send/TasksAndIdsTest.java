// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.send;

import static io.keptlog.system.harness.Calls.call;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.http.ServerTest;
import io.keptlog.system.harness.Calls;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.Reply;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;

/** How a sender names the task of a job, and learns the job's id. */
@ServerTest
class TasksAndIdsTest {
    private static final String ID = "/confirmations/0/message_id";
    private static final String KEY = "Idempotency-Key";
    private static final String AS_ANY_HEADER = "Keptlog-Header-keptlog-task";

    @Autowired
    Client root;

    private String topic;
    private String group;

    @BeforeEach
    void createAGroup() {
        topic = root.newTopic(1);
        root.post(topic + "/consumer-groups", "{'name': 'g'}").expect(200, 201);
        group = topic + "/consumer-groups/g";
    }

    private Reply send(String query, String... headers) {
        return root.send("POST", topic + "/events" + query, "{\"n\": 1}", headers);
    }

    private List<String> tasks(String query) {
        return root.get(group + "/jobs?state=ready" + query)
                .expect(200)
                .at("/jobs")
                .valueStream()
                .map(job -> job.path("task").asString("none"))
                .toList();
    }

    @Test
    void everyWayToNameATaskShowsItInTheJobAndInTheClaim() {
        send("?task=" + Client.encoded("größe")).expect(201);
        send("", "Keptlog-Task", "mail.send").expect(201);
        send("?task=Resize", "Keptlog-Task", "Resize", AS_ANY_HEADER, "Resize").expect(201);
        String calls = call(topic + "/events?task=pr%C3%BCfen+resize", "{}")
                + call(topic + "/events", "{}", "Keptlog-Task: prüfen resize");
        assertThat(Calls.answers(root.send("POST", "/calls", calls.getBytes(UTF_8))))
                .allSatisfy(answer -> assertThat(answer.expect(201).text(ID)).hasSize(36));
        send("", AS_ANY_HEADER, "x".repeat(256)).expect(201);
        send("").expect(201);

        assertThat(tasks(""))
                .containsExactly("größe", "mail.send", "Resize", "prüfen resize", "prüfen resize", "none", "none");
        assertThat(tasks("&task=RESIZE")).containsExactly("Resize", "prüfen resize", "prüfen resize");
        Reply claim = root.post(group + "/claims?max_messages=3", "").expect(200);
        claim.has("/events/0/headers/keptlog-task", "größe").has("/events/2/headers/keptlog-task", "Resize");
        assertThat(claim.at("/events/0").has("task")).isFalse();
    }

    @Test
    void aNameThatIsInvalidOrAmbiguousStoresNothing() {
        for (String name : List.of("", "%20a", "a%0Ab", "x".repeat(256))) {
            assertThat(send("?task=" + name).status()).as("the name '%s'", name).isEqualTo(400);
        }
        send("?task=a", "Keptlog-Task", "b").refused(400).has("/field", "task");
        send("?task=a", AS_ANY_HEADER, "b").refused(400).has("/field", "task");
        assertThat(tasks("")).isEmpty();
    }

    @Test
    void theSameKeyWithAnotherTaskIsNoRepeat() {
        String id = send("?task=a", KEY, "k").expect(201).text(ID);
        send("?task=a", KEY, "k").expect(200).has(ID, id);
        send("", KEY, "k", "Keptlog-Task", "a").expect(200).has(ID, id);
        send("", KEY, "k", AS_ANY_HEADER, "a").expect(200).has(ID, id);
        send("?task=b", KEY, "k").refused(422);
        send("", KEY, "k", AS_ANY_HEADER, "b").refused(422);
        send("", KEY, "k").refused(422);

        send("", KEY, "plain").expect(201);
        send("?task=a", KEY, "plain").refused(422);
        send("?id_from=/n&task=a").expect(201);
        send("?id_from=/n&task=a").expect(200);
        send("?id_from=/n&task=b").refused(422);
        assertThat(tasks("")).containsExactly("a", "none", "a");
    }

    @Test
    void onlyASingleEventHasAnIdInItsReceiptAndThatIsItsJobsId() {
        root.get(group + "/jobs/0/0").refused(404);
        String id = send("").expect(201).text(ID);
        root.get(group + "/jobs/0/0").has("/message_id", id);
        Reply next = send("");
        next.has("/message_id", next.text(ID));
        send("", "Keptlog-Message-Id", "7").has(ID, "00000000-0000-0000-0000-000000000007");
        assertThat(root.send("POST", topic + "/events?split=lines", "a\nb")
                        .expect(201)
                        .at(ID)
                        .isMissingNode())
                .isTrue();
    }
}

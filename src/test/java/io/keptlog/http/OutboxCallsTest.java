// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.Reply;
import io.keptlog.system.harness.SenderIds;
import io.keptlog.system.harness.WorkGroup;
import java.time.Duration;
import java.time.Instant;
import java.util.Collections;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.beans.factory.annotation.Autowired;

/** What the relay of an outbox needs: ids that the sender makes, and requests that may arrive late or twice. */
@ServerTest
class OutboxCallsTest {
    @Autowired
    Client root;

    private int made;

    private WorkGroup group(int partitions) {
        return WorkGroup.create(root, root.newTopic(partitions), "'order': 'none'");
    }

    private String id(Duration age) {
        return SenderIds.of(Instant.now().minus(age).toEpochMilli(), made++);
    }

    private Reply send(WorkGroup group, String query, String id, String members) {
        return root.send(
                "POST",
                group.topic() + "/events?" + query,
                Client.json("{'events': [{'id': '" + id + "', 'task': 't', 'data': {}" + members + "}]}"),
                "Content-Type",
                "application/vnd.keptlog.events+json",
                "Idempotency-Key",
                id);
    }

    private static Reply lookUp(WorkGroup group, String id) {
        return group.post("/jobs/lookup", "{'jobs': [{'id': '" + id + "'}]}");
    }

    @ParameterizedTest
    @ValueSource(strings = {"PT0S", "PT45S", "PT5M", "-PT5M", "P1D"})
    void aJobIsFoundByItsSendersIdHoweverLateItArrives(Duration age) {
        WorkGroup group = group(3);
        String id = id(age);
        root.produce(group.topic(), 0, Collections.nCopies(3_000, "other").toArray(String[]::new));
        lookUp(group, id).has("/jobs/0/error/status", 404);

        send(group, "partition_id=0", id, "").expect(201);

        // The second search has only what the first has remembered.
        for (int search = 0; search < 2; search++) {
            lookUp(group, id).has("/jobs/0/offset", 3_000).has("/jobs/0/state", "ready");
        }
        root.get(Client.streamOf(group.topic()) + "/jobs?scan=false&id=" + id).has("/jobs/0/message_id", id);
        group.post("/jobs/cancel", "{'jobs': [{'id': '" + id + "'}]}").has("/jobs/0/state", "skipped");
        group.post("/jobs/lookup", "{'jobs': [{'id': '" + id + "'}], 'wait': '20s'}")
                .has("/jobs/0/state", "skipped");
    }

    @ParameterizedTest
    @ValueSource(strings = {"", ", 'replace': 'a'", ", 'unique': 'a', 'key': 'k', 'deliver_after': '1h'"})
    void aWithdrawnJobNeverRunsEvenIfItsSendArrivesLater(String members) {
        WorkGroup group = group(8);
        String id = id(Duration.ZERO);

        send(group, "withdrawn=true", id, members).expect(201);
        send(group, "", id, members).expect(200);

        group.claim("").expect(204);
        lookUp(group, id).has("/jobs/0/state", "skipped");
    }

    @Test
    void withdrawingChangesNoJobThatHasArrivedAndReplacesNone() {
        WorkGroup group = group(1);
        String id = id(Duration.ZERO);
        send(group, "", id, ", 'replace': 'a'").expect(201);

        send(group, "withdrawn=true", id, ", 'replace': 'a'").expect(200);
        send(group, "withdrawn=true", id(Duration.ZERO), ", 'replace': 'a'").expect(201);

        assertThat(WorkGroup.offsets(group.claim("max_messages=9"))).isEqualTo(List.of(0L));
        send(group, "withdrawn=true&last=true", id, "").refused(400);
        root.send("POST", group.topic() + "/events?withdrawn=true", "job").refused(400);
    }

    @Test
    void aCancellationWithABoundEndsNoLaterJob() {
        WorkGroup group = group(4);
        send(group, "", id(Duration.ZERO), ", 'unique': 'a'").expect(201);
        String body = "{'task': 't', 'name': 'a', 'bound': '"
                + root.get(group.path() + "/jobs/bound").text("/bound") + "'}";
        group.post("/jobs/cancel-waiting", body).has("/count", 1);
        List<String> later = List.of(id(Duration.ZERO), id(Duration.ZERO));
        send(group, "", later.getFirst(), ", 'unique': 'a'").expect(201);
        send(group, "", later.getLast(), ", 'unique': 'a', 'key': 'k'").expect(201);

        group.post("/jobs/cancel-waiting", body).has("/count", 0);

        later.forEach(id -> lookUp(group, id).has("/jobs/0/state", "ready"));
        group.post("/jobs/cancel-waiting", "{'name': 'a', 'bound': '7'}").refused(400);
    }
}

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.sqs;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.system.harness.Client;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class MoveTaskControllerTest extends DeadLetterFixture {
    private String tasksPath(String queue) {
        return stream + "/queues/" + queue + "/move-tasks";
    }

    private void ends(String status) {
        until(() ->
                assertThat(root.get(tasksPath("dead")).text("/tasks/0/status")).isEqualTo(status));
    }

    @Test
    void aTaskMovesEachMessageOnceWhileBothQueuesGetPartitions() {
        sqs.create("other", "").expect(200);
        int messages = 20;
        IntStream.range(0, messages).forEach(i -> send("dead", "m" + i, ""));
        start("dead", to("other") + ", 'MaxNumberOfMessagesPerSecond': 40").expect(200);
        for (int i = 0; i < 8; i++) {
            root.post(stream + "/topics/" + (i % 2 == 0 ? "other" : "dead") + "/partitions", "{'partitions_count': 1}")
                    .expect(200, 204);
        }

        ends("dead", "COMPLETED").has("/Results/0/ApproximateNumberOfMessagesMoved", messages);
        root.get(stream + "/topics/other").has("/messages_count", messages);
    }

    @Test
    void lettersGoBackToTheSourcesThatTheQueueLists() {
        sqs.create("mails", redriveTo("dead", "1")).expect(200);
        fail("jobs", "a", "b");
        fail("mails", "m");
        root.get(stream + "/queues/dead")
                .has("/gets_dead_letters", true)
                .has("/dead_letter_sources/0/name", "jobs")
                .has("/dead_letter_sources/1/name", "mails");
        root.get(stream + "/queues/jobs").has("/gets_dead_letters", false);

        root.post(tasksPath("dead"), "").expect(200).has("/to_move", 3);

        ends("completed");
        root.get(tasksPath("dead")).has("/tasks/0/moved", 3);
        assertThat(peek("jobs")).containsExactly("a", "b");
        assertThat(peek("mails")).containsExactly("m");
    }

    @Test
    void aCancelledTaskLeavesTheRest() {
        for (int round = 0; round < 6; round++) {
            fail("jobs", IntStream.range(0, 10).mapToObj(Integer::toString).toArray(String[]::new));
        }
        String id = root.post(tasksPath("dead"), "{'messages_per_second': 1}")
                .expect(200)
                .text("/id");
        assertThat(root.post(tasksPath("dead"), "{}").refused(400).text()).contains("already has");

        root.post(tasksPath("dead") + "/" + id + "/cancel", "").expect(204);

        ends("cancelled");
        long moved = root.get(tasksPath("dead")).number("/tasks/0/moved");
        assertThat(size("dead")).isPositive().isEqualTo(60 - moved);
        root.post(tasksPath("dead") + "/" + id + "/cancel", "").refused(404);
    }

    @Test
    void badRequestsStartNothing() {
        assertThat(root.post(tasksPath("jobs"), "{}").refused(400).text()).contains("not a dead letter queue");
        root.post(tasksPath("absent"), "{}").refused(404);
        for (String rate : new String[] {"0", "501", "1.5", "'fast'", "4294967297"}) {
            assertThat(root.post(tasksPath("dead"), "{'messages_per_second': " + rate + "}")
                            .refused(400)
                            .text())
                    .contains("from 1 to 500");
        }
        root.post(tasksPath("dead"), "{'rate': 1}").refused(400);
        root.post(tasksPath("dead") + "?messages_per_second=1", "{}").refused(400);
        assertThat(root.get(tasksPath("dead")).at("/tasks")).isEmpty();
    }

    @Test
    void aReaderOfTheDeadLetterQueueSeesNoSourceAndMovesNothing() {
        Client reader = root.login(
                root.newUser("{'global': {}, 'streams': {'" + root.get(stream).number("/id")
                        + "': {'topics': {'1': {'read_topic': true}}}}}"),
                "a word");

        assertThat(reader.get(stream + "/queues/dead")
                        .has("/gets_dead_letters", true)
                        .at("/dead_letter_sources"))
                .isEmpty();
        reader.get(tasksPath("dead")).expect(200);
        reader.get(tasksPath("jobs")).refused(403);
        reader.post(tasksPath("dead"), "{}").refused(403);
        reader.post(tasksPath("dead") + "/1/cancel", "").refused(403);
    }
}

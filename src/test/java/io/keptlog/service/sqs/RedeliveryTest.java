// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.sqs;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.claims.ClaimRouter;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.catalog.UserEntry;
import io.keptlog.domain.message.BufferPool;
import io.keptlog.http.ServerTest;
import io.keptlog.service.LostAppend;
import io.keptlog.service.OpenLogs;
import io.keptlog.service.Refusal;
import io.keptlog.service.groups.DeadLetterService;
import io.keptlog.service.groups.Queue;
import io.keptlog.service.send.ProduceService;
import io.keptlog.storage.Catalog;
import io.keptlog.system.harness.Client;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.web.server.LocalServerPort;

/** A move task repeats a batch after a timeout, a failover or a crash, without knowing what has arrived. */
@ServerTest
class RedeliveryTest {
    @LocalServerPort
    int port;

    @Autowired
    Catalog catalog;

    @Autowired
    OpenLogs openLogs;

    @Autowired
    ClaimRouter router;

    @Autowired
    DeadLetterService letters;

    @Autowired
    ProduceService produce;

    private Client root;
    private String stream;

    @BeforeEach
    void twoQueues() {
        root = new Client("http://127.0.0.1:" + port);
        stream = root.newStream();
        for (String name : List.of("dead", "other")) {
            root.post(stream + "/topics", "{'name': '%s', 'partitions_count': 1}", name)
                    .expect(200, 201);
            root.post(
                            stream + "/topics/" + name + "/consumer-groups",
                            "{'name': 'q', 'options': {'queue': '%s'}}",
                            name)
                    .expect(200, 201);
        }
    }

    private Queue deadLetterQueue() {
        return Objects.requireNonNull(
                Queue.find(catalog.state(), root.get(stream).at("/id").asInt(), "dead"));
    }

    @Test
    void theMessagesOfAKeyKeepTheirOrderIfAFailoverLosesOneOfThem() {
        for (String body : List.of("first", "second")) {
            root.send("POST", stream + "/topics/dead/events", body, "Keptlog-Key", "anna")
                    .expect(201);
        }
        letters = new DeadLetterService(catalog, openLogs, LostAppend.first(produce), new BufferPool());

        Refusal.expect(ErrorCode.PRODUCE_TIMEOUT, () -> deliver("task", deadLetterQueue(), 0, 1));
        assertThat(deliver("task", deadLetterQueue(), 0, 1)).containsExactly(0L, 1L);

        assertThat(root.readAll(stream + "/topics/other", 0)).containsExactly("first", "second");
    }

    @Test
    void aTaskAppendsEachMessageOnceHoweverOftenItRepeatsTheBatch() {
        root.produce(stream + "/topics/dead", 0, "a", "b");
        Queue dead = deadLetterQueue();

        assertThat(deliver("first", dead, 0)).containsExactly(0L);
        assertThat(deliver("first", dead, 0, 1)).containsExactly(0L, 1L);
        root.get(stream + "/topics/other").has("/messages_count", 2);

        // As after a reset of the dead letter queue.
        assertThat(deliver("second", dead, 0)).containsExactly(0L);
        root.get(stream + "/topics/other").has("/messages_count", 3);
    }

    /** Returns the offsets that have arrived. */
    private List<Long> deliver(String taskId, Queue queue, long... offsets) {
        UserEntry user = Objects.requireNonNull(catalog.state().users().get(0));
        var task = new MoveTask(
                taskId,
                0,
                new MoveTask.Owner(user.id(), user.createdAtMicros()),
                "other",
                null,
                List.of(2L),
                2,
                new MoveTask.State(MoveTask.Status.RUNNING, 0, null));
        var arrived = new ArrayList<Long>();
        int left = new Redelivery(catalog, openLogs, router, letters, Duration.ofMinutes(1))
                .deliver(task, queue, queue.topic().specs().getFirst(), offsets, arrived::add);
        assertThat(left).isZero();
        return arrived;
    }
}

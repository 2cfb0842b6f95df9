// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims;

import static io.keptlog.domain.claims.TaskEvent.Kind.BEGAN;
import static io.keptlog.domain.claims.TaskEvent.Kind.DIED;
import static io.keptlog.domain.claims.TaskEvent.Kind.DONE;
import static io.keptlog.domain.claims.TaskEvent.Kind.FAILED;
import static io.keptlog.domain.claims.TaskEvent.NOT_MEASURED;
import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.domain.Durability;
import io.keptlog.domain.claims.ClaimCall.Release.Outcome;
import io.keptlog.domain.claims.Grant;
import io.keptlog.domain.claims.GroupOptions;
import io.keptlog.domain.claims.TaskEvent;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;

/** What a group tells the figures of its tasks. */
class TaskCounterTest {
    @AutoClose
    private final ClaimsNode node = new ClaimsNode(1, Durability.REPLICATED, GroupOptions.DEFAULT);

    private void send(String task, long deliverAtMillis) {
        node.task = task;
        node.produceFor(deliverAtMillis, "key " + node.keys.size());
    }

    @Test
    void aWaitCountsFromWhenTheJobWasDueAndNoMessageIsReadAgain() {
        send("ocr", 0);
        send("mail", node.wallMillis + 4_000);
        send(null, 0);
        node.passes(5_000);
        Grant claim = node.claim(3);
        node.passes(200);
        node.release(claim, Outcome.RETRY, 0L);
        node.passes(100);
        node.ack(claim);
        node.passes(60_000);
        claim = node.claim(1);
        node.passes(7);
        node.release(claim, Outcome.REJECT);

        assertThat(node.taskEvents)
                .containsExactlyInAnyOrder(
                        new TaskEvent("ocr", BEGAN, 0, 5_000, ""),
                        new TaskEvent("mail", BEGAN, 1, 1_000, ""),
                        new TaskEvent("ocr", FAILED, 0, 200, ""),
                        new TaskEvent("mail", DONE, 1, 300, ""),
                        new TaskEvent("ocr", FAILED, 0, 7, ""),
                        new TaskEvent("ocr", DIED, 0, NOT_MEASURED, ""));
        assertThat(node.messagesReadAgain).isZero();
    }

    @Test
    void theJobsFromBeforeARestartKeepTheirTasks() {
        send("ocr", 0);
        send("mail", 0);
        Grant running = node.claim(1);
        node.restart(false);
        node.taskEvents.clear();
        node.passes(50);

        node.ack(running);
        node.ack(node.claim(1));

        assertThat(node.taskEvents)
                .containsExactly(
                        new TaskEvent("ocr", DONE, 0, NOT_MEASURED, ""),
                        new TaskEvent("mail", BEGAN, 1, 50, ""),
                        new TaskEvent("mail", DONE, 1, 0, ""));
    }
}

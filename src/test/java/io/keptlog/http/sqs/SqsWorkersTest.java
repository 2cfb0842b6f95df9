// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.sqs;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.keptlog.system.harness.Await;
import io.keptlog.system.harness.CeleryTasks;
import io.keptlog.system.harness.Reply;
import java.time.Duration;
import java.time.Instant;
import java.util.Locale;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

/** The receivers of a queue are the workers of its group. */
class SqsWorkersTest extends SqsFixture {
    @Test
    void aReceiverIsListedWhileItWaitsAndWithWhatItHolds() {
        addQueue("jobs", "mails");
        String workers = stream + "/topics/jobs/consumer-groups/for-mails/workers";
        var waiting = CompletableFuture.supplyAsync(() -> sqs.on("mails", "ReceiveMessage", "'WaitTimeSeconds': 20"));
        Await.until(
                "a waiting receiver",
                Duration.ofSeconds(20),
                () -> root.get(workers).at("/workers/0/waiting").asInt(0) == 1);

        sqs.on("jobs", "SendMessage", "'MessageBody': 'hello'").expect(200);
        String handle = waiting.join().text("/Messages/0/ReceiptHandle");

        assertThat(root.get(workers)
                        .has("/workers/0/waiting", 0)
                        .has("/workers/0/running", 1)
                        .has("/workers/0/address", "127.0.0.1")
                        .at("/workers"))
                .hasSize(1);
        sqs.on("mails", "DeleteMessage", "'ReceiptHandle': '" + handle + "'").expect(200);
        root.get(workers).has("/workers/0/running", 0);
    }

    @Test
    void aJobIsFoundByItsMessageIdUntilItIsDeleted() {
        String id = sqs.on(
                        "jobs", "SendMessage", "'MessageBody': '{\\'displayName\\':\\'Bill\\',\\'job\\':\\'call\\'}'")
                .text("/MessageId");
        sqs.on("jobs", "SendMessage", "'MessageBody': 'other'").expect(200);
        String search = stream + "/topics/jobs/consumer-groups/jobs/jobs?id=" + id;
        root.get(search)
                .has("/jobs/0/state", "ready")
                .has("/jobs/0/message_id", id)
                .has("/jobs/0/task", "Bill");

        Reply both = sqs.on("jobs", "ReceiveMessage", "'MaxNumberOfMessages': 2");
        root.get(search).has("/jobs/0/state", "running");
        sqs.on("jobs", "DeleteMessage", "'ReceiptHandle': '" + both.text("/Messages/0/ReceiptHandle") + "'")
                .expect(200);
        assertThat(root.get(search).expect(200).at("/jobs")).isEmpty();
        assertThat(root.get("/actuator/prometheus").text())
                .contains("keptlog_group_job_duration_seconds_count{group=\"jobs\",stream=\""
                        + root.get(stream).text("/name") + "\",topic=\"jobs\"} 1");
    }

    @Test
    void theFiguresOfATaskCountAnEndedVisibilityAndADelete() {
        sqs.on(
                        "jobs",
                        "SendMessage",
                        "'MessageBody': 'x', 'MessageAttributes': {'Keptlog-Task': {'DataType': 'String', 'StringValue': 'ocr'}}")
                .expect(200);
        sqs.on("jobs", "ReceiveMessage", "'VisibilityTimeout': 0").expect(200);
        Reply again = sqs.on("jobs", "ReceiveMessage", "'WaitTimeSeconds': 20");
        sqs.on("jobs", "DeleteMessage", "'ReceiptHandle': '" + again.text("/Messages/0/ReceiptHandle") + "'")
                .expect(200);

        // A background step may have ended the visibility, and counts that after it has let the receive in.
        await().atMost(Duration.ofSeconds(20))
                .untilAsserted(() -> root.get(stream + "/topics/jobs/consumer-groups/jobs/tasks")
                        .has("/tasks/0/name", "ocr")
                        .has("/tasks/0/failed", 1)
                        .has("/tasks/0/done", 1));
    }

    @Test
    void aWaitingReceiverGetsItsMessageWhenAPauseEnds() {
        sqs.on("jobs", "SendMessage", "'MessageBody': 'hello'").expect(200);
        String end = root.post(stream + "/topics/jobs/consumer-groups/jobs/pause", "{'duration': '300ms'}")
                .text("/paused_until");

        sqs.on("jobs", "ReceiveMessage", "'WaitTimeSeconds': 20").has("/Messages/0/Body", "hello");

        assertThat(Instant.now()).isAfterOrEqualTo(Instant.parse(end));
    }

    @Test
    void aTaskIdThatLooksLikeAMessageIdIsFoundAsItWasWritten() {
        for (String id : new String[] {"1039", "0123456789abcdef0123456789abcdef"}) {
            sqs.send("jobs", CeleryTasks.body("bill", id, 0));
            root.get(stream + "/topics/jobs/consumer-groups/jobs/jobs?id=" + id).has("/jobs/0/task_id", id);
        }
    }

    @Test
    void celerysTasksAreFoundByTheirNameAndTheirId() {
        for (int i = 0; i < 6; i++) {
            sqs.send("jobs", CeleryTasks.body(i % 2 == 0 ? "shop.bill" : "shop.mail", i));
        }
        sqs.send("jobs", "mail");
        String jobs = stream + "/topics/jobs/consumer-groups/jobs/jobs?";

        for (String filter : new String[] {"id=", "task="}) {
            Reply found = root.get(jobs + filter + CeleryTasks.id(3).toUpperCase(Locale.ROOT))
                    .has("/jobs/0/task_id", CeleryTasks.id(3))
                    .has("/jobs/0/task_args", "(3,)")
                    .has("/jobs/0/task_kwargs", "{'currency': 'EUR'}");
            assertThat(found.at("/jobs")).hasSize(1);
        }
        Reply first = root.get(jobs + "task=Mail&limit=2");
        Reply second = root.get(jobs + "task=Mail&limit=2&cursor=" + first.text("/cursor"));
        assertThat(first.at("/jobs").findValuesAsString("task_args")).containsExactly("(1,)", "(3,)");
        assertThat(second.at("/jobs")).hasSize(1);
        assertThat(second.has("/jobs/0/task_args", "(5,)").json().has("cursor")).isFalse();
        assertThat(root.get(jobs + "task=mail&state=dead").expect(200).at("/jobs"))
                .isEmpty();
        assertThat(root.get(jobs + "task=bill&id=" + CeleryTasks.id(3))
                        .expect(200)
                        .at("/jobs"))
                .isEmpty();
    }
}

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.model;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.model.server.Server;
import io.keptlog.system.harness.Reply;
import java.time.Duration;
import java.time.Instant;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** Expiries and idempotency keys that count minutes and hours. */
class TimeHistoriesTest extends WrittenHistory {
    @Test
    void aSchedulesJobThatARestartHasDelayedExpiresFromItsTime() {
        Topic topic = topic("t0");
        Group group = group(topic, "g0", "max_deliveries", "1");
        Map.of("brief", "5s", "patient", "5m")
                .forEach((name, expires) -> model.api
                        .http(
                                "PUT",
                                topic.path + "/schedules/" + name,
                                Map.of("every", "1h", "expires", expires, "payload", name))
                        .insist());
        long hour = Duration.ofHours(1).toMillis();

        model.node().end(Server.Ending.STOP);
        model.node().machine.setClockBy(Duration.ofMillis(hour - model.now() % hour + 96_000));
        model.node().start();
        idle("2s");

        assertThat(model.api.get(group.path + "/jobs?state=ready").path("jobs"))
                .extracting(Message::payloadOf)
                .containsExactly("patient");
        assertThat(model.api.get(group.path + "/jobs?state=skipped").path("jobs"))
                .extracting(job ->
                        Message.payloadOf(job) + " " + job.path("skip_reason").asString())
                .containsExactly("brief expired");
        Topics.delete(topic);
    }

    @Test
    void aJobThatIsTooLateStaysScheduledDuringItsGroupsDelayAndNeverRuns() {
        Group group = group(topic("t0"), "g0", "delay", "1m");
        String late = "/events?expires=5s&deliver_at=" + Instant.ofEpochMilli(model.now() - 96_000);
        for (int offset = 0; offset < 2; offset++) {
            model.api.http("POST", group.topic.path + late, "late").insist();
            assertThat(model.api
                            .get(group.path + "/jobs/0/" + offset)
                            .path("state")
                            .asString())
                    .isEqualTo("scheduled");
        }

        assertThat(model.api
                        .http("POST", group.path + "/claims?wait=60s", "")
                        .insist()
                        .status())
                .isEqualTo(204);
        idle("1s");

        assertThat(show(group).at("/balance/skipped").asInt()).isEqualTo(2);
        Topics.delete(group.topic);
    }

    private Reply sendWithKey(Group queue) {
        return model.api
                .http("POST", queue.topic.path + "/events", "own", "Idempotency-Key", "mail-7")
                .insist();
    }

    private String sendThroughSqs(Group queue, String id) {
        return model.api
                .sqs(
                        "SendMessage",
                        queue,
                        Map.of("MessageBody", id, "MessageGroupId", "a", "MessageDeduplicationId", id))
                .insist()
                .text("/MessageId");
    }

    @Test
    void aQueueKeepsItsOwnKeysForAnHourAndThoseOfSqsForFiveMinutes() {
        Group queue = queue("q0.fifo");
        assertThat(sendWithKey(queue).status()).isEqualTo(201);
        String first = sendThroughSqs(queue, "x");
        idle("4m");
        assertThat(sendThroughSqs(queue, "x")).isEqualTo(first);
        idle("2m");
        assertThat(sendThroughSqs(queue, "x")).isNotEqualTo(first);

        idle("50m");
        for (int i = 0; i < 20; i++) {
            sendThroughSqs(queue, "y" + i);
        }
        model.server.restart();
        assertThat(sendWithKey(queue).status()).isEqualTo(200);
        idle("5m");
        assertThat(sendWithKey(queue).status()).isEqualTo(201);
        Topics.delete(queue.topic);
    }
}

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.keptlog.service.retention.RetentionService;
import java.io.IOException;
import java.time.Duration;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;

/** Jobs whose results have outlasted their messages. */
class ClientLastingResultTest extends ClientFixture {
    private static final String GROUP = "g";
    private static final String GROUP_PATH = "~/consumer-groups/" + GROUP;
    private static final int SEGMENT_BYTES = 1 << 20;

    @Autowired
    RetentionService retention;

    @BeforeEach
    void createTopicAndGroup() throws Exception {
        direct.admin().deleteTopic(stream, TOPIC);
        direct.admin().createTopic(stream, TOPIC, 1, Map.of("segment_size", "" + SEGMENT_BYTES));
        call("POST", "~/consumer-groups", "{\"name\": \"g\", \"options\": {\"order\": \"none\"}}");
    }

    private Receipt send(Message message) {
        try (Producer producer = direct.newProducer().build()) {
            return producer.send(stream, TOPIC, message.withTask("resize")).join();
        }
    }

    private void finishFirstJob() throws IOException, InterruptedException {
        String claim = call("POST", GROUP_PATH + "/claims", "").path("claim_id").asString();
        call("POST", GROUP_PATH + "/claims/" + claim + "/ack", "{\"results\": [{\"offset\": 0, \"result\": 12}]}");
    }

    private void deleteAllMessages() {
        direct.admin().updateTopic(stream, TOPIC, Map.of("message_expiry", "1ms"));
        until(() -> {
            retention.round();
            return stored().isEmpty();
        });
        direct.admin().updateTopic(stream, TOPIC, Map.of("message_expiry", "1 day"));
    }

    @Test
    void theJobHasItsResultAndNoEventAndIsToldFromALaterOneAtItsOffset() throws Exception {
        Admin admin = direct.admin();
        Receipt sent = send(Message.text("photo"));
        finishFirstJob();
        deleteAllMessages();

        JobReport found = admin.findJobs(stream, sent.messageId().toString()).getFirst();
        assertThat(found.event()).isNull();
        assertThat(found.task()).isEqualTo("resize");
        assertThat(admin.awaitJob(stream, found, Duration.ZERO).resultJson()).isEqualTo("12");
        assertThat(admin.job(stream, TOPIC, GROUP, 0, 0).resultJson()).isEqualTo("12");

        call("DELETE", "~/purge", "");
        assertThat(send(Message.text("another")).offset()).isZero();
        assertThatThrownBy(() -> admin.cancelJob(stream, found)).hasMessageContaining("has another id");
    }

    @Test
    void aJobThatGaveWayNamesASurvivorOfWhichOnlyTheResultIsLeft() throws Exception {
        Admin admin = direct.admin();
        Receipt survivor = send(Message.text("first").withUnique("photo-7"));
        // This one does not fit into the first message's segment.
        send(Message.text("x".repeat(SEGMENT_BYTES)).withUnique("photo-7"));
        finishFirstJob();
        admin.updateTopic(stream, TOPIC, Map.of("max_topic_size", "" + SEGMENT_BYTES));
        until(() -> {
            retention.round();
            return stored().size() == 1;
        });

        assertThat(admin.job(stream, TOPIC, GROUP, 0, 1).gaveWayToId()).isEqualTo(survivor.messageId());
        assertThat(admin.finishedJobs(stream, TOPIC, GROUP, JobEnding.SKIPPED))
                .map(JobReport::gaveWayToId)
                .containsExactly(survivor.messageId());
    }
}

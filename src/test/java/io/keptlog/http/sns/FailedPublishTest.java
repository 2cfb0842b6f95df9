// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.sns;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.keptlog.domain.ComputePlaces;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.ServiceObserver;
import io.keptlog.domain.message.BufferPool;
import io.keptlog.durability.DurabilityStrategy.DurabilityStrategies;
import io.keptlog.service.OpenLogs;
import io.keptlog.service.ResizeGate;
import io.keptlog.service.send.AppendGate;
import io.keptlog.service.send.ProduceService;
import io.keptlog.service.sns.CopyWriter;
import io.keptlog.service.sns.FailingQueues;
import io.keptlog.service.sns.Publication;
import io.keptlog.service.sns.SequenceLogs;
import io.keptlog.service.sns.SnsActivity;
import io.keptlog.service.sns.SnsMessage;
import io.keptlog.service.sns.SnsPublisher;
import io.keptlog.service.sqs.Invocation;
import io.keptlog.service.sqs.MessageMetadata;
import io.keptlog.storage.Archive;
import io.keptlog.storage.Catalog;
import io.keptlog.system.harness.SnsClient;
import java.time.Duration;
import java.time.InstantSource;
import java.util.List;
import java.util.Optional;
import java.util.TreeMap;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.context.ApplicationContext;

/** A queue fails without a warning, as in a cluster, where only another broker knows that a partition takes no writes. */
class FailedPublishTest extends SnsFixture {
    private static final String FIFO = "t.fifo";

    @Autowired
    private ApplicationContext beans;

    private int brokenTopic;
    private SnsPublisher publisher;

    @BeforeEach
    void theQueueBIsBroken() {
        brokenTopic = root.get(stream + "/topics/b").at("/id").asInt();
        AppendGate gate = (ref, bytes, deadline) -> {
            if (ref.topicId() == brokenTopic) {
                throw new KeptlogException(ErrorCode.QUORUM_UNAVAILABLE, "Too few bookies.");
            }
            return Archive.Admission.FREE;
        };
        Catalog catalog = beans.getBean(Catalog.class);
        var clock = InstantSource.system();
        var timeout = Duration.ofMinutes(1);
        var produce = new ProduceService(
                catalog,
                beans.getBean(OpenLogs.class),
                gate,
                beans.getBean(ResizeGate.class),
                beans.getBean(DurabilityStrategies.class),
                beans.getBean(ServiceObserver.class),
                timeout);
        publisher = new SnsPublisher(
                catalog,
                Optional.empty(),
                new CopyWriter(produce, new FailingQueues(clock), BufferPool.UNPOOLED, clock),
                beans.getBean(SequenceLogs.class),
                beans.getBean(SnsActivity.class),
                beans.getBean(ComputePlaces.class),
                timeout);
    }

    /** All calls with the same body are attempts at one message. */
    private void publish(String topic, String body) {
        String id = topic.equals(FIFO) ? body : null;
        var message = new SnsMessage(body, null, new MessageMetadata(new TreeMap<>(), id, id, null));
        publisher.publish(new Publication(streamId, topic, "", "", List.of(message)), new Invocation(body, false));
    }

    @Test
    void afterAFailureThatNobodyForesawTheHealthyQueuesGetNothingMore() {
        sns.subscribeRaw("news", "a").expect(200);
        sns.subscribeRaw("news", "b").expect(200);
        sqs.create("c", "").expect(200);
        sns.subscribeRaw("news", "c").expect(200);
        for (String body : List.of("first", "second", "third")) {
            assertThatThrownBy(() -> publish("news", body)).hasMessageContainingAll("'b'", "Too few bookies.");
        }
        assertThat(sns.drain("a")).containsExactly("first");
        assertThat(sns.drain("c")).isEmpty();
        brokenTopic = -1;
        List.of("first", "fourth").forEach(body -> publish("news", body));
        assertThat(sns.drain("a")).containsExactly("fourth");
        assertThat(sns.drain("b")).containsExactly("first", "fourth");
        assertThat(beans.getBean(SnsActivity.class).of(streamId).topic("news").failed())
                .isEqualTo(3);
    }

    private void failThenUnsubscribe(String body) {
        String subscription = SnsClient.value(sns.subscribeRaw(FIFO, "b"), "SubscriptionArn");
        assertThatThrownBy(() -> publish(FIFO, body)).hasMessageContaining("'b'");
        sns.call("Unsubscribe", "SubscriptionArn", subscription).expect(200);
    }

    @Test
    void aFifoRetryReachesTheQueueThatReplacesTheBrokenOne() {
        sns.create(FIFO).expect(200);
        sns.subscribeRaw(FIFO, "a").expect(200);
        failThenUnsubscribe("order");
        sqs.create("successor", "").expect(200);
        sns.subscribeRaw(FIFO, "successor").expect(200);

        publish(FIFO, "order");
        publish(FIFO, "order");
        assertThat(sns.drain("successor")).containsExactly("order");
        assertThat(sns.drain("a")).containsExactly("order");
    }

    @Test
    void aFifoRetryThatReachesNobodyIsCounted() {
        sns.create(FIFO).expect(200);
        failThenUnsubscribe("order");

        publish(FIFO, "order");
        assertThat(beans.getBean(SnsActivity.class).of(streamId).topic(FIFO).unrouted())
                .isEqualTo(1);
    }
}

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.model;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.storage.file.SimulatedFiles;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** Dead letters beside repairs, failed writes and queues that come later. */
class DeadLetterHistoriesTest extends WrittenHistory {
    @Test
    void aJobWithoutItsOriginalDoesNotShowTheMessageThatHasReusedTheOffsetOfItsCopy() {
        Topic failed = topic("t0");
        Group source = plainSource(failed, "message_expiry", "60s");
        Message job = send(source.topic);
        failAll(source);
        idle("10m");
        Message copy = failed.identify(job.payload);

        damage(copy, true);
        assertThat(send(failed).offset).isZero();
        damage(job, true);

        assertThat(listed(source, "dead")).isEmpty();
        decide(source, "retry");
        assertThat(work(source)).isEmpty();
        assertThat(count(source, "lost")).isOne();
    }

    @Test
    void aRetryTakesItsLetterOutOfAChainOfDeadLetterQueues() {
        Group last = queue("t0");
        Group middle = queue("t1");
        Group source = queue("t2");
        redrive(middle, last);
        redrive(source, middle);
        Message job = send(source.topic);
        failAll(source);
        failAll(middle);
        assertThat(listed(last, "ready")).hasSize(1);

        decide(source, "retry");
        idle("10s");

        assertThat(work(source)).containsExactly(job);
        assertThat(listed(middle, "dead")).isEmpty();
        assertThat(work(last)).isEmpty();
    }

    @Test
    void aLetterThatHasEndedInItsQueueDoesNotRunInASourceThatCouldNotRecordThat() {
        Group queue = queue("t0");
        Group source = queue("t1");
        redrive(source, queue);
        send(source.topic);
        failAll(source);
        assertThat(work(queue)).hasSize(1);

        Disturbances.failCall(model, SimulatedFiles.Call.WRITE, 1);
        listed(source, "dead");
        decide(source, "retry");
        model.calm();

        assertThat(listed(source, "dead")).isEmpty();
        assertThat(work(source)).isEmpty();
        assertThat(count(source, "lost")).isZero();
    }

    @Test
    void aQueueThatIsCreatedAfterACopyHasExpiredDoesNotEndTheJob() {
        Topic failed = topic("t0", "message_expiry", "60s");
        Group source = plainSource(failed);
        Message job = send(source.topic);
        failAll(source);
        idle("10m");
        assertThat(failed.read()).isEmpty();

        assertThat(work(group(failed, "late", "queue", "late"))).isEmpty();

        decide(source, "retry");
        assertThat(work(source)).containsExactly(job);
    }

    @Test
    void aNotifierThatDeletesTheCopyDoesNotEndTheJob() {
        Topic failed = topic("t0");
        Group source = plainSource(failed);
        Message job = send(source.topic);
        failAll(source);

        assertThat(work(group(failed, "notifier", "queue", "notifier"))).hasSize(1);

        decide(source, "retry");
        assertThat(work(source)).containsExactly(job);
    }

    @Test
    void aLetterThatARepairCutsOutOfItsQueueDoesNotEndWithTheNextMessageThere() {
        Group queue = queue("t0");
        Group source = queue("t1");
        redrive(source, queue);
        Message job = send(source.topic);
        failAll(source);

        damage(queue.topic.identify(job.payload), true);
        Message next = send(queue.topic);
        assertThat(next.offset).isZero();
        assertThat(work(queue)).containsExactly(next);

        decide(source, "retry");
        assertThat(work(source)).containsExactly(job);
    }

    @Test
    void aLetterThatARepairCutsOutOfItsQueueDoesNotEndWhenTheNextMessageThereHasExpired() {
        Group queue = queue("t0");
        Topics.set(queue.topic, Map.of("message_expiry", "60s"));
        Group source = queue("t1");
        redrive(source, queue);
        Message job = send(source.topic);
        failAll(source);

        damage(queue.topic.identify(job.payload), true);
        Message next = send(queue.topic);
        assertThat(work(queue)).containsExactly(next);
        idle("10m");
        assertThat(queue.topic.read()).isEmpty();

        decide(source, "retry");
        assertThat(work(source)).containsExactly(job);
    }

    @Test
    void aLetterThatARepairCutsOutOfItsQueueDoesNotEndWhenThatQueueIsDeleted() {
        Group queue = queue("t0");
        Group source = queue("t1");
        redrive(source, queue);
        send(source.topic);
        Message cut = send(source.topic);
        failAll(source);

        damage(queue.topic.identify(cut.payload), true);
        assertThat(count(source, "dead")).isEqualTo(2);
        Topics.delete(queue.topic);

        decide(source, "retry");
        assertThat(work(source)).containsExactly(cut);
    }

    @Test
    void aCutLetterOutlivesItsQueueAlthoughNobodyHasCountedItsSource() {
        Group queue = queue("t0");
        Group source = queue("t1");
        redrive(source, queue);
        send(source.topic);
        Message cut = send(source.topic);
        failAll(source);

        damage(queue.topic.identify(cut.payload), true);
        Topics.delete(queue.topic);

        decide(source, "retry");
        assertThat(work(source)).containsExactly(cut);
    }

    @Test
    void aNewerLetterAtTheOffsetOfACutOneEndsWithItsQueue() {
        List<Group> chain = chain(2);
        Group source = chain.getFirst();
        Message cut = send(source.topic);
        failAll(source);
        damage(chain.getLast().topic.identify(cut.payload), true);
        send(source.topic);
        failAll(source);

        Topics.delete(chain.getLast().topic);
        assertThat(listed(source, "dead")).containsExactly(cut);
    }

    @Test
    void aReportedLetterThatIsStillDamagedHoldsUpNoOtherOne() {
        List<Group> chain = chain(2);
        Group source = chain.getFirst();
        Topic letters = chain.getLast().topic;
        send(source.topic);
        Message damaged = send(source.topic);
        failAll(source);
        Workers.poll(chain.getLast(), 1).acknowledge();

        whileUnreadable(letters.identify(damaged.payload), () -> {
            model.node().reportLoss(letters.name, 1);
            assertThat(listed(source, "dead")).containsExactly(damaged);
        });
    }

    @Test
    void aLetterThatIsGivenUpWhileItsSourceIsLoadedOutlivesItsQueue() {
        Group queue = queue("t0");
        Group source = queue("t1");
        redrive(source, queue);
        send(source.topic);
        send(source.topic);
        failAll(source);
        assertThat(count(source, "dead")).isEqualTo(2);

        model.node().reportLoss("t0", 1);
        Topics.delete(queue.topic);

        assertThat(count(source, "dead")).isOne();
    }

    @Test
    void lettersThatAnotherBrokerHasJustGivenUpOutliveTheirQueue() {
        List<Group> chain = chain(2);
        Group source = chain.getFirst();
        Topic letters = chain.getLast().topic;
        Message reportedTwice = send(source.topic);
        Message reportedOnce = send(source.topic);
        send(source.topic);
        failAll(source);
        model.node().reportLoss(letters.name, 0);
        assertThat(count(source, "dead")).isEqualTo(3);

        model.node().reportLossElsewhere(letters.name, 0);
        model.node().reportLossElsewhere(letters.name, 1);
        Topics.delete(letters);

        assertThat(listed(source, "dead")).containsExactly(reportedTwice, reportedOnce);
    }

    @Test
    void aLetterThatIsGivenUpOutlivesItsQueueAlthoughNobodyHasCountedItsSource() {
        Group queue = queue("t0");
        Group source = queue("t1");
        redrive(source, queue);
        send(source.topic);
        send(source.topic);
        failAll(source);

        model.node().reportLoss("t0", 1);
        Topics.delete(queue.topic);

        assertThat(count(source, "dead")).isOne();
    }

    @Test
    void aQueueWithoutAWorkerCountsALetterThatARepairHasRemovedAsLost() {
        Group queue = queue("t0");
        Group source = queue("t1");
        redrive(source, queue);
        Message removed = send(source.topic);
        send(source.topic);
        failAll(source);
        Workers.poll(queue, 10).retryIn(0);

        damage(queue.topic.identify(removed.payload), false);

        assertThat(count(queue, "lost")).isOne();
        assertThat(count(queue, "lag_messages")).isOne();
        decide(source, "retry");
        assertThat(work(source)).hasSize(2);
        assertThat(count(queue, "lag_messages")).isZero();
    }

    @Test
    void aRemovedLetterThatWasInFlightDuringTheRepairCountsAsLostWhenItsLeaseEnds() {
        Group queue = queue("t0");
        Group source = queue("t1");
        redrive(source, queue);
        Message removed = send(source.topic);
        send(source.topic);
        failAll(source);
        Workers.poll(queue, 10).extend(90);

        damage(queue.topic.identify(removed.payload), false);
        assertThat(count(queue, "claimed")).isEqualTo(2);
        idle("2m");

        assertThat(count(queue, "lost")).isOne();
        assertThat(count(queue, "lag_messages")).isOne();
    }

    @Test
    void aDeadLetterStaysInPlaceWhenTheUserWhoNamedItsTopicIsDeleted() {
        Topic failed = topic("t0");
        Group source = group(topic("t1"), "source", "max_deliveries", "1");
        String user = Users.create(model);
        model.api.as(user, () -> set(source, "dead_letter_topic", failed.name));
        Users.delete(model, user);
        Message job = send(source.topic);

        failAll(source);

        assertThat(failed.read()).isEmpty();
        assertThat(show(source).path("attention")).isNotEmpty();
        decide(source, "retry");
        assertThat(work(source)).containsExactly(job);
    }

    @Test
    void aRetriedJobRunsAlthoughAGroupOfItsDeadLetterTopicHasBecomeAQueue() {
        Topic failed = topic("t0");
        Group reader = group(failed, "reader", "order", "none");
        Group source = plainSource(failed);
        Message job = send(source.topic);
        failAll(source);
        Workers.poll(reader, 1).retryIn(0);
        decide(source, "retry");

        set(reader, "queue", "reader");
        idle("10s");

        assertThat(count(source, "lost")).isZero();
        assertThat(work(source)).containsExactly(job);
    }

    @Test
    void aLateAcknowledgementEndsAJobWhoseNoticeStays() {
        Topic failed = topic("t0");
        Group source = plainSource(failed);
        send(source.topic);
        outlastLease(source).acknowledge();

        assertThat(listed(source, "dead")).isEmpty();
        assertThat(show(source).at("/balance/done").asLong()).isOne();
        assertThat(failed.read()).hasSize(1);
    }

    @Test
    void aLateAcknowledgementTakesTheLetterOutOfItsQueue() {
        List<Group> chain = chain(2);
        send(chain.getFirst().topic);
        Delivery late = outlastLease(chain.getFirst());
        model.server.restart();
        late.acknowledge();

        assertThat(work(chain.getLast())).isEmpty();
        assertThat(listed(chain.getFirst(), "dead")).isEmpty();
    }

    @Test
    void aLateAcknowledgementIsRefusedIfTheJobHasDiedInAnotherClaim() {
        Group source = plainSource(topic("t0"));
        Message job = send(source.topic);
        Claim late = outlastLease(source);
        decide(source, "retry");
        failAll(source);

        assertThat(model.api.http("POST", late.path() + "/ack", "").once(409).status())
                .isEqualTo(409);
        assertThat(listed(source, "dead")).containsExactly(job);
    }

    @Test
    void anAcknowledgementLeavesTheLetterThatItsWorkerHasFailed() {
        Group source = plainSource(topic("t0"));
        Message job = send(source.topic);
        Delivery claim = Workers.poll(source, 1);
        claim.retryIn(0);
        claim.acknowledge();

        assertThat(listed(source, "dead")).containsExactly(job);
    }

    @Test
    void aJobThatSucceedsTwentyDeadLetterQueuesFurtherOnIsFinishedEverywhere() {
        List<Group> chain = chain(21);
        send(chain.getFirst().topic);
        chain.subList(0, 20).forEach(this::failAll);
        assertThat(work(chain.getLast())).hasSize(1);

        decide(chain.getFirst(), "retry");
        assertThat(chain)
                .allSatisfy(queue ->
                        assertThat(show(queue).at("/balance/open").asLong()).isZero());
    }

    @Test
    void aRetryIsRefusedWhileALaterQueueOfTheChainCannotAnswer() {
        List<Group> chain = chain(3);
        Group source = chain.getFirst();
        Message job = send(source.topic);
        chain.subList(0, 2).forEach(this::failAll);
        assertThat(work(chain.getLast())).hasSize(1);

        whileUnreadable(
                chain.getLast().topic.identify(job.payload),
                () -> assertThat(model.api
                                .http("POST", source.path + "/jobs/retry", Map.of("state", "dead"))
                                .once(503)
                                .status())
                        .isEqualTo(503));
        assertThat(listed(source, "dead")).isEmpty();
    }

    private void whileUnreadable(Message message, Runnable steps) {
        var segment =
                model.node().machine.segments(Space.directory(message.topic)).firstEntry();
        int position = segment.getValue().indexOf(message.name);
        model.node().machine.write(segment.getKey(), position, new byte[] {'!'});
        steps.run();
        model.node().machine.write(segment.getKey(), position, new byte[] {'<'});
        model.server.restart();
    }

    /** Each queue has the next one for its dead letters. */
    private List<Group> chain(int length) {
        List<Group> chain =
                IntStream.range(0, length).mapToObj(i -> queue("t" + (99 - i))).toList();
        IntStream.range(1, length).forEach(i -> redrive(chain.get(i - 1), chain.get(i)));
        return chain;
    }

    private Claim outlastLease(Group group) {
        var claim = (Claim) Claim.take(group, "lease=1s");
        idle("10s");
        assertThat(listed(group, "dead")).hasSize(1);
        return claim;
    }

    private Group plainSource(Topic failed, String... topicOptions) {
        return group(topic("t1", topicOptions), "source", "dead_letter_topic", failed.name, "max_deliveries", "1");
    }
}

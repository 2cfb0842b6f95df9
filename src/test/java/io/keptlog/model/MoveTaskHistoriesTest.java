// SPDX-License-Identifier: Apache-2.0
package io.keptlog.model;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import tools.jackson.databind.JsonNode;

/** A letter returns to its own group, once, and only the server knows which that is. */
class MoveTaskHistoriesTest extends WrittenHistory {
    @Test
    void anotherQueueOfTheTopicDoesNotGetALetterThatIsMovedBack() {
        Group queue = queue("t0");
        Group mails = queue("t1");
        Group bills = group(mails.topic, "bills", "queue", "bills");
        redrive(mails, queue);
        Message order = send(mails.topic);
        assertThat(work(bills)).containsExactly(order);
        failAll(mails);

        assertThat(MoveTask.start(queue, mails, false).finish()).isEqualTo("COMPLETED");

        assertThat(work(mails)).containsExactly(order);
        assertThat(work(bills)).isEmpty();
    }

    @Test
    void aRetryDuringTheMoveTaskOfAFifoQueueRepeatsNoJob() {
        Group queue = queue("t0.fifo");
        Group source = queue("t1.fifo");
        redrive(source, queue);
        List<Message> sent = Stream.of("a", "b", "c", "d")
                .map(key -> send(source.topic, key, 0))
                .toList();
        failAll(source);

        MoveTask task = MoveTask.start(queue, null, true);
        decide(source, "retry");

        assertThat(task.finish()).isEqualTo("COMPLETED");
        assertThat(work(source)).containsExactlyInAnyOrderElementsOf(sent);
        assertThat(work(queue)).isEmpty();
    }

    @Test
    void aRepairThatSparesAReturnedFifoJobLeavesItToRun() {
        Group source = queue("t1.fifo");
        Message job = moveBack(source);

        damage(send(source.topic, "b", 0), true);

        assertThat(work(source)).containsExactly(job);
    }

    @Test
    void aResetToATimeAfterItsFirstSendReplaysAReturnedFifoJob() {
        Group source = queue("t1.fifo");
        Message job = moveBack(source);
        assertThat(work(source)).containsExactly(job);

        Resets.back(source, job.latestMillis + 1);

        assertThat(work(source)).containsExactly(job);
    }

    @Test
    void theSearchFindsAReturnedFifoJobAfterBothQueuesHaveForgottenItsMove() {
        Group source = queue("t1.fifo");
        moveBack(source);
        Disturbances.loseOffsets(model, new Dice(1));

        JsonNode found = model.api.get(model.stream + "/jobs?id="
                + source.topic.events().getFirst().path("id").asString());

        assertThat(found.path("jobs"))
                .map(job -> job.path("topic").asString() + " " + job.path("offset"))
                .containsExactlyInAnyOrder("t1.fifo 0", "t0.fifo 0", "t1.fifo 1");
    }

    @Test
    void aSourceDoesNotTakeAReturnedLetterAgainAfterAResetOfItsQueue() {
        Group queue = queue("t0");
        Group source = queue("t1");
        redrive(source, queue);
        Message job = send(source.topic);
        failAll(source);
        MoveTask task = MoveTask.start(queue, null, false);
        // The server stops after the move, and before the source has seen that its letter has left the queue.
        assertThat(Stream.generate(queue::listAll).limit(200).anyMatch(Set::isEmpty))
                .isTrue();
        model.server.restart();
        assertThat(task.finish()).isEqualTo("COMPLETED");

        Resets.back(queue, 0);
        assertThat(work(source)).containsExactly(job);
        idle("6s");

        assertThat(work(queue)).map(letter -> letter.name).containsExactly(job.name);
    }

    /** Lets a job die in the FIFO queue, and has a move task replace it by a new message. */
    private Message moveBack(Group source) {
        Group queue = queue("t0.fifo");
        redrive(source, queue);
        Message job = send(source.topic);
        failAll(source);
        assertThat(MoveTask.start(queue, null, false).finish()).isEqualTo("COMPLETED");
        return job;
    }

    @Test
    void aJobThatAResetHasRunAgainDoesNotReturnWithItsLetter() {
        Group queue = queue("t0");
        Group source = queue("t1");
        redrive(source, queue);
        Message job = send(source.topic);
        failAll(source);
        Resets.back(source, 0);
        assertThat(work(source)).containsExactly(job);

        assertThat(MoveTask.start(queue, null, false).finish()).isEqualTo("COMPLETED");

        assertThat(work(source)).isEmpty();
    }

    @Test
    void aMessageWhoseSenderWroteTheHeadersOfALetterStaysInItsQueue() {
        Group queue = queue("t0");
        Group source = queue("t1");
        redrive(source, queue);
        Message message = DeadLetters.sendWithOrigin(queue, source, 0);

        assertThat(MoveTask.start(queue, null, false).finish()).isEqualTo("FAILED");

        assertThat(work(source)).isEmpty();
        assertThat(work(queue)).containsExactly(message);
    }

    @Test
    void aPurgeDoesNotCountAMessageThatWasMovedToAnotherQueueOfTheTopic() {
        Group queue = queue("t0");
        Group mails = queue("t1");
        Group bills = group(mails.topic, "bills", "queue", "bills");
        redrive(mails, queue);
        send(queue.topic);
        assertThat(MoveTask.start(queue, mails, false).finish()).isEqualTo("COMPLETED");

        Resets.purge(bills);

        assertThat(show(bills).at("/balance/discarded").asLong()).isZero();
    }

    @Test
    void aNoticeReachesAnotherQueueAlthoughItsJobWasRetried() {
        Group notices = queue("t0");
        Group owner = group(notices.topic, "owner", "queue", "owner");
        Group source = queue("t1");
        Group other = queue("t2");
        redrive(source, owner);
        redrive(other, notices);
        send(source.topic);
        failAll(source);
        decide(source, "retry");

        assertThat(MoveTask.start(notices, other, false).finish()).isEqualTo("COMPLETED");

        assertThat(work(other)).hasSize(1);
    }

    @Test
    void lettersThatWerePurgedByMistakeReturnAfterAResetOfTheirQueue() {
        Group queue = queue("t0");
        Group source = queue("t1");
        redrive(source, queue);
        Message job = send(source.topic);
        failAll(source);
        Resets.purge(queue);
        assertThat(listed(source, "dead")).isEmpty();

        Resets.back(queue, 0);
        assertThat(MoveTask.start(queue, null, false).finish()).isEqualTo("COMPLETED");

        assertThat(work(source)).containsExactly(job);
    }
}

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.carry;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowable;

import io.keptlog.domain.Deadline;
import io.keptlog.domain.Identifier;
import io.keptlog.domain.PartitionRef;
import io.keptlog.domain.catalog.TopicEntry.TopicOptions;
import io.keptlog.domain.claims.Balance;
import io.keptlog.domain.claims.ClaimCall.Decide.Action;
import io.keptlog.domain.claims.ClaimCall.Release.Outcome;
import io.keptlog.domain.claims.JobState;
import io.keptlog.domain.claims.Progress;
import io.keptlog.domain.claims.QueueEntry;
import io.keptlog.domain.message.Slice;
import io.keptlog.service.carry.CarryNode.Message;
import io.keptlog.service.groups.ClaimService.GroupName;
import io.keptlog.storage.PartitionLog;
import io.keptlog.storage.file.SimulatedFiles;
import io.keptlog.storage.tools.RepairPlan;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/** A group is owed each of its jobs until something durable says that it is finished, and no longer. The topic's messages expire after a minute. */
class OwedJobsTest {
    private static final String GROUP = "billing";
    private static final GroupName LATE_QUEUE =
            new GroupName(new Identifier.Numeric(0), new Identifier.Name("t1"), new Identifier.Name("late"));
    private static final Duration DAY = Duration.ofDays(1);

    /** An eighth of the expiry, for which a finished job stays. */
    private static final Duration GRACE = Duration.ofMillis(7_500);

    private final CarryNode node = new CarryNode(1, 60_000_000, TopicOptions.UNLIMITED);

    @AfterEach
    void stop() {
        node.close();
    }

    private List<Message> send(int count) {
        return IntStream.range(0, count).mapToObj(i -> node.send("k" + i, 0)).toList();
    }

    private Message deadLetter(String key) {
        Message message = node.send(key, 0);
        node.release(node.claim(GROUP, 1), Outcome.REJECT, null);
        return message;
    }

    private Message reminder(Duration after) {
        return node.send("reminder", node.wallMillis + after.toMillis());
    }

    private void expire() {
        node.passes(Duration.ofMinutes(2));
        node.cleanUp();
    }

    private void expireAll() {
        expire();
        assertThat(node.log().status().messages()).isZero();
    }

    private void reset(String to) {
        node.resets.reset(CarryNode.name(GROUP), to, false, false, 0);
    }

    @ParameterizedTest
    @ValueSource(strings = {"idle", "kill", "power cut", "lost offsets", "first", "15m", "10s"})
    void delayedJobsThatWereCarriedBeforeAnyHasRunOutlive(String event) throws IOException {
        node.group(GROUP, "delay", "1h");
        assertThat(node.claim(GROUP, 1)).isNull();
        List<Message> sent = send(300);
        expireAll();

        switch (event) {
            case "idle" -> node.passes(Duration.ofMinutes(6));
            case "kill" -> node.kill();
            case "power cut" -> node.cutPower();
            case "lost offsets" -> node.loseOffsets();
            default -> reset(event);
        }
        expire();
        node.cutPower();

        assertThat(node.progress(GROUP).jobs().scheduled()).isEqualTo(300);
        node.passes(DAY);
        assertThat(node.work(GROUP)).isEqualTo(sent);
        assertThat(node.progress(GROUP).lost()).isZero();
    }

    @Test
    void aGroupThatIsCreatedBetweenACopyAndTheDeletionOfItsSegmentIsOwedThatMessage() throws IOException {
        node.group(GROUP);
        Message carried = deadLetter("anna");
        node.beforeDeleting = () -> {
            node.passes(Duration.ofSeconds(1));
            node.group("late", "queue", "late.fifo", "delay", "15m");
        };
        expire();
        expireAll();
        node.loseOffsets();
        node.passes(DAY);
        assertThat(node.work("late")).containsExactly(carried);
    }

    @Test
    void aResetBringsNoFinishedMessageThatWasCarriedForOthers() {
        node.group(GROUP);
        node.group("other");
        send(1);
        assertThat(node.work(GROUP)).hasSize(1);
        node.release(node.claim("other", 1), Outcome.REJECT, null);
        expireAll();
        reset("first");
        assertThat(node.work(GROUP)).isEmpty();
    }

    @Test
    void aResetPromisesNoMessagesThatAFailedDeletionMayHaveTaken() {
        node.group(GROUP);
        send(1);
        assertThat(node.work(GROUP)).hasSize(1);
        node.log().sealActive(Deadline.inMillis(30_000));
        node.disk.failNth(SimulatedFiles.Call.SYNC, 1);
        // Background work may meet the failure instead. The reset may then go ahead, but must not lose anything either.
        Throwable deletion = catchThrowable(() -> node.log().deleteSegments(1, Slice.Gap.Reason.RETENTION));
        long readable = node.log().status().messages();
        Throwable refusal = catchThrowable(() -> reset("first"));
        node.kill();

        assertThat(node.work(GROUP)).as("after %s", deletion).hasSize(refusal == null ? (int) readable : 0);
    }

    @Test
    void carriedJobsAreOnRecordWhateverTheClockSaidWhenTheGroupWasMade() {
        long rightMillis = node.wallMillis;
        node.wallMillis = rightMillis + DAY.toMillis();
        node.group(GROUP, "queue", "billing.fifo", "delay", "15m");
        node.wallMillis = rightMillis;
        List<Message> sent = send(1);
        expireAll();

        node.cutPower();
        node.passes(DAY);

        assertThat(node.work(GROUP)).isEqualTo(sent);
    }

    @Test
    void aResetToTheFirstMessageRunsTheUnfinishedCarriedJobsAndNoFinishedOne() {
        node.group(GROUP);
        Message dead = deadLetter("anna");
        Message done = reminder(Duration.ofMinutes(3));
        Message held = node.send("anna", 0);
        expireAll();
        node.passes(Duration.ofMinutes(2));
        Message inPlace = node.send("ben", 0);
        assertThat(node.work(GROUP)).containsExactly(done, inPlace);

        reset("first");
        node.kill();

        assertThat(node.work(GROUP)).containsExactly(dead, held, inPlace);
        assertThat(node.progress(GROUP).lost()).isZero();
    }

    @Test
    void aReplayLeavesOlderCarriedJobsAsTheyAreAndCanBeRepeated() {
        node.group(GROUP, "dead_letter_topic", "t1");
        Message dead = deadLetter("anna");
        expireAll();
        List<Message> recent = send(2);
        node.work(GROUP);

        reset("10s");
        reset("10s");
        node.kill();

        assertThat(node.work(GROUP)).isEqualTo(recent);
        assertThat(node.decide(GROUP, Action.RETRY, JobState.DEAD)).isOne();
        assertThat(node.work(GROUP)).containsExactly(dead);
    }

    @Test
    void aReplayOfAQueueDiscardsNoOlderMessage() {
        node.group(GROUP, "queue", "billing", "lease", "1h");
        Message running = node.send("anna", 0);
        node.claim(GROUP, 1);
        node.send("done", 0);
        node.work(GROUP);
        Message unread = node.send("ben", 0);
        node.passes(Duration.ofSeconds(20));

        assertThat(catchThrowable(() -> reset("10s"))).hasMessageContaining("skip");

        assertThat(node.work(GROUP)).containsExactly(unread);
        Message recent = node.send("carl", 0);
        node.work(GROUP);

        reset("10s");

        assertThat(node.work(GROUP)).containsExactly(running, recent);
    }

    @Test
    void aResetRunsNoSkippedEventFromTheCarryLogUnlessItIsAskedTo() {
        node.group(GROUP);
        Message reminder = reminder(DAY);
        assertThat(node.work(GROUP)).isEmpty();
        expireAll();
        assertThat(node.decide(GROUP, Action.SKIP, JobState.SCHEDULED)).isOne();

        reset("first");
        assertThat(node.progress(GROUP).jobs().scheduled()).isZero();

        node.resets.reset(CarryNode.name(GROUP), "first", true, false, 0);
        node.passes(DAY);
        assertThat(node.work(GROUP)).containsExactly(reminder);
    }

    @Test
    void newMessagesRunAtTheOffsetsOfSkippedJobsThatARepairHasCut() throws IOException {
        node.group(GROUP);
        send(2);
        node.work(GROUP);
        send(2);
        assertThat(node.skipBefore(GROUP, "now")).isEqualTo(2);
        reset("first");
        node.repairFirstBatch(node.log(), RepairPlan.Mode.CUT);

        List<Message> sent = send(5);

        assertThat(node.work(GROUP)).isEqualTo(sent);
    }

    @Test
    void aSkipByTimeTellsCarriedJobsApart() {
        node.group(GROUP);
        deadLetter("anna");
        node.passes(Duration.ofHours(1));
        Message newer = deadLetter("ben");
        expireAll();

        assertThat(node.skipBefore(GROUP, "30m")).isOne();

        assertThat(node.decide(GROUP, Action.RETRY, JobState.DEAD)).isOne();
        assertThat(node.work(GROUP)).containsExactly(newer);
    }

    @Test
    void purgedMessagesOfAQueueDoNotComeBackFromTheCarryLog() {
        node.group(GROUP, "queue", "billing");
        reminder(Duration.ofMinutes(15));
        expireAll();

        node.resets.toEnd(CarryNode.name(GROUP), 0);
        reset("first");
        node.passes(DAY);

        assertThat(node.work(GROUP)).isEmpty();
    }

    @Test
    void aGroupWithOptionsProtectsItsJobsBeforeItsFirstClaim() {
        Message carried = reminder(Duration.ofHours(1));
        expireAll();
        node.group(GROUP);
        Message plain = node.send("anna", 0);
        node.passes(DAY);
        expire();
        node.groups.update(CarryNode.name(GROUP), Map.of("order", "partition"), Set.of(), 0);
        node.kill();
        expire();

        assertThat(node.work(GROUP)).containsExactly(carried, plain);
    }

    @Test
    void aFinishedJobLeavesTheCarryLogAmongManyThatStillWait() {
        node.group(GROUP);
        IntStream.range(0, 9).forEach(i -> deadLetter("k" + i));
        reminder(Duration.ofMinutes(3));
        expireAll();
        node.passes(Duration.ofMinutes(5));
        assertThat(node.work(GROUP)).hasSize(1);

        node.group("late", "start", "now");
        assertThat(node.work("late")).isEmpty();
        node.kill();
        node.cleanUpAfter(GRACE);

        assertThat(node.carryLog().status().messages())
                .as("a directory and the dead letters")
                .isEqualTo(10);
        long written = node.carryLog().status().endOffset();
        expire();
        assertThat(node.carryLog().status().endOffset()).isEqualTo(written);
    }

    @Test
    void aJobThatAlwaysFailsAndItsFollowerKeepOnlyThemselves() {
        node.group(GROUP, "queue", "billing.fifo", "lease", "1h");
        Message failing = node.send("anna", 0);
        Message follower = node.send("anna", 0);
        node.release(node.claim(GROUP, 1), Outcome.RETRY, 0L);
        node.claim(GROUP, 1);
        send(2);
        node.work(GROUP);

        expireAll();

        node.passes(DAY);
        assertThat(node.work(GROUP)).containsExactly(failing, follower);
    }

    @Test
    void aReadyJobThatTheGroupHasLeftFarBehindKeepsOnlyItself() {
        node.group(GROUP);
        Message due = reminder(Duration.ofSeconds(5));
        send(30);
        node.work(GROUP);

        expireAll();

        assertThat(node.work(GROUP)).containsExactly(due);
    }

    @Test
    void jobsThatARepairCutsFromTheLogCountAsLostOnce() throws IOException {
        node.group(GROUP);
        send(3);
        node.ack(node.claim(GROUP, 1));

        node.repairFirstBatch(node.log(), RepairPlan.Mode.CUT);

        assertThat(node.progress(GROUP).lost()).isEqualTo(2);
        deadLetter("anna");
        node.kill();
        assertThat(node.progress(GROUP).lost()).isEqualTo(2);
    }

    @Test
    void aJobThatARepairTakesFromAmongOthersCountsAsLostAndNotAsDone() throws IOException {
        node.group(GROUP);
        List<Message> sent = send(3);
        node.release(node.claim(GROUP, 3), Outcome.RETURN, null);

        node.repairFirstBatch(node.log(), RepairPlan.Mode.KEEP_BEYOND);

        assertThat(node.work(GROUP)).isEqualTo(sent.subList(1, 3));
        assertThat(node.progress(GROUP).lost()).isOne();
    }

    @Test
    void aDeadLetterThatIsGoneBeforeItsMoveCountsAsLost() throws IOException {
        node.group(GROUP);
        deadLetter("anna");
        send(2);
        node.repairFirstBatch(node.log(), RepairPlan.Mode.KEEP_BEYOND);

        node.groups.update(CarryNode.name(GROUP), Map.of("dead_letter_topic", "t1"), Set.of(), 0);
        node.work(GROUP);
        node.passes(Duration.ofSeconds(1));

        assertThat(node.progress(GROUP).jobs().dead()).isZero();
        assertThat(node.progress(GROUP).lost()).isOne();
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void aDeadLetterOutlivesItsCopyAndThePurgeOfALaterQueue(boolean expiresFirst) {
        node.group(GROUP, "dead_letter_topic", "t1");
        movedDeadLetter("anna");
        if (expiresFirst) {
            expireCopies();
        }
        createDeadLetterQueue(expiresFirst ? "first" : "now");
        node.resets.toEnd(LATE_QUEUE, 0);
        if (!expiresFirst) {
            expireCopies();
        }
        node.kill();

        assertThat(node.progress(GROUP).lost()).isZero();
        assertThat(node.decide(GROUP, Action.RETRY, JobState.DEAD)).isOne();
        assertThat(node.work(GROUP)).extracting(Message::key).containsExactly("anna");
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void theOwnerOfEachDeadLetterOutlivesARestart(boolean fromASnapshot) {
        node.group(GROUP, "dead_letter_topic", "t1", "queue", "jobs");
        createDeadLetterQueue("first");
        movedDeadLetter("anna");
        changeQueue(QueueEntry.DEAD_LETTER_QUEUE, "late");
        movedDeadLetter("ben");
        if (fromASnapshot) {
            node.passes(DAY);
            node.passes(DAY);
        }
        node.kill();

        node.ack(node.claim(LATE_QUEUE, 2));

        assertThat(node.progress(GROUP).jobs().balance()).isEqualTo(new Balance(2, 0, 0, 1, 0, 0, 1));
        node.decide(GROUP, Action.RETRY, JobState.DEAD);
        assertThat(node.work(GROUP)).extracting(Message::key).containsExactly("anna");
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void aMissingDeadLetterQueueEndsItsLettersUnlessARestoreHasLeftItOut(boolean restored) {
        createDeadLetterQueue("first");
        node.group(GROUP, "dead_letter_topic", "t1", "queue", "jobs");
        changeQueue(QueueEntry.DEAD_LETTER_QUEUE, "late");
        movedDeadLetter("anna");
        changeQueue(QueueEntry.RESTORED_ALONE, restored ? "2" : "");

        node.catalog.deleteTopic(LATE_QUEUE.stream(), LATE_QUEUE.topic());

        assertThat(node.progress(GROUP).jobs().balance())
                .isEqualTo(new Balance(1, 0, 0, restored ? 0 : 1, 0, 0, restored ? 1 : 0));
    }

    @Test
    void aCopyThatIsMadeAgainAfterAFailureIsStoredOnce() {
        node.group(GROUP, "dead_letter_topic", "t1");
        node.send("anna", 0);
        var letter = List.of(new Progress.DeadLetter(0, 1, "rejected", null, 7));
        var group = node.topic().groups().get(0);

        var first = node.deadLetters.copyDeadLetters(node.topic(), group, node.log(), letter);

        assertThat(node.deadLetters.copyDeadLetters(node.topic(), group, node.log(), letter))
                .isEqualTo(first);
        var laterDeath = List.of(new Progress.DeadLetter(0, 1, "rejected", null, 8));
        assertThat(node.deadLetters
                        .copyDeadLetters(node.topic(), group, node.log(), laterDeath)
                        .getFirst()
                        .orElseThrow()
                        .offset())
                .isOne();
    }

    private void changeQueue(String attribute, String value) {
        node.groups.update(
                CarryNode.name(GROUP), Map.of(), Set.of(), 0, entry -> entry.withAttribute(attribute, value));
    }

    private void movedDeadLetter(String key) {
        deadLetter(key);
        node.passes(Duration.ofSeconds(1));
        node.passes(Duration.ofSeconds(1));
    }

    private void createDeadLetterQueue(String start) {
        node.groups.create(LATE_QUEUE.stream(), LATE_QUEUE.topic(), "late", Map.of("queue", "late", "start", start), 0);
    }

    private void expireCopies() {
        PartitionLog copies = node.store.store.find(new PartitionRef(0, 1, 0));
        node.deleteAllSegments(copies);
        assertThat(copies.status().firstOffset())
                .isPositive()
                .isEqualTo(copies.status().endOffset());
    }

    @Test
    void aSkipBeforeTheFirstClaimCountsItsJobs() {
        node.group(GROUP);
        send(2);
        node.passes(Duration.ofSeconds(1));

        assertThat(node.skipBefore(GROUP, "now")).isEqualTo(2);
    }

    @ParameterizedTest
    @EnumSource(RepairPlan.Mode.class)
    void aRepairOfTheCarryLogCountsAsLostInAGroupWithoutRecords(RepairPlan.Mode mode) throws IOException {
        reminder(DAY);
        reminder(DAY);
        expireAll();
        reminder(DAY);
        expireAll();
        node.group(GROUP);

        node.repairFirstBatch(node.carryLog(), mode);

        // The report does not say that a cut has taken two directories, so one of them counts as a message.
        long lost = mode == RepairPlan.Mode.CUT ? 4 : 2;
        assertThat(node.progress(GROUP).lost()).isEqualTo(lost);
        node.passes(Duration.ofSeconds(1));
        node.group("late");
        assertThat(node.progress("late").lost()).isZero();
        assertThat(node.clearLost(GROUP)).isEqualTo(lost);
        node.kill();
        node.passes(DAY);
        assertThat(node.work(GROUP)).hasSize(mode == RepairPlan.Mode.CUT ? 0 : 1);
        assertThat(node.progress(GROUP).lost()).isZero();
    }

    @Test
    void aStallOfTheCleanerDoesNotKeepFinishedJobsOnTheDisk() {
        node.group(GROUP);
        deadLetter("anna");
        expireAll();
        node.afterAsking = () -> node.passes(Duration.ofHours(1));
        node.cleaner.round();
        node.decide(GROUP, Action.SKIP, JobState.DEAD);

        node.passes(GRACE);
        node.cleanUpAfter(GRACE);

        assertThat(node.carriedBytes()).isLessThan(256);
    }

    @Test
    void aNewGroupCountsTheEventsBeforeItsStartWhileMemoryIsShort() {
        node.memoryBytes = 2;
        node.kill();
        reminder(DAY);
        reminder(Duration.ofMinutes(3));
        expireAll();
        reminder(DAY);
        send(2);
        node.passes(Duration.ofSeconds(1));
        node.group(GROUP, "start", "now");
        node.passes(Duration.ofMinutes(2));

        assertThat(node.progress(GROUP).jobs().scheduled()).isEqualTo(2);
        assertThat(node.progress(GROUP).lag()).isOne();
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void aResetStopsADeletionThatRetentionHasAlreadyDecided(boolean isQueue) {
        node.group(GROUP, isQueue ? new String[] {"queue", GROUP} : new String[0]);
        List<Message> sent = send(3);
        node.work(GROUP);
        node.beforeDeleting = () -> {
            reset("first");
            assertThat(node.progress(GROUP).lag()).isEqualTo(3);
        };

        expire();

        assertThat(node.work(GROUP)).isEqualTo(sent);
        assertThat(node.progress(GROUP).lost()).isZero();
        expireAll();
    }

    @Test
    void aNewGroupStopsADeletionThatRetentionHasAlreadyDecided() {
        List<Message> sent = send(3);
        node.beforeDeleting = () -> node.group(GROUP, "lease", "1m");

        expire();

        assertThat(node.work(GROUP)).isEqualTo(sent);
        expireAll();
    }

    @Test
    void aRetryWhoseMessageARepairHasTakenStaysInTheLagUntilItCountsAsLost() throws IOException {
        node.group(GROUP);
        send(3);
        node.release(node.claim(GROUP, 1), Outcome.RETRY, DAY.toMillis());
        node.work(GROUP);
        node.repairFirstBatch(node.log(), RepairPlan.Mode.KEEP_BEYOND);

        expireAll();

        assertThat(node.progress(GROUP).lag()).isOne();
        node.passes(DAY);
        assertThat(node.work(GROUP)).isEmpty();
        assertThat(node.progress(GROUP).lag()).isZero();
        assertThat(node.progress(GROUP).lost()).isOne();
    }

    @Test
    void aGroupThatKeepsScheduledEventsRunsTheNewMessagesAtOffsetsThatWereCutBeforeItsStart() throws IOException {
        send(3);
        node.passes(Duration.ofSeconds(1));
        node.group(GROUP, "start", "now");
        assertThat(node.work(GROUP)).isEmpty();
        node.repairFirstBatch(node.log(), RepairPlan.Mode.CUT);

        List<Message> sent = send(4);

        assertThat(node.progress(GROUP).lag()).isEqualTo(4);
        assertThat(node.work(GROUP)).isEqualTo(sent);
    }

    @Test
    void aRepairThatEmptiesTheLogBringsNoDiscardedCarriedJobBack() throws IOException {
        node.group(GROUP);
        deadLetter("anna");
        expireAll();
        send(2);
        node.resets.toEnd(CarryNode.name(GROUP), 0);

        node.repairFirstBatch(node.log(), RepairPlan.Mode.CUT);

        assertThat(node.log().status().messages()).isZero();
        List<Message> sent = send(1);
        assertThat(node.work(GROUP)).isEqualTo(sent);
    }

    @Test
    void theFirstJobOfAGroupThatStartsAtATimeCountsAsLostIfARepairTakesIt() throws IOException {
        node.group(GROUP, "start", "now");
        node.passes(Duration.ofSeconds(1));
        List<Message> sent = send(3);

        node.repairFirstBatch(node.log(), RepairPlan.Mode.KEEP_BEYOND);

        assertThat(node.work(GROUP)).isEqualTo(sent.subList(1, 3));
        assertThat(node.progress(GROUP).lost()).isOne();
    }

    @Test
    void aScheduledEventFromBeforeTheStartCountsAsLostIfARepairTakesIt() throws IOException {
        reminder(DAY);
        send(2);
        node.passes(Duration.ofSeconds(1));
        node.group(GROUP, "start", "now");

        node.repairFirstBatch(node.log(), RepairPlan.Mode.KEEP_BEYOND);

        assertThat(node.progress(GROUP).lost()).isOne();
    }
}

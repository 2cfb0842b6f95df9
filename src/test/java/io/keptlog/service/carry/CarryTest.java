// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.carry;

import static io.keptlog.service.ServiceFixture.id;
import static org.assertj.core.api.Assertions.assertThat;
import static org.mockito.ArgumentMatchers.any;
import static org.mockito.Mockito.mock;
import static org.mockito.Mockito.when;

import io.keptlog.domain.Deadline;
import io.keptlog.domain.Durability.Visibility;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.PartitionRef;
import io.keptlog.domain.catalog.CatalogChange;
import io.keptlog.domain.catalog.TopicEntry.TopicOptions;
import io.keptlog.domain.claims.ClaimCall.Decide.Action;
import io.keptlog.domain.claims.ClaimCall.Release.Outcome;
import io.keptlog.domain.claims.JobState;
import io.keptlog.domain.message.Slice;
import io.keptlog.service.Refusal;
import io.keptlog.service.ServiceFixture;
import io.keptlog.service.archive.ArchiveService;
import io.keptlog.service.carry.CarryNode.Claim;
import io.keptlog.service.carry.CarryNode.Message;
import io.keptlog.service.retention.SpaceGate;
import io.keptlog.storage.Archive;
import io.keptlog.storage.PartitionLog;
import io.keptlog.storage.file.FileLayer;
import io.keptlog.storage.log.format.PartitionPaths;
import io.keptlog.storage.tools.RepairPlan;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.lang.reflect.Proxy;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/** A job that waits keeps only itself. */
class CarryTest {
    private static final long LIMIT_BYTES = 16_384;
    private static final Duration MONTH = Duration.ofDays(30);
    private static final String GROUP = "billing";

    private CarryNode node;
    private int keys;

    @AfterEach
    void stop() {
        node.close();
    }

    private void limitedBySize(String... groupOptions) {
        node = new CarryNode(1, TopicOptions.NEVER, LIMIT_BYTES);
        node.group(GROUP, groupOptions);
    }

    private void expiringAfterThreeSeconds() {
        node = new CarryNode(1, 3_000_000, TopicOptions.UNLIMITED);
    }

    private void send(int count) {
        IntStream.range(0, count).forEach(i -> node.send("fresh" + keys++, 0));
    }

    /** Twice the limit passes through. */
    private void traffic() {
        send(100);
        assertThat(node.work(GROUP)).hasSize(100);
        node.cleanUp();
    }

    private Message deadLetter(String key) {
        Message message = node.send(key, 0);
        node.release(node.claim(GROUP, 1), Outcome.REJECT, null);
        return message;
    }

    private Message reminder(Duration after) {
        return node.send("reminder", node.wallMillis + after.toMillis());
    }

    @Test
    void deadHeldRetryingAndScheduledJobsLetTheirSegmentsGoAndRunLaterAsTheyWere() {
        limitedBySize();
        Message dead = deadLetter("anna");
        Message held = node.send("anna", 0);
        Message retrying = node.send("ben", 0);
        node.release(node.claim(GROUP, 1), Outcome.RETRY, MONTH.toMillis());
        Message scheduled = reminder(MONTH);
        traffic();
        node.cutPower();

        assertThat(node.log().status().sizeBytes()).isLessThan(LIMIT_BYTES + 4096);
        assertThat(node.carriedBytes()).isLessThan(2_000);
        try (Slice slice = node.log().read(0, 1, 1, Visibility.TOPIC)) {
            assertThat(slice.gap()).isEqualTo(new Slice.Gap(0, node.first(), Slice.Gap.Reason.RETENTION));
        }
        assertThat(node.progress(GROUP).lag()).isEqualTo(3);
        node.passes(MONTH.plusSeconds(1));
        Claim due = node.claim(GROUP, 10);
        assertThat(due.messages()).containsExactly(retrying, scheduled);
        assertThat(due.deliveries()).containsExactly(2, 1);
        node.ack(due);
        node.decide(GROUP, Action.RETRY, JobState.DEAD);
        assertThat(node.work(GROUP)).containsExactly(dead, held);
        assertThat(node.progress(GROUP).lost()).isZero();

        node.cleanUpAfter(Duration.ofHours(1));
        assertThat(node.carriedBytes()).isLessThan(256);
    }

    @ParameterizedTest
    @ValueSource(ints = {400, -400})
    void aWrongClockLosesNoWaitingJobOfAGroup(int daysAhead) {
        node = new CarryNode(1, 3_000_000, LIMIT_BYTES);
        node.group(GROUP);
        Message dead = deadLetter("anna");
        Message carriedBefore = reminder(MONTH);
        traffic();
        Message notYetCarried = reminder(MONTH);

        long rightMillis = node.wallMillis;
        node.wallMillis = rightMillis + Duration.ofDays(daysAhead).toMillis();
        send(100);
        for (int round = 0; round < 3; round++) {
            node.passes(Duration.ofSeconds(5));
            node.cleanUp();
        }
        node.kill();
        node.cleanUp();
        node.wallMillis = rightMillis + 15_000;

        var done = new ArrayList<>(node.work(GROUP));
        assertThat(done).as("a clock that is ahead makes jobs due").hasSize(daysAhead > 0 ? 102 : 100);
        traffic();
        assertThat(node.first()).isGreaterThan(notYetCarried.offset());
        node.passes(MONTH);
        node.decide(GROUP, Action.RETRY, JobState.DEAD);
        node.passes(Duration.ofSeconds(2));
        done.addAll(node.work(GROUP));
        assertThat(done).hasSize(103).containsOnlyOnce(dead, carriedBefore, notYetCarried);
        assertThat(node.progress(GROUP).lost()).isZero();
    }

    @Test
    void runningJobsAreCarriedOnlyWhenTheGroupHasLeftThemBehind() {
        limitedBySize();
        send(100);
        Claim all = node.claim(GROUP, 100);
        node.cleanUp();
        assertThat(node.carryLog()).isNull();
        node.ack(all);

        Message slow = node.send("slow", 0);
        node.claim(GROUP, 1);
        traffic();
        assertThat(node.first()).isGreaterThan(slow.offset());
        node.passes(Duration.ofMinutes(1));
        assertThat(node.work(GROUP)).containsExactly(slow);
    }

    @Test
    void aJobThatWaitsForLongIsNotWrittenAgainAndAgain() {
        limitedBySize();
        for (int i = 0; i < 10; i++) {
            reminder(Duration.ofDays(365));
        }
        int shortLived = 0;
        for (int day = 0; day < 12; day++) {
            for (int i = 0; i < 3; i++, shortLived++) {
                reminder(Duration.ofHours(1));
            }
            traffic();
            node.passes(Duration.ofDays(1));
            assertThat(node.work(GROUP)).hasSize(3);
            node.cleanUp();
            assertThat(node.carriedBytes()).isLessThan(3 * 10 * 300);
        }
        assertThat(node.carryLog().status().endOffset()).isLessThan(2L * (10 + shortLived) + 12);
    }

    @ParameterizedTest
    @ValueSource(ints = {5, 11})
    void aScheduledEventOutlivesTheExpiryForAWorkerThatStartsLater(int seconds) {
        expiringAfterThreeSeconds();
        send(3);
        Message scheduled = reminder(Duration.ofSeconds(10));
        send(3);
        node.passes(Duration.ofSeconds(seconds));
        node.cleanUp();
        assertThat(node.log().status().messages()).isZero();

        node.group(GROUP);
        assertThat(node.work(GROUP)).hasSize(seconds < 10 ? 0 : 1);
        node.kill();
        node.passes(Duration.ofSeconds(5));
        assertThat(node.work(GROUP)).isEqualTo(seconds < 10 ? List.of(scheduled) : List.of());
        assertThat(node.progress(GROUP).lost()).isZero();
    }

    @Test
    void anExpiryThatIsRaisedWhileTheCleanerAsksKeepsACarriedEvent() {
        expiringAfterThreeSeconds();
        node.group(GROUP);
        node.groups.create(id(0), id(0), "without options", Map.of(), 0);
        reminder(Duration.ofSeconds(10));
        assertThat(node.work(GROUP)).isEmpty();
        node.passes(Duration.ofSeconds(5));
        node.cleanUp();
        node.passes(Duration.ofSeconds(10));
        assertThat(node.work(GROUP)).hasSize(1);
        TopicOptions raised = node.catalog
                .updateTopic(id(0), id(1), null, ServiceFixture.settings(Map.of("message_expiry", "1 day")))
                .entry()
                .options();
        // The change goes straight to the catalog, as one from another broker does.
        node.afterAsking =
                () -> node.store.catalog.change(state -> new CatalogChange.TopicUpdated(0, 0, "jobs", raised));

        node.cleaner.round();

        assertThat(node.topic().options()).isEqualTo(raised);
        assertThat(node.carriedBytes()).isGreaterThan(256);
    }

    @Test
    void anEventThatNobodyRunsExpiresAfterItsTime() {
        expiringAfterThreeSeconds();
        reminder(Duration.ofSeconds(10));
        node.passes(Duration.ofSeconds(12));
        node.cleanUp();
        assertThat(node.carriedBytes()).isGreaterThan(256);
        node.passes(Duration.ofSeconds(2));
        node.cleanUpAfter(Duration.ofMillis(375));
        node.cleanUp();
        assertThat(node.carriedBytes()).isZero();
    }

    @Test
    void aNewGroupGetsTheCarriedScheduledEventsButNotTheDeadLettersOfOthers() {
        limitedBySize();
        deadLetter("anna");
        Message scheduled = reminder(MONTH);
        traffic();
        node.passes(Duration.ofSeconds(1));
        node.group("late");
        assertThat(node.work("late")).allMatch(message -> message.offset() >= node.first());
        node.passes(MONTH);
        assertThat(node.work("late")).containsExactly(scheduled);
        assertThat(node.progress("late").lost()).isZero();
    }

    @ParameterizedTest
    @ValueSource(strings = {"unset", "purged", "deleted"})
    void aRetriedDeadLetterNeedsNoCopy(String fateOfItsTopic) {
        limitedBySize("dead_letter_topic", "t1");
        Message dead = deadLetter("anna");
        traffic();
        assertThat(node.first()).isPositive();
        node.decide(GROUP, Action.RETRY, JobState.DEAD);
        switch (fateOfItsTopic) {
            case "unset" -> {
                node.groups.update(CarryNode.name(GROUP), Map.of(), Set.of("dead_letter_topic"), 0);
                deleteAll(1);
            }
            case "purged" -> node.catalog.purgeTopic(id(0), id(1));
            default -> node.catalog.deleteTopic(id(0), id(1));
        }
        node.passes(Duration.ofSeconds(2));
        assertThat(node.progress(GROUP).lost()).isZero();
        assertThat(node.work(GROUP)).containsExactly(dead);
    }

    private void deleteAll(int topicId) {
        node.store.store.find(new PartitionRef(0, topicId, 0)).sealActive(Deadline.inMillis(10_000));
        node.retention.deleteOldest(id(0), id(topicId), 0, 1_000);
    }

    /** As release 0.2.0 has left it. */
    private Message retriedDeadLetterWithoutOriginal() {
        limitedBySize("dead_letter_topic", "t1");
        Message dead = deadLetter("anna");
        node.log().sealActive(Deadline.inMillis(10_000));
        node.log().deleteSegments(1, Slice.Gap.Reason.RETENTION);
        node.decide(GROUP, Action.RETRY, JobState.DEAD);
        return dead;
    }

    @Test
    void aDeadLetterWhoseOriginalAnEarlierReleaseHasDeletedIsCarriedFromItsCopy() {
        Message dead = retriedDeadLetterWithoutOriginal();
        PartitionLog copies = node.store.store.find(new PartitionRef(0, 1, 0));
        deleteAll(1);
        assertThat(copies.status().messages()).isOne();
        node.cleanUp();
        deleteAll(1);
        assertThat(copies.status().messages()).isZero();
        assertThat(node.work(GROUP)).containsExactly(dead);
    }

    @Test
    void theSearchForSuchDeadLettersIsNotRepeatedAfterAStart() {
        Message dead = retriedDeadLetterWithoutOriginal();
        node.cleanUp();
        node.kill();

        assertThat(new RetriedCopies(node.store.catalog, mock())
                        .mayNeedCopies(node.log().spec()))
                .isFalse();
        deleteAll(1);
        assertThat(node.store.store.find(new PartitionRef(0, 1, 0)).status().messages())
                .isZero();
        assertThat(node.work(GROUP)).containsExactly(dead);
    }

    @Test
    void theSearchIsRepeatedWhileTheArchiveLacksWhatItHasCarried() {
        retriedDeadLetterWithoutOriginal();
        Archive behind = mock();
        when(behind.exists()).thenReturn(true);
        node.archive = new ArchiveService(behind, Duration.ZERO);
        node.kill();

        node.cleaner.round();
        assertThat(node.topic().partitions().getFirst().copiesAdopted()).isFalse();

        when(behind.deletableEnd(any())).thenReturn(Long.MAX_VALUE);
        node.cleaner.round();
        assertThat(node.topic().partitions().getFirst().copiesAdopted()).isTrue();
    }

    @Test
    void aJobWhoseMessageIsNowhereCountsAsLostAndNotAsDone() {
        retriedDeadLetterWithoutOriginal();
        node.catalog.purgeTopic(id(0), id(1));
        assertThat(node.claim(GROUP, 1)).isNull();
        assertThat(node.progress(GROUP).lost()).isOne();
        assertThat(node.progress(GROUP).jobs().done()).isZero();
    }

    private void damage(PartitionLog log, long segment) throws IOException {
        try (var file = node.disk.open(
                PartitionPaths.inPlace(CarryNode.DATA, log.spec().ref()).log(segment), FileLayer.Mode.READ_WRITE)) {
            file.write(MemorySegment.ofArray(new byte[] {1, 2, 3, 4}), 4096 + 96 + 150);
        }
    }

    @Test
    void aDamagedCarriedJobHoldsUpNoOtherAndIsNotGivenUp() throws IOException {
        limitedBySize();
        reminder(MONTH);
        traffic();
        Message intact = node.send("other", node.wallMillis + MONTH.toMillis());
        traffic();
        node.kill();
        damage(node.carryLog(), 0);
        node.passes(MONTH);
        Message fresh = node.send("fresh", 0);

        assertThat(node.work(GROUP)).containsExactly(intact, fresh);
        assertThat(node.progress(GROUP).hindrance()).contains("offset 0", "damaged");
        assertThat(node.progress(GROUP).lost()).isZero();
        traffic();
        assertThat(node.log().status().sizeBytes()).isLessThan(LIMIT_BYTES + 4096);
        assertThat(node.carryLog().status().firstOffset()).isZero();
        node.decide(GROUP, Action.SKIP, JobState.RETRYING);
        assertThat(node.progress(GROUP).hindrance()).isNull();
    }

    @Test
    void aCarryLogThatAStartFindsDamagedLosesNoJobAndStopsNoFreshOne() throws IOException {
        limitedBySize();
        reminder(MONTH);
        traffic();
        damage(node.carryLog(), 0);
        node.kill();
        assertThat(node.carryLog().status().state()).isEqualTo(PartitionLog.LogStatus.State.DAMAGED);
        node.passes(MONTH);
        traffic();
        assertThat(node.progress(GROUP).retrying()).isOne();
        assertThat(node.progress(GROUP).lost()).isZero();
    }

    @ParameterizedTest
    @EnumSource(RepairPlan.Mode.class)
    void whatARepairTakesFromACarryLogCountsAsLostAndCarryingGoesOn(RepairPlan.Mode mode) throws IOException {
        limitedBySize();
        reminder(MONTH);
        traffic();
        Message behindDamage = node.send("other", node.wallMillis + MONTH.toMillis());
        traffic();
        damage(node.carryLog(), 0);
        node.repair(node.carryLog().spec(), mode);
        Message afterRepair = node.send("later", node.wallMillis + MONTH.toMillis());
        traffic();
        assertThat(node.first()).isGreaterThan(afterRepair.offset());

        node.passes(MONTH);
        List<Message> kept = mode == RepairPlan.Mode.CUT ? List.of(afterRepair) : List.of(behindDamage, afterRepair);
        assertThat(node.work(GROUP)).isEqualTo(kept);
        assertThat(node.progress(GROUP).lost()).isEqualTo(3 - kept.size());
        assertThat(node.progress(GROUP).hindrance()).isNull();
    }

    @Test
    void damageAmongFinishedMessagesDoesNotEndRetention() throws IOException {
        limitedBySize();
        send(3);
        node.work(GROUP);
        Message scheduled = reminder(MONTH);
        damage(node.log(), 0);
        traffic();
        assertThat(node.first()).isGreaterThan(scheduled.offset());
        node.passes(MONTH);
        assertThat(node.work(GROUP)).containsExactly(scheduled);
    }

    @Test
    void aGroupThatDamageHasStoppedIsHindered() throws IOException {
        limitedBySize();
        assertThat(node.claim(GROUP, 1)).isNull();
        send(30);
        damage(node.log(), 0);
        Refusal.expect(ErrorCode.PARTITION_DAMAGED, () -> node.claim(GROUP, 1));
        assertThat(node.progress(GROUP).hindrance()).contains("offset 0", "damaged");
        assertThat(node.progress(GROUP).jobs().hinderedPartitions()).isOne();
    }

    @Test
    void segmentsStayUntilTheArchiveHasWhatWasCarriedOutOfThem() {
        var archivedPosition = new AtomicLong();
        limitedBySize();
        node.archive = new ArchiveService(
                (Archive) Proxy.newProxyInstance(
                        getClass().getClassLoader(),
                        new Class<?>[] {Archive.class},
                        (archive, method, arguments) -> method.getName().equals("exists")
                                ? (Object) true
                                : arguments[0].equals(node.log().spec()) ? Long.MAX_VALUE : archivedPosition.get()),
                Duration.ZERO);
        node.kill();
        Message kept = reminder(MONTH);
        IntStream.range(0, 5).forEach(i -> reminder(Duration.ofHours(1)));
        traffic();
        node.cleanUp();
        assertThat(node.first()).isZero();
        assertThat(node.carryLog().status().endOffset()).isEqualTo(7);

        archivedPosition.set(7);
        node.cleanUp();
        assertThat(node.first()).isPositive();
        node.passes(Duration.ofDays(1));
        node.work(GROUP);
        node.cleanUpAfter(Duration.ofHours(1));
        assertThat(node.carryLog().status().firstOffset()).isZero();
        archivedPosition.set(9);
        node.cleanUp();
        assertThat(node.carryLog().status().firstOffset()).isEqualTo(7);
        node.passes(MONTH);
        assertThat(node.work(GROUP)).containsExactly(kept);
    }

    @Test
    void onAFullDiskTheSegmentsBeforeTheFirstWaitingJobMakeRoomForIt() {
        limitedBySize();
        send(600);
        node.work(GROUP);
        Message scheduled = reminder(MONTH);
        send(100);
        node.work(GROUP);
        node.disk.setSpace(node.disk.usedBytes());
        node.cleanUp();
        node.cleanUp();
        assertThat(node.first()).isGreaterThan(scheduled.offset());
        node.passes(MONTH);
        assertThat(node.work(GROUP)).containsExactly(scheduled);
    }

    @Test
    void aBacklogHoldsItsSegmentsAndItsTopicIsRefusedFirstWhenTheDiskIsShort() {
        limitedBySize();
        deadLetter("anna");
        send(100);
        var isShort = new AtomicBoolean();
        var gate = new SpaceGate(node.retention, isShort::get, ArchiveService.NONE);
        Runnable write = () -> gate.admit(CarryNode.JOBS, 1, Deadline.inMillis(1_000));
        node.cleanUp();
        assertThat(node.first()).isZero();
        assertThat(node.carryLog()).isNull();
        write.run();

        isShort.set(true);
        Refusal.expect(ErrorCode.NO_SPACE, write::run);
        assertThat(gate.problemOf(node.topic()))
                .contains("takes no writes", "Group 'billing'", "offset 1 of partition 0", "workers")
                .doesNotContain("delete");
        gate.admit(new PartitionRef(0, 1, 0), 1, Deadline.inMillis(1_000));

        node.work(GROUP);
        node.cleanUp();
        write.run();
        assertThat(gate.problemOf(node.topic())).isNull();
    }

    @Test
    void aBacklogBehindACarriedDeadLetterNamesThatJob() {
        limitedBySize();
        deadLetter("anna");
        traffic();
        assertThat(node.first()).isPositive();
        send(100);
        node.cleanUp();
        var gate = new SpaceGate(node.retention, () -> true, ArchiveService.NONE);
        assertThat(gate.problemOf(node.topic())).contains("offset 101 of partition 0", "oldest job, at offset 0,");
    }

    @Test
    void soManyWaitingJobsThatTheyFillTheLimitAreNamed() {
        limitedBySize();
        IntStream.range(0, 40).forEach(i -> deadLetter("k" + i));
        traffic();
        var gate = new SpaceGate(node.retention, () -> true, ArchiveService.NONE);
        assertThat(gate.problemOf(node.topic()))
                .contains("takes no writes", "Group 'billing'", "offset 0 of partition 0", "Retry");

        node.store.catalog.change(state -> new CatalogChange.TopicUpdated(0, 0, "jobs", TopicOptions.DEFAULT));
        node.retention.watch();
        assertThat(gate.problemOf(node.topic())).isNull();
    }

    @Test
    void aTopicThatGrowsFastDoesNotWaitForTheNextRound() {
        limitedBySize();
        send(100);
        node.work(GROUP);
        node.retention.watch();
        assertThat(node.first()).isPositive();
    }

    @Test
    void aPurgeTakesTheCarriedMessagesAlong() {
        limitedBySize();
        reminder(MONTH);
        traffic();
        PartitionRef carryLog = node.carryLog().spec().ref();
        node.catalog.purgeTopic(id(0), id(0));
        assertThat(node.store.catalog.state().removals())
                .anyMatch(gone -> gone.ref().equals(carryLog));
        Message next = reminder(MONTH);
        traffic();
        node.kill();
        node.passes(MONTH);
        assertThat(node.work(GROUP)).containsExactly(next);
    }

    private List<Message> oneCarriedAndOneReminderInPlace() {
        limitedBySize();
        var reminders = new ArrayList<>(List.of(reminder(MONTH)));
        deadLetter("anna");
        traffic();
        reminders.add(reminder(MONTH));
        send(5);
        node.passes(Duration.ofSeconds(1));
        return reminders;
    }

    @Test
    void skippingTheBacklogKeepsTheScheduledEvents() {
        List<Message> reminders = oneCarriedAndOneReminderInPlace();
        assertThat(node.skipBefore(GROUP, "now")).isEqualTo(6);
        node.passes(Duration.ofSeconds(1));
        traffic();
        node.kill();
        node.passes(MONTH);
        assertThat(node.work(GROUP)).isEqualTo(reminders);
        assertThat(node.progress(GROUP).lost()).isZero();
    }

    @Test
    void aResetToTheFirstMessageKeepsTheCarriedScheduledEvents() {
        List<Message> reminders = oneCarriedAndOneReminderInPlace();
        node.resets.reset(CarryNode.name(GROUP), "first", false, false, 0);
        assertThat(node.work(GROUP))
                .as("the carried dead letter, and all in the log but one")
                .hasSize((int) node.log().status().messages());
        node.cleanUp();
        node.passes(MONTH);
        assertThat(node.work(GROUP)).isEqualTo(reminders);
    }
}

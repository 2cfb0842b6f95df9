// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.carry;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.domain.ConsumerKey;
import io.keptlog.domain.Identifier;
import io.keptlog.domain.catalog.CatalogChange;
import io.keptlog.domain.catalog.TopicEntry.GroupEntry;
import io.keptlog.domain.catalog.TopicEntry.TopicOptions;
import io.keptlog.domain.claims.ClaimCall.Release.Outcome;
import io.keptlog.domain.claims.GroupOptions;
import io.keptlog.service.carry.CarryNode.Message;
import io.keptlog.storage.tools.RepairPlan;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The offsets at which a group begins decide what it is owed, and no clock does. Messages expire after a minute. */
class GroupStartTest {
    private static final String GROUP = "billing";
    private static final Identifier FIRST = new Identifier.Numeric(0);
    private static final Duration DAY = Duration.ofDays(1);

    private final CarryNode node = new CarryNode(1, 60_000_000, TopicOptions.UNLIMITED);

    @AfterEach
    void stop() {
        node.close();
    }

    private List<Message> send(int count) {
        List<Message> sent =
                IntStream.range(0, count).mapToObj(i -> node.send("k" + i, 0)).toList();
        node.passes(Duration.ofSeconds(1));
        return sent;
    }

    private void set(String option, String value) {
        node.groups.update(CarryNode.name(GROUP), Map.of(option, value), Set.of(), 0);
    }

    private void expire() {
        node.passes(Duration.ofMinutes(2));
        node.cleanUp();
    }

    private void expireAll() {
        expire();
        assertThat(node.log().status().messages()).isZero();
    }

    private void clockAheadWhile(Runnable action) {
        long rightMillis = node.wallMillis;
        node.wallMillis = rightMillis + DAY.toMillis();
        action.run();
        node.wallMillis = rightMillis;
    }

    /** As an earlier release or another broker makes it: this server's services know nothing of it. */
    private void groupInTheCatalog(long startMicros) {
        var entry = new GroupEntry(
                node.topic().nextGroupId(),
                node.wallMillis * 1_000,
                GROUP,
                GroupOptions.DEFAULT.withStart(startMicros),
                true);
        node.store.catalog.change(state -> new CatalogChange.GroupCreated(0, 0, entry));
    }

    @ParameterizedTest
    @ValueSource(strings = {"now", "1s", "time"})
    void aLaterStartDropsNothing(String start) {
        send(1);
        node.group(GROUP, "start", "now");
        List<Message> sent = send(3);
        node.passes(Duration.ofSeconds(5));

        set(
                "start",
                start.equals("time") ? Instant.ofEpochMilli(node.wallMillis).toString() : start);
        node.kill();

        assertThat(node.progress(GROUP).lag()).isEqualTo(3);
        assertThat(node.work(GROUP)).isEqualTo(sent);
    }

    @Test
    void anEarlierStartGivesTheGroupTheOlderMessages() {
        List<Message> sent = send(2);
        node.group(GROUP, "start", "now");
        assertThat(node.progress(GROUP).lag()).isZero();

        set("start", "first");

        assertThat(node.work(GROUP)).isEqualTo(sent);
    }

    @Test
    void aClockThatWasAheadAtTheCreationDropsNothing() {
        send(1);
        clockAheadWhile(() -> node.group(GROUP, "start", "now"));
        List<Message> sent = send(3);
        expire();

        assertThat(node.work(GROUP)).isEqualTo(sent);
    }

    @Test
    void nowPassesMessagesThatAreDatedInTheFuture() {
        clockAheadWhile(() -> send(2));
        node.group(GROUP, "start", "now");
        List<Message> sent = send(1);
        assertThat(node.work(GROUP)).isEqualTo(sent);

        send(2);
        assertThat(node.skipBefore(GROUP, "now")).isEqualTo(2);
        assertThat(node.work(GROUP)).isEmpty();
    }

    @Test
    void afterLostOffsetsAGroupGetsItsCarriedJobsAndNoOlderOnesWhateverTheClockSaid() throws IOException {
        node.group("other");
        send(1);
        node.release(node.claim("other", 1), Outcome.REJECT, null);
        expireAll();
        clockAheadWhile(() -> node.group(GROUP));
        List<Message> sent = List.of(node.send("ben", 0));
        node.release(node.claim(GROUP, 1), Outcome.REJECT, null);
        node.work("other");
        expireAll();

        node.loseOffsets();
        node.passes(DAY.multipliedBy(2));

        assertThat(node.work(GROUP)).isEqualTo(sent);
        assertThat(node.progress(GROUP).lost()).isZero();
    }

    @Test
    void aNewGroupGetsACarriedEventForLaterWhateverTheClockSaid() {
        Message reminder = node.send("reminder", node.wallMillis + 3_600_000);
        expireAll();
        clockAheadWhile(() -> node.group(GROUP));
        node.passes(DAY.multipliedBy(2));

        assertThat(node.work(GROUP)).containsExactly(reminder);
    }

    @Test
    void aFirstClaimGetsNoDeadLetterThatWasCarriedForAnotherGroup() {
        node.groups.create(FIRST, FIRST, GROUP);
        node.group("other");
        send(1);
        node.release(node.claim("other", 1), Outcome.REJECT, null);
        expireAll();
        List<Message> sent = send(1);

        assertThat(node.work(GROUP)).isEqualTo(sent);
    }

    @Test
    void newMessagesAtOffsetsThatWereCutBeforeTheStartAreJobsEvenWhenTheyAreCarried() throws IOException {
        send(3);
        node.group(GROUP, "start", "now");
        node.repairFirstBatch(node.log(), RepairPlan.Mode.CUT);
        List<Message> sent = send(2);
        assertThat(node.progress(GROUP).lag()).isEqualTo(2);
        node.release(node.claim(GROUP, 2), Outcome.REJECT, null);
        expireAll();

        node.loseOffsets();

        assertThat(node.work(GROUP)).isEqualTo(sent);
    }

    @Test
    void aPurgedPartitionBeginsAtItsFirstMessage() {
        send(3);
        node.group(GROUP, "start", "now");
        node.catalog.purgeTopic(FIRST, FIRST);
        List<Message> sent = send(2);

        assertThat(node.work(GROUP)).isEqualTo(sent);
    }

    @Test
    void aGroupThatLosesItsLastOptionStillProtectsItsJobs() {
        node.group(GROUP);
        List<Message> sent = send(2);
        node.groups.update(CarryNode.name(GROUP), Map.of(), Set.of("pause_after"), 0);
        expire();

        assertThat(node.work(GROUP)).isEqualTo(sent);
    }

    @Test
    void theTimeOfAnEarlierReleaseBecomesOffsets() {
        send(1);
        groupInTheCatalog(node.wallMillis * 1_000);
        List<Message> sent = send(2);

        node.starts.bringUpToDate();

        assertThat(node.topic().groups().get(0).startIn(node.log().spec()).offset())
                .isOne();
        assertThat(node.work(GROUP)).isEqualTo(sent);
    }

    @Test
    void aStartThatAnEarlierReleaseLeftInTheFutureDropsNothing() {
        clockAheadWhile(() -> groupInTheCatalog(node.wallMillis * 1_000));
        List<Message> sent = send(2);

        node.starts.bringUpToDate();

        assertThat(node.work(GROUP)).isEqualTo(sent);
    }

    @Test
    void aGroupThatAnotherBrokerCreatesStopsADeletionThatWasDecided() {
        List<Message> sent = send(3);
        node.beforeDeleting = () -> {
            groupInTheCatalog(GroupOptions.FIRST);
            assertThat(node.progress(GROUP).lag()).isEqualTo(3);
        };

        expire();

        assertThat(node.work(GROUP)).isEqualTo(sent);
        assertThat(node.progress(GROUP).lost()).isZero();
    }

    @Test
    void anOffsetThatAnotherBrokerDeletesStopsADeletionThatWasDecided() {
        node.group(GROUP);
        List<Message> sent = send(3);
        node.work(GROUP);
        node.beforeDeleting = () -> {
            node.store.offsets.delete(node.log().spec(), new ConsumerKey(ConsumerKey.Kind.CONSUMER_GROUP, 0));
            assertThat(node.progress(GROUP).lag()).isEqualTo(3);
        };

        expire();

        assertThat(node.work(GROUP)).isEqualTo(sent);
        assertThat(node.progress(GROUP).lost()).isZero();
    }

    @Test
    void aNewGroupWaitsForADeletionThatHasBegunAndCountsNoLoss() throws Exception {
        send(3);
        var lag = new CompletableFuture<Long>();
        var asking = new Thread(() -> lag.complete(node.progress(GROUP).lag()));

        node.openLogs.rewindLock(node.log().spec()).stamp().ifValid(() -> {
            groupInTheCatalog(GroupOptions.FIRST);
            asking.start();
            Awaitility.await()
                    .atMost(Duration.ofMinutes(1))
                    .until(() -> lag.isDone() || asking.getState() == Thread.State.TIMED_WAITING);
            node.deleteAllSegments(node.log());
        });

        assertThat(lag.get(1, TimeUnit.MINUTES)).isZero();
        assertThat(node.work(GROUP)).isEmpty();
        assertThat(node.progress(GROUP).lost()).isZero();
    }

    @Test
    void aGroupWithoutRecordsStillCountsLostCarriedJobsWhenTheReportsAreGone() throws IOException {
        node.send("reminder", node.wallMillis + DAY.toMillis());
        expireAll();
        clockAheadWhile(() -> node.group(GROUP));
        node.repairFirstBatch(node.carryLog(), RepairPlan.Mode.CUT);
        assertThat(node.progress(GROUP).lost()).isOne();
        node.starts.bringUpToDate();
        assertThat(node.progress(GROUP).lost()).isOne();

        node.loseReports();

        assertThat(node.store.reports.list()).noneMatch(report -> report.partition() != null);
        assertThat(node.progress(GROUP).lost()).isOne();
    }
}

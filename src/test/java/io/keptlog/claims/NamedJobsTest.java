// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.mockito.AdditionalAnswers.delegatesTo;
import static org.mockito.ArgumentMatchers.any;
import static org.mockito.ArgumentMatchers.anyLong;
import static org.mockito.Mockito.doReturn;
import static org.mockito.Mockito.mock;
import static org.mockito.Mockito.when;

import io.keptlog.claims.state.Change;
import io.keptlog.claims.state.JobHistory;
import io.keptlog.claims.state.OffsetRanges;
import io.keptlog.claims.state.SkipHistory;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.Durability;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.claims.ClaimCall;
import io.keptlog.domain.claims.ClaimCall.Release.Outcome;
import io.keptlog.domain.claims.Decided;
import io.keptlog.domain.claims.Grant;
import io.keptlog.domain.claims.GroupOptions;
import io.keptlog.domain.claims.JobEnd;
import io.keptlog.domain.claims.JobStatus;
import io.keptlog.domain.claims.Skip;
import io.keptlog.domain.message.BatchBuilder;
import io.keptlog.domain.message.BufferPool;
import io.keptlog.domain.message.EventAttributes;
import io.keptlog.domain.message.JobOptions;
import io.keptlog.domain.message.Slice;
import io.keptlog.domain.message.TaskName;
import io.keptlog.storage.PartitionLog;
import io.keptlog.storage.SyncTarget;
import io.keptlog.system.harness.Await;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.function.IntFunction;
import java.util.stream.LongStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/** A name is one job at a time. Many sends of it give one run, and that run begins after the last of them. */
class NamedJobsTest {
    private static final BufferPool POOL = new BufferPool();

    private final ClaimsNode node =
            new ClaimsNode(1, Durability.PERSISTED, TestOptions.group("order", GroupOptions.Order.NONE));

    @AfterEach
    void close() {
        node.close();
    }

    private static EventAttributes unique(String name) {
        return EventAttributes.NONE.withJobOptions(JobOptions.parse(null, name, null));
    }

    private static EventAttributes replace(String name) {
        return EventAttributes.NONE.withJobOptions(JobOptions.parse(null, null, name));
    }

    private static EventAttributes expiring(String expires, String name) {
        return EventAttributes.NONE.withJobOptions(JobOptions.parse(expires, name, null));
    }

    private static EventAttributes keyed(String key, EventAttributes job) {
        return job.withKey(key.getBytes(UTF_8));
    }

    private EventAttributes after(long millis, EventAttributes job) {
        return job.withDeliverAt(node.wallMillis + millis);
    }

    private static EventAttributes ofTask(String task, EventAttributes job) {
        return job.with(new EventAttributes(null, null, List.of(TaskName.header(task))));
    }

    private void send(EventAttributes... jobs) {
        send(jobs.length, i -> jobs[i]);
    }

    private void send(int count, IntFunction<EventAttributes> job) {
        for (int from = 0; from < count; from += 5_000) {
            try (var batch = new BatchBuilder(POOL, 1024)) {
                for (int i = from; i < Math.min(count, from + 5_000); i++) {
                    batch.attributes(job.apply(i));
                    batch.begin();
                    batch.payload(new byte[1], 0, 1);
                    batch.end(0, 1, 0);
                }
                node.log.append(batch.build(), Deadline.inMillis(60_000));
            }
        }
    }

    private List<Long> drain() {
        var ran = new ArrayList<Long>();
        for (Grant claim = node.claim(100); claim.offsets().length > 0; claim = node.claim(100)) {
            LongStream.of(claim.offsets()).forEach(ran::add);
            node.ack(claim);
        }
        return ran;
    }

    private JobStatus status(long offset) {
        return node.call(
                new ClaimCall.FindJob(offset, new ClaimCall.FindJob.Message(null, 1, 0, 0, null, true), false));
    }

    private Decided cancel(String task, String name) {
        return node.call(new ClaimCall.CancelName(task, name, false, null));
    }

    private static Skip gaveWayTo(long survivor) {
        return new Skip(Skip.Cause.GAVE_WAY, survivor);
    }

    @Test
    void aUniqueJobGivesWayAndAReplacingJobStaysWithinItsTask() {
        send(unique("a"), replace("b"), unique("a"), replace("b"), ofTask("t", unique("a")), ofTask("t", replace("b")));
        send(ofTask("ta", unique("b")), ofTask("t", unique("ab")), unique("b"));

        assertThat(drain()).containsExactly(0L, 3L, 4L, 5L, 6L, 7L);
        node.kill();
        assertThat(status(1).skip()).isEqualTo(gaveWayTo(3));
        node.restart(false);
        assertThat(status(2).end()).isEqualTo(JobEnd.SKIPPED);
        assertThat(status(2).skip()).isEqualTo(gaveWayTo(0));
        assertThat(status(8).skip()).isEqualTo(gaveWayTo(3));
        assertThat(status(3).end()).isEqualTo(JobEnd.DONE);
        assertThat(node.counts().balance().skipped()).isEqualTo(3);
    }

    @ParameterizedTest
    @ValueSource(strings = {"running", "RETRY", "RETURN"})
    void aJobThatHasBegunHoldsItsNameAndOneJobWaitsBehindIt(String how) {
        send(unique("a"));
        Grant claim = node.claim(1);
        if (!how.equals("running")) {
            node.release(claim, Outcome.valueOf(how));
        }
        send(1_000, i -> unique("a"));
        assertThat(status(1_000).skip()).isEqualTo(gaveWayTo(1));
        node.restart(false);
        node.passes(10_000);

        Grant holder = how.equals("running") ? claim : node.claim(10);
        assertThat(holder.offsets()).containsExactly(0);
        node.kill();
        assertThat(node.claim(10).offsets()).isEmpty();
        node.ack(holder);
        assertThat(drain()).containsExactly(1L);
    }

    @Test
    void aJobThatWaitsForItsRunningNamesakeHasNoAge() {
        send(unique("a"));
        assertThat(node.claim(1).offsets()).containsExactly(0);
        send(unique("a"));

        assertThat(node.progress().backlog().firstOffset()).isEqualTo(2);
    }

    @ParameterizedTest
    @EnumSource(GroupOptions.Order.class)
    void noClaimHasTwoJobsOfOneName(GroupOptions.Order order) {
        node.set(TestOptions.group("order", order));
        send(keyed("acme", unique("a")));
        node.release(node.claim(1), Outcome.RETURN);
        send(keyed("acme", unique("a")));

        assertThat(node.claim(10).offsets()).containsExactly(0);
        assertThat(node.claim(10).offsets()).isEmpty();
    }

    @Test
    void aReceivedMessageHoldsItsNameAndIsNotReceivedAgainOnceItIsReplaced() {
        node.set(QueueClient.options(false));
        var queue = new QueueClient(node);
        send(replace("a"));
        assertThat(queue.receive(10, 5_000).offsets()).containsExactly(0);
        send(replace("a"));

        assertThat(queue.receive(10, 5_000).offsets()).isEmpty();
        node.passes(6_000);
        assertThat(queue.receive(10, 5_000).offsets()).containsExactly(1);
        assertThat(status(0).skip()).isEqualTo(gaveWayTo(1));
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void aReplacedJobGetsNoFurtherTry(boolean failsBeforeTheSend) {
        send(replace("price"));
        Grant ten = node.claim(1);
        if (failsBeforeTheSend) {
            node.release(ten, Outcome.RETRY);
        }
        send(replace("price"));
        if (!failsBeforeTheSend) {
            assertThat(node.claim(1).offsets()).isEmpty();
            node.release(ten, Outcome.RETRY);
        }

        assertThat(drain()).containsExactly(1L);
        node.passes(60_000);
        assertThat(drain()).isEmpty();
        assertThat(status(0).skip()).isEqualTo(gaveWayTo(1));
    }

    @ParameterizedTest
    @ValueSource(strings = {"kill", "restart", "reset"})
    void aJobThatWasReplacedWhileItRanStaysSoWhenTheNewerOneIsCancelled(String how) {
        send(replace("a"));
        Grant running = node.claim(1);
        send(replace("a"), replace("a"));
        assertThat(cancel(null, "a").count()).isOne();

        switch (how) {
            case "kill" -> node.kill();
            case "restart" -> node.restart(false);
            default -> node.call(new ClaimCall.Repeat(0, false, false));
        }
        if (!how.equals("reset")) {
            node.release(running, Outcome.RETURN);
        }

        assertThat(drain()).isEmpty();
        assertThat(status(0).skip()).isEqualTo(gaveWayTo(2));
    }

    @Test
    void aDeadLetterHoldsNothingByItsNameAndWaitsForTheRunningJobWhenItIsRetried() {
        node.set(TestOptions.group());
        send(keyed("a", unique("a")));
        node.release(node.claim(1), Outcome.REJECT);
        send(unique("a"));

        Grant next = node.claim(10);
        assertThat(next.offsets()).containsExactly(1);
        node.decide(ClaimCall.Decide.Action.RETRY, ClaimsNode.named(0));
        assertThat(node.claim(10).offsets()).isEmpty();
        node.ack(next);
        assertThat(drain()).containsExactly(0L);
    }

    @Test
    void aNameBelongsToItsKeyAndCancellingCoversAllKeys() {
        send(keyed("acme", unique("a")), keyed("globex", unique("a")), unique("a"));
        send(keyed("a", unique("a")), keyed("globex", unique("a")));

        assertThat(LongStream.range(0, 5).mapToObj(offset -> status(offset).survivor()))
                .containsExactly(null, null, null, 2L, 1L);
        assertThat(cancel(null, "a").count()).isEqualTo(3);
    }

    @Test
    void aNameIsNoKeyForTurnsOrLimits() {
        node.set(TestOptions.group("order", GroupOptions.Order.NONE, "fair", true, "maxInFlightPerKey", 1));
        send(3, i -> EventAttributes.NONE);
        send(20, i -> keyed("doc-" + i, unique("doc-" + i)));
        assertThat(node.claim(3).offsets()).containsExactly(0, 1, 2);

        send(keyed("doc-0", EventAttributes.NONE));
        assertThat(node.claim(100).offsets()).contains(3, 23);
    }

    @ParameterizedTest
    @EnumSource(names = {"NONE", "KEY"})
    void theJobsOfAnEarlierFormatFollowTheRulesOnceTheUpgradeHasEnded(GroupOptions.Order order) {
        node.set(TestOptions.group("order", order));
        node.catalog.upgrading(true);
        var running = new ArrayList<Grant>();
        for (int i = 0; i < 40; i++) {
            send(unique("a").keyedByName());
            running.add(node.claim(1));
        }
        running.removeIf(Grant::isEmpty);
        node.restart(false);
        node.catalog.upgrading(false);

        send(1_000, i -> unique("a"));
        for (Grant claim : running.reversed()) {
            assertThat(node.claim(10).offsets()).isEmpty();
            node.ack(claim);
            node.kill();
        }

        assertThat(drain()).containsExactly((long) running.size());
    }

    @Test
    void aUniqueJobGivesWayOnlyToOneThatIsDueNoLater() {
        send(after(5_000, unique("a")), unique("a"), after(6_000, unique("a")));
        // The job at 3 is replaced, so the job at 5 must not give way to it.
        send(unique("c"), after(5_000, replace("c")), unique("c"));

        assertThat(drain()).containsExactly(1L, 5L);
        node.passes(6_000);
        assertThat(drain()).containsExactly(0L, 4L);
    }

    @ParameterizedTest
    @ValueSource(strings = {"kill", "restart", "reset", "delay"})
    void theSurvivorTakesTheLaterExpiry(String how) {
        send(expiring("5s", "a"), expiring("5s", "b"), expiring("1m", "c"), expiring("5s", "d"));
        send(expiring("1m", "a"), unique("b"), expiring("5s", "c"), expiring("10s", "d"));
        assertThat(node.counts().balance().skipped()).isEqualTo(4);

        switch (how) {
            case "kill" -> node.kill();
            case "restart" -> node.restart(false);
            case "reset" -> node.call(new ClaimCall.Repeat(0, false, false));
            default -> node.set(TestOptions.with(node.options(), "delayMillis", 1L));
        }
        node.passes(20_000);

        assertThat(drain()).containsExactly(0L, 1L, 2L);
        assertThat(status(3).skip()).isEqualTo(new Skip(Skip.Cause.EXPIRED, null));
    }

    @Test
    void aJobLeadsToItsLastSurvivor() {
        for (int i = 0; i < 60; i++) {
            send(after(5_000, replace("a")));
            assertThat(status(i).open()).isNotNull();
        }

        assertThat(status(0).skip()).isEqualTo(gaveWayTo(59));
    }

    @ParameterizedTest
    @ValueSource(ints = {100_000, 700_000})
    void whatIsKnownOfEndedJobsShrinksWhileMemoryIsShort(int memoryBytes) {
        send(10_001, i -> unique("a"));
        assertThat(drain()).containsExactly(0L);
        node.memoryBytes = memoryBytes;
        node.restart(false);
        assertThat(status(1).skip()).isEqualTo(gaveWayTo(0));

        for (int ticks = 0; ticks < 10; ticks++) {
            node.tick();
        }

        assertThat(status(1).skip()).isEqualTo(new Skip(Skip.Cause.GAVE_WAY, null));
        assertThat(status(10_000).skip()).isEqualTo(gaveWayTo(0));
        send(5_000, i -> EventAttributes.NONE);
        assertThat(node.claim(1_000).offsets()).hasSize(1_000);
    }

    @Test
    void aUniqueJobDoesNotGiveWayToOneWhoseMessageIsGone() {
        send(after(5_000, unique("a")));
        assertThat(drain()).isEmpty();
        node.log.sealActive(Deadline.inMillis(60_000));
        node.log.deleteSegments(1, Slice.Gap.Reason.RETENTION);
        node.passes(5_000);
        send(unique("a"));

        assertThat(node.counts().balance().skipped()).isZero();
        assertThat(drain()).containsExactly(1L);
    }

    @Test
    void aUniqueJobDoesNotGiveWayToOneWhoseMessageARepairHasRemoved() {
        send(after(5_000, unique("a")), EventAttributes.NONE);
        assertThat(drain()).containsExactly(1L);
        node.restart(false);
        node.holes.put(0L, Slice.Gap.Reason.DELETION);
        node.passes(5_000);
        send(unique("a"));

        assertThat(node.counts().balance().skipped()).isZero();
        assertThat(drain()).containsExactly(2L);
    }

    @ParameterizedTest
    @ValueSource(strings = {"kill", "restart", "order"})
    void aDelayedJobIsReplacedAlsoAfterItsGroupWasLoadedAgain(String how) {
        send(600, i -> after(5_000, replace("user-" + i)));
        send(EventAttributes.NONE);
        assertThat(drain()).containsExactly(600L);
        if (how.equals("kill")) {
            node.kill();
        } else {
            node.restart(false);
            node.set(how.equals("order") ? TestOptions.group() : node.options());
        }
        send(600, i -> after(8_000, replace("user-" + i)));
        node.passes(6_000);

        assertThat(drain()).isEmpty();
        node.passes(2_000);
        assertThat(drain()).hasSize(600).startsWith(601L);
    }

    @Test
    void theGroupReadsToTheEndOfABacklogBeforeAReceiveGetsANamedJob() {
        node.set(QueueClient.options(false));
        send(replace("a"), unique("b"));
        send(40_000, i -> EventAttributes.NONE);
        send(replace("a"), unique("b"));

        assertThat(new QueueClient(node).receive(2, 5_000).offsets()).containsExactly(1, 2);
        assertThat(status(40_003).skip()).isEqualTo(gaveWayTo(1));
    }

    @Test
    void theGroupsOwnDelayDoesNotHideALaterSend() {
        node.set(TestOptions.group("delayMillis", 5_000L));
        send(replace("a"));
        node.passes(4_000);
        send(600, i -> EventAttributes.NONE);
        send(replace("a"));
        node.passes(2_000);

        assertThat(drain()).isEmpty();
    }

    @Test
    void aNameShowsItsWaitingJobDuringTheGroupsDelay() {
        node.set(TestOptions.group("delayMillis", 5_000L));
        send(EventAttributes.NONE);
        assertThat(drain()).isEmpty();
        send(unique("a"), unique("a"));

        assertThat(node.call(new ClaimCall.FindName(null, "a", null)).offset()).isEqualTo(1);
    }

    @Test
    void aJobReplacesAnotherOnlyOnceItIsOnStableStorage() {
        send(replace("a"), replace("a"));
        assertThat(node.log.status().persistedEnd()).isZero();

        assertThat(node.claim(2).offsets()).containsExactly(1);
        assertThat(node.log.status().persistedEnd()).isEqualTo(2);
    }

    @Test
    void bothJobsRunIfTheLogCannotBeSynced() {
        SyncTarget failing = mock(SyncTarget.class);
        when(failing.awaitPersisted(anyLong(), any()))
                .thenThrow(new KeptlogException(ErrorCode.SYNC_FAILED, "The disk has failed."));
        node.log = mock(PartitionLog.class, delegatesTo(node.log));
        doReturn(failing).when(node.log).syncTarget();
        send(replace("a"), unique("b"), unique("b"), replace("a"));

        assertThat(drain()).containsExactly(0L, 1L, 3L);
    }

    @Test
    void scatteredReplacingSendsWriteLittleWhileMemoryIsShort() {
        int reminders = 40_000;
        var random = new Random(1);
        IntFunction<EventAttributes> reminder = i -> after(1_000 + random.nextInt(1 << 30), replace("order-" + i));
        send(reminders, reminder);
        // One count reads only for a limited time.
        Await.until("all are read", Duration.ofMinutes(1), () -> node.counts().scheduled() == reminders);
        // The reminders fit, but not beside a second copy of their pages.
        node.memoryBytes = 3_300_000;
        node.restart(false);
        long before = node.writtenBytes();

        for (int i = 0; i < 100; i++) {
            send(5, _ -> reminder.apply(random.nextInt(reminders)));
            assertThat(drain()).isEmpty();
        }

        assertThat(drain()).isEmpty();
        assertThat(node.counts().balance().skipped()).isEqualTo(500);
        assertThat(node.writtenBytes() - before).isLessThan(500 * 4_000);
        node.passes(1L << 31);
        assertThat(drain()).hasSize(reminders).doesNotHaveDuplicates();
    }

    @Test
    void aShortageOfMemoryLosesNoLastSend() {
        node.memoryBytes = 100_000;
        node.restart(false);
        send(12_000, i -> replace("user-" + i % 4_000));

        assertThat(drain()).containsAll(LongStream.range(8_000, 12_000).boxed().toList());
    }

    @Test
    void aBacklogOfReplacingSendsLeavesOneRunForEachNameAndPushesNoOtherEndOut() {
        node.memoryBytes = 8 << 20;
        node.restart(false);
        send(EventAttributes.NONE, EventAttributes.NONE, unique("early"));
        node.call(new ClaimCall.CancelJobs(new long[] {0}));
        // Every fourth job has no name, so that the jobs that give way are scattered.
        send(60_000, i -> i % 4 == 3 ? EventAttributes.NONE : replace("doc-" + i % 1_000));

        assertThat(drain()).hasSize(2 + 15_000 + 750);
        node.restart(false);
        assertThat(LongStream.range(0, 7).mapToObj(offset -> status(offset).end()))
                .containsExactly(
                        JobEnd.SKIPPED,
                        JobEnd.DONE,
                        JobEnd.DONE,
                        JobEnd.SKIPPED,
                        JobEnd.SKIPPED,
                        JobEnd.SKIPPED,
                        JobEnd.DONE);
        assertThat(status(0).skip()).isNull();
        assertThat(status(3).skip()).isEqualTo(new Skip(Skip.Cause.GAVE_WAY, null));
        assertThat(status(59_001).skip()).isEqualTo(gaveWayTo(60_001));
        assertThat(node.call(new ClaimCall.ListEnded(JobEnd.DONE, 0, 12, 10)).offsets())
                .containsExactly(10, 6, 2, 1);
        assertThat(node.call(new ClaimCall.Repeat(0, false, true)).forgotten()).isZero();
        assertThat(node.offsets.claims(node.spec, 0).replay().records().stream()
                        .mapToLong(record -> record.size())
                        .sum())
                .isLessThan(200_000);
    }

    @Test
    void aFullHistoryCallsAJobWithANameFinishedInsteadOfDone() {
        var history = new JobHistory();
        history.replace(new Change.History(0, 0, List.of()));
        long second = SkipHistory.BLOCK_OFFSETS + 1;
        SkipHistory.changesFor(OffsetRanges.of(1, second), Skip.Cause.EXPIRED).forEach(history.skips::add);
        history.skips.forgetBefore(history.skips.trimmedTo(1, Long.MAX_VALUE).offset());
        history.add(List.of(new JobHistory.Span(2, 3, JobHistory.Outcome.DONE)));

        assertThat(LongStream.of(1, 2, second, second + 1).mapToObj(history::mayHaveForgottenSkip))
                .containsExactly(true, false, false, false);
        assertThat(history.skips.find(second)).isEqualTo(new Skip(Skip.Cause.EXPIRED, null));
        assertThat(history.rangedEnd()).isEqualTo(SkipHistory.BLOCK_OFFSETS);
    }

    @Test
    void cancellingANameEndsItsWaitingJobsEvenBehindABacklog() {
        send(unique("a"));
        Grant running = node.claim(1);
        send(keyed("acme", unique("a")));
        node.release(node.claim(1), Outcome.RETRY);
        send(after(5_000, unique("a")), ofTask("t", unique("a")), unique("b"));
        send(2_000, i -> after(60_000, EventAttributes.NONE));
        send(unique("a"));

        assertThat(cancel(null, "a")).isEqualTo(new Decided(3, null, null));
        node.kill();
        node.ack(running);
        node.passes(10_000);
        assertThat(drain()).containsExactly(3L, 4L);
        assertThat(status(2).skip()).isNull();
        assertThat(cancel(null, "a").count()).isZero();
    }

    @Test
    void afterAResetTheGroupDecidesAgainByOffsetAndACancelledNameStaysCancelled() {
        send(replace("a"), unique("b"), replace("a"), unique("b"), replace("c"), replace("c"), unique("c"));
        assertThat(cancel(null, "c").count()).isOne();
        assertThat(drain()).containsExactly(1L, 2L);
        send(replace("a"));
        assertThat(node.counts().balance().open()).isOne();

        node.call(new ClaimCall.Repeat(0, false, false));
        node.kill();
        assertThat(drain()).containsExactly(1L, 7L);
        assertThat(status(2).skip()).isEqualTo(gaveWayTo(7));
        node.call(new ClaimCall.Repeat(0, true, false));
        assertThat(drain()).containsExactly(1L, 5L, 7L);
    }

    @Test
    void aResetRunsTheSurvivorOfASendAlthoughItLiesBeforeThatTime() {
        send(EventAttributes.NONE, unique("a"), EventAttributes.NONE);
        node.passes(1_000);
        send(unique("a"));
        assertThat(drain()).containsExactly(0L, 1L, 2L);

        node.call(new ClaimCall.Repeat(node.wallMillis * 1_000, false, false));
        node.kill();

        assertThat(drain()).containsExactly(1L);
        assertThat(status(3).skip()).isEqualTo(gaveWayTo(1));
    }

    @Test
    void aJobThatGaveWayStaysSkippedInAResetLongAfterItsSurvivorIsForgotten() {
        send(after(60_000, replace("reminder")), after(60_000, replace("reminder")));
        assertThat(cancel(null, "reminder").count()).isOne();
        send(10_002, i -> unique("other"));
        assertThat(drain()).containsExactly(2L);

        node.call(new ClaimCall.Repeat(0, false, false));
        node.restart(false);
        node.passes(61_000);

        assertThat(status(0).skip()).isEqualTo(new Skip(Skip.Cause.GAVE_WAY, null));
        assertThat(drain()).containsExactly(2L);
    }

    @Test
    void aNewMessageAtTheOffsetOfAJobThatGaveWayIsAJob() {
        node.produce("k");
        send(unique("a"), unique("a"));
        node.keys.addAll(List.of("lost", "lost"));
        assertThat(drain()).containsExactly(0L, 1L);
        node.call(new ClaimCall.Repeat(0, false, false));

        node.cutPower(1);
        assertThat(status(0).open()).isNotNull();
        send(unique("b"), unique("c"));
        node.passes(2 * ClaimsNode.LEASE);

        assertThat(drain()).containsExactly(0L, 1L, 2L);
    }
}

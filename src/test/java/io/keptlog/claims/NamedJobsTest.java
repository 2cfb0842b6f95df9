// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims;

import static org.assertj.core.api.Assertions.assertThat;
import static org.mockito.AdditionalAnswers.delegatesTo;
import static org.mockito.ArgumentMatchers.any;
import static org.mockito.ArgumentMatchers.anyLong;
import static org.mockito.Mockito.doReturn;
import static org.mockito.Mockito.mock;
import static org.mockito.Mockito.when;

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
import java.util.ArrayList;
import java.util.List;
import java.util.function.IntFunction;
import java.util.stream.LongStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Many sends of one name give one run, and that run begins after the last of them. */
class NamedJobsTest {
    private static final BufferPool POOL = new BufferPool();

    private final ClaimsNode node =
            new ClaimsNode(1, Durability.PERSISTED, TestOptions.group("order", GroupOptions.Order.NONE));

    @AfterEach
    void close() {
        node.close();
    }

    private static EventAttributes unique(String name) {
        return EventAttributes.NONE
                .withJobOptions(JobOptions.parse(null, name, null))
                .keyedByName();
    }

    private static EventAttributes replace(String name) {
        return EventAttributes.NONE
                .withJobOptions(JobOptions.parse(null, null, name))
                .keyedByName();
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
        return node.call(new ClaimCall.CancelName(task, name, false));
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
    @ValueSource(strings = {"running", "RETRY", "RETURN", "REJECT"})
    void aJobThatAClaimHasHadNeverCounts(String how) {
        send(unique("a"), replace("b"));
        Grant claim = node.claim(2);
        if (!how.equals("running")) {
            node.release(claim, Outcome.valueOf(how));
        }
        send(unique("a"), replace("b"));

        assertThat(node.claim(4).offsets()).contains(2, 3);
        assertThat(node.counts().balance().skipped()).isZero();
    }

    @Test
    void aUniqueJobGivesWayOnlyToOneThatIsDueNoLaterAndCannotExpire() {
        EventAttributes expiring = unique("b").withJobOptions(JobOptions.parse("1h", "b", null));
        send(after(5_000, unique("a")), unique("a"), after(6_000, unique("a")), expiring, unique("b"), expiring);
        // The job at 6 is replaced, so the job at 8 must not give way to it.
        send(unique("c"), after(5_000, replace("c")), unique("c"));

        assertThat(drain()).containsExactly(1L, 3L, 4L, 8L);
        node.passes(6_000);
        assertThat(drain()).containsExactly(0L, 7L);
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
        history.skips.forgetBefore(history.skips.trimmedTo(1).offset());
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
        send(unique("a"));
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
    void aResetRunsAUniqueJobWhoseSurvivorLiesBeforeIt() {
        send(unique("a"));
        node.passes(1_000);
        send(unique("a"));
        assertThat(drain()).containsExactly(0L);

        node.call(new ClaimCall.Repeat(node.wallMillis * 1_000, false, false));
        assertThat(drain()).containsExactly(1L);
        assertThat(status(1).end()).isEqualTo(JobEnd.DONE);
    }
}

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims;

import static io.keptlog.domain.claims.ClaimCall.Decide.Action.RETRY;
import static io.keptlog.domain.claims.ClaimCall.Decide.Action.SKIP;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.tuple;

import io.keptlog.claims.state.ClaimTable;
import io.keptlog.claims.state.JobHistory;
import io.keptlog.claims.state.SkipHistory;
import io.keptlog.claims.steps.ClaimMemory;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.Durability;
import io.keptlog.domain.claims.BatchCounts;
import io.keptlog.domain.claims.ClaimCall;
import io.keptlog.domain.claims.ClaimCall.Release.Outcome;
import io.keptlog.domain.claims.Grant;
import io.keptlog.domain.claims.GroupOptions;
import io.keptlog.domain.claims.JobEnd;
import io.keptlog.domain.claims.JobPage;
import io.keptlog.domain.claims.JobState;
import io.keptlog.domain.claims.JobStatus;
import io.keptlog.domain.message.JobOptions;
import io.keptlog.domain.message.Slice.Gap;
import java.util.List;
import java.util.stream.LongStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** A last job waits for exactly as long as its batch has open jobs, and knows how they have ended. */
class BatchesTest {
    private final ClaimsNode node = new ClaimsNode(1, Durability.PERSISTED, GroupOptions.DEFAULT);

    @AfterEach
    void close() {
        node.close();
    }

    private JobStatus last(long offset, int total) {
        return node.call(
                new ClaimCall.FindJob(offset, new ClaimCall.FindJob.Message(null, 10, 0, 0, total, null), false));
    }

    /** Asks as for a job whose message is gone. */
    private JobStatus withoutMessage(long offset) {
        return node.call(new ClaimCall.FindJob(offset, null, false));
    }

    private static List<BatchCounts> batches(Grant claim) {
        return claim.pastOrNone().batches();
    }

    private void skip(LongStream offsets) {
        node.decide(SKIP, ClaimsNode.named(offsets.toArray()));
    }

    @Test
    void aLastJobRunsWhenTheOthersAreDoneDeadSkippedOrLost() {
        node.produceBatch("a", "b", "c", "d", "e");
        assertThat(last(4, 4).open().state()).isEqualTo(JobState.HELD);
        assertThat(last(4, 4).batch()).isEqualTo(new BatchCounts(0, 4, 0, 4));

        node.ack(node.claim(1));
        node.release(node.claim(1), Outcome.REJECT);
        skip(LongStream.of(2));
        node.kill();
        assertThat(last(4, 4).batch()).isEqualTo(new BatchCounts(0, 4, 2, 1));
        assertThat(node.list(ClaimsNode.all(JobState.HELD)))
                .extracting(JobPage.Listed::offset)
                .containsExactly(4L);
        assertThat(node.counts().held()).isEqualTo(1);
        assertThat(node.counts().heldByKey()).isZero();
        assertThat(node.decide(RETRY, ClaimsNode.named(4))).isZero();

        node.holes.put(3L, Gap.Reason.DAMAGE);
        Grant claim = node.claim(9);
        assertThat(claim.offsets()).containsExactly(4);
        assertThat(claim.deliveries()).containsExactly(1);
        assertThat(batches(claim)).containsExactly(new BatchCounts(0, 4, 3, 0));
        node.ack(claim);
        assertThat(last(4, 4).batch()).isEqualTo(new BatchCounts(0, 4, 3, 0));
    }

    @Test
    void aReplayKnowsTheEndsInTheGroupsVeryFirstRecord() {
        node.produceBatch("a", "b", "c");
        skip(LongStream.of(0, 1));
        node.kill();
        assertThat(batches(node.claim(9))).containsExactly(new BatchCounts(0, 2, 2, 0));
    }

    @Test
    void aWaitingLastJobHasNoPlaceInItsKeysOrderAndAFreeOneKeepsIts() {
        node.produceBatch("a", "k");
        node.produce("k");
        node.produceBatch("k");
        node.produce("k");
        Grant first = node.claim(1);
        Grant passing = node.claim(2);
        assertThat(passing.offsets()).containsExactly(2, 3);
        assertThat(batches(passing)).containsExactly(new BatchCounts(3, 0, 0, 0));

        node.ack(first);
        node.produce("k");
        node.ack(passing);
        node.kill();
        assertThat(node.claim(9).offsets()).containsExactly(4);
    }

    @Test
    void aLastJobNamesTheDeadLetterThatHoldsItsBatch() {
        node.produceBatch("a", "a", "b");
        node.release(node.claim(1), Outcome.REJECT);
        assertThat(node.claim(9).offsets()).isEmpty();
        assertThat(last(2, 2).open().heldBy()).isZero();

        skip(LongStream.of(0));
        assertThat(last(2, 2).open().heldBy()).isNull();
        node.ack(node.claim(9));
        assertThat(batches(node.claim(9))).containsExactly(new BatchCounts(0, 2, 1, 0));
    }

    @Test
    void aLastJobWaitsAgainForDeadJobsThatAreRetriedEvenIfTheyHaveItsKey() {
        node.set(node.options().withDeadLetterTopic(new GroupOptions.DeadLetterTopic(1, 1, 0, 0)));
        node.produceBatch("k", "k");
        node.release(node.claim(9), Outcome.REJECT);
        Grant running = node.claim(9);
        assertThat(running.offsets()).containsExactly(1);
        node.decide(RETRY, ClaimsNode.named(0));
        node.release(running, Outcome.RETURN);
        node.restart(false);
        Grant again = node.claim(9);
        assertThat(again.offsets()).containsExactly(0);

        node.release(again, Outcome.REJECT);
        node.release(node.claim(9), Outcome.REJECT);
        assertThat(node.decide(RETRY, ClaimsNode.all(JobState.DEAD))).isEqualTo(2);
        again = node.claim(9);
        assertThat(again.offsets()).containsExactly(0);
        assertThat(node.progress().lag()).isEqualTo(2);
        node.ack(again);
        assertThat(batches(node.claim(9))).containsExactly(new BatchCounts(0, 1, 0, 0));
    }

    @Test
    void aLastJobThatWaitsForAScheduledJobHasNoAgeUntilItIsFree() {
        node.produceBatch(List.of(node.wallMillis + 3_600_000, 0L), "a", "b");
        assertThat(node.progress().oldestDue()).isEqualTo(2);
        assertThat(node.call(new ClaimCall.CountMessages()).visible()).isZero();

        node.passes(3_600_000);
        node.ack(node.claim(9));
        assertThat(node.progress().backlog().dueMillis()).isEqualTo(node.wallMillis);
        assertThat(node.claim(9).offsets()).containsExactly(1);
    }

    @Test
    void aReceiveGetsTheLastJobAsSoonAsItMakesTheOtherOneADeadLetter() {
        node.set(node.options().with("maxDeliveries", 1));
        node.produceBatch("a", "b");
        var receive = new ClaimCall.Receive(ClaimsNode.USER, 10, Long.MAX_VALUE, 1_000);
        assertThat(node.call(receive).offsets()).containsExactly(0);
        assertThat(node.call(receive).offsets()).isEmpty();
        node.passes(2_000);
        assertThat(node.call(receive).offsets()).containsExactly(1);
    }

    @Test
    void theEndsOfABatchOutlastAFullHistoryAndTheirMessages() {
        node.produceBatch(List.of(0L, 0L, 0L, node.wallMillis + 60_000), "a", "b", "c", "d");
        skip(LongStream.of(1));
        node.ack(node.claim(9));
        int later = 2 * JobHistory.RANGES_MAX + 4;
        node.produce(new String[later]);
        skip(LongStream.range(0, later / 2).map(i -> 5 + 2 * i));
        node.restart(false);

        assertThat(LongStream.of(0, 1, 2, 5).mapToObj(this::withoutMessage))
                .extracting(JobStatus::end, JobStatus::holdsWithoutMessage)
                .containsExactly(
                        tuple(JobEnd.DONE, true),
                        tuple(JobEnd.SKIPPED, true),
                        tuple(JobEnd.DONE, true),
                        tuple(JobEnd.FINISHED, false));
        assertThat(last(3, 3).batch()).isEqualTo(new BatchCounts(0, 3, 1, 0));

        skip(LongStream.of(3));
        assertThat(last(3, 3).batch()).isNull();
    }

    @Test
    void anExpiredJobStaysFailedWhenItsMessageIsDeleted() {
        node.produce(List.of("a"), List.of(0L), JobOptions.NONE.withExpires(1_000));
        node.produce(List.of("b"), List.of(0L), JobOptions.NONE.asLastOf(1));
        node.passes(2_000);
        Grant running = node.claim(9);
        assertThat(batches(running)).containsExactly(new BatchCounts(0, 1, 1, 0));

        node.produce(new String[SkipHistory.BLOCK_OFFSETS]);
        node.log.sealActive(Deadline.inMillis(60_000));
        node.log.deleteSegments(Long.MAX_VALUE, Gap.Reason.RETENTION);
        node.release(running, Outcome.RETRY);
        // A stop makes a snapshot, which drops ends from the history, once the group has forgotten its claims.
        node.passes(ClaimTable.ENDED_KEPT_MILLIS + 1_000);
        node.restart(false);
        assertThat(withoutMessage(0).end()).isEqualTo(JobEnd.SKIPPED);

        skip(LongStream.of(1));
        assertThat(last(1, 1).batch()).isNull();
    }

    @Test
    void aGroupThatIsShortOfMemoryKeepsTheEndsFromBeforeItHasReadTheLastJob() {
        node.memoryBytes = ClaimMemory.GROUP_BYTES;
        node.restart(false);
        node.set(node.options()
                .with("onDeadLetter", GroupOptions.OnDeadLetter.SKIP)
                .with("pauseAfter", 0));
        int total = 8 * JobHistory.RANGES_MAX_SHORT;
        node.produceBatch(new String[total + 1]);
        Grant claim = node.claim(50);
        for (; batches(claim) == null; claim = node.claim(50)) {
            Long[] odd = LongStream.of(claim.offsets())
                    .filter(offset -> offset % 2 == 1)
                    .boxed()
                    .toArray(Long[]::new);
            node.release(claim, Outcome.REJECT, odd);
            node.ack(claim);
        }
        assertThat(batches(claim)).containsExactly(new BatchCounts(0, total, total / 2, 0));
    }

    @Test
    void aResetRepeatsTheBatchAndItsSkippedJobsStayFailed() {
        node.produceBatch("a", "b", "c");
        skip(LongStream.of(0));
        node.ack(node.claim(9));
        node.ack(node.claim(9));
        node.call(new ClaimCall.Repeat(GroupOptions.FIRST, false, false));
        assertThat(last(2, 2).batch()).isEqualTo(new BatchCounts(0, 2, 1, 1));

        Grant again = node.claim(9);
        assertThat(again.offsets()).containsExactly(1);
        node.ack(again);
        assertThat(batches(node.claim(9))).containsExactly(new BatchCounts(0, 2, 1, 0));
    }

    @Test
    void theJobsBeforeAGroupsStoredOffsetCountAsFailed() {
        node.produceBatch("a", "b", "c");
        node.offsets.store(node.spec, ClaimsNode.GROUP, 0);
        node.ack(node.claim(9));
        assertThat(batches(node.claim(9))).containsExactly(new BatchCounts(0, 2, 1, 0));
    }
}

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims;

import static io.keptlog.domain.claims.ClaimCall.Decide.Action.RETRY;
import static io.keptlog.domain.claims.ClaimCall.Decide.Action.SKIP;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.claims.state.ClaimTable;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.Durability;
import io.keptlog.domain.claims.ClaimCall;
import io.keptlog.domain.claims.ClaimCall.Release.Outcome;
import io.keptlog.domain.claims.Grant;
import io.keptlog.domain.claims.GroupOptions;
import io.keptlog.domain.claims.JobEnd;
import io.keptlog.domain.claims.JobState;
import io.keptlog.domain.claims.JobStatus;
import io.keptlog.domain.claims.Skip;
import io.keptlog.domain.message.BatchBuilder;
import io.keptlog.domain.message.BufferPool;
import io.keptlog.domain.message.EventAttributes;
import io.keptlog.domain.message.JobOptions;
import io.keptlog.system.harness.Await;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.IntFunction;
import java.util.stream.LongStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A job that has not begun in time is skipped, and no other job is. */
class ExpiringJobsTest {
    private static final int PAIRS = Integer.getInteger("expiring.pairs", 25_000);
    private static final long EXPIRES = 10_000;
    private static final EventAttributes EXPIRING =
            EventAttributes.NONE.withJobOptions(JobOptions.NONE.withExpires(EXPIRES));

    private final ClaimsNode node = new ClaimsNode(1, Durability.PERSISTED, GroupOptions.DEFAULT);

    @AfterEach
    void close() {
        node.close();
    }

    private void send(int count, IntFunction<EventAttributes> attributes) {
        try (var batch = new BatchBuilder(BufferPool.UNPOOLED, 64 * count)) {
            for (int i = 0; i < count; i++) {
                batch.attributes(attributes.apply(i));
                batch.begin();
                batch.end(0, 1, node.wallMillis * 1_000);
            }
            node.log.append(batch.build(), Deadline.inMillis(60_000));
        }
    }

    private void send(int count) {
        send(count, i -> EXPIRING);
    }

    private JobStatus status(long offset) {
        return node.call(new ClaimCall.FindJob(offset, null, false));
    }

    private void assertExpired(long... offsets) {
        for (long offset : offsets) {
            assertThat(status(offset).end()).as("job %d", offset).isEqualTo(JobEnd.SKIPPED);
            assertThat(status(offset).skip()).isEqualTo(new Skip(Skip.Cause.EXPIRED, null));
        }
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void aJobRunsUntilItsTimeAndNotAfterwards(boolean throughSqs) {
        node.set(throughSqs ? QueueClient.options(false) : GroupOptions.DEFAULT);
        var queue = new QueueClient(node);
        send(3);
        node.passes(EXPIRES);
        assertThat((throughSqs ? queue.receive(1, 60_000) : node.claim(1)).offsets())
                .containsExactly(0);
        send(1);
        node.restart(false);
        node.passes(1);

        assertThat((throughSqs ? queue.receive(9, 60_000) : node.claim(9)).offsets())
                .containsExactly(3);
        node.kill();
        assertExpired(1, 2);
        assertThat(node.counts().balance().skipped()).isEqualTo(2);
    }

    @Test
    void theTimeCountsFromWhenTheJobIsDue() {
        node.set(TestOptions.group("delayMillis", 60_000L));
        send(2, i -> EXPIRING.withDeliverAt(node.wallMillis + 3_600_000));
        send(2, i -> EXPIRING.withDeliverAt(1));
        node.passes(60_000 + EXPIRES);
        Grant delayed = node.claim(1);
        assertThat(delayed.offsets()).containsExactly(2);
        node.ack(delayed);
        node.passes(3_600_000 - 60_000);
        assertThat(node.claim(1).offsets()).containsExactly(0);
        node.passes(1);
        assertThat(node.claim(9).offsets()).isEmpty();
        assertExpired(1, 3);
    }

    @Test
    void onlyADeliveryThatCountsKeepsAJobFromExpiring() {
        send(4);
        Grant retried = node.claim(1);
        Grant rejected = node.claim(1);
        Grant returned = node.claim(1);
        assertThat(node.claim(1).offsets()).containsExactly(3);
        node.passes(EXPIRES + 1);
        node.release(retried, Outcome.RETRY);
        node.release(rejected, Outcome.REJECT);
        node.release(returned, Outcome.UNSTARTED);
        assertThat(node.decide(RETRY, ClaimsNode.named(0, 1))).isEqualTo(2);
        node.passes(ClaimsNode.LEASE);
        assertExpired(2);
        node.restart(false);

        assertThat(LongStream.of(0, 1, 3).mapToObj(offset -> status(offset).end()))
                .containsOnlyNulls();
    }

    private Grant prefetch(int jobs) {
        return node.call(new ClaimCall.Claim(ClaimsNode.USER, 1, Long.MAX_VALUE, ClaimsNode.LEASE, jobs - 1));
    }

    private void reset(boolean includeSkipped) {
        node.call(new ClaimCall.Repeat(GroupOptions.FIRST, includeSkipped, false));
    }

    private List<Long> finishAll() {
        var done = new ArrayList<Long>();
        for (Grant next = node.claim(9); !next.isEmpty(); next = node.claim(9)) {
            LongStream.of(next.offsets()).forEach(done::add);
            node.ack(next);
        }
        return done;
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void aJobThatWasReturnedOrSnoozedHasBegunForGood(boolean fromASnapshot) {
        send(2);
        Grant both = node.claim(2);
        node.release(both, Outcome.RETURN, 0L);
        node.call(new ClaimCall.Release(ClaimsNode.USER, both.token(), Outcome.RETURN, null, 2 * EXPIRES, null, null));
        node.release(node.claim(1), Outcome.UNSTARTED);
        if (fromASnapshot) {
            node.passes(ClaimTable.ENDED_KEPT_MILLIS + 1);
            node.restart(false);
        } else {
            node.kill();
            node.passes(3 * EXPIRES);
        }

        assertThat(node.claim(9).deliveries()).containsExactly(1, 1);
    }

    @Test
    void aLateAcknowledgementOfAPrefetchedJobIsKept() {
        send(2);
        Grant prefetched = prefetch(2);
        node.passes(ClaimsNode.LEASE + 1);

        node.ack(prefetched, 0L);

        assertThat(status(0).end()).isEqualTo(JobEnd.DONE);
        assertThat(finishAll()).containsExactly(1L);
    }

    @Test
    void aJobWhoseReplyWasNotSentCanStillExpire() {
        send(1);
        Grant unsent = node.claim(1);
        node.call(new ClaimCall.Withdraw(unsent.token(), unsent.offsets()));
        node.passes(EXPIRES + 1);

        assertExpired(0);
    }

    @Test
    void aJobThatAnOperatorsRetryTakesFromItsWorkerHasBegun() {
        send(2, i -> EXPIRING.withKey("k".getBytes(UTF_8)));
        node.set(TestOptions.group("deadLetterTopic", TestOptions.DEAD_LETTERS));
        node.deadLetterTopicFails = true;
        node.release(node.claim(2), Outcome.REJECT, 0L);
        node.decide(RETRY, ClaimsNode.named(0));
        node.passes(EXPIRES + 1);

        assertThat(finishAll()).containsExactly(0L, 1L);
    }

    @Test
    void aMessageThatSqsHasMadeVisibleAgainHasBegunAlsoAfterAReset() {
        node.set(QueueClient.options(false));
        var queue = new QueueClient(node);
        send(2);
        queue.changeVisibility(queue.receive(1, 60_000), 0, 0);
        node.passes(EXPIRES + 1);
        reset(false);

        assertThat(queue.receive(9, 60_000).offsets()).containsExactly(0);
    }

    @Test
    void aResetRepeatsTheJobsThatHaveBegunAndLetsTheOthersExpire() {
        send(8);
        node.ack(node.claim(1));
        node.release(node.claim(1), Outcome.REJECT);
        node.release(node.claim(1), Outcome.REJECT);
        Grant returned = node.claim(1);
        assertThat(node.claim(1).offsets()).containsExactly(4);
        Grant unstarted = node.claim(1);
        node.release(returned, Outcome.RETURN);
        node.release(unstarted, Outcome.UNSTARTED);
        node.decide(SKIP, ClaimsNode.named(2, 6));

        reset(false);
        node.kill();
        reset(false);
        node.passes(EXPIRES + 1);
        assertThat(finishAll()).containsExactly(0L, 1L, 3L, 4L);
        assertExpired(5, 7);

        node.restart(false);
        reset(true);
        assertThat(finishAll()).containsExactly(0L, 1L, 2L, 3L, 4L);
        assertExpired(5, 6, 7);
    }

    @Test
    void anOlderJobWhoseLeaseAResetEndsHasBegun() {
        send(1);
        node.passes(1_000);
        long resetToMicros = node.wallMillis * 1_000;
        send(1);
        node.claim(2);

        node.call(new ClaimCall.Repeat(resetToMicros, false, false));
        node.kill();
        node.passes(EXPIRES + 1);

        assertThat(finishAll()).containsExactly(0L, 1L);
    }

    @Test
    void aNewJobAtTheOffsetOfARepeatedOneCanExpire() {
        node.produce("kept", "cut off");
        node.ack(node.claim(2));
        reset(false);
        node.cutPower(1);
        assertThat(node.progress().lag()).isOne();
        node.passes(ClaimsNode.LEASE + 1);
        assertThat(finishAll()).containsExactly(0L);

        send(1);
        node.passes(EXPIRES + 1);

        assertThat(finishAll()).isEmpty();
    }

    @Test
    void nothingNewIsStoredWhileABrokerOfThePreviousReleaseMayTakeOver() {
        node.catalog.upgrading(true);
        send(2);
        node.ack(node.claim(1));
        node.release(node.claim(1), Outcome.RETURN);
        reset(false);
        node.passes(EXPIRES + 1);

        assertThat(finishAll()).isEmpty();
    }

    @Test
    void jobsExpireBehindADeadLetterAndDuringAPauseAndFreeTheirLastJob() {
        byte[] key = "k".getBytes(UTF_8);
        send(3, i -> EXPIRING.withKey(key));
        send(1, i -> EventAttributes.NONE.withJobOptions(JobOptions.NONE.asLastOf(3)));
        node.release(node.claim(1), Outcome.REJECT);
        node.set(TestOptions.group("paused", true));
        assertThat(node.counts().held()).isEqualTo(3);

        node.passes(EXPIRES + 1);
        assertThat(node.counts().held()).isZero();
        node.set(GroupOptions.DEFAULT);
        assertThat(node.claim(9).pastOrNone().batches().getFirst().failed()).isEqualTo(3);
    }

    @Test
    void aSenderWhoWaitsLearnsOfTheExpiryAlthoughNoWorkerReadsTheJob() {
        send(1);
        node.passes(EXPIRES + 1);
        assertThat(node.call(new ClaimCall.AwaitEnds(new long[] {0}, 0, 1))).containsExactly(0);
    }

    @Test
    void aLogWhoseTimesAreAheadStillLetsNewJobsExpire() {
        node.wallMillis += 86_400_000;
        node.produce("ahead");
        node.ack(node.claim(1));
        node.wallMillis -= 86_400_000;
        send(1);
        node.passes(EXPIRES + 1);
        assertThat(node.claim(1).offsets()).isEmpty();
    }

    /** More of them expire than one step skips, than a count usually reads, and than the history has ranges. */
    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void manyExpiredJobsLeaveTheCountsRightAndTheOtherEndsKnown(boolean readBefore) {
        node.produce("cancelled");
        node.decide(SKIP, ClaimsNode.named(0));
        send(2 * PAIRS, i -> (i % 2 == 0 ? EXPIRING : EventAttributes.NONE).withKey(("k" + i % 1_001).getBytes(UTF_8)));
        if (readBefore) {
            assertThat(node.list(ClaimsNode.all(JobState.SCHEDULED))).isEmpty();
        }
        node.passes(EXPIRES + 1);

        assertThat(node.claim(3).offsets()).containsExactly(2, 4, 6);
        Await.until(
                "the counts are right",
                Duration.ofSeconds(60),
                () -> node.progress().lag() == PAIRS);
        node.kill();
        assertExpired(1, 2L * PAIRS - 1);
        assertThat(status(0).end()).isEqualTo(JobEnd.SKIPPED);
        assertThat(status(0).skip()).isNull();
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void aClaimGetsTheJobBehindManyExpiredOnes(boolean readBefore) {
        int count = 2 * PAIRS;
        send(count, i -> EXPIRING.withKey(("k" + i % 1_001).getBytes(UTF_8)));
        if (readBefore) {
            assertThat(node.list(ClaimsNode.all(JobState.SCHEDULED))).isEmpty();
        }
        node.passes(EXPIRES + 1);
        send(1);
        assertThat(node.claim(9).offsets()).containsExactly(count);
    }
}

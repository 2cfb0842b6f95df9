// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.common.collect.Range;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.Durability;
import io.keptlog.domain.claims.ClaimCall;
import io.keptlog.domain.claims.ClaimCall.Decide.Action;
import io.keptlog.domain.claims.Grant;
import io.keptlog.domain.claims.HandleResults.Outcome;
import io.keptlog.domain.claims.JobPage.Listed;
import io.keptlog.domain.claims.JobState;
import io.keptlog.domain.claims.Progress;
import io.keptlog.domain.claims.QueueCounts;
import io.keptlog.domain.message.Slice.Gap;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.stream.LongStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** The rules of an SQS queue in one partition. {@link QueueHistoryTest} mixes them at random. */
class QueueTest {
    private static final long HOUR = 3_600_000;

    private ClaimsNode node;
    private QueueClient queue;

    private void start(boolean fifo, Object... options) {
        node = new ClaimsNode(1, Durability.REPLICATED, QueueClient.options(fifo, options));
        queue = new QueueClient(node);
    }

    @AfterEach
    void stop() {
        node.close();
    }

    @Test
    void aHandleWorksUntilTheNextReceive() {
        start(false);
        node.produce("a", "a");
        Grant first = queue.receive(10, 1_000);
        assertThat(first.offsets()).containsExactly(0, 1);
        node.passes(HOUR);
        assertThat(queue.changeVisibility(first, 0, 12 * HOUR)).isEqualTo(Outcome.DONE);

        Grant second = queue.receive(10, 1_000);
        assertThat(second.offsets()).containsExactly(1);
        assertThat(second.deliveries()).containsExactly(2);
        assertThat(queue.delete(first, 1)).isEqualTo(Outcome.STALE);
        assertThat(queue.changeVisibility(first, 1, 0)).isEqualTo(Outcome.STALE);
        node.passes(HOUR);
        assertThat(queue.delete(second, 1)).isEqualTo(Outcome.DONE);
        assertThat(queue.delete(second, 1)).isEqualTo(Outcome.GONE);
        assertThat(queue.counts()).isEqualTo(new QueueCounts(0, 1, 0));
        assertThat(node.counts().done()).isEqualTo(1);
        assertThat(node.counts().failed()).isEqualTo(3);
    }

    @Test
    void aMadeUpHandleDeletesNeitherAnUndeliveredNorAClaimedMessage() {
        start(false);
        node.produce("a", "b");
        Grant claim = node.claim(1);
        assertThat(queue.delete(claim, 0)).isEqualTo(Outcome.STALE);
        assertThat(queue.delete(Grant.NOTHING, 1)).isEqualTo(Outcome.STALE);
        assertThat(queue.receive(10, 1_000).offsets()).containsExactly(1);
        assertThat(node.ack(claim).messages()).isEqualTo(1);
    }

    @Test
    void theEndOfALeaseSurvivesRestartsIdlenessAndASetClock() {
        start(false);
        node.produce("a");
        queue.receive(1, HOUR);
        node.wallMillis += 24 * HOUR;
        assertThat(queue.receive(1, 0).isEmpty()).isTrue();
        node.passes(HOUR / 4);
        node.kill();
        node.passes(HOUR / 4);
        assertThat(node.list(ClaimsNode.all(JobState.RUNNING)))
                .extracting(Listed::userId)
                .containsExactly(ClaimsNode.USER);
        node.restart(true);
        assertThat(queue.receive(1, 0).isEmpty()).isTrue();
        node.passes(HOUR / 2);
        node.tick();
        assertThat(node.list(ClaimsNode.all(JobState.RUNNING)))
                .extracting(Listed::userId)
                .containsExactly(ClaimsNode.USER);
        node.passes(1);
        assertThat(queue.receive(1, 0).deliveries()).containsExactly(2);
        assertThat(queue.receive(1, 0).deliveries()).containsExactly(3);
    }

    @Test
    void aMessageThatIsGivenUpWhileItsQueueIsLoadedCountsAsLostWithoutAReceive() {
        start(false);
        node.produce("a", "b", "c");
        queue.receive(10, 1_000);
        node.passes(HOUR);
        assertThat(node.progress().lost()).isZero();

        // The report is stored before the gap is.
        node.damaged.add(1L);
        node.reports.add(Range.closedOpen(1L, 2L));
        assertThat(node.progress().lost()).isZero();
        node.damaged.clear();
        node.holes.put(1L, Gap.Reason.DAMAGE);
        // The queue knows the report by now, and does not need its store again.
        node.reportsUnreadable = true;

        assertThat(node.progress().lost()).isOne();
        assertThat(queue.counts()).isEqualTo(new QueueCounts(2, 0, 0));
    }

    @Test
    void aPowerCutDoesNotSuspendAQueue() {
        start(false);
        node.produce("a", "b", "c");
        queue.receive(1, HOUR);
        node.claim(1);
        node.cutPower(3);
        assertThat(queue.receive(10, HOUR).offsets()).contains(2);
        assertThat(node.progress().hindrance()).isNull();
    }

    @Test
    void aFifoQueueKnowsItsLeasesAfterAPowerCut() {
        start(true);
        for (int round = 0; round < 10; round++) {
            node.produce("k" + round, "k" + round);
            Grant grant = queue.receive(1, 1_000);
            assertThat(grant.offsets()).containsExactly(2L * round);
            node.cutPower(node.keys.size());
            assertThat(queue.changeVisibility(grant, 2L * round, HOUR)).isEqualTo(Outcome.DONE);
            node.cutPower(node.keys.size());
            node.passes(2_000);
        }
    }

    @Test
    void aFifoQueueDeliversKeyByKeyAndTakesDeletesInAnyOrder() {
        start(true);
        node.produce("a", "b", "a", "a", "b");
        Grant first = queue.receive(4, 1_000);
        assertThat(first.offsets()).containsExactly(0, 2, 3, 1);
        assertThat(queue.changeVisibility(first, 2, HOUR)).isEqualTo(Outcome.DONE);
        assertThat(queue.changeVisibility(first, 1, HOUR)).isEqualTo(Outcome.DONE);
        node.passes(2_000);
        Grant second = queue.receive(10, HOUR);
        assertThat(second.offsets()).containsExactly(0);
        assertThat(queue.delete(first, 2)).isEqualTo(Outcome.DONE);
        assertThat(queue.receive(10, HOUR).isEmpty()).isTrue();
        assertThat(queue.delete(second, 0)).isEqualTo(Outcome.DONE);
        assertThat(queue.receive(10, HOUR).offsets()).containsExactly(3);
    }

    @Test
    void aMessageIsMovedByTheReceiveAfterItsLastOneAndCanBeRetried() {
        start(true, "maxDeliveries", 2, "deadLetterTopic", TestOptions.DEAD_LETTERS);
        node.produce("a", "b");
        queue.receive(2, 0);
        Grant last = queue.receive(2, 0);
        assertThat(last.deliveries()).containsExactly(2, 2);
        node.tick();
        assertThat(queue.delete(last, 1)).isEqualTo(Outcome.DONE);
        node.produce("a");

        assertThat(queue.receive(10, HOUR).offsets()).containsExactly(2);
        assertThat(node.deadLetters)
                .usingRecursiveFieldByFieldElementComparatorIgnoringFields("mark")
                .containsExactly(new Progress.DeadLetter(0, 2, "the lease ran out", null, 0));
        assertThat(node.decide(Action.RETRY, ClaimsNode.all(JobState.DEAD))).isEqualTo(1);
        assertThat(queue.delete(last, 0)).isEqualTo(Outcome.STALE);
        assertThat(queue.counts()).isEqualTo(new QueueCounts(1, 1, 0));
    }

    @Test
    void aRetriedDeadLetterCountsForTheAgeOfTheLag() {
        start(false, "maxDeliveries", 1, "deadLetterTopic", TestOptions.DEAD_LETTERS);
        node.produce("a");
        queue.receive(1, 0);
        assertThat(queue.receive(1, 0).isEmpty()).isTrue();
        assertThat(node.progress().oldestDue()).isOne();

        assertThat(node.decide(Action.RETRY, ClaimsNode.all(JobState.DEAD))).isOne();
        assertThat(node.progress().oldestDue()).isZero();
        node.produce("b");
        assertThat(node.progress().oldestDue()).isZero();
    }

    @Test
    void deadLettersOutliveTheirNotices() {
        start(false, "maxDeliveries", 1, "deadLetterTopic", TestOptions.DEAD_LETTERS);
        node.produce(new String[250]);
        for (int i = 0; i < 25; i++) {
            queue.receive(10, 1_000);
        }
        node.passes(2_000);
        while (node.deadLetters.size() < 250) {
            assertThat(queue.receive(10, 1_000).isEmpty()).isTrue();
            node.tick();
        }
        assertThat(node.counts().dead()).isEqualTo(250);
        node.firstKeptCopy = Long.MAX_VALUE;
        assertThat(node.counts().dead()).isEqualTo(250);
        assertThat(node.progress().lost()).isZero();
    }

    @Test
    void aMessageThatARepairHasRemovedIsLostInsteadOfComingForever() {
        start(true);
        node.produce("a", "b", "a");
        assertThat(queue.receive(1, 0).offsets()).containsExactly(0);
        node.holes.put(0L, Gap.Reason.RECOVERY);
        assertThat(queue.receive(1, 0).offsets())
                .as("it may only be unreadable for now")
                .containsExactly(0);
        node.holes.put(0L, Gap.Reason.DAMAGE);
        assertThat(queue.receive(10, HOUR).offsets()).containsExactly(1, 2);
        assertThat(node.progress().lost()).isEqualTo(1);
    }

    @Test
    void aDamagedMessageSpoilsOnlyOneReceiveOfItsNeighbours() {
        start(false);
        node.produce("a", "b", "c");
        node.damaged.add(1L);
        queue.receive(10, 0);
        assertThat(queue.receive(10, HOUR).offsets()).containsExactly(0, 2);
        assertThat(node.progress().hindrance()).contains("offset 1");

        node.damaged.clear();
        node.passes(HOUR / 2);
        assertThat(queue.receive(10, HOUR).offsets()).containsExactly(1);
    }

    @Test
    void aChangeOfVisibilityWakesAWaiter() {
        start(false);
        node.produce("a");
        Grant grant = queue.receive(1, HOUR);
        assertThat(node.call(new ClaimCall.AwaitWork(), Deadline.inMillis(1))).isFalse();
        var waiter =
                CompletableFuture.supplyAsync(() -> node.call(new ClaimCall.AwaitWork()), Thread::startVirtualThread);
        queue.changeVisibility(grant, 0, 0);
        assertThat(waiter.join()).isTrue();
    }

    @Test
    void aPausedQueueDeliversNothing() {
        start(false, "paused", true);
        node.produce("a");
        assertThat(queue.receive(1, 0).isEmpty()).isTrue();
    }

    @Test
    void twentyThousandMessagesInFlightStopNobody() {
        inFlight(30_000, 20_000, 2 << 20);
    }

    /** The container of 512 MiB gives all groups several times this budget. */
    @Tag("release")
    @Test
    void aMillionMessagesWithAHundredThousandInFlightFitEightMebibytes() {
        inFlight(1_000_000, 100_000, 8 << 20);
    }

    private void inFlight(int messages, int received, long memoryBytes) {
        start(false);
        node.memoryBytes = memoryBytes;
        node.restart(false);
        for (int i = 0; i < messages; i += 1_000) {
            node.produce(new String[1_000]);
        }
        var grants = new ArrayList<Grant>();
        for (int i = 0; i < received; i += 10) {
            grants.add(queue.receive(10, HOUR));
            assertThat(grants.getLast().offsets()).hasSize(10).startsWith(i);
            node.passes(1);
        }
        node.kill();
        assertThat(queue.counts()).isEqualTo(new QueueCounts(messages - received, received, 0));
        assertThat(node.progress().hindrance()).isNull();
        Collections.shuffle(grants, new Random(1));
        for (Grant grant : grants) {
            var handles = LongStream.of(grant.offsets())
                    .mapToObj(offset -> QueueClient.handle(grant, offset))
                    .toList();
            assertThat(node.call(new ClaimCall.Delete(handles)).outcomes()).containsOnly(Outcome.DONE);
        }
        assertThat(node.storedOffset()).isEqualTo(received - 1);
    }
}

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims;

import static io.keptlog.claims.ClaimsNode.LEASE;
import static io.keptlog.claims.ClaimsNode.USER;
import static io.keptlog.claims.ClaimsNode.all;
import static io.keptlog.claims.ClaimsNode.named;
import static io.keptlog.claims.TestOptions.DEAD_LETTERS;
import static io.keptlog.domain.claims.ClaimCall.Release.Outcome.REJECT;
import static io.keptlog.domain.claims.ClaimCall.Release.Outcome.RETRY;
import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.claims.state.JobCodec;
import io.keptlog.claims.steps.ClaimMemory;
import io.keptlog.claims.steps.JobTimer;
import io.keptlog.claims.steps.TaskCache;
import io.keptlog.claims.steps.TaskCounter;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.Durability;
import io.keptlog.domain.catalog.CatalogChange;
import io.keptlog.domain.catalog.TopicEntry.GroupEntry;
import io.keptlog.domain.claims.ClaimCall;
import io.keptlog.domain.claims.ClaimCall.Decide.Action;
import io.keptlog.domain.claims.Ending;
import io.keptlog.domain.claims.Grant;
import io.keptlog.domain.claims.QueueEntry;
import io.keptlog.domain.claims.TaskEvent;
import io.keptlog.storage.ClaimLog;
import java.util.function.IntFunction;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Waiting jobs under a wrong clock, in an upgrade, and beside a greedy neighbour. */
class DisturbedJobsTest {
    private static final long HOUR = 3_600_000;

    private ClaimsNode node;

    private void given(Object... options) {
        node = new ClaimsNode(1, Durability.PERSISTED, TestOptions.group(options));
    }

    @AfterEach
    void stop() {
        node.close();
    }

    private void produce(int count, long deliverAtMillis, IntFunction<String> key) {
        for (int from = 0; from < count; from += 1_000) {
            node.produceFor(
                    deliverAtMillis,
                    IntStream.range(from, Math.min(count, from + 1_000))
                            .mapToObj(key)
                            .toArray(String[]::new));
        }
    }

    private int drain() {
        int done = 0;
        for (Grant claim = node.claim(1_000); !claim.isEmpty(); claim = node.claim(1_000)) {
            done += node.ack(claim).messages();
        }
        return done;
    }

    private void rejectAll() {
        for (Grant claim = node.claim(1_000); !claim.isEmpty(); claim = node.claim(1_000)) {
            node.release(claim, REJECT);
        }
    }

    private ClaimLog records() {
        return node.offsets.claims(node.spec, 0);
    }

    @Test
    void aPauseInASnapshotKeepsItsLengthWhenTheClockIsSetBackDuringARestart() {
        given("backoffMillis", 10_000L);
        node.produce("a");
        node.call(new ClaimCall.Release(USER, node.claim(1).token(), RETRY, null, HOUR, null, null));
        node.passes(HOUR / 2);
        node.restart(false);
        assertThat(JobCodec.isPage(records().replay().records().getFirst().body()))
                .isTrue();
        node.wallMillis -= 24 * HOUR;
        assertThat(node.claim(1).isEmpty()).isTrue();
        node.passes(HOUR / 2 + 1);
        assertThat(node.claim(1).offsets()).containsExactly(0);
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void aClockThatWasAheadDoesNotStopADelayedGroupOrMixUpItsKeys(boolean restart) {
        given("delayMillis", 10_000L);
        node.produce("b");
        node.passes(10_001);
        node.ack(node.claim(1));
        node.wallMillis += 24 * HOUR;
        node.produce("a");
        assertThat(node.claim(9).isEmpty()).isTrue();
        if (restart) {
            node.restart(false);
        }
        node.wallMillis -= 24 * HOUR;
        node.produce("a");
        assertThat(node.claim(9).isEmpty()).isTrue();
        node.passes(10_001);
        assertThat(node.claim(9).offsets()).containsExactly(1, 2);
    }

    private void givenADelayOfTenSeconds(boolean ofAQueue) {
        if (ofAQueue) {
            given("queue", new QueueEntry("billing", 1).withAttribute("DelaySeconds", "10"));
        } else {
            given("delayMillis", 10_000L);
        }
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void aBacklogWithWrongDatesWaitsForTheDelayOnceAlsoAcrossARestart(boolean ofAQueue) {
        givenADelayOfTenSeconds(ofAQueue);
        node.wallMillis += 24 * HOUR;
        node.produce("a");
        node.wallMillis -= 24 * HOUR;
        produce(2_000, 0, i -> "key " + i);
        assertThat(drain()).isZero();
        node.passes(10_000);
        node.restart(false);
        assertThat(drain()).isZero();
        node.restart(false);
        node.passes(1);
        assertThat(drain()).isEqualTo(2_001);
    }

    @Test
    void theDelayOfAQueueDoesNotGrowWhenTheClockIsSetBack() {
        givenADelayOfTenSeconds(true);
        node.produce("a");
        assertThat(drain()).isZero();
        node.wallMillis -= 24 * HOUR;
        node.passes(10_001);
        assertThat(drain()).isOne();
    }

    @Test
    void aMessageWithAWrongDateDoesNotPassADelayedOneOfItsKey() {
        given("delayMillis", 10_000L);
        node.produce("a");
        node.wallMillis += 24 * HOUR;
        node.produce("a");
        node.wallMillis -= 24 * HOUR;
        assertThat(node.claim(9).isEmpty()).isTrue();
        node.passes(10_001);
        assertThat(node.claim(9).offsets()).containsExactly(0, 1);
    }

    @Test
    void aKeyKeepsItsOrderInTheLastMillisecondOfADelay() {
        given("delayMillis", 10_000L);
        node.produce("b");
        node.passes(10_001);
        node.ack(node.claim(1));
        produce(1_000, 0, i -> "a");
        assertThat(node.claim(1).isEmpty()).isTrue();
        node.restart(false);
        node.passes(10_000);
        node.list(all(null));
        node.passes(1);
        assertThat(node.claim(1).offsets()).containsExactly(1);
    }

    @Test
    void aDecisionCountsAlsoWhereTheCatalogDoesNotShowTheFirstClaimYet() {
        given();
        node.catalog.change(
                state -> new CatalogChange.GroupUpdated(0, 0, new GroupEntry(0, 1, "billing", node.options(), false)));
        node.produceFor(node.wallMillis + HOUR, "a");
        assertThat(node.decide(Action.SKIP, named(0))).isOne();
        node.passes(HOUR);
        assertThat(node.claim(1).isEmpty()).isTrue();
    }

    @Test
    void aSmallGroupKeepsItsMovedDeadLettersWhenANeighbourFillsTheMemory() {
        given("deadLetterTopic", DEAD_LETTERS, "pauseAfter", 0);
        produce(1_000, 0, i -> "k" + i);
        rejectAll();
        var memory = new ClaimMemory(node.memoryBytes);
        memory.charge(new ClaimMemory.Owner(0, 7, 0), 0, node.memoryBytes);
        var small = new PartitionClaims(
                node.log,
                records(),
                0,
                node.environment(),
                memory,
                new JobTimer(node.environment().clock(), JobTimer.Listener.NONE),
                Ending.Listener.NONE,
                new RepeatedCalls(),
                new TaskCounter.Shared(new TaskCache(0), TaskEvent.Listener.NONE));
        var deadline = Deadline.inMillis(60_000);
        var claim = new ClaimCall.Claim(USER, 1_000, Long.MAX_VALUE, LEASE);
        small.call(claim, deadline);
        small.tick();
        assertThat(small.call(new ClaimCall.Inspect(), deadline).jobs().dead()).isEqualTo(1_000);
    }

    @Test
    void aGroupThatCannotRecordAMoveCopiesTheLetterOnce() {
        given("deadLetterTopic", TestOptions.DEAD_LETTERS);
        node.produce("a");
        node.writeFailsAfterCopying = true;

        node.release(node.claim(1), ClaimCall.Release.Outcome.REJECT);
        for (int i = 0; i < 3; i++) {
            node.passes(HOUR);
            assertThat(node.progress().blocked()).isOne();
            node.tick();
        }

        assertThat(node.deadLetters).hasSize(1);
    }
}

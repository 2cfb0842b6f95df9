// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims;

import static org.assertj.core.api.Assertions.assertThat;
import static org.springframework.test.util.ReflectionTestUtils.getField;

import io.keptlog.claims.state.RateLimiter;
import io.keptlog.claims.state.Window;
import io.keptlog.claims.steps.ClaimMemory;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.Durability;
import io.keptlog.domain.claims.ClaimCall;
import io.keptlog.domain.claims.ClaimCall.Release.Outcome;
import io.keptlog.domain.claims.Grant;
import io.keptlog.domain.claims.GroupOptions.Order;
import io.keptlog.domain.claims.HandleResults;
import io.keptlog.domain.claims.Progress;
import io.keptlog.domain.claims.RateLimit;
import io.keptlog.domain.message.Slice.Gap;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Each key keeps to its limits, and a key at its limit delays no other. */
class KeyLimitsTest {
    private static final long SPAN = 60_000;

    private ClaimsNode node;

    private void start(Object... options) {
        node = new ClaimsNode(
                1, Durability.PERSISTED, TestOptions.with(TestOptions.group(options), "backoffMillis", 0L));
    }

    @AfterEach
    void close() {
        node.close();
    }

    private void produce(String key, int jobs) {
        node.produce(Collections.nCopies(jobs, key).toArray(String[]::new));
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void aKeyHasSoManyJobsInFlightWhicheverOfThemEndsAndHoweverItEnds(boolean fair) {
        start("order", Order.NONE, "maxInFlightPerKey", 2, "fair", fair);
        node.produce("a", "a", "a", "a", "a", "a", "b", null, null, null);

        Grant first = node.claim(10);
        assertThat(first.offsets()).containsExactly(0, 1, 6, 7, 8, 9);
        node.kill();
        assertThat(node.claim(10).offsets()).isEmpty();

        node.ack(first, 1L);
        assertThat(node.claim(10).offsets()).containsExactly(2);
        node.release(first, Outcome.REJECT, 0L);
        Grant retried = node.claim(10);
        assertThat(retried.offsets()).containsExactly(3);
        node.call(new ClaimCall.Release(ClaimsNode.USER, retried.token(), Outcome.RETRY, null, SPAN, null, null));
        assertThat(node.claim(10).offsets()).containsExactly(4);
        node.restart(false);
        assertThat(node.claim(10).offsets()).isEmpty();
    }

    @Test
    void withoutFairTurnsTheOldestAllowedJobsComeFirst() {
        start("order", Order.NONE, "maxInFlightPerKey", 3);
        node.produce("a", "a", "b", "a", "a", "c", "b");

        assertThat(node.claim(2).offsets()).containsExactly(0, 1);
        assertThat(node.claim(3).offsets()).containsExactly(2, 3, 5);
    }

    @ParameterizedTest
    @EnumSource(
            value = Order.class,
            names = {"NONE", "KEY"})
    void theRateOfAKeyHoldsThroughARestartAndWhenTheClockIsSet(Order order) {
        start("order", order, "rateLimitPerKey", new RateLimit(3, SPAN));
        produce("a", 10);
        Grant first = node.claim(10);
        assertThat(first.offsets()).containsExactly(0, 1, 2);
        node.ack(first);
        node.kill();
        node.produce("b");
        node.ack(node.claim(10));
        node.wallMillis += 10 * SPAN;
        assertThat(node.claim(10).offsets()).isEmpty();
        node.restart(false);
        node.passes(SPAN - 1);
        assertThat(node.claim(10).offsets()).isEmpty();
        assertThat(node.progress().limitedKeys()).containsExactly(new Progress.Blocking(3, 7));

        node.passes(1 + RateLimiter.JITTER_MILLIS);
        assertThat(node.claim(10).offsets()).containsExactly(3, 4, 5);
        assertThat(node.counts().done()).isEqualTo(4);
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void aBacklogBeyondTheSightOfFairTurnsDelaysNoOtherKeyAndDoesNotLookStuck(boolean fair) {
        start("order", Order.NONE, "maxInFlightPerKey", 1, "fair", fair);
        for (int i = 0; i < 3; i++) {
            produce("busy", 50_000);
        }
        Grant running = node.claim(1);
        node.produce("quiet");
        assertThat(node.claim(1).offsets()).containsExactly(150_000);

        node.ack(running);
        Progress progress = node.progress();
        assertThat(progress.jobs().limited()).isEqualTo(149_999);
        assertThat(progress.backlog().firstOffset())
                .as("the oldest job that waits for a worker")
                .isGreaterThan(150_000);

        node.set(node.options().with("maxInFlightPerKey", 3));
        assertThat(node.claim(10).offsets()).containsExactly(1, 2, 3);
        node.set(node.options().with("maxInFlightPerKey", 0));
        assertThat(node.claim(10).offsets()).hasSize(10);
    }

    @Test
    void aJobThatKeepsFailingIsNotStarvedByTheFreshJobsOfItsKey() {
        start("order", Order.NONE, "maxInFlightPerKey", 1);
        node.produce("a");
        for (int i = 0; i < 3; i++) {
            node.release(node.claim(1), Outcome.RETRY);
        }
        produce("a", 100);
        var served = new ArrayList<Long>();
        for (int i = 0; i < 3; i++) {
            Grant claim = node.claim(1);
            served.add(claim.offsets()[0]);
            assertThat(node.claim(1).offsets()).isEmpty();
            node.ack(claim);
        }

        assertThat(served).contains(0L, 1L);
    }

    @Test
    void nothingIsPrefetchedAndAnEndedVisibilityTimeoutCannotBeExtended() {
        start("order", Order.NONE, "maxInFlightPerKey", 1);
        node.produce("a", "b", "c");
        assertThat(node.call(new ClaimCall.Claim(ClaimsNode.USER, 1, Long.MAX_VALUE, ClaimsNode.LEASE, 10))
                        .offsets())
                .hasSize(1);

        node.set(QueueClient.options(false, "maxInFlightPerKey", 1));
        var queue = new QueueClient(node);
        Grant received = queue.receive(1, 1_000);
        node.passes(1_001);
        assertThat(queue.changeVisibility(received, 1, 1_000)).isEqualTo(HandleResults.Outcome.STALE);
    }

    @Test
    void whenMemoryIsShortNewKeysWaitUntilTheOldOnesAreForgotten() {
        start("order", Order.NONE, "rateLimitPerKey", new RateLimit(2, SPAN));
        node.memoryBytes = 1 << 20;
        node.restart(false);
        node.produce(IntStream.range(0, 3_000).mapToObj(Integer::toString).toArray(String[]::new));
        int served = 0;
        for (Grant claim = node.claim(100); !claim.isEmpty(); claim = node.claim(100)) {
            served += node.ack(claim).messages();
        }
        assertThat(served).isBetween(Window.JOBS_MIN, 2_999);
        assertThat(node.progress().hindrance()).contains("new keys wait");

        for (int round = 0; round < 4; round++) {
            node.passes(SPAN + 1_000);
            for (int i = 0; i < 30; i++) {
                Grant claim = node.claim(100);
                served += claim.isEmpty() ? 0 : node.ack(claim).messages();
            }
        }
        assertThat(served).isEqualTo(3_000);
    }

    /** Acknowledges every job that the group hands out now, and returns their offsets. */
    private List<Long> drain() {
        var served = new ArrayList<Long>();
        for (Grant claim = node.claim(100); !claim.isEmpty(); claim = node.claim(100)) {
            Arrays.stream(claim.offsets()).forEach(served::add);
            node.ack(claim);
        }
        return served;
    }

    private ClaimMemory memory() {
        return (ClaimMemory) getField(getField(node, "coordinator"), "memory");
    }

    private void produceKeys(int count) {
        node.produce(IntStream.range(0, count).mapToObj(Integer::toString).toArray(String[]::new));
    }

    @ParameterizedTest
    @CsvSource({"NONE,false", "NONE,true", "KEY,false", "KEY,true"})
    void knownKeysAndJobsWithoutAKeyGoOnBehindTheNewKeysThatWait(Order order, boolean fair) {
        start("order", order, "fair", fair, "rateLimitPerKey", new RateLimit(2, SPAN));
        node.memoryBytes = 4 << 20;
        node.restart(false);
        produceKeys(20_000);
        assertThat(drain().size()).isBetween(5_000, 19_000);

        node.produce("0", "0", null, "new");
        assertThat(drain()).containsExactlyInAnyOrder(20_000L, 20_002L);
        assertThat(node.progress().hindrance()).contains("new keys wait");

        node.kill();
        node.produce("1", "1", null);
        assertThat(drain()).contains(20_004L, 20_006L).doesNotContain(20_001L, 20_005L);
    }

    @Test
    void jobsWithoutAKeyGoOnWhileEveryKnownKeyHasAJobThatWaitsForItsRate() {
        start("order", Order.NONE, "rateLimitPerKey", new RateLimit(1, SPAN));
        node.memoryBytes = 4 << 20;
        node.restart(false);
        produceKeys(10_000);
        assertThat(drain().size()).isBetween(5_000, 9_999);

        produceKeys(10_000);
        node.produce(new String[1]);

        assertThat(drain()).containsExactly(20_000L);
    }

    @ParameterizedTest
    @ValueSource(ints = {4_000, 6_000})
    void keysThatAreDeliveredThroughoutTheirSpanStayWithinTheMemoryAndTheirRate(int keys) {
        int rate = 15;
        start("order", Order.NONE, "rateLimitPerKey", new RateLimit(rate, SPAN));
        node.memoryBytes = 4 << 20;
        node.restart(false);
        var times = new ArrayList<Long>();
        produceKeys(keys);
        for (int round = 0; round < 45; round++) {
            List<String> served = drain().stream()
                    .map(offset -> node.keys.get(offset.intValue()))
                    .toList();
            served.stream().filter("0"::equals).forEach(key -> times.add(node.millis));
            // Each key always has one job, so that only the keys can fill the memory.
            if (!served.isEmpty()) {
                node.produce(served.toArray(String[]::new));
            }
            assertThat(times.stream().filter(time -> time > node.millis - SPAN)).hasSizeLessThanOrEqualTo(rate);
            assertThat(memory().hasRoomForAGroup(new ClaimMemory.Owner(0, 1, 0)))
                    .as("another queue can be loaded in round %s", round)
                    .isTrue();
            node.passes(SPAN / rate + 10);
        }

        assertThat(times).hasSizeGreaterThanOrEqualTo(45 / 2);
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void jobsThatFailForEverTakeTurnsWithTheFreshJobsOfTheirKeyWhileOtherKeysAreServed(boolean fair) {
        node = new ClaimsNode(
                1, Durability.PERSISTED, QueueClient.options(false, "maxInFlightPerKey", 1, "fair", fair));
        var queue = new QueueClient(node);
        produce("a", 2);
        for (int i = 0; i < 8; i++) {
            queue.receive(1, 1_000);
            node.passes(1_001);
        }
        produce("a", 5);

        var served = new ArrayList<Long>();
        for (int round = 0; round < 14; round++) {
            Grant ofA = queue.receive(1, 1_000);
            served.add(ofA.offsets()[0]);
            node.produce("b");
            Grant ofB = queue.receive(1, 1_000);
            queue.delete(ofB, ofB.offsets()[0]);
            if (ofA.offsets()[0] > 1) {
                queue.delete(ofA, ofA.offsets()[0]);
            }
            node.passes(1_001);
        }

        assertThat(served.subList(0, 11)).contains(0L, 1L, 2L, 3L, 4L, 5L, 6L);
        assertThat(served.subList(11, 14)).containsOnly(0L, 1L);
    }

    @Test
    void newKeysThatWaitForMemoryGetItBeforeTheLaterJobsOfKnownKeys() {
        start("order", Order.NONE, "rateLimitPerKey", new RateLimit(1, 1_000));
        node.memoryBytes = 1 << 20;
        node.restart(false);
        int busyKeys = 200;
        node.produce(IntStream.range(0, busyKeys).mapToObj(Integer::toString).toArray(String[]::new));
        node.ack(node.claim(busyKeys));
        for (int batch = 0; batch < 2; batch++) {
            node.produce(IntStream.range(0, 50_000)
                    .mapToObj(i -> i % 100 == 0 ? "new " + (node.keys.size() + i) : Integer.toString(i % busyKeys))
                    .toArray(String[]::new));
        }

        for (int poll = 0; poll < 1_000; poll++) {
            Grant claim = node.claim(1_000);
            if (!claim.isEmpty()) {
                node.ack(claim);
            }
            node.passes(500);
        }

        assertThat(node.counts().done()).isGreaterThan(60_000);
        assertThat(node.progress().nextOffset()).as("the oldest unfinished job").isGreaterThan(50_000);
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void jobsThatAreSetAsideCanBeSkippedAndDeletedAndTheirKeyGoesOn(boolean fair) {
        start("order", Order.NONE, "rateLimitPerKey", new RateLimit(1, SPAN), "fair", fair);
        produce("a", 30_000);
        node.ack(node.claim(10));
        node.log.sealActive(Deadline.inMillis(60_000));
        node.produce("a", "a", "b");
        assertThat(node.claim(10).offsets()).containsExactly(30_002);

        assertThat(node.decide(ClaimCall.Decide.Action.SKIP, ClaimsNode.named(1, 30_000)))
                .isEqualTo(2);
        assertThat(node.counts().limited()).isEqualTo(29_999);
        node.log.deleteSegments(30_000, Gap.Reason.RETENTION);
        node.passes(SPAN + 1_000);

        assertThat(node.claim(10).offsets()).contains(30_001);
        assertThat(node.progress().lost()).isEqualTo(29_998);
        assertThat(node.counts().limited()).isZero();
    }
}

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims;

import static io.keptlog.claims.ClaimsNode.USER;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.keptlog.Seeds;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.Durability;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.claims.ClaimCall;
import io.keptlog.domain.claims.ClaimCall.Decide.Action;
import io.keptlog.domain.claims.ClaimCall.Release.Outcome;
import io.keptlog.domain.claims.Grant;
import io.keptlog.domain.claims.GroupOptions.Order;
import io.keptlog.domain.claims.JobCounts;
import io.keptlog.domain.claims.JobPage.Listed;
import io.keptlog.domain.claims.JobState;
import io.keptlog.domain.claims.Progress;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Random workers, some of them stale, and an operator who retries and skips, with scheduled jobs, kills, power cuts, resets and a wall clock that jumps. A seed repeats its calls, though not the moments at which
 * the journal compacts. {@code -Dclaims.histories=N} runs more of them.
 */
class ClaimHistoryTest {
    private static final int STEPS = 1_500;

    static IntStream seeds() {
        return Seeds.range("claims.histories", 18);
    }

    @ParameterizedTest
    @MethodSource("seeds")
    @Tag("long")
    void noMessageIsSkippedOrUnderTwoLeasesAndEachKeyStaysInOrder(int seed) {
        Order order = List.of(Order.values()).get(seed % 3);
        Durability level = List.of(Durability.values()).get(seed / 3 % 2);
        try (var node = new ClaimsNode(
                seed,
                level,
                TestOptions.group(
                        "order",
                        order,
                        "maxDeliveries",
                        3,
                        "pauseAfter",
                        0,
                        "deadLetterTopic",
                        TestOptions.DEAD_LETTERS))) {
            new History(node, new ClaimsModel(order, node.keys, node.times), new Random(seed), level).run();
        }
    }

    private static final class History {
        private final ClaimsNode node;
        private final ClaimsModel model;
        private final Random random;
        private final Durability level;
        private final List<Grant> claims = new ArrayList<>();

        History(ClaimsNode node, ClaimsModel model, Random random, Durability level) {
            this.node = node;
            this.model = model;
            this.random = random;
            this.level = level;
        }

        void run() {
            for (int step = 0; step < STEPS; step++) {
                model.clockShows(node.wallMillis);
                act();
                model.clockShows(node.wallMillis);
                check();
            }
            node.deadLetterTopicFails = false;
            decide(Action.RETRY, node.list(ClaimsNode.all(JobState.SCHEDULED)));
            decide(Action.RETRY, node.list(ClaimsNode.all(JobState.DEAD)));
            for (int round = 0; round < 10_000 && node.progress().lag() > 0; round++) {
                Grant claim = claim(50);
                if (claim.isEmpty()) {
                    node.passes(60_000);
                    node.tick();
                } else {
                    node.ack(claim);
                    model.acknowledged(
                            claim, LongStream.of(claim.offsets()).boxed().toList(), node.millis);
                }
                check();
            }
            node.restart(false);
            assertThat(node.storedOffset()).isEqualTo(node.keys.size() - 1);
        }

        private void check() {
            node.deadLetters.forEach(letter -> model.deadLetter(letter.offset()));
            node.deadLetters.clear();
            model.storedOffset(node.storedOffset());
        }

        private void act() {
            int dice = random.nextInt(1_000);
            if (dice < 40) {
                operate();
            } else if (dice < 150) {
                boolean later = random.nextInt(4) == 0;
                node.produceFor(
                        later ? node.wallMillis + random.nextInt(20_000) : 0,
                        random.ints(1 + random.nextInt(6), 0, 8)
                                .mapToObj(key -> key == 0 ? null : "k" + key)
                                .toArray(String[]::new));
            } else if (dice < 480) {
                claim(1 + random.nextInt(6));
            } else if (dice < 880 && !claims.isEmpty()) {
                answer(claims.get(Math.max(0, claims.size() - 1 - random.nextInt(random.nextInt(10) == 0 ? 40 : 3))));
            } else if (dice < 975) {
                node.passes(random.nextInt(3_000));
                node.tick();
            } else if (dice < 985) {
                node.wallMillis += random.nextLong(-86_400_000, 86_400_000);
                node.deadLetterTopicFails = random.nextInt(4) == 0;
            } else {
                disturb();
            }
        }

        /** The counts agree with the list, and some of its jobs are retried or skipped. */
        private void operate() {
            List<Listed> jobs = node.list(ClaimsNode.all(null));
            Map<JobState, Long> listed =
                    jobs.stream().collect(Collectors.groupingBy(Listed::state, Collectors.counting()));
            listed.put(JobState.READY, (long)
                    node.list(ClaimsNode.all(JobState.READY)).size());
            Progress progress = node.progress();
            JobCounts counts = progress.jobs();
            assertThat(List.of(JobState.values()).stream().map(state -> listed.getOrDefault(state, 0L)))
                    .containsExactly(
                            (long) progress.claimed(),
                            (long) progress.retrying(),
                            counts.scheduled(),
                            counts.held(),
                            counts.dead(),
                            progress.lag()
                                    - progress.claimed()
                                    - progress.retrying()
                                    - progress.blocked()
                                    - counts.held());
            decide(
                    random.nextInt(3) == 0 ? Action.SKIP : Action.RETRY,
                    jobs.stream().filter(job -> random.nextInt(4) == 0).toList());
        }

        private void decide(Action action, List<Listed> jobs) {
            check();
            if (!jobs.isEmpty()) {
                node.decide(
                        action,
                        ClaimsNode.named(jobs.stream().mapToLong(Listed::offset).toArray()));
            }
            for (Listed job : jobs) {
                if (job.state() == JobState.RUNNING) {
                    continue;
                }
                if (action == Action.SKIP) {
                    model.skipped(job.offset());
                } else {
                    model.retried(job.offset(), job.moved());
                }
            }
        }

        private Grant claim(int max) {
            long leaseMillis = 1_000L * (1 + random.nextInt(5));
            Grant claim = node.call(
                    max % 3 == 0
                            ? new ClaimCall.Claim(USER, 1, Long.MAX_VALUE, leaseMillis, max - 1)
                            : new ClaimCall.Claim(USER, max, Long.MAX_VALUE, leaseMillis));
            if (!claim.isEmpty()) {
                check();
                model.claimed(claim, node.millis);
                claims.add(claim);
            }
            return claim;
        }

        private void answer(Grant claim) {
            List<Long> some = LongStream.of(claim.offsets())
                    .filter(offset -> random.nextInt(8) > 0)
                    .boxed()
                    .toList();
            int dice = random.nextInt(10);
            try {
                if (dice < 6) {
                    node.call(new ClaimCall.Acknowledge(USER, claim.token(), some));
                    model.acknowledged(claim, some, node.millis);
                } else if (dice < 7) {
                    long lease = 1_000L * (1 + random.nextInt(9));
                    node.call(new ClaimCall.Extend(USER, claim.token(), lease));
                    model.extended(claim, node.millis + lease);
                } else {
                    node.call(new ClaimCall.Release(
                            USER, claim.token(), List.of(Outcome.values()).get(dice - 7), some, null, null, null));
                    model.released(claim, some);
                }
            } catch (KeptlogException e) {
                assertThat(e.code())
                        .isIn(ErrorCode.CLAIM_EXPIRED, ErrorCode.ACK_OUT_OF_ORDER, ErrorCode.INVALID_OFFSET);
            }
        }

        private void disturb() {
            switch (random.nextInt(7)) {
                case 0 -> node.restart(random.nextBoolean());
                case 1, 2 -> node.kill();
                case 3 -> {
                    if (!node.keys.isEmpty()) {
                        long offset = Math.max(0, node.storedOffset() - random.nextInt(20));
                        long end = node.offsets.store(node.spec, ClaimsNode.GROUP, offset);
                        node.offsets.syncTarget(node.spec).awaitPersisted(end, Deadline.inMillis(60_000));
                        model.reset(offset);
                    }
                }
                default -> {
                    int kept = Math.max(0, node.keys.size() - random.nextInt(30));
                    node.cutPower(kept);
                    model.powerCut(kept, level == Durability.PERSISTED);
                }
            }
        }
    }

    @Test
    void theModelRejectsHistoriesThatAreBrokenOnPurpose() {
        var model = new ClaimsModel(Order.KEY, List.of("a", "a", "b", "c", "d"), List.of(0L, 0L, 0L, 0L, 9L));
        model.clockShows(8);
        assertThatThrownBy(() -> model.claimed(grant(9, 4), 0)).hasMessage("4 comes before its time");
        assertThatThrownBy(() -> model.claimed(grant(1, 1), 0)).hasMessage("1 overtakes 0");
        model.claimed(grant(2, 2), 0);
        assertThatThrownBy(() -> model.claimed(grant(3, 2), 1_000)).hasMessageContaining("under a running lease");
        model.claimed(grant(4, 2), 1_001);
        assertThatThrownBy(() -> model.acknowledged(grant(2, 2), List.of(2L), 1_002))
                .hasMessageContaining("stale worker");
        model.acknowledged(grant(5, 3), List.of(3L), 0);
        assertThatThrownBy(() -> model.claimed(grant(6, 3), 9_000)).hasMessageContaining("comes again");
        assertThatThrownBy(() -> model.storedOffset(0)).hasMessageContaining("skips a message");
    }

    private static Grant grant(long token, long offset) {
        return new Grant(token, 1_000, new long[] {offset}, new int[] {1}, List.of(), null);
    }
}

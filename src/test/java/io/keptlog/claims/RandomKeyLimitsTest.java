// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.claims.rules.ClaimMachine;
import io.keptlog.domain.Durability;
import io.keptlog.domain.claims.ClaimCall;
import io.keptlog.domain.claims.ClaimCall.Decide.Action;
import io.keptlog.domain.claims.ClaimCall.Release.Outcome;
import io.keptlog.domain.claims.Grant;
import io.keptlog.domain.claims.GroupOptions;
import io.keptlog.domain.claims.GroupOptions.Order;
import io.keptlog.domain.claims.JobPage.Listed;
import io.keptlog.domain.claims.JobState;
import io.keptlog.domain.claims.RateLimit;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.stream.Stream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** Whatever has happened before, no key has too many running jobs, and a claim is empty only if every waiting job's key is at its limit. */
class RandomKeyLimitsTest {
    private static final long SPAN = 2_000;

    private record Delivery(String key, long millis) {}

    private final List<Grant> open = new ArrayList<>();
    private final List<Delivery> deliveries = new ArrayList<>();
    private ClaimsNode node;
    private Random random;

    static Stream<Integer> seeds() {
        return Stream.iterate(0, seed -> seed + 1).limit(Integer.getInteger("seeds", 4));
    }

    @ParameterizedTest
    @MethodSource("seeds")
    void noJobIsForgottenAndNoKeyRunsTooManyJobs(int seed) {
        random = new Random(seed);
        GroupOptions options = TestOptions.group(
                "order", seed % 4 == 0 ? Order.KEY : Order.NONE, "backoffMillis", 0L, "maxDeliveries", 8);
        try (var started = new ClaimsNode(seed, Durability.PERSISTED, options)) {
            node = started;
            changeOptions();
            for (int step = 0; step < 600; step++) {
                act();
            }
        }
    }

    private void act() {
        int dice = random.nextInt(100);
        if (dice < 10) {
            node.produceFor(
                    random.nextInt(4) == 0 ? node.wallMillis + 1_000 : 0,
                    random.ints(3, 0, 4).mapToObj(key -> "key " + key).toArray(String[]::new));
        } else if (dice < 45) {
            claim();
        } else if (dice < 78 && !open.isEmpty()) {
            settle(open.remove(random.nextInt(open.size())));
        } else if (dice < 88) {
            node.passes(random.nextInt(700));
        } else if (dice < 91) {
            changeOptions();
        } else if (dice < 95 && !node.keys.isEmpty()) {
            node.decide(Action.RETRY, ClaimsNode.all(JobState.DEAD));
            node.list(ClaimsNode.all(JobState.READY)).stream().limit(1).forEach(this::drop);
        } else if (dice < 97) {
            node.kill();
        } else if (dice < 98) {
            node.restart(false);
        } else if (dice < 99) {
            open.clear();
            node.passes(ClaimMachine.LEASES_BEGIN_MILLIS + 2 * ClaimsNode.LEASE);
        } else {
            open.clear();
            node.call(new ClaimCall.Repeat(GroupOptions.FIRST, true, false));
        }
    }

    private void drop(Listed job) {
        if (random.nextBoolean()) {
            node.call(new ClaimCall.CancelJobs(new long[] {job.offset()}));
        } else {
            node.decide(Action.SKIP, ClaimsNode.named(job.offset()));
        }
    }

    private void changeOptions() {
        node.set(node.options()
                .with("fair", random.nextBoolean())
                .with("maxInFlightPerKey", random.nextInt(4))
                .with("rateLimitPerKey", random.nextBoolean() ? null : new RateLimit(1 + random.nextInt(5), SPAN)));
    }

    private void settle(Grant claim) {
        long held = claim.offsets()[0];
        if (node.list(ClaimsNode.all(JobState.RUNNING)).stream().noneMatch(job -> job.offset() == held)) {
            return;
        }
        int dice = random.nextInt(10);
        if (dice < 3) {
            node.ack(claim);
        } else {
            node.release(claim, dice == 3 ? Outcome.REJECT : Outcome.RETRY);
        }
    }

    private void claim() {
        Grant claim = node.claim(1 + random.nextInt(4));
        int maxInFlight = node.options().maxInFlightPerKey();
        RateLimit rate = node.options().rateLimitPerKey();
        for (long offset : claim.offsets()) {
            deliveries.add(new Delivery(keyOf(offset), node.wallMillis));
            if (maxInFlight > 0) {
                assertThat(count(JobState.RUNNING, keyOf(offset))).isLessThanOrEqualTo(maxInFlight);
            }
        }
        if (!claim.isEmpty()) {
            open.add(claim);
            return;
        }
        for (JobState waiting : List.of(JobState.READY, JobState.RETRYING)) {
            for (Listed job : node.list(ClaimsNode.all(waiting))) {
                String key = keyOf(job.offset());
                long running = count(JobState.RUNNING, key);
                long recent = deliveries.stream()
                        .filter(one -> one.key.equals(key) && one.millis > node.wallMillis - SPAN - SPAN / 10)
                        .count();
                boolean atLimit =
                        (maxInFlight > 0 && running >= maxInFlight) || (rate != null && recent >= rate.deliveries());
                boolean behindItsKey = node.options().order() == Order.KEY && running + count(JobState.DEAD, key) > 0;
                assertThat(atLimit || behindItsKey)
                        .as("%s has a reason to wait", job)
                        .isTrue();
            }
        }
    }

    private String keyOf(long offset) {
        return node.keys.get((int) offset);
    }

    private long count(JobState state, String key) {
        return node.list(ClaimsNode.all(state)).stream()
                .filter(job -> keyOf(job.offset()).equals(key))
                .count();
    }
}

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.Seeds;
import io.keptlog.domain.Durability;
import io.keptlog.domain.claims.ClaimCall;
import io.keptlog.domain.claims.Grant;
import io.keptlog.domain.claims.GroupOptions;
import io.keptlog.domain.claims.HandleResults.Outcome;
import io.keptlog.domain.claims.JobPage.Listed;
import io.keptlog.domain.claims.Progress;
import io.keptlog.domain.claims.QueueCounts;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Random receives, deletes and changes of visibility, many of them late, with kills, power cuts and a wall clock that jumps. A simple model predicts every
 * reply. {@code -Dclaims.histories=N} runs more of them.
 */
class QueueHistoryTest {
    private static final int STEPS = 1_000;
    private static final int RECEIVES_MAX = 3;
    private static final int LEASE_MAX_SECONDS = 6;

    static IntStream seeds() {
        return Seeds.range("claims.histories", 8);
    }

    @ParameterizedTest
    @MethodSource("seeds")
    @Tag("long")
    void everyReplyIsWhatSqsWouldGive(int seed) {
        boolean fifo = seed % 2 == 1;
        GroupOptions options =
                QueueClient.options(fifo, "maxDeliveries", RECEIVES_MAX, "deadLetterTopic", TestOptions.DEAD_LETTERS);
        try (var node = new ClaimsNode(seed, Durability.PERSISTED, options)) {
            new History(node, fifo, new Random(seed)).run();
        }
    }

    private static final class Message {
        final long offset;
        final String key;
        /** Unix time; 0 once the server has seen it due. */
        long deliverAtMillis;

        int receives;
        Grant last;
        /** On the monotonic clock. */
        long visibleAtMillis;

        boolean deleted;
        boolean dead;

        Message(long offset, String key, long deliverAtMillis) {
            this.offset = offset;
            this.key = key;
            this.deliverAtMillis = deliverAtMillis;
        }
    }

    private static final class History {
        private final ClaimsNode node;
        private final QueueClient queue;
        private final boolean fifo;
        private final Random random;
        private final List<Message> messages = new ArrayList<>();
        private final List<Grant> grants = new ArrayList<>();

        History(ClaimsNode node, boolean fifo, Random random) {
            this.node = node;
            this.queue = new QueueClient(node);
            this.fifo = fifo;
            this.random = random;
        }

        void run() {
            for (int step = 0; step < STEPS; step++) {
                int dice = random.nextInt(100);
                if (dice < 15) {
                    send();
                } else if (dice < 45) {
                    receive(1 + random.nextInt(10), lease());
                } else if (dice < 80) {
                    useAHandle();
                } else if (dice < 90) {
                    passes(random.nextInt(3_000));
                } else if (dice < 96) {
                    count();
                } else {
                    disturb();
                }
            }
            for (int round = 0; round < 1_000 && !open().isEmpty(); round++) {
                passes(60_000);
                Grant grant = receive(10, 1_000);
                LongStream.of(grant.offsets()).forEach(offset -> delete(grant, offset));
            }
            assertThat(open()).isEmpty();
            assertThat(node.storedOffset()).isEqualTo(messages.size() - 1);
        }

        private long lease() {
            return 1_000L * random.nextInt(LEASE_MAX_SECONDS + 1);
        }

        private void passes(long millis) {
            node.passes(millis);
            node.tick();
        }

        private List<Message> open() {
            return messages.stream().filter(one -> !one.deleted && !one.dead).toList();
        }

        private boolean isDelayed(Message one) {
            return one.deliverAtMillis > node.wallMillis;
        }

        private boolean isInFlight(Message one) {
            return one.visibleAtMillis > node.millis;
        }

        private void send() {
            long deliverAt = !fifo && random.nextInt(4) == 0 ? node.wallMillis + random.nextInt(10_000) : 0;
            String[] keys = random.ints(1 + random.nextInt(5), 0, 6)
                    .mapToObj(key -> "k" + key)
                    .toArray(String[]::new);
            node.produceFor(deliverAt, keys);
            for (String key : keys) {
                messages.add(new Message(messages.size(), key, deliverAt));
            }
        }

        /** In a FIFO queue, a key ends at its first message that is in flight. */
        private List<Message> receivable() {
            var blocked = new HashSet<String>();
            var receivable = new ArrayList<Message>();
            for (Message one : open()) {
                if (isInFlight(one) || isDelayed(one)) {
                    blocked.add(one.key);
                } else if (!fifo || !blocked.contains(one.key)) {
                    receivable.add(one);
                }
            }
            return receivable;
        }

        private Grant receive(int max, long leaseMillis) {
            Grant grant = queue.receive(max, leaseMillis);
            noteDeadLetters();
            List<Message> receivable = receivable();
            assertThat(grant.offsets()).hasSize(Math.min(max, receivable.size()));
            for (int i = 0; i < grant.offsets().length; i++) {
                Message one = messages.get((int) grant.offsets()[i]);
                assertThat(receivable).as("what can be received").contains(one);
                if (fifo) {
                    assertThat(receivable.stream()
                                    .filter(other -> other.key.equals(one.key))
                                    .findFirst())
                            .as("the next of its key")
                            .containsSame(one);
                }
                receivable.remove(one);
                assertThat(grant.deliveries()[i]).isEqualTo(++one.receives).isLessThanOrEqualTo(RECEIVES_MAX);
                one.last = grant;
                one.deliverAtMillis = 0;
                hide(one, leaseMillis);
            }
            if (!grant.isEmpty()) {
                grants.add(grant);
            }
            return grant;
        }

        private void hide(Message one, long leaseMillis) {
            one.visibleAtMillis = leaseMillis == 0 ? 0 : node.millis + leaseMillis + 1;
        }

        private void noteDeadLetters() {
            for (Progress.DeadLetter letter : node.deadLetters) {
                Message one = messages.get((int) letter.offset());
                assertThat(one.receives).isEqualTo(RECEIVES_MAX);
                assertThat(one.deleted || isInFlight(one)).isFalse();
                one.dead = true;
            }
            node.deadLetters.clear();
        }

        private void useAHandle() {
            if (grants.isEmpty()) {
                return;
            }
            Grant grant = grants.get(Math.max(0, grants.size() - 1 - random.nextInt(random.nextInt(5) == 0 ? 20 : 3)));
            long offset = grant.offsets()[random.nextInt(grant.offsets().length)];
            if (random.nextInt(3) > 0) {
                delete(grant, offset);
                return;
            }
            long leaseMillis = lease();
            Outcome expected = expected(grant, offset);
            assertThat(queue.changeVisibility(grant, offset, leaseMillis)).isEqualTo(expected);
            if (expected == Outcome.DONE) {
                hide(messages.get((int) offset), leaseMillis);
            }
        }

        private void delete(Grant grant, long offset) {
            Outcome expected = expected(grant, offset);
            assertThat(queue.delete(grant, offset)).isEqualTo(expected);
            messages.get((int) offset).deleted |= expected == Outcome.DONE;
        }

        private Outcome expected(Grant grant, long offset) {
            Message one = messages.get((int) offset);
            return one.deleted || one.dead
                    ? Outcome.GONE
                    : one.last.token() == grant.token() ? Outcome.DONE : Outcome.STALE;
        }

        private void count() {
            long inFlight = open().stream().filter(this::isInFlight).count();
            long delayed = open().stream().filter(this::isDelayed).count();
            assertThat(queue.counts())
                    .isEqualTo(new QueueCounts(open().size() - inFlight - delayed, inFlight, delayed));
        }

        private void disturb() {
            switch (random.nextInt(5)) {
                case 0 -> node.restart(random.nextBoolean());
                case 1, 2 -> node.kill();
                case 3 -> setTheClock();
                default -> cutPower();
            }
        }

        /** A delay follows the wall clock, so the model lets those that it knows end first. */
        private void setTheClock() {
            if (open().stream().anyMatch(one -> one.deliverAtMillis != 0)) {
                return;
            }
            count();
            node.wallMillis += (random.nextBoolean() ? 1 : -1) * random.nextLong(2_000, 86_400_000);
            count();
            // The end of the leases is known after a power cut only if the shift is synced.
            node.call(new ClaimCall.Delete(List.of()));
        }

        /** Any queue may forget that it has moved a dead letter. A standard one may also forget receives. No delete is forgotten. */
        private void cutPower() {
            node.cutPower(messages.size());
            passes(fifo ? 0 : 1_000 * LEASE_MAX_SECONDS + 1);
            node.progress();
            node.tick();
            Map<Long, Listed> listed =
                    node.list(ClaimsNode.all(null)).stream().collect(Collectors.toMap(Listed::offset, job -> job));
            for (Message one : messages) {
                Listed job = listed.get(one.offset);
                if (one.deleted) {
                    assertThat(job).isNull();
                    continue;
                }
                int receives = job == null ? 0 : job.deliveries();
                assertThat(receives).isBetween(fifo ? one.receives : 0, one.receives);
                one.receives = receives;
                one.dead = job != null && job.moved();
            }
            noteDeadLetters();
            if (!fifo) {
                grants.clear();
            }
        }
    }
}

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims;

import static io.keptlog.claims.ClaimsNode.LEASE;
import static io.keptlog.claims.ClaimsNode.USER;
import static io.keptlog.claims.ClaimsNode.all;
import static io.keptlog.claims.ClaimsNode.named;
import static io.keptlog.claims.TestOptions.DEAD_LETTERS;
import static io.keptlog.domain.claims.ClaimCall.Release.Outcome.REJECT;
import static io.keptlog.domain.claims.ClaimCall.Release.Outcome.RETRY;
import static io.keptlog.domain.claims.ClaimCall.Release.Outcome.RETURN;
import static io.keptlog.storage.TestLogs.soon;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.tuple;

import io.keptlog.claims.state.JobCodec;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.Durability;
import io.keptlog.domain.claims.ClaimCall;
import io.keptlog.domain.claims.ClaimCall.Decide.Action;
import io.keptlog.domain.claims.DeadLetterCopy;
import io.keptlog.domain.claims.Decided;
import io.keptlog.domain.claims.Grant;
import io.keptlog.domain.claims.JobChoice;
import io.keptlog.domain.claims.JobPage.Listed;
import io.keptlog.domain.claims.JobState;
import io.keptlog.domain.claims.Progress;
import io.keptlog.domain.message.Slice.Gap;
import io.keptlog.storage.ClaimLog;
import io.keptlog.storage.ClaimRecord;
import io.keptlog.system.harness.Await;
import java.time.Duration;
import java.util.List;
import java.util.function.IntFunction;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Jobs that wait for a time, for their key or for an operator. */
class ParkedJobsTest {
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
    void aDeadLetterStopsOnlyItsKeyHoweverManyJobsPassBetweenItsSuccessors() {
        given();
        produce(60_000, 0, i -> i % 2 == 0 ? "stuck" : "k" + i);
        node.release(node.claim(1), REJECT);
        assertThat(drain()).isEqualTo(30_000);
        node.kill();
        assertThat(node.progress().hindrance()).isNull();
        assertThat(node.counts().held()).isEqualTo(29_999);
        assertThat(node.counts().done()).isEqualTo(30_000);
        assertThat(node.decide(Action.RETRY, all(JobState.DEAD))).isOne();
        assertThat(drain()).isEqualTo(30_000);
        assertThat(node.storedOffset()).isEqualTo(59_999);
    }

    @Test
    void aScheduledJobIsNoLagHoldsBackNoKeyAndKeepsItsTimeThroughARestart() {
        given();
        long due = node.wallMillis + HOUR;
        node.produceFor(due, "a");
        node.produce("a");
        assertThat(node.progress().lag()).isOne();
        assertThat(node.list(all(JobState.SCHEDULED)))
                .extracting(Listed::dueMillis)
                .containsExactly(due);
        assertThat(drain()).isOne();
        assertThat(node.storedOffset()).isEqualTo(-1);
        node.passes(HOUR / 2);
        node.restart(true);
        node.passes(HOUR / 2 - 1);
        assertThat(node.claim(1).isEmpty()).isTrue();
        node.passes(1);
        assertThat(node.claim(1).offsets()).containsExactly(0);
    }

    @Test
    void aJobThatBecomesDueWaitsForTheRunningOneOfItsKeyAlsoAfterAKill() {
        given();
        node.produceFor(node.wallMillis + 1_000, "a");
        node.produce("a");
        Grant later = node.claim(9);
        node.passes(2_000);
        node.kill();
        assertThat(node.claim(9).isEmpty()).isTrue();
        node.ack(later);
        assertThat(node.claim(9).offsets()).containsExactly(0);
    }

    @Test
    void theDelayOfAGroupIsNoLagEither() {
        given("delayMillis", HOUR);
        produce(2_000, 0, i -> null);
        assertThat(node.progress().lag()).isZero();
        assertThat(node.counts().scheduled()).isEqualTo(2_000);
        assertThat(node.decide(Action.RETRY, named(1_999))).isOne();
        assertThat(node.claim(9).offsets()).containsExactly(1_999);
    }

    @Test
    void aDelayDoesNotGrowWhenTheWallClockIsSetBack() {
        given("delayMillis", 10_000L);
        node.produce("a");
        assertThat(node.claim(1).isEmpty()).isTrue();
        node.wallMillis -= 24 * HOUR;
        node.passes(10_001);
        assertThat(node.claim(1).offsets()).containsExactly(0);
    }

    @Test
    void longReasonsCannotExceedTheMemory() {
        given("backoffMillis", HOUR);
        node.memoryBytes = 400_000;
        node.restart(false);
        produce(2_000, 0, i -> null);
        node.release(node.claim(1_000), RETURN);
        for (Grant claim = node.claim(1); !claim.isEmpty(); claim = node.claim(1)) {
            String reason = Long.toHexString(claim.token()).repeat(15);
            node.call(new ClaimCall.Release(USER, claim.token(), RETRY, null, null, reason, null));
        }
        List<Listed> retrying = node.list(all(JobState.RETRYING));
        assertThat(retrying.getFirst().reason()).hasSizeGreaterThan(200);
        assertThat(retrying.getLast().reason()).contains("memory was short");
    }

    @Test
    void aPauseKeepsItsLengthWhenTheWallClockIsSet() {
        given("backoffMillis", 10_000L);
        node.produce("a");
        node.release(node.claim(1), RETRY);
        node.wallMillis += 24 * HOUR;
        assertThat(node.claim(1).isEmpty()).isTrue();
        node.wallMillis -= 48 * HOUR;
        assertThat(node.claim(1).isEmpty()).isTrue();
        node.kill();
        node.passes(12_001);
        assertThat(node.claim(1).offsets()).containsExactly(0);
    }

    @Test
    void aShortestDelayNeverShortensTheBackOffAndTheReasonIsKept() {
        given("backoffMillis", 10_000L);
        node.produce("a", "a");
        node.call(new ClaimCall.Release(USER, node.claim(1).token(), RETURN, null, null, "Receiver away", 1_000L));
        node.passes(9_999);
        assertThat(node.list(all(null)))
                .extracting(Listed::state, Listed::deliveries, Listed::reason)
                .containsExactly(tuple(JobState.RETRYING, 0, "Receiver away"), tuple(JobState.HELD, 0, null));
        assertThat(node.list(new JobChoice(null, null, "a".getBytes(UTF_8), "receiver")))
                .hasSize(1);
        assertThat(node.list(new JobChoice(null, null, "b".getBytes(UTF_8), null)))
                .isEmpty();
        assertThat(node.decide(Action.RETRY, all(JobState.RETRYING))).isOne();
        assertThat(node.decide(Action.RETRY, all(JobState.RETRYING))).isZero();
        assertThat(node.claim(9).offsets()).containsExactly(0, 1);
    }

    @Test
    void aWorkerLearnsThatALeaseOnItsJobHasRunOut() {
        given();
        node.produce("a");
        assertThat(node.claim(1).pastOrNone().leaseExpired()).isFalse();
        node.passes(LEASE + 1);
        assertThat(node.claim(1).pastOrNone().leaseExpired()).isTrue();
        assertThat(node.counts().failed()).isOne();
    }

    @Test
    void decisionsLeaveRunningJobsAlone() {
        given();
        node.produce("a", "b");
        Grant running = node.claim(1);
        assertThat(node.decide(Action.SKIP, named(0, 1, 7))).isOne();
        assertThat(node.list(all(null))).extracting(Listed::userId).containsExactly(USER);
        assertThat(node.ack(running).storedOffset()).isOne();
    }

    @Test
    void aMovedDeadLetterComesAgainAfterItsOriginalIsDeletedAndHoldsItsCopy() {
        given("deadLetterTopic", DEAD_LETTERS);
        node.produce("a", "a");
        Grant failed = node.claim(1);
        node.release(failed, REJECT);
        assertThat(drain()).isOne();
        node.log.sealActive(soon());
        node.log.deleteSegments(2, Gap.Reason.RETENTION);
        assertThatThrownBy(() -> node.ack(failed)).hasMessageContaining("were released");
        assertThat(node.progress().lag()).isZero();
        assertThat(node.call(new ClaimCall.OldestNeededCopy(ClaimsNode.COPIES))).isEqualTo(Long.MAX_VALUE);

        assertThat(node.decide(Action.RETRY, all(JobState.DEAD))).isOne();
        node.kill();
        assertThat(node.call(new ClaimCall.OldestNeededCopy(ClaimsNode.COPIES))).isZero();
        assertThat(node.progress().lag()).isOne();
        Grant again = node.claim(9);
        assertThat(again.deliveries()).containsExactly(1);
        assertThat(again.pastOrNone().copies()).containsEntry(0L, new DeadLetterCopy(ClaimsNode.COPIES, 0));
        assertThat(node.ack(again).storedOffset()).isOne();
        assertThat(node.progress().lost()).isZero();
    }

    @Test
    void aDeadLetterIsLostWhenItsCopyAndItsOriginalAreDeleted() {
        given("deadLetterTopic", DEAD_LETTERS);
        node.produce("a", "b", "c");
        rejectAll();
        node.firstKeptCopy = 2;
        assertThat(node.progress().lost()).isZero();
        node.log.sealActive(soon());
        node.log.deleteSegments(3, Gap.Reason.RETENTION);
        assertThat(node.progress().lost()).isEqualTo(2);
        assertThat(node.list(all(JobState.DEAD))).extracting(Listed::offset).containsExactly(2L);
    }

    @Test
    void manyJobsThatAreRunEarlyDoNotHideOneThatHasWaited() {
        given();
        produce(2_000, node.wallMillis + HOUR, i -> "k" + i);
        produce(1, node.wallMillis + 1_000, i -> "due");
        long dueMillis = node.wallMillis + 1_000;
        produce(2_000, node.wallMillis + HOUR, i -> "later" + i);
        node.produce("fresh");
        node.passes(HOUR / 2);

        while (node.decide(Action.RETRY, all(JobState.SCHEDULED)) > 0) {
            node.tick();
        }

        assertThat(node.progress().backlog()).isEqualTo(new Progress.Backlog(0, dueMillis, 4_001, 4_001L, null));
    }

    @Test
    void manyJobsThatAreRunEarlyDoNotHideAnOlderOneOfTheirKey() {
        given();
        produce(1, 0, i -> "k");
        assertThat(node.claim(1).offsets()).containsExactly(0);
        produce(600, node.wallMillis + HOUR, i -> "k");
        produce(1, 0, i -> "k");

        assertThat(node.decide(Action.RETRY, all(JobState.SCHEDULED))).isEqualTo(600);

        assertThat(node.progress().backlog().firstOffset()).isEqualTo(601);
    }

    @Test
    void atTheLimitOfMemoryNewMessagesWaitUntilJobsAreSkipped() {
        given();
        node.memoryBytes = 1 << 20;
        node.restart(false);
        produce(100_000, node.wallMillis + HOUR, i -> "k" + i);
        node.produce("fresh");
        // One claim reads only for a moment.
        Await.until("the group has read up to its limit", Duration.ofMinutes(1), () -> {
            assertThat(node.claim(1).isEmpty()).isTrue();
            return node.progress().hindrance() != null;
        });
        assertThat(node.progress().hindrance()).contains("memory for claims", "This group has the most");
        assertThat(cancel(99_999)).as("a job that the group has not read").satisfies(decided -> {
            assertThat(decided.count()).isZero();
            assertThat(decided.limit()).contains("memory for claims");
        });
        assertThat(cancel(0)).isEqualTo(new Decided(1, null, null));
        while (node.decide(Action.SKIP, all(JobState.SCHEDULED)) > 0) {
            node.tick();
        }
        assertThat(node.claim(1).offsets()).containsExactly(100_000);
        assertThat(node.progress().hindrance()).isNull();
    }

    private Decided cancel(long offset) {
        return node.call(new ClaimCall.Decide(Action.SKIP, new JobChoice(List.of(offset), null, null, null), 0, false));
    }

    @Test
    void aGroupThatMustGiveUpMemoryReadsItsJobsAgainLater() {
        given();
        produce(60_000, node.wallMillis + HOUR, i -> "k" + i % 100);
        assertThat(node.claim(1).isEmpty()).isTrue();
        node.memoryBytes = 500_000;
        node.restart(false);
        assertThat(node.counts().scheduled()).isGreaterThan(40_000);
        IntStream.range(0, 10).forEach(i -> node.tick());
        assertThat(records().replay().records().stream()
                        .mapToInt(ClaimRecord::size)
                        .sum())
                .isLessThan(450_000);
        node.passes(HOUR);
        assertThat(drain()).isEqualTo(60_000);
    }

    @Test
    void movedDeadLettersThatNobodyLooksAtNeverStopAGroup() {
        given("deadLetterTopic", DEAD_LETTERS, "pauseAfter", 0);
        node.memoryBytes = 600_000;
        node.restart(false);
        produce(30_000, 0, i -> "k" + i);
        for (int round = 0; round < 1_000 && node.progress().lag() > 0; round++) {
            rejectAll();
            node.tick();
        }
        assertThat(node.deadLetters).hasSize(30_000);
        assertThat(node.counts().dead()).isBetween(1L, 29_999L);
    }

    @Test
    void aSnapshotThatWasCutShortChangesNothingAndOneThatLacksAPageSkipsNoJob() {
        given();
        produce(40_000, node.wallMillis + HOUR, i -> "k" + i);
        assertThat(node.claim(1).isEmpty()).isTrue();
        List<ClaimRecord> whole = records().replay().records();
        assertThat(JobCodec.isPage(whole.get(1).body())).isTrue();
        ClaimRecord last = whole.getLast();
        append(new ClaimRecord(
                last.number() + 1,
                last.keepFrom(),
                last.offset(),
                last.end(),
                whole.get(1).body()));
        assertThat(node.counts().scheduled()).isEqualTo(40_000);

        node.offsets.delete(node.spec, ClaimsNode.GROUP);
        append(whole.stream()
                .filter(record -> record.number() != whole.get(1).number())
                .toArray(ClaimRecord[]::new));
        node.passes(HOUR);
        assertThat(drain()).isEqualTo(40_000);
    }

    private void append(ClaimRecord... some) {
        assertThat(records().append(records().position(), List.of(some), Deadline.inMillis(60_000)))
                .isPresent();
    }
}

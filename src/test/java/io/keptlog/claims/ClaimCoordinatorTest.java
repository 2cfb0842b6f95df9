// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims;

import static io.keptlog.claims.ClaimsNode.LEASE;
import static io.keptlog.claims.ClaimsNode.USER;
import static io.keptlog.claims.TestOptions.DEAD_LETTERS;
import static io.keptlog.domain.claims.ClaimCall.Release.Outcome.REJECT;
import static io.keptlog.domain.claims.ClaimCall.Release.Outcome.RETRY;
import static io.keptlog.domain.claims.ClaimCall.Release.Outcome.RETURN;
import static io.keptlog.storage.TestLogs.soon;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.keptlog.claims.state.ClaimTable;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.Durability;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.claims.ClaimCall;
import io.keptlog.domain.claims.Grant;
import io.keptlog.domain.claims.GroupOptions.OnDeadLetter;
import io.keptlog.domain.claims.GroupOptions.Order;
import io.keptlog.domain.claims.Progress;
import io.keptlog.domain.claims.Progress.DeadLetter;
import io.keptlog.domain.message.Slice.Gap;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** The rules of claims, at the door of their room. */
class ClaimCoordinatorTest {
    private ClaimsNode node;

    private void given(Object... options) {
        node = new ClaimsNode(1, Durability.PERSISTED, TestOptions.group(options));
    }

    @AfterEach
    void stop() {
        node.close();
    }

    private static void refused(ErrorCode code, ThrowingCallable call) {
        assertThatThrownBy(call)
                .isInstanceOfSatisfying(
                        KeptlogException.class, e -> assertThat(e.code()).isEqualTo(code));
    }

    private void produce(int count, String key) {
        node.produce(Collections.nCopies(count, key).toArray(String[]::new));
    }

    @Test
    void aKeyIsInOneClaimAtATimeWhileOtherMessagesRunInParallel() {
        given();
        node.produce("a", "a", "b", null, null, "a");
        Grant first = node.claim(1);
        assertThat(first.offsets()).containsExactly(0);
        assertThat(node.claim(2).offsets()).containsExactly(2, 3);
        assertThat(node.claim(9).offsets()).containsExactly(4);
        assertThat(node.claim(9).isEmpty()).isTrue();
        assertThat(node.progress().blockingKeys()).containsExactly(new Progress.Blocking(0, 2));
        node.ack(first);
        assertThat(node.claim(9).offsets()).containsExactly(1, 5);
    }

    private Grant prefetch(int more) {
        return node.call(new ClaimCall.Claim(USER, 1, Long.MAX_VALUE, LEASE, more));
    }

    @Test
    void aPrefetchTakesFewKeysSoThatOtherWorkersHaveTheRest() {
        given();
        node.produce("a", "b", "c", "a", "b", "c", "a", "b", "c");
        assertThat(prefetch(2).offsets()).containsExactly(0, 3, 6);
        assertThat(prefetch(3).offsets()).containsExactly(1, 2, 4, 7);
        assertThat(prefetch(3).isEmpty()).isTrue();
    }

    @Test
    void aCrashCountsForNoPrefetchedJobAndTheKillerStillDiesAlone() {
        given("maxDeliveries", 2);
        node.produce("innocent", "killer", "unbegun");
        Grant all = prefetch(9);
        node.call(new ClaimCall.Extend(USER, all.token(), null));
        node.kill();
        assertThat(prefetch(9).isEmpty()).isTrue();
        node.passes(LEASE + 1);
        var seen = new ArrayList<String>();
        for (Grant next = prefetch(9); !next.isEmpty(); next = prefetch(9)) {
            assertThat(next.offsets()).hasSize(1);
            assertThat(next.pastOrNone().leaseExpired()).isTrue();
            seen.add(next.offsets()[0] + "/" + next.deliveries()[0]);
            if (next.offsets()[0] == 1) {
                node.passes(LEASE + 1);
            } else {
                node.ack(next);
            }
            node.restart(false);
        }
        assertThat(seen).containsExactly("0/1", "1/1", "1/2", "2/1");
        assertThat(node.progress().deadLetters()).isOne();
    }

    @Test
    void aPrefetchThatGetsOneJobIsAnOrdinaryClaim() {
        given();
        node.produce("a");
        prefetch(9);
        node.passes(LEASE + 1);
        assertThat(prefetch(9).deliveries()).containsExactly(2);
    }

    @Test
    void aGroupThatAllowsOneDeliveryPrefetchesNothing() {
        given("maxDeliveries", 1);
        node.produce("a", "b");
        assertThat(prefetch(9).offsets()).containsExactly(0);
    }

    @Test
    void orderByPartitionAllowsOneClaimAndNoOrderAllowsAll() {
        given("order", Order.PARTITION);
        node.produce("a", "b", "c");
        assertThat(node.claim(2).offsets()).containsExactly(0, 1);
        assertThat(node.claim(2).isEmpty()).isTrue();
        node.close();
        given("order", Order.NONE);
        node.produce("a", "a");
        assertThat(node.claim(1).offsets()).containsExactly(0);
        assertThat(node.claim(1).offsets()).containsExactly(1);
    }

    @Test
    void theStoredOffsetIsTheLastOneWithNoHoleBeforeIt() {
        given();
        node.produce("a", "b", "c");
        Grant all = node.claim(3);
        assertThat(node.ack(all, 1L).storedOffset()).isEqualTo(-1);
        assertThat(node.progress().lag()).isEqualTo(2);
        assertThat(node.ack(all, 0L).evidence().durability()).isEqualTo(Durability.PERSISTED);
        assertThat(node.storedOffset()).isEqualTo(1);
    }

    @Test
    void onlyAPrefixOfEachKeyCanBeAcknowledgedAlsoAfterARestart() {
        given();
        node.produce("a", "b", "a");
        Grant all = node.claim(3);
        node.kill();
        refused(ErrorCode.ACK_OUT_OF_ORDER, () -> node.ack(all, 1L, 2L));
        refused(ErrorCode.INVALID_OFFSET, () -> node.ack(all, 0L, 3L));
        assertThat(node.progress().lag()).isEqualTo(3);
        assertThat(node.ack(all, 2L, 0L).messages()).isEqualTo(2);
    }

    @Test
    void aClaimTakesNoMoreBytesThanAskedForButAlwaysOneMessage() {
        given();
        produce(5, null);
        assertThat(node.call(new ClaimCall.Claim(USER, 9, 25, LEASE)).offsets()).containsExactly(0, 1);
        assertThat(node.call(new ClaimCall.Claim(USER, 9, 1, LEASE)).offsets()).containsExactly(2);
    }

    @Test
    void afterALeaseHasRunOutItsMessagesComeOneToAClaim() {
        given();
        produce(3, null);
        node.claim(2);
        node.passes(LEASE);
        assertThat(node.claim(9).offsets()).containsExactly(2);
        node.passes(1);
        Grant again = node.claim(9);
        assertThat(again.offsets()).containsExactly(0);
        assertThat(again.deliveries()).containsExactly(2);
    }

    @Test
    void aLateAcknowledgementCountsUnlessSomebodyElseHasTheMessage() {
        given();
        produce(2, null);
        Grant slow = node.claim(2);
        node.passes(LEASE + 1);
        Grant other = node.claim(1);
        refused(ErrorCode.CLAIM_EXPIRED, () -> node.ack(slow));
        refused(ErrorCode.CLAIM_EXPIRED, () -> node.call(new ClaimCall.Extend(USER, slow.token(), null)));
        refused(ErrorCode.CLAIM_EXPIRED, () -> node.release(slow, REJECT));
        assertThat(node.progress().lag()).isEqualTo(2);
        node.ack(other);
        assertThat(node.ack(slow).storedOffset()).isEqualTo(1);
    }

    @Test
    void anAcknowledgementCanBeRepeatedForFiveMinutesAlsoAfterARestart() {
        given();
        produce(1, null);
        Grant claim = node.claim(1);
        node.ack(claim);
        node.restart(true);
        assertThat(node.ack(claim).messages()).isEqualTo(1);
        node.passes(ClaimTable.ENDED_KEPT_MILLIS);
        refused(ErrorCode.CLAIM_EXPIRED, () -> node.ack(claim));
    }

    @Test
    void aClaimBelongsToItsUser() {
        given();
        produce(1, null);
        Grant claim = node.claim(1);
        refused(ErrorCode.UNAUTHORIZED, () -> node.call(new ClaimCall.Acknowledge(USER + 1, claim.token(), null)));
    }

    @Test
    void anExtensionCountsFromNowAndAPartialReleaseIsNone() {
        given();
        produce(2, null);
        Grant claim = node.claim(2);
        node.passes(LEASE - 1);
        assertThat(node.call(new ClaimCall.Extend(USER, claim.token(), 5_000L)).leaseMillis())
                .isEqualTo(5_000);
        node.passes(4_000);
        node.release(claim, RETURN, 1L);
        assertThat(node.claim(9).offsets()).containsExactly(1);
        node.passes(1_001);
        assertThat(node.claim(9).offsets()).containsExactly(0);
    }

    @Test
    void thePauseBeforeARetryDoublesUpToItsLimitAndOutlastsARestart() {
        given("backoffMaxMillis", 3_000L);
        produce(1, null);
        Grant claim = node.claim(1);
        for (long pause : new long[] {1_000, 2_000, 3_000, 3_000}) {
            node.release(claim, RETRY);
            node.passes(pause / 2);
            node.kill();
            node.passes(pause / 2);
            assertThat(node.claim(1).isEmpty()).isTrue();
            node.passes(pause / 5 + 1);
            claim = node.claim(1);
        }
        assertThat(claim.deliveries()).containsExactly(5);
    }

    @Test
    void aRetryTakesTheLaterMessagesOfItsKeyAlongUncountedAndAPlainAcknowledgementLeavesThemOut() {
        given();
        node.produce("a", "b", "a");
        Grant claim = node.claim(3);
        assertThat(node.release(claim, RETRY, 0L).messages()).isEqualTo(1);
        assertThat(node.ack(claim).messages()).isEqualTo(1);
        assertThat(node.release(claim, RETRY, 0L).messages()).isZero();
        node.passes(2_000);
        Grant again = node.claim(3);
        assertThat(again.offsets()).containsExactly(0, 2);
        assertThat(again.deliveries()).containsExactly(2, 1);
    }

    @Test
    void aBatchThatKeepsFailingLeavesOnlyItsBadMessageAsADeadLetter() {
        given("maxDeliveries", 3, "backoffMillis", 0L, "deadLetterTopic", DEAD_LETTERS);
        produce(3, null);
        for (Grant claim = node.claim(3); !claim.isEmpty(); claim = node.claim(3)) {
            if (claim.offsets().length == 1 && claim.offsets()[0] != 1) {
                node.ack(claim);
            } else {
                node.release(claim, RETRY);
            }
        }
        assertThat(node.deadLetters)
                .usingRecursiveFieldByFieldElementComparatorIgnoringFields("mark")
                .containsExactly(new DeadLetter(1, 3, "the last delivery failed", null, 0));
        assertThat(node.storedOffset()).isEqualTo(2);
    }

    @Test
    void aDeadLetterBlocksItsKeyUntilAnOperatorDecides() {
        given();
        node.produce("a", "a", "b", "a");
        Grant claim = node.claim(2);
        node.call(new ClaimCall.Release(USER, claim.token(), REJECT, List.of(0L), null, "no such customer", null));
        node.restart(false);
        assertThat(node.claim(9).offsets()).containsExactly(2);
        assertThat(node.progress().blockedMessages())
                .usingRecursiveFieldByFieldElementComparatorIgnoringFields("mark")
                .containsExactly(new DeadLetter(0, 1, "no such customer", null, 0));
        refused(ErrorCode.NOT_FOUND, () -> node.call(new ClaimCall.Unblock(1, true)));

        node.call(new ClaimCall.Unblock(0, false));
        Grant again = node.claim(9);
        assertThat(again.offsets()).containsExactly(0);
        assertThat(again.deliveries()).containsExactly(1);
        node.release(again, REJECT);
        node.call(new ClaimCall.Unblock(0, true));
        assertThat(node.claim(9).offsets()).containsExactly(1, 3);
    }

    @Test
    void aDeadLetterStaysWhileItCannotBeMovedAndTheGroupSaysWhy() {
        given("deadLetterTopic", DEAD_LETTERS);
        node.deadLetterTopicFails = true;
        produce(1, null);
        node.release(node.claim(1), REJECT);
        assertThat(node.storedOffset()).isEqualTo(-1);
        assertThat(node.progress().hindrance()).isEqualTo("Dead letters cannot be moved: the disk is full");
        node.deadLetterTopicFails = false;
        node.passes(5_000);
        node.tick();
        assertThat(node.deadLetters).hasSize(1);
        assertThat(node.storedOffset()).isZero();
        assertThat(node.progress().hindrance()).isNull();
    }

    @Test
    void theLastLeaseEndsInADeadLetterWithoutAnyCall() {
        given("maxDeliveries", 1, "onDeadLetter", OnDeadLetter.SKIP);
        produce(1, null);
        node.claim(1);
        node.passes(LEASE + 1);
        node.tick();
        assertThat(node.storedOffset()).isZero();
        assertThat(node.progress().deadLetters()).isEqualTo(1);
    }

    @Test
    void deadLettersInARowPauseTheGroupAndAnAcknowledgementEndsTheRow() {
        given("pauseAfter", 2, "onDeadLetter", OnDeadLetter.SKIP);
        produce(9, null);
        node.release(node.claim(1), REJECT);
        node.ack(node.claim(1));
        node.release(node.claim(1), REJECT);
        assertThat(node.options().paused()).isFalse();
        node.release(node.claim(1), REJECT);
        assertThat(node.options().pauseReason()).isEqualTo("2 messages in a row became dead letters in partition 0.");
        assertThat(node.claim(1).isEmpty()).isTrue();
        node.set(TestOptions.with(node.options(), "paused", false));
        assertThat(node.claim(1).offsets()).containsExactly(4);
    }

    @Test
    void aDelayCountsFromTheAppendAndItsChangeAppliesAtOnce() {
        given("delayMillis", 10_000L);
        produce(2, null);
        node.passes(9_999);
        assertThat(node.claim(1).isEmpty()).isTrue();
        node.passes(2);
        assertThat(node.claim(1).offsets()).containsExactly(0);
        node.set(TestOptions.group("delayMillis", 60_000L));
        assertThat(node.claim(1).isEmpty()).isTrue();
    }

    @Test
    void aGroupStartsAtItsTimeUnlessItHasAStoredOffset() {
        given();
        produce(3, null);
        node.passes(1);
        node.set(TestOptions.group("startMicros", node.wallMillis * 1_000));
        produce(1, null);
        assertThat(node.claim(9).offsets()).containsExactly(3);
        node.offsets.store(node.spec, ClaimsNode.GROUP, 0);
        assertThat(node.claim(9).offsets()).containsExactly(1, 2, 3);
    }

    @Test
    void storingOrDeletingTheOffsetEndsOpenClaims() {
        given();
        produce(2, null);
        Grant first = node.claim(2);
        node.offsets.delete(node.spec, ClaimsNode.GROUP);
        refused(ErrorCode.CLAIM_EXPIRED, () -> node.ack(first));
        Grant second = node.claim(2);
        assertThat(second.deliveries()).containsExactly(1, 1);
        node.offsets.store(node.spec, ClaimsNode.GROUP, 0);
        node.kill();
        refused(ErrorCode.CLAIM_EXPIRED, () -> node.ack(second));
        assertThat(node.claim(2).offsets()).containsExactly(1);
    }

    @Test
    void afterAKillStoredClaimsRunTheirWholeLeaseAgainAndOtherMessagesGoOn() {
        given();
        node.produce("a", "a", "b");
        node.claim(1);
        node.passes(LEASE - 1);
        node.kill();
        node.ack(node.claim(9), 2L);
        node.passes(LEASE);
        assertThat(node.claim(9).isEmpty()).isTrue();
        node.passes(1);
        assertThat(node.claim(9).offsets()).containsExactly(0);
    }

    @Test
    void afterACrashOfTheMachineTheGroupWaitsForItsLongestLeaseButNotAfterACleanStop() {
        given();
        produce(3, null);
        Grant claim = node.claim(1);
        node.restart(true);
        assertThat(node.claim(1).offsets()).containsExactly(1);
        node.call(new ClaimCall.Extend(USER, claim.token(), 2 * LEASE));
        node.cutPower(3);
        assertThat(node.progress().hindrance()).contains("The machine has crashed");
        node.restart(false);
        assertThat(node.claim(1).isEmpty()).isTrue();
        node.passes(2 * LEASE);
        assertThat(node.claim(1).isEmpty()).isTrue();
        node.passes(1);
        assertThat(node.claim(1).isEmpty()).isFalse();
    }

    @Test
    void messagesThatGetTheOffsetsOfLostOnesAreNotTakenForAcknowledged() {
        given();
        produce(4, null);
        Grant all = node.claim(4);
        node.ack(all, 0L, 2L, 3L);
        node.cutPower(3);
        produce(1, null);
        node.kill();
        assertThat(node.claim(1).isEmpty()).isTrue();
        node.passes(LEASE + 1);
        assertThat(node.claim(1).offsets()).containsExactly(1);
        assertThat(node.claim(1).offsets()).containsExactly(3);
        refused(ErrorCode.INVALID_OFFSET, () -> node.ack(all, 3L));
    }

    @Test
    void deletedMessagesAreCountedAndReportedToTheNextWorker() {
        given();
        produce(3, null);
        node.offsets.store(node.spec, ClaimsNode.GROUP, 0);
        node.log.sealActive(soon());
        produce(1, null);
        node.log.deleteSegments(3, Gap.Reason.DELETION);
        Grant claim = node.claim(9);
        assertThat(claim.offsets()).containsExactly(3);
        assertThat(claim.gaps()).containsExactly(new Gap(1, 3, Gap.Reason.DELETION));
        assertThat(node.progress().lost()).isEqualTo(2);
    }

    @Test
    void lookingStartsNoLeaseAfterARestart() {
        given();
        produce(1, null);
        Grant running = node.call(new ClaimCall.Claim(USER, 1, 1, 1_000));
        node.kill();
        node.progress();
        node.list(ClaimsNode.all(null));
        node.passes(5_000);
        node.tick();
        assertThat(node.progress().openClaims()).isOne();
        assertThat(node.claim(1).isEmpty()).isTrue();
        node.passes(1_000);
        node.call(new ClaimCall.Extend(USER, running.token(), null));
    }

    @Test
    void atMostTenThousandClaimsAreOpen() {
        given();
        produce(10_001, null);
        Grant first = node.claim(1);
        IntStream.range(1, 10_000).forEach(i -> node.claim(1));
        assertThat(node.claim(1).isEmpty()).isTrue();
        node.ack(first);
        assertThat(node.claim(1).offsets()).containsExactly(10_000);
    }

    @Test
    void whenMemoryIsShortTheWindowStaysSmallAndWorkGoesOn() {
        given();
        node.memoryBytes = 40_000;
        node.restart(false);
        produce(5_000, "hot");
        node.ack(node.claim(1));
        node.claim(1);
        node.claim(1);
        assertThat(node.progress().hindrance()).contains("memory");
        assertThat(node.progress().blockingKeys().getFirst().waiting()).isLessThan(1_000);
    }

    @Test
    void anIdleGroupShrinksItsRecordsAndComesBackAsItWas() {
        given();
        produce(100, null);
        node.release(node.claim(1), REJECT);
        IntStream.range(0, 98).forEach(i -> node.ack(node.claim(1)));
        node.passes(2 * ClaimTable.ENDED_KEPT_MILLIS);
        node.tick();
        assertThat(node.offsets.claims(node.spec, 0).replay().records())
                .as("a page, and the rest")
                .hasSize(2);
        assertThat(node.progress().blocked()).isEqualTo(1);
        assertThat(node.claim(9).offsets()).containsExactly(99);
    }

    @Test
    void lookingAtAnIdleGroupWritesNothing() {
        given();
        produce(3, "a");
        node.release(node.claim(1), REJECT);
        assertThat(node.claim(1).isEmpty()).isTrue();
        assertThat(node.progress().blockingKeys()).isNotEmpty();
        onlyLookedAtFor(7);
        assertThat(node.counts().held()).isEqualTo(2);
        var position = node.offsets.claims(node.spec, 0).position();
        onlyLookedAtFor(20);
        assertThat(node.offsets.claims(node.spec, 0).position()).isEqualTo(position);
    }

    private void onlyLookedAtFor(int minutes) {
        for (int minute = 0; minute < minutes; minute++) {
            node.progress();
            node.passes(60_000);
            node.tick();
        }
    }

    @Test
    void aGroupThatWasOnlyLookedAtEndsItsLeasesAndMovesItsDeadLetters() {
        given("maxDeliveries", 1, "deadLetterTopic", DEAD_LETTERS);
        produce(1, null);
        node.call(new ClaimCall.Claim(USER, 1, 1, 600_000));
        node.kill();
        onlyLookedAtFor(12);
        assertThat(node.deadLetters).hasSize(1);
    }

    @Test
    void anIdleGroupGoesOnTryingToMoveItsDeadLetters() {
        given("deadLetterTopic", DEAD_LETTERS);
        node.deadLetterTopicFails = true;
        produce(1, null);
        node.release(node.claim(1), REJECT);
        node.passes(2 * ClaimTable.ENDED_KEPT_MILLIS);
        node.tick();
        node.tick();
        node.deadLetterTopicFails = false;
        node.passes(5_000);
        node.tick();
        assertThat(node.deadLetters).hasSize(1);
    }

    @Test
    void anAcknowledgementDoesNotWaitForTheDeadLettersOfOthers() {
        given("deadLetterTopic", DEAD_LETTERS);
        node.deadLetterTopicFails = true;
        produce(2, null);
        node.release(node.claim(1), REJECT);
        node.deadLetterTopicFails = false;
        node.passes(5_000);
        node.ack(node.claim(1));
        assertThat(node.deadLetters).isEmpty();
        node.tick();
        assertThat(node.deadLetters).hasSize(1);
    }

    @Test
    void theWaitAfterACrashOfTheMachineAlsoEndsForAWorkerThatComesRarely() {
        given();
        produce(2, null);
        node.call(new ClaimCall.Claim(USER, 1, 1, 3_600_000));
        node.cutPower(2);
        // Leaves no open claim, whether or not the power cut has spared its record.
        node.progress();
        node.passes(3_600_001);
        node.progress();
        node.kill();
        assertThat(node.claim(1).isEmpty()).isTrue();
        for (int visit = 0; visit < 7; visit++) {
            node.passes(600_000);
            node.tick();
            node.progress();
        }
        assertThat(node.claim(1).isEmpty()).isFalse();
    }

    @Test
    void acknowledgingTheRestOfAClaimThatHasNoneFinishesNoReleasedMessage() {
        given();
        node.produce("a", "a");
        Grant claim = node.claim(2);
        node.release(claim, RETRY, 0L);
        refused(ErrorCode.CLAIM_EXPIRED, () -> node.ack(claim));
        node.passes(2_000);
        Grant again = node.claim(2);
        assertThat(again.offsets()).containsExactly(0, 1);
        node.ack(again);
        assertThat(node.ack(claim).storedOffset()).isEqualTo(1);
    }

    @Test
    void messagesThatAreDeletedAfterTheGroupHasSeenThemAreNotHandedOut() {
        given();
        produce(3, "a");
        Grant running = node.claim(1);
        node.log.sealActive(soon());
        produce(1, "a");
        node.log.deleteSegments(3, Gap.Reason.DELETION);
        assertThat(node.claim(9).isEmpty()).isTrue();
        node.ack(running);
        Grant claim = node.claim(9);
        assertThat(claim.offsets()).containsExactly(3);
        assertThat(claim.gaps()).containsExactly(new Gap(1, 3, Gap.Reason.DELETION));
        assertThat(node.progress().lost()).isEqualTo(2);
    }

    @Test
    void aWaitForWorkEndsWithAnAcknowledgementThatFreesAKey() throws Exception {
        given();
        produce(2, "a");
        Grant first = node.claim(1);
        assertThat(node.call(new ClaimCall.AwaitWork(), Deadline.inMillis(1))).isFalse();
        CompletableFuture<Boolean> work = CompletableFuture.supplyAsync(() -> node.call(new ClaimCall.AwaitWork()));
        node.ack(first);
        assertThat(work.get(1, TimeUnit.MINUTES)).isTrue();
    }
}

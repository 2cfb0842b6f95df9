// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.domain.Durability;
import io.keptlog.domain.claims.ClaimCall;
import io.keptlog.domain.claims.ClaimCall.Release.Outcome;
import io.keptlog.domain.claims.Decided;
import io.keptlog.domain.claims.Grant;
import io.keptlog.domain.claims.GroupOptions;
import io.keptlog.domain.claims.JobEnd;
import io.keptlog.domain.claims.JobState;
import io.keptlog.domain.claims.JobStatus;
import io.keptlog.domain.claims.Settled;
import java.util.stream.LongStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A cancelled job is never handed out again. */
class CancelledJobsTest {
    private final ClaimsNode node =
            new ClaimsNode(1, Durability.PERSISTED, TestOptions.group("backoffMillis", 0L, "maxDeliveries", 2));

    @AfterEach
    void close() {
        node.close();
    }

    private Decided cancel(long offset) {
        Decided decided;
        do {
            decided = node.call(new ClaimCall.CancelJobs(new long[] {offset}));
        } while (decided.nextOffset() != null);
        return decided;
    }

    private JobStatus status(long offset) {
        return node.call(new ClaimCall.FindJob(offset, new ClaimCall.FindJob.Message(null, 10, 0, 0), false));
    }

    private Settled extend(Grant claim) {
        return node.call(new ClaimCall.Extend(ClaimsNode.USER, claim.token(), null));
    }

    @Test
    void aWaitingJobEndsAtOnceEvenFarBackInABacklog() {
        node.produce(new String[50_000]);
        cancel(49_999);
        node.cutPower(50_000);

        assertThat(status(49_999).end()).isEqualTo(JobEnd.SKIPPED);
        assertThat(status(49_998).open().state()).isEqualTo(JobState.READY);
    }

    @Test
    void aGroupAtItsLimitSaysThatItCannotReachTheJob() {
        node.memoryBytes = 100_000;
        node.restart(false);
        node.produce(new String[50_000]);

        assertThat(cancel(49_999).limit()).contains("memory for claims is used up");
        assertThat(status(49_999).end()).isNull();
    }

    @ParameterizedTest
    @ValueSource(strings = {"RETRY", "RETURN", "REJECT", "lease", "withdrawal"})
    void aRunningJobEndsAsSkippedHoweverItStopsAndTheNextOfItsKeyWaitsUntilThen(String how) {
        node.produce("a", "a");
        node.release(node.claim(1), Outcome.RETRY);
        Grant last = node.claim(1);
        cancel(0);
        node.kill();
        node.restart(false);

        assertThat(status(0).isCancelled()).isTrue();
        assertThat(extend(last).cancelled()).containsExactly(0L);
        assertThat(node.claim(1).offsets()).isEmpty();
        switch (how) {
            case "lease" -> node.passes(ClaimsNode.LEASE + 1);
            case "withdrawal" -> node.call(new ClaimCall.Withdraw(last.token(), last.offsets()));
            default -> node.release(last, Outcome.valueOf(how));
        }

        assertThat(node.claim(2).offsets()).containsExactly(1);
        assertThat(status(0).end()).isEqualTo(JobEnd.SKIPPED);
        assertThat(node.counts().dead()).isZero();
    }

    @Test
    void aCancelledJobThatItsWorkerAcknowledgesIsDoneAndItsNeighboursGoOn() {
        node.produce("a", "a", "a", "b", "c");
        Grant claim = node.claim(5);
        cancel(1);
        cancel(3);
        node.ack(claim, 3L);
        assertThat(extend(claim).cancelled()).containsExactly(1L);
        node.release(claim, Outcome.RETRY, 0L, 1L);

        assertThat(status(3).end()).isEqualTo(JobEnd.DONE);
        assertThat(status(1).end()).isEqualTo(JobEnd.SKIPPED);
        assertThat(status(2).open().state()).isEqualTo(JobState.HELD);
        assertThat(extend(claim).cancelled()).isNull();
    }

    @Test
    void aDeadLetterAndAFinishedJobStayAsTheyAre() {
        node.produce("a", "b");
        node.release(node.claim(1), Outcome.REJECT);
        node.ack(node.claim(1));
        cancel(0);
        cancel(1);

        assertThat(status(0).open().state()).isEqualTo(JobState.DEAD);
        assertThat(status(1).end()).isEqualTo(JobEnd.DONE);
    }

    @Test
    void aReceivedMessageIsDoneIfItIsDeletedAndSkippedWhenItsVisibilityTimeoutEnds() {
        node.set(QueueClient.options(false));
        var queue = new QueueClient(node);
        node.produce("a", "b", "c", "d");
        Grant received = queue.receive(4, 5_000);
        LongStream.range(0, 3).forEach(this::cancel);
        queue.delete(received, 0);
        queue.changeVisibility(received, 1, 0);
        node.kill();
        node.passes(5_001);

        assertThat(queue.receive(4, 5_000).offsets()).containsExactly(3);
        assertThat(LongStream.range(0, 3).mapToObj(offset -> status(offset).end()))
                .containsExactly(JobEnd.DONE, JobEnd.SKIPPED, JobEnd.SKIPPED);
    }

    @Test
    void aResetThatIsAskedToBringsBackOnlyTheCancelledJobsSinceItsTime() {
        node.set(QueueClient.options(false));
        node.produce("older");
        node.passes(1_000);
        long resetToMicros = node.wallMillis * 1_000;
        node.produce("newer");
        node.claim(2);
        cancel(0);
        cancel(1);
        node.call(new ClaimCall.Repeat(resetToMicros, true, false));

        Grant again = node.claim(2);
        assertThat(again.offsets()).containsExactly(1);
        assertThat(extend(again).cancelled()).isNull();
    }

    @Test
    void aResetEndsARunningJobThatIsCancelled() {
        node.produce("a", "b");
        node.claim(2);
        cancel(1);

        node.call(new ClaimCall.Repeat(GroupOptions.FIRST, false, false));
        node.kill();

        assertThat(node.claim(2).offsets()).containsExactly(0);
        assertThat(status(1).end()).isEqualTo(JobEnd.SKIPPED);
    }
}

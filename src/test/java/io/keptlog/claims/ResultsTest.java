// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.keptlog.claims.state.JobHistory;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.Durability;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.claims.ClaimCall;
import io.keptlog.domain.claims.Grant;
import io.keptlog.domain.claims.GroupOptions;
import io.keptlog.domain.claims.JobEnd;
import io.keptlog.domain.claims.JobResult;
import io.keptlog.domain.claims.JobStatus;
import io.keptlog.domain.claims.JobValue;
import io.keptlog.domain.claims.ResultLoss;
import io.keptlog.domain.claims.Settled;
import io.keptlog.storage.ClaimRecord;
import io.keptlog.storage.results.ResultIndex;
import io.keptlog.storage.results.ResultLog;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import java.util.function.LongFunction;
import java.util.stream.LongStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** A job that is done shows the result of the acknowledgement that finished it, and no other. */
class ResultsTest {
    private static final String GONE = "gone";
    private static final int MOVED_AFTER_MILLIS = 10_000;

    private final ClaimsNode node = new ClaimsNode(
            1, Durability.PERSISTED, TestOptions.group("order", GroupOptions.Order.NONE, "backoffMillis", 0L));

    @AfterEach
    void close() {
        node.close();
    }

    private Settled ack(Grant claim, LongFunction<String> result) {
        List<JobValue> results = LongStream.of(claim.offsets())
                .filter(offset -> result.apply(offset) != null)
                .mapToObj(offset -> new JobValue(offset, result.apply(offset).getBytes(UTF_8)))
                .toList();
        return node.call(new ClaimCall.Acknowledge(ClaimsNode.USER, claim.token(), null, null, results));
    }

    private JobStatus status(long offset) {
        return node.call(new ClaimCall.FindJob(offset, new ClaimCall.FindJob.Message(null, 10, 0, 0), true));
    }

    private String result(long offset) {
        JobResult result = status(offset).result();
        return result == null ? null : result.wasKept() ? new String(result.json(), UTF_8) : GONE;
    }

    private List<String> results() {
        return LongStream.range(0, node.keys.size()).mapToObj(this::result).toList();
    }

    private void moveToTheLog() {
        node.passes(MOVED_AFTER_MILLIS);
        node.tick();
    }

    private long recordBytes() {
        return node.offsets.claims(node.spec, 0).replay().records().stream()
                .mapToLong(ClaimRecord::size)
                .sum();
    }

    @Test
    void aResultOutlastsAPowerCutBeforeAndAfterItMovesToTheLog() {
        node.produce("a", "b", "c");
        ack(node.claim(3), offset -> offset == 1 ? null : "r" + offset);
        node.cutPower(3);
        assertThat(results()).containsExactly("r0", null, "r2");
        assertThat(node.resultLog(node.spec, 0)).isNull();

        moveToTheLog();
        assertThat(node.resultLog(node.spec, 0)).isNotNull();
        node.cutPower(3);
        assertThat(results()).containsExactly("r0", null, "r2");
        moveToTheLog();
        node.restart(true);
        assertThat(results()).containsExactly("r0", null, "r2");
    }

    @Test
    void aGroupWithoutResultsGetsNoLog() {
        node.produce("a");
        node.ack(node.claim(1));
        moveToTheLog();

        assertThat(result(0)).isNull();
        assertThat(node.resultLog(node.spec, 0)).isNull();
    }

    @Test
    void refusedAndRepeatedAcknowledgementsLeaveNoResult() {
        node.produce("a");
        Grant slow = node.claim(1);
        node.passes(ClaimsNode.LEASE + 1);
        Grant second = node.claim(1);

        assertThatThrownBy(() -> ack(slow, offset -> "refused")).hasMessageContaining("claimed again");
        ack(second, offset -> "first");
        ack(second, offset -> "repeat");
        ack(slow, offset -> "late");

        assertThat(result(0)).isEqualTo("first");
    }

    @Test
    void jobsThatFinishInAnyOrderKeepTheirResultsWhileTheRecordsStaySmall() {
        var random = new Random(7);
        int jobs = 20_000;
        node.produce(new String[jobs]);
        var claims = new ArrayList<Grant>();
        for (Grant claim = node.claim(1); !claim.isEmpty(); claim = node.claim(1 + random.nextInt(200))) {
            claims.add(claim);
        }
        // The first claim comes first, so that the tree must grow above a root that it already has.
        Collections.shuffle(claims.subList(1, claims.size()), random);
        LongFunction<String> result = offset -> offset % 7 == 3 ? null : offset + "x".repeat(300);
        ack(claims.getFirst(), result);
        moveToTheLog();
        long largestRecords = 0;
        for (Grant claim : claims.subList(1, claims.size())) {
            ack(claim, result);
            largestRecords = Math.max(largestRecords, recordBytes());
        }
        node.kill();

        assertThat(results())
                .isEqualTo(LongStream.range(0, jobs).mapToObj(result).toList());
        assertThat(largestRecords).as("of more than 5 MB of results").isLessThan(2 << 20);
    }

    @Test
    void newMessagesDoNotInheritTheResultsOfThoseThatARecoveryHasCut() {
        node.produce(new String[300]);
        ack(node.claim(290), offset -> "old");
        moveToTheLog();
        ack(node.claim(10), offset -> "old and pending");
        node.cutPower(130);
        node.produce(new String[400]);
        // After a power cut, the group waits for its longest lease from the first call on.
        node.claim(1);
        node.passes(ClaimsNode.LEASE + 1);
        ack(node.claim(400), offset -> offset == 529 ? "new" : null);
        List<String> expected = LongStream.range(0, 530)
                .mapToObj(offset -> offset < 130 ? "old" : offset == 529 ? "new" : null)
                .toList();

        assertThat(results()).isEqualTo(expected);
        moveToTheLog();
        assertThat(results()).isEqualTo(expected);
    }

    @Test
    void afterAResetAJobShowsOnlyTheResultOfItsNewRun() {
        node.produce("a", "b", "c");
        ack(node.claim(1), offset -> "logged");
        moveToTheLog();
        ack(node.claim(2), offset -> "being moved");
        node.beforeMovingResults = () -> node.call(new ClaimCall.Repeat(GroupOptions.FIRST, false, false));
        moveToTheLog();
        node.beforeMovingResults = () -> {};

        assertThat(results()).containsOnlyNulls();
        ack(node.claim(3), offset -> offset == 2 ? "again" : null);
        moveToTheLog();
        node.kill();
        assertThat(results()).containsExactly(null, null, "again");
    }

    @Test
    void aJobThatAResetDoesNotRunAgainKeepsItsResult() {
        node.produce("a");
        ack(node.claim(1), offset -> "logged");
        moveToTheLog();
        node.produce("b");
        ack(node.claim(1), offset -> "pending");
        node.passes(1_000);
        long resetToMicros = node.wallMillis * 1_000;
        node.produce("c");
        ack(node.claim(1), offset -> "first run");

        node.call(new ClaimCall.Repeat(resetToMicros, false, false));
        node.ack(node.claim(1));

        assertThat(results()).containsExactly("logged", "pending", null);
    }

    @Test
    void theTreeGrowsAboveARootThatARepairHasCutOff() {
        ResultLog log = node.createResultLog(node.spec, 0);
        var beforeTheRepair = new ResultIndex(500, 1, 100);
        var result = new JobResult(node.wallMillis, "new".getBytes(UTF_8));

        ResultIndex index = log.add(
                beforeTheRepair,
                new TreeMap<>(Map.of(200L, result)),
                node.catalog.state().findTopic(0, 0).options(),
                Deadline.inMillis(60_000));

        assertThat(log.find(index, 99)).isSameAs(JobResult.GONE);
        assertThat(log.find(index, 100)).isNull();
        assertThat(log.find(index, 200).json()).isEqualTo(result.json());
    }

    @Test
    void aResultIsGoneAfterItsExpiryOrItsDeletionButLaterJobsWithoutOneAreNot() {
        node.set(node.options().with("resultExpiryMillis", 60_000L));
        node.produce("a", "b", "c", "d");
        ack(node.claim(2), offset -> offset == 1 ? "old" : null);
        moveToTheLog();
        node.passes(60_000 - MOVED_AFTER_MILLIS - 1);
        assertThat(result(1)).isEqualTo("old");
        node.passes(1);
        assertThat(result(1)).isEqualTo(GONE);

        node.deleteLoggedResults();
        ack(node.claim(2), offset -> offset == 3 ? "new" : null);
        moveToTheLog();
        assertThat(results()).containsExactly(GONE, GONE, null, "new");
    }

    @Test
    void aLateJobWithoutAResultHasReturnedNothingUntilItsOwnExpiry() {
        node.produce("late", "expired", "later");
        Grant late = node.claim(1);
        ack(node.claim(1), offset -> "old");
        moveToTheLog();
        node.deleteLoggedResults();

        node.ack(late);
        assertThat(results()).startsWith(null, GONE);
        node.kill();
        assertThat(results()).startsWith(null, GONE);
        moveToTheLog();
        ack(node.claim(1), offset -> "new");
        moveToTheLog();
        node.kill();
        assertThat(results()).containsExactly(null, GONE, "new");
    }

    @Test
    void aDroppedResultSaysNothingAboutOtherJobs() {
        node.produce(new String[23]);
        node.ack(node.claim(1));
        Grant late = node.claim(1);
        ack(node.claim(20), offset -> "x".repeat(JobValue.RESULT_MAX_BYTES));
        node.beforeMovingResults = () -> {
            throw new KeptlogException(ErrorCode.TOO_MANY_PARTITIONS, "There are too many partitions.");
        };
        assertThat(ack(node.claim(1), offset -> "dropped").notKept()).isNotNull();
        node.ack(late);
        node.kill();

        assertThat(results()).startsWith(null, null).endsWith(GONE);
        assertThat(node.counts().resultLoss().cause()).isEqualTo(ResultLoss.Cause.PARTITION_LIMIT);
    }

    @Test
    void aSnapshotKeepsALateResultBesideDroppedOnes() {
        node.produce(new String[43]);
        node.ack(node.claim(1));
        Grant late = node.claim(1);
        ack(node.claim(20), offset -> "x".repeat(JobValue.RESULT_MAX_BYTES));
        node.beforeMovingResults = () -> {
            throw new KeptlogException(ErrorCode.NO_SPACE, "The disk is full.");
        };
        assertThat(ack(node.claim(1), offset -> "dropped").notKept()).isNotNull();
        node.passes(1_000);
        node.beforeMovingResults = () -> {};
        assertThat(ack(late, offset -> "late").notKept()).isNull();
        // Moving so many results ends with a snapshot.
        ack(node.claim(20), offset -> "x".repeat(JobValue.RESULT_MAX_BYTES));
        moveToTheLog();
        node.tick();
        assertThat(recordBytes()).isLessThan(JobValue.RESULT_MAX_BYTES);

        node.kill();
        assertThat(result(1)).isEqualTo("late");
        assertThat(result(22)).isEqualTo(GONE);
    }

    @Test
    void aFullHistoryForgetsWhatHasEndedFirst() {
        int jobs = 3 * JobHistory.RANGES_MAX;
        node.produce(new String[jobs]);
        Grant runs = node.claim(1);
        skipEveryOther(10, 2 * JobHistory.RANGES_MAX + 10);

        node.ack(runs);
        node.call(new ClaimCall.CancelJobs(new long[] {2}));
        node.restart(true);
        skipEveryOther(2 * JobHistory.RANGES_MAX + 10, jobs);
        node.kill();

        assertThat(LongStream.of(0, 2, 10, jobs - 2)
                        .mapToObj(offset -> status(offset).end()))
                .containsExactly(JobEnd.DONE, JobEnd.SKIPPED, JobEnd.FINISHED, JobEnd.SKIPPED);
    }

    private void skipEveryOther(long from, long to) {
        node.decide(
                ClaimCall.Decide.Action.SKIP,
                ClaimsNode.named(LongStream.iterate(from, offset -> offset < to, offset -> offset + 2)
                        .toArray()));
    }

    @Test
    void whileTheLogTakesNothingWorkersWaitForAPassingFaultButNotForAFullDisk() {
        node.produce(new String[22]);
        String large = "x".repeat(JobValue.RESULT_MAX_BYTES);
        ack(node.claim(20), offset -> large);
        Grant waiting = node.claim(1);

        node.beforeMovingResults = () -> {
            throw KeptlogException.retryable(ErrorCode.QUORUM_UNAVAILABLE, "Too few bookies.", 1);
        };
        assertThatThrownBy(() -> ack(waiting, offset -> "waits"))
                .hasMessageContainingAll("nothing was acknowledged", "Too few bookies.");
        assertThat(status(20).end()).isNull();

        node.passes(1_000);
        node.beforeMovingResults = () -> {
            throw new KeptlogException(ErrorCode.NO_SPACE, "The disk is full.");
        };
        assertThat(ack(waiting, offset -> "dropped").notKept()).isEqualTo("The disk is full.");

        node.passes(1_000);
        node.beforeMovingResults = () -> {};
        assertThat(ack(node.claim(1), offset -> "kept").notKept()).isNull();
        node.kill();
        assertThat(status(20).end()).isEqualTo(JobEnd.DONE);
        assertThat(results()).endsWith(large, GONE, "kept");
    }

    @Test
    void aResultShowsThatAJobIsDoneWhenTheHistoryHasForgottenIt() {
        int jobs = 2 * JobHistory.RANGES_MAX + 10;
        node.produce(new String[jobs]);
        ack(node.claim(2), offset -> offset == 0 ? "kept" : null);
        node.decide(
                ClaimCall.Decide.Action.SKIP,
                ClaimsNode.named(
                        LongStream.range(1, jobs / 2).map(half -> 2 * half).toArray()));

        assertThat(status(1).end()).isEqualTo(JobEnd.FINISHED);
        assertThat(status(0).end()).isEqualTo(JobEnd.DONE);
        assertThat(result(0)).isEqualTo("kept");
    }
}

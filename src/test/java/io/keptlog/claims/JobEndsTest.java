// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims;

import static io.keptlog.domain.claims.JobEnd.DISCARDED;
import static io.keptlog.domain.claims.JobEnd.DONE;
import static io.keptlog.domain.claims.JobEnd.FINISHED;
import static io.keptlog.domain.claims.JobEnd.HANDED_OVER;
import static io.keptlog.domain.claims.JobEnd.LOST;
import static io.keptlog.domain.claims.JobEnd.SKIPPED;
import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.claims.state.JobHistory;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.Durability;
import io.keptlog.domain.claims.ClaimCall;
import io.keptlog.domain.claims.Grant;
import io.keptlog.domain.claims.GroupOptions;
import io.keptlog.domain.claims.JobEnd;
import io.keptlog.domain.message.Slice.Gap;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.stream.LongStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** How a group's jobs have ended is kept through crashes, and is never guessed where it is not kept. */
class JobEndsTest {
    private final ClaimsNode node = new ClaimsNode(1, Durability.PERSISTED, GroupOptions.DEFAULT);

    @AfterEach
    void close() {
        node.close();
    }

    private JobEnd end(long offset) {
        return node.call(new ClaimCall.FindJob(offset, new ClaimCall.FindJob.Message(null, 10, 0, 0), false))
                .end();
    }

    private List<JobEnd> ends() {
        return LongStream.range(0, node.keys.size()).mapToObj(this::end).toList();
    }

    private void skip(long... offsets) {
        assertThat(node.decide(ClaimCall.Decide.Action.SKIP, ClaimsNode.named(offsets)))
                .isEqualTo(offsets.length);
    }

    @Test
    void theEndsOutlastAKillAPowerCutAndASnapshot() {
        node.produce("a", "b", "c", "d", "e");
        skip(0, 2);
        node.ack(node.claim(1));
        node.call(new ClaimCall.Remove(new long[] {3}));
        List<JobEnd> expected = Arrays.asList(SKIPPED, DONE, SKIPPED, HANDED_OVER, null);

        node.kill();
        assertThat(ends()).isEqualTo(expected);
        node.cutPower(5);
        assertThat(ends()).isEqualTo(expected);
        node.call(new ClaimCall.Purge());
        node.restart(true);
        assertThat(ends()).containsExactly(SKIPPED, DONE, SKIPPED, HANDED_OVER, DISCARDED);
    }

    @Test
    void newMessagesDoNotInheritTheEndsOfThoseThatARecoveryHasCut() {
        node.produce("a", "b", "c");
        skip(0, 1, 2);

        node.cutPower(1);
        node.produce("d", "e");
        node.ack(node.claim(1));

        assertThat(ends()).containsExactly(SKIPPED, DONE, null);
    }

    @Test
    void aRewindThatIncludesSkippedJobsForgetsTheirEnds() {
        node.produce("a", "b");
        skip(0, 1);

        node.call(new ClaimCall.Repeat(GroupOptions.FIRST, true, false));
        node.ack(node.claim(1));
        node.kill();

        assertThat(ends()).containsExactly(DONE, null);
    }

    @Test
    void beyondTheLimitOfRangesTheOldestEndsBecomeUnknown() {
        int jobs = 2 * JobHistory.RANGES_MAX + 4;
        node.produce(new String[jobs]);
        Grant straggler = node.claim(1);
        node.ack(node.claim(1));
        node.ack(node.claim(1));
        skip(LongStream.iterate(3, offset -> offset < jobs, offset -> offset + 2)
                .toArray());
        node.ack(node.claim(1));
        node.kill();

        assertThat(LongStream.of(1, 2_003, 4, 2_005, jobs - 1).mapToObj(this::end))
                .containsExactly(FINISHED, FINISHED, DONE, SKIPPED, SKIPPED);
        assertThat(node.call(new ClaimCall.ListEnded(DONE, 0, jobs, 10)).offsets())
                .containsExactly(4);
        assertThat(end(straggler.offsets()[0])).isNull();
    }

    @Test
    void theRangesOfDeletedMessagesAreDroppedButTheirLossIsNot() {
        node.produce("a");
        skip(0);
        node.produce("b", "c");
        node.log.sealActive(Deadline.inMillis(60_000));
        node.log.deleteSegments(3, Gap.Reason.DELETION);
        node.produce("d");
        skip(3);

        node.restart(false);
        node.call(new ClaimCall.Inspect());

        assertThat(ends()).containsExactly(FINISHED, LOST, LOST, SKIPPED);
    }

    @Test
    void skippedJobsStaySkippedThroughRewindsAndCrashes() {
        node.produce("a", "b", "c", "d", "e", "f");
        skip(0, 2, 3, 5);
        node.ack(node.claim(2));

        for (int i = 0; i < 2; i++) {
            node.call(new ClaimCall.Repeat(GroupOptions.FIRST, false, false));
            node.cutPower(6);
            assertThat(ends()).containsExactly(SKIPPED, null, SKIPPED, SKIPPED, null, SKIPPED);
        }
        // After a power failure, a group hands out nothing until its longest lease could have ended.
        node.passes(Duration.ofDays(1).toMillis());
        node.produce("g");

        Grant again = node.claim(9);
        assertThat(again.offsets()).containsExactly(1, 4, 6);
        node.ack(again);
        node.kill();
        assertThat(ends()).containsExactly(SKIPPED, DONE, SKIPPED, SKIPPED, DONE, SKIPPED, DONE);
    }

    @Test
    void aRewindRunsNothingWhileItCountsForgottenEnds() {
        int jobs = 2 * JobHistory.RANGES_MAX + 4;
        node.produce(new String[jobs]);
        skip(LongStream.iterate(1, offset -> offset < jobs, offset -> offset + 2)
                .toArray());
        long forgotten = ends().stream().filter(JobEnd.FINISHED::equals).count();

        assertThat(node.call(new ClaimCall.Repeat(GroupOptions.FIRST, false, false))
                        .forgotten())
                .isPositive()
                .isEqualTo(forgotten);
        assertThat(node.claim(2).offsets()).containsExactly(0, 2);
    }
}

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.peer;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.cluster.peer.proto.Partition;
import io.keptlog.domain.claims.ClaimCall;
import io.keptlog.domain.claims.Decided;
import io.keptlog.domain.claims.FoundLabels;
import io.keptlog.domain.claims.JobEnd;
import io.keptlog.domain.claims.JobLabel;
import io.keptlog.domain.claims.JobResult;
import io.keptlog.domain.claims.JobStatus;
import io.keptlog.domain.claims.JobStatuses;
import io.keptlog.domain.claims.LabelPage;
import io.keptlog.domain.claims.NeededResults;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import org.junit.jupiter.api.Test;

/** The calls about many jobs, and their replies, on their way between brokers. */
class ManyJobsCodecTest {
    private static <R> void assertArrives(ClaimCall<R> call, R reply) {
        assertThat(ClaimCodec.call(ClaimCodec.request(Partition.getDefaultInstance(), 1, call)))
                .usingRecursiveComparison()
                .isEqualTo(call);
        assertThat(ClaimCodec.reply(ClaimCodec.reply(reply), call))
                .usingRecursiveComparison()
                .isEqualTo(reply);
    }

    @Test
    void theyArriveAsTheyWereSent() {
        long[] offsets = {3, 1L << 40};
        var label = new JobLabel(new UUID(-1, 2), 3, "resize");
        var done = new JobStatus(
                null, JobEnd.DONE, false, 5, new JobResult(7, new byte[] {'1'}), null, null, null, label, null, true);

        assertArrives(new ClaimCall.AwaitEnds(offsets, 500, -9), offsets);
        assertArrives(new ClaimCall.KeepResults(1, 2, true), new NeededResults(2, null));
        assertArrives(new ClaimCall.FindLabels(List.of(label.id()), 0, 50), new FoundLabels(Map.of(3L, label), true));
        assertArrives(new ClaimCall.ReadLabels(1, 9, 50), new LabelPage(Map.of(3L, label), 4));
        assertArrives(new ClaimCall.CancelName("resize", "a", false, 7L), new Decided(2, null, null));
        assertArrives(new ClaimCall.CancelJobs(offsets), new Decided(2, 4L, null, offsets));
        assertArrives(
                new ClaimCall.FindJobs(List.of(new ClaimCall.FindJob(3, null, true)), 1_000),
                new JobStatuses(List.of(done, JobStatus.NO_JOB)));
    }
}

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims.rules;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.claims.state.ClaimState;
import io.keptlog.claims.state.Job;
import io.keptlog.claims.state.JobCategory;
import io.keptlog.claims.state.Now;
import io.keptlog.domain.claims.ClaimCall;
import io.keptlog.domain.claims.ClaimCall.Release.Outcome;
import io.keptlog.domain.claims.Grant;
import io.keptlog.domain.claims.GroupOptions;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.openjdk.jol.info.GraphStats;

class WindowMemoryTest {
    private static final int PARKED = 100_000;
    private static final Now NOW = new Now(1, 1_800_000_000_000L);

    static {
        // Without these, JOL cannot read records, and attaches an agent and a debugger to this JVM.
        for (String option : List.of("magicFieldOffset", "skipDynamicAttach", "skipHotspotSAAttach")) {
            System.setProperty("jol." + option, "true");
        }
    }

    /** The worst case: each job has its own key, and lies between two finished ones. */
    @Tag("long")
    @Test
    void aRetryingJobTakesLessThanFortyBytesAndTheEstimateKnowsIt() {
        ClaimMachine machine = retrying();
        // The objects are counted one by one, because the threads of other tests change the size of the whole heap.
        long bytes = GraphStats.parseInstance(machine).totalSize();
        long estimate = machine.state().heapBytes();
        System.out.println("a retrying job takes " + bytes / PARKED + " bytes, by estimate " + estimate / PARKED);
        assertThat(estimate).isLessThan(40L * PARKED);
        assertThat(bytes).isBetween(estimate * 6 / 10, estimate * 13 / 10);
    }

    private static ClaimMachine retrying() {
        var random = new Random(1);
        var machine =
                new ClaimMachine(new ClaimState(GroupOptions.Order.KEY, 0), GroupOptions.DEFAULT, null, random, NOW);
        for (long offset = 0; offset < 2 * PARKED; ) {
            var seen = new ArrayList<Job>();
            for (int i = 0; i < 200; i++, offset++) {
                long key = Job.keyHash(Long.toString(offset).getBytes(UTF_8));
                seen.add(machine.intake.describe(offset, key, 100 + random.nextInt(900), NOW.wallMillis(), 0));
            }
            machine.intake.add(seen);
            var call = new ClaimCall.Claim(0, 200, Long.MAX_VALUE, 1_000);
            Grant claim = machine.claim(machine.pick(machine.pickRequest(call)).jobs(), call);
            List<Long> failed = LongStream.of(claim.offsets())
                    .filter(o -> o % 2 == 0)
                    .boxed()
                    .toList();
            machine.release(new ClaimCall.Release(0, claim.token(), Outcome.RETRY, failed, null, "timed out", null));
            machine.acknowledge(new ClaimCall.Acknowledge(0, claim.token(), null));
            machine.changes.take();
        }
        machine.state().claims.forgetOld(Long.MAX_VALUE);
        machine.state().window.packOpenPages();
        assertThat(machine.state().window.count(JobCategory.RETRYING)).isEqualTo(PARKED);
        return machine;
    }
}

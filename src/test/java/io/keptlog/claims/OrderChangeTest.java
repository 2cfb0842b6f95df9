// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.claims.state.Page;
import io.keptlog.domain.Durability;
import io.keptlog.domain.claims.ClaimCall;
import io.keptlog.domain.claims.Decided;
import io.keptlog.domain.claims.Grant;
import io.keptlog.domain.claims.GroupOptions.Order;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** A group that has only cancelled jobs has stored them under one order, and can still be given another. */
class OrderChangeTest {
    private static final int JOBS = 3 * Page.JOBS_MAX;

    @ParameterizedTest
    @CsvSource({"KEY,NONE,5", "KEY,PARTITION,1", "NONE,KEY,3", "NONE,PARTITION,1", "PARTITION,KEY,3", "PARTITION,NONE,5"
    })
    void theJobsOfASnapshotFollowTheNewOrder(Order before, Order after, int claimsAtOnce) {
        try (var node = new ClaimsNode(1, Durability.PERSISTED, TestOptions.group("order", before))) {
            node.produce(IntStream.range(0, JOBS).mapToObj(i -> "key" + i % 3).toArray(String[]::new));
            Decided decided;
            do {
                decided = node.call(new ClaimCall.CancelJobs(new long[] {JOBS - 1}));
            } while (decided.nextOffset() != null);
            node.restart(false);

            node.set(TestOptions.group("order", after));

            List<Grant> first = IntStream.range(0, 5)
                    .mapToObj(i -> node.claim(1))
                    .filter(claim -> !claim.isEmpty())
                    .toList();
            assertThat(first).hasSize(claimsAtOnce);
            node.kill();
            var served = new ArrayList<Long>();
            for (Grant claim : first) {
                served.add(claim.offsets()[0]);
                node.ack(claim);
            }
            node.restart(false);
            for (Grant claim = node.claim(100); !claim.isEmpty(); claim = node.claim(100)) {
                Arrays.stream(claim.offsets()).forEach(served::add);
                node.ack(claim);
            }
            assertThat(served).isEqualTo(LongStream.range(0, JOBS - 1).boxed().toList());
        }
    }
}

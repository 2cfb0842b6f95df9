// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.domain.claims.GroupOptions;
import io.keptlog.storage.ClaimRecord;
import java.lang.management.ManagementFactory;
import java.lang.ref.Reference;
import java.util.List;
import java.util.Random;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;

class WindowMemoryTest {
    private static long heapBytes() {
        ManagementFactory.getMemoryMXBean().gc();
        return ManagementFactory.getMemoryMXBean().getHeapMemoryUsage().getUsed();
    }

    /** The worst case: each message has its own key and is ready, after 1,000 leases have run out. */
    @Test
    void aFullWindowTakesLessThanSixteenMegabytes() {
        // The median of three, because threads that other tests have left may allocate or end meanwhile.
        long bytes = LongStream.range(0, 3).map(attempt -> measure()).sorted().toArray()[1];
        System.out.println("a full window takes " + bytes + " bytes");
        assertThat(bytes).isBetween(8_000_000L, 16_000_000L);
    }

    private static long measure() {
        long without = heapBytes();
        ClaimMachine machine = full();
        try {
            return heapBytes() - without;
        } finally {
            Reference.reachabilityFence(machine);
        }
    }

    @Test
    void theSnapshotOfAFullWindowIsSplitAndReplaysWhole() {
        List<byte[]> parts = ChangeCodec.encode(0, full().state().snapshot(1), 10_000);
        assertThat(parts).hasSizeGreaterThan(1);
        ClaimState replayed = ClaimState.replay(
                parts.stream()
                        .map(body -> new ClaimRecord(1, 1, -1, ClaimMachine.WINDOW_MAX, body))
                        .toList(),
                new Now(1, 0));
        assertThat(replayed.window
                        .all()
                        .filter(message -> message.deliveries == 1 && message.alone)
                        .count())
                .isEqualTo(ClaimMachine.WINDOW_MAX);
    }

    private static ClaimMachine full() {
        var machine = new ClaimMachine(new ClaimState(0), GroupOptions.DEFAULT, null, new Random(1), new Now(1, 0));
        for (int offset = 0; offset < ClaimMachine.WINDOW_MAX; offset++) {
            machine.index(offset, offset + 1, 10, 0);
        }
        while (machine.mayClaim()) {
            machine.claim(machine.pick(100, Long.MAX_VALUE).messages(), 0, 1_000);
        }
        machine.advance(new Now(2_000, 0), GroupOptions.DEFAULT);
        machine.takeChanges();
        return machine;
    }
}

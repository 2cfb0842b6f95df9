// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.ownership;

import static org.assertj.core.api.Assertions.assertThat;
import static org.mockito.Mockito.doAnswer;
import static org.mockito.Mockito.mock;
import static org.mockito.Mockito.when;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;

class ReplayShortenerTest {
    private final PartitionOwnership ownership = mock();
    private final ReplayShortener shortener = new ReplayShortener(ownership);
    private final AtomicLong written = new AtomicLong();
    private final List<String> turns = new ArrayList<>();

    /** Its snapshots fail, so its replay stays as long as it is. */
    private OwnedPartition partition(String name, long replayCost) {
        OwnedPartition partition = mock();
        when(partition.name()).thenReturn(name);
        when(partition.replayCost()).thenReturn(replayCost);
        when(partition.writtenCost()).thenAnswer(call -> written.get());
        doAnswer(call -> turns.add(name)).when(partition).shortenReplay();
        return partition;
    }

    private void rounds(int count, int entriesOfEachPartition) {
        for (int i = 0; i < count; i++) {
            written.addAndGet(entriesOfEachPartition);
            shortener.round();
        }
    }

    @Test
    void onlyAQuietBrokerTakesSnapshotsAndItBeginsWithTheLongestReplay() {
        List<OwnedPartition> open = List.of(partition("short", 99), partition("long", 200), partition("longest", 900));
        when(ownership.open()).thenReturn(open);
        rounds(30, 30);
        assertThat(turns).as("while the broker is busy").isEmpty();

        when(ownership.isMoving()).thenReturn(true);
        rounds(30, 0);
        assertThat(turns).as("while partitions move").isEmpty();

        when(ownership.isMoving()).thenReturn(false);
        rounds(20, 10);
        assertThat(turns).containsExactly("longest", "long");
        rounds(20, 10);
        assertThat(turns).containsExactly("longest", "long", "longest", "long");
    }
}

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.settings;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.domain.HeapBudget;
import io.keptlog.domain.HeapBudget.Share;
import io.keptlog.domain.Limits;
import io.keptlog.domain.message.BufferPool;
import io.keptlog.http.edge.RequestBudget;
import io.keptlog.settings.KeptlogProperties.HeapShares;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Everything that a client can make the server hold fits its heap together. */
class HeapSharesTest {
    private static final long MIB = 1 << 20;
    /** What an idle server keeps alive. */
    private static final long SERVER_BYTES = 40 * MIB;

    @ParameterizedTest
    @ValueSource(longs = {128, 198, 256, 512, 1024, 4096, 65_536})
    void allSharesTogetherLeaveRoomForTheServerAndWasteNoMore(long mebibytes) {
        for (boolean broker : new boolean[] {false, true}) {
            var heap = new HeapBudget(mebibytes * MIB, broker);
            long sum = Stream.of(Share.values()).mapToLong(heap::bytes).sum();
            assertThat(sum + SERVER_BYTES).isBetween(heap.heapBytes() * 89 / 100, heap.heapBytes() * 98 / 100);

            var shares = new HeapShares(heap, new OpenFileLimit(65_536), false);
            assertThat(shares.bodyBytes(Limits.REQUEST_BODY_DEFAULT_BYTES)).isEqualTo(heap.bytes(Share.BODIES));
            for (HeapShares each : List.of(shares, new HeapShares(heap, shares.openFiles(), true))) {
                assertThat(each.connections() * each.connectionBytes()
                                + each.connectionMemoryBytes(each.connections(), each.liveReaders()))
                        .isLessThanOrEqualTo(heap.bytes(Share.CONNECTIONS));
            }
            assertThat(shares.liveReaders()).isLessThan(shares.connections());
            assertThat(shares.liveReadersPerUser()).isLessThan(shares.liveReaders());
        }
    }

    /** Their users do not know whether they run in a broker. */
    @ParameterizedTest
    @EnumSource(names = {"IDEMPOTENCY_KEYS", "INFLATED_BLOCKS"})
    void theSharesOfBothStoresAreTheSameOnABroker(Share share) {
        assertThat(HeapBudget.ofProcess(true).bytes(share))
                .isEqualTo(HeapBudget.ofNode().bytes(share));
    }

    /** A restore runs before the server holds anything. */
    @Test
    void nothingElseTakesAPartOfTheHeap() throws IOException {
        var asking = new ArrayList<String>();
        try (Stream<Path> files = Files.walk(Path.of("src/main/java"))) {
            for (Path file : files.filter(Files::isRegularFile).toList()) {
                if (Files.readString(file).contains(".maxMemory()")
                        && !file.toString().contains("/archive/restore/")) {
                    asking.add(file.getFileName().toString());
                }
            }
        }
        assertThat(asking).containsExactly("HeapBudget.java");
    }

    private static HeapBudget node(long mebibytes) {
        return new HeapBudget(mebibytes * MIB, false);
    }

    @Test
    void aLargeHeapHasTheLimitsAndTheContainerOf512MebibytesHasTwoThousandReaders() {
        var large = new HeapShares(node(4096), new OpenFileLimit(65_536), false);
        assertThat(large.connections()).isEqualTo(KeptlogProperties.CONNECTIONS_MAX);
        assertThat(large.liveReaders()).isEqualTo(KeptlogProperties.LIVE_READERS_DEFAULT);
        assertThat(large.liveReadersPerUser()).isEqualTo(KeptlogProperties.LIVE_READERS_PER_USER_DEFAULT);
        assertThat(new HeapShares(node(247), new OpenFileLimit(65_536), false).liveReadersPerUser())
                .isGreaterThan(2_000);
    }

    @Test
    void aBodyIsCountedWithTheArraysThatItTakes() {
        assertThat(RequestBudget.heldBy(1)).isEqualTo(2 * 16 * 1024);
        assertThat(RequestBudget.heldBy(1_370_000)).isEqualTo(3 * MIB);
        assertThat(new BufferPool().take(1_370_000)).hasSize((int) (3 * MIB / 2));
        assertThat(RequestBudget.heldBy(64_000_000)).isBetween(128_000_000L, 128_001_000L);
    }

    /** And a few more, because a body is counted a moment longer than until its sender has the answer. */
    @Test
    void aHeapOf512MebibytesHasRoomForBatchesOf1000MessagesFrom32ConnectionsOfOneUser() {
        long bodyBytes = 370_000;
        long ofOneUser =
                new HeapShares(node(512), new OpenFileLimit(65_536), false).bodyBytes(Limits.REQUEST_BODY_DEFAULT_BYTES)
                        / 2;
        assertThat(ofOneUser).isGreaterThanOrEqualTo(36 * RequestBudget.heldBy(bodyBytes));
    }

    @Test
    void connectionsReadersAndPartitionsFitIntoTheOpenFiles() {
        var openFiles = new OpenFileLimit(1024);
        var shares = new HeapShares(node(4096), openFiles, false);
        assertThat(shares.connections()).isEqualTo(448);
        assertThat(shares.liveReaders()).isEqualTo(336);
        assertThat(openFiles.partitions()).isEqualTo(448);
        assertThat(new OpenFileLimit(65_536).partitions()).isEqualTo(57_216);
        assertThat(openFiles.indexFiles()).isEqualTo(112);
        assertThat(new OpenFileLimit(65_536).indexFiles()).isEqualTo(2_000);
    }
}

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.config;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.config.KeptlogProperties.HeapShares;
import io.keptlog.domain.Limits;
import io.keptlog.domain.message.BufferPool;
import io.keptlog.http.edge.RequestBudget;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Everything that a client can make the server hold fits its heap together. */
class HeapSharesTest {
    private static final long MIB = 1 << 20;
    /** What an idle server keeps alive. */
    private static final long SERVER_BYTES = 40 * MIB;

    private static final int SIZES_OF_ARRAYS = 17;

    @ParameterizedTest
    @ValueSource(longs = {198, 256, 512, 1024, 4096})
    void bodiesConnectionsAndThePoolFitBesideTheServer(long mebibytes) {
        var shares = new HeapShares(mebibytes * MIB, new OpenFileLimit(65_536));
        long bodies = shares.bodyBytes(Limits.REQUEST_BODY_DEFAULT_BYTES);
        long connections = (long) shares.connections() * KeptlogProperties.CONNECTION_BYTES;
        long pooled = (long) SIZES_OF_ARRAYS * shares.pooledClassBytes();
        assertThat(bodies + connections + pooled + SERVER_BYTES).isLessThanOrEqualTo(mebibytes * MIB);
        assertThat(shares.liveReaders()).isLessThan(shares.connections());
        assertThat(shares.liveReadersPerUser()).isLessThan(shares.liveReaders());
    }

    @Test
    void aLargeHeapHasTheLimitsAndASmallOneOf512MebibytesHasTwoThousandReaders() {
        var large = new HeapShares(4096 * MIB, new OpenFileLimit(65_536));
        assertThat(large.connections()).isEqualTo(KeptlogProperties.CONNECTIONS_MAX);
        assertThat(large.liveReaders()).isEqualTo(KeptlogProperties.LIVE_READERS_DEFAULT);
        assertThat(large.liveReadersPerUser()).isEqualTo(KeptlogProperties.LIVE_READERS_PER_USER_DEFAULT);
        assertThat(new HeapShares(495 * MIB, new OpenFileLimit(65_536)).liveReadersPerUser())
                .isGreaterThan(2_100);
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
    void aHeapOf256MebibytesHasRoomForBatchesOf1000MessagesFrom32ConnectionsOfOneUser() {
        long bodyBytes = 370_000;
        long ofOneUser =
                new HeapShares(256 * MIB, new OpenFileLimit(65_536)).bodyBytes(Limits.REQUEST_BODY_DEFAULT_BYTES) / 2;
        assertThat(ofOneUser).isGreaterThanOrEqualTo(36 * RequestBudget.heldBy(bodyBytes));
    }

    @Test
    void connectionsReadersAndPartitionsFitIntoTheOpenFiles() {
        var openFiles = new OpenFileLimit(1024);
        var shares = new HeapShares(4096 * MIB, openFiles);
        assertThat(shares.connections()).isEqualTo(448);
        assertThat(shares.liveReaders()).isEqualTo(336);
        assertThat(openFiles.partitions()).isEqualTo(448);
        assertThat(new OpenFileLimit(65_536).partitions()).isEqualTo(57_216);
    }
}

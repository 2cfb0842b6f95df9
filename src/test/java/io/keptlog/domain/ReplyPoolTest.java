// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class ReplyPoolTest {
    private static final long POOL_BYTES = 8 << 20;

    private long lendableBytes = POOL_BYTES;

    private final ReplyMemory.Pool pool = new ReplyMemory.Pool(POOL_BYTES, (bytes, mayRefuse) -> {
        boolean lends = !mayRefuse || bytes <= lendableBytes;
        lendableBytes -= lends ? bytes : 0;
        return lends;
    });

    @Test
    void repliesTakeOnlyWhatBodiesLeaveFree() {
        lendableBytes = 100_000;
        try (ReplyMemory reply = pool.forRequestOf(1)) {
            assertThatThrownBy(() -> reply.hold(200_000)).isInstanceOf(KeptlogException.class);

            assertThat(reply.growTowards(POOL_BYTES)).isBetween(50_000L, 100_000L + ReplyMemory.FREE_BYTES);
        }
        assertThat(lendableBytes).isEqualTo(100_000);
        assertThat(pool.heldBytes()).isZero();
    }

    @Test
    void anyNumberOfRepliesOfAnyUsersStaysWithinThePoolAndGivesAllBack() {
        List<ReplyMemory> replies =
                IntStream.range(0, 500).mapToObj(i -> pool.forRequestOf(i % 20)).toList();

        long granted = replies.stream()
                .mapToLong(reply -> reply.growTowards(POOL_BYTES) - ReplyMemory.FREE_BYTES)
                .sum();

        assertThat(pool.heldBytes()).isEqualTo(granted).isBetween(POOL_BYTES / 4, POOL_BYTES);
        replies.forEach(reply -> reply.hold(ReplyMemory.FREE_BYTES));
        assertThat(pool.heldBytes()).isZero();
    }

    @Test
    void aReplyThatIsLargerThanThePoolIsServedAndLeavesRoomForOthers() {
        try (ReplyMemory huge = pool.forRequestOf(1);
                ReplyMemory next = pool.forRequestOf(1);
                ReplyMemory other = pool.forRequestOf(2)) {
            huge.hold(10 * POOL_BYTES);

            assertThatThrownBy(() -> next.hold(100_000)).isInstanceOf(KeptlogException.class);
            other.hold(POOL_BYTES / 4);
        }
        assertThat(pool.heldBytes()).isZero();
    }
}

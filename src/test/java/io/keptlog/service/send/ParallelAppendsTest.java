// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.send;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowableOfType;
import static org.mockito.ArgumentMatchers.any;
import static org.mockito.Mockito.RETURNS_MOCKS;
import static org.mockito.Mockito.doAnswer;
import static org.mockito.Mockito.mock;

import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.message.MessageBatch;
import io.keptlog.service.send.ProduceService.Content;
import io.keptlog.service.send.ProduceService.Partitioning;
import io.keptlog.service.send.ProduceService.Pending;
import java.util.concurrent.CyclicBarrier;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class ParallelAppendsTest {
    @Test
    void partitionsAreWrittenTogetherAndAFailureHidesNothingThatMayBeStored() {
        var together = new CyclicBarrier(4);
        var pending = new Pending(mock(RETURNS_MOCKS), mock(), 1, 1, 0, Content.SAME);
        ProduceService produce = mock(RETURNS_MOCKS);
        doAnswer(call -> {
                    together.await(60, TimeUnit.SECONDS);
                    long partition =
                            call.<Partitioning.PartitionId>getArgument(2).id();
                    if (partition == 0) {
                        return pending;
                    }
                    throw new KeptlogException(
                            partition == 2 ? ErrorCode.PRODUCE_TIMEOUT : ErrorCode.NOT_PRIMARY, "Says the test.");
                })
                .when(produce)
                .append(any(), any(), any(), any(), any());
        var options = new WriteOptions(true, null, false, null, MessageBatch.ANY_OFFSET);
        var appends = new PartitionAppends(produce, null, null, Partitioning.BALANCED, options, () -> {});
        var batch = new MessageBatch(new byte[200], 0, 200, 1, 0, null, MessageBatch.ANY_OFFSET);
        var shares = IntStream.range(0, 4)
                .mapToObj(partition -> new PartitionAppends.Share(partition, batch, null))
                .toList();

        var failure =
                catchThrowableOfType(KeptlogException.class, () -> appends.split(() -> appends.appendAll(shares)));

        assertThat(failure.code()).isEqualTo(ErrorCode.PRODUCE_TIMEOUT);
        EventBatches.Stored stored = appends.await();
        assertThat(stored.receipts()).hasSize(1);
        assertThat(stored.events())
                .as("a sender that goes on after so many lines skips none")
                .isZero();
    }
}

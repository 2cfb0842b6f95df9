// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.frame;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.keptlog.domain.StoredCompression;
import io.keptlog.domain.message.MessageBatch;
import io.keptlog.storage.TestBatches;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.util.Random;
import java.util.zip.DataFormatException;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

class BlockTableTest {
    private static FrameHeader header(FrameBody body, int count) {
        return new FrameHeader(
                body.length(), body.crc(), 0, 0, count, 1, 0, 0, 0, null, false, null, body.compression(), null);
    }

    private static MemorySegment stored(FrameBody body) {
        return MemorySegment.ofArray(body.bytes()).asSlice(body.offset(), body.length());
    }

    @Test
    void sizesThatDoNotFitAreRefusedBeforeAnythingIsInflated() {
        FrameBody body = FrameBody.of(TestBatches.batch(300, 500).storedWith(StoredCompression.ZSTD));
        FrameHeader header = header(body, 300);
        // The number of blocks, the original length, and the three sizes of the first block.
        for (int field = 0; field < 20; field += 4) {
            int right = stored(body).get(FrameHeader.U32, field);
            for (int wrong : new int[] {0, -1, right + 1, Integer.MAX_VALUE, Integer.MIN_VALUE}) {
                stored(body).set(FrameHeader.U32, field, wrong);
                assertThatThrownBy(() -> BlockTable.read(header, stored(body))).isInstanceOf(DataFormatException.class);
            }
            stored(body).set(FrameHeader.U32, field, right);
        }
        assertThat(BlockTable.recordsFill(header, stored(body))).isTrue();
    }

    @ParameterizedTest
    @EnumSource(names = {"LZ4", "ZSTD"})
    void aBlockThatHoldsMoreThanItsTableSaysIsRefused(StoredCompression compression) throws DataFormatException {
        FrameBody body = FrameBody.of(TestBatches.batch(1, 1 << 20).storedWith(compression));
        stored(body).set(FrameHeader.U32, BlockTable.ORIGINAL_LENGTH, 1_000);
        stored(body).set(FrameHeader.U32, BlockTable.ENTRIES + 4, 1_000);
        BlockTable table = BlockTable.read(header(body, 1), stored(body));
        assertThatThrownBy(() -> table.inflate(stored(body), 0)).isInstanceOf(DataFormatException.class);
    }

    @ParameterizedTest
    @EnumSource(names = {"LZ4", "ZSTD"})
    void aBlockOfNoiseIsRefused(StoredCompression compression) throws DataFormatException {
        FrameBody body = FrameBody.of(TestBatches.batch(20, 500).storedWith(compression));
        BlockTable table = BlockTable.read(header(body, 20), stored(body));
        MemorySegment block = table.stored(stored(body), 0);
        var random = new Random(3);
        for (int i = 0; i < 200; i++) {
            for (long at = 0; at < block.byteSize(); at++) {
                block.set(ValueLayout.JAVA_BYTE, at, (byte) random.nextInt());
            }
            assertThat(BlockTable.recordsFill(header(body, 20), stored(body))).isFalse();
        }
    }

    @Test
    void aBatchWithARecordLargerThanAnyBlockIsNotCompressed() {
        MessageBatch batch = TestBatches.batch(1, BlockTable.BLOCK_MAX_BYTES).storedWith(StoredCompression.LZ4);
        assertThat(FrameBody.of(batch).compression()).isEqualTo(StoredCompression.NONE);
    }

    @Test
    void aBlockIsInflatedOnceForManyReads() throws DataFormatException {
        FrameBody body = FrameBody.of(TestBatches.batch(300, 500).storedWith(StoredCompression.LZ4));
        var cache = new InflatedBlocks();
        BlockTable table = cache.table(header(body, 300), stored(body));
        int block = table.blockOf(200);
        MemorySegment records = cache.records(table, stored(body), block);
        assertThat(records.byteSize()).isLessThanOrEqualTo(BlockTable.BLOCK_BYTES);
        assertThat(cache.records(table, stored(body), block)).isSameAs(records);
    }
}

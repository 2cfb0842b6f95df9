// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.ledgers;

import io.keptlog.cluster.ledgers.PendingAppend.Answer;
import io.keptlog.domain.message.MessageBatch;
import io.keptlog.storage.frame.FrameHeader;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;

/** Small batches that become one frame. A record does not contain its offset, so they are simply put one after the other. */
final class CoalescedFrame {
    private static final int BATCH_MAX_BYTES = 16 << 10;
    private static final int MAX_BYTES = 64 << 10;

    final Answer answer = new Answer();
    final List<MessageBatch> batches = new ArrayList<>();
    int count;
    int reservedBytes;

    /** A frame's header has room for one producer or idempotency key, and an expected offset must be decided at once. */
    static boolean accepts(MessageBatch batch) {
        return !batch.isRepeatable()
                && batch.expectedOffset() == MessageBatch.ANY_OFFSET
                && batch.bodyLength() <= BATCH_MAX_BYTES;
    }

    boolean hasRoomFor(int bytes) {
        return reservedBytes + bytes <= MAX_BYTES;
    }

    /** Returns the number of messages before this batch. */
    int add(MessageBatch framed) {
        int before = count;
        batches.add(framed);
        count += framed.count();
        reservedBytes += framed.bytes().length;
        return before;
    }

    MessageBatch framed() {
        int bodyLength = batches.stream().mapToInt(MessageBatch::bodyLength).sum();
        ByteBuffer frame =
                ByteBuffer.allocate(FrameHeader.frameLength(bodyLength)).position(FrameHeader.HEADER_BYTES);
        batches.forEach(batch -> frame.put(batch.bytes(), batch.bodyOffset(), batch.bodyLength()));
        int crc = FrameHeader.bodyCrc(MemorySegment.ofArray(frame.array()), 0, bodyLength);
        return new MessageBatch(
                        frame.array(), FrameHeader.HEADER_BYTES, bodyLength, count, crc, null, MessageBatch.ANY_OFFSET)
                .storedWith(batches.getLast().compression());
    }
}

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.ledgers;

import io.keptlog.storage.frame.FrameChain;
import io.keptlog.storage.frame.FrameHeader;
import java.lang.foreign.MemorySegment;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;

/** An in-flight frame that waits for the bookies' response. */
final class PendingAppend {
    final MemorySegment bytes;
    final FrameHeader header;
    final FrameChain after;
    final int generation;
    final Answer answer;
    /** Whether a bookie may have seen it. */
    volatile boolean sent;

    PendingAppend(MemorySegment bytes, FrameHeader header, FrameChain after, int generation, Answer answer) {
        this.bytes = bytes;
        this.header = header;
        this.after = after;
        this.generation = generation;
        this.answer = answer;
    }

    /** The bookies' answer for a frame, shared by all its writers. */
    static final class Answer extends CompletableFuture<StoredFrame> {
        final AtomicBoolean seen = new AtomicBoolean();
    }
}

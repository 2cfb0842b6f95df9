// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.ledgers;

import io.keptlog.domain.message.Slice.Gap;
import io.keptlog.storage.frame.FrameChain;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Where a log began and ended when it was trimmed last. It is stored in the managed ledger's properties, so that a log without entries continues at
 * its old end and not at offset 0.
 */
record TrimCheckpoint(FrameChain chain, long firstOffset, Gap.Reason reason) {
    private static final String KEY = "keptlog-tail";

    /** The tail of a log that was never trimmed. */
    static TrimCheckpoint untrimmed(long incarnation) {
        return new TrimCheckpoint(FrameChain.beginning(incarnation), 0, Gap.Reason.RETENTION);
    }

    static TrimCheckpoint read(@Nullable Map<String, String> properties, long incarnation) {
        String text = properties == null ? null : properties.get(KEY);
        if (text == null) {
            return untrimmed(incarnation);
        }
        String[] parts = text.split(",", -1);
        return new TrimCheckpoint(
                new FrameChain(
                        Long.parseLong(parts[0]),
                        Integer.parseInt(parts[1]),
                        Long.parseLong(parts[2]),
                        Long.parseLong(parts[3])),
                Long.parseLong(parts[4]),
                Gap.Reason.valueOf(parts[5]));
    }

    Map<String, String> properties() {
        return Map.of(
                KEY,
                chain.endOffset() + "," + chain.lastHeaderCrc() + "," + chain.epoch() + ","
                        + chain.lastAppendTimeMicros() + "," + firstOffset + "," + reason);
    }
}

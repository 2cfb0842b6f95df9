// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.log;

import org.jspecify.annotations.Nullable;

/** Offsets that cannot be read. */
final class DamagedException extends Exception {
    private final long fromOffset;
    private final long toOffset;

    DamagedException(long fromOffset, long toOffset, String reason, @Nullable Throwable cause) {
        super(reason, cause);
        this.fromOffset = fromOffset;
        this.toOffset = toOffset;
    }

    long fromOffset() {
        return fromOffset;
    }

    long toOffset() {
        return toOffset;
    }
}

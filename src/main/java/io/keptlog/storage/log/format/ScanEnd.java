// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.log.format;

import io.keptlog.storage.frame.FrameChain;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/**
 * Where a scan ended, and why.
 *
 * @param position byte after the last frame of the chain
 * @param end the point after that frame
 * @param error set when the stop is READ_ERROR
 */
public record ScanEnd(
        long position, FrameChain end, Stop stop, @Nullable IOException error) {
    /** What is at the position. */
    public enum Stop {
        /** The file ends, or has no room for another header. */
        END_OF_FILE("the file ends"),
        /** Only zeros: nothing was written here, or it did not reach the disk. */
        ZEROS("only zeros"),
        /** No valid header of this incarnation and position. */
        NO_HEADER("no valid header"),
        /** A valid header, but the file ends before the body does. */
        TRUNCATED("the file ends inside a frame"),
        /** A valid header, but the body has the wrong checksum. */
        BAD_BODY("wrong checksum"),
        /** An intact frame that followed another one. It was left over when the log was cut. */
        NOT_CHAINED("left over from a cut"),
        /** An intact frame of the chain, but its offsets do not continue. */
        OFFSET_GAP("offsets are missing"),
        /** An intact frame of the chain, but from an older epoch. */
        EPOCH_WENT_BACK("from an earlier start"),
        /** The disk failed to read. */
        READ_ERROR("the disk failed to read");

        private final String description;

        Stop(String description) {
            this.description = description;
        }

        public String description() {
            return description;
        }
    }
}

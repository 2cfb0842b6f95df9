// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive.commit;

import java.io.IOException;

/** A hook that is called before each object is transferred. It may wait, to limit the rate, or throw, to abort. */
public interface Throttle {
    Throttle NONE = bytes -> {};

    void before(long bytes) throws IOException;

    /**
     * An object with new frames has been stored.
     *
     * @param nanos the time to read, compress and upload them
     */
    default void uploaded(long frameBytes, long nanos) {}
}

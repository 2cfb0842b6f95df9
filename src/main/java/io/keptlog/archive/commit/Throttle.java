// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive.commit;

import java.io.IOException;

/** Is told of each object before it is moved, and may wait or end the work. */
public interface Throttle {
    Throttle NONE = bytes -> {};

    void before(long bytes) throws IOException;
}

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.log;

import java.io.IOException;

/** Numbers the starts of this server. A number is on stable storage before it is used, and never used twice. */
@FunctionalInterface
public interface EpochSource {
    /** Returns the number of this start. Raises it first if a log already contains it or a higher one. */
    long above(long newestInLogs) throws IOException;
}

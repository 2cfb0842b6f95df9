// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage;

import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import org.jspecify.annotations.Nullable;

/** How far back an archive reaches. Thread-safe. */
public interface ArchiveHistory {
    /** The directory or the bucket, without options or secrets. */
    String location();

    /** The user of the operating system who must be allowed to write to the archive's directory. Null for a bucket. */
    @Nullable
    String systemUser();

    /** How far back a restore is meant to go. */
    Duration keep();

    /** Asks the archive's store, unless it has done so lately. Returns null if there is nothing to restore. */
    @Nullable
    Instant oldestRestorable() throws IOException;
}

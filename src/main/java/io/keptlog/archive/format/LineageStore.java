// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive.format;

import java.io.IOException;
import org.jspecify.annotations.Nullable;

/**
 * Where a writer records each commit before it sends it, so that it can later prove that the archive's newest commit is its own: a file, or a value in
 * ZooKeeper.
 */
public interface LineageStore {
    /** @return null when the writer has never written to this archive */
    LineageFile.@Nullable Content read() throws IOException;

    /** Replaces the record, which is durable when this method returns. Call {@link #read} before the first write. */
    void write(LineageFile.Content content) throws IOException;
}

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive.format;

import java.io.IOException;
import org.jspecify.annotations.Nullable;

/** Where a writer proves that the newest commit of an archive is its own: each commit is noted here before it is sent. */
public interface LineageStore {
    /** @return null when the writer has never written to this archive */
    LineageFile.@Nullable Content read() throws IOException;

    /** Durable when it returns. Call {@link #read} first. */
    void write(LineageFile.Content content) throws IOException;
}

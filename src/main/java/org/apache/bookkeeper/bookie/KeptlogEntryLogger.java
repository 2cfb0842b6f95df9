// SPDX-License-Identifier: Apache-2.0
package org.apache.bookkeeper.bookie;

import io.netty.buffer.ByteBufAllocator;
import java.io.IOException;
import org.apache.bookkeeper.conf.ServerConfiguration;
import org.apache.bookkeeper.stats.NullStatsLogger;
import org.jspecify.annotations.NullMarked;

/**
 * Entry logs that a flush ends under the lock of adds. The library takes none, so it can split a record that compaction is
 * writing. Or both begin a file, and readers take the growing one for finished and miss its later entries. This class is in
 * the library's package because what it needs is package-private.
 */
@NullMarked
public class KeptlogEntryLogger extends DefaultEntryLogger {
    protected KeptlogEntryLogger(ServerConfiguration conf, LedgerDirsManager disks, ByteBufAllocator allocator)
            throws IOException {
        super(conf, disks, null, NullStatsLogger.INSTANCE, allocator);
    }

    @Override
    boolean commitEntryMemTableFlush() throws IOException {
        synchronized (getEntryLogManager()) {
            return super.commitEntryMemTableFlush();
        }
    }
}

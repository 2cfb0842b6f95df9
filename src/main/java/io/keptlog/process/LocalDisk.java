// SPDX-License-Identifier: Apache-2.0
package io.keptlog.process;

import io.keptlog.domain.PartitionRef;
import io.keptlog.service.retention.DiskSpace;
import io.keptlog.storage.file.DataDirectory;
import java.io.IOException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The free space on the disk of a single node's data directory. */
public record LocalDisk(DataDirectory data) implements DiskSpace {
    private static final Logger LOG = LoggerFactory.getLogger(LocalDisk.class);
    /** A data directory with this many free bytes is never short. */
    private static final long FREE_BYTES_ENOUGH = 10L << 30;

    /** This is more than the reserve that a full disk releases, so results cannot take that either. */
    private static final long FREE_BYTES_FOR_RESULTS = 32L << 20;

    @Override
    public boolean isShort() {
        return isShortAndBelow(FREE_BYTES_ENOUGH);
    }

    @Override
    public boolean isFullForResults(PartitionRef partition) {
        return isShortAndBelow(FREE_BYTES_FOR_RESULTS);
    }

    private boolean isShortAndBelow(long bytes) {
        long free = data.root().toFile().getUsableSpace();
        return free < bytes && (double) free < FREE_SHARE_MIN * (double) sizeBytes();
    }

    @Override
    public long sizeBytes() {
        return data.root().toFile().getTotalSpace();
    }

    @Override
    public boolean releaseReserve() {
        try {
            return data.reserve().release();
        } catch (IOException e) {
            LOG.warn("The disk space reserved for a full disk could not be used: {}", e.getMessage());
            return false;
        }
    }
}

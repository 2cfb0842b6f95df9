// SPDX-License-Identifier: Apache-2.0
package io.keptlog.process;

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

    @Override
    public boolean isShort() {
        long free = data.root().toFile().getUsableSpace();
        return free < FREE_BYTES_ENOUGH && (double) free < FREE_SHARE_MIN * (double) sizeBytes();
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

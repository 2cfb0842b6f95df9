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

    /** This is more than the reserve that a full disk releases, so results cannot take that either. */
    private static final long FREE_BYTES_FOR_RESULTS = 32L << 20;

    @Override
    public boolean isShort() {
        return missingBytes() > 0;
    }

    @Override
    public long missingBytes() {
        return DiskSpace.missingBytes(sizeBytes(), freeBytes(), 0);
    }

    @Override
    public boolean isFullForResults(PartitionRef partition) {
        return missingBytesForAcknowledgements(partition) > 0;
    }

    @Override
    public long missingBytesForAcknowledgements(PartitionRef partition) {
        long missing = FREE_BYTES_FOR_RESULTS - freeBytes();
        return missing <= 0 ? 0 : Math.min(missing, missingBytes());
    }

    private long freeBytes() {
        return data.root().toFile().getUsableSpace();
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

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.node;

import io.keptlog.cluster.bookies.DiskReserve;
import io.keptlog.domain.Fitness.Cause;
import io.keptlog.domain.Fitness.Finding;
import java.io.File;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/** Finds out whether a node's disks are too full or too slow to take the load of a lost node. Thread-safe. */
final class NodeDisks {
    private static final int MIB_SHIFT = 20;

    private final NodeSettings settings;
    private final Duration slow;
    private final SyncTimer dataSyncs;
    private final SyncTimer journalSyncs;

    NodeDisks(NodeSettings settings) {
        this.settings = settings;
        // ZooKeeper drops a server that is silent for three eighths of a session.
        this.slow = settings.sessionTimeout().dividedBy(4);
        this.dataSyncs = new SyncTimer(slow);
        this.journalSyncs = new SyncTimer(slow);
    }

    SyncTimer dataSyncs() {
        return dataSyncs;
    }

    SyncTimer journalSyncs() {
        return journalSyncs;
    }

    List<Finding> findings() {
        var found = new ArrayList<Finding>();
        boolean oneDisk = settings.dataDir().toFile().getTotalSpace()
                        == settings.journalDir().toFile().getTotalSpace()
                && settings.journalDir().startsWith(settings.dataDir());
        for (Path directory : Stream.of(settings.dataDir(), settings.journalDir())
                .limit(oneDisk ? 1 : 2)
                .toList()) {
            File disk = directory.toFile();
            long free = disk.getUsableSpace();
            long reserve = DiskReserve.of(disk.getTotalSpace()).sendsBytes();
            if (free < reserve) {
                found.add(new Finding(
                        Cause.DISK_LOW,
                        "The disk of node " + settings.self() + " at " + directory + " has " + (free >> MIB_SHIFT)
                                + " MiB free, less than its reserve of " + (reserve >> MIB_SHIFT)
                                + " MiB. Delete "
                                // The size of the journals does not depend on the stored messages.
                                + (directory.equals(settings.dataDir()) ? "messages or " : "")
                                + "other programs' files, or enlarge the disk; the node needs no restart."));
            }
        }
        slowDisk().ifPresent(text -> found.add(new Finding(Cause.DISK_SLOW, text)));
        return found;
    }

    /** Does not touch the disks. */
    Optional<String> slowDisk() {
        if (!dataSyncs.isSlow() && !journalSyncs.isSlow()) {
            return Optional.empty();
        }
        Path directory = dataSyncs.isSlow() ? settings.dataDir() : settings.journalDir();
        return Optional.of("The disk of node " + settings.self() + " at " + directory + " takes more than "
                + slow.toMillis() + " ms for a sync. Check that disk, and what else uses it.");
    }
}

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.tools;

import io.keptlog.domain.PartitionSpec;
import io.keptlog.storage.RecoveryReports;
import io.keptlog.storage.file.FileLayer;
import io.keptlog.storage.log.format.PartitionPaths;
import io.keptlog.storage.log.recovery.LogRepair;
import java.io.IOException;
import java.nio.file.Path;
import java.time.InstantSource;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Repairs damaged result logs during a start, because a damaged log would drop all new results. No client knows the
 * positions in such a log, so keeping every intact message is always right. Thread-safe, and repairs one log at a time.
 */
public final class ResultLogRepair implements LogRepair {
    private static final Logger LOG = LoggerFactory.getLogger(ResultLogRepair.class);

    /** A repair copies the log, and must leave this much to the recovery of the other logs. */
    private static final long SPARE_BYTES = 16 << 20;

    private final FileLayer files;
    private final Path root;
    private final Repairer repairer;

    public ResultLogRepair(FileLayer files, Path root, RecoveryReports reports, InstantSource clock) {
        this.files = files;
        this.root = root;
        this.repairer = new Repairer(files, root, reports, clock);
    }

    @Override
    public void finish(PartitionSpec spec) throws IOException {
        if (spec.ref().isResultLog() && repairer.finish(spec)) {
            LOG.info("An interrupted repair of a result log was completed: partition={}", spec.ref());
        }
    }

    @Override
    public synchronized boolean repair(PartitionSpec spec) throws IOException {
        if (!spec.ref().isResultLog()
                || !files.isDirectory(PartitionPaths.inPlace(root, spec.ref()).directory())) {
            return false;
        }
        RepairPlan plan = RepairPlanner.plan(files, root, spec, null, RepairPlan.Mode.KEEP_BEYOND);
        if (plan.damage() == null) {
            return false;
        }
        if (files.usableBytes(root) < plan.keptBytes() + SPARE_BYTES) {
            LOG.warn(
                    "A damaged result log is not repaired, because the disk has no room for a copy: partition={} bytes={}",
                    spec.ref(),
                    plan.keptBytes());
            return false;
        }
        String oldFiles = repairer.apply(plan);
        LOG.warn("A damaged result log was repaired: partition={} old_files={}", spec.ref(), oldFiles);
        return true;
    }
}

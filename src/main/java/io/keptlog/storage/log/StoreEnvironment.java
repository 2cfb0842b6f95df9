// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.log;

import io.keptlog.domain.StoreObserver;
import io.keptlog.storage.RecoveryReports;
import io.keptlog.storage.file.FileLayer;
import io.keptlog.storage.log.recovery.CutListener;
import io.keptlog.storage.log.recovery.RecoveryContext;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.concurrent.ThreadFactory;

/**
 * What the logs need from the rest of the server.
 *
 * @param dataDir locked by this process
 * @param clock for append times
 * @param threads creates platform threads that nothing interrupts
 * @param cuts learns where each recovered log ends before it takes appends
 */
public record StoreEnvironment(
        Path dataDir,
        FileLayer files,
        InstantSource clock,
        ThreadFactory threads,
        EpochSource epochs,
        RecoveryReports reports,
        CutListener cuts,
        StoreObserver observer) {
    RecoveryContext forRecovery() {
        return new RecoveryContext(dataDir, files, clock, threads, reports, cuts, observer);
    }
}

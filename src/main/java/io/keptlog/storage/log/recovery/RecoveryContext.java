// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.log.recovery;

import io.keptlog.domain.StoreObserver;
import io.keptlog.storage.RecoveryReports;
import io.keptlog.storage.file.FileLayer;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.concurrent.ThreadFactory;

/**
 * What recovery needs from the rest of the server.
 *
 * @param dataDir locked by this process
 * @param threads creates platform threads that nothing interrupts
 * @param cuts learns where each recovered log ends before it takes appends
 */
public record RecoveryContext(
        Path dataDir,
        FileLayer files,
        InstantSource clock,
        ThreadFactory threads,
        RecoveryReports reports,
        CutListener cuts,
        StoreObserver observer) {}

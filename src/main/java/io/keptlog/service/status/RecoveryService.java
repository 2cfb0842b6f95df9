// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.status;

import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.RecoveryReport.KeptReport;
import io.keptlog.storage.RecoveryReports;
import io.keptlog.storage.RecoveryReports.QuarantineFiles;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.InstantSource;
import java.util.List;
import java.util.Optional;

/** Recovery reports of all starts, and which of them somebody has dealt with. Thread-safe. */
public final class RecoveryService {
    private final RecoveryReports reports;
    private final Optional<QuarantineFiles> quarantine;
    private final InstantSource clock;

    /** @param quarantine empty if this store never moves data to a quarantine */
    public RecoveryService(RecoveryReports reports, Optional<QuarantineFiles> quarantine, InstantSource clock) {
        this.reports = reports;
        this.quarantine = quarantine;
        this.clock = clock;
    }

    /** Oldest first. */
    public List<KeptReport> reports() {
        return reports.kept();
    }

    /** Reports that still need attention. */
    public List<KeptReport> openReports() {
        return reports.kept().stream().filter(KeptReport::isOpen).toList();
    }

    /**
     * Marks a report as resolved.
     *
     * @param deleteQuarantined whether to delete the quarantined file of the report as well; if that fails, the call can be repeated
     */
    public KeptReport resolve(long id, boolean deleteQuarantined) {
        KeptReport resolved = reports.resolve(id, clock.instant());
        if (resolved == null) {
            throw new KeptlogException(
                    ErrorCode.NOT_FOUND,
                    "Recovery report " + id
                            + " not found. GET /recovery lists the reports. So does 'keptlog recovery list'.",
                    "report_id");
        }
        String file = resolved.report().quarantineFile();
        if (deleteQuarantined && file != null && quarantine.isPresent()) {
            try {
                boolean _ = quarantine.get().delete(file);
            } catch (IOException e) {
                throw new UncheckedIOException("Could not delete the quarantined file " + file, e);
            }
        }
        return resolved;
    }

    /** Size of the quarantine; −1 when unknown. */
    public long quarantineBytes() {
        try {
            return quarantine.isPresent() ? quarantine.get().sizeBytes() : 0;
        } catch (IOException e) {
            return -1;
        }
    }
}

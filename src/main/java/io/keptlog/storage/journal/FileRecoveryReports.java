// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.journal;

import io.keptlog.domain.Deadline;
import io.keptlog.domain.Durability.Evidence;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.Fault;
import io.keptlog.domain.RecoveryReport;
import io.keptlog.domain.RecoveryReport.Action;
import io.keptlog.domain.RecoveryReport.Found;
import io.keptlog.domain.RecoveryReport.KeptReport;
import io.keptlog.storage.CatalogJson.Mapper;
import io.keptlog.storage.RecoveryReports;
import io.keptlog.storage.file.DataDirectory;
import io.keptlog.storage.file.DataDirectory.DataDirectoryException;
import io.keptlog.storage.journal.Journal.JournalEnvironment;
import io.keptlog.storage.journal.Journal.JournalSettings;
import io.keptlog.storage.journal.JournalFile.Frame;
import io.keptlog.storage.journal.JournalRecovery.LoadedJournal;
import io.keptlog.storage.journal.JournalRecovery.LoadedJournal.Condition;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import tools.jackson.core.JacksonException;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;
import tools.jackson.databind.node.ObjectNode;

/**
 * Recovery reports in their own journal, {@code reports/}: one JSON record each, at most {@link #RECOVERY_REPORTS_MAX}. Opened before
 * everything that may report. A report is durable when {@link #add} returns. When the journal itself is damaged, the readable reports are
 * kept, and a new report says that others are missing. Thread-safe.
 */
public final class FileRecoveryReports implements RecoveryReports, AutoCloseable {
    /** Recovery reports that are kept; the oldest are dropped first. */
    static final int RECOVERY_REPORTS_MAX = 10_000;

    private static final Logger LOG = LoggerFactory.getLogger(FileRecoveryReports.class);
    private static final String COMPONENT = "report journal";
    private static final String PART = "reports";

    private final Journal journal;
    /** By number, oldest first. */
    private final TreeMap<Long, KeptReport> reports = new TreeMap<>();

    private long nextId;
    private long version;

    private FileRecoveryReports(JournalSettings settings, JournalEnvironment environment) {
        this.journal = new Journal(settings, environment, this::capture);
    }

    /**
     * @throws DataDirectoryException the directory cannot be read
     */
    public static FileRecoveryReports open(DataDirectory data, JournalEnvironment environment) {
        Path directory = data.resolve(PART);
        var settings =
                new JournalSettings(COMPONENT, data, List.of(directory), ErrorCode.SYNC_FAILED, ErrorCode.SYNC_FAILED);
        var reports = new FileRecoveryReports(settings, environment);
        try (var recovery = new JournalRecovery(data.files(), settings.directories())) {
            // This journal is opened before the others.
            LocalizedNames.rename(
                    data.files(), data.resolve("offsets"), directory, FileCatalog.directories(data.root()));
            LoadedJournal loaded = recovery.load();
            int unknown = reports.replay(loaded.earlier()) + reports.replay(loaded.frames());
            unknown += loaded.condition() == Condition.DAMAGED ? reports.replay(loaded.beyond()) : 0;
            reports.reportItself(loaded, data.made(PART), unknown);
            reports.journal.start(loaded);
            data.markMade(PART);
            for (String damage : data.damage()) {
                reports.add(new RecoveryReport(
                        environment.clock().instant(),
                        null,
                        0,
                        Found.JOURNAL_DAMAGE,
                        Action.REPAIRED,
                        -1,
                        -1,
                        -1,
                        -1,
                        false,
                        null,
                        damage));
            }
            return reports;
        } catch (IOException e) {
            throw new DataDirectoryException("the recovery reports cannot be read: " + e.getMessage(), e);
        }
    }

    private int replay(Frames frames) throws IOException {
        var unknown = new AtomicInteger();
        frames.read(frame -> {
            if (frame.kind() != Frame.Kind.SNAPSHOT_END) {
                try {
                    KeptReport kept = ReportRecord.read(frame.payload());
                    remember(kept.id() == ReportRecord.NO_NUMBER ? numbered(kept.report()) : kept);
                } catch (JacksonException | IllegalArgumentException e) {
                    LOG.warn("A recovery report cannot be read: {}", e.getMessage());
                    unknown.incrementAndGet();
                }
            }
        });
        return unknown.get();
    }

    /**
     * Called before the first generation is written, so that it contains the report: damaged files are never replaced without one.
     */
    private void reportItself(LoadedJournal loaded, boolean made, int unknown) {
        Consumer<RecoveryReport> keep = report -> remember(numbered(report));
        if (loaded.condition() == Condition.EMPTY && made) {
            journal.report(keep, loaded, Action.REBUILT, "all earlier reports are lost");
        } else if (loaded.condition() == Condition.DAMAGED || unknown > 0) {
            journal.report(keep, loaded, Action.REBUILT, "some earlier reports are lost: " + loaded.detail());
        } else if (loaded.condition() == Condition.TORN) {
            journal.report(keep, loaded, Action.CUT, loaded.detail());
        }
    }

    private Iterable<byte[]> capture() {
        List<KeptReport> now = kept();
        return () -> now.stream().map(ReportRecord::write).iterator();
    }

    @Override
    public void add(RecoveryReport report) {
        put(numbered(report));
    }

    @Override
    public void addOrRemember(RecoveryReport report) {
        KeptReport kept = numbered(report);
        remember(kept);
        put(kept);
    }

    private synchronized KeptReport numbered(RecoveryReport report) {
        return new KeptReport(nextId++, report, null);
    }

    private void put(KeptReport report) {
        long end = journal.appendWithReserve(List.of(ReportRecord.write(report)), () -> remember(report));
        Evidence _ = journal.awaitPersisted(end, Deadline.inMillis(Journal.JOURNAL_SYNC_MAX_MILLIS));
    }

    private synchronized void remember(KeptReport report) {
        reports.put(report.id(), report);
        version++;
        nextId = Math.max(nextId, report.id() + 1);
        if (reports.size() > RECOVERY_REPORTS_MAX) {
            // Resolved reports are dropped first.
            long oldest = reports.values().stream()
                    .filter(kept -> !kept.isOpen())
                    .findFirst()
                    .map(KeptReport::id)
                    .orElse(reports.firstKey());
            reports.remove(oldest);
        }
    }

    @Override
    public List<RecoveryReport> list() {
        return kept().stream().map(KeptReport::report).toList();
    }

    @Override
    public synchronized long version() {
        return version;
    }

    @Override
    public synchronized List<KeptReport> kept() {
        return List.copyOf(reports.values());
    }

    @Override
    public @Nullable KeptReport resolve(long id, Instant time) {
        KeptReport kept;
        synchronized (this) {
            kept = reports.get(id);
        }
        if (kept == null || kept.resolved() != null) {
            return kept;
        }
        var resolved = new KeptReport(id, kept.report(), time);
        put(resolved);
        return resolved;
    }

    public List<Fault> faults() {
        return journal.faults();
    }

    @Override
    public void close() {
        journal.close();
    }

    /** A report as UTF-8 JSON. A later record with the same number replaces the earlier one. */
    public static final class ReportRecord {
        /** For reports written by versions that did not number them. */
        public static final long NO_NUMBER = -1;

        /** Only the report of a restore has this member. */
        private static final String RESTORE = "restore";

        private ReportRecord() {}

        public static byte[] write(KeptReport report) {
            JsonNode tree = JsonMapper.shared().readTree(Mapper.write(report));
            if (report.report().restore() == null && tree.path("report") instanceof ObjectNode inner) {
                inner.remove(RESTORE);
            }
            return JsonMapper.shared().writeValueAsBytes(tree);
        }

        /**
         * @throws JacksonException this is not a report
         * @throws IllegalArgumentException this is not a report
         */
        public static KeptReport read(byte[] stored) {
            JsonNode tree = JsonMapper.shared().readTree(stored);
            if ((tree.has("report") ? tree.path("report") : tree) instanceof ObjectNode report
                    && !report.has(RESTORE)) {
                report.putNull(RESTORE);
            }
            byte[] json = JsonMapper.shared().writeValueAsBytes(tree);
            try {
                return Mapper.read(json, KeptReport.class);
            } catch (JacksonException numbered) {
                try {
                    return new KeptReport(NO_NUMBER, Mapper.read(json, RecoveryReport.class), null);
                } catch (JacksonException e) {
                    e.addSuppressed(numbered);
                    throw e;
                }
            }
        }
    }
}

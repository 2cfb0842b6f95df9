// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.journal;

import io.keptlog.domain.Deadline;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.Fault;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.RecoveryReport.Action;
import io.keptlog.domain.catalog.CatalogChange;
import io.keptlog.domain.catalog.CatalogState;
import io.keptlog.storage.Catalog;
import io.keptlog.storage.CatalogJson;
import io.keptlog.storage.RecoveryReports;
import io.keptlog.storage.file.DataDirectory;
import io.keptlog.storage.file.DataDirectory.DataDirectoryException;
import io.keptlog.storage.journal.Journal.JournalEnvironment;
import io.keptlog.storage.journal.Journal.JournalSettings;
import io.keptlog.storage.journal.JournalFile.Frame;
import io.keptlog.storage.journal.JournalRecovery.LoadedJournal;
import io.keptlog.storage.journal.JournalRecovery.LoadedJournal.Condition;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Function;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The catalog as a journal of changes, with a copy in {@code catalog/a} and one in {@code catalog/b}; recovery takes each record from a copy
 * in which it is valid. Reading is one volatile read. Changes are made one after the other under a lock, and are durable when they return.
 * When both copies are damaged, or the catalog is missing, nothing on disk is touched: the valid part can be read, and changes are refused
 * (CATALOG_FENCED).
 */
public final class FileCatalog implements Catalog {
    private static final Logger LOG = LoggerFactory.getLogger(FileCatalog.class);
    private static final String COMPONENT = "catalog journal";
    private static final String PART = "catalog";

    private final ReentrantLock changes = new ReentrantLock();
    private final @Nullable String refusal;
    private final Journal journal;
    private final JournalEnvironment environment;
    private final long syncMaxMillis;
    /** The state on stable storage, which readers see. */
    private volatile CatalogState state;
    /** The state including a change that is still being synced. */
    private volatile CatalogState written;

    private FileCatalog(
            JournalSettings settings,
            JournalEnvironment environment,
            long syncMaxMillis,
            CatalogState state,
            @Nullable String refusal) {
        this.environment = environment;
        this.syncMaxMillis = syncMaxMillis;
        this.state = state;
        this.written = state;
        this.refusal = refusal;
        this.journal = new Journal(settings, environment, this::capture);
    }

    static JournalSettings settings(DataDirectory data) {
        return new JournalSettings(
                COMPONENT, data, directories(data.root()), ErrorCode.CATALOG_FENCED, ErrorCode.SYNC_FAILED);
    }

    /** The two copies of the journal. */
    public static List<Path> directories(Path dataDir) {
        return List.of(dataDir.resolve(PART).resolve("a"), dataDir.resolve(PART).resolve("b"));
    }

    /**
     * @throws DataDirectoryException the directory cannot be read, or the disk is full at the first start
     */
    public static FileCatalog open(DataDirectory data, RecoveryReports reports, JournalEnvironment environment) {
        return open(data, reports, environment, settings(data), Journal.JOURNAL_SYNC_MAX_MILLIS);
    }

    /**
     * @param syncMaxMillis how long a change waits for its turn, and then again for its fsync
     */
    static FileCatalog open(
            DataDirectory data,
            RecoveryReports reports,
            JournalEnvironment environment,
            JournalSettings settings,
            long syncMaxMillis) {
        try (var recovery = new JournalRecovery(data.files(), settings.directories())) {
            LoadedJournal loaded = recovery.load();
            var replay = new CatalogReplay(loaded, environment.clock().instant().getEpochSecond());
            String refusal = refusal(data, loaded, replay);
            var catalog = new FileCatalog(settings, environment, syncMaxMillis, replay.state(), refusal);
            if (refusal != null) {
                catalog.journal.report(
                        reports::addOrRemember,
                        loaded,
                        Action.REFUSED,
                        refusal
                                + ". Recent changes of topics and users may be missing, so nothing is changed or deleted, and at most root can log in, with its password."
                                + " Stop the server and restore the directory catalog/ from a backup.");
                return catalog;
            }
            if (loaded.condition() == Condition.TORN) {
                catalog.journal.report(reports::addOrRemember, loaded, Action.CUT, loaded.detail());
            } else if (loaded.condition() == Condition.ONE_COPY_BAD && data.made(PART)) {
                // Before the part is marked as made, a single copy comes from a first start that was killed.
                catalog.journal.report(reports::addOrRemember, loaded, Action.REBUILT, loaded.detail());
            }
            boolean mayMark = loaded.highest() >= CatalogMark.read(data)
                    || catalog.journal.report(
                            reports::addOrRemember,
                            loaded,
                            Action.REPORTED,
                            "it is older than the rest of the data directory, as after a restore. Repeat the changes of topics, users and tokens since"
                                    + " then. Retention deletes nothing until this report is resolved.");
            catalog.start(data, loaded);
            if (mayMark) {
                catalog.mark(data, loaded);
            }
            return catalog;
        } catch (IOException e) {
            throw new DataDirectoryException("the catalog cannot be read: " + e.getMessage(), e);
        }
    }

    private static @Nullable String refusal(DataDirectory data, LoadedJournal loaded, CatalogReplay replay) {
        if (loaded.condition() == Condition.EMPTY) {
            return data.made(PART) ? "the catalog of this data directory is missing" : null;
        }
        if (replay.problem() != null) {
            return replay.problem();
        }
        return loaded.condition() == Condition.DAMAGED ? "both copies are damaged: " + loaded.detail() : null;
    }

    private void start(DataDirectory data, LoadedJournal loaded) throws IOException {
        journal.start(loaded);
        if (!data.made(PART)) {
            if (!journal.isWriting()) {
                journal.close();
                throw new DataDirectoryException(
                        "the catalog could not be created: the disk is full or refuses writes");
            }
            data.markMade(PART);
        }
    }

    private void mark(DataDirectory data, LoadedJournal loaded) {
        if (journal.isWriting()) {
            try {
                CatalogMark.write(data, loaded.highest() + 1);
            } catch (IOException e) {
                LOG.warn(
                        "catalog-generation could not be written, so a restore of the catalog may not be noticed: {}",
                        e.toString());
            }
        }
    }

    private Iterable<byte[]> capture() {
        CatalogState now = written;
        return () -> {
            byte[] json = CatalogJson.encode(now.withoutExpiredRevocations(nowSeconds()));
            int part = Journal.JOURNAL_SNAPSHOT_PART_BYTES;
            return IntStream.iterate(0, from -> from < json.length, from -> from + part)
                    .mapToObj(from -> Arrays.copyOfRange(json, from, Math.min(json.length, from + part)))
                    .iterator();
        };
    }

    private long nowSeconds() {
        return environment.clock().instant().getEpochSecond();
    }

    @Override
    public CatalogState state() {
        return state;
    }

    @Override
    public <C extends CatalogChange> C change(Function<CatalogState, C> decide, Runnable late) {
        if (!Deadline.inMillis(syncMaxMillis).tryLock(changes)) {
            throw busy();
        }
        try {
            if (refusal != null) {
                throw new KeptlogException(
                        ErrorCode.CATALOG_FENCED, "Streams, topics and users cannot be changed now: " + refusal);
            }
            journal.refuseIfNotWritable();
            if (state != written) {
                // An earlier change timed out, and its outcome is not known yet.
                throw busy();
            }
            CatalogState base = state.withoutExpiredRevocations(nowSeconds());
            C change = decide.apply(base);
            CatalogState next = base.apply(change);
            byte[] record = CatalogJson.encode(change);
            if (record.length > JournalFile.JOURNAL_RECORD_MAX_BYTES) {
                throw new KeptlogException(
                        ErrorCode.BAD_REQUEST,
                        "the change has " + record.length + " bytes; the maximum is "
                                + JournalFile.JOURNAL_RECORD_MAX_BYTES);
            }
            append(change, record, next, late);
            state = next;
            return change;
        } finally {
            changes.unlock();
        }
    }

    /**
     * Runs something quick while changes wait. Meanwhile the {@link #feed} describes exactly the given state.
     *
     * @throws KeptlogException SERVER_BUSY: a change is still waiting for the disk
     */
    public <T> T whileUnchanged(Function<CatalogState, T> action) {
        if (!Deadline.inMillis(syncMaxMillis).tryLock(changes)) {
            throw busy();
        }
        try {
            // After a failed fsync, the journal's last change is one that nobody has seen. The archive may have it or
            // not, as a restart may.
            if (state != written && journal.faults().isEmpty()) {
                throw busy();
            }
            return action.apply(written);
        } finally {
            changes.unlock();
        }
    }

    /** For the archive. */
    public JournalFeed feed() {
        return journal.feed;
    }

    private static KeptlogException busy() {
        return KeptlogException.retryable(
                ErrorCode.SERVER_BUSY, "The disk is busy. Nothing was changed; retry in 1 s.", 1);
    }

    /** The time for the fsync starts here, however long the change waited for earlier ones. */
    private void append(CatalogChange change, byte[] record, CatalogState next, Runnable late) {
        Deadline deadline = Deadline.inMillis(syncMaxMillis);
        long end;
        try {
            end = write(change, record, next);
        } catch (KeptlogException e) {
            if (e.code() == ErrorCode.NO_SPACE) {
                // The refused change must not come back after a power cut.
                journal.flush(deadline);
            }
            throw e;
        }
        try {
            journal.awaitPersisted(end, deadline);
        } catch (KeptlogException e) {
            if (!journal.faults().isEmpty()) {
                throw KeptlogException.causedBy(
                        e,
                        ErrorCode.SYNC_FAILED,
                        "The disk failed during this change. Restart the server, then check whether the change was made.");
            }
            journal.whenPersisted(end, () -> {
                state = next;
                environment.threads().newThread(late).start();
            });
            throw KeptlogException.causedBy(
                    e,
                    ErrorCode.SYNC_FAILED,
                    "The disk did not confirm the change within " + syncMaxMillis
                            + " ms. The change may still be made; check before you retry.");
        }
    }

    private long write(CatalogChange change, byte[] record, CatalogState next) {
        return freesSpace(change)
                ? journal.appendWithReserve(List.of(record), () -> written = next)
                : journal.append(List.of(record), () -> written = next);
    }

    /** Whether the change may use the reserved space: changes that free space, and those that take away access. */
    private static boolean freesSpace(CatalogChange change) {
        return switch (change) {
            case CatalogChange.StreamDeleted c -> true;
            case CatalogChange.TopicDeleted c -> true;
            case CatalogChange.TopicsPurged c -> true;
            case CatalogChange.PartitionsRemoved c -> true;
            case CatalogChange.PartitionsRemovedAt c -> true;
            case CatalogChange.ResizeMarked c -> true;
            case CatalogChange.ScheduleDeleted c -> true;
            case CatalogChange.RemovalsDone c -> true;
            case CatalogChange.GroupDeleted c -> true;
            case CatalogChange.InboxDeleted c -> true;
            case CatalogChange.SnsTopicDeleted c -> true;
            case CatalogChange.UserDeleted c -> true;
            case CatalogChange.TokenDeleted c -> true;
            case CatalogChange.AccessKeyDeleted c -> true;
            case CatalogChange.SessionRevoked c -> true;
            case CatalogChange.PasswordChanged c -> true;
            case CatalogChange.IdentitiesChanged c -> true;
            default -> false;
        };
    }

    @Override
    public @Nullable String damage() {
        return refusal;
    }

    @Override
    public List<Fault> faults() {
        return refusal == null ? journal.faults() : List.of(new Fault(COMPONENT, refusal, false));
    }

    @Override
    public void close() {
        if (refusal == null) {
            journal.close();
        }
    }

    /** Builds the catalog from its journal. Stops at the first record that cannot be applied, because later ones may depend on it. */
    public static final class CatalogReplay {
        private CatalogState state = CatalogState.EMPTY;
        private @Nullable String problem;

        /**
         * @param nowSeconds Unix time; revocations of tokens that have expired by then are left out
         */
        public CatalogReplay(LoadedJournal loaded, long nowSeconds) throws IOException {
            var snapshot = new ByteArrayOutputStream();
            Frames frames = loaded.earlier().isEmpty() ? loaded.frames() : loaded.earlier();
            frames.read(frame -> {
                if (problem == null) {
                    apply(frame, snapshot, nowSeconds);
                }
            });
        }

        private void apply(Frame frame, ByteArrayOutputStream snapshot, long nowSeconds) {
            try {
                switch (frame.kind()) {
                    case SNAPSHOT -> snapshot.writeBytes(frame.payload());
                    case SNAPSHOT_END -> state = CatalogJson.decodeState(snapshot.toByteArray());
                    case RECORD -> apply(CatalogJson.decode(frame.payload()), nowSeconds);
                }
            } catch (IllegalArgumentException | IllegalStateException e) {
                problem = "record " + frame.index() + " cannot be applied: " + e.getMessage();
            }
        }

        private void apply(CatalogChange change, long nowSeconds) {
            boolean over = change instanceof CatalogChange.SessionRevoked revoked
                    && CatalogState.isExpired(revoked.expirySeconds(), nowSeconds);
            if (!over) {
                state = state.apply(change);
            }
        }

        public CatalogState state() {
            return state;
        }

        /** Why the replay stopped before the end, or null. */
        public @Nullable String problem() {
            return problem;
        }
    }
}

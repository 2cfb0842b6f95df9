// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive.restore;

import io.keptlog.archive.format.ArchiveMarker;
import io.keptlog.archive.format.ArchivedLog;
import io.keptlog.archive.format.Commits;
import io.keptlog.archive.format.LineageFile;
import io.keptlog.archive.format.Manifest;
import io.keptlog.archive.store.ObjectStore;
import io.keptlog.domain.PartitionRef;
import io.keptlog.domain.RecoveryReport;
import io.keptlog.domain.catalog.CatalogState;
import io.keptlog.storage.file.FileLayer;
import io.keptlog.storage.tools.Verifier.ProgressListener;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Instant;
import java.time.InstantSource;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.concurrent.ThreadFactory;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** The data directory of a single node as the target of a restore. */
final class DirectoryTarget implements Target {
    private final ObjectStore store;
    private final FileLayer files;
    private final InstantSource clock;
    private final ThreadFactory threads;
    private final RestoreDirectory directory;
    private final DirectoryTransfer transfer;

    /** @param threads creates the threads of the restored directory's store, which is opened once at the end */
    DirectoryTarget(
            ObjectStore store,
            FileLayer files,
            Path dataDir,
            InstantSource clock,
            ThreadFactory threads,
            ProgressListener progress)
            throws IOException {
        this.store = store;
        this.files = files;
        this.clock = clock;
        this.threads = threads;
        this.directory = RestoreDirectory.open(files, dataDir);
        this.transfer = new DirectoryTransfer(store, files, directory.work(), progress);
    }

    static ThreadFactory defaultThreads() {
        return Thread.ofPlatform().daemon().name("restore-", 0).factory();
    }

    @Override
    public Kind kind() {
        return Kind.DIRECTORY;
    }

    @Override
    public String address() {
        return directory.root().toString();
    }

    @Override
    public @Nullable RestoreReport finish(Predicate<RestorePlan> isOwn) throws IOException {
        return directory.finish();
    }

    @Override
    public @Nullable RestorePlan plan() throws IOException {
        return directory.plan();
    }

    @Override
    public CommitFollower follower(ArchiveMarker marker) throws IOException {
        return new CommitFollower(store, marker, directory.followed(), 0);
    }

    @Override
    public void requireRoom(List<ArchivedLog> logs, Commits.State state, CatalogState catalog, boolean acceptLoss)
            throws IOException {
        long needed = logs.stream().mapToLong(ArchivedLog::sizeBytes).sum();
        long free = files.usableBytes(directory.root());
        if (needed > free && directory.plan() == null) {
            throw new IOException(
                    "The messages take " + needed + " bytes, but " + directory.root() + " has only " + free + " free.");
        }
    }

    @Override
    public void clear(ArchiveMarker marker) throws IOException {
        directory.clear();
    }

    @Override
    public void begin(RestorePlan plan) throws IOException {
        directory.begin(plan);
    }

    @Override
    public void resume() throws IOException {
        directory.discardData();
    }

    @Override
    public void beginStandby(ArchiveMarker marker) throws IOException {
        directory.beginStandby(marker.id());
    }

    @Override
    public void continueStandby(ArchiveMarker marker) {
        // There is nothing to check, because the lock on a directory lasts as long as the process.
    }

    @Override
    public void saveFollowed(Commits.State state) throws IOException {
        directory.saveFollowed(state);
    }

    @Override
    public LineageFile.@Nullable Content lineage(ArchiveMarker marker) throws IOException {
        return new LineageFile(files, directory.work(), marker).read();
    }

    @Override
    public void keepLineage(ArchiveMarker marker, LineageFile.Content proof) throws IOException {
        new LineageFile(files, directory.work(), marker).write(proof);
    }

    @Override
    public Transfer transfer() {
        return transfer;
    }

    @Override
    public Built build(Manifest manifest, CatalogState catalog, long epoch, RecoveryReport report) throws IOException {
        List<PartitionRef> broken =
                transfer.broken().stream().map(log -> log.log().ref()).toList();
        transfer.finish(ChronoUnit.MICROS.between(Instant.EPOCH, clock.instant()));
        transfer.close();
        return new DataDirectoryBuilder(files, clock, threads).run(directory, manifest, catalog, epoch, broken, report);
    }

    @Override
    public void complete(CatalogState catalog, RestoreReport report) throws IOException {
        directory.complete(report);
    }

    @Override
    public void close() throws IOException {
        transfer.close();
        directory.close();
    }
}

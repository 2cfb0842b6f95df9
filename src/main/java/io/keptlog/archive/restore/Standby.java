// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive.restore;

import io.keptlog.archive.format.ArchiveMarker;
import io.keptlog.archive.format.Commits;
import io.keptlog.archive.format.DamagedArchiveException;
import io.keptlog.archive.store.ObjectStore;
import io.keptlog.storage.file.FileLayer;
import io.keptlog.storage.tools.Verifier.ProgressListener;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Keeps the partitions of an unfinished restore at the archive's newest commit, so that a {@link Restore} with a take-over has little left to do. It
 * only reads the archive, and may be killed at any point. One thread calls {@link #catchUp}; any may ask for the status.
 */
public final class Standby implements Closeable {
    /** Of the frames that a standby has, a take-over verifies at most so many bytes again; with many partitions, 1 MiB of each. */
    public static final long UNSAVED_MAX_BYTES = 32 << 20;

    /** A listing costs ten times as much as a look at the next commit. */
    private static final int SEARCH_EVERY_ROUNDS = 15;

    /**
     * @param commit the newest that the directory has had completely; 0 before the first
     * @param behind how long ago the directory last had all that the archive had, or else how long the standby has been running
     * @param behindBytes of the newest commit that it knows
     * @param failure why the last round failed, or null
     */
    public record Status(
            long commit, @Nullable Instant moment, Duration behind, long behindBytes, @Nullable String failure) {}

    private record Reached(long commit, @Nullable Instant moment, String hash, long nanos) {}

    private final RestoreDirectory directory;
    private final Follower follower;
    private final Download download;
    private final long unsavedMaxBytes;
    private final LongSupplier nanos;
    private final AtomicLong behindBytes = new AtomicLong();
    private volatile Reached reached;
    private volatile @Nullable String failure;
    private long rounds;
    private String savedHash = "";

    private Standby(
            ObjectStore store,
            FileLayer files,
            RestoreDirectory directory,
            Follower follower,
            long unsavedMaxBytes,
            LongSupplier nanos) {
        this.directory = directory;
        this.follower = follower;
        this.unsavedMaxBytes = unsavedMaxBytes;
        this.nanos = nanos;
        this.reached = new Reached(0, null, "", nanos.getAsLong());
        this.download = new Download(store, files, directory.work(), new ProgressListener() {
            @Override
            public void begins(long totalBytes) {
                behindBytes.set(totalBytes);
            }

            @Override
            public void advanced(long bytes) {
                behindBytes.updateAndGet(before -> Math.max(0, before - bytes));
            }
        });
    }

    /**
     * Locks the directory, which must be new, empty, or an unfinished restore from the same archive.
     *
     * @param nanos a clock that is never set, such as {@link System#nanoTime}
     */
    public static Standby open(
            ObjectStore store, FileLayer files, Path dataDir, long unsavedMaxBytes, LongSupplier nanos)
            throws IOException {
        ArchiveMarker marker = ArchiveMarker.read(store);
        RestoreDirectory directory = RestoreDirectory.open(files, dataDir);
        try {
            directory.beginStandby(marker.id());
            var follower = new Follower(store, marker, directory.followed());
            return new Standby(store, files, directory, follower, unsavedMaxBytes, nanos);
        } catch (IOException | RuntimeException e) {
            directory.close();
            throw e;
        }
    }

    /** One round: fetches what the archive's newest commit adds, and deletes what it no longer has. After an exception, call it again later. */
    public void catchUp() throws IOException {
        try {
            long began = nanos.getAsLong();
            boolean searches = failure != null || rounds++ % SEARCH_EVERY_ROUNDS == 0;
            Commits.State state = searches ? follower.search() : follower.poll();
            if (failure != null || !state.hash().equals(reached.hash)) {
                bringTo(state);
            }
            if (searches && !state.hash().equals(savedHash)) {
                directory.saveFollowed(state);
                savedHash = state.hash();
            }
            reached = new Reached(state.header().number(), Restore.moment(state), state.hash(), began);
            failure = null;
        } catch (IOException e) {
            failure = String.valueOf(e.getMessage());
            throw e;
        }
    }

    private void bringTo(Commits.State state) throws IOException {
        try {
            download.aimAt(List.copyOf(state.manifest().logs().values()), state.header());
            download.fetch(state.manifest());
            download.save(unsavedMaxBytes);
        } catch (IOException e) {
            download.close();
            throw e;
        }
        if (!download.broken().isEmpty()) {
            throw new DamagedArchiveException(download.loss());
        }
    }

    public Status status() {
        Reached now = reached;
        return new Status(
                now.commit, now.moment, Duration.ofNanos(nanos.getAsLong() - now.nanos), behindBytes.get(), failure);
    }

    @Override
    public void close() throws IOException {
        download.close();
        directory.close();
    }
}

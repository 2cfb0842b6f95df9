// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive.restore;

import io.keptlog.archive.format.ArchiveMarker;
import io.keptlog.archive.format.ArchivedLog;
import io.keptlog.archive.format.Commits;
import io.keptlog.archive.format.DamagedArchiveException;
import io.keptlog.archive.store.ObjectStore;
import io.keptlog.domain.KeptlogException;
import io.keptlog.storage.ClusterWriter;
import io.keptlog.storage.file.FileLayer;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * A warm standby: keeps restoring the archive's newest commit, so that a {@link Restore} with a take-over has little left to do. It only reads the archive,
 * and may be killed at any point. One thread calls {@link #catchUp}; any may ask for the status.
 */
public final class Standby implements Closeable {
    /**
     * A standby saves checkpoints so that a take-over verifies at most this many bytes again. With many partitions, the
     * limit is 1 MiB for each.
     */
    public static final long UNSAVED_MAX_BYTES = 32 << 20;

    /**
     * The standby lists the archive's commits only once in this many rounds, because a listing costs ten times as much
     * as asking for the next commit.
     */
    private static final int SEARCH_EVERY_ROUNDS = 15;

    /**
     * How far the standby has got.
     *
     * @param commit the newest commit that it has restored completely, or 0 before the first
     * @param behind the time since it was last up to date, or since its start if it never was
     * @param behindBytes the bytes that it still lacks of the newest commit that it knows
     * @param failure why its last round failed, or null
     */
    public record Status(
            long commit,
            @Nullable Instant moment,
            Duration behind,
            long behindBytes,
            @Nullable String failure) {}

    private record Reached(long commit, @Nullable Instant moment, String hash, long nanos) {}

    /** Counts what a round has still to fetch. */
    private record Behind(AtomicLong bytes) implements Restore.Listener {
        @Override
        public void begins(long totalBytes) {
            bytes.set(totalBytes);
        }

        @Override
        public void advanced(long fetched) {
            bytes.updateAndGet(before -> Math.max(0, before - fetched));
        }
    }

    private interface Opener {
        Target open(Restore.Listener progress) throws IOException;
    }

    private final ArchiveMarker marker;
    private final Target target;
    private final CommitFollower follower;
    private final long unsavedMaxBytes;
    private final LongSupplier nanos;
    private final AtomicLong behindBytes = new AtomicLong();
    private volatile Reached reached;
    private volatile @Nullable String failure;
    private long rounds;
    private String savedHash = "";

    private Standby(ObjectStore store, Opener opener, long unsavedMaxBytes, LongSupplier nanos) throws IOException {
        this.unsavedMaxBytes = unsavedMaxBytes;
        this.nanos = nanos;
        this.reached = new Reached(0, null, "", nanos.getAsLong());
        this.marker = ArchiveMarker.read(store);
        this.target = opener.open(new Behind(behindBytes));
        try {
            target.beginStandby(marker);
            this.follower = target.follower(marker);
        } catch (IOException | RuntimeException e) {
            target.close();
            throw e;
        }
    }

    /**
     * Locks the directory, which must be new, empty, or an unfinished restore from the same archive.
     *
     * @param nanos a clock that is never set, such as {@link System#nanoTime}
     */
    public static Standby open(
            ObjectStore store, FileLayer files, Path dataDir, long unsavedMaxBytes, LongSupplier nanos)
            throws IOException {
        return new Standby(
                store,
                progress -> new DirectoryTarget(
                        store, files, dataDir, InstantSource.system(), DirectoryTarget.defaultThreads(), progress),
                unsavedMaxBytes,
                nanos);
    }

    /**
     * Opens a standby in a cluster, which must be empty or have an unfinished restore from the same archive. The caller
     * closes the writer.
     */
    public static Standby open(ObjectStore store, ClusterWriter cluster, long unsavedMaxBytes, LongSupplier nanos)
            throws IOException {
        try {
            return new Standby(store, progress -> new ClusterTarget(store, cluster, progress), unsavedMaxBytes, nanos);
        } catch (KeptlogException e) {
            throw new IOException(e.reason(), e);
        }
    }

    /** One round: fetches what the archive's newest commit adds, and deletes what it no longer has. After an exception, call it again later. */
    public void catchUp() throws IOException {
        try {
            long began = nanos.getAsLong();
            if (failure != null) {
                target.continueStandby(marker);
            }
            boolean searches = failure != null || rounds++ % SEARCH_EVERY_ROUNDS == 0;
            Commits.State state = searches ? follower.search() : follower.poll();
            if (failure != null || !state.hash().equals(reached.hash)) {
                bringTo(state);
            }
            if (searches && !state.hash().equals(savedHash)) {
                target.saveFollowed(state);
                savedHash = state.hash();
            }
            reached = new Reached(state.header().number(), Restore.moment(state), state.hash(), began);
            failure = null;
        } catch (IOException e) {
            failure = String.valueOf(e.getMessage());
            throw e;
        } catch (KeptlogException e) {
            // The standby may have lost its lock on the cluster, and another restore may have changed it. So forget
            // what the transfer knows.
            target.transfer().close();
            failure = e.reason();
            throw new IOException(e.reason(), e);
        }
    }

    private void bringTo(Commits.State state) throws IOException {
        Transfer transfer = target.transfer();
        try {
            List<ArchivedLog> logs = List.copyOf(state.manifest().logs().values());
            if (target.kind() == Target.Kind.CLUSTER) {
                // Pass true for acceptLoss, so that an oversized message stops only its own partition, and not the
                // whole standby.
                target.requireRoom(logs, state, state.manifest().catalogState(), true);
            }
            transfer.setTargetCommit(logs, state);
            transfer.fetch(state.manifest());
            transfer.save(unsavedMaxBytes);
        } catch (IOException e) {
            transfer.close();
            throw e;
        }
        if (transfer.isBroken()) {
            throw new DamagedArchiveException(transfer.loss());
        }
    }

    public Status status() {
        Reached now = reached;
        return new Status(
                now.commit, now.moment, Duration.ofNanos(nanos.getAsLong() - now.nanos), behindBytes.get(), failure);
    }

    @Override
    public void close() throws IOException {
        target.close();
    }
}

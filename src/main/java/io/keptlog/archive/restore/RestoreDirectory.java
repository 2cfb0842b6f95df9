// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive.restore;

import io.keptlog.archive.format.Commit;
import io.keptlog.archive.format.Commits;
import io.keptlog.archive.format.DamagedArchiveException;
import io.keptlog.archive.format.Manifest;
import io.keptlog.archive.format.ManifestChange;
import io.keptlog.archive.store.ObjectStore;
import io.keptlog.storage.file.ChecksummedFile;
import io.keptlog.storage.file.DataDirectory;
import io.keptlog.storage.file.DurableFiles;
import io.keptlog.storage.file.FileLayer;
import java.io.Closeable;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JacksonException;
import tools.jackson.databind.json.JsonMapper;

/**
 * The directory that a restore fills. It is locked while this object is open. The work happens in {@code restoring/},
 * and the {@code format} file comes last, so a server refuses the directory until it is complete. After a crash at any
 * point, running the same restore again resumes it.
 */
final class RestoreDirectory implements Closeable {
    static final String STREAMS = "streams";

    private static final String WORK = "restoring";
    private static final String LOCK = "lock";
    private static final String FORMAT = "format";
    private static final String FOLLOWED = "followed";
    private static final int NOTE_MAX_BYTES = 64 << 20;
    private static final int HASH_BYTES = 32;

    private final FileLayer files;
    private final Path root;
    private final Path work;
    private final Closeable lock;

    private RestoreDirectory(FileLayer files, Path root, Closeable lock) {
        this.files = files;
        this.root = root;
        this.work = root.resolve(WORK);
        this.lock = lock;
    }

    /**
     * Locks a directory that is new, is empty or has an unfinished restore. It refuses any other without changing it.
     */
    static RestoreDirectory open(FileLayer files, Path directory) throws IOException {
        Path root = directory.toAbsolutePath().normalize();
        if (files.exists(root) && !files.isDirectory(root)) {
            throw new IOException(root + " is not a directory.");
        }
        if (files.exists(root) && !files.exists(root.resolve(WORK).resolve("done"))) {
            for (Path entry : files.list(root)) {
                // Allow the files that a killed first start of a server has left. The method finish replaces those that
                // the restore creates too.
                if (!name(entry).equals(WORK) && !DataDirectory.isOfFirstStart(entry)) {
                    throw new IOException(root + " is not empty: it contains " + name(entry)
                            + ". A restore needs a new or empty directory.");
                }
            }
            Path work = root.resolve(WORK);
            if (files.exists(work)
                    && !files.exists(work.resolve("plan"))
                    && !files.list(work).stream().allMatch(entry -> name(entry).matches("plan\\.new|archive-.*"))) {
                throw new IOException(work + " was not made by a restore. A restore needs a new or empty directory.");
            }
        }
        DurableFiles.createDirectories(files, root);
        Closeable lock = files.lock(root.resolve(LOCK));
        if (lock == null) {
            throw new IOException(root + " is in use by another process. If that is a standby, stop it first.");
        }
        return new RestoreDirectory(files, root, lock);
    }

    /** Whether a standby or a restore has begun here, and no server can use the directory yet. */
    static boolean isUnfinished(FileLayer files, Path directory) {
        return files.exists(directory.resolve(WORK)) && !files.exists(directory.resolve(FORMAT));
    }

    private static String name(Path path) {
        return String.valueOf(path.getFileName());
    }

    Path root() {
        return root;
    }

    /**
     * Returns the directory in which the partitions are assembled, with the layout of a data directory. A take-over
     * also keeps its lineage file there.
     */
    Path work() {
        return work;
    }

    @Nullable
    RestorePlan plan() throws IOException {
        return note("plan", RestorePlan.class);
    }

    /** Removes the work of an earlier plan, except what any other can use: the partitions, and the state that a standby has reached. */
    void clear() throws IOException {
        DurableFiles.createDirectories(files, work);
        discardData();
        for (Path entry : files.list(work)) {
            if (!Set.of("plan", STREAMS, FOLLOWED).contains(name(entry))) {
                DurableFiles.deleteTree(files, entry);
            }
        }
        files.syncDirectory(work);
    }

    void begin(RestorePlan plan) throws IOException {
        DurableFiles.replace(
                files,
                work.resolve("plan"),
                MemorySegment.ofArray(JsonMapper.shared().writeValueAsBytes(plan)));
    }

    void beginStandby(String archive) throws IOException {
        RestorePlan plan = plan();
        if (files.exists(work.resolve("done"))) {
            throw new IOException(root + " has a restore that is nearly finished. Repeat that command.");
        }
        if (plan != null && !plan.archive().equals(archive)) {
            throw new IOException(
                    root + " has a standby or an unfinished restore of another archive. Use an empty directory.");
        }
        clear();
        begin(RestorePlan.ofStandby(archive));
    }

    /** Saves a state as its number, its hash, and a commit with the full manifest. So the next process need not read the commits before it. */
    void saveFollowed(Commits.State state) throws IOException {
        byte[] commit = new Commit(state.header(), ManifestChange.between(Manifest.EMPTY, state.manifest())).encode();
        ByteBuffer bytes = ByteBuffer.allocate(Long.BYTES + HASH_BYTES + commit.length)
                .putLong(state.header().number())
                .put(HexFormat.of().parseHex(state.hash()))
                .put(commit);
        DurableFiles.replace(files, work.resolve(FOLLOWED), MemorySegment.ofArray(bytes.array()));
    }

    /**
     * @return null when no state was saved, or if it is damaged. That is harmless, because the state can be read from
     *     the archive again
     */
    Commits.@Nullable State followed() throws IOException {
        int commitAt = Long.BYTES + HASH_BYTES;
        MemorySegment saved =
                ChecksummedFile.read(files, work.resolve(FOLLOWED), commitAt, ObjectStore.OBJECT_MAX_BYTES);
        if (saved == null) {
            return null;
        }
        byte[] bytes = saved.toArray(ValueLayout.JAVA_BYTE);
        try {
            Commit commit =
                    Commit.decode(ByteBuffer.wrap(bytes).getLong(), Arrays.copyOfRange(bytes, commitAt, bytes.length));
            return new Commits.State(
                    commit.header(),
                    HexFormat.of().formatHex(bytes, Long.BYTES, commitAt),
                    commit.change().applyTo(Manifest.EMPTY));
        } catch (DamagedArchiveException e) {
            return null;
        }
    }

    private <T> @Nullable T note(String name, Class<T> type) throws IOException {
        Path file = work.resolve(name);
        MemorySegment bytes = files.exists(file) ? ChecksummedFile.read(files, file, 0, NOTE_MAX_BYTES) : null;
        try {
            return bytes == null ? null : JsonMapper.shared().readValue(bytes.toArray(ValueLayout.JAVA_BYTE), type);
        } catch (JacksonException e) {
            throw new IOException(file + " is damaged. Empty the directory, and restore again.", e);
        }
    }

    /** The data directory that is being built. */
    Path data() {
        return work.resolve("data");
    }

    /**
     * Deletes a half-built data directory, and moves its segments back for the next attempt. If a repair has changed
     * them, they are deleted too, because they no longer match the archive.
     */
    void discardData() throws IOException {
        boolean rechained = files.exists(data().resolve("repair"));
        if (files.exists(data().resolve(STREAMS))) {
            if (rechained) {
                DurableFiles.deleteTree(files, data().resolve(STREAMS));
            } else {
                files.rename(data().resolve(STREAMS), work.resolve(STREAMS));
            }
            files.syncDirectory(data());
            files.syncDirectory(work);
        }
        DurableFiles.deleteTree(files, data());
    }

    void moveLogsToData() throws IOException {
        if (files.exists(work.resolve(STREAMS))) {
            files.rename(work.resolve(STREAMS), data().resolve(STREAMS));
            files.syncDirectory(data());
            files.syncDirectory(work);
        }
    }

    /**
     * Saves the report, and marks the data directory as complete. Only {@link #finish} remains to be done, also after a
     * crash.
     */
    void complete(RestoreReport report) throws IOException {
        DurableFiles.replace(
                files,
                work.resolve("report"),
                MemorySegment.ofArray(JsonMapper.shared().writeValueAsBytes(report)));
        files.rename(data(), work.resolve("done"));
        files.syncDirectory(work);
    }

    /**
     * Moves the completed data directory's files to their final place, and returns the report. It returns null if
     * {@link #complete} has not run yet.
     */
    @Nullable
    RestoreReport finish() throws IOException {
        Path done = work.resolve("done");
        if (!files.exists(done)) {
            return null;
        }
        RestoreReport report = note("report", RestoreReport.class);
        List<Path> parts = new ArrayList<>(files.list(done));
        files.list(work).stream()
                .filter(entry -> name(entry).startsWith("archive-"))
                .forEach(parts::add);
        for (Path part : parts) {
            if (!name(part).equals(LOCK) && !name(part).equals(FORMAT)) {
                files.rename(part, root.resolve(name(part)));
            }
        }
        files.syncDirectory(root);
        files.syncDirectory(done);
        files.syncDirectory(work);
        if (files.exists(done.resolve(FORMAT))) {
            files.rename(done.resolve(FORMAT), root.resolve(FORMAT));
            files.syncDirectory(root);
            files.syncDirectory(done);
        }
        DurableFiles.deleteTree(files, work);
        files.syncDirectory(root);
        return report;
    }

    @Override
    public void close() throws IOException {
        lock.close();
    }
}

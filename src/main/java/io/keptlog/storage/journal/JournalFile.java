// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.journal;

import io.keptlog.storage.file.ChecksummedFile;
import io.keptlog.storage.file.FileLayer;
import io.keptlog.storage.file.FileLayer.NoSpaceException;
import io.keptlog.storage.file.FileLayer.StoreDirectory;
import io.keptlog.storage.file.FileLayer.StoreFile;
import io.keptlog.storage.file.Leftover;
import java.io.Closeable;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.concurrent.ThreadLocalRandom;
import org.jspecify.annotations.Nullable;

/**
 * Writes one generation: a file in each directory, with identical bytes. The journal's lock guards it, but {@link #sync} and
 * {@link #markStable} may run beside appends. The files have temporary names, which recovery ignores, until {@link #publish}. A {@link NoSpaceException} leaves the generation
 * as it was before the call; after any other exception its state is unknown.
 */
public final class JournalFile implements Closeable {
    /** One record, or one part of a snapshot: far larger than any catalog change that the request limits allow. */
    static final int JOURNAL_RECORD_MAX_BYTES = 64 << 20;
    /** Zeros written ahead of the records. */
    private static final int JOURNAL_ROOM_BYTES = 256 << 10;

    private static final MemorySegment ZEROS =
            MemorySegment.ofArray(new byte[JOURNAL_ROOM_BYTES]).asReadOnly();

    private static final String TEMPORARY = ".tmp";

    private final FileLayer files;
    private final List<Path> directories;
    private final long number;
    private final long id;
    private final List<StoreFile> copies = new ArrayList<>();
    /** Opened with the files, because their names must be synced once they are published. */
    private final List<StoreDirectory> openDirectories = new ArrayList<>();

    private final List<Leftover> leftovers = new ArrayList<>();

    private long position = JournalLayout.FRAMES_AT;
    private long count;
    private long snapshotEnd = JournalLayout.FRAMES_AT;
    private long roomEnd = JournalLayout.FRAMES_AT;
    private volatile Mark stable = new Mark(0, JournalLayout.FRAMES_AT);
    private Mark checkpointed = stable;
    private long slotSequence;

    /** How far the generation was written at one moment: the number of frames, and the position after them. */
    public record Mark(long frames, long position) {}

    private JournalFile(FileLayer files, List<Path> directories, long number, long id) {
        this.files = files;
        this.directories = List.copyOf(directories);
        this.number = number;
        this.id = id;
    }

    /** Writes a generation that begins with this snapshot, under temporary names. Nothing is durable yet. */
    static JournalFile create(FileLayer files, List<Path> directories, long number, Iterable<byte[]> snapshot)
            throws IOException {
        var generation = new JournalFile(
                files, directories, number, ThreadLocalRandom.current().nextLong());
        try {
            generation.createFiles();
            for (byte[] part : snapshot) {
                generation.append(Frame.Kind.SNAPSHOT, List.of(part));
            }
            generation.append(Frame.Kind.SNAPSHOT_END, List.of(new byte[0]));
            return generation;
        } catch (IOException | RuntimeException | Error e) {
            generation.discardAfter(e);
            throw e;
        }
    }

    private void createFiles() throws IOException {
        for (Path directory : directories) {
            if (files.exists(temporary(directory))) {
                files.delete(temporary(directory));
            }
            openDirectories.add(files.openDirectory(directory));
            StoreFile copy = files.open(temporary(directory), FileLayer.Mode.CREATE_NEW);
            copies.add(copy);
            copy.write(ChecksummedFile.allocate(JournalLayout.FRAMES_AT), 0);
            copy.write(JournalLayout.header(number, id), 0);
        }
    }

    private Path temporary(Path directory) {
        return directory.resolve(JournalLayout.fileName(number) + TEMPORARY);
    }

    private Path place(Path directory) {
        return directory.resolve(JournalLayout.fileName(number));
    }

    long number() {
        return number;
    }

    Mark written() {
        return new Mark(count, position);
    }

    /** Appends frames of one kind in one write per copy. */
    void append(Frame.Kind kind, List<byte[]> payloads) throws IOException {
        MemorySegment frames = JournalLayout.frames(id, position, kind, count, stable.frames(), payloads);
        clearLeftovers();
        makeRoom(frames.byteSize());
        try {
            for (StoreFile copy : copies) {
                copy.write(frames, position);
            }
        } catch (NoSpaceException e) {
            // The space was allocated, so this file system needs more to overwrite.
            copies.forEach(copy -> leftovers.add(new Leftover(copy, position, position + frames.byteSize())));
            clearLeftovers();
            throw e;
        }
        position += frames.byteSize();
        count += payloads.size();
        if (kind != Frame.Kind.RECORD) {
            snapshotEnd = position;
        }
    }

    boolean hasLeftovers() {
        return !leftovers.isEmpty();
    }

    /** Until this succeeds, a restart may find records that were refused. */
    void clearLeftovers() throws IOException {
        for (Leftover leftover : leftovers) {
            leftover.clear();
        }
        leftovers.clear();
    }

    /** Bytes of the snapshot. */
    long snapshotBytes() {
        return snapshotEnd - JournalLayout.FRAMES_AT;
    }

    /** Bytes of the records after the snapshot. */
    long recordBytes() {
        return position - snapshotEnd;
    }

    /** Writes zeros ahead of the frames, so that the fsync of a frame has no new file size to commit. */
    private void makeRoom(long length) throws IOException {
        long needed = position + length;
        if (needed <= roomEnd) {
            return;
        }
        try {
            zeroUpTo(roundUp(needed, JOURNAL_ROOM_BYTES));
        } catch (NoSpaceException e) {
            zeroUpTo(roundUp(needed, JournalLayout.PAGE_BYTES));
        }
    }

    /** Makes room before it is needed. */
    void makeRoomAhead() throws IOException {
        if (roomEnd - position < JOURNAL_ROOM_BYTES / 4) {
            try {
                zeroUpTo(roundUp(position + 1, JOURNAL_ROOM_BYTES) + JOURNAL_ROOM_BYTES);
            } catch (NoSpaceException e) {
                return; // No record was refused yet; the append that needs the room reports it.
            }
        }
    }

    private void zeroUpTo(long end) throws IOException {
        int length = Math.toIntExact(end - roomEnd);
        MemorySegment zeros =
                length <= ZEROS.byteSize() ? ZEROS.asSlice(0, length) : MemorySegment.ofArray(new byte[length]);
        for (StoreFile copy : copies) {
            copy.write(zeros, roomEnd);
        }
        roomEnd = end;
    }

    private static long roundUp(long value, long multiple) {
        return (value + multiple - 1) / multiple * multiple;
    }

    /** Syncs everything written so far. After any Throwable, nothing of it is known to be on stable storage. */
    void sync() throws IOException {
        for (StoreFile copy : copies) {
            copy.syncData();
        }
    }

    /** Records what an fsync covered; later frames carry it as evidence. */
    void markStable(Mark mark) {
        stable = mark;
    }

    /**
     * Writes the newest stable mark into the older slot, without a sync.
     *
     * @return whether there was anything new
     */
    boolean writeCheckpoint() throws IOException {
        if (stable.frames() == checkpointed.frames()) {
            return false;
        }
        long sequence = slotSequence + 1;
        MemorySegment slot = JournalLayout.slot(id, sequence, stable);
        long at = (1 + sequence % 2) * JournalLayout.PAGE_BYTES;
        for (StoreFile copy : copies) {
            copy.write(slot, at);
        }
        slotSequence = sequence;
        checkpointed = stable;
        return true;
    }

    /** Gives the files their final names, so that recovery starts from them. Durable after {@link #syncNames}. */
    void publish() throws IOException {
        for (Path directory : directories) {
            files.rename(temporary(directory), place(directory));
        }
    }

    void syncNames() throws IOException {
        for (StoreDirectory directory : openDirectories) {
            directory.sync();
        }
    }

    /**
     * To be called when {@link #publish} is durable. Renames the generation {@code keep} to {@code .previous} and damaged files to
     * {@code NAME.damaged}, and deletes all other old ones. After a crash, the next call completes the work.
     */
    void retireOthers(long keep, Collection<Path> damaged) throws IOException {
        for (Path directory : directories) {
            for (Path path : files.list(directory)) {
                long other = JournalLayout.generation(path);
                if (path.toString().endsWith(TEMPORARY)) {
                    files.delete(path); // Left by a compaction that was killed.
                } else if (other >= 0 && other != number) {
                    retire(directory, path, other == keep, damaged.contains(path));
                }
            }
        }
        syncNames();
    }

    private void retire(Path directory, Path path, boolean keep, boolean damaged) throws IOException {
        if (damaged) {
            files.rename(path, directory.resolve(path.getFileName() + ".damaged"));
        } else if (!keep) {
            files.delete(path);
        } else if (!JournalLayout.isPrevious(path)) {
            files.rename(path, directory.resolve(JournalLayout.previousName(JournalLayout.generation(path))));
        }
    }

    /** Deletes a generation that was not published. */
    void discard() throws IOException {
        close();
        for (Path directory : directories) {
            if (files.exists(temporary(directory))) {
                files.delete(temporary(directory));
            }
        }
    }

    /** As {@link #discard}, but adds an exception to the one that is being reported. */
    void discardAfter(Throwable failure) {
        try {
            discard();
        } catch (IOException | RuntimeException e) {
            failure.addSuppressed(e);
        }
    }

    @Override
    public void close() throws IOException {
        for (StoreFile copy : copies) {
            copy.close();
        }
        for (StoreDirectory directory : openDirectories) {
            directory.close();
        }
    }

    /**
     * A valid frame.
     *
     * @param index in its file, from 0
     * @param stable number of frames known to be on stable storage when it was written
     */
    public record Frame(Kind kind, long index, long stable, byte[] payload) {
        /** What a frame is for. */
        public enum Kind {
            SNAPSHOT(1),
            SNAPSHOT_END(2),
            RECORD(3);

            private final int number;

            Kind(int number) {
                this.number = number;
            }

            /** As it is written. */
            int number() {
                return number;
            }

            static @Nullable Kind of(int number) {
                for (Kind kind : values()) {
                    if (kind.number == number) {
                        return kind;
                    }
                }
                return null;
            }
        }
    }
}

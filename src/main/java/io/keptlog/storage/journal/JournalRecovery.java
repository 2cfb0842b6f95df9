// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.journal;

import io.keptlog.storage.file.ChecksummedFile;
import io.keptlog.storage.file.DataDirectory.DataDirectoryException;
import io.keptlog.storage.file.FileLayer;
import io.keptlog.storage.file.FileLayer.StoreFile;
import io.keptlog.storage.journal.JournalFile.Frame;
import io.keptlog.storage.journal.JournalRecovery.LoadedJournal.Condition;
import io.keptlog.storage.journal.JournalRecovery.ScannedFile.Verdict;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.nio.file.AccessDeniedException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Reads all generations of a journal and merges its copies. Changes nothing. */
public final class JournalRecovery {
    /** A journal is read into memory as a whole at startup. */
    private static final int JOURNAL_FILE_MAX_BYTES = 1 << 30;

    private final FileLayer files;
    private final List<Path> directories;
    private final TreeMap<Long, List<ScannedFile>> generations = new TreeMap<>(Comparator.reverseOrder());
    private long highest = -1;

    private JournalRecovery(FileLayer files, List<Path> directories) {
        this.files = files;
        this.directories = directories;
    }

    public static LoadedJournal load(FileLayer files, List<Path> directories) throws IOException {
        var loader = new JournalRecovery(files, directories);
        for (Path directory : directories) {
            if (files.exists(directory)) {
                loader.scan(directory);
            }
        }
        return loader.result();
    }

    /** Reads a single file. */
    public static ScannedFile read(FileLayer files, Path file) {
        return JournalScan.scan(files, file);
    }

    private void scan(Path directory) throws IOException {
        for (Path path : LocalizedNames.withoutLeftovers(files.list(directory))) {
            // Damaged and temporary files have other endings, but their numbers are taken too.
            String name = String.valueOf(path.getFileName()).replaceFirst("\\..*", ".journal");
            highest = Math.max(highest, JournalLayout.generation(name));
            long generation = JournalLayout.generation(path);
            if (generation >= 0) {
                generations.computeIfAbsent(generation, g -> new ArrayList<>()).add(JournalScan.scan(files, path));
            }
        }
    }

    private LoadedJournal result() {
        List<Path> bad = generations.values().stream()
                .flatMap(List::stream)
                .filter(ScannedFile::bad)
                .map(ScannedFile::path)
                .toList();
        if (generations.isEmpty()) {
            return new LoadedJournal(
                    Condition.EMPTY, List.of(), List.of(), List.of(), highest, -1, List.of(), 0, 0, "no journal file");
        }
        Merged newest = new Merged(generations.firstEntry().getValue());
        Merged whole = newest.snapshotWhole()
                ? newest
                : generations.tailMap(newest.generation, false).values().stream()
                        .map(Merged::new)
                        .filter(Merged::snapshotWhole)
                        .findFirst()
                        .orElse(null);
        Condition condition = condition(newest);
        return new LoadedJournal(
                condition,
                whole == null || whole == newest
                        ? List.of()
                        : Stream.concat(whole.prefix.stream(), whole.beyond.stream())
                                .toList(),
                newest.prefix,
                newest.beyond,
                Math.max(highest, newest.generation),
                whole == null ? -1 : whole.generation,
                bad,
                newest.end,
                newest.used,
                condition == Condition.CLEAN ? "" : detail(newest));
    }

    private Condition condition(Merged newest) {
        if (!newest.snapshotWhole() || newest.superseded() || newest.damaged()) {
            return Condition.DAMAGED;
        }
        if (newest.copies.stream().anyMatch(ScannedFile::bad) || copyLost(newest)) {
            return Condition.ONE_COPY_BAD;
        }
        return newest.copies.stream().anyMatch(c -> c.verdict() == Verdict.TORN) ? Condition.TORN : Condition.CLEAN;
    }

    /**
     * Whether a copy of the newest generation was lost. After a crash while the copies were renamed into place, a directory may lack it too,
     * but then the generation before still has the name {@code .journal} there.
     */
    private boolean copyLost(Merged newest) {
        for (Path directory : directories) {
            if (newest.in(directory)) {
                continue;
            }
            boolean before = generations.tailMap(newest.generation, false).values().stream()
                    .flatMap(List::stream)
                    .filter(f -> directory.equals(f.path().getParent()))
                    .limit(1)
                    .anyMatch(f -> !JournalLayout.isPrevious(f.path()));
            if (!before) {
                return true;
            }
        }
        return false;
    }

    private static String detail(Merged newest) {
        String found = newest.copies.stream()
                .map(ScannedFile::detail)
                .filter(d -> !d.isEmpty())
                .collect(Collectors.joining("; "));
        if (newest.superseded()) {
            return "the generation after " + newest.generation + " is missing";
        }
        return found.isEmpty() ? "a copy of generation " + newest.generation + " is missing" : found;
    }

    /** The copies of one generation, merged. */
    private static final class Merged {
        final long generation;
        final List<ScannedFile> copies;
        final List<Frame> prefix = new ArrayList<>();
        final List<Frame> beyond = new ArrayList<>();
        final long evidence;
        final long end;
        final long used;

        Merged(List<ScannedFile> copies) {
            this.generation = copies.getFirst().generation();
            this.copies = copies;
            var byIndex = new TreeMap<Long, Frame>();
            for (ScannedFile copy : copies) {
                copy.frames().forEach(f -> byIndex.putIfAbsent(f.index(), f));
                copy.beyond().forEach(f -> byIndex.putIfAbsent(f.index(), f));
            }
            for (Frame frame : byIndex.values()) {
                (frame.index() == prefix.size() ? prefix : beyond).add(frame);
            }
            this.evidence =
                    copies.stream().mapToLong(ScannedFile::evidence).max().orElse(0);
            this.end = copies.stream().mapToLong(ScannedFile::endPosition).max().orElse(0);
            this.used =
                    copies.stream().mapToLong(ScannedFile::usedPosition).max().orElse(0);
        }

        boolean snapshotWhole() {
            return prefix.stream().anyMatch(f -> f.kind() == Frame.Kind.SNAPSHOT_END);
        }

        /** A newer generation was durable once. */
        boolean superseded() {
            return copies.stream().anyMatch(c -> JournalLayout.isPrevious(c.path()));
        }

        /** Frames that were durable are missing, or every copy is damaged where the merged frames end. */
        boolean damaged() {
            return evidence > prefix.size() || copies.stream().allMatch(this::wrongAtTheEnd);
        }

        private boolean wrongAtTheEnd(ScannedFile copy) {
            return copy.bad()
                    && (copy.verdict() == Verdict.UNREADABLE || copy.frames().size() == prefix.size());
        }

        boolean in(Path directory) {
            return copies.stream().anyMatch(c -> directory.equals(c.path().getParent()));
        }
    }

    /**
     * The content of a journal.
     *
     * @param earlier when the newest generation has no complete snapshot: all frames of the newest one that has; else empty
     * @param frames the frames of the newest generation up to the first gap, from all copies
     * @param beyond valid frames after the gap, in order
     * @param highest highest generation number of any file, including damaged ones that were renamed; −1 when there is none
     * @param keep generation to keep as the previous one; −1 when there is none
     * @param badFiles files that are damaged or cannot be read
     * @param fromPosition end of the valid part of the newest generation
     * @param toPosition end of its bytes that are not zero
     * @param detail what is wrong, empty when nothing is
     */
    public record LoadedJournal(
            Condition condition,
            List<Frame> earlier,
            List<Frame> frames,
            List<Frame> beyond,
            long highest,
            long keep,
            List<Path> badFiles,
            long fromPosition,
            long toPosition,
            String detail) {
        public enum Condition {
            /** No file at all. */
            EMPTY,
            CLEAN,
            /** The last write is incomplete; nothing else is missing. */
            TORN,
            /** A copy is damaged or missing, the other one is complete. */
            ONE_COPY_BAD,
            /** Something is missing that was, or may have been, on stable storage. */
            DAMAGED
        }
    }

    /** Reads one journal file to its end, also beyond zeros and damage. */
    static final class JournalScan {
        private static final MemorySegment ZEROS = ChecksummedFile.allocate(JournalLayout.PAGE_BYTES);

        private final Path path;
        private final MemorySegment file;
        private final long id;
        private final List<Frame> frames = new ArrayList<>();
        private final List<Frame> beyond = new ArrayList<>();
        private long end = JournalLayout.FRAMES_AT;

        private JournalScan(Path path, MemorySegment file, long id) {
            this.path = path;
            this.file = file;
            this.id = id;
        }

        static ScannedFile scan(FileLayer files, Path path) {
            long generation = JournalLayout.generation(path);
            MemorySegment bytes;
            try {
                bytes = read(files, path);
            } catch (AccessDeniedException e) {
                // Not damage: going on without the file would lose what is in it.
                throw new DataDirectoryException(
                        "this user may not read " + path
                                + "; give all files of the data directory to the server's user (chown -R)",
                        e);
            } catch (IOException e) {
                return unreadable(path, generation, 0, "cannot be read: " + e.getMessage());
            }
            JournalLayout.Header header = JournalLayout.header(bytes);
            if (header == null || header.generation() != generation) {
                return unreadable(
                        path, generation, bytes.byteSize(), bytes.byteSize() == 0 ? "is empty" : "has no valid header");
            }
            return new JournalScan(path, bytes, header.id()).result(generation);
        }

        private static ScannedFile unreadable(Path path, long generation, long length, String detail) {
            return new ScannedFile(
                    path,
                    generation,
                    Verdict.UNREADABLE,
                    List.of(),
                    List.of(),
                    1,
                    0,
                    length,
                    name(path) + " " + detail);
        }

        /** With its directory, because the copies of a journal have the same file name. */
        private static String name(Path path) {
            int names = path.getNameCount();
            return path.subpath(Math.max(0, names - 2), names).toString();
        }

        private static MemorySegment read(FileLayer files, Path path) throws IOException {
            try (StoreFile in = files.open(path, FileLayer.Mode.READ)) {
                if (in.size() > JOURNAL_FILE_MAX_BYTES) {
                    throw new IOException("larger than " + JOURNAL_FILE_MAX_BYTES + " bytes");
                }
                MemorySegment bytes = ChecksummedFile.allocate(in.size());
                return bytes.asSlice(0, in.read(bytes, 0));
            }
        }

        private ScannedFile result(long generation) {
            readPrefix();
            long used = usedEnd();
            if (used > end) {
                readBeyond(used);
            }
            long evidence = evidence();
            Verdict verdict;
            String detail;
            if (evidence > frames.size()) {
                verdict = Verdict.DAMAGED;
                detail = frames.size() + " frames are valid, " + evidence + " were on stable storage";
            } else if (used <= end) {
                verdict = Verdict.CLEAN;
                detail = "";
            } else if (torn()) {
                verdict = Verdict.TORN;
                detail = "the write at position " + end + " is not complete";
            } else {
                verdict = Verdict.DAMAGED;
                detail = "the bytes at position " + end + " were changed after they were written";
            }
            return new ScannedFile(
                    path,
                    generation,
                    verdict,
                    List.copyOf(frames),
                    List.copyOf(beyond),
                    evidence,
                    end,
                    used,
                    detail.isEmpty() ? "" : name(path) + ": " + detail);
        }

        /** Where the zeros at the end of the file begin. They are most of the file, so they are compared page by page. */
        private long usedEnd() {
            long used = file.byteSize();
            while (used - ZEROS.byteSize() > end && isZero(used - ZEROS.byteSize(), used)) {
                used -= ZEROS.byteSize();
            }
            while (used > end && isZero(used - 1, used)) {
                used--;
            }
            return used;
        }

        /** For at most a page. */
        private boolean isZero(long from, long to) {
            return MemorySegment.mismatch(file, from, to, ZEROS, 0, to - from) < 0;
        }

        private void readPrefix() {
            while (true) {
                Frame frame = JournalLayout.frame(id, file, end);
                if (frame == null || frame.index() != frames.size()) {
                    return;
                }
                frames.add(frame);
                end += JournalLayout.frameBytes(frame.payload().length);
            }
        }

        /** Frames begin at multiples of 8. */
        private void readBeyond(long used) {
            long at = end;
            while (at < used) {
                Frame frame = JournalLayout.frame(id, file, at);
                if (frame == null || frame.index() < frames.size()) {
                    at += 8;
                } else {
                    beyond.add(frame);
                    at += JournalLayout.frameBytes(frame.payload().length);
                }
            }
        }

        private long evidence() {
            long slots = Math.max(
                    JournalLayout.slotFrames(id, file, JournalLayout.PAGE_BYTES),
                    JournalLayout.slotFrames(id, file, 2 * JournalLayout.PAGE_BYTES));
            return Stream.concat(frames.stream(), beyond.stream())
                    .mapToLong(Frame::stable)
                    .reduce(slots, Math::max);
        }

        /** Disks write a sector whole or not at all, so an incomplete write has a sector that is still zero. */
        private boolean torn() {
            int length = JournalLayout.plausibleLength(file, end);
            long to = end + JournalLayout.FRAME_HEADER_BYTES + Math.max(0, length);
            if (to > file.byteSize()) {
                return true;
            }
            for (long from = end; from < to; ) {
                long border = Math.min(to, (from / JournalLayout.SECTOR_BYTES + 1) * JournalLayout.SECTOR_BYTES);
                if (isZero(from, border)) {
                    return true;
                }
                from = border;
            }
            return false;
        }
    }

    /**
     * The content of one journal file.
     *
     * @param frames the valid frames up to the first gap
     * @param beyond the valid frames after it
     * @param evidence how many frames were on stable storage, according to the slots and all valid frames
     * @param endPosition after the last of {@code frames}
     * @param usedPosition after the last byte that is not zero
     */
    public record ScannedFile(
            Path path,
            long generation,
            Verdict verdict,
            List<Frame> frames,
            List<Frame> beyond,
            long evidence,
            long endPosition,
            long usedPosition,
            String detail) {
        public enum Verdict {
            /** Zeros after the last frame. */
            CLEAN,
            /** The last write is incomplete: some of its sectors are still zero. */
            TORN,
            /** Bytes changed after they were written, or frames are missing that were on stable storage. */
            DAMAGED,
            /** The file or its header cannot be read. */
            UNREADABLE
        }

        boolean bad() {
            return verdict == Verdict.DAMAGED || verdict == Verdict.UNREADABLE;
        }
    }
}

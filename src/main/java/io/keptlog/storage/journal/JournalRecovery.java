// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.journal;

import com.google.common.io.Closer;
import io.keptlog.storage.file.FileLayer;
import io.keptlog.storage.journal.JournalRecovery.LoadedJournal.Condition;
import io.keptlog.storage.journal.JournalRecovery.ScannedFile.Verdict;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.TreeMap;
import java.util.stream.Collectors;

/**
 * Checks all generations of a journal and merges its copies. Changes nothing. A journal can be larger than the heap, so
 * the result only says where the valid {@link Frames} are. Their files stay open until this object is closed, because a
 * running server may rename or delete them meanwhile.
 */
public final class JournalRecovery implements Closeable {
    private final FileLayer files;
    private final List<Path> directories;
    private final Closer opened = Closer.create();
    private final TreeMap<Long, List<ScannedFile>> generations = new TreeMap<>(Comparator.reverseOrder());
    private long highest = -1;

    /** @param directories one, or two that mirror each other */
    public JournalRecovery(FileLayer files, List<Path> directories) {
        this.files = files;
        this.directories = directories;
    }

    /** Call this only once. */
    public LoadedJournal load() throws IOException {
        for (Path directory : directories) {
            if (files.exists(directory)) {
                scan(directory);
            }
        }
        return result();
    }

    /** Checks a single file, which may be in any directory. */
    public ScannedFile read(Path file) throws IOException {
        return JournalScan.scan(files, file, opened::register);
    }

    @Override
    public void close() throws IOException {
        opened.close();
    }

    private void scan(Path directory) throws IOException {
        for (Path path : LocalizedNames.withoutLeftovers(files.list(directory))) {
            // Damaged and temporary files have other endings, but their numbers are taken too.
            String name = String.valueOf(path.getFileName()).replaceFirst("\\..*", ".journal");
            highest = Math.max(highest, JournalLayout.generation(name));
            long generation = JournalLayout.generation(path);
            if (generation >= 0) {
                generations.computeIfAbsent(generation, g -> new ArrayList<>()).add(read(path));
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
                    Condition.EMPTY,
                    Frames.NONE,
                    Frames.NONE,
                    Frames.NONE,
                    highest,
                    -1,
                    List.of(),
                    0,
                    0,
                    "no journal file");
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
                whole == null || whole == newest ? Frames.NONE : whole.prefix.plus(whole.beyond),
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
        final Frames prefix;
        final Frames beyond;
        final long evidence;
        final long end;
        final long used;

        Merged(List<ScannedFile> copies) {
            this.generation = copies.getFirst().generation();
            this.copies = copies;
            Frames all = copies.stream()
                    .map(copy -> copy.frames().plus(copy.beyond()))
                    .reduce(Frames.NONE, Frames::plus)
                    .merged();
            this.prefix = all.beforeGap();
            this.beyond = all.afterGap();
            this.evidence =
                    copies.stream().mapToLong(ScannedFile::evidence).max().orElse(0);
            this.end = copies.stream().mapToLong(ScannedFile::endPosition).max().orElse(0);
            this.used =
                    copies.stream().mapToLong(ScannedFile::usedPosition).max().orElse(0);
        }

        boolean snapshotWhole() {
            return copies.stream().anyMatch(copy -> copy.snapshotEndIndex() < prefix.size());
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
            Frames earlier,
            Frames frames,
            Frames beyond,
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

    /**
     * The content of one journal file.
     *
     * @param frames the valid frames up to the first gap
     * @param beyond the valid frames after it
     * @param snapshotEndIndex of the frame that ends the snapshot; {@link Long#MAX_VALUE} if the file has no such valid frame
     * @param evidence how many frames were on stable storage, according to the slots and all valid frames
     * @param endPosition after the last of {@code frames}
     * @param usedPosition after the last byte that is not zero
     */
    public record ScannedFile(
            Path path,
            long generation,
            Verdict verdict,
            Frames frames,
            Frames beyond,
            long snapshotEndIndex,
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

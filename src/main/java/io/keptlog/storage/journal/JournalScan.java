// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.journal;

import io.keptlog.storage.file.ChecksummedFile;
import io.keptlog.storage.file.DataDirectory.DataDirectoryException;
import io.keptlog.storage.file.FileLayer;
import io.keptlog.storage.file.FileLayer.NoDescriptorException;
import io.keptlog.storage.file.FileLayer.StoreFile;
import io.keptlog.storage.journal.Frames.Run;
import io.keptlog.storage.journal.JournalFile.Frame;
import io.keptlog.storage.journal.JournalRecovery.ScannedFile;
import io.keptlog.storage.journal.JournalRecovery.ScannedFile.Verdict;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.file.AccessDeniedException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;

/** Checks one journal file to its end, also beyond zeros and damage, and notes where its valid frames are. */
final class JournalScan {
    private static final MemorySegment ZEROS = ChecksummedFile.allocate(JournalReader.BUFFER_BYTES);

    private final JournalReader file;
    private final long id;
    private final List<Run> beyond = new ArrayList<>();

    /** The number of valid frames before the first gap. */
    private long frames;

    /** The position after those frames. */
    private long end = JournalLayout.FRAMES_AT;

    private long evidence;
    private long snapshotEndIndex = Long.MAX_VALUE;

    private JournalScan(JournalReader file, long id) {
        this.file = file;
        this.id = id;
    }

    /** @param opened receives the open file, and must close it when the result's frames have been read */
    static ScannedFile scan(FileLayer files, Path path, Consumer<StoreFile> opened) throws IOException {
        long generation = JournalLayout.generation(path);
        try {
            StoreFile open = files.open(path, FileLayer.Mode.READ);
            opened.accept(open);
            var file = new JournalReader(path, open);
            JournalLayout.Header header = JournalLayout.header(file.bytes(0, JournalLayout.BLOCK_BYTES));
            if (header == null || header.generation() != generation) {
                return unreadable(path, generation, file.size, file.size == 0 ? "is empty" : "has no valid header");
            }
            return new JournalScan(file, header.id()).result(generation);
        } catch (AccessDeniedException e) {
            // Neither this nor a lack of descriptors is damage. Going on without the file would lose what is in it.
            throw new DataDirectoryException(
                    "this user may not read " + path
                            + "; give all files of the data directory to the server's user (chown -R)",
                    e);
        } catch (NoDescriptorException e) {
            throw e;
        } catch (IOException e) {
            return unreadable(path, generation, 0, "cannot be read: " + e.getMessage());
        }
    }

    private static ScannedFile unreadable(Path path, long generation, long length, String detail) {
        return new ScannedFile(
                path,
                generation,
                Verdict.UNREADABLE,
                Frames.NONE,
                Frames.NONE,
                Long.MAX_VALUE,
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

    private ScannedFile result(long generation) throws IOException {
        evidence = Math.max(slotFrames(JournalLayout.PAGE_BYTES), slotFrames(2 * JournalLayout.PAGE_BYTES));
        readPrefix();
        long used = usedEnd();
        readBeyond(used);
        Verdict verdict;
        String detail;
        if (evidence > frames) {
            verdict = Verdict.DAMAGED;
            detail = frames + " frames are valid, " + evidence + " were on stable storage";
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
                file.path,
                generation,
                verdict,
                frames == 0 ? Frames.NONE : new Frames(List.of(new Run(file, id, JournalLayout.FRAMES_AT, 0, frames))),
                new Frames(beyond),
                snapshotEndIndex,
                evidence,
                end,
                used,
                detail.isEmpty() ? "" : name(file.path) + ": " + detail);
    }

    private long slotFrames(long position) throws IOException {
        return JournalLayout.slotFrames(id, file.bytes(position, JournalLayout.BLOCK_BYTES));
    }

    private void readPrefix() throws IOException {
        for (Frame frame = file.frame(id, end); frame != null && frame.index() == frames; frame = file.frame(id, end)) {
            note(frame);
            frames++;
            end += JournalLayout.frameBytes(frame.payload().length);
        }
    }

    private void note(Frame frame) {
        evidence = Math.max(evidence, frame.stable());
        if (frame.kind() == Frame.Kind.SNAPSHOT_END) {
            snapshotEndIndex = frame.index();
        }
    }

    /** Returns where the zeros at the end of the file begin. */
    private long usedEnd() throws IOException {
        long used = file.size;
        while (used > end) {
            long from = Math.max(end, used - ZEROS.byteSize());
            MemorySegment bytes = file.bytes(from, used - from);
            if (!isZero(bytes)) {
                long length = bytes.byteSize();
                while (bytes.get(ValueLayout.JAVA_BYTE, length - 1) == 0) {
                    length--;
                }
                return from + length;
            }
            used = from;
        }
        return used;
    }

    private static boolean isZero(MemorySegment bytes) {
        return bytes.mismatch(ZEROS.asSlice(0, bytes.byteSize())) < 0;
    }

    /** Frames begin at multiples of 8. */
    private void readBeyond(long used) throws IOException {
        long runEnd = -1;
        long at = end;
        while (at < used) {
            Frame frame = file.frame(id, at);
            if (frame == null || frame.index() < frames) {
                at += 8;
                continue;
            }
            note(frame);
            if (at == runEnd && frame.index() == beyond.getLast().to()) {
                Run run = beyond.removeLast();
                beyond.add(run.between(run.from(), frame.index() + 1));
            } else {
                beyond.add(new Run(file, id, at, frame.index(), frame.index() + 1));
            }
            at += JournalLayout.frameBytes(frame.payload().length);
            runEnd = at;
        }
    }

    /** Disks write a sector whole or not at all, so an incomplete write has a sector that is still zero. */
    private boolean torn() throws IOException {
        long to = end + JournalLayout.FRAME_HEADER_BYTES + Math.max(0, file.plausibleLength(end));
        if (to > file.size) {
            return true;
        }
        for (long from = end; from < to; ) {
            long border = Math.min(to, (from / JournalLayout.SECTOR_BYTES + 1) * JournalLayout.SECTOR_BYTES);
            if (isZero(file.bytes(from, border - from))) {
                return true;
            }
            from = border;
        }
        return false;
    }
}

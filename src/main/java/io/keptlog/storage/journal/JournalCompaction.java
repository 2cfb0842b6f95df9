// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.journal;

import io.keptlog.storage.file.FileLayer.NoDescriptorException;
import io.keptlog.storage.file.FileLayer.NoSpaceException;
import io.keptlog.storage.journal.JournalFile.Frame;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Writes the next generation beside the active one: a snapshot, then the records appended meanwhile, which wait in a bounded backlog. Its
 * fsync here leaves little to do for the journal, which completes the generation and switches to it between two fsyncs of the active one.
 * Writers wait when the backlog is full, so a compaction ends under any load. A crash leaves temporary files, which the next start deletes. A failure ends this compaction only, except that a failed fsync fences the
 * journal.
 */
final class JournalCompaction implements Runnable {
    /** This much may be appended during one compaction. A large snapshot takes longer to write, and allows a part of its own size. */
    private static final int JOURNAL_BACKLOG_BYTES = 16 << 20;

    private static final int BACKLOG_PART_OF_SNAPSHOT = 4;

    /** Larger writes leave the last quarter of the backlog to the others, so that one group's results do not stop all groups. */
    private static final int SMALL_WRITE_BYTES = 4 << 10;

    /** The backlog is written in parts of this size, because each write copies its records. */
    private static final int COPY_PART_BYTES = 1 << 20;

    private static final Logger LOG = LoggerFactory.getLogger(JournalCompaction.class);
    /** A smaller backlog is copied by the journal. */
    private static final long SMALL_BYTES = 64 << 10;

    private final Journal journal;
    private final long number;
    private final Iterable<byte[]> snapshot;
    private final long maxBytes;

    // The journal's lock guards these fields.
    private List<byte[]> backlog = new ArrayList<>();
    private long backlogBytes;

    /** All that was appended since the snapshot, including what has left the backlog. */
    private long appendedBytes;

    private @Nullable JournalFile next;
    private boolean failed;
    private boolean ended;

    /** Call with the journal's lock held, so that the backlog begins where the snapshot ends. */
    JournalCompaction(Journal journal, JournalFile active, Iterable<byte[]> snapshot) {
        this.journal = journal;
        this.number = active.number() + 1;
        this.maxBytes = Math.max(JOURNAL_BACKLOG_BYTES, active.snapshotBytes() / BACKLOG_PART_OF_SNAPSHOT);
        this.snapshot = snapshot;
    }

    @Override
    public void run() {
        try {
            JournalFile generation = journal.begin(number, snapshot);
            next = generation;
            boolean large = true;
            while (large) {
                large = copyBacklog(generation) > SMALL_BYTES;
            }
            sync(generation);
        } catch (IOException | RuntimeException | Error e) {
            fail(e);
        }
        journal.lock.lock();
        try {
            ended = true;
        } finally {
            journal.lock.unlock();
        }
        journal.kick();
    }

    private void sync(JournalFile generation) throws IOException {
        try {
            generation.sync();
        } catch (IOException | RuntimeException | Error e) {
            journal.groupCommit.fence(e);
            throw e;
        }
    }

    private long copyBacklog(JournalFile generation) throws IOException {
        List<byte[]> records;
        long bytes;
        journal.lock.lock();
        try {
            records = backlog;
            bytes = backlogBytes;
            backlog = new ArrayList<>();
            backlogBytes = 0;
        } finally {
            journal.lock.unlock();
        }
        for (int from = 0, to = 0; from < records.size(); from = to) {
            for (long partBytes = 0; to < records.size() && partBytes < COPY_PART_BYTES; to++) {
                partBytes += JournalLayout.frameBytes(records.get(to).length);
            }
            generation.append(Frame.Kind.RECORD, records.subList(from, to));
        }
        return bytes;
    }

    private void fail(Throwable cause) {
        if (cause instanceof NoSpaceException && !(cause instanceof NoDescriptorException)) {
            journal.environment.observer().noSpace();
        }
        LOG.warn(
                "{}: the compaction failed and is tried again later: {}",
                journal.settings.component(),
                cause.getMessage(),
                cause);
        journal.lock.lock();
        try {
            failed = true;
            backlog = new ArrayList<>();
            journal.compactionOver.signalAll();
        } finally {
            journal.lock.unlock();
        }
    }

    /** Returns whether a write of this size may go ahead during this compaction. Call with the journal's lock held. */
    boolean hasRoomFor(long bytes) {
        return failed || appendedBytes < (bytes <= SMALL_WRITE_BYTES ? maxBytes : maxBytes / 4 * 3);
    }

    /** The active generation has taken these records. Call with the journal's lock held. */
    void appended(List<byte[]> records) {
        if (failed) {
            return;
        }
        for (byte[] bytes : records) {
            backlog.add(bytes);
            backlogBytes += JournalLayout.frameBytes(bytes.length);
            appendedBytes += JournalLayout.frameBytes(bytes.length);
        }
        // Only writers that do not ask for room can get this far, such as a huge change of the catalog.
        if (backlogBytes > 2 * maxBytes) {
            fail(new IOException("more than " + 2 * maxBytes + " bytes were appended meanwhile"));
        }
    }

    /** Whether {@link #run} is over. Call with the journal's lock held. */
    boolean ended() {
        return ended;
    }

    /** The next generation with every record appended so far, or null when the compaction failed. Call with the journal's lock held. */
    @Nullable
    JournalFile complete() {
        try {
            if (!failed && next != null) {
                long _ = copyBacklog(next);
            }
        } catch (IOException e) {
            fail(e);
        }
        return failed ? null : next;
    }

    /** Deletes what was written. */
    void discard() {
        try {
            if (next != null) {
                next.discard();
            }
        } catch (IOException e) {
            LOG.warn("{}: temporary files could not be deleted: {}", journal.settings.component(), e.getMessage());
        }
    }
}

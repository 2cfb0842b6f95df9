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
 * A crash leaves temporary files, which the next start deletes. A failure ends this compaction only, except that a failed fsync fences the
 * journal.
 */
final class JournalCompaction implements Runnable {
    /** Records that arrive during a compaction are queued; if they exceed this size, the compaction is abandoned and tried later. */
    private static final int JOURNAL_BACKLOG_BYTES = 16 << 20;

    private static final Logger LOG = LoggerFactory.getLogger(JournalCompaction.class);
    /** A smaller backlog is copied by the journal. */
    private static final long SMALL_BYTES = 64 << 10;

    private final Journal journal;
    private final long number;
    private final Iterable<byte[]> snapshot;

    // The journal's lock guards these fields.
    private List<byte[]> backlog = new ArrayList<>();
    private long backlogBytes;
    private @Nullable JournalFile next;
    private boolean failed;
    private boolean ended;

    /** Call with the journal's lock held, so that the backlog begins where the snapshot ends. */
    JournalCompaction(Journal journal, long number, Iterable<byte[]> snapshot) {
        this.journal = journal;
        this.number = number;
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
        if (!records.isEmpty()) {
            generation.append(Frame.Kind.RECORD, records);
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
        } finally {
            journal.lock.unlock();
        }
    }

    /** The active generation has taken these records. Call with the journal's lock held. */
    void appended(List<byte[]> records) {
        if (failed) {
            return;
        }
        for (byte[] bytes : records) {
            backlog.add(bytes);
            backlogBytes += bytes.length;
        }
        if (backlogBytes > JOURNAL_BACKLOG_BYTES) {
            fail(new IOException("more than " + JOURNAL_BACKLOG_BYTES + " bytes were appended meanwhile"));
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
                long unused = copyBacklog(next);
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

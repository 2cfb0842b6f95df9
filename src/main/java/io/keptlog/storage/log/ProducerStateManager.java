// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.log;

import io.keptlog.domain.Limits;
import io.keptlog.domain.message.MessageBatch;
import io.keptlog.domain.message.ScheduledJob;
import io.keptlog.storage.frame.FrameHeader;
import io.keptlog.storage.log.format.ProducerSnapshotFile;
import io.keptlog.storage.log.recovery.RecoveredProducers;
import io.keptlog.storage.producer.IdempotencyKeys;
import io.keptlog.storage.producer.ProducerSnapshot;
import io.keptlog.storage.producer.ProducerStates;
import io.keptlog.storage.producer.ProducerVerdict;
import java.io.IOException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps the state of one log's idempotent producers and idempotency keys, and saves snapshots of it: at a roll, after a number of bytes, and when the log is idle.
 * A snapshot is written in the background once everything before it is on stable storage. A log without idempotent producers has no
 * snapshot and pays one test of a field per append.
 * <p>The methods that say so are called under the appender's lock, the others on any thread. A crash leaves the old snapshot or the new one.
 * A snapshot that cannot be written is not an error, because recovery reads the frames instead.
 */
final class ProducerStateManager {
    private static final Logger LOG = LoggerFactory.getLogger(ProducerStateManager.class);
    private static final long RETRY_NANOS = TimeUnit.SECONDS.toNanos(1);

    /** A snapshot repeats up to a block of keys, so a log that gets a few keys or scheduled jobs each second must not write one after each. */
    private static final long IDLE_WITH_KEYS_NANOS = TimeUnit.SECONDS.toNanos(30);
    /** Bounds the frames that a start must read when they are small. */
    private static final int SNAPSHOT_EVERY_KEYS = 16_384;

    private record Snapshot(Tail point, ProducerSnapshot producers) {}

    private final LogState log;
    private final LogDirectory directory;
    private final LogContext context;
    private final ProducerStates states;
    private final ReentrantLock appendLock;
    private final Runnable snapshotWritten;
    private final AtomicBoolean writing = new AtomicBoolean();
    private final AtomicInteger keysSinceTaken = new AtomicInteger();
    private volatile boolean seen;
    /** The newest snapshot, until it is written. */
    private final AtomicReference<@Nullable Snapshot> taken = new AtomicReference<>();

    private volatile long takenBytes;
    private volatile long writtenEnd;
    private volatile long lastTryNanos = System.nanoTime() - RETRY_NANOS;

    ProducerStateManager(
            LogContext context,
            LogState log,
            LogDirectory directory,
            ReentrantLock appendLock,
            RecoveredProducers recovered,
            Runnable snapshotWritten) {
        this.log = log;
        this.directory = directory;
        this.context = context;
        this.appendLock = appendLock;
        this.snapshotWritten = snapshotWritten;
        this.states = recovered.states();
        this.seen = recovered.seen();
        this.writtenEnd = recovered.snapshotEnd();
        this.takenBytes = log.end().bytes();
        states.keys().open();
    }

    /** Under the appender's lock. */
    @Nullable
    ScheduledJob lastScheduled(long scheduleId) {
        return states.lastScheduled(scheduleId);
    }

    IdempotencyKeys keys() {
        return states.keys();
    }

    /** Where the snapshot on stable storage ends. Frames beyond it are needed to restore the state; without producers, none are. */
    long snapshotEnd() {
        return seen ? writtenEnd : Long.MAX_VALUE;
    }

    /** Whether frames of the log may carry a producer. For a checkpoint, call it after reading the log's end. */
    boolean seen() {
        return seen;
    }

    /**
     * Under the appender's lock.
     *
     * @return what to do with the batch, or null when it is new and to be appended
     * @throws KeptlogException SEQUENCE_GAP, PRODUCER_FENCED, IDEMPOTENCY_KEY_REUSED: not stored
     */
    @Nullable
    ProducerVerdict check(MessageBatch batch) {
        if (!batch.isRepeatable()) {
            return null;
        }
        ProducerVerdict verdict = states.decide(batch, context.nowMicros());
        return verdict.isNew() ? null : verdict;
    }

    /** Under the appender's lock, when the frame is written and before the tail shows it. */
    void written(FrameHeader header) {
        states.applied(header);
        seen |= header.isRepeatable();
        if (header.idempotencyKey() != null || header.schedule() != null) {
            keysSinceTaken.incrementAndGet();
        }
    }

    /** Under the appender's lock, when the tail shows the frame. */
    void appended(Tail tail) {
        if (seen
                && (tail.bytes() - takenBytes >= Limits.PRODUCER_SNAPSHOT_EVERY_BYTES
                        || keysSinceTaken.get() >= SNAPSHOT_EVERY_KEYS)) {
            take(tail);
        }
    }

    /** Under the appender's lock, when the tail is at the beginning of a new segment. */
    void rolled(Tail tail) {
        if (seen) {
            take(tail);
        }
    }

    private void take(Tail tail) {
        taken.set(new Snapshot(tail, states.snapshot()));
        keysSinceTaken.set(0);
        takenBytes = tail.bytes();
    }

    /** Call after each fsync: writes the last snapshot if everything before it is on stable storage now. */
    void synced() {
        if (isDurable(taken.get()) && writing.compareAndSet(false, true)) {
            context.background().execute(() -> {
                try {
                    write();
                } finally {
                    writing.set(false);
                }
                // The fsync of a newer snapshot may have ended during the write.
                if (log.open()) {
                    synced();
                }
            });
        }
    }

    private boolean isDurable(@Nullable Snapshot snapshot) {
        return snapshot != null && snapshot.point.endOffset() <= log.synced().endOffset();
    }

    /** Whether an idle log has no snapshot of its end. */
    boolean idleIsDue() {
        return seen
                && writtenEnd != log.end().endOffset()
                && !log.dirty()
                && !awaitsMoreKeys()
                && System.nanoTime() - lastTryNanos >= RETRY_NANOS;
    }

    private boolean awaitsMoreKeys() {
        return keysSinceTaken.get() > 0 && System.nanoTime() - lastTryNanos < IDLE_WITH_KEYS_NANOS;
    }

    /** Takes a snapshot of a log that is idle. */
    void idle() {
        if (!seen || writtenEnd == log.end().endOffset() || awaitsMoreKeys()) {
            return;
        }
        appendLock.lock();
        try {
            take(log.end());
        } finally {
            appendLock.unlock();
        }
        synced();
    }

    private void write() {
        Snapshot ready = taken.get();
        // A newer snapshot may have been taken meanwhile; the fsync that covers it writes it.
        if (ready == null || !isDurable(ready) || !log.open()) {
            return;
        }
        lastTryNanos = System.nanoTime();
        Tail point = ready.point;
        try {
            directory.inPlace(() -> ProducerSnapshotFile.write(
                    directory.files(),
                    directory.paths().producers(),
                    log.spec().incarnation(),
                    new ProducerSnapshotFile.Point(point.active().baseOffset(), point.position(), point.chain()),
                    ready.producers));
            writtenEnd = point.endOffset();
            snapshotWritten.run();
        } catch (IOException e) {
            if (!log.condition().deleted()) {
                LOG.warn("Cannot write the snapshot of producers of partition {}", log.ref(), e);
            }
        }
        taken.compareAndSet(ready, null);
    }
}

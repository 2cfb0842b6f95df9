// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.ledgers;

import io.keptlog.cluster.ledgers.PendingAppend.Answer;
import io.keptlog.cluster.ledgers.StoredFrame.EntryPosition;
import io.keptlog.cluster.support.ClusterErrors;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.message.IdempotencyKey;
import io.keptlog.domain.message.MessageBatch;
import io.keptlog.domain.message.ScheduleStamp;
import io.keptlog.domain.message.ScheduledJob;
import io.keptlog.storage.PartitionLog.Appended;
import io.keptlog.storage.SyncTarget;
import io.keptlog.storage.TailWatch;
import io.keptlog.storage.frame.BlockTable;
import io.keptlog.storage.frame.FrameBody;
import io.keptlog.storage.frame.FrameChain;
import io.keptlog.storage.frame.FrameHeader;
import io.keptlog.storage.producer.ProducerStates;
import io.keptlog.storage.producer.ProducerVerdict;
import io.netty.buffer.ByteBuf;
import java.lang.foreign.MemorySegment;
import java.time.Instant;
import java.time.InstantSource;
import java.time.temporal.ChronoUnit;
import java.util.HashSet;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.LongPredicate;
import java.util.function.Supplier;
import org.apache.bookkeeper.mledger.AsyncCallbacks.AddEntryCallback;
import org.apache.bookkeeper.mledger.ManagedLedgerException;
import org.apache.bookkeeper.mledger.Position;
import org.apache.bookkeeper.mledger.impl.ManagedLedgerImpl;
import org.jspecify.annotations.Nullable;

/**
 * Appends to a partition's managed ledger. Assigns offsets under its lock and submits the frames in that order; the answers come in the same order, on
 * the managed ledger's thread, and move the confirmed end.
 *
 * <p>Each entry costs the bookies and their client time, however small it is. So small batches that arrive while several frames are in flight
 * share one frame, which is submitted with the next answer (docs/adr/0115).
 *
 * <p>After a failed answer, the outcome of everything in flight is unknown. No new frame is submitted until all answers have come; then the next offset is
 * the end of the last confirmed frame again. A crash of this process leaves what the ack quorum has, and the next opening finds it.
 */
final class LedgerAppender implements AddEntryCallback {
    /** How long to wait for outstanding answers after a failed add; BookKeeper's own timeouts are shorter. */
    private static final int LEDGER_DRAIN_MAX_MILLIS = 20_000;

    /** With fewer frames in flight, no batch waits for others. */
    static final int BUSY_FRAMES = 2;

    private final ManagedLedgerImpl ledger;
    private final AddInterceptor interceptor;
    private final LedgerReader reader;
    private final AppendBudget budget;
    private final InstantSource clock;
    private final long incarnation;
    private final long epoch;
    private final TailWatch watch = new TailWatch();

    private final ReentrantLock lock = new ReentrantLock();
    private final Condition changed = lock.newCondition();
    // Guarded by the lock; the volatile fields are read without it.
    private FrameChain submitted;
    private FrameChain confirmed;
    /** See {@link StoredFrame#savedTotal}. */
    private long submittedSaved;

    private final ProducerStates confirmedProducers;
    /** It has no idempotency keys, which are too many for two copies, and no scheduled jobs. So a batch waits while its {@link #flightKey} is in flight. */
    private ProducerStates submittedProducers;

    private final Set<Long> keysInFlight = new HashSet<>();
    private int inFlight;
    private int failures;

    /** That of {@link #submitted}. The interceptor's own number rises earlier, when a writer may still be continuing the failed frames. */
    private int generation;

    /** Exists only while a frame is in flight, whose answer submits or refuses it. */
    private @Nullable CoalescedFrame shared;

    private volatile State state = State.OPEN;
    private long drainingSinceNanos;
    private String stallReason = "";
    private volatile long confirmedEnd;
    private final AtomicLong confirmedBytes = new AtomicLong();

    enum State {
        OPEN,
        /** An append has failed, and others are still in flight. */
        DRAINING,
        /** All answers have come after a failure; appends go on when a new ledger can be created. */
        STALLED,
        /** Another broker owns the partition, an answer is missing for too long, or the ledger can neither be written nor ended. Only a new opening helps. */
        FENCED,
        CLOSED
    }

    /**
     * @param tail the end of the stored frames
     * @param producers the state of the idempotent producers at that end
     */
    LedgerAppender(
            ManagedLedgerImpl ledger,
            AddInterceptor interceptor,
            LedgerReader reader,
            AppendBudget budget,
            InstantSource clock,
            long incarnation,
            long epoch,
            FrameChain tail,
            ProducerStates producers) {
        this.ledger = ledger;
        this.interceptor = interceptor;
        this.reader = reader;
        this.budget = budget;
        this.clock = clock;
        this.incarnation = incarnation;
        this.epoch = epoch;
        this.submitted = tail;
        this.submittedSaved = reader.savedTotal();
        this.confirmed = tail;
        this.confirmedEnd = tail.endOffset();
        this.confirmedProducers = producers;
        this.submittedProducers = new ProducerStates(producers.list());
        producers.keys().open();
    }

    long keysDroppedMicros() {
        return confirmedProducers.keys().droppedMicros();
    }

    long epoch() {
        return epoch;
    }

    State state() {
        return state;
    }

    long confirmedEnd() {
        return confirmedEnd;
    }

    /** Bytes confirmed since the opening. */
    long confirmedBytes() {
        return confirmedBytes.get();
    }

    /** Is told when the confirmed end moves and when the appender stops for good. */
    TailWatch watch() {
        return watch;
    }

    private <T> T locked(Supplier<T> action) {
        lock.lock();
        try {
            return action.get();
        } finally {
            lock.unlock();
        }
    }

    FrameChain confirmedChain() {
        return locked(() -> confirmed);
    }

    /** The state of the producers at the confirmed end. */
    ProducerSnapshots.Snapshot producers() {
        return locked(() -> new ProducerSnapshots.Snapshot(confirmed.endOffset(), confirmedProducers.snapshot()));
    }

    /**
     * Appends a batch and waits for the ack quorum.
     *
     * @param refusal is thrown unless the batch is stored already
     * @param isLost is asked, without the lock, for the first offset of the batch that has the same idempotency key
     * @param log gives what the result can be awaited on, for the place of a new frame, or null for a duplicate
     * @param stored is called once for a new frame, by one of its writers
     * @throws KeptlogException PRODUCE_TIMEOUT: the batch may be stored; any other: it is not
     */
    Appended append(
            MessageBatch batch,
            @Nullable KeptlogException refusal,
            Deadline deadline,
            LongPredicate isLost,
            Function<@Nullable EntryPosition, SyncTarget> log,
            Consumer<StoredFrame> stored) {
        MessageBatch wanted = batch;
        ProducerVerdict lost = null;
        while (true) {
            Submission submission = submit(wanted, lost, refusal, deadline);
            ProducerVerdict old = submission.old();
            if (old == null) {
                Answer answer = Objects.requireNonNull(submission.answer());
                StoredFrame frame = await(answer, deadline);
                if (!answer.seen.getAndSet(true)) {
                    try {
                        stored.accept(frame);
                    } catch (RuntimeException e) {
                        throw ClusterErrors.afterAppend(e);
                    }
                }
                long baseOffset = frame.baseOffset() + submission.messagesBefore();
                return new Appended(
                        baseOffset,
                        baseOffset + wanted.count(),
                        epoch,
                        false,
                        log.apply(frame.position()),
                        frame.header().appendTimeMicros());
            }
            if (batch.idempotencyKey() != null && old.isDuplicate() && isLost.test(old.baseOffset())) {
                lost = old;
                continue;
            }
            if (old.isDuplicate()) {
                return new Appended(old.baseOffset(), old.endOffset(), old.epoch(), true, log.apply(null));
            }
            wanted = wanted.without(old.oldMessages());
        }
    }

    private static StoredFrame await(Answer answer, Deadline deadline) {
        deadline.parkUntilDone(answer);
        try {
            return deadline.get(answer);
        } catch (TimeoutException e) {
            throw unknown("the ack quorum has not answered in time");
        } catch (ExecutionException e) {
            if (e.getCause() instanceof KeptlogException refused) {
                throw refused;
            }
            throw ClusterErrors.afterAppend(new IllegalStateException(e.getCause()));
        }
    }

    /**
     * Either a frame on its way, or a verdict that some or all of the messages are stored already.
     *
     * @param messagesBefore those of other batches in the same frame
     */
    private record Submission(
            @Nullable Answer answer,
            int messagesBefore,
            @Nullable ProducerVerdict old) {}

    /** Copies a batch into an array that is exactly its frame, with the header still empty. */
    private static MessageBatch framed(MessageBatch batch) {
        StoredFrame.requireFits(batch);
        int length = FrameHeader.frameLength(batch.bodyLength());
        var frame = new byte[length];
        System.arraycopy(batch.bytes(), batch.bodyOffset(), frame, FrameHeader.HEADER_BYTES, batch.bodyLength());
        return new MessageBatch(
                frame,
                FrameHeader.HEADER_BYTES,
                batch.bodyLength(),
                batch.count(),
                batch.bodyCrc(),
                batch.producer(),
                batch.expectedOffset(),
                batch.idempotencyKey(),
                batch.compression(),
                null,
                batch.schedule());
    }

    /** @param lost names an original that is gone, so that the batch counts as new unless it was stored again since */
    private Submission submit(
            MessageBatch batch, @Nullable ProducerVerdict lost, @Nullable KeptlogException refusal, Deadline deadline) {
        MessageBatch framed = framed(batch);
        // A small batch may share a frame, so it is compressed later, under the lock.
        FrameBody early = CoalescedFrame.accepts(batch) ? null : FrameBody.of(framed);
        int length = (early == null ? framed.bytes() : early.bytes()).length;
        budget.reserve(length);
        boolean accepted = false;
        lock.lock();
        try {
            while (true) {
                awaitOpen(deadline);
                if (refusal == null && inFlight >= BUSY_FRAMES && CoalescedFrame.accepts(batch)) {
                    accepted = true;
                    CoalescedFrame frame = sharedWithRoomFor(length);
                    return new Submission(frame.answer, frame.add(framed), null);
                }
                // Batches are stored in the order in which they came.
                sendShared();
                Long key = flightKey(batch.idempotencyKey(), batch.schedule());
                if (key != null && keysInFlight.contains(key)) {
                    if (!deadline.await(changed, () -> !keysInFlight.contains(key))) {
                        throw unknown("it repeats a batch whose outcome is not known yet");
                    }
                    continue;
                }
                long time = appendTimeMicros();
                if (batch.isRepeatable()) {
                    submittedProducers.checkFence(batch, nowMicros());
                    ProducerVerdict verdict =
                            (key == null ? submittedProducers : confirmedProducers).decide(batch, nowMicros());
                    if (!verdict.isNew() && !verdict.equals(lost)) {
                        requireConfirmed(verdict, deadline);
                        return new Submission(null, 0, verdict);
                    }
                }
                if (refusal != null) {
                    throw refusal;
                }
                if (batch.mayBeStoredAt(submitted.endOffset())) {
                    var answer = new Answer();
                    FrameBody body = early == null ? FrameBody.of(framed) : early;
                    accepted = true;
                    send(framed, body, time, length, answer);
                    return new Submission(answer, 0, null);
                }
                awaitTaken(batch, deadline);
            }
        } finally {
            lock.unlock();
            if (!accepted) {
                budget.giveBack(length);
            }
        }
    }

    /** What only one batch in flight may have: the hash of its idempotency key, or the id of its schedule. */
    private static @Nullable Long flightKey(@Nullable IdempotencyKey key, @Nullable ScheduleStamp schedule) {
        if (key != null) {
            return key.high();
        }
        return schedule == null ? null : schedule.id();
    }

    /** Waits for the outcome of a job that is in flight. */
    @Nullable
    ScheduledJob lastScheduled(long scheduleId, Deadline deadline) {
        lock.lock();
        try {
            if (!deadline.await(changed, () -> !keysInFlight.contains(scheduleId))
                    || state == State.FENCED
                    || state == State.CLOSED) {
                throw refusal();
            }
            return confirmedProducers.lastScheduled(scheduleId);
        } finally {
            lock.unlock();
        }
    }

    private long appendTimeMicros() {
        return Math.max(nowMicros(), submitted.lastAppendTimeMicros());
    }

    private long nowMicros() {
        return ChronoUnit.MICROS.between(Instant.EPOCH, clock.instant());
    }

    private CoalescedFrame sharedWithRoomFor(int bytes) {
        CoalescedFrame frame = shared;
        if (frame == null || !frame.hasRoomFor(bytes)) {
            sendShared();
            frame = new CoalescedFrame();
            shared = frame;
        }
        return frame;
    }

    /** Submits the shared frame if there is one, or tells its writers that nothing was stored. */
    private void sendShared() {
        CoalescedFrame frame = shared;
        if (frame == null) {
            return;
        }
        shared = null;
        if (state == State.OPEN) {
            MessageBatch all = frame.framed();
            send(all, FrameBody.of(all), appendTimeMicros(), frame.reservedBytes, frame.answer);
        } else {
            budget.giveBack(frame.reservedBytes);
            frame.answer.completeExceptionally(refusal());
        }
    }

    /** @param body its array is the frame, and must not be changed afterwards */
    private void send(MessageBatch batch, FrameBody body, long time, int reservedBytes, Answer answer) {
        var header = new FrameHeader(
                body.length(),
                body.crc(),
                submitted.endOffset(),
                time,
                batch.count(),
                incarnation,
                epoch,
                submitted.lastHeaderCrc(),
                confirmed.endOffset(),
                batch.producer(),
                reader.followsGap(submitted.endOffset()),
                batch.idempotencyKey(),
                body.compression(),
                batch.schedule());
        submittedSaved += BlockTable.savedBytes(header, MemorySegment.ofArray(body.bytes()));
        byte[] entry = StoredFrame.entry(body.bytes(), submittedSaved);
        MemorySegment bytes = MemorySegment.ofArray(entry);
        int crc = header.write(bytes, 0, header.baseOffset());
        var append = new PendingAppend(bytes, header, submitted.after(header, crc), generation, answer);
        submitted = append.after;
        inFlight++;
        Long key = flightKey(header.idempotencyKey(), header.schedule());
        if (key == null) {
            submittedProducers.applied(header);
        } else {
            keysInFlight.add(key);
        }
        ByteBuf buffer = budget.counted(entry, reservedBytes);
        try {
            ledger.asyncAddEntry(buffer, batch.count(), this, append);
        } finally {
            // The managed ledger has its own reference.
            buffer.release();
        }
    }

    /**
     * @throws KeptlogException the appender does not accept batches, or not in time
     */
    private void awaitOpen(Deadline deadline) {
        boolean decided = deadline.await(changed, () -> state != State.DRAINING);
        if (!decided || state != State.OPEN || deadline.passed()) {
            throw refusal();
        }
    }

    /** Why a batch was not submitted. */
    private KeptlogException refusal() {
        return switch (state) {
            case OPEN ->
                KeptlogException.retryable(
                        ErrorCode.TRANSIENT_NOT_ACCEPTED, "The write could not start in time; nothing was stored.", 1);
            case FENCED -> ClusterErrors.notPrimary();
            case CLOSED -> ClusterErrors.notPrimary("The partition is closed on this broker.");
            case STALLED -> ClusterErrors.unavailable(stallReason);
            case DRAINING ->
                KeptlogException.retryable(
                        ErrorCode.TRANSIENT_NOT_ACCEPTED, "The partition is recovering from a failed write.", 1);
        };
    }

    /**
     * Returns if a write in flight had the batch's expected offset and failed: then the offset may be free again.
     *
     * @throws KeptlogException OFFSET_MISMATCH, once no failure can give the batch its offset
     */
    private void awaitTaken(MessageBatch batch, Deadline deadline) {
        long expected = batch.expectedOffset();
        if (expected < submitted.endOffset()) {
            int before = failures;
            deadline.await(changed, () -> confirmedEnd > expected || failures != before || state != State.OPEN);
            if (confirmedEnd <= expected) {
                return;
            }
        }
        throw batch.offsetMismatch(submitted.endOffset());
    }

    /** A duplicate is acknowledged only after the original. */
    private void requireConfirmed(ProducerVerdict old, Deadline deadline) {
        if (!old.isDuplicate()) {
            return;
        }
        int before = failures;
        deadline.await(changed, () -> confirmedEnd >= old.endOffset() || failures != before || state == State.FENCED);
        if (confirmedEnd < old.endOffset() || failures != before) {
            throw unknown("it repeats a batch whose outcome is not known yet");
        }
    }

    private static KeptlogException unknown(String why) {
        return new KeptlogException(
                ErrorCode.PRODUCE_TIMEOUT, "The write failed, but the batch may be stored: " + why + ".");
    }

    private static KeptlogException notStored(ManagedLedgerException cause) {
        String reason = "Nothing was stored: " + ClusterErrors.inPlainWords(cause) + ".";
        return cause instanceof ManagedLedgerException.ManagedLedgerFencedException
                ? ClusterErrors.notPrimary(reason)
                : ClusterErrors.unavailable(reason);
    }

    @Override
    public void addComplete(Position position, ByteBuf ignored, Object context) {
        var append = (PendingAppend) context;
        var frame = new StoredFrame(
                append.bytes, append.header, new EntryPosition(position.getLedgerId(), position.getEntryId()));
        lock.lock();
        try {
            if (frame.baseOffset() == confirmed.endOffset()) {
                // Readers look there as soon as the end moves.
                reader.confirmed(frame);
                confirmed = append.after;
                confirmedEnd = frame.endOffset();
                watch.tell();
                confirmedProducers.applied(append.header);
                confirmedBytes.addAndGet(frame.lengthBytes());
                append.answer.complete(frame);
            } else {
                fence();
                append.answer.completeExceptionally(unknown("an answer came out of order"));
            }
            answered(append);
        } finally {
            lock.unlock();
        }
    }

    @Override
    public void addFailed(ManagedLedgerException cause, Object context) {
        var append = (PendingAppend) context;
        interceptor.refuse(append.generation);
        lock.lock();
        try {
            failures++;
            if (state == State.OPEN) {
                state = State.DRAINING;
                drainingSinceNanos = System.nanoTime();
            }
            fenceIfUnusable();
            append.answer.completeExceptionally(
                    append.sent ? unknown(ClusterErrors.inPlainWords(cause)) : notStored(cause));
            answered(append);
        } finally {
            lock.unlock();
        }
    }

    private void answered(PendingAppend append) {
        keysInFlight.remove(flightKey(append.header.idempotencyKey(), append.header.schedule()));
        inFlight--;
        sendShared();
        if (state == State.DRAINING && inFlight == 0) {
            submitted = confirmed;
            submittedSaved = reader.savedTotal();
            generation = interceptor.generation();
            submittedProducers = new ProducerStates(confirmedProducers.list());
            state = State.STALLED;
            stallReason = "A write has failed; the partition is waiting for a new ledger.";
        }
        changed.signalAll();
    }

    /** The managed ledger is fenced by another owner, or closed: the library shares one instance among all who open its name. */
    private void fenceIfUnusable() {
        boolean unusable = switch (ledger.getState()) {
            case Closed, Terminated -> true;
            default -> ledger.getState().isFenced();
        };
        if (unusable && state != State.CLOSED) {
            fence();
        }
    }

    private void fence() {
        state = State.FENCED;
        watch.end(ClusterErrors::notPrimary);
    }

    /**
     * Continues after a failed write. Call this every so often.
     *
     * @param shortage why no ledger can be created now; null if one can
     */
    void resume(@Nullable String shortage) {
        lock.lock();
        try {
            fenceIfUnusable();
            if (state == State.DRAINING
                    && System.nanoTime() - drainingSinceNanos
                            > TimeUnit.MILLISECONDS.toNanos(LEDGER_DRAIN_MAX_MILLIS)) {
                // The library has lost an answer. The next opening finds out what is stored.
                fence();
            }
            if (state == State.STALLED) {
                if (shortage == null) {
                    ledger.readyToCreateNewLedger();
                    state = State.OPEN;
                } else {
                    stallReason = shortage + ".";
                }
            }
            changed.signalAll();
        } finally {
            lock.unlock();
        }
    }

    /** Runs an action while no append can begin. Returns false, and does nothing, if one is in flight. */
    boolean runIfIdle(Runnable action) {
        return locked(() -> {
            boolean idle = state == State.OPEN && inFlight == 0;
            if (idle) {
                action.run();
            }
            return idle;
        });
    }

    /** Makes the owner open the partition again. Does nothing if an append is in flight. */
    void fenceIfIdle() {
        runIfIdle(this::fence);
    }

    /** Returns whether everything before {@code end} was confirmed in time. */
    boolean awaitConfirmed(long end, Deadline deadline) {
        return confirmedEnd >= end
                || locked(() -> {
                    deadline.await(
                            changed, () -> confirmedEnd >= end || state == State.FENCED || state == State.CLOSED);
                    return confirmedEnd >= end;
                });
    }

    /** Refuses new appends. Those in flight still get their answers. */
    void close() {
        lock.lock();
        try {
            sendShared();
            state = State.CLOSED;
            confirmedProducers.keys().close();
            changed.signalAll();
            watch.end(ClusterErrors::notPrimary);
        } finally {
            lock.unlock();
        }
    }

    /** Returns whether all appends in flight were answered in time. */
    boolean awaitIdle(Deadline deadline) {
        return locked(() -> deadline.await(changed, () -> inFlight == 0));
    }
}

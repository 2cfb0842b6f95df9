// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.log;

import io.keptlog.storage.file.FileLayer;
import io.keptlog.storage.file.FileLayer.NoSpaceException;
import io.keptlog.storage.file.FileLayer.StoreFile;
import io.keptlog.storage.log.format.SegmentFile;
import io.keptlog.storage.log.format.SegmentHeader;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Prepares disk space for one log in the background, so that appends and fsyncs need not wait for it.
 * <p>In the active file, space grows ahead of the last frame. It is allocated at once, as much as the file holds already, up to a limit. If
 * writers wait for fsyncs, it is then filled with zeros in steps of at most 1 MiB with a pause between them, because larger steps delay the
 * fsyncs of frames (measured). The next segment's file is begun when the active one is half full, and is filled in larger steps.
 * <p>The appender calls the methods that say so under its lock; {@link #run} is a background task that never runs twice at a time. A full
 * disk and a lack of descriptors are retried; meanwhile, appends that need more space are refused. Any other failure fences the log.
 * Positions and lengths in bytes.
 */
final class SegmentPreallocator {
    private static final Logger LOG = LoggerFactory.getLogger(SegmentPreallocator.class);
    private static final long AHEAD_MIN_BYTES = 64 << 10;
    private static final long ALLOCATED_AHEAD_MAX_BYTES = 64 << 20;
    /** Beyond this much, one log allocates at most a {@link #FREE_SPACE_PARTS part} of the free space ahead, so that it leaves room for the others. */
    private static final long ALWAYS_AHEAD_BYTES = 1 << 20;

    private static final int FREE_SPACE_PARTS = 8;
    private static final long ZEROED_AHEAD_MAX_BYTES = 8 << 20;
    private static final long ACTIVE_STEP_BYTES = 1 << 20;
    private static final long NEXT_STEP_BYTES = 8 << 20;
    private static final long BLOCK_BYTES = 4096;
    private static final long PAUSE_NANOS = TimeUnit.MILLISECONDS.toNanos(2);
    private static final long RETRY_NANOS = TimeUnit.MILLISECONDS.toNanos(250);
    private static final long RETRY_AHEAD_NANOS = TimeUnit.SECONDS.toNanos(1);
    /** No further step is due until an appender asks for one. */
    private static final long DONE = Long.MAX_VALUE;

    private final LogState log;
    private final LogDirectory directory;
    private final LogContext context;
    private final ReentrantLock lock;
    private final Condition changed;
    private final Consumer<Throwable> fence;
    private final AtomicInteger requests = new AtomicInteger();
    private final AtomicBoolean resumeScheduled = new AtomicBoolean();

    /** The next step is due when frames reach this position of {@link #checkedSegment}. */
    private volatile long checkAt;

    private volatile @Nullable LogSegment checkedSegment;

    /** Under the lock: an appender waits until the active file has space up to here; 0 when none does. */
    private long wantedEnd;

    /** Under the lock: an appender waits for a next file with space up to here; 0 when none does. */
    private long wantedNextEnd;

    private @Nullable PreparedSegment next;
    /** Under the lock: the next file was taken and still has its temporary name, so no other may be created. */
    private boolean installing;

    private @Nullable NoSpaceException full;

    /** Only the background task uses the following fields. */
    private @Nullable SegmentSpace activeSpace;

    private long aheadMaxBytes = ALLOCATED_AHEAD_MAX_BYTES;
    private boolean zeroing;
    private @Nullable PreparedSegment begun;

    /**
     * @param lock the appender's
     * @param changed signalled when an append that waits for space should try again
     * @param fence called when preparing fails for any reason other than a full disk
     */
    SegmentPreallocator(
            LogContext context,
            LogState log,
            LogDirectory directory,
            ReentrantLock lock,
            Condition changed,
            Consumer<Throwable> fence) {
        this.log = log;
        this.directory = directory;
        this.context = context;
        this.lock = lock;
        this.changed = changed;
        this.fence = fence;
    }

    /** Under the lock, after a frame was written. Cheap. */
    void written(Tail tail) {
        if (tail.position() >= checkAt || tail.segment() != checkedSegment) {
            request();
        }
    }

    /** Under the lock: asks for space in the active file. */
    void want(long end) {
        wantedEnd = Math.max(wantedEnd, end);
        request();
    }

    /** Under the lock. Returns a file with space up to {@code end}, which now belongs to the caller. Returns null and asks for one if there is none. */
    @Nullable
    PreparedSegment takeNext(long end) {
        PreparedSegment prepared = next;
        if (prepared != null && prepared.space().readyEnd() >= end) {
            next = null;
            installing = true;
            return prepared;
        }
        wantedNextEnd = Math.max(wantedNextEnd, end);
        request();
        return null;
    }

    /** Under the lock: the space to leave in the file that was taken for a segment that may stay empty. */
    long spaceAfterEarlySeal() {
        // While an appender waits for a next file, a step may still be extending this one.
        return wantedNextEnd > 0 || log.spec().options().preallocateSegments()
                ? Long.MAX_VALUE
                : SegmentHeader.FIRST_FRAME_POSITION + AHEAD_MIN_BYTES;
    }

    /** Under the lock: the file that was taken is the active one now. */
    void installed() {
        installing = false;
        wantedEnd = 0;
    }

    /** Under the lock: the file that was taken could not be used. */
    void giveBackNext(PreparedSegment unused) {
        installing = false;
        next = unused;
    }

    /**
     * Under the lock.
     *
     * @throws KeptlogException NO_SPACE or SERVER_BUSY when the last step found no space or no descriptor
     */
    void requireSpaceToCome() {
        if (full != null) {
            throw context.shortage(log.ref(), full);
        }
    }

    /** Starts a step in the background. */
    void request() {
        if (requests.getAndIncrement() == 0) {
            context.background().execute(this::run);
        }
    }

    private void run() {
        int seen = requests.get();
        long resumeNanos = step();
        if (!requests.compareAndSet(seen, 0)) {
            requests.set(1);
            context.background().execute(this::run);
        } else if (resumeNanos == 0) {
            request();
        } else if (resumeNanos != DONE && resumeScheduled.compareAndSet(false, true)) {
            Runnable resume = () -> {
                resumeScheduled.set(false);
                request();
            };
            context.background().schedule(resume, resumeNanos);
        }
    }

    /** @return the delay until the next step, or {@link #DONE} */
    private long step() {
        try {
            if (!log.open()) {
                closeFiles();
                return DONE;
            }
            long[] resumeNanos = {DONE};
            directory.inPlace(() -> resumeNanos[0] = prepare(demand()));
            return resumeNanos[0];
        } catch (NoSpaceException e) {
            lock.lock();
            try {
                full = e;
                changed.signalAll();
            } finally {
                lock.unlock();
            }
            return RETRY_NANOS;
        } catch (Throwable e) {
            // The files of a deleted log may disappear during the step.
            if (log.open()) {
                fence.accept(e);
            }
            return DONE;
        }
    }

    /** What appenders wait for, and what is there already. */
    private record Demand(
            long activeEnd, long nextEnd, @Nullable PreparedSegment next, boolean installing) {}

    private Demand demand() {
        lock.lock();
        try {
            return new Demand(wantedEnd, wantedNextEnd, next, installing);
        } finally {
            lock.unlock();
        }
    }

    private long prepare(Demand demand) throws IOException {
        Tail tail = log.end();
        LogSegment active = tail.active();
        follow(active.space());
        long resumeActive;
        try {
            resumeActive = extendActive(active.space(), tail.position(), demand.activeEnd);
        } catch (NoSuchFileException e) {
            if (active.sealed() == null) {
                throw e;
            }
            return 0; // Sealed and deleted meanwhile.
        }
        if (resumeActive == DONE) {
            active.space().release();
        }
        long half = (SegmentHeader.FIRST_FRAME_POSITION + limit()) / 2;
        PreparedSegment created = null;
        long resumeNext = DONE;
        if (demand.next != null) {
            if (demand.nextEnd > demand.next.space().readyEnd()) {
                extendNext(demand.next.space(), demand.nextEnd);
            }
        } else if (!demand.installing && (demand.nextEnd > 0 || tail.position() >= half)) {
            try {
                created = prepareNext(demand.nextEnd, tail.position() >= half ? aheadMaxBytes : AHEAD_MIN_BYTES);
                if (created == null) {
                    resumeNext = demand.nextEnd > 0 ? 0 : PAUSE_NANOS;
                }
            } catch (NoSpaceException e) {
                if (demand.nextEnd > 0) {
                    throw e;
                }
                resumeNext = RETRY_AHEAD_NANOS;
            }
        }
        boolean hasNext = demand.next != null || demand.installing || created != null;
        long checkActiveAt = checkActiveAt(active.space(), tail.position());
        publish(active, hasNext ? checkActiveAt : Math.min(checkActiveAt, half), created);
        return Math.min(resumeActive, resumeNext);
    }

    private void publish(LogSegment active, long nextCheckAt, @Nullable PreparedSegment created) {
        lock.lock();
        try {
            full = null;
            checkAt = nextCheckAt;
            checkedSegment = active;
            if (created != null) {
                next = created;
            }
            if (next != null && next.space().readyEnd() >= wantedNextEnd) {
                wantedNextEnd = 0;
            }
            changed.signalAll();
        } finally {
            lock.unlock();
        }
    }

    private void follow(SegmentSpace space) throws IOException {
        SegmentSpace before = activeSpace;
        if (before != space) {
            activeSpace = space;
            zeroing = false;
            if (before != null) {
                before.close();
            }
        }
    }

    private long limit() {
        return SegmentFile.limit(log.spec().options());
    }

    private static long ahead(long position, long max) {
        return Math.min(max, Math.max(AHEAD_MIN_BYTES, position));
    }

    private static long blocks(long position) {
        return (position + BLOCK_BYTES - 1) / BLOCK_BYTES * BLOCK_BYTES;
    }

    private long extendActive(SegmentSpace space, long position, long wanted) throws IOException {
        if (position > ALWAYS_AHEAD_BYTES && Math.max(position, wanted) >= checkAllocationAt(space, position)) {
            fitAheadToFreeSpace();
        }
        long goal = log.spec().options().preallocateSegments()
                ? limit()
                : Math.min(limit(), position + ahead(position, aheadMaxBytes));
        if (wanted > space.allocatedEnd()
                || (goal > space.allocatedEnd() && position >= checkAllocationAt(space, position))) {
            allocate(space, goal, wanted);
        }
        if (!log.zeroAhead()) {
            space.useAllocated();
            return DONE;
        }
        long zeroGoal = Math.max(wanted, Math.min(limit(), position + ahead(position, ZEROED_AHEAD_MAX_BYTES)));
        zeroing |=
                wanted > space.readyEnd() || (zeroGoal > space.readyEnd() && position >= checkZerosAt(space, position));
        if (zeroing) {
            space.zeroTo(zeroGoal, ACTIVE_STEP_BYTES);
            zeroing = space.readyEnd() < Math.min(zeroGoal, space.allocatedEnd());
        }
        if (!zeroing) {
            return DONE;
        }
        return wanted > space.readyEnd() ? 0 : PAUSE_NANOS;
    }

    private void fitAheadToFreeSpace() {
        try {
            long freeBytes = directory.files().usableBytes(directory.paths().directory());
            aheadMaxBytes = Math.clamp(freeBytes / FREE_SPACE_PARTS, ALWAYS_AHEAD_BYTES, ALLOCATED_AHEAD_MAX_BYTES);
        } catch (IOException e) {
            // Asking needs a descriptor, and the lack of one must not fence the log.
            LOG.debug("The free space is unknown, so as much is allocated as before: partition={}", log.ref(), e);
        }
    }

    /** Allocates up to the goal, or only what an appender waits for if the disk has no room for more. */
    private static void allocate(SegmentSpace space, long goal, long wanted) throws IOException {
        try {
            space.allocateTo(blocks(Math.max(goal, wanted)));
        } catch (NoSpaceException e) {
            if (wanted > space.allocatedEnd()) {
                space.allocateTo(blocks(wanted));
            } else if (space.allocatedEnd() == 0) {
                throw e;
            }
        }
    }

    private long checkAllocationAt(SegmentSpace space, long position) {
        return space.allocatedEnd() >= limit()
                ? Long.MAX_VALUE
                : space.allocatedEnd() - ahead(position, aheadMaxBytes) / 2;
    }

    private long checkZerosAt(SegmentSpace space, long position) {
        return space.readyEnd() >= limit()
                ? Long.MAX_VALUE
                : space.readyEnd() - ahead(position, ZEROED_AHEAD_MAX_BYTES) / 2;
    }

    private long checkActiveAt(SegmentSpace space, long position) {
        long due = checkAllocationAt(space, position);
        if (log.zeroAhead()) {
            due = Math.min(due, checkZerosAt(space, position));
        }
        // On a full disk, not every append should start another step.
        return due > position ? due : position + AHEAD_MIN_BYTES / 4;
    }

    /**
     * @param aheadBytes little when the active segment ends early, because the next one may stay as small
     * @return the next file, or null when it needs another step
     */
    private @Nullable PreparedSegment prepareNext(long wanted, long aheadBytes) throws IOException {
        PreparedSegment preparing = begun;
        if (preparing == null) {
            preparing = createNext();
            begun = preparing;
        }
        SegmentSpace space = preparing.space();
        long goal = log.spec().options().preallocateSegments()
                ? limit()
                : Math.min(limit(), SegmentHeader.FIRST_FRAME_POSITION + aheadBytes);
        allocate(space, goal, wanted);
        if (log.zeroAhead()) {
            space.zeroTo(Math.max(goal, wanted), NEXT_STEP_BYTES);
        } else {
            space.useAllocated();
        }
        if (space.readyEnd() < Math.min(wanted > 0 ? wanted : goal, space.allocatedEnd())) {
            return null;
        }
        begun = null;
        return preparing;
    }

    private PreparedSegment createNext() throws IOException {
        Path path = directory.paths().next();
        if (directory.files().exists(path)) {
            directory.files().delete(path); // Left by an earlier start; never holds a frame.
        }
        StoreFile file = directory.files().open(path, FileLayer.Mode.CREATE_NEW);
        return new PreparedSegment(path, file, new SegmentSpace(directory.files(), path, 0));
    }

    private void extendNext(SegmentSpace space, long end) throws IOException {
        space.allocateTo(blocks(end));
        if (!log.zeroAhead()) {
            space.useAllocated();
        }
        while (space.readyEnd() < end) {
            space.zeroTo(end, NEXT_STEP_BYTES);
        }
    }

    private void closeFiles() throws IOException {
        PreparedSegment unused;
        lock.lock();
        try {
            unused = next;
            next = null;
            changed.signalAll();
        } finally {
            lock.unlock();
        }
        if (activeSpace != null) {
            activeSpace.close();
        }
        for (PreparedSegment one : new PreparedSegment[] {unused, begun}) {
            if (one != null) {
                one.space().close();
                one.file().close();
            }
        }
        begun = null;
    }
}

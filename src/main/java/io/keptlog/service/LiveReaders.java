// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service;

import io.keptlog.domain.Deadline;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.Limits;
import io.keptlog.domain.PartitionContext;
import io.keptlog.domain.message.Slice.Gap;
import io.keptlog.service.PollService.PollRequest;
import io.keptlog.service.PollService.PollStart;
import io.keptlog.service.PollService.Polled;
import io.keptlog.storage.PartitionLog;
import io.keptlog.storage.TailWatch;
import java.time.Duration;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Readers that wait for new messages: long polls and event streams. Limits their number, and wakes them when the server stops. Thread-safe. A
 * reader is refused before it has begun, with SERVER_BUSY, TOO_MANY_LIVE_READERS or SHUTTING_DOWN.
 */
public final class LiveReaders {
    private static final int RETRY_SECONDS = 5;

    private final PollService polls;
    private final OpenLogs openLogs;
    private final int readersMax;
    private final int readersPerUserMax;
    private final AtomicInteger readers = new AtomicInteger();
    private final Map<Integer, Integer> byUser = new ConcurrentHashMap<>();
    private final Set<LiveReader> waiting = ConcurrentHashMap.newKeySet();
    private volatile boolean stopping;

    /**
     * @param readersMax long polls and event streams at the same time, of the whole server
     * @param readersPerUserMax the same of one user
     */
    public LiveReaders(PollService polls, OpenLogs openLogs, int readersMax, int readersPerUserMax) {
        this.polls = polls;
        this.openLogs = openLogs;
        this.readersMax = readersMax;
        this.readersPerUserMax = readersPerUserMax;
    }

    public int count() {
        return readers.get();
    }

    /** Refuses new readers and wakes the others, which then end by themselves. */
    public void stop() {
        stopping = true;
        waiting.forEach(LiveReader::wake);
    }

    /** The error for a reader whose wait ends because the server stops. */
    public static KeptlogException stopped() {
        return KeptlogException.retryable(ErrorCode.SHUTTING_DOWN, "The server is shutting down.", 1);
    }

    /** Admits a reader, which the caller must close. */
    private LiveReader begin(int userId) {
        if (readers.incrementAndGet() > readersMax) {
            readers.decrementAndGet();
            throw KeptlogException.retryable(
                    ErrorCode.SERVER_BUSY, "Too many clients are waiting for messages.", RETRY_SECONDS);
        }
        if (byUser.merge(userId, 1, Integer::sum) > readersPerUserMax) {
            left(userId);
            throw KeptlogException.retryable(
                    ErrorCode.TOO_MANY_LIVE_READERS,
                    "Too many clients of this user are waiting for messages.",
                    RETRY_SECONDS);
        }
        var reader = new LiveReader(userId);
        waiting.add(reader);
        if (stopping) {
            reader.close();
            throw stopped();
        }
        return reader;
    }

    /** The place of a reader that waits in its own way. */
    final class Admission implements AutoCloseable {
        private final LiveReader reader;

        private Admission(LiveReader reader) {
            this.reader = reader;
        }

        boolean isStopping() {
            return stopping;
        }

        @Override
        public void close() {
            reader.close();
        }
    }

    /** @param wake runs when the server stops; check {@link Admission#isStopping} before each wait */
    Admission admit(int userId, Runnable wake) {
        LiveReader reader = begin(userId);
        reader.alsoWake = wake;
        return new Admission(reader);
    }

    private void left(int userId) {
        byUser.computeIfPresent(userId, (id, count) -> count == 1 ? null : count - 1);
        readers.decrementAndGet();
    }

    /**
     * A long poll: waits until there is something to read, the time is over, or the server stops; then it answers like any other poll.
     *
     * @param around runs each wait. Afterwards, before anything is read, it throws if the caller may no longer poll here
     * @param gone whether the reader has hung up; then no offset is stored for it
     * @throws KeptlogException what a poll throws, and why a reader is refused
     */
    public Polled poll(
            PollRequest request, Duration wait, int userId, Consumer<Runnable> around, BooleanSupplier gone) {
        Polled first = polls.poll(wait.isZero() ? request.withoutMinimum() : request);
        if (wait.isZero() || request.isSatisfiedBy(first.slice(), first.gap())) {
            return first;
        }
        first.close();
        var deadline = Deadline.in(wait);
        try (LiveReader reader = begin(userId)) {
            while (true) {
                // Look the log up each time: a purge starts a new incarnation of the partition.
                PollService.Place place = polls.place(request);
                PollRequest again = continued(gone.getAsBoolean() ? request.withoutCommit() : request, first, place);
                reader.watch(place.log(), request);
                reader.arm();
                boolean last = deadline.passed() || stopping;
                Polled polled = polls.poll(last ? again.withoutMinimum() : again);
                if (last || request.isSatisfiedBy(polled.slice(), polled.gap())) {
                    return polled;
                }
                polled.close();
                around.accept(() -> reader.sleep(deadline.remainingNanos()));
            }
        }
    }

    /** The newest messages are those at the time of the request. Looking for them again after a burst would skip its beginning. */
    private static PollRequest continued(PollRequest request, Polled first, PollService.Place place) {
        if (request.start().kind() != PollStart.Kind.LAST) {
            return request;
        }
        long start = first.context().equals(PartitionContext.of(place.partition()))
                ? first.slice().startOffset()
                : 0;
        return request.from(start, request.count(), request.maxBytes(), PollRequest.NO_EPOCH)
                .waitingFor(request.minCount(), request.maxBytes());
    }

    private static boolean hasNews(Polled polled) {
        return polled.slice().count() > 0 || polled.gap() != null;
    }

    /**
     * Opens an event stream's cursor at the request's start. It stays with the partition's current incarnation.
     *
     * @throws KeptlogException what a poll throws before it reads, and why a reader is refused
     */
    public LiveCursor open(PollRequest request, int userId) {
        LiveReader reader = begin(userId);
        boolean opened = false;
        try {
            PollService.Place place = polls.place(request);
            polls.requireOwnOffset(request, place);
            long start = polls.startOffset(request, place);
            Gap lost = polls.takenBack(request, place, start);

            var cursor = new LiveCursor(reader, request, place, lost == null ? start : lost.fromOffset(), lost);
            opened = true;
            return cursor;
        } finally {
            if (!opened) {
                reader.close();
            }
        }
    }

    /**
     * One reader. It watches one log at a time and sleeps until that log changes, the server stops, or another thread wakes it. Only the
     * reading thread may use it, except for {@link #wake}.
     */
    private final class LiveReader implements AutoCloseable {
        private final int userId;
        private final Runnable wake = this::wake;
        private final Semaphore wakes = new Semaphore(0);
        private @Nullable TailWatch watch;
        private volatile Runnable alsoWake = () -> {};

        LiveReader(int userId) {
            this.userId = userId;
        }

        void watch(PartitionLog log, PollRequest request) {
            TailWatch wanted = log.watch(request.visibility());
            if (wanted != watch) {
                unwatch();
                watch = wanted;
                wanted.add(wake);
            }
        }

        /** Call this before the last read that precedes a sleep: every later change of the log ends that sleep. */
        void arm() {
            if (watch != null) {
                watch.arm();
            }
        }

        /** Returns at once if the reader was woken since the last sleep. */
        void sleep(long nanos) {
            Deadline.inNanos(nanos).tryAcquire(wakes);
            wakes.drainPermits();
        }

        void wake() {
            wakes.release();
            alsoWake.run();
        }

        private void unwatch() {
            if (watch != null) {
                watch.remove(wake);
                watch = null;
            }
        }

        @Override
        public void close() {
            unwatch();
            if (waiting.remove(this)) {
                left(userId);
            }
        }
    }

    /**
     * The position of one event stream in one incarnation of a partition. For one thread, except for {@link #wake}. Holds no memory of the log
     * while there is nothing to read.
     */
    public final class LiveCursor implements AutoCloseable {
        private final LiveReader reader;
        private final PollRequest request;
        private PollService.Place place;
        private long nextOffset;
        private @Nullable Gap lost;
        /** Until a message is as late as the start's timestamp, that message's offset is not known. */
        private boolean awaitsTime;

        private LiveCursor(
                LiveReader reader, PollRequest request, PollService.Place place, long nextOffset, @Nullable Gap lost) {
            this.reader = reader;
            this.request = request;
            this.place = place;
            this.nextOffset = nextOffset;
            this.lost = lost;
            this.awaitsTime = request.start().kind() == PollStart.Kind.TIMESTAMP;
        }

        /**
         * The next messages, which the caller must close. If there are none, the next change of the log ends the next {@link #sleep}.
         *
         * @throws KeptlogException what a poll throws; PARTITION_NOT_FOUND when this incarnation was deleted or purged
         */
        public Polled next() {
            place = new PollService.Place(place.topic(), place.partition(), currentLog());
            reader.watch(place.log(), request);
            Polled polled = poll();
            if (!hasNews(polled)) {
                polled.close();
                reader.arm();
                polled = poll();
            }
            Gap gap = polled.gap();
            awaitsTime &= !hasNews(polled);
            // Continue behind a gap even if no message is left there.
            nextOffset = Math.max(
                    gap == null ? nextOffset : gap.toOffset(), polled.slice().nextOffset());
            if (lost != null) {
                // Report what recovery removed once, together with the messages that have these offsets now.
                Gap all = gap == null
                        ? lost
                        : new Gap(lost.fromOffset(), Math.max(lost.toOffset(), gap.toOffset()), lost.reason());
                polled = polled.with(polled.slice(), all);
                lost = null;
            }
            return polled;
        }

        private PartitionLog currentLog() {
            PartitionLog log = openLogs.findNow(place.partition());
            if (log == null) {
                throw new KeptlogException(
                        ErrorCode.PARTITION_NOT_FOUND,
                        "Partition " + place.partition().ref() + " was deleted or purged.",
                        "partition_id");
            }
            return log;
        }

        private Polled poll() {
            return polls.poll(
                    request.from(position(), Limits.LIVE_BATCH_MESSAGES, Limits.LIVE_BATCH_BYTES, PollRequest.NO_EPOCH),
                    place);
        }

        /** Where the next read starts: an offset, or still the timestamp. */
        public PollStart position() {
            return awaitsTime ? request.start() : new PollStart(PollStart.Kind.OFFSET, nextOffset);
        }

        public long nextOffset() {
            return nextOffset;
        }

        /** Sleeps until there may be more to read, at most this long. */
        public void sleep(long nanos) {
            reader.sleep(nanos);
        }

        public void wake() {
            reader.wake();
        }

        public boolean isStopping() {
            return stopping;
        }

        @Override
        public void close() {
            reader.close();
        }
    }
}

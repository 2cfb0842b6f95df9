// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service;

import io.keptlog.domain.Deadline;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PartitionContext;
import io.keptlog.domain.message.Slice.Gap;
import io.keptlog.service.PollService.PollRequest;
import io.keptlog.service.PollService.PollStart;
import io.keptlog.service.PollService.Polled;
import java.time.Duration;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;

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

    /**
     * Admits a reader, which the caller must close.
     *
     * @param wake runs when the server stops; a reader that waits in its own way checks {@link LiveReader#isStopping} before each wait
     */
    LiveReader admit(int userId, Runnable wake) {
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
        var reader = new LiveReader(() -> stopping, wake, closed -> {
            if (waiting.remove(closed)) {
                left(userId);
            }
        });
        waiting.add(reader);
        if (stopping) {
            reader.close();
            throw stopped();
        }
        return reader;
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
        try (LiveReader reader = admit(userId, () -> {})) {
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

    /**
     * Opens an event stream's cursor at the request's start. It stays with the partition's current incarnation.
     *
     * @throws KeptlogException what a poll throws before it reads, and why a reader is refused
     */
    public LiveCursor open(PollRequest request, int userId) {
        LiveReader reader = admit(userId, () -> {});
        boolean opened = false;
        try {
            PollService.Place place = polls.place(request);
            polls.requireOwnOffset(request, place);
            long start = polls.startOffset(request, place);
            Gap lost = polls.takenBack(request, place, start);

            var cursor = new LiveCursor(
                    polls, openLogs, reader, request, place, lost == null ? start : lost.fromOffset(), lost);
            opened = true;
            return cursor;
        } finally {
            if (!opened) {
                reader.close();
            }
        }
    }
}

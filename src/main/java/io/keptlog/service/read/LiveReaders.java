// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.read;

import io.keptlog.domain.Deadline;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PartitionContext;
import io.keptlog.domain.message.Slice.Gap;
import io.keptlog.service.LiveReader;
import io.keptlog.service.OpenLogs;
import io.keptlog.service.WaitingClients;
import io.keptlog.service.read.PollService.PollRequest;
import io.keptlog.service.read.PollService.PollStart;
import io.keptlog.service.read.PollService.Polled;
import java.time.Duration;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;

/** Readers that wait for new messages in one partition: long polls and event streams. Thread-safe. */
public final class LiveReaders {
    private final PollService polls;
    private final OpenLogs openLogs;
    private final WaitingClients waiting;

    public LiveReaders(PollService polls, OpenLogs openLogs, WaitingClients waiting) {
        this.polls = polls;
        this.openLogs = openLogs;
        this.waiting = waiting;
    }

    /**
     * A long poll: waits until there is something to read, the time is over, or the server stops; then it answers like any other poll.
     *
     * @param sleepWrapper runs each wait. Afterwards, before anything is read, it throws if the caller may no longer poll here
     * @param gone whether the reader has hung up; then no offset is stored for it
     * @throws KeptlogException what a poll throws, and why a reader is refused
     */
    public Polled poll(
            PollRequest request, Duration wait, int userId, Consumer<Runnable> sleepWrapper, BooleanSupplier gone) {
        Polled first = polls.poll(wait.isZero() ? request.withoutMinimum() : request);
        if (wait.isZero() || request.isSatisfiedBy(first.slice(), first.gap())) {
            return first;
        }
        first.close();
        var deadline = Deadline.in(wait);
        try (LiveReader reader = waiting.admit(userId, () -> {})) {
            while (true) {
                // Look the log up each time: a purge starts a new incarnation of the partition.
                PollService.Place place = polls.place(request);
                PollRequest again = continued(gone.getAsBoolean() ? request.withoutCommit() : request, first, place);
                reader.watch(place.log(), request.visibility());
                reader.arm();
                boolean last = deadline.passed() || reader.isStopping();
                Polled polled = polls.poll(last ? again.withoutMinimum() : again);
                if (last || request.isSatisfiedBy(polled.slice(), polled.gap())) {
                    return polled;
                }
                polled.close();
                sleepWrapper.accept(() -> reader.sleep(deadline.remainingNanos()));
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
        LiveReader reader = waiting.admit(userId, () -> {});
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

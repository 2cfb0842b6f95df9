// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import io.keptlog.client.internal.Request;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * The pages behind a reader's position: the rest of the last reply, and one request on another thread. That request makes one attempt and does not wait
 * for events, so all of this can be dropped at any time, and a reader needs no closing. For the reader's thread.
 */
final class ReadAhead {
    /** An older page is read again, because its events may have been deleted since, or the permission to read them withdrawn. */
    private static final long FRESH_NANOS = TimeUnit.SECONDS.toNanos(1);
    /** One reply has as many pages as the application handles in this time. */
    private static final long REPLY_NANOS = FRESH_NANOS / 4;

    private static final int PAGES_MAX = 64;
    private static final int PAGES_GROWTH = 4;
    /** The server may have ended such a page because of its size. */
    private static final int FULL_PAGE_BYTES = 1 << 20;

    private final Connection connection;
    private final Requests requests;
    private final int limit;
    private final LongSupplier nanoClock;
    private final Deque<Reply> pages = new ArrayDeque<>();
    private long arrivedNanos;
    private @Nullable Future<Fetched> underWay;

    /** The pages that the application has finished since the last reply, and the time that it took for them. */
    private int handled;

    private long handlingNanos;
    private boolean isHandling;
    private long handedOutNanos;

    interface Requests {
        Request behind(String cursor, int pages);
    }

    private record Fetched(List<Reply> pages, @Nullable IOException failure, long arrivedNanos) {}

    /** @param limit the events of a full page */
    ReadAhead(Connection connection, Requests requests, int limit, LongSupplier nanoClock) {
        this.connection = connection;
        this.requests = requests;
        this.limit = limit;
        this.nanoClock = nanoClock;
    }

    /** The application has got a page. */
    void handedOut() {
        isHandling = true;
        handedOutNanos = nanoClock.getAsLong();
    }

    /**
     * The next page. Waits for at most the timeout of a request.
     *
     * @return null if the reader has to ask for it
     * @throws IOException the request for it has just failed
     */
    @Nullable
    Reply next() throws IOException, InterruptedException {
        if (isHandling) {
            isHandling = false;
            handled++;
            handlingNanos += nanoClock.getAsLong() - handedOutNanos;
        }
        if (!pages.isEmpty() && !isFresh(arrivedNanos)) {
            drop();
        }
        Future<Fetched> begun = underWay;
        if (!pages.isEmpty() || begun == null) {
            return pages.poll();
        }
        underWay = null;
        Fetched fetched;
        try {
            fetched = begun.get();
        } catch (ExecutionException notAboutThisRequest) {
            // If the cause lasts, the reader's own attempt meets it.
            return null;
        }
        if (!isFresh(fetched.arrivedNanos())) {
            return null;
        }
        if (fetched.failure() != null) {
            throw fetched.failure();
        }
        return fetched.pages().get(0).eventCount() == 0 ? null : begin(fetched.pages(), fetched.arrivedNanos());
    }

    private boolean isFresh(long sinceNanos) {
        return nanoClock.getAsLong() - sinceNanos < FRESH_NANOS;
    }

    /** How many pages the next reply should have. */
    int pagesWanted() {
        long inTime = handled * REPLY_NANOS / Math.max(1, handlingNanos);
        return (int) Math.max(1, Math.min(inTime, Math.min(PAGES_MAX, PAGES_GROWTH * handled)));
    }

    /** Takes the pages that the reader has asked for itself, and returns the first. */
    Reply begin(List<Reply> reply) {
        return begin(reply, nanoClock.getAsLong());
    }

    private Reply begin(List<Reply> reply, long nanos) {
        Reply last = reply.get(reply.size() - 1);
        // An application that reads one page, or takes its time, would not use the next one.
        boolean keepsPace = handled > 0 && handlingNanos / handled < FRESH_NANOS;
        if (keepsPace && (last.eventCount() >= limit || last.lengthBytes() >= FULL_PAGE_BYTES)) {
            Request request = requests.behind(last.cursor(), pagesWanted());
            underWay = connection.inBackground(() -> fetch(request));
        }
        handled = 0;
        handlingNanos = 0;
        arrivedNanos = nanos;
        pages.addAll(reply);
        return pages.remove();
    }

    private Fetched fetch(Request request) throws InterruptedException {
        try {
            return new Fetched(Reply.pagesOf(connection.send(request)), null, nanoClock.getAsLong());
        } catch (IOException e) {
            return new Fetched(List.of(), e, nanoClock.getAsLong());
        }
    }

    void drop() {
        pages.clear();
        underWay = null;
    }
}

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import io.keptlog.client.internal.Body;
import io.keptlog.client.internal.Request;
import java.io.IOException;
import java.lang.System.Logger.Level;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.IntSupplier;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Reads all partitions of a topic, each in its order. The server keeps nothing for a reader: to continue after a restart, store the
 * {@link Page#cursor} with your results. For one thread; it needs no closing.
 */
public final class Reader {
    /** Below the server's limit, and below the time for which proxies let a connection idle. */
    private static final long WAIT_MAX_MILLIS = 20_000;

    private static final long EMPTY_PAUSE_MILLIS = 100;

    private final ClientContext context;
    private final String topicPath;
    private final String query;
    private final IntSupplier owner;
    private final PagePrefetcher ahead;
    private final boolean prefetches;
    private String position;
    private boolean hasCursor;

    private @Nullable Page first;

    private Reader(Builder settings) {
        context = settings.context;
        topicPath = settings.topicPath;
        position = settings.position;
        int partition = settings.partition;
        var owners = new PartitionOwners(context, topicPath);
        owner = () -> owners.serverOf(partition);
        ahead = new PagePrefetcher(
                context,
                owner,
                (cursor, pages) -> request(behind(cursor), 0, pages),
                settings.limit,
                settings.nanoClock);
        prefetches = settings.prefetches;
        query = "/events?limit=" + settings.limit
                + (partition == PartitionOwners.ANY_PARTITION ? "" : "&partition_id=" + partition)
                + (settings.persistedOnly ? "&visibility=persisted" : "");
    }

    /**
     * Returns as soon as there are events or gaps, or an empty page after the timeout. While the server is busy or away, it retries for the
     * client's retry timeout. Gaps are also logged.
     *
     * @throws KeptlogException the reader has not moved, and can poll again
     */
    public Page poll(Duration timeout) {
        long endNanos =
                System.nanoTime() + Require.notNegative(timeout, "timeout").toNanos();
        while (true) {
            boolean waits = hasCursor;
            Page page = first != null ? first : read(endNanos);
            first = null;
            long leftMillis = TimeUnit.NANOSECONDS.toMillis(endNanos - System.nanoTime());
            if (!page.isEmpty() || leftMillis <= 0) {
                return page;
            }
            if (waits) {
                // A server that shuts down answers at once.
                sleep(Math.min(leftMillis, EMPTY_PAUSE_MILLIS));
            }
        }
    }

    private static void sleep(long millis) {
        try {
            TimeUnit.MILLISECONDS.sleep(millis);
        } catch (InterruptedException e) {
            throw KeptlogException.interrupted(e);
        }
    }

    private Page read(long endNanos) {
        Page page = context.call(isRetry -> attempt(isRetry, endNanos));
        if (prefetches) {
            ahead.pageDelivered();
        }
        position = behind(page.cursor());
        hasCursor = true;
        page.gaps()
                .forEach(gap ->
                        ClientContext.LOG.log(Level.WARNING, "Events are missing: " + gap + " path=" + topicPath));
        return page;
    }

    private Page attempt(boolean isRetry, long endNanos) throws IOException, InterruptedException {
        context.requireOpen();
        if (isRetry) {
            ahead.failed();
        }
        Reply reply = ahead.next();
        if (reply == null) {
            // Without a cursor, a lost reply would move the meaning of "now".
            long leftMillis = hasCursor ? TimeUnit.NANOSECONDS.toMillis(endNanos - System.nanoTime()) : 0;
            long waitMillis = Math.max(0, Math.min(WAIT_MAX_MILLIS, leftMillis));
            Request request = request(position, waitMillis, ahead.pagesWanted());
            reply = ahead.begin(
                    Reply.pagesOf(context.sendToOwner(request, owner.getAsInt(), Duration.ofMillis(waitMillis))));
        }
        Page page = null;
        try {
            page = new Page(reply.events(), Gap.allOf(reply.json()), reply.cursor());
            return page;
        } finally {
            if (page == null) {
                // The reader stays before this page, so the prefetched pages after it must not come next.
                ahead.drop();
            }
        }
    }

    private Request request(String from, long waitMillis, int pages) {
        return new Request(
                "GET",
                topicPath + query + "&" + from + "&wait=" + waitMillis + "ms",
                Reply.headers(pages),
                Body.NONE,
                context.requestTimeout().plusMillis(waitMillis));
    }

    private static String behind(String cursor) {
        return "cursor=" + Request.encoded(cursor);
    }

    /** The result of one poll. */
    public static final class Page {
        private final List<Event> events;
        private final List<Gap> gaps;
        private final String cursor;

        private Page(List<Event> events, List<Gap> gaps, String cursor) {
            this.events = events;
            this.gaps = gaps;
            this.cursor = cursor;
        }

        private boolean isEmpty() {
            return events.isEmpty() && gaps.isEmpty();
        }

        public List<Event> events() {
            return events;
        }

        /** What is missing before the events of each partition. A gap is reported once. */
        public List<Gap> gaps() {
            return gaps;
        }

        /** The position behind this page, for {@link Builder#after}. */
        public String cursor() {
            return cursor;
        }
    }

    /** The settings of a reader. By default it starts with the first event; of several starts, the last one counts. */
    public static final class Builder {
        private static final String NOW = "from=now";

        private final ClientContext context;
        private final String topicPath;
        private String position = "from=first";
        private int partition = PartitionOwners.ANY_PARTITION;
        private int limit = 500;
        private boolean persistedOnly;
        private boolean prefetches = true;
        private LongSupplier nanoClock = System::nanoTime;

        Builder(ClientContext context, String topicPath) {
            this.context = context;
            this.topicPath = topicPath;
        }

        /** Starts with the events that are appended after {@link #build}. */
        public Builder fromNow() {
            position = NOW;
            return this;
        }

        /** Starts with the events that were appended at this time or later. */
        public Builder from(Instant time) {
            position = "from=" + Request.encoded(time.toString());
            return this;
        }

        /** Continues behind the page that had this cursor. */
        public Builder after(String cursor) {
            Require.that(!cursor.isBlank(), "A cursor must not be empty.");
            position = behind(cursor.strip());
            return this;
        }

        /** Reads only this partition. */
        public Builder partition(int partition) {
            this.partition = Require.between(partition, 0, Integer.MAX_VALUE, "partition");
            return this;
        }

        /** The most events of a page. The default is 500. */
        public Builder limit(int events) {
            limit = Require.between(events, 1, Integer.MAX_VALUE, "limit");
            return this;
        }

        /** Whether to read only events that a power failure can no longer take. The default is false. */
        public Builder persistedOnly(boolean only) {
            persistedOnly = only;
            return this;
        }

        /**
         * Whether a reader that is behind fetches its next pages while the application works on this one. Such a page is at most a second old when a
         * poll returns it. The default is true.
         */
        public Builder prefetch(boolean enabled) {
            prefetches = enabled;
            return this;
        }

        /** Decides how old a page is. */
        Builder nanoClock(LongSupplier clock) {
            nanoClock = clock;
            return this;
        }

        /** After {@link #fromNow}, this asks the server where the topic ends, and may throw a {@link KeptlogException}. */
        public Reader build() {
            var reader = new Reader(this);
            if (position.equals(NOW)) {
                Page first = reader.read(System.nanoTime());
                reader.first = first.isEmpty() ? null : first;
            }
            return reader;
        }
    }
}

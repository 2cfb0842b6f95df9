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
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;

/**
 * Reads all partitions of a topic, each in its order. The server keeps nothing for a reader: to continue after a restart, store the
 * {@link Page#cursor} with your results. For one thread; it needs no closing.
 */
public final class Reader {
    /** Below the server's limit, and below the time for which proxies let a connection idle. */
    private static final long WAIT_MAX_MILLIS = 20_000;

    private static final long EMPTY_PAUSE_MILLIS = 100;
    /** The server may have ended such a page because of its size. */
    private static final int FULL_PAGE_BYTES = 1 << 20;

    private final Connection connection;
    private final String topicPath;
    private final String query;
    private final int limit;
    private final boolean prefetches;
    private String position;
    private boolean hasCursor;
    private long readNanos;
    /** The page at {@link #position}. */
    private @Nullable Prefetch next;

    private @Nullable Page first;

    private Reader(Builder settings) {
        connection = settings.connection;
        topicPath = settings.topicPath;
        position = settings.position;
        limit = settings.limit;
        prefetches = settings.prefetches;
        query = "/events?payload=base64&limit=" + settings.limit + settings.partition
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
        // An application that reads one page, or takes its time, would not use the next one.
        boolean inFlow = prefetches && hasCursor && System.nanoTime() - readNanos < Prefetch.FRESH_NANOS;
        Page page = connection.call(isRetry -> {
            Reply reply = prefetched();
            if (reply == null) {
                // Without a cursor, a lost reply would move the meaning of "now".
                long leftMillis = hasCursor ? TimeUnit.NANOSECONDS.toMillis(endNanos - System.nanoTime()) : 0;
                reply = Reply.of(
                        connection.send(request(position, Math.max(0, Math.min(WAIT_MAX_MILLIS, leftMillis)))));
            }
            return accept(reply, inFlow);
        });
        readNanos = System.nanoTime();
        position = behind(page.cursor());
        hasCursor = true;
        page.gaps()
                .forEach(gap -> Connection.LOG.log(Level.WARNING, "Events are missing: " + gap + " path=" + topicPath));
        return page;
    }

    private @Nullable Reply prefetched() throws IOException, InterruptedException {
        Prefetch begun = next;
        next = null;
        connection.requireOpen();
        return begun == null ? null : begun.await();
    }

    /** If more events seem to be there, their page travels while this one is decoded and handled. */
    private Page accept(Reply reply, boolean inFlow) throws IOException {
        JsonNode cursor = reply.json().path("cursor");
        if (!cursor.isString()) {
            throw new IOException("The reply has no cursor. Is this the address of a Keptlog server?");
        }
        boolean full = reply.eventCount() >= limit || reply.lengthBytes() >= FULL_PAGE_BYTES;
        Prefetch begun = inFlow && full ? new Prefetch(connection, request(behind(cursor.asString()), 0)) : null;
        var page = new Page(reply.events(), Gap.allOf(reply.json()), cursor.asString());
        next = begun;
        return page;
    }

    private Request request(String from, long waitMillis) {
        return new Request(
                "GET",
                topicPath + query + "&" + from + "&wait=" + waitMillis + "ms",
                Reply.headers(),
                Body.NONE,
                connection.requestTimeout().plusMillis(waitMillis));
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

        private final Connection connection;
        private final String topicPath;
        private String position = "from=first";
        private String partition = "";
        private int limit = 500;
        private boolean persistedOnly;
        private boolean prefetches = true;

        Builder(Connection connection, String topicPath) {
            this.connection = connection;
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
            this.partition = "&partition_id=" + Require.between(partition, 0, Integer.MAX_VALUE, "partition");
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
         * Whether a reader that is behind fetches its next page while the application works on this one. Such a page is at most a second old when a
         * poll returns it. The default is true.
         */
        public Builder prefetch(boolean enabled) {
            prefetches = enabled;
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

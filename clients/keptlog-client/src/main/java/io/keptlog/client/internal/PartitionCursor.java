// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client.internal;

import java.io.IOException;
import java.net.HttpURLConnection;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;

/**
 * Reads one partition through the messages API, whose offsets and contexts a consumer can store. It reads in order and remembers the next offset, so that reading continues there after a failure. It sends the epoch of the
 * previous reply, so that the server reports messages which a recovery removed as a gap, and its context, so that a purge is
 * noticed. For one thread.
 */
public final class PartitionCursor {
    private static final int WAIT_SHARE = 2;
    private static final long MILLIS_PER_SECOND = 1_000;

    private final Transport transport;
    private final Duration timeout;
    private final Listener listener;
    private final String messages;
    private final int partition;
    private final boolean persistedOnly;
    private final Backoff backoff = new Backoff();
    private String start;
    private @Nullable String epoch;
    private @Nullable JsonNode context;
    private boolean withEvents;
    private boolean hasReply;
    private long next;

    public interface Listener {
        /** The partition was purged or recreated, and the cursor continues with its first message. */
        void purged();

        /** The error for a partition that was there and no longer is. */
        IOException gone();
    }

    /**
     * @param timeout of each request, including its wait
     * @param start where to begin, as in the query of a poll: {@code kind=first}, {@code kind=last}, {@code kind=offset&value=7} …
     */
    public PartitionCursor(
            Transport transport,
            Duration timeout,
            String topicPath,
            int partition,
            boolean persistedOnly,
            String start,
            Listener listener) {
        this.transport = transport;
        this.timeout = timeout;
        this.listener = listener;
        this.messages = topicPath + "/messages?partition_id=" + partition + "&";
        this.partition = partition;
        this.persistedOnly = persistedOnly;
        this.start = start;
    }

    /** Gives each message the member {@code event}: its form as an event, without the payload. */
    public PartitionCursor withEvents() {
        withEvents = true;
        return this;
    }

    public int partition() {
        return partition;
    }

    /** The incarnation of the partition that was read last; null before the first reply. */
    public @Nullable JsonNode context() {
        return context;
    }

    /** The offset after the last message read. */
    public long next() {
        return next;
    }

    /**
     * Reads the next messages. Pauses after an empty reply that came early, so that a server without long polls is not flooded with
     * requests.
     *
     * @param count maximum number of messages
     * @param waitMillis how long the server waits for a message when there is none. The first poll never waits: without the epoch and
     *     context of a reply, it would not notice a purge or a recovery in the meantime
     * @return the reply of the poll
     */
    public JsonNode read(int count, long waitMillis) throws IOException, InterruptedException {
        try {
            return poll(count, hasReply ? waitMillis : 0);
        } catch (ServerRefused e) {
            if (!e.isPurged()) {
                throw e;
            }
            listener.purged();
            start = "kind=first";
            next = 0;
            epoch = null;
            context = null;
            hasReply = false;
            return poll(count, 0);
        }
    }

    /** Whether a recovery has removed messages that this reader has seen. Does not move the reader. */
    public boolean wasCut() throws IOException, InterruptedException {
        try {
            return isCut(send(1, 0).path("gap"));
        } catch (ServerRefused e) {
            // That is about the next message, and the next read reports it.
            if (e.isDamage()) {
                return false;
            }
            throw e;
        }
    }

    private static boolean isCut(JsonNode gap) {
        return gap.path("reason").asString("").equals("recovery");
    }

    private JsonNode send(int count, long waitMillis) throws IOException, InterruptedException {
        String query = start
                + "&count=" + count
                + (epoch == null ? "" : "&epoch=" + epoch)
                + (context == null ? "" : "&context=" + Request.encoded(context.toString()))
                + (withEvents ? "&with_event=true" : "")
                + (persistedOnly ? "&visibility=persisted" : "")
                + (waitMillis > 0 ? "&wait=" + waitMillis / MILLIS_PER_SECOND + "s" : "");
        try {
            return transport.send(Request.of("GET", messages + query, timeout)).json();
        } catch (ServerRefused e) {
            if (hasReply && e.status() == HttpURLConnection.HTTP_NOT_FOUND) {
                throw listener.gone();
            }
            throw e;
        }
    }

    private JsonNode poll(int count, long waitMillis) throws IOException, InterruptedException {
        long begin = System.nanoTime();
        JsonNode reply = send(count, waitMillis);
        epoch = reply.path("epoch").asString(null);
        context = reply.get("context");
        hasReply = true;
        if (moveOn(reply)) {
            backoff.reset();
        } else if (waitMillis > 0
                && System.nanoTime() - begin < TimeUnit.MILLISECONDS.toNanos(waitMillis) / WAIT_SHARE) {
            backoff.pause();
        }
        return reply;
    }

    private boolean moveOn(JsonNode reply) {
        JsonNode list = reply.path("messages");
        JsonNode gap = reply.path("gap");
        if (!list.isEmpty()) {
            next = list.get(list.size() - 1).at("/header/offset").asLong() + 1;
        } else if (gap.isObject()) {
            // The offsets that a recovery has cut are given to new messages.
            next = gap.path(isCut(gap) ? "from_offset" : "to_offset").asLong();
        } else if (start.equals("kind=last")) {
            next = 0;
        } else {
            return false;
        }
        start = "kind=offset&value=" + next;
        return true;
    }
}

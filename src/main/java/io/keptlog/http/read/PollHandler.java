// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.read;

import io.keptlog.access.AccessControl;
import io.keptlog.domain.ConsumerKey;
import io.keptlog.domain.Durability.Visibility;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.Identifier;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.Limits;
import io.keptlog.domain.Quantities;
import io.keptlog.domain.message.Slice;
import io.keptlog.domain.message.Slice.Gap;
import io.keptlog.http.ResourceAccess.Topic;
import io.keptlog.http.UnitWarnings;
import io.keptlog.http.WireValues;
import io.keptlog.http.codec.ContextParser;
import io.keptlog.http.codec.PollWriter;
import io.keptlog.http.edge.Accept;
import io.keptlog.http.edge.ClosedByClient;
import io.keptlog.http.edge.RequestBudget;
import io.keptlog.http.headers.ReplyHeader;
import io.keptlog.http.headers.Warning;
import io.keptlog.service.read.LiveReaders;
import io.keptlog.service.read.PollService;
import io.keptlog.service.read.PollService.PollRequest;
import io.keptlog.service.read.PollService.PollStart;
import io.keptlog.service.read.PollService.Polled;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import java.io.IOException;
import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;
import org.springframework.http.MediaType;
import org.springframework.stereotype.Component;
import org.springframework.web.HttpMediaTypeNotAcceptableException;

/**
 * Handles one poll, from its query to its reply, which is written from stored bytes straight to the response. Keeps no state. When a reply
 * fails half-way, the connection is closed, so that no reader takes it for complete.
 */
@Component
public class PollHandler {
    /** A JSON poll ends with the message that reaches this many stored bytes. */
    public static final long POLL_MAX_BYTES = 16L << 20;

    private static final int RAW_POLL_COUNT_MAX = 10_000;
    /** How long a poll can wait for messages: most proxies close a silent request after a minute. */
    public static final int POLL_WAIT_MAX_SECONDS = 60;
    /** Iggy's limits and defaults for {@code messages/deferred}. Its clients expect exactly these. */
    private static final int DEFERRED_POLL_MIN_BYTES = 344;

    private static final int DEFERRED_POLL_DEFAULT_BYTES = 1 << 20;
    private static final long DEFERRED_POLL_DEFAULT_WAIT_MICROS = 1_000_000;
    private static final long DEFERRED_POLL_MAX_WAIT_MICROS = 600_000_000;
    private static final long DEFERRED_POLL_DEFAULT_TIMEOUT_MICROS = 11_000_000;
    private static final long DEFERRED_POLL_MAX_TIMEOUT_MICROS = 630_000_000;
    /** How much longer than its wait a client must be ready to wait for the reply. */
    private static final long DEFERRED_POLL_MARGIN_MICROS = 1_000_000;

    private static final long DEFAULT_COUNT = 10;
    private static final List<MediaType> OFFERED =
            List.of(MediaType.APPLICATION_JSON, MediaType.APPLICATION_OCTET_STREAM, MediaType.TEXT_EVENT_STREAM);

    private final LiveReaders readers;
    private final PollService polls;
    private final LiveStreamHandler live;
    private final AccessControl access;
    private final RequestBudget budget;
    private final PollWriter writer;

    PollHandler(
            LiveReaders readers,
            PollService polls,
            LiveStreamHandler live,
            AccessControl access,
            RequestBudget budget,
            PollWriter writer) {
        this.readers = readers;
        this.polls = polls;
        this.live = live;
        this.access = access;
        this.budget = budget;
        this.writer = writer;
    }

    /**
     * @param at where the caller may poll; checked again after each wait, and while a live stream lasts
     */
    void serve(Topic at, HttpServletRequest request, HttpServletResponse response)
            throws IOException, HttpMediaTypeNotAcceptableException {
        MediaType form = Accept.of(request).choose(OFFERED);
        boolean raw = form.equals(MediaType.APPLICATION_OCTET_STREAM);
        PollRequest wanted = pollRequest(request, at, raw ? RAW_POLL_COUNT_MAX : Limits.POLL_COUNT_MAX);
        if (form.equals(MediaType.TEXT_EVENT_STREAM)) {
            examine(PollExtras.STREAM, wanted, Duration.ZERO, request, response);
            boolean withEpoch = idsWithEpoch(request);
            live.serve(
                    new MessageFeed(readers.open(wanted, access.caller().userId()), writer, withEpoch),
                    request,
                    response);
            return;
        }
        Duration wait = maxWait(request.getParameter("wait"));
        boolean withEvent = WireValues.flag(request.getParameter("with_event"), "with_event");
        examine(PollExtras.PLAIN, wanted, wait, request, response);
        try (Polled polled = await(wanted, wait, request, response)) {
            response.setStatus(HttpServletResponse.SC_OK);
            if (raw) {
                replyRaw(polled, response);
            } else {
                response.setContentType(MediaType.APPLICATION_JSON_VALUE);
                writer.writeJson(polled, withEvent, response.getOutputStream());
            }
        }
    }

    /**
     * The poll of Iggy's clients since 0.10, which can wait for a number of messages. Its limits are Iggy's.
     *
     * @param commits whether the method allows the poll to store the consumer's offset
     */
    void serveDeferred(Topic at, boolean commits, HttpServletRequest request, HttpServletResponse response)
            throws IOException {
        PollRequest wanted = deferredRequest(request, at);
        if (wanted.autoCommit() && !commits) {
            throw new KeptlogException(
                    ErrorCode.INVALID_COMMAND,
                    "A GET cannot store an offset, because a proxy may repeat it: send a POST, or auto_commit=false.",
                    "auto_commit");
        }
        Duration wait = deferredWait(request);
        examine(PollExtras.DEFERRED, wanted, wait, request, response);
        try (Polled polled = await(wanted, wait, request, response)) {
            response.setStatus(HttpServletResponse.SC_OK);
            response.setContentType(MediaType.APPLICATION_JSON_VALUE);
            writer.writeJson(polled, response.getOutputStream());
        } catch (KeptlogException e) {
            throw e.code() == ErrorCode.TOO_MANY_LIVE_READERS || e.code() == ErrorCode.SERVER_BUSY
                    ? KeptlogException.retryable(
                            ErrorCode.DEFERRED_POLL_CAPACITY_EXCEEDED, e.reason(), e.retryAfterSeconds())
                    : e;
        }
    }

    private Polled await(PollRequest wanted, Duration wait, HttpServletRequest request, HttpServletResponse response) {
        int userId = wait.isZero() ? 0 : access.caller().userId();
        BooleanSupplier gone = () -> {
            boolean closed = ClosedByClient.test(request);
            if (closed) {
                Warning.OFFSET_NOT_STORED.add(
                        response,
                        "The client closed its side of the connection during the wait, so auto_commit had no effect.");
            }
            return closed;
        };
        return readers.poll(wanted, wait, userId, sleep -> budget.whileWaiting(userId, sleep), gone);
    }

    /** Refuses or warns where the poll would not do what its sender probably means. */
    private void examine(
            PollExtras extras,
            PollRequest poll,
            Duration wait,
            HttpServletRequest request,
            HttpServletResponse response) {
        extras.check(poll, wait, request, response);
        if (request.getParameter("partition_id") == null) {
            int partitions = polls.partitionsCount(poll);
            if (partitions > 1) {
                Warning.ONLY_PARTITION_0.add(
                        response,
                        "The topic has " + partitions
                                + " partitions, and a poll without 'partition_id' reads only partition 0.");
            }
        }
        switch (poll.start().kind()) {
            case TIMESTAMP -> UnitWarnings.timestamp(response, poll.start().value());
            case FIRST, LAST, NEXT -> {
                if (WireValues.u64(request.getParameter("value"), "value", 0) != 0) {
                    Warning.IGNORED.add(
                            response,
                            "The query parameter 'value' has an effect only with kind=offset or kind=timestamp.");
                }
            }
            case OFFSET, RESUME -> {}
        }
    }

    // --- what the request says ---

    private static PollRequest pollRequest(HttpServletRequest request, Topic at, int countMax) {

        String consumerKind = request.getParameter("consumer_kind");
        if (consumerKind != null && !consumerKind.equals("consumer")) {
            throw new KeptlogException(
                    consumerKind.equals("external_group") ? ErrorCode.FEATURE_UNAVAILABLE : ErrorCode.INVALID_COMMAND,
                    "'consumer_kind' must be consumer: consumer groups can't be polled over HTTP. Read the group's"
                            + " offset, then poll with kind=offset.",
                    "consumer_kind");
        }
        String consumer = request.getParameter("consumer_id");
        long count = WireValues.u32(request.getParameter("count"), "count", DEFAULT_COUNT);
        PollStart.Kind kind = kind(request.getParameter("kind"));
        long value = WireValues.u64(request.getParameter("value"), "value", 0);
        var start = new PollStart(kind, kind == PollStart.Kind.LAST ? count : value);
        long epoch = epoch(request.getParameter("epoch"), "epoch");
        // Browsers send this by themselves when they open the same URL again.
        String last = EventId.last(request);
        if (last != null) {
            int mark = last.indexOf('@');
            start = EventId.parse(mark < 0 ? last : last.substring(0, mark));
            epoch = mark < 0 ? epoch : epoch(last.substring(mark + 1), EventId.HEADER);
        }
        return new PollRequest(
                at.stream(),
                at.topic(),
                WireValues.u32(request.getParameter("partition_id"), "partition_id", 0),
                consumer == null
                        ? ConsumerKey.DEFAULT
                        : ConsumerKey.consumer(Identifier.parse(consumer, "consumer_id")),
                start,
                (int) Math.min(count, countMax),
                POLL_MAX_BYTES,
                // The reply to HEAD has no messages.
                WireValues.flag(request.getParameter("auto_commit"), "auto_commit")
                        && !request.getMethod().equals("HEAD"),
                visibility(request.getParameter("visibility")),
                epoch,
                1,
                ContextParser.parse(request.getParameter("context")));
    }

    private static PollRequest deferredRequest(HttpServletRequest request, Topic at) {
        PollRequest poll = pollRequest(request, at, Limits.POLL_COUNT_MAX);
        long count = WireValues.u32(request.getParameter("count"), "count", DEFAULT_COUNT);
        long minCount = WireValues.u32(request.getParameter("min_count"), "min_count", 1);
        if (minCount < 1 || minCount > count) {
            throw new KeptlogException(
                    ErrorCode.INVALID_MESSAGES_COUNT,
                    "'min_count' must be from 1 to 'count', which is " + count + "; got " + minCount + ".",
                    "min_count");
        }
        long maxBytes = WireValues.u32(request.getParameter("max_bytes"), "max_bytes", DEFERRED_POLL_DEFAULT_BYTES);
        if (maxBytes < DEFERRED_POLL_MIN_BYTES) {
            throw new KeptlogException(
                    ErrorCode.INVALID_SIZE_BYTES,
                    "'max_bytes' must be at least " + DEFERRED_POLL_MIN_BYTES + "; got " + maxBytes + ".",
                    "max_bytes");
        }
        return poll.waitingFor((int) Math.min(minCount, Limits.POLL_COUNT_MAX), Math.min(maxBytes, POLL_MAX_BYTES));
    }

    /** Waits longer than the server's own maximum are shortened to it. */
    private static Duration deferredWait(HttpServletRequest request) {
        long wait = micros(request, "wait_us", DEFERRED_POLL_DEFAULT_WAIT_MICROS, 0);
        long timeout = micros(request, "request_timeout_us", DEFERRED_POLL_DEFAULT_TIMEOUT_MICROS, 1);
        if (wait > 0 && timeout < wait + DEFERRED_POLL_MARGIN_MICROS) {
            throw new KeptlogException(
                    ErrorCode.INVALID_COMMAND,
                    "'request_timeout_us' must be at least 1000000 more than 'wait_us'; got " + timeout + " and " + wait
                            + ".",
                    "request_timeout_us");
        }
        return Duration.of(Math.min(wait, TimeUnit.SECONDS.toMicros(POLL_WAIT_MAX_SECONDS)), ChronoUnit.MICROS);
    }

    private static long micros(HttpServletRequest request, String name, long absent, long min) {
        long max = name.equals("wait_us") ? DEFERRED_POLL_MAX_WAIT_MICROS : DEFERRED_POLL_MAX_TIMEOUT_MICROS;
        long micros = WireValues.u64(request.getParameter(name), name, absent);
        if (micros < min || micros > max) {
            throw new KeptlogException(
                    ErrorCode.INVALID_COMMAND, "'" + name + "' must be from " + min + " to " + max + ".", name);
        }
        return micros;
    }

    private static PollStart.Kind kind(@Nullable String text) {
        if (text == null) {
            return PollStart.Kind.OFFSET;
        }
        return switch (text.toLowerCase(Locale.ROOT)) {
            case "offset", "o" -> PollStart.Kind.OFFSET;
            case "timestamp", "t" -> PollStart.Kind.TIMESTAMP;
            case "first", "f" -> PollStart.Kind.FIRST;
            case "last", "l" -> PollStart.Kind.LAST;
            case "next", "n" -> PollStart.Kind.NEXT;
            default ->
                throw new KeptlogException(
                        ErrorCode.INVALID_COMMAND, "'kind' must be offset, timestamp, first, last or next.", "kind");
        };
    }

    static Visibility visibility(@Nullable String text) {
        return switch (text == null ? "topic" : text.toLowerCase(Locale.ROOT)) {
            case "topic" -> Visibility.TOPIC;
            case "persisted" -> Visibility.PERSISTED;
            default ->
                throw new KeptlogException(
                        ErrorCode.INVALID_COMMAND, "'visibility' must be topic or persisted.", "visibility");
        };
    }

    private static long epoch(@Nullable String text, String field) {
        if (text == null) {
            return PollRequest.NO_EPOCH;
        }
        long epoch = WireValues.u64(text, field);
        // No server is started 2^63 times: such an epoch is newer than any.
        return epoch < 0 ? Long.MAX_VALUE : epoch;
    }

    /** How long the poll may wait for messages: microseconds, or a time with its unit. */
    private static Duration maxWait(@Nullable String text) {
        if (text == null) {
            return Duration.ZERO;
        }
        long micros = Quantities.micros(text).orElse(-1L);
        if (micros < 0 || micros > TimeUnit.SECONDS.toMicros(POLL_WAIT_MAX_SECONDS)) {
            throw new KeptlogException(
                    ErrorCode.INVALID_FORMAT,
                    "'wait' must be a number of microseconds or a time such as 500ms or 5s, at most "
                            + POLL_WAIT_MAX_SECONDS + "s.",
                    "wait");
        }
        return Duration.of(micros, ChronoUnit.MICROS);
    }

    private static boolean idsWithEpoch(HttpServletRequest request) {
        String last = EventId.last(request);
        return switch (Objects.requireNonNullElse(request.getParameter("ids"), "offset")) {
            case "offset" -> last != null && last.contains("@");
            case "epoch" -> true;
            default ->
                throw new KeptlogException(
                        ErrorCode.INVALID_COMMAND, "'ids' must be offset, or epoch for ids like offset@epoch.", "ids");
        };
    }

    // --- replies ---

    private void replyRaw(Polled polled, HttpServletResponse response) throws IOException {
        Slice slice = polled.slice();
        response.setContentType(MediaType.APPLICATION_OCTET_STREAM_VALUE);
        ReplyHeader.FIRST_OFFSET.set(response, Long.toUnsignedString(slice.startOffset()));
        ReplyHeader.NEXT_OFFSET.set(response, Long.toUnsignedString(slice.nextOffset()));
        ReplyHeader.EPOCH.set(response, Long.toUnsignedString(slice.epoch()));
        ReplyHeader.COUNT.set(response, Integer.toString(slice.count()));
        Gap gap = polled.gap();
        if (gap != null) {
            ReplyHeader.GAP.set(
                    response,
                    "from=" + Long.toUnsignedString(gap.fromOffset()) + ", to="
                            + Long.toUnsignedString(gap.toOffset()) + ", reason="
                            + gap.reason().wireName());
        }
        writer.writeRaw(slice, response.getOutputStream());
    }
}

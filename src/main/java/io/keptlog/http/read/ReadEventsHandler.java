// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.read;

import com.google.common.base.CharMatcher;
import com.google.common.base.Splitter;
import io.keptlog.access.AccessControl;
import io.keptlog.domain.Durability.Visibility;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.Limits;
import io.keptlog.domain.Quantities;
import io.keptlog.domain.StoredCompression;
import io.keptlog.domain.Times;
import io.keptlog.domain.catalog.CallerCheck;
import io.keptlog.domain.message.RecordReader;
import io.keptlog.domain.message.Slice;
import io.keptlog.http.ResourceAccess.Topic;
import io.keptlog.http.WireValues;
import io.keptlog.http.codec.BinaryForm;
import io.keptlog.http.codec.EventWriter;
import io.keptlog.http.codec.RecordsWriter;
import io.keptlog.http.edge.Accept;
import io.keptlog.http.edge.CompressedReply;
import io.keptlog.http.edge.RequestBudget;
import io.keptlog.http.extras.Extras;
import io.keptlog.http.extras.Setting;
import io.keptlog.http.headers.ReplyHeader;
import io.keptlog.service.read.EventPage;
import io.keptlog.service.read.EventReadService;
import io.keptlog.service.read.EventReadService.From;
import io.keptlog.service.read.EventReadService.ReadRequest;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import java.io.IOException;
import java.time.Duration;
import java.util.EnumSet;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.Set;
import java.util.function.Consumer;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.springframework.http.MediaType;
import org.springframework.stereotype.Component;
import org.springframework.web.HttpMediaTypeNotAcceptableException;

/** Handles one read of events, from its query to its reply, which is written from stored bytes straight to the response. Keeps no state. */
@Component
public class ReadEventsHandler {
    /** With the cursor in a header, a reader that is behind can ask again while the body arrives. Proxies refuse long headers. */
    private static final int EARLY_CURSOR_MAX_CHARS = 2 << 10;

    private static final int DEFAULT_LIMIT = 100;
    private static final Duration WAIT_MAX = Duration.ofSeconds(PollHandler.POLL_WAIT_MAX_SECONDS);
    /** Shorter pages fit into a packet or two anyway. */
    private static final int COMPRESS_FROM_BYTES = 2 << 10;

    private static final List<MediaType> OFFERED = Stream.of(
                    "application/json",
                    "application/vnd.keptlog.events+json",
                    "application/x-ndjson",
                    "application/ndjson",
                    "application/jsonl",
                    "application/jsonlines",
                    "text/event-stream",
                    BinaryForm.TYPE)
            .map(MediaType::parseMediaType)
            .toList();
    private static final Splitter CODECS = Splitter.on(CharMatcher.anyOf("+,")).omitEmptyStrings();
    private static final Extras.Known KNOWN = new Extras.Known(
            Stream.concat(
                            Stream.of("from", "cursor", "limit", "wait", "partition_id", "visibility", "payload"),
                            EventId.PARAMETERS.stream())
                    .collect(Collectors.toUnmodifiableSet()),
            List.of());
    private static final Extras.Known KNOWN_FOR_PAYLOAD = new Extras.Known(Set.of("visibility"), List.of());
    /** Type, subtype and parameters in printable ASCII. */
    private static final Pattern SENDABLE_TYPE = Pattern.compile("[-+.\\w]++/[-+.\\w]++ *+(?:;[ -+\\--~]{0,255})?");

    private final EventReadService events;
    private final LiveStreamHandler live;
    private final AccessControl access;
    private final RequestBudget budget;
    private final EventWriter writer;
    private final RecordsWriter records;

    ReadEventsHandler(
            EventReadService events,
            LiveStreamHandler live,
            AccessControl access,
            RequestBudget budget,
            EventWriter writer,
            RecordsWriter records) {
        this.events = events;
        this.live = live;
        this.access = access;
        this.budget = budget;
        this.writer = writer;
        this.records = records;
    }

    /** @param at where the caller may poll; checked again after each wait, and while a live stream lasts */
    public void serve(Topic at, HttpServletRequest request, HttpServletResponse response)
            throws IOException, HttpMediaTypeNotAcceptableException {
        Accept accept = Accept.of(request);
        MediaType form = accept.choose(OFFERED);
        if (form.equals(MediaType.TEXT_EVENT_STREAM) || access.caller().url() != null) {
            // Libraries in web pages add parameters of their own, against caches for example.
            new Extras(response, ReadEventsHandler::settings).check(request, KNOWN);
        } else {
            Extras.refuseAll(request, KNOWN);
        }
        ReadRequest wanted = readRequest(at, request);
        boolean exactBytes = exactBytes(request.getParameter("payload"));
        Duration wait = maxWait(request.getParameter("wait"));
        int userId = access.caller().userId();
        if (form.equals(MediaType.TEXT_EVENT_STREAM)) {
            int batchEvents = Math.clamp(wanted.limit(), 1, Limits.LIVE_BATCH_MESSAGES);
            var feed = new EventFeed(events.follow(wanted, userId), writer, batchEvents, exactBytes);
            live.serve(feed, request, response);
            return;
        }
        Consumer<Runnable> aroundWait = sleep -> budget.whileWaiting(userId, sleep);
        // The read itself may wait for the owner of a partition.
        CallerCheck caller = CallerCheck.current();
        if (form.equals(BinaryForm.MEDIA_TYPE)) {
            int maxPages =
                    (int) Math.min(Integer.MAX_VALUE, WireValues.u32(accept.parameter(form, "pages"), "pages", 1));
            Set<StoredCompression> codecs = codecs(accept.parameter(form, "codecs"));
            List<EventPage> pages = events.readPages(wanted, maxPages, wait, userId, aroundWait);
            try {
                caller.ifOld();
                response.setContentType(BinaryForm.TYPE);
                EventPage last = pages.getLast();
                if (pages.size() > 1
                        && last.count() == wanted.limit()
                        && last.cursor().length() <= EARLY_CURSOR_MAX_CHARS) {
                    ReplyHeader.CURSOR.set(response, last.cursor());
                }
                response.setContentLengthLong(RecordsWriter.lengthOf(pages, codecs));
                records.writePages(pages, codecs, response.getOutputStream());
            } finally {
                pages.forEach(EventPage::close);
            }
            return;
        }
        try (EventPage page = events.read(wanted, wait, userId, aroundWait)) {
            caller.ifOld();
            boolean lines = !form.getSubtype().equals("json") && form.getSubtypeSuffix() == null;
            response.setContentType(form.toString());
            if (lines) {
                ReplyHeader.CURSOR.set(response, page.cursor());
            }
            CompressedReply.write(request, response, page.storedBytes() >= COMPRESS_FROM_BYTES, out -> {
                if (lines) {
                    writer.writeLines(page, exactBytes, out);
                } else {
                    writer.writeJson(page, exactBytes, out);
                }
            });
        }
    }

    /** What an unknown parameter may plainly ask for. */
    private static List<Setting> settings() {
        return Stream.concat(
                        KNOWN.settings().stream(),
                        Stream.of("stream_id", "topic_id")
                                .map(name -> Setting.of(name, "The path decides which topic is read.", value -> false)))
                .toList();
    }

    /** Ignores those that only a later release knows. */
    private static Set<StoredCompression> codecs(@Nullable String names) {
        Set<StoredCompression> codecs = EnumSet.noneOf(StoredCompression.class);
        for (String name : CODECS.split(Objects.requireNonNullElse(names, ""))) {
            StoredCompression.parse(name).ifPresent(codecs::add);
        }
        return codecs;
    }

    /** One payload as a download, which no browser shows or runs. */
    void servePayload(Topic at, long partitionId, long offset, HttpServletRequest request, HttpServletResponse response)
            throws IOException {
        Extras.refuseAll(request, KNOWN_FOR_PAYLOAD);
        Visibility visibility = PollHandler.visibility(request.getParameter("visibility"));
        try (Slice slice = events.one(at.stream(), at.topic(), partitionId, offset, visibility)) {
            // The read may have waited for the owner of the partition.
            CallerCheck.current().ifOld();
            RecordReader message = Objects.requireNonNull(slice.first());
            describeDownload(partitionId, message, response);
            writer.writePayload(message, response.getOutputStream());
        }
    }

    /** The headers of a reply that consists of this message's payload. */
    public static void describeDownload(long partitionId, RecordReader message, HttpServletResponse response) {
        String type = message.attributes().contentType();
        // A page could load a script from here, whatever the other headers say.
        boolean harmless = type != null
                && SENDABLE_TYPE.matcher(type).matches()
                && !type.toLowerCase(Locale.ROOT).contains("script");
        response.setContentType(harmless ? type : MediaType.APPLICATION_OCTET_STREAM_VALUE);
        ReplyHeader.CONTENT_DISPOSITION.set(
                response, "attachment; filename=\"event-" + partitionId + "-" + message.offset() + "\"");
        response.setHeader("Content-Security-Policy", "sandbox; default-src 'none'");
        response.setContentLength(message.payloadLength());
    }

    /** A browser that reconnects sends its first URL again, so the id of its last event takes precedence. */
    private static ReadRequest readRequest(Topic at, HttpServletRequest request) {
        String partition = request.getParameter("partition_id");
        String cursor = Stream.of(EventId.last(request), request.getParameter("cursor"))
                .filter(text -> text != null && !text.isBlank())
                .map(String::strip)
                .findFirst()
                .orElse(null);
        return new ReadRequest(
                at.stream(),
                at.topic(),
                partition == null ? null : Long.valueOf(WireValues.u32(partition, "partition_id")),
                from(Objects.requireNonNullElse(request.getParameter("from"), "first")),
                cursor,
                (int) Math.min(
                        WireValues.u32(request.getParameter("limit"), "limit", DEFAULT_LIMIT), Limits.POLL_COUNT_MAX),
                PollHandler.visibility(request.getParameter("visibility")));
    }

    private static From from(String text) {
        return switch (text.toLowerCase(Locale.ROOT)) {
            case "first" -> new From.First();
            case "now" -> new From.Now();
            default -> Quantities.duration(text).<From>map(From.Ago::new).orElseGet(() -> time(text));
        };
    }

    private static From time(String text) {
        return new From.Time(Times.parse(text)
                .orElseThrow(() -> new KeptlogException(
                        ErrorCode.INVALID_FORMAT,
                        "'from' must be first, now, a time with its zone such as 2026-12-26T08:00:00Z, or a duration with its unit such as 15m."
                                + Quantities.durationHint(text),
                        "from")));
    }

    private static Duration maxWait(@Nullable String text) {
        return text == null
                ? Duration.ZERO
                : Quantities.duration(text)
                        .filter(wait -> wait.compareTo(WAIT_MAX) <= 0)
                        .orElseThrow(() -> new KeptlogException(
                                ErrorCode.INVALID_FORMAT,
                                "'wait' must be a duration with its unit such as 500ms or 5s, at most "
                                        + WAIT_MAX.toSeconds() + "s.",
                                "wait"));
    }

    public static boolean exactBytes(@Nullable String text) {
        if (text != null && !text.equalsIgnoreCase("base64")) {
            throw new KeptlogException(
                    ErrorCode.BAD_REQUEST,
                    "'payload' must be base64. Without it, each event has the form that suits it.",
                    "payload");
        }
        return text != null;
    }
}

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.groups;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.common.base.Utf8;
import io.keptlog.access.AccessControl;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.Quantities;
import io.keptlog.domain.ServiceObserver;
import io.keptlog.domain.catalog.CallerCheck;
import io.keptlog.domain.claims.BatchCounts;
import io.keptlog.domain.claims.ClaimCall;
import io.keptlog.domain.claims.GroupOptions;
import io.keptlog.domain.claims.JobValue;
import io.keptlog.domain.claims.Worker;
import io.keptlog.domain.message.EventAttributes;
import io.keptlog.domain.message.RecordReader;
import io.keptlog.domain.message.Slice.Gap;
import io.keptlog.http.WireValues;
import io.keptlog.http.codec.BinaryForm;
import io.keptlog.http.codec.EventWriter;
import io.keptlog.http.codec.RecordsWriter;
import io.keptlog.http.edge.Accept;
import io.keptlog.http.edge.BufferedReply;
import io.keptlog.http.edge.ClosedByClient;
import io.keptlog.http.edge.RequestBudget;
import io.keptlog.http.extras.Extras;
import io.keptlog.http.extras.Setting;
import io.keptlog.http.headers.ReplyHeader;
import io.keptlog.http.headers.Warning;
import io.keptlog.http.read.PollHandler;
import io.keptlog.http.read.ReadEventsHandler;
import io.keptlog.service.groups.ClaimService;
import io.keptlog.service.groups.ClaimService.ClaimRequest;
import io.keptlog.service.groups.ClaimService.Claimed;
import io.keptlog.service.groups.ClaimService.GroupName;
import io.keptlog.service.groups.ClaimService.Receipt;
import io.keptlog.service.groups.GroupOption;
import io.keptlog.service.workers.WorkerRegistry;
import io.keptlog.service.workers.WorkerService;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import java.io.IOException;
import java.time.Duration;
import java.util.Base64;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import org.springframework.http.HttpHeaders;
import org.springframework.http.MediaType;
import org.springframework.stereotype.Component;
import org.springframework.web.HttpMediaTypeNotAcceptableException;

/** Handles one request for a claim, from its query to its reply. A claim whose reply cannot be written is returned, and does not count. Keeps no state. */
@Component
class ClaimHandler {

    static final String PREFER = "prefer_partition";
    private static final String WAIT_ONLY = "wait_only";
    private static final Extras.Known KNOWN = new Extras.Known(
            Set.of(
                    "max_messages",
                    "max_bytes",
                    "wait",
                    "lease",
                    "partition_id",
                    "payload",
                    "ack",
                    "prefetch",
                    PREFER,
                    WAIT_ONLY),
            List.of());
    private static final List<MediaType> OFFERED =
            List.of(MediaType.APPLICATION_JSON, MediaType.APPLICATION_OCTET_STREAM, BinaryForm.MEDIA_TYPE);
    /** Proxies allow 4 KiB for the whole head of a reply. */
    private static final int HEADER_MAX_BYTES = 1 << 10;
    /** A header cannot carry control characters, and loses spaces at its ends. */
    private static final Pattern NOT_FOR_A_HEADER = Pattern.compile("\\p{Cntrl}|^ | $|^$");

    private static final int GAPS_IN_HEADERS_MAX = 8;

    private final ClaimService claims;
    private final WorkerService workers;
    private final WorkerRegistry registry;
    private final AccessControl access;
    private final RequestBudget budget;
    private final EventWriter writer;
    private final RecordsWriter records;
    private final ServiceObserver observer;
    private final WorkerBodies bodies;

    ClaimHandler(
            ClaimService claims,
            WorkerService workers,
            WorkerRegistry registry,
            AccessControl access,
            RequestBudget budget,
            EventWriter writer,
            RecordsWriter records,
            ServiceObserver observer,
            WorkerBodies bodies) {
        this.bodies = bodies;
        this.observer = observer;
        this.claims = claims;
        this.workers = workers;
        this.registry = registry;
        this.access = access;
        this.budget = budget;
        this.writer = writer;
        this.records = records;
    }

    /** For those who put them into the body. */
    private static List<Setting> parameters() {
        return KNOWN.parameters().stream()
                .sorted()
                .map(name -> Setting.of(name, "Use the query parameter '" + name + "'.", value -> false))
                .toList();
    }

    /** The client has closed its side of the connection during the wait. */
    private static final class Gone extends RuntimeException {
        Gone() {
            super(null, null, false, false);
        }
    }

    /** This record holds the parsed options of a request for a claim, and keeps nothing of the request's body. */
    private record Parsed(ClaimRequest wanted, Worker worker, MediaType form, boolean exactBytes, boolean waitOnly) {}

    /** This is a method of its own, so that the results in the body do not stay in memory while the claim waits. */
    private Parsed parseAndAcknowledge(GroupName group, HttpServletRequest request, HttpServletResponse response)
            throws IOException, HttpMediaTypeNotAcceptableException {
        List<JobValue> results = bodies.withResults(request, List.of(WorkerBodies.RESULTS), ClaimHandler::parameters)
                .values();
        Extras.refuseAll(request, KNOWN);
        MediaType form = Accept.of(request).choose(OFFERED);
        boolean exactBytes = ReadEventsHandler.exactBytes(request.getParameter("payload"));
        ClaimRequest wanted = claimRequest(group, form.equals(MediaType.APPLICATION_OCTET_STREAM), request);
        boolean waitOnly = WireValues.flag(request.getParameter(WAIT_ONLY), WAIT_ONLY);

        Worker worker = worker(wanted.userId(), request);
        acknowledge(wanted, worker, request.getParameter("ack"), results, response);
        return new Parsed(wanted, worker, form, exactBytes, waitOnly);
    }

    /** @param group where the caller may poll; checked again after each wait */
    void serve(GroupName group, HttpServletRequest request, HttpServletResponse response)
            throws IOException, HttpMediaTypeNotAcceptableException {
        Parsed parsed = parseAndAcknowledge(group, request, response);
        ClaimRequest wanted = parsed.wanted;
        RequestBudget.releaseBody(request);
        Claimed claimed =
                workers.claiming(group, parsed.worker, () -> await(wanted, parsed.waitOnly, request, response));
        if (claimed == null) {
            response.setStatus(HttpServletResponse.SC_NO_CONTENT);
            return;
        }
        if (wanted.prefetch() != null) {
            ReplyHeader.ORDER.set(response, WireValues.word(claimed.order()));
        }
        Runnable takeBack = () -> {
            claimed.withdraw().run();
            registry.finished(claimed.claimId(), Integer.MAX_VALUE);
        };
        if (request.getAttribute(BufferedReply.ATTRIBUTE) instanceof BufferedReply buffered) {
            buffered.ifUnsent(takeBack);
        }
        boolean written = false;
        try {
            // The claim may have waited for the owner of a partition.
            CallerCheck.current().ifOld();
            if (parsed.form.equals(MediaType.APPLICATION_OCTET_STREAM)) {
                replyRaw(claimed, response);
            } else {
                reply(claimed, parsed.form, parsed.exactBytes, response);
            }
            // Otherwise a short reply is sent, and fails, only after this method.
            response.getOutputStream().flush();
            written = true;
            observer.claimed(claimed.grant().offsets().length);
        } catch (KeptlogException e) {
            if (e.code() != ErrorCode.PARTITION_NOT_FOUND || response.isCommitted()) {
                throw e;
            }
            // A purge has taken the claim along with its messages.
            response.resetBuffer();
            response.setContentType(null);
            response.setStatus(HttpServletResponse.SC_NO_CONTENT);
        } finally {
            if (!written) {
                takeBack.run();
            }
        }
    }

    /**
     * Before any wait. The receipt is a header, so that it also comes with a 204, and with an error of the claim that follows.
     *
     * @param claimId empty in the first round of a worker's loop
     */
    private void acknowledge(
            ClaimRequest wanted,
            Worker worker,
            @Nullable String claimId,
            @Nullable List<JobValue> results,
            HttpServletResponse response) {
        if (claimId != null && !claimId.isEmpty()) {
            Receipt receipt = claims.settle(
                    wanted.name(),
                    claimId,
                    token -> new ClaimCall.Acknowledge(wanted.userId(), token, null, worker, results));
            registry.finished(claimId, Integer.MAX_VALUE);
            ReplyHeader.ACK.set(response, ReceiptReply.of(receipt).header());
            warnIfNotKept(Warning.RESULT_NOT_KEPT, receipt, response);
        } else if (results != null) {
            throw new KeptlogException(
                    ErrorCode.BAD_REQUEST,
                    "'results' needs the query parameter 'ack', with the claim whose jobs they belong to. Nothing was claimed.",
                    WorkerBodies.RESULTS);
        }
    }

    static void warnIfNotKept(Warning warning, Receipt receipt, HttpServletResponse response) {
        String reason = receipt.settled().notKept();
        if (reason != null) {
            warning.add(response, reason);
        }
    }

    private @Nullable Claimed await(
            ClaimRequest wanted, boolean waitOnly, HttpServletRequest request, HttpServletResponse response) {
        return unlessClientLeaves(budget, wanted.userId(), request, response, sleepWrapper -> {
            if (waitOnly) {
                claims.awaitWork(wanted, sleepWrapper);
                return null;
            }
            return claims.claim(wanted, sleepWrapper);
        });
    }

    /**
     * Runs a search for jobs, and returns null if the client hangs up during one of its waits.
     *
     * @param search gets the function that must run each of its waits
     */
    static <T> @Nullable T unlessClientLeaves(
            RequestBudget budget,
            int userId,
            HttpServletRequest request,
            HttpServletResponse response,
            Function<Consumer<Runnable>, @Nullable T> search) {
        try {
            return search.apply(sleep -> {
                budget.whileWaiting(userId, sleep);
                if (ClosedByClient.test(request)) {
                    throw new Gone();
                }
            });
        } catch (Gone e) {
            Warning.NOT_CLAIMED.add(
                    response, "The client closed its side of the connection during the wait, so nothing was claimed.");
            return null;
        }
    }

    private ClaimRequest claimRequest(GroupName group, boolean raw, HttpServletRequest request) {
        long maxMessages = WireValues.u32(request.getParameter("max_messages"), "max_messages", 1);
        if (maxMessages == 0 || (raw && maxMessages > 1)) {
            throw new KeptlogException(
                    ErrorCode.BAD_REQUEST,
                    raw
                            ? "'max_messages' must be 1 with Accept: application/octet-stream, whose body is one payload."
                            : "'max_messages' must be at least 1.",
                    "max_messages");
        }
        Duration waitFor = waitFor(request.getParameter("wait"));
        return new ClaimRequest(
                group,
                access.caller().userId(),
                (int) Math.min(maxMessages, ClaimCall.MESSAGES_MAX),
                prefetch(request.getParameter("prefetch"), raw, maxMessages),
                maxBytes(request.getParameter("max_bytes")),
                waitFor,
                leaseMillis(request.getParameter("lease")),
                partition(request, "partition_id"),
                partition(request, PREFER));
    }

    static @Nullable Long partition(HttpServletRequest request, String parameter) {
        String text = request.getParameter(parameter);
        return text == null ? null : Long.valueOf(WireValues.u32(text, parameter));
    }

    static Worker worker(int userId, HttpServletRequest request) {
        return new Worker(
                userId,
                request.getRemoteAddr(),
                Objects.requireNonNullElse(request.getHeader(HttpHeaders.USER_AGENT), ""));
    }

    static Duration waitFor(@Nullable String text) {
        return text == null
                ? Duration.ZERO
                : Duration.ofMillis(GroupOption.millis(
                        text,
                        "wait",
                        0,
                        TimeUnit.SECONDS.toMillis(PollHandler.POLL_WAIT_MAX_SECONDS),
                        ErrorCode.INVALID_FORMAT));
    }

    private static @Nullable Integer prefetch(@Nullable String text, boolean raw, long maxMessages) {
        long prefetch = WireValues.u32(text, "prefetch", 0);
        if (prefetch == 0) {
            return null;
        }
        if (raw || maxMessages > 1) {
            throw new KeptlogException(
                    ErrorCode.BAD_REQUEST,
                    raw
                            ? "'prefetch' cannot be combined with Accept: application/octet-stream, whose body is one payload."
                            : "Send 'max_messages' for messages that all begin at once, or 'prefetch' for those that may never begin, but not both.",
                    "prefetch");
        }
        return (int) Math.min(prefetch, ClaimCall.MESSAGES_MAX - 1);
    }

    static long maxBytes(@Nullable String text) {
        if (text == null) {
            return PollHandler.POLL_MAX_BYTES;
        }
        long bytes = Quantities.bytes(text)
                .filter(number -> number != 0)
                .orElseThrow(() -> new KeptlogException(
                        ErrorCode.INVALID_FORMAT,
                        "'max_bytes' must be a size of at least one byte, such as 65536 or 1MiB.",
                        "max_bytes"));
        return Long.compareUnsigned(bytes, PollHandler.POLL_MAX_BYTES) < 0 ? bytes : PollHandler.POLL_MAX_BYTES;
    }

    static @Nullable Long leaseMillis(@Nullable String text) {
        return text == null
                ? null
                : Long.valueOf(GroupOption.millis(
                        text,
                        "lease",
                        GroupOptions.LEASE_MIN_MILLIS,
                        GroupOptions.LEASE_MAX_MILLIS,
                        ErrorCode.INVALID_FORMAT));
    }

    private void reply(Claimed claimed, MediaType form, boolean exactBytes, HttpServletResponse response)
            throws IOException {
        var body = new ShortReply(response);
        if (form.equals(BinaryForm.MEDIA_TYPE)) {
            response.setContentType(BinaryForm.TYPE);
            records.writeClaim(claimed, body);
        } else {
            response.setContentType(MediaType.APPLICATION_JSON_VALUE);
            writer.writeClaim(claimed, exactBytes, body);
        }
        body.finish();
    }

    private void replyRaw(Claimed claimed, HttpServletResponse response) throws IOException {
        claimed.grant().gaps().stream().limit(GAPS_IN_HEADERS_MAX).forEach(gap -> addGap(response, gap));
        List<Gap> missing = claimed.messages()
                .forEach((index, message, attributes) -> writeRaw(claimed, message, attributes, response));
        if (!missing.isEmpty()) {
            // Its lease runs out, and in the end it is passed as a dead letter that is gone.
            addGap(response, missing.getFirst());
            response.setStatus(HttpServletResponse.SC_NO_CONTENT);
        }
    }

    private static void addGap(HttpServletResponse response, Gap gap) {
        ReplyHeader.GAP.add(
                response,
                "from=" + gap.fromOffset() + ", to=" + gap.toOffset() + ", reason="
                        + gap.reason().wireName());
    }

    private void writeRaw(
            Claimed claimed, RecordReader message, EventAttributes attributes, HttpServletResponse response)
            throws IOException {
        if (claimed.grant().pastOrNone().leaseExpired()) {
            ReplyHeader.LEASE_EXPIRED.set(response, "true");
        }
        List<BatchCounts> batches = claimed.grant().pastOrNone().batches();
        if (batches != null) {
            BatchCounts batch = batches.getFirst();
            ReplyHeader.BATCH.set(
                    response,
                    "from_offset=" + batch.fromOffset() + ", total=" + batch.total() + ", failed=" + batch.failed());
        }
        ReplyHeader.CLAIM_ID.set(response, claimed.claimId());
        ReplyHeader.LEASE_MS.set(response, Long.toString(claimed.grant().leaseMillis()));
        ReplyHeader.PARTITION.set(response, Integer.toString(claimed.partitionId()));
        ReplyHeader.OFFSET.set(response, Long.toString(claimed.grant().offsets()[0]));
        ReplyHeader.DELIVERY_COUNT.set(
                response, Integer.toString(claimed.grant().deliveries()[0]));
        setBytes(response, ReplyHeader.KEY, ReplyHeader.KEY_BASE64, attributes.key());
        setBytes(
                response,
                ReplyHeader.CONTENT_TYPE,
                ReplyHeader.CONTENT_TYPE_BASE64,
                attributes.contentType() == null
                        ? null
                        : attributes.contentType().getBytes(UTF_8));
        ReadEventsHandler.describeDownload(claimed.partitionId(), message, response);
        writer.writePayload(message, response.getOutputStream());
    }

    /** As it is if that is text that a header can carry, else as base64 under a longer name. */
    private static void setBytes(
            HttpServletResponse response, ReplyHeader asText, ReplyHeader asBase64, byte @Nullable [] value) {
        if (value == null) {
            return;
        }
        String chars = new String(value, ISO_8859_1);
        if (value.length > HEADER_MAX_BYTES) {
            Warning.HEADER_TOO_LONG.add(
                    response,
                    asText.wireName() + " is left out, because it has more than " + HEADER_MAX_BYTES
                            + " bytes. Claim as JSON to get it.");
        } else if (Utf8.isWellFormed(value) && !NOT_FOR_A_HEADER.matcher(chars).find()) {
            asText.set(response, chars);
        } else {
            asBase64.set(response, Base64.getEncoder().encodeToString(value));
        }
    }
}

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.edge;

import io.keptlog.access.Caller;
import io.keptlog.domain.ComputePlaces;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.LongComputation;
import io.keptlog.domain.ReplyMemory;
import io.keptlog.domain.catalog.CallerCheck;
import io.keptlog.http.edge.BoundedRequest.Bounds;
import io.keptlog.http.edge.BoundedRequest.LineLength;
import io.keptlog.http.edge.BoundedRequest.SizeAndSpeed;
import io.keptlog.http.edge.FastRoute.Body;
import io.keptlog.http.headers.ReplyHeader;
import io.keptlog.service.definitions.DefinitionsFile;
import jakarta.servlet.FilterChain;
import jakarta.servlet.ServletException;
import jakarta.servlet.http.HttpFilter;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import java.io.Closeable;
import java.io.IOException;
import java.util.Collections;
import java.util.concurrent.Semaphore;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import org.springframework.http.HttpHeaders;

/**
 * Admits requests while the server has room for them. Until it has ended, each request of a user or an inbox counts in the {@link RequestBudget}, and its
 * body has a share of it. Its reply draws on {@link ReplyMemory}. Requests without credentials reach only public paths; their bodies must be small and fast,
 * and need no share. Refused requests get 413, 415 (a content coding that is not offered), 429 or 503 before anything is read or stored.
 */
final class AdmissionFilter extends HttpFilter {
    private static final String NDJSON = "application/x-ndjson";
    /** Such a body is part of the price of its request. Otherwise each claim that waits with <code>{}</code> would keep 32 KiB from writers. */
    private static final int FREE_BODY_BYTES = 16;
    /** Room for the largest file with the escapes of JSON, and for its variables. */
    private static final long DEFINITIONS_BODY_BYTES = 3L * DefinitionsFile.MAX_BYTES;

    private static final long JOB_VALUES_BODY_BYTES = 2 << 20;
    private static final Pattern DECLARATION =
            Pattern.compile(ApiPaths.GROUP.replaceAll("\\{\\w+}", "[^/]+") + ApiPaths.DECLARE);

    private final HttpSettings settings;
    private final RequestBudget budget;
    private final ComputePlaces places;
    private final Semaphore longReplies = new Semaphore(Runtime.getRuntime().availableProcessors());

    AdmissionFilter(HttpSettings settings, RequestBudget budget, ComputePlaces places) {
        this.settings = settings;
        this.budget = budget;
        this.places = places;
    }

    @Override
    protected void doFilter(HttpServletRequest request, HttpServletResponse direct, FilterChain chain)
            throws ServletException, IOException {
        var check = (RequestCallerCheck) request.getAttribute(RequestCallerCheck.ATTRIBUTE);
        check.admit(Caller.current().orElse(null));
        check.rememberPermissions();
        admit(check, Body.SMALL, request, direct, chain);
    }

    void admit(
            RequestCallerCheck check,
            Body kind,
            HttpServletRequest request,
            HttpServletResponse direct,
            FilterChain chain)
            throws ServletException, IOException {
        if (kind == Body.MESSAGES || kind == Body.EVENTS) {
            // The reply is short and needs no pacing.
            count(check, kind, request, direct, chain);
            return;
        }
        // Otherwise each answer of a shared request could wait for a second behind slow reads.
        Semaphore permits = kind == Body.CALLS ? new Semaphore(1) : longReplies;
        try (var paced = new PacedResponse(direct, permits, System::nanoTime)) {
            count(check, kind, request, paced, chain);
        }
    }

    private void count(
            RequestCallerCheck check,
            Body kind,
            HttpServletRequest request,
            HttpServletResponse response,
            FilterChain chain)
            throws ServletException, IOException {
        Caller caller = check.caller();
        if (caller == null) {
            serve(check, kind, request, response, chain);
            return;
        }
        try {
            if (budget.enter(caller.share(), caller.inbox())) {
                HttpProtocol.countsForUser(true);
                serveWithPlaces(caller.share(), check, kind, request, response, chain);
            } else {
                ErrorWriter.refuse(request, response, budget.tooManyRequests());
            }
        } finally {
            HttpProtocol.countsForUser(false);
            budget.leave(caller.share(), caller.inbox());
        }
    }

    /** Serves the request with its check and its reply memory as the current ones, and so that its long computations wait in the caller's line for a place. */
    private void serveWithPlaces(
            int share,
            RequestCallerCheck check,
            Body kind,
            HttpServletRequest request,
            HttpServletResponse response,
            FilterChain chain)
            throws ServletException, IOException {
        try (ReplyMemory memory = budget.replies().forRequestOf(share)) {
            LongComputation.forUser(places, share)
                    .where(ReplyMemory.CURRENT, memory)
                    .where(CallerCheck.CURRENT, check)
                    .call(() -> {
                        serve(check, kind, request, response, chain);
                        return true;
                    });
        } catch (ServletException | IOException | RuntimeException e) {
            throw e;
        } catch (Exception e) {
            // The compiler infers Exception for a call that throws two kinds of checked exceptions.
            throw new ServletException(e);
        }
    }

    private void serve(
            RequestCallerCheck check,
            Body kind,
            HttpServletRequest request,
            HttpServletResponse response,
            FilterChain chain)
            throws ServletException, IOException {
        Admitted admitted;
        try {
            admitted = checkBody(check, kind, request, response);
        } catch (KeptlogException e) {
            ErrorWriter.refuse(request, response, e);
            return;
        }
        try (admitted) {
            chain.doFilter(admitted.request(), response);
        }
    }

    /** A request whose body is limited while it is read, and its share of the memory for bodies; null if it needs none. */
    private record Admitted(
            HttpServletRequest request, @Nullable Closeable share) implements Closeable {
        @Override
        public void close() throws IOException {
            if (share != null) {
                share.close();
            }
        }
    }

    private Admitted checkBody(
            RequestCallerCheck check, Body kind, HttpServletRequest request, HttpServletResponse response)
            throws IOException {
        Caller caller = check.caller();
        boolean produce = kind == Body.MESSAGES || kind == Body.EVENTS;
        boolean messages = caller != null && produce;
        ContentCoding coding = hasBody(request) ? coding(request, response, messages) : null;
        if (caller != null && (kind == Body.EVENTS || kind == Body.SIGNED || kind == Body.CALLS)) {
            // The handler admits the body, because the query or the action decides how it is read.
            var body = new MessageBody(request, coding, settings, budget, caller);
            return new Admitted(body, body);
        }
        if (!hasBody(request)) {
            return new Admitted(request, null);
        }
        long declared = request.getContentLengthLong();
        if (caller != null && produce && (coding != null || (declared >= 0 && !isLines(request)))) {
            var body = new MessageBody(request, coding, settings, budget, caller);
            if (isLines(request)) {
                body.admitWatchedLines();
            } else {
                body.admitWhole();
            }
            return new Admitted(body, body);
        }
        if (caller != null && produce && isLines(request)) {
            // An ndjson body may be endless and slow, because somebody may pipe a log into it. It needs little memory
            // unless a line is long.
            long held = Math.min(settings.inFlightBytes(), RequestBudget.heldByLines(declared));
            RequestBudget.Share share = budget.take(caller.share(), held, true);
            long heldByLongest = RequestBudget.heldBy(settings.requestBodyBytes());
            return new Admitted(new BoundedRequest(request, new LineLength(() -> share.growTo(heldByLongest))), share);
        }
        boolean definitions = caller != null && request.getRequestURI().equals(ApiPaths.DEFINITIONS);
        boolean declaration = caller != null && !produce && isDeclaration(request.getRequestURI());
        Bounds bounds = definitions || declaration
                ? largerBounds(
                        DEFINITIONS_BODY_BYTES,
                        definitions
                                ? "A request with definitions can have at most %d bytes. Split the file."
                                : "A declaration can have at most %d bytes. Give its schedules smaller payloads.")
                : caller != null && kind == Body.JOB_VALUES
                        ? largerBounds(
                                JOB_VALUES_BODY_BYTES,
                                "A request with results or progress can have at most %d bytes. Send fewer at a time.")
                        : boundsOf(caller, produce);
        if (declared > bounds.maxBytes()) {
            throw bounds.tooLarge();
        }
        // A body of unknown length can be as large as the maximum.
        long held = RequestBudget.heldBy(declared < 0 ? bounds.maxBytes() : declared);
        if (definitions || ((declaration || kind == Body.JOB_VALUES) && declared > settings.plainBodyBytes())) {
            // Its text is also held as a string, in a buffer of the parser and in the tree.
            held = Math.min(3 * held, budget.largestShare());
        }
        boolean free = !produce && declared >= 0 && declared <= FREE_BODY_BYTES;
        var bounded = new BoundedRequest(request, new SizeAndSpeed(bounds, System::nanoTime));
        // The handlers of messages and of secret URLs check their callers again themselves.
        if (!produce && (caller == null || caller.url() == null)) {
            check.rememberPermissions();
            bounded = new BoundedRequest(bounded, check);
        }
        RequestBudget.Share share = caller == null || free ? null : budget.take(caller.share(), held, produce);
        if (share != null && kind == Body.JOB_VALUES) {
            RequestBudget.allowEarlyRelease(request, share);
        }
        return new Admitted(bounded, share);
    }

    /** Claims pass here too, so the cheap test comes first. */
    private static boolean isDeclaration(String path) {
        return path.endsWith(ApiPaths.DECLARE) && DECLARATION.matcher(path).matches();
    }

    /** @param rule the reason for a refusal, with a place for the limit */
    private Bounds largerBounds(long bytes, String rule) {
        long max = Math.max(bytes, settings.plainBodyBytes());
        return settings.requestBodyBytes() <= max
                ? Bounds.ofBody(settings.requestBodyBytes())
                : new Bounds(max, BoundedRequest.BODY_GRACE_MILLIS, rule.replace("%d", Long.toString(max)));
    }

    private Bounds boundsOf(@Nullable Caller caller, boolean produce) {
        if (caller == null) {
            return Bounds.ANONYMOUS;
        }
        return produce || settings.requestBodyBytes() <= settings.plainBodyBytes()
                ? Bounds.ofBody(settings.requestBodyBytes())
                : Bounds.ofPlainBody(settings.plainBodyBytes());
    }

    private static boolean hasBody(HttpServletRequest request) {
        return request.getContentLengthLong() > 0 || request.getHeader(HttpHeaders.TRANSFER_ENCODING) != null;
    }

    /**
     * Null for a body that is not compressed.
     *
     * @param messages only such bodies may be compressed
     */
    private static @Nullable ContentCoding coding(
            HttpServletRequest request, HttpServletResponse response, boolean messages) {
        if (request.getHeader(HttpHeaders.CONTENT_ENCODING) == null) {
            return null;
        }
        String encoding = ContentCoding.withoutIdentity(
                String.join(",", Collections.list(request.getHeaders(HttpHeaders.CONTENT_ENCODING))));
        if (encoding.isEmpty()) {
            return null;
        }
        return ContentCoding.parse(encoding).filter(coding -> messages).orElseThrow(() -> {
            ReplyHeader.ACCEPT_ENCODING.set(response, messages ? ContentCoding.ALL : "identity");
            return new KeptlogException(
                    ErrorCode.UNSUPPORTED_MEDIA_TYPE,
                    messages
                            ? "Content-Encoding must be one of " + ContentCoding.ALL + "."
                            : "The body must not be compressed: remove the Content-Encoding header.",
                    "content-encoding");
        });
    }

    private static boolean isLines(HttpServletRequest request) {
        String type = request.getContentType();
        return type != null && type.regionMatches(true, 0, NDJSON, 0, NDJSON.length());
    }
}

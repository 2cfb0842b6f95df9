// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.edge;

import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.http.headers.ReplyHeader;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import java.io.IOException;
import java.util.LinkedHashMap;
import java.util.Set;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import org.springframework.http.HttpHeaders;
import org.springframework.http.MediaType;
import tools.jackson.databind.json.JsonMapper;

/**
 * Turns errors into responses. Every error response has the same body: {@code id}, {@code code}, {@code reason} and {@code field}, and what this error
 * adds. It is written without Spring's converters, because errors also happen before and outside of Spring MVC.
 */
public final class ErrorWriter {
    private static final Pattern EVENTS = Pattern.compile("/streams/[^/]+/topics/[^/]+/events(/.*)?");

    private static final String OBSERVER = Observer.class.getName();

    private static final String SIGNED_ROUTE = SignedRoute.class.getName();

    private static final String OUTAGE = ErrorWriter.class.getName() + ".outage";
    private static final Set<ErrorCode> DENIALS = Set.of(
            ErrorCode.UNAUTHENTICATED,
            ErrorCode.UNAUTHORIZED,
            ErrorCode.INVALID_CREDENTIALS,
            ErrorCode.USER_INACTIVE,
            ErrorCode.INVALID_PERSONAL_ACCESS_TOKEN);

    private ErrorWriter() {}

    /** An old catalog may lack the caller's token or permission, and a client that is denied does not try again. */
    static void replaceDenialsBy(KeptlogException outage, HttpServletRequest request) {
        request.setAttribute(OUTAGE, outage);
    }

    /** Returns whether the request goes on although this broker has failed to get a current catalog for it. */
    public static boolean isInOutage(HttpServletRequest request) {
        return request.getAttribute(OUTAGE) != null;
    }

    /** Lets the route write the errors of this request. */
    static void leaveTo(SignedRoute route, HttpServletRequest request) {
        request.setAttribute(SIGNED_ROUTE, route);
    }

    public interface Observer {
        void refused(KeptlogException error);
    }

    /** Tells the observer if this request is answered with an error, before the client gets it. */
    public static void observe(HttpServletRequest request, Observer observer) {
        request.setAttribute(OBSERVER, observer);
    }

    /** Answers a request that no controller has seen. */
    static void refuse(HttpServletRequest request, HttpServletResponse response, KeptlogException error)
            throws IOException {
        RequestId.echo(request, response);
        write(request, response, error);
    }

    /** Apache Iggy answers most of its errors with 400. A code that Iggy does not have uses its HTTP status as the id. */
    public static int status(ErrorCode code) {
        return switch (code) {
            case UNAUTHENTICATED, ACCESS_TOKEN_MISSING, INVALID_PERSONAL_ACCESS_TOKEN -> 401;
            case UNAUTHORIZED -> 403;
            case RESOURCE_NOT_FOUND,
                    CLIENT_NOT_FOUND,
                    STREAM_ID_NOT_FOUND,
                    TOPIC_ID_NOT_FOUND,
                    PARTITION_NOT_FOUND,
                    CONSUMER_OFFSET_NOT_FOUND,
                    SEGMENT_NOT_FOUND,
                    CONSUMER_GROUP_ID_NOT_FOUND,
                    CONSUMER_GROUP_NAME_NOT_FOUND -> 404;
            case TRANSIENT_NOT_COMMITTED, TRANSIENT_NOT_ACCEPTED, DEFERRED_POLL_CAPACITY_EXCEEDED -> 503;
            default -> code.id() >= 400 && code.id() < 600 ? code.id() : 400;
        };
    }

    /** Replaces the whole reply, whatever the request accepts. Does nothing when a part of the reply has already been sent. */
    static void write(HttpServletRequest request, HttpServletResponse response, KeptlogException thrown)
            throws IOException {
        if (response.isCommitted()) {
            return;
        }
        KeptlogException error =
                request.getAttribute(OUTAGE) instanceof KeptlogException outage && DENIALS.contains(thrown.code())
                        ? KeptlogException.retryable(
                                outage.code(),
                                outage.reason() + " By the users that it knew last, it would refuse this request: "
                                        + thrown.reason(),
                                1)
                        : thrown;
        if (request.getAttribute(OBSERVER) instanceof Observer observer) {
            observer.refused(error);
        }
        MessageBody.releaseFor(request);
        response.resetBuffer();
        RequestId.ensure(response);
        if (error.retryAfterSeconds() > 0) {
            ReplyHeader.RETRY_AFTER.set(response, Integer.toString(error.retryAfterSeconds()));
        }
        if (request.getAttribute(SIGNED_ROUTE) instanceof SignedRoute route) {
            route.refuse(request, response, error);
            response.flushBuffer();
            return;
        }
        int status = status(error.code());
        response.setStatus(status);
        response.setContentType(MediaType.APPLICATION_JSON_VALUE);
        if (status == 401) {
            ReplyHeader.WWW_AUTHENTICATE.set(response, "Bearer");
            if (wantsBasicChallenge(request)) {
                ReplyHeader.WWW_AUTHENTICATE.add(response, "Basic realm=\"Keptlog\", charset=\"UTF-8\"");
            }
        }
        byte[] body = toJson(
                error,
                isDeferredPoll(request)
                        ? deferredPollId(error.code())
                        : error.code().id());
        response.setContentLength(body.length);
        response.getOutputStream().write(body);
        response.flushBuffer();
    }

    /** Some senders of events send the credentials of their URL only when asked. A page with an outdated token must not open a login dialog. */
    private static boolean wantsBasicChallenge(HttpServletRequest request) {
        String path = request.getRequestURI();
        String credentials = request.getHeader(HttpHeaders.AUTHORIZATION);
        boolean pageWithToken =
                credentials != null && credentials.startsWith("Bearer ") && request.getHeader("Sec-Fetch-Site") != null;
        return path != null && EVENTS.matcher(path).matches() && !pageWithToken;
    }

    /** A request that Tomcat could not parse has no path. */
    private static boolean isDeferredPoll(HttpServletRequest request) {
        String path = request.getRequestURI();
        return path != null && path.endsWith(ApiPaths.DEFERRED_POLL);
    }

    /**
     * Iggy's client repeats a deferred poll only for the ids 58 and 90. After a 429 with another id it cannot tell whether the poll has stored
     * an offset, and blocks the partition.
     */
    private static int deferredPollId(ErrorCode code) {
        if (code.id() == 503) {
            return ErrorCode.TRANSIENT_NOT_ACCEPTED.id();
        }
        return code.id() == 429 && code != ErrorCode.TOO_MANY_LOGIN_ATTEMPTS
                ? ErrorCode.DEFERRED_POLL_CAPACITY_EXCEEDED.id()
                : code.id();
    }

    /** The body of the error response. */
    public static byte[] toJson(KeptlogException error) {
        return toJson(error, error.code().id());
    }

    private static byte[] toJson(KeptlogException error, int id) {
        var body = new LinkedHashMap<String, @Nullable Object>();
        body.put("id", id);
        body.put("code", error.code().code());
        body.put("reason", error.reason());
        body.put("field", error.field());
        body.putAll(error.details());
        return JsonMapper.shared().writeValueAsBytes(body);
    }
}

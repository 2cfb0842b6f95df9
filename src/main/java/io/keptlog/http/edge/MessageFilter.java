// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.edge;

import io.keptlog.access.Authenticator;
import io.keptlog.domain.KeptlogException;
import io.keptlog.http.edge.MessageRequests.Route;
import jakarta.servlet.FilterChain;
import jakarta.servlet.ServletException;
import jakarta.servlet.http.HttpFilter;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.Map;
import org.springframework.http.HttpHeaders;
import org.springframework.security.core.context.SecurityContextHolder;
import org.springframework.security.web.firewall.RequestRejectedException;
import org.springframework.web.servlet.HandlerMapping;
import org.springframework.web.util.UriUtils;

/**
 * Takes produce, poll and claims, which are nearly all requests, straight to their controller. It runs before all other filters and applies the same
 * checks in the same order: the path, the origin, the caller, and whether there is room. What it leaves out is what Spring adds around them
 * (docs/performance.md). All other requests, and paths that the firewall refuses, go on to the other filters.
 */
final class MessageFilter extends HttpFilter {
    private static final String STREAMS = "/streams/";
    private static final String TOPICS = "/topics/";

    private final PathFirewall firewall = new PathFirewall();
    private final CrossOrigin origins;
    private final Authenticator authenticator;
    private final AdmissionFilter admission;
    private final ErrorAdvice errors;
    private final MessageRequests handler;
    private final MessageRequests.Times times;

    MessageFilter(
            CrossOrigin origins,
            Authenticator authenticator,
            AdmissionFilter admission,
            ErrorAdvice errors,
            MessageRequests handler,
            MessageRequests.Times times) {
        this.origins = origins;
        this.authenticator = authenticator;
        this.admission = admission;
        this.errors = errors;
        this.handler = handler;
        this.times = times;
    }

    @Override
    protected void doFilter(HttpServletRequest request, HttpServletResponse response, FilterChain chain)
            throws ServletException, IOException {
        String path = request.getRequestURI();
        boolean get = request.getMethod().equals("GET");
        boolean post = request.getMethod().equals("POST");
        Route route = get || post ? Route.of(path) : null;
        String[] claim = null;
        if (route == null && post && topicEnd(path) > 0) {
            claim = path.substring(topicEnd(path) + 1).split("/", -1);
            route = Route.ofClaim(claim);
        }
        if (route == null || isRefused(request)) {
            chain.doFilter(request, response);
            return;
        }
        long startNanos = System.nanoTime();
        Throwable failure = null;
        try {
            request.setAttribute(
                    HandlerMapping.URI_TEMPLATE_VARIABLES_ATTRIBUTE,
                    claim == null ? variables(path) : variables(path, claim));
            if (origins.allow(request, response)) {
                SecurityConfiguration.HEADERS.writeHeaders(request, response);
                authenticated(get, route, request, response);
            }
        } catch (Throwable e) {
            failure = e;
            throw e;
        } finally {
            SecurityContextHolder.clearContext();
            times.record(get, route.pattern(), response.getStatus(), failure, System.nanoTime() - startNanos);
        }
    }

    private void authenticated(boolean get, Route route, HttpServletRequest request, HttpServletResponse response)
            throws ServletException, IOException {
        try {
            authenticator
                    .authenticate(request.getHeader(HttpHeaders.AUTHORIZATION), request.getRemoteAddr())
                    .enter();
        } catch (KeptlogException e) {
            ErrorWriter.refuse(request, response, e);
            return;
        }
        admission.doFilter(request, response, (admitted, reply) -> {
            var ownRequest = (HttpServletRequest) admitted;
            var ownResponse = (HttpServletResponse) reply;
            try {
                handler.handle(get, route, ownRequest, ownResponse);
            } catch (Exception e) {
                errors.answer(e, ownRequest, ownResponse);
            } catch (Error e) {
                errors.answer(new ServletException("The request failed.", e), ownRequest, ownResponse);
            }
        });
    }

    /** Only paths with unusual characters need the firewall. */
    private boolean isRefused(HttpServletRequest request) {
        if (isPlain(request.getRequestURI())) {
            return false;
        }
        try {
            firewall.getFirewalledRequest(request);
            return false;
        } catch (RequestRejectedException e) {
            return true;
        }
    }

    /** Whether the path has only letters, digits, hyphens, underscores and slashes, which can be read in one way only. */
    private static boolean isPlain(String path) {
        for (int i = 0; i < path.length(); i++) {
            char c = path.charAt(i);
            if ((c < 'a' || c > 'z')
                    && (c < '0' || c > '9')
                    && (c < 'A' || c > 'Z')
                    && c != '/'
                    && c != '-'
                    && c != '_') {
                return false;
            }
        }
        return true;
    }

    /** Where the topic's name ends in a path below a topic; −1 for any other path. */
    static int topicEnd(String path) {
        int streamEnd = path.startsWith(STREAMS) ? path.indexOf('/', STREAMS.length()) : -1;
        if (streamEnd <= STREAMS.length() || !path.startsWith(TOPICS, streamEnd)) {
            return -1;
        }
        int topic = streamEnd + TOPICS.length();
        int topicEnd = path.indexOf('/', topic);
        return topicEnd > topic ? topicEnd : -1;
    }

    /** The variables of a path that has a {@link Route}. */
    static Map<String, String> variables(String path) {
        int streamEnd = path.indexOf('/', STREAMS.length());
        return Map.of(
                "stream_id", decoded(path.substring(STREAMS.length(), streamEnd)),
                "topic_id", decoded(path.substring(streamEnd + TOPICS.length(), topicEnd(path))));
    }

    private static Map<String, String> variables(String path, String[] claim) {
        var variables = new HashMap<>(variables(path));
        variables.put("group_id", decoded(claim[1]));
        if (claim.length > 3) {
            variables.put("claim_id", decoded(claim[3]));
        }
        return variables;
    }

    private static String decoded(String segment) {
        return segment.indexOf('%') < 0 ? segment : UriUtils.decode(segment, StandardCharsets.UTF_8);
    }
}

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.edge;

import jakarta.servlet.FilterChain;
import jakarta.servlet.ServletException;
import jakarta.servlet.http.HttpFilter;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import java.io.IOException;
import java.util.List;
import org.springframework.http.HttpHeaders;
import org.springframework.security.core.context.SecurityContextHolder;
import org.springframework.web.cors.CorsUtils;

/**
 * Takes the requests for inboxes and read links to their {@link SecretRoute}. No other filter sees them, so their secrets reach no log, metric or
 * trace, and their {@code Authorization} header means nothing. Pages of any origin may call them, because only somebody who has the URL can.
 */
final class SecretUrlFilter extends HttpFilter {
    private static final String PREFLIGHT_CACHED_SECONDS = "3600";

    private final List<SecretRoute> routes;
    private final AdmissionFilter admission;
    private final ErrorAdvice errors;
    private final FastRoutes.Times times;

    SecretUrlFilter(List<SecretRoute> routes, AdmissionFilter admission, ErrorAdvice errors, FastRoutes.Times times) {
        this.routes = routes;
        this.admission = admission;
        this.errors = errors;
        this.times = times;
    }

    @Override
    protected void doFilter(HttpServletRequest request, HttpServletResponse response, FilterChain chain)
            throws ServletException, IOException {
        for (SecretRoute route : routes) {
            if (request.getRequestURI().startsWith(route.prefix())) {
                measure(route, request, response);
                return;
            }
        }
        chain.doFilter(request, response);
    }

    private void measure(SecretRoute route, HttpServletRequest request, HttpServletResponse response)
            throws IOException {
        long startNanos = System.nanoTime();
        Throwable failure = null;
        try {
            answer((same, reply) -> serve(route, same, reply), request, response);
        } catch (Throwable e) {
            failure = e;
            throw e;
        } finally {
            SecurityContextHolder.clearContext();
            boolean sends =
                    request.getMethod().equals("POST") || request.getMethod().equals("PUT");
            times.record(
                    !sends, route.prefix() + "{secret}", response.getStatus(), failure, System.nanoTime() - startNanos);
        }
    }

    private void serve(SecretRoute route, HttpServletRequest request, HttpServletResponse response) throws IOException {
        SecurityConfiguration.HEADERS.writeHeaders(request, response);
        RequestId.echo(request, response);
        response.setHeader("Referrer-Policy", "no-referrer");
        response.setHeader(HttpHeaders.ACCESS_CONTROL_ALLOW_ORIGIN, "*");
        response.setHeader(HttpHeaders.ACCESS_CONTROL_EXPOSE_HEADERS, "*");
        // Also for a wrong secret, so that the page can read the error.
        if (CorsUtils.isPreFlightRequest(request)) {
            response.setHeader(HttpHeaders.ACCESS_CONTROL_ALLOW_METHODS, route.methods());
            response.setHeader(HttpHeaders.ACCESS_CONTROL_ALLOW_HEADERS, "*, Authorization");
            response.setHeader(HttpHeaders.ACCESS_CONTROL_MAX_AGE, PREFLIGHT_CACHED_SECONDS);
            return;
        }
        String rest = request.getRequestURI().substring(route.prefix().length());
        int end = rest.contains("/") ? rest.indexOf('/') : rest.length();
        route.serve(rest.substring(0, end), rest.substring(end), request, response, (caller, body, handler) -> {
            caller.enter();
            try {
                admission.admit(
                        body,
                        request,
                        response,
                        (admitted, reply) ->
                                answer(handler, (HttpServletRequest) admitted, (HttpServletResponse) reply));
            } catch (ServletException e) {
                errors.answer(e, request, response);
            }
        });
    }

    private void answer(SecretRoute.Handler handler, HttpServletRequest request, HttpServletResponse response)
            throws IOException {
        try {
            handler.handle(request, response);
        } catch (Exception e) {
            errors.answer(e, request, response);
        } catch (Error e) {
            errors.answer(new ServletException("The request failed.", e), request, response);
        }
    }
}

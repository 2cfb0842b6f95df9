// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.edge;

import io.keptlog.access.Authenticator;
import io.keptlog.domain.KeptlogException;
import io.keptlog.http.edge.FastRoutes.Route;
import jakarta.servlet.FilterChain;
import jakarta.servlet.ServletException;
import jakarta.servlet.http.HttpFilter;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import java.io.IOException;
import org.springframework.http.HttpHeaders;
import org.springframework.security.core.context.SecurityContextHolder;
import org.springframework.security.web.firewall.RequestRejectedException;
import org.springframework.web.servlet.HandlerInterceptor;
import org.springframework.web.servlet.HandlerMapping;

/**
 * Takes produce, poll and claims, which are nearly all requests, straight to their controller. It runs before all other filters and applies the same
 * checks in the same order: the path, the origin, the caller, and whether there is room. What it leaves out is what Spring adds around them
 * (docs/reference/performance.md). All other requests, and paths that the firewall refuses, go on to the other filters.
 */
final class MessageFilter extends HttpFilter {
    private final PathFirewall firewall = new PathFirewall();
    private final CrossOrigin origins;
    private final Authenticator authenticator;
    private final AdmissionFilter admission;
    private final ErrorAdvice errors;
    private final FastRoutes routes;
    private final HandlerInterceptor interceptor;
    private final FastRoutes.Times times;

    MessageFilter(
            CrossOrigin origins,
            Authenticator authenticator,
            AdmissionFilter admission,
            ErrorAdvice errors,
            FastRoutes routes,
            HandlerInterceptor interceptor,
            FastRoutes.Times times) {
        this.origins = origins;
        this.authenticator = authenticator;
        this.admission = admission;
        this.errors = errors;
        this.routes = routes;
        this.interceptor = interceptor;
        this.times = times;
    }

    @Override
    protected void doFilter(HttpServletRequest request, HttpServletResponse response, FilterChain chain)
            throws ServletException, IOException {
        String path = request.getRequestURI();
        boolean get = request.getMethod().equals("GET");
        Route route = routes.find(request.getMethod(), path);
        if (route == null || isRefused(request)) {
            chain.doFilter(request, response);
            return;
        }
        long startNanos = System.nanoTime();
        Throwable failure = null;
        try {
            request.setAttribute(HandlerMapping.URI_TEMPLATE_VARIABLES_ATTRIBUTE, route.variables(path));
            if (origins.allow(request, response)) {
                SecurityConfiguration.HEADERS.writeHeaders(request, response);
                authenticated(route, request, response);
            }
        } catch (Throwable e) {
            failure = e;
            throw e;
        } finally {
            SecurityContextHolder.clearContext();
            int status = request.getAttribute(FastRoutes.METERED_STATUS) instanceof Integer metered
                    ? metered
                    : response.getStatus();
            times.record(get, route.pattern(), status, failure, System.nanoTime() - startNanos);
        }
    }

    private void authenticated(Route route, HttpServletRequest request, HttpServletResponse response)
            throws ServletException, IOException {
        try {
            authenticator
                    .authenticate(request.getHeader(HttpHeaders.AUTHORIZATION), request.getRemoteAddr())
                    .enter();
        } catch (KeptlogException e) {
            ErrorWriter.refuse(request, response, e);
            return;
        }
        admission.admit(route.body(), request, response, (admitted, reply) -> {
            var ownRequest = (HttpServletRequest) admitted;
            var ownResponse = (HttpServletResponse) reply;
            try {
                interceptor.preHandle(ownRequest, ownResponse, route);
                route.handle(ownRequest, ownResponse);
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
}

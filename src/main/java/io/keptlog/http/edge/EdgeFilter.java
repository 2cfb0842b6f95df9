// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.edge;

import io.keptlog.access.Caller;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.catalog.CatalogLease;
import io.keptlog.domain.catalog.RequestLookup;
import jakarta.servlet.FilterChain;
import jakarta.servlet.ServletException;
import jakarta.servlet.http.HttpFilter;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import java.io.IOException;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.springframework.http.HttpHeaders;
import org.springframework.security.core.context.SecurityContextHolder;
import org.springframework.security.web.header.HeaderWriter;
import org.springframework.security.web.header.writers.HstsHeaderWriter;

/**
 * The first filter of every request. If a {@link Router} knows the request, this class admits it, answers its errors and measures it. Any other request
 * goes on to Spring's filters.
 *
 * <p>In a cluster, a request begins only while the broker has its {@link CatalogLease}. That is checked here, before the login and any lookup.
 *
 * <p>A rule for all requests belongs in {@link #applyCommonRules}, or in {@link AdmissionFilter#admit} if it needs the caller. No request reaches a
 * handler without passing both.
 */
final class EdgeFilter extends HttpFilter implements CallDispatcher {
    private static final HeaderWriter HSTS = new HstsHeaderWriter();

    private final List<Router> routers;
    private final CatalogLease lease;
    private final CrossOrigin origins;
    private final AdmissionFilter limits;
    private final ErrorAdvice errors;
    private final FastRoutes.Times times;

    /** @param routers in the order in which they are asked */
    EdgeFilter(
            List<Router> routers,
            CatalogLease lease,
            CrossOrigin origins,
            AdmissionFilter limits,
            ErrorAdvice errors,
            FastRoutes.Times times) {
        this.routers = List.copyOf(routers);
        this.lease = lease;
        this.origins = origins;
        this.limits = limits;
        this.errors = errors;
        this.times = times;
    }

    @Override
    protected void doFilter(HttpServletRequest request, HttpServletResponse response, FilterChain chain)
            throws ServletException, IOException {
        applyCommonRules(request, response);
        for (Router router : routers) {
            Router.Match match = router.match(request);
            if (match != null) {
                serve(router, match, request, response);
                return;
            }
        }
        CatalogUse use = CatalogUse.of(request);
        try {
            long unused = use.require(lease, request);
        } catch (KeptlogException e) {
            if (origins.allow(request, response)) {
                ErrorWriter.refuse(request, response, e);
            }
            return;
        }
        if (use == CatalogUse.CHANGE) {
            try (var confirmed = new ConfirmedReply(response, lease)) {
                chain.doFilter(request, confirmed);
            }
        } else {
            chain.doFilter(request, response);
        }
    }

    @Override
    public void serveCall(HttpServletRequest call, HttpServletResponse answer) throws IOException {
        for (Router router : routers) {
            Router.Match match = router.matchCall(call);
            if (match != null) {
                serve(router, match, call, answer);
                return;
            }
        }
        ErrorWriter.refuse(
                call,
                answer,
                new KeptlogException(
                        ErrorCode.NOT_FOUND,
                        "A call can only send events, claim, or acknowledge, extend or release a claim. Check its path.",
                        "path"));
    }

    private static void applyCommonRules(HttpServletRequest request, HttpServletResponse response) {
        response.setHeader("X-Content-Type-Options", "nosniff");
        response.setHeader(HttpHeaders.CACHE_CONTROL, "no-store");
        HSTS.writeHeaders(request, response);
        RequestId.echo(request, response);
    }

    private void serve(Router router, Router.Match match, HttpServletRequest request, HttpServletResponse response)
            throws IOException {
        long startNanos = System.nanoTime();
        Throwable failure = null;
        try {
            Admission admission = (caller, body, handler) -> admit(caller, body, handler, request, response);
            answer(
                    (same, reply) -> {
                        if (router.begin(same, reply)) {
                            RequestLookup.at(lease.require()).call(() -> {
                                match.endpoint().serve(same, reply, admission);
                                return true;
                            });
                        }
                    },
                    request,
                    response);
        } catch (Throwable e) {
            failure = e;
            throw e;
        } finally {
            SecurityContextHolder.clearContext();
            boolean sends =
                    request.getMethod().equals("POST") || request.getMethod().equals("PUT");
            int status = request.getAttribute(FastRoutes.METERED_STATUS) instanceof Integer metered
                    ? metered
                    : response.getStatus();
            String name = request.getAttribute(FastRoutes.METERED_NAME) instanceof String named ? named : match.name();
            times.record(!sends, name, status, failure, System.nanoTime() - startNanos);
        }
    }

    private void admit(
            @Nullable Caller caller,
            FastRoute.Body body,
            Admission.Handler handler,
            HttpServletRequest request,
            HttpServletResponse response)
            throws IOException {
        if (caller != null) {
            caller.enter();
        }
        try {
            limits.admit(
                    body,
                    request,
                    response,
                    (admitted, reply) -> answer(handler, (HttpServletRequest) admitted, (HttpServletResponse) reply));
        } catch (ServletException e) {
            errors.answer(e, request, response);
        }
    }

    private void answer(Admission.Handler handler, HttpServletRequest request, HttpServletResponse response)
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

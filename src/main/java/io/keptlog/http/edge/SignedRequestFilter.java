// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.edge;

import io.keptlog.access.Caller;
import jakarta.servlet.FilterChain;
import jakarta.servlet.ServletException;
// SPDX-License-Identifier: Apache-2.0
import jakarta.servlet.http.HttpFilter;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import java.io.IOException;
import java.util.List;
import org.springframework.security.core.context.SecurityContextHolder;

/** Takes the requests of a {@link SignedRoute} there. No other filter sees them, because their {@code Authorization} header is no login. */
final class SignedRequestFilter extends HttpFilter {
    private final List<SignedRoute> routes;
    private final AdmissionFilter admission;
    private final ErrorAdvice errors;
    private final FastRoutes.Times times;

    SignedRequestFilter(
            List<SignedRoute> routes, AdmissionFilter admission, ErrorAdvice errors, FastRoutes.Times times) {
        this.routes = routes;
        this.admission = admission;
        this.errors = errors;
        this.times = times;
    }

    @Override
    protected void doFilter(HttpServletRequest request, HttpServletResponse response, FilterChain chain)
            throws ServletException, IOException {
        for (SignedRoute route : routes) {
            String name = route.name(request);
            if (name != null) {
                measure(route, name, request, response);
                return;
            }
        }
        chain.doFilter(request, response);
    }

    private void measure(SignedRoute route, String name, HttpServletRequest request, HttpServletResponse response)
            throws IOException {
        long startNanos = System.nanoTime();
        Throwable failure = null;
        try {
            SecurityConfiguration.HEADERS.writeHeaders(request, response);
            RequestId.echo(request, response);
            ErrorWriter.leaveTo(route, request);
            answer(
                    (same, reply) -> route.serve(same, reply, (caller, handler) -> admit(caller, handler, same, reply)),
                    request,
                    response);
        } catch (Throwable e) {
            failure = e;
            throw e;
        } finally {
            SecurityContextHolder.clearContext();
            times.record(
                    request.getMethod().equals("GET"),
                    name,
                    response.getStatus(),
                    failure,
                    System.nanoTime() - startNanos);
        }
    }

    private void admit(
            Caller caller, SecretRoute.Handler handler, HttpServletRequest request, HttpServletResponse response)
            throws IOException {
        caller.enter();
        try {
            admission.admit(
                    FastRoute.Body.SIGNED,
                    request,
                    response,
                    (admitted, reply) -> answer(handler, (HttpServletRequest) admitted, (HttpServletResponse) reply));
        } catch (ServletException e) {
            errors.answer(e, request, response);
        }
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

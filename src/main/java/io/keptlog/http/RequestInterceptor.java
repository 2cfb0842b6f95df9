// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http;

import io.keptlog.access.AccessControl;
import io.keptlog.access.Caller;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.http.headers.ReplyHeader;
import io.keptlog.service.status.ClientRegistry;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import org.springframework.stereotype.Component;
import org.springframework.web.servlet.HandlerInterceptor;

/**
 * Adds to every request: the header {@code Iggy-View}, an entry in the list of clients, and checks of the parameter
 * {@code consistency} and of preconditions.
 */
@Component
class RequestInterceptor implements HandlerInterceptor {
    /** A single node never changes its view. */
    private static final String VIEW_OF_ONE_NODE = "0";

    private final AccessControl access;
    private final ClientRegistry clients;

    RequestInterceptor(AccessControl access, ClientRegistry clients) {
        this.access = access;
        this.clients = clients;
    }

    @Override
    public boolean preHandle(HttpServletRequest request, HttpServletResponse response, Object handler) {
        Optional<Caller> caller = access.current();
        if (caller.isPresent()) {
            ReplyHeader.VIEW.set(response, VIEW_OF_ONE_NODE);
            clients.seen(caller.get().userId(), request.getRemoteAddr());
            Preconditions.refuseIgnored(request, handler);
        }
        if (request.getQueryString() != null && request.getMethod().equals("GET")) {
            checkConsistency(request.getParameter("consistency"));
        }
        return true;
    }

    /** On a single node, every read satisfies both levels. */
    private static void checkConsistency(@Nullable String consistency) {
        if (consistency != null && !consistency.equals("serializable") && !consistency.equals("linearizable")) {
            throw new KeptlogException(
                    ErrorCode.BAD_REQUEST, "'consistency' must be serializable or linearizable.", "consistency");
        }
    }
}

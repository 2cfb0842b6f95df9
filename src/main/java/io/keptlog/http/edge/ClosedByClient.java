// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.edge;

import io.keptlog.access.SignatureV4;
import jakarta.servlet.ServletException;
import jakarta.servlet.http.HttpServletRequest;
import java.io.IOException;
import java.util.function.BooleanSupplier;
import org.apache.catalina.connector.Request;
import org.apache.catalina.connector.Response;
import org.apache.catalina.valves.ValveBase;
import org.apache.coyote.ActionCode;
import org.springframework.boot.tomcat.servlet.TomcatServletWebServerFactory;
import org.springframework.boot.web.server.WebServerFactoryCustomizer;
import org.springframework.http.HttpHeaders;
import org.springframework.stereotype.Component;

/**
 * Lets a claim, an SQS receive, or a poll that would store an offset, find out whether its client has hung up during the wait. The servlet API
 * cannot tell, and the first write to such a connection succeeds.
 */
public final class ClosedByClient extends ValveBase {
    /** Its value is a BooleanSupplier. */
    public static final String ATTRIBUTE = ClosedByClient.class.getName();

    ClosedByClient() {
        super(true);
    }

    /** Does not wait. False for all other requests. Call it on the request's thread. */
    public static boolean test(HttpServletRequest request) {
        return request.getAttribute(ATTRIBUTE) instanceof BooleanSupplier closed && closed.getAsBoolean();
    }

    @Override
    public void invoke(Request request, Response response) throws IOException, ServletException {
        String query = request.getQueryString();
        if ((query != null
                        && (query.contains("auto_commit=true")
                                || request.getRequestURI().endsWith("/claims")
                                || request.getRequestURI().endsWith("/work")))
                || (request.getRequestURI() != null && request.getRequestURI().endsWith(ApiPaths.CALLS))
                || SignatureV4.isIn(request.getHeader(HttpHeaders.AUTHORIZATION))) {
            request.setAttribute(ATTRIBUTE, (BooleanSupplier) () -> isClosed(request.getCoyoteRequest()));
        }
        getNext().invoke(request, response);
    }

    /** Tomcat reports the end of the input as one available byte, each time. It reports the bytes of a pipelined request only once. */
    private static boolean isClosed(org.apache.coyote.Request request) {
        boolean hasBody = request.getContentLengthLong() > 0 || request.getHeader("Transfer-Encoding") != null;
        if (hasBody && !request.isFinished()) {
            return false;
        }
        request.action(ActionCode.AVAILABLE, true);
        request.action(ActionCode.AVAILABLE, true);
        return request.getAvailable() > 0;
    }

    @Component
    static class Installer implements WebServerFactoryCustomizer<TomcatServletWebServerFactory> {
        @Override
        public void customize(TomcatServletWebServerFactory factory) {
            factory.addEngineValves(new ClosedByClient());
        }
    }
}

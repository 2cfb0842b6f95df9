// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.edge;

import jakarta.servlet.ServletException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicBoolean;
import org.apache.catalina.connector.Request;
import org.apache.catalina.connector.Response;
import org.apache.catalina.valves.ValveBase;
import org.apache.coyote.ActionCode;
import org.apache.tomcat.util.net.ApplicationBufferHandler;

/**
 * Reads and discards the rest of a request body after the response was sent, because the client might otherwise get a connection reset
 * instead of the response. Closes the connection when this takes too long; Tomcat would continue for as long as a byte arrives now and
 * then.
 */
final class UnreadBody extends ValveBase {
    private final long maxNanos;

    UnreadBody(Duration max) {
        super(true);
        maxNanos = max.toNanos();
    }

    @Override
    public void invoke(Request request, Response response) throws IOException, ServletException {
        getNext().invoke(request, response);
        org.apache.coyote.Request body = request.getCoyoteRequest();
        if (request.isAsync() || is(ActionCode.REQUEST_BODY_FULLY_READ, body) || is(ActionCode.IS_ERROR, body)) {
            return;
        }
        response.finishResponse();
        if (!discard(body)) {
            // Closes the connection.
            body.action(ActionCode.DISABLE_SWALLOW_INPUT, null);
        }
    }

    /** IS_ERROR means that the connection will be closed without reading the rest, for example after malformed headers. */
    private static boolean is(ActionCode question, org.apache.coyote.Request body) {
        var answer = new AtomicBoolean();
        body.action(question, answer);
        return answer.get();
    }

    /** @return whether the end was reached */
    private boolean discard(org.apache.coyote.Request body) {
        if (body.hasExpectation()) {
            // The client is still waiting for "100 Continue", which it will not get.
            return false;
        }
        long begun = System.nanoTime();
        var buffer = new Buffer();
        try {
            while (System.nanoTime() - begun < maxNanos) {
                if (body.doRead(buffer) < 0) {
                    return true;
                }
            }
        } catch (IOException e) {
            getContainer().getLogger().debug("The rest of the request body did not arrive.", e);
        }
        return false;
    }

    /** Tomcat provides its own buffer for each read. */
    private static final class Buffer implements ApplicationBufferHandler {
        private ByteBuffer lent = ByteBuffer.allocate(0);

        @Override
        public void setByteBuffer(ByteBuffer buffer) {
            lent = buffer;
        }

        @Override
        public ByteBuffer getByteBuffer() {
            return lent;
        }

        @Override
        public void expand(int size) {}
    }
}

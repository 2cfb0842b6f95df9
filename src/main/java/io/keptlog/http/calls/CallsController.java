// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.calls;

import com.google.common.base.Suppliers;
import io.keptlog.domain.ServiceObserver;
import io.keptlog.http.edge.ApiPaths;
import io.keptlog.http.edge.BufferedReply;
import io.keptlog.http.edge.CallDispatcher;
import io.keptlog.http.edge.ClosedByClient;
import io.keptlog.http.edge.FastRoute;
import io.keptlog.http.edge.HttpSettings;
import io.keptlog.http.edge.MessageBody;
import io.keptlog.http.extras.ChecksExtras;
import io.keptlog.http.extras.Extras;
import io.swagger.v3.oas.annotations.Operation;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.beans.factory.ObjectProvider;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RestController;

/**
 * Runs the calls of a shared request in parallel. Each passes the checks and limits of a request of its own, so this
 * route needs no permission. {@code openapi-base.yaml} describes it.
 */
@RestController
@ChecksExtras
class CallsController {
    private static final Logger LOG = LoggerFactory.getLogger(CallsController.class);
    private static final Extras.Known NO_PARAMETERS = new Extras.Known(Set.of(), List.of());
    private static final int BODY_MAX_BYTES = 2 << 20;
    private static final Duration LINGER = Duration.ofMillis(10);
    /** Claims that wait seldom end together. */
    private static final Duration LINGER_BESIDE_WAITS = Duration.ofMillis(2);

    /** A supplier, because Spring creates the dispatcher after the controllers. */
    private final Supplier<CallDispatcher> dispatcher;

    private final HttpSettings settings;
    private final ServiceObserver observer;

    CallsController(ObjectProvider<CallDispatcher> dispatcher, HttpSettings settings, ServiceObserver observer) {
        this.dispatcher = Suppliers.memoize(dispatcher::getObject);
        this.settings = settings;
        this.observer = observer;
    }

    @Operation(hidden = true)
    @FastRoute(body = FastRoute.Body.CALLS)
    @PostMapping(ApiPaths.CALLS)
    void makeCalls(HttpServletRequest request, HttpServletResponse response) throws IOException {
        Extras.refuseAll(request, NO_PARAMETERS);
        startCalls(request, response).writeAll();
    }

    /** Afterwards, only its own thread refers to a call. */
    private Answers startCalls(HttpServletRequest request, HttpServletResponse response) throws IOException {
        MessageBody body = MessageBody.of(request);
        List<Call> calls =
                CallParser.parse(body.readSigned(Math.min(BODY_MAX_BYTES, settings.requestBodyBytes()), false));
        observer.sharedCalls(calls.size());
        boolean waits = calls.stream().anyMatch(call -> call.parameters().containsKey("wait"));
        var answers = new Answers(request, response, calls, waits ? LINGER_BESIDE_WAITS : LINGER);
        // Without the body around it, so that a refused call does not give back the memory of all.
        var sender = CallRequest.Sender.of((HttpServletRequest) body.getRequest());
        for (int index = 0; index < calls.size(); index++) {
            var call = new CallRequest(calls.get(index), sender);
            var answer = new CallResponse(index, answers);
            call.setAttribute(BufferedReply.ATTRIBUTE, answer);
            call.setAttribute(ClosedByClient.ATTRIBUTE, (BooleanSupplier) answers::isClosedByClient);
            Thread.startVirtualThread(() -> serve(call, answer));
        }
        return answers;
    }

    private void serve(CallRequest call, CallResponse answer) {
        try {
            dispatcher.get().serveCall(call, answer);
        } catch (IOException | RuntimeException | Error e) {
            LOG.error("A call failed, and so did the writing of its error.", e);
            answer.resetBuffer();
            answer.setStatus(HttpServletResponse.SC_INTERNAL_SERVER_ERROR);
        } finally {
            answer.finish();
        }
    }
}

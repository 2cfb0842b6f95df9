// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http;

import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.http.edge.FastRoute;
import io.swagger.v3.oas.annotations.Hidden;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import java.io.IOException;
import java.util.Map;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicInteger;
import org.springframework.boot.test.context.TestComponent;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.PathVariable;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RequestBody;
import org.springframework.web.bind.annotation.RequestParam;
import org.springframework.web.bind.annotation.RestController;

/** Returns what arrived, or the error that was asked for. */
@Hidden
@RestController
@TestComponent
public class EchoController {
    /** Produce requests that have arrived; they are answered when the latch is open. */
    final AtomicInteger entered = new AtomicInteger();

    final CountDownLatch released = new CountDownLatch(1);

    @GetMapping("/echo-header")
    Map<String, String> header(@RequestParam("value") String value, HttpServletResponse response) {
        response.setHeader("Echo", value);
        return Map.of();
    }

    @GetMapping("/echo-client")
    Map<String, String> client(HttpServletRequest request) {
        return Map.of(
                "address", request.getRemoteAddr(), "scheme", request.getScheme(), "host", request.getServerName());
    }

    @PostMapping("/echo-body")
    Map<String, Integer> body(@RequestBody Map<String, Object> body) {
        return Map.of("members", body.size());
    }

    @FastRoute(body = FastRoute.Body.MESSAGES)
    @PostMapping("/echo/messages")
    void messages(HttpServletRequest request, HttpServletResponse response) throws IOException, InterruptedException {
        long length = request.getInputStream().readAllBytes().length;
        entered.incrementAndGet();
        released.await();
        response.setContentType("application/json");
        response.getWriter().write("{\"length\":" + length + "}");
    }

    @GetMapping("/echo-error/{code}")
    void error(@PathVariable("code") ErrorCode code, @RequestParam("retry") int retrySeconds) {
        String reason = "Reason of " + code + ": \"\u20ac\".";
        throw new KeptlogException(code, reason, "echoed", retrySeconds, Map.of(), null);
    }

    @GetMapping("/echo-status/{status}")
    void status(@PathVariable("status") int status, HttpServletResponse response) throws IOException {
        response.sendError(status);
    }

    @GetMapping("/echo-defect")
    void defect() {
        throw new IllegalStateException("secret detail");
    }
}

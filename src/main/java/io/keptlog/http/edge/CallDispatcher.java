// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.edge;

import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import java.io.IOException;

/** Serves one call of a shared request with the checks, limits and meters of a request of its own. Thread-safe. */
public interface CallDispatcher {
    /** Answers with 404 unless the route is {@link FastRoute#shareable}. */
    void serveCall(HttpServletRequest call, HttpServletResponse answer) throws IOException;
}

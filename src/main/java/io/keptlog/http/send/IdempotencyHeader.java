// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.send;

import jakarta.servlet.http.HttpServletRequest;
import org.jspecify.annotations.Nullable;

/** The header {@code Idempotency-Key}, which many clients and gateways still send with the prefix {@code X-}. */
public final class IdempotencyHeader {
    public static final String NAME = "Idempotency-Key";
    private static final String PREFIXED = "X-" + NAME;

    private IdempotencyHeader() {}

    /** Returns the name under which the request has its key, or null if it has none. The standard name takes precedence. */
    public static @Nullable String nameIn(HttpServletRequest request) {
        if (request.getHeader(NAME) != null) {
            return NAME;
        }
        return request.getHeader(PREFIXED) != null ? PREFIXED : null;
    }

    /** Returns the request's key, or null if it has none. */
    public static byte @Nullable [] keyIn(HttpServletRequest request) {
        String name = nameIn(request);
        return name == null ? null : EventRules.idIn(name, request);
    }
}

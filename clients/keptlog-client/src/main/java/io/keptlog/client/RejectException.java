// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import org.jspecify.annotations.Nullable;

/** Thrown by a handler for an event that no retry can help. The event becomes a dead letter, with the message as its reason. */
public class RejectException extends RuntimeException {
    private static final long serialVersionUID = 1;

    public RejectException(String reason) {
        super(reason);
    }

    public RejectException(String reason, @Nullable Throwable cause) {
        super(reason, cause);
    }
}

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client.tasks;

import io.keptlog.client.KeptlogException;
import org.jspecify.annotations.Nullable;

/** A worker cannot work on a queue for a cause of its own, and not because the server has refused it. */
final class CannotStartException extends KeptlogException {
    private static final long serialVersionUID = 1;

    CannotStartException(String why, @Nullable Throwable cause) {
        super("client_error", 0, why, cause);
    }
}

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client.tasks;

import io.keptlog.client.KeptlogException;
import org.jspecify.annotations.Nullable;

/** The job has not ended within the time that its caller has waited. The job goes on. */
public final class JobTimeoutException extends KeptlogException {
    private static final long serialVersionUID = 1;

    JobTimeoutException(String message, @Nullable Throwable cause) {
        super("timeout", 0, message, cause);
    }
}

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client.tasks;

import io.keptlog.client.KeptlogException;
import org.jspecify.annotations.Nullable;

/** The job has finished, but its result has expired, was lost, could not be kept or does not fit its type. */
public final class ResultGoneException extends KeptlogException {
    private static final long serialVersionUID = 1;

    ResultGoneException(String message, @Nullable Throwable cause) {
        super("result_gone", 0, message, cause);
    }
}

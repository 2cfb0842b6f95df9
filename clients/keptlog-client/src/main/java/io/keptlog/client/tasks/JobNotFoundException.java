// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client.tasks;

import io.keptlog.client.KeptlogException;
import java.net.HttpURLConnection;
import org.jspecify.annotations.Nullable;

/** The queue has no such job, or no longer has it. */
public final class JobNotFoundException extends KeptlogException {
    private static final long serialVersionUID = 1;

    JobNotFoundException(@Nullable String message) {
        super("job_not_found", HttpURLConnection.HTTP_NOT_FOUND, message, null);
    }
}

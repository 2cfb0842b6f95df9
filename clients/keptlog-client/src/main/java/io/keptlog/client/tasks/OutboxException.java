// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client.tasks;

import io.keptlog.client.KeptlogException;
import java.sql.SQLException;

/** The database has refused a statement of the {@link Outbox}. The call has sent nothing, so roll its transaction back. */
public final class OutboxException extends KeptlogException {
    private static final long serialVersionUID = 1;

    OutboxException(String message, SQLException cause) {
        super("outbox_failed", 0, message, cause);
    }
}

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client.tasks;

import java.sql.Connection;
import java.sql.SQLException;
import org.jspecify.annotations.Nullable;

/** Shows an {@link Outbox} the transactions of a framework. The Spring Boot starter has one for Spring's. */
public interface TransactionSource {
    /** Returns this thread's transaction on the outbox's database, or null if it has none. */
    @Nullable
    Current current() throws SQLException;

    /** What a call can do with a transaction. */
    enum Phase {
        /** The call's rows join it. */
        WRITABLE,
        /** The call goes straight to the server. */
        READ_ONLY,
        /** It has ended, and its callbacks run. The call's rows get a new transaction. */
        ENDED
    }

    /**
     * @param connection the transaction's. After the end, it is null unless the outbox may commit on it, which spares
     *     the pool a second connection for this thread
     * @param transaction the same object throughout the transaction
     */
    record Current(Phase phase, @Nullable Connection connection, OutboxTransaction transaction) {}
}

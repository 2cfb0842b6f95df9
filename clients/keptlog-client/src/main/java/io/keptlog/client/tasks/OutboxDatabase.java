// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client.tasks;

import io.keptlog.client.tasks.OutboxTable.Location;
import io.keptlog.client.tasks.OutboxTable.Work;
import java.sql.Connection;
import java.sql.SQLException;
import java.sql.SQLFeatureNotSupportedException;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import javax.sql.DataSource;
import org.jspecify.annotations.Nullable;

/** Runs the outbox's statements on a connection of its own or on the caller's, and explains their failures. Thread-safe. */
final class OutboxDatabase implements OutboxTable.Access {
    private final DataSource dataSource;
    private volatile @Nullable OutboxDialect dialect;
    /** Asking costs a statement, so one connection answers for the whole pool. */
    private volatile boolean mayReadDirty = true;
    /** Where the relay has last found the table. */
    private volatile Optional<Location> home = Optional.empty();

    OutboxDatabase(DataSource dataSource) {
        this.dataSource = dataSource;
    }

    /** Borrows a connection for just this work. Each statement commits at once. */
    @Override
    public <T> T run(Work<T> work) {
        try (Connection connection = dataSource.getConnection()) {
            boolean wasManual = !connection.getAutoCommit();
            if (wasManual) {
                connection.setAutoCommit(true);
            }
            try {
                return runOnCommittedRows(connection, work);
            } finally {
                if (wasManual && !connection.isClosed()) {
                    connection.setAutoCommit(false);
                }
            }
        } catch (SQLException e) {
            throw explained(e);
        }
    }

    /** In a pool that allows dirty reads, the relay would send the jobs of a transaction that may still roll back. */
    private <T> T runOnCommittedRows(Connection connection, Work<T> work) throws SQLException {
        if (!mayReadDirty || connection.getTransactionIsolation() != Connection.TRANSACTION_READ_UNCOMMITTED) {
            mayReadDirty = false;
            return work.run(tableOn(connection));
        }
        connection.setTransactionIsolation(Connection.TRANSACTION_READ_COMMITTED);
        try {
            return work.run(tableOn(connection));
        } finally {
            if (!connection.isClosed()) {
                connection.setTransactionIsolation(Connection.TRANSACTION_READ_UNCOMMITTED);
            }
        }
    }

    /**
     * Notes where the relay finds the table. A new thread asks, because a pool may choose by the caller's context.
     *
     * @return whether it has created the table
     */
    boolean prepare(boolean createsTable) {
        Work<Boolean> work = table -> {
            boolean isNew = createsTable && table.createIfMissing();
            home = table.location();
            return isNew;
        };
        Thread.Builder threads =
                Thread.ofPlatform().name("keptlog-outbox-table").daemon().inheritInheritableThreadLocals(false);
        try {
            return CompletableFuture.supplyAsync(() -> run(work), threads::start)
                    .join();
        } catch (CompletionException e) {
            throw e.getCause() instanceof RuntimeException cause ? cause : e;
        }
    }

    /** Refuses a table that no relay reads, such as that of a tenant. A missing one is left to the insert. */
    void requireTableOfRelay(OutboxTable table) throws SQLException {
        Optional<Location> found = table.location();
        if (found.isEmpty() || found.equals(home)) {
            return;
        }
        // The table or the pool may have moved since the relay has looked.
        var _ = prepare(false);
        if (found.equals(home)) {
            return;
        }
        throw new SQLException("This connection has its table keptlog_outbox in another database or schema ("
                + found.get().schema() + ") than the relay, so the job would never be sent. Keep one table that all"
                + " connections share, or do without an outbox (keptlog.client.outbox.enabled=false).");
    }

    /** Runs the work in whichever transaction the connection has. */
    <T> T runOn(Connection connection, Work<T> work) {
        try {
            return work.run(tableOn(connection));
        } catch (SQLException e) {
            throw explained(e);
        }
    }

    /**
     * Runs the work as one transaction, and commits it.
     *
     * @param idle a connection without an open transaction, or null to borrow one
     */
    <T> T runAndCommit(@Nullable Connection idle, Work<T> work) {
        try (Connection borrowed = idle == null ? dataSource.getConnection() : null) {
            return commit(
                    idle != null ? idle : Objects.requireNonNull(borrowed),
                    (Connection connection) -> work.run(tableOn(connection)));
        } catch (SQLException e) {
            throw explained(e);
        }
    }

    Connection borrow() throws SQLException {
        return dataSource.getConnection();
    }

    static <T> T commit(Connection connection, Outbox.Work<T> work) throws SQLException {
        boolean wasAutomatic = connection.getAutoCommit();
        connection.setAutoCommit(false);
        T result;
        try {
            result = work.run(connection);
            connection.commit();
        } catch (SQLException | RuntimeException | Error e) {
            try {
                connection.rollback();
                // Only after the rollback, because turning auto-commit on commits.
                connection.setAutoCommit(wasAutomatic);
            } catch (SQLException later) {
                e.addSuppressed(later);
            }
            throw e;
        }
        connection.setAutoCommit(wasAutomatic);
        return result;
    }

    private OutboxTable tableOn(Connection connection) throws SQLException {
        OutboxDialect known = dialect;
        if (known == null) {
            known = OutboxDialect.of(connection);
            dialect = known;
        }
        return new OutboxTable(connection, known);
    }

    /** Whether waiting will not help, because somebody must create the table or choose another database. */
    boolean isUnusable(OutboxException failure) {
        OutboxDialect known = dialect;
        return failure.getCause() instanceof SQLException cause
                && (cause instanceof SQLFeatureNotSupportedException || (known != null && known.isMissingTable(cause)));
    }

    OutboxException explained(SQLException failure) {
        OutboxDialect known = dialect;
        if (known != null && known.isMissingTable(failure)) {
            return new OutboxException(
                    "The outbox has no table. Create it with this SQL:\n" + String.join(";\n", known.creation()) + ";",
                    failure);
        }
        return new OutboxException("The outbox cannot use its database. " + failure.getMessage(), failure);
    }
}

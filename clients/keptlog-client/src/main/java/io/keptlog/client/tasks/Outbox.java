// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client.tasks;

import io.keptlog.client.tasks.TransactionSource.Current;
import io.keptlog.client.tasks.TransactionSource.Phase;
import java.lang.System.Logger.Level;
import java.sql.Connection;
import java.sql.SQLException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.BiFunction;
import java.util.stream.Gatherers;
import javax.sql.DataSource;
import org.jspecify.annotations.Nullable;

/**
 * Lets jobs commit with the application's data. Inside a transaction, each call of {@link Jobs} that makes or cancels
 * jobs only inserts a row into the table {@code keptlog_outbox}. A relay in this process sends the rows right after the
 * commit, and sweeps up those that other processes have left. Thread-safe.
 *
 * <pre>{@code
 * Outbox outbox = Outbox.builder(dataSource).build();
 * Jobs jobs = client.newJobs().outbox(outbox).build();
 * outbox.transaction(connection -> saveOrder(connection, jobs.send(new Render(7)).id()));
 * }</pre>
 */
public final class Outbox implements AutoCloseable {
    private static final Duration EXIT_TIME = Duration.ofSeconds(5);
    private static final int SUBJECTS_ASKED_MAX = 1_000;

    private final OutboxDatabase database;
    private final @Nullable TransactionSource source;
    private final boolean autoStart;
    private final OutboxRelay relay;
    private final OutboxSweeps sweeps;
    private final ScopedValue<Current> scope = ScopedValue.newInstance();
    private final AtomicReference<@Nullable BiFunction<String, String, RemoteQueue>> queues = new AtomicReference<>();
    private final Thread exitHook = new Thread(this::finish, "keptlog-outbox-exit");
    private final boolean createsTable;
    private volatile boolean isPrepared;
    private volatile boolean hasTriedToPrepare;

    /** Statements of the application, and calls of {@link Jobs} in the same thread. */
    public interface Work<T extends @Nullable Object> {
        T run(Connection connection) throws SQLException;
    }

    private Outbox(Builder settings) {
        database = new OutboxDatabase(settings.dataSource);
        source = settings.source;
        autoStart = settings.autoStart;
        createsTable = settings.createTable;
        relay = new OutboxRelay(
                database, (stream, name) -> Objects.requireNonNull(queues.get()).apply(stream, name));
        sweeps = new OutboxSweeps(database, relay, this::prepareTable);
    }

    /** @param dataSource the application's pool for PostgreSQL, MySQL, MariaDB, SQLite or H2 */
    public static Builder builder(DataSource dataSource) {
        return new Builder(dataSource);
    }

    /** Runs the work in a new transaction, which commits if the work returns, and rolls back if it throws. */
    public <T extends @Nullable Object> T transaction(Work<T> work) throws SQLException {
        var transaction = new OutboxTransaction();
        try (Connection connection = database.borrow()) {
            return OutboxDatabase.commit(connection, open -> {
                try {
                    return within(open, transaction, work);
                } catch (SQLException | RuntimeException | Error e) {
                    transaction.rolledBack();
                    throw e;
                }
            });
        } finally {
            // A commit that has thrown may have happened too.
            transaction.committed();
        }
    }

    /**
     * Lets the work's calls join a transaction that the caller will commit or roll back. The relay finds their rows
     * within a second of the commit. Only the calls of one such work keep their order.
     *
     * @throws IllegalArgumentException if the connection has auto-commit, and so no transaction
     */
    public <T extends @Nullable Object> T join(Connection connection, Work<T> work) throws SQLException {
        if (connection.getAutoCommit()) {
            throw new IllegalArgumentException("The connection has no transaction. Turn its auto-commit off first.");
        }
        var transaction = new OutboxTransaction();
        try {
            return within(connection, transaction, work);
        } finally {
            transaction.leftToCaller();
        }
    }

    private <T extends @Nullable Object> T within(Connection connection, OutboxTransaction transaction, Work<T> work)
            throws SQLException {
        return ScopedValue.where(scope, new Current(Phase.WRITABLE, connection, transaction))
                .call(() -> work.run(connection));
    }

    /** Returns what the last sweep has found, without asking the database. */
    public OutboxStatus status() {
        return sweeps.status();
    }

    /** Creates a missing table, and begins to sweep. Call it only after {@code autoStart(false)} or {@link #stop}. */
    public void start() {
        if (queues.get() != null) {
            tryToPrepareTable();
            sweeps.start();
        }
    }

    /**
     * Like {@link #start}, for an application that may never use jobs. It sweeps a table that exists. Otherwise it
     * leaves the database alone and reports nothing, until a call needs the table.
     */
    public void standBy() {
        if (queues.get() != null) {
            sweeps.standBy();
        }
    }

    /** Ends the sweeps. This process's own transactions are still sent. */
    public void stop() {
        try {
            sweeps.stop();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    /** Sends this process's committed transactions for up to 5 s, and ends all threads. Closing the client does so too. */
    @Override
    public void close() {
        stop();
        finish();
        relay.close();
        try {
            Runtime.getRuntime().removeShutdownHook(exitHook);
        } catch (IllegalStateException exiting) {
            OutboxRelay.LOG.log(Level.TRACE, "The outbox is closed during the exit.", exiting);
        }
    }

    private void finish() {
        try {
            relay.finish(EXIT_TIME);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    /** @param remoteQueues returns the queue of a stream and a name */
    void attach(BiFunction<String, String, RemoteQueue> remoteQueues) {
        if (!queues.compareAndSet(null, remoteQueues)) {
            throw new IllegalStateException("This outbox belongs to another Jobs. Build one for each.");
        }
        Runtime.getRuntime().addShutdownHook(exitHook);
        if (autoStart) {
            start();
        }
    }

    private void prepareTable() {
        if (!isPrepared) {
            if (database.prepare(createsTable)) {
                OutboxRelay.LOG.log(Level.INFO, "The outbox has created its table keptlog_outbox.");
            }
            isPrepared = true;
        }
    }

    /** After a failure, the sweeps report the cause and try again, and a call that needs the table gets its SQL. */
    private void tryToPrepareTable() {
        if (!hasTriedToPrepare) {
            try {
                prepareTable();
            } catch (OutboxException e) {
                OutboxRelay.LOG.log(Level.DEBUG, "The outbox could not prepare its table.", e);
            }
            hasTriedToPrepare = true;
        }
        sweeps.endStandby();
    }

    private @Nullable Current current() {
        try {
            return scope.isBound() ? scope.get() : source == null ? null : source.current();
        } catch (SQLException e) {
            throw database.explained(e);
        }
    }

    /**
     * Whether a call must become rows. That holds in a transaction, and if the call would otherwise overtake a row.
     *
     * @param subjects those of the call's rows
     */
    boolean takes(List<String> subjects) {
        Current current = current();
        return (current != null && current.phase() != Phase.READ_ONLY)
                || subjects.stream()
                        .distinct()
                        .gather(Gatherers.windowFixed(SUBJECTS_ASKED_MAX))
                        .anyMatch(some -> read(table -> table.hasRelated(some)));
    }

    /**
     * Inserts the rows in this thread's transaction, or else commits them in one of their own.
     *
     * @param jobs by the id of their row, the addresses that are to learn where their jobs are stored
     */
    void write(List<OutboxRow> rows, Map<String, List<JobAddress>> jobs) {
        tryToPrepareTable();
        Current current = current();
        if (current != null && current.phase() == Phase.WRITABLE) {
            OutboxTransaction joined = current.transaction();
            var _ = database.runOn(Objects.requireNonNull(current.connection()), table -> {
                // A transaction can turn to another schema between two calls.
                database.requireTableOfRelay(table);
                joined.join(relay, jobs);
                return table.insert(rows, joined.id());
            });
            return;
        }
        var own = new OutboxTransaction();
        own.join(relay, jobs);
        try {
            Connection idle = current != null && current.phase() == Phase.ENDED ? current.connection() : null;
            var _ = database.runAndCommit(idle, table -> {
                database.requireTableOfRelay(table);
                return table.insert(rows, own.id());
            });
        } finally {
            own.committed();
        }
    }

    /** Reads on this thread's connection if it has one, so that it sees its own rows and needs no second connection. */
    <T> T read(OutboxTable.Work<T> work) {
        tryToPrepareTable();
        Current current = current();
        Connection held = current == null ? null : current.connection();
        return held == null ? database.run(work) : database.runOn(held, work);
    }

    /** Whether a row with this {@code tx} cannot commit while this thread waits. */
    boolean isOpenInThisThread(String tx) {
        return relay.isOpenInThisThread(tx);
    }

    /** Sends all committed rows now, and those of this thread's open transaction, which a test may never commit. */
    void flush() {
        try {
            sweeps.sweep(false, () -> false);
        } catch (OutboxException e) {
            // Without a table there are no rows, and each call that needed one has thrown.
            if (database.isUnusable(e)) {
                return;
            }
            throw e;
        }
        List<String> open = relay.openInThisThread();
        Current current = current();
        Connection held = current == null ? null : current.connection();
        if (open.isEmpty() || held == null) {
            return;
        }
        OutboxTable.Access inTransaction = new OutboxTable.Access() {
            @Override
            public <T> T run(OutboxTable.Work<T> work) {
                return database.runOn(held, work);
            }
        };
        var _ = relay.relay(open, inTransaction, new OutboxRound.Pass(false));
    }

    /** The settings of an outbox. */
    public static final class Builder {
        private final DataSource dataSource;
        private @Nullable TransactionSource source;
        private boolean createTable = true;
        private boolean autoStart = true;

        private Builder(DataSource dataSource) {
            this.dataSource = Objects.requireNonNull(dataSource, "dataSource");
        }

        /** Whether the outbox creates a missing table. The default is true. Turn it off if a migration does that. */
        public Builder createTable(boolean creates) {
            createTable = creates;
            return this;
        }

        /** Lets calls join the transactions of a framework. */
        public Builder transactions(TransactionSource transactions) {
            source = Objects.requireNonNull(transactions, "transactions");
            return this;
        }

        /** Whether building the {@link Jobs} calls {@link Outbox#start}. The default is true. */
        public Builder autoStart(boolean starts) {
            autoStart = starts;
            return this;
        }

        /** Does not use the database yet. */
        public Outbox build() {
            return new Outbox(this);
        }
    }
}

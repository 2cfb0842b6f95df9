// SPDX-License-Identifier: Apache-2.0
package io.keptlog.spring;

import io.keptlog.client.tasks.OutboxTransaction;
import io.keptlog.client.tasks.TransactionSource;
import java.lang.ref.WeakReference;
import java.sql.Connection;
import java.sql.SQLException;
import java.sql.SQLFeatureNotSupportedException;
import java.util.Map;
import java.util.WeakHashMap;
import java.util.function.Supplier;
import javax.sql.DataSource;
import org.jspecify.annotations.Nullable;
import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.jdbc.datasource.ConnectionHolder;
import org.springframework.jdbc.datasource.DataSourceTransactionManager;
import org.springframework.jdbc.datasource.DelegatingDataSource;
import org.springframework.jdbc.datasource.SingleConnectionDataSource;
import org.springframework.transaction.TransactionExecution;
import org.springframework.transaction.TransactionExecutionListener;
import org.springframework.transaction.support.AbstractPlatformTransactionManager;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.util.function.SingletonSupplier;

/**
 * Shows the outbox this thread's transaction on the application's {@code DataSource}, under JDBC and JPA alike.
 *
 * <p>During {@code afterCommit}, Spring still reports an active transaction, although it will commit nothing more. Only
 * a callback that was registered before the commit can tell. So this class listens to each transaction manager that is
 * a bean, and follows each of its transactions from the beginning.
 */
final class SpringTransactions implements TransactionSource, BeanPostProcessor, TransactionExecutionListener {
    private static final String JTA_MANAGER = "org.springframework.transaction.jta.JtaTransactionManager";

    private final Supplier<Probe> probe;
    /** Each transaction has a holder of its own, which Spring puts aside while the transaction is suspended. */
    private final ThreadLocal<Map<ConnectionHolder, Followed>> followed = ThreadLocal.withInitial(WeakHashMap::new);

    private volatile boolean hasJta;

    /** @param dataSource is asked late, because a post-processor must not create other beans */
    SpringTransactions(Supplier<DataSource> dataSource) {
        this.probe = SingletonSupplier.of(() -> new Probe(dataSource.get()));
    }

    @Override
    public Object postProcessBeforeInitialization(Object bean, String name) {
        if (bean instanceof AbstractPlatformTransactionManager manager) {
            manager.addListener(this);
            // The class cannot be loaded without the API of JTA.
            for (Class<?> type = bean.getClass(); type != null; type = type.getSuperclass()) {
                if (type.getName().equals(JTA_MANAGER)) {
                    hasJta = true;
                }
            }
        }
        return bean;
    }

    @Override
    public void afterBegin(TransactionExecution execution, @Nullable Throwable failure) {
        if (failure == null
                && execution.isNewTransaction()
                && TransactionSynchronizationManager.isSynchronizationActive()) {
            ConnectionHolder holder = probe.get().holderOfTransaction();
            if (holder != null) {
                followed.get().computeIfAbsent(holder, first -> follow(execution));
            }
        }
    }

    @Override
    public void afterCommit(TransactionExecution execution, @Nullable Throwable failure) {
        forget(execution);
    }

    @Override
    public void afterRollback(TransactionExecution execution, @Nullable Throwable failure) {
        forget(execution);
    }

    /** Spring calls the listeners after all callbacks of the transaction. */
    @SuppressWarnings("ReferenceEquality")
    private void forget(TransactionExecution execution) {
        followed.get().values().removeIf(one -> one.execution.get() == execution);
    }

    private static Followed follow(@Nullable TransactionExecution execution) {
        var transaction = new Followed(execution);
        TransactionSynchronizationManager.registerSynchronization(transaction);
        return transaction;
    }

    @Override
    public @Nullable Current current() throws SQLException {
        ConnectionHolder holder = probe.get().holderOfTransaction();
        if (holder == null) {
            if (hasJta && TransactionSynchronizationManager.isActualTransactionActive()) {
                throw cannotJoin("a transaction of JTA");
            }
            return null;
        }
        if (probe.get().target() instanceof SingleConnectionDataSource) {
            throw cannotJoin("a transaction of a SingleConnectionDataSource");
        }
        Followed transaction = followed.get().get(holder);
        if (transaction == null) {
            // Its manager is no bean.
            if (!TransactionSynchronizationManager.isActualTransactionActive()) {
                throw cannotJoin("a transaction whose manager has turned synchronization off");
            }
            if (!TransactionSynchronizationManager.isSynchronizationActive()) {
                return new Current(Phase.ENDED, null, new OutboxTransaction());
            }
            transaction = follow(null);
            followed.get().put(holder, transaction);
        }
        return transaction.on(holder.getConnection());
    }

    private static IllegalStateException cannotJoin(String what) {
        return new IllegalStateException("A job cannot join " + what + ". Send it with"
                + " SendOptions.outsideTransaction(), or set keptlog.client.outbox.enabled=false.");
    }

    /** One transaction, from its beginning or from its first call of the outbox. */
    private static final class Followed implements TransactionSynchronization {
        /** It is empty if the transaction was not followed from its beginning. A strong one would keep the holder. */
        private final WeakReference<@Nullable TransactionExecution> execution;

        private final boolean isReadOnly = TransactionSynchronizationManager.isCurrentTransactionReadOnly();
        private final OutboxTransaction rows = new OutboxTransaction();
        private boolean hasEnded;
        /** Whether the connection certainly has no transaction of the application, so that the outbox may commit. */
        private boolean isIdle;

        Followed(@Nullable TransactionExecution execution) {
            this.execution = new WeakReference<>(execution);
        }

        Current on(Connection connection) throws SQLException {
            if (!hasEnded) {
                return new Current(isReadOnly ? Phase.READ_ONLY : Phase.WRITABLE, connection, rows);
            }
            Connection idle = isIdle && !connection.isClosed() ? connection : null;
            return new Current(isReadOnly ? Phase.READ_ONLY : Phase.ENDED, idle, rows);
        }

        /** The application's own callbacks must find the transaction ended. */
        @Override
        public int getOrder() {
            return HIGHEST_PRECEDENCE;
        }

        @Override
        public void afterCommit() {
            afterCompletion(STATUS_COMMITTED);
        }

        @Override
        public void afterCompletion(int status) {
            hasEnded = true;
            isIdle = status != STATUS_UNKNOWN && execution.get() != null;
            if (status == STATUS_ROLLED_BACK) {
                rows.rolledBack();
            } else {
                rows.committed();
            }
        }
    }

    /** Begins no transaction. It only reaches what Spring tells the subclasses of its manager. */
    @SuppressWarnings("serial")
    private static final class Probe extends DataSourceTransactionManager {
        /** The superclass looks behind a {@code TransactionAwareDataSourceProxy}. */
        Probe(DataSource dataSource) {
            super(dataSource);
        }

        /**
         * Returns the holder that a manager has bound for its transaction. Outside of one, as in the transaction of
         * another database, {@code JdbcTemplate} binds a holder too. That one is synchronized, unlike those of JPA.
         */
        @Nullable
        ConnectionHolder holderOfTransaction() {
            return TransactionSynchronizationManager.getResource(obtainDataSource()) instanceof ConnectionHolder holder
                            && (!holder.isSynchronizedWithTransaction() || isExistingTransaction(doGetTransaction()))
                    ? holder
                    : null;
        }

        DataSource target() {
            return obtainDataSource();
        }
    }

    /** Returns the pool itself, whose connections never belong to the caller's transaction. */
    DataSource pool() {
        DataSource target = probe.get().target();
        if (!(target instanceof SingleConnectionDataSource)) {
            return target;
        }
        // On that one connection, the relay's statements would commit the application's open transaction.
        return new DelegatingDataSource(target) {
            @Override
            public Connection getConnection() throws SQLException {
                throw new SQLFeatureNotSupportedException("It needs a pool instead of a SingleConnectionDataSource."
                        + " To do without an outbox, set keptlog.client.outbox.enabled=false.");
            }
        };
    }
}

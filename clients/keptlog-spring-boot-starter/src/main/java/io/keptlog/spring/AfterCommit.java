// SPDX-License-Identifier: Apache-2.0
package io.keptlog.spring;

import java.util.Collections;
import java.util.IdentityHashMap;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Function;
import org.apache.commons.logging.Log;
import org.apache.commons.logging.LogFactory;
import org.jspecify.annotations.Nullable;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/** Defers a send until this thread's transaction has committed, and gives it the slot that it had before the commit. The class needs spring-tx, which is optional. */
final class AfterCommit<T> implements TransactionSynchronization {
    private static final Log LOG = LogFactory.getLog(AfterCommit.class);

    private final SendOrder order;
    private final Function<SendOrder.Slot, CompletableFuture<T>> action;
    private final CompletableFuture<T> result = new Result<>();
    /** A rollback to any other savepoint undoes the work that asked for the action. */
    private final Set<Object> laterSavepoints = Collections.newSetFromMap(new IdentityHashMap<>(1));

    private volatile @Nullable Thread transactionThread = Thread.currentThread();
    private volatile SendOrder.@Nullable Slot reserved;

    private AfterCommit(SendOrder order, Function<SendOrder.Slot, CompletableFuture<T>> action) {
        this.order = order;
        this.action = action;
    }

    /** False in a {@code @TransactionalEventListener} that runs after the end of the transaction. */
    static boolean isInTransaction() {
        return TransactionSynchronizationManager.isActualTransactionActive()
                && TransactionSynchronizationManager.isSynchronizationActive();
    }

    /** Also true after the end of the transaction, while its callbacks run. */
    static boolean holdsConnection() {
        return TransactionSynchronizationManager.isActualTransactionActive();
    }

    static boolean mayWrite() {
        return !TransactionSynchronizationManager.isCurrentTransactionReadOnly();
    }

    static @Nullable String transactionName() {
        return TransactionSynchronizationManager.getCurrentTransactionName();
    }

    /** The result is cancelled by a rollback. Cancelling it before the commit drops the action. */
    static <T> CompletableFuture<T> run(SendOrder order, Function<SendOrder.Slot, CompletableFuture<T>> action) {
        var deferred = new AfterCommit<>(order, action);
        TransactionSynchronizationManager.registerSynchronization(deferred);
        return deferred.result;
    }

    /** The application's own callbacks may be slow, or wait for a later message. */
    @Override
    public int getOrder() {
        return HIGHEST_PRECEDENCE;
    }

    /** The last callback before the commit. */
    @Override
    public void beforeCompletion() {
        if (!result.isDone()) {
            reserved = order.reserve();
        }
    }

    @Override
    public void savepoint(Object savepoint) {
        laterSavepoints.add(savepoint);
    }

    @Override
    public void savepointRollback(Object savepoint) {
        if (!laterSavepoints.contains(savepoint)) {
            afterCompletion(STATUS_ROLLED_BACK);
        }
    }

    /** Unlike afterCommit, this is called even if another callback throws, and for actions that such a callback adds. */
    @Override
    public void afterCompletion(int status) {
        transactionThread = null;
        SendOrder.Slot slot = Objects.requireNonNullElseGet(reserved, order::reserve);
        if (status == STATUS_COMMITTED && !result.isDone()) {
            start(slot);
            return;
        }
        slot.cancel();
        if (status == STATUS_ROLLED_BACK) {
            result.completeExceptionally(new CancellationException("The transaction was rolled back."));
        } else if (!result.isDone()) {
            String problem = "A message was not sent, because nobody knows whether its transaction has committed.";
            LOG.error(problem + " transaction=" + transactionName());
            result.completeExceptionally(new IllegalStateException(problem));
        }
    }

    private void start(SendOrder.Slot slot) {
        try {
            var _ = action.apply(slot).whenComplete((value, failure) -> {
                if (failure == null) {
                    result.complete(value);
                } else {
                    result.completeExceptionally(
                            failure instanceof CompletionException && failure.getCause() != null
                                    ? failure.getCause()
                                    : failure);
                }
            });
        } catch (RuntimeException e) {
            result.completeExceptionally(e);
            // Spring logs it.
            throw e;
        } finally {
            slot.cancel();
        }
    }

    /** Refuses a wait that would keep the transaction from ever committing. */
    private final class Result<V> extends CompletableFuture<V> {
        private void requireOutside() {
            if (!isDone() && Thread.currentThread().equals(transactionThread)) {
                throw new IllegalStateException(
                        "The message leaves after the commit, so its receipt cannot be awaited inside the transaction.");
            }
        }

        @Override
        public V join() {
            requireOutside();
            return super.join();
        }

        @Override
        public V get() throws InterruptedException, ExecutionException {
            requireOutside();
            return super.get();
        }

        @Override
        public V get(long timeout, TimeUnit unit) throws InterruptedException, ExecutionException, TimeoutException {
            requireOutside();
            return super.get(timeout, unit);
        }

        @Override
        public <U> CompletableFuture<U> newIncompleteFuture() {
            return new Result<>();
        }
    }
}

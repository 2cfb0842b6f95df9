// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.ledgers;

import io.keptlog.cluster.ledgers.StoredFrame.EntryPosition;
import io.keptlog.cluster.support.ClusterErrors;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.QuorumPolicy;
import java.lang.reflect.Proxy;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Consumer;
import java.util.logging.Level;
import org.apache.bookkeeper.client.BookKeeper;
import org.apache.bookkeeper.mledger.AsyncCallbacks.CloseCallback;
import org.apache.bookkeeper.mledger.AsyncCallbacks.DeleteLedgerCallback;
import org.apache.bookkeeper.mledger.AsyncCallbacks.ManagedLedgerInfoCallback;
import org.apache.bookkeeper.mledger.AsyncCallbacks.MarkDeleteCallback;
import org.apache.bookkeeper.mledger.AsyncCallbacks.OpenCursorCallback;
import org.apache.bookkeeper.mledger.AsyncCallbacks.OpenLedgerCallback;
import org.apache.bookkeeper.mledger.AsyncCallbacks.UpdatePropertiesCallback;
import org.apache.bookkeeper.mledger.ManagedCursor;
import org.apache.bookkeeper.mledger.ManagedLedgerConfig;
import org.apache.bookkeeper.mledger.ManagedLedgerException;
import org.apache.bookkeeper.mledger.ManagedLedgerFactoryConfig;
import org.apache.bookkeeper.mledger.ManagedLedgerInfo;
import org.apache.bookkeeper.mledger.Position;
import org.apache.bookkeeper.mledger.PositionFactory;
import org.apache.bookkeeper.mledger.impl.ManagedLedgerFactoryImpl;
import org.apache.bookkeeper.mledger.impl.ManagedLedgerImpl;
import org.apache.bookkeeper.mledger.proto.ManagedLedgerInfo.LedgerInfo;
import org.apache.pulsar.common.api.proto.CommandSubscribe.InitialPosition;
import org.apache.pulsar.metadata.api.extended.MetadataStoreExtended;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Pulsar's managed ledgers: a chain of ledgers under one name, with one writer. Left alone, the library would delete acknowledged entries that no
 * cursor holds back, and fail writes when it rolls to a ledger that cannot be created. The settings here turn both off: {@link LedgerRoller}
 * decides when to roll, and {@link #trim} is the only thing that deletes. Thread-safe; every wait has a deadline.
 */
final class ManagedLedgers {
    private static final Logger LOG = LoggerFactory.getLogger(ManagedLedgers.class);
    /** It warns of how the library uses OpenTelemetry, which is turned off here. A logger that nothing refers to would lose its level. */
    private static final java.util.logging.Logger TELEMETRY_USAGE =
            java.util.logging.Logger.getLogger("io.opentelemetry.usage");

    private static final String TRIM_CURSOR = "keptlog-trim";
    /** A limit that is never reached. */
    static final int UNLIMITED = Integer.MAX_VALUE;

    private final ManagedLedgerFactoryImpl factory;

    ManagedLedgers(MetadataStoreExtended metadata, BookKeeper bookKeeper) throws Exception {
        TELEMETRY_USAGE.setLevel(Level.SEVERE);
        var config = new ManagedLedgerFactoryConfig();
        // The library caches for active cursors only, and the logs have none. LedgerReader keeps the recent frames.
        config.setMaxCacheSize(0);
        // By default, it visits every managed ledger a hundred times a second to evict from that cache.
        config.setCacheEvictionIntervalMs(TimeUnit.MINUTES.toMillis(10));
        config.setNumManagedLedgerSchedulerThreads(2);
        factory = new LabellingFactory(metadata, bookKeeper, config);
    }

    static ManagedLedgerConfig config(QuorumPolicy policy, boolean createIfMissing) {
        var config = new ManagedLedgerConfig();
        config.setCreateIfMissing(createIfMissing);
        config.setMaxEntriesPerLedger(UNLIMITED);
        config.setMaxSizePerLedgerMb(UNLIMITED);
        config.setMaximumRolloverTime(36_500, TimeUnit.DAYS);
        retain(config, -1);
        config.setDigestType(LedgerClient.DIGEST);
        config.setPassword("");
        // Entries are frames, which the library must not parse.
        config.setPulsarMessageEntries(false);
        config.setMetadataOperationsTimeoutSeconds(10);
        config.setAddEntryTimeoutSeconds(10);
        config.setReadEntryTimeoutSeconds(10);
        setPolicy(config, policy);
        return config;
    }

    /** Takes effect with the next ledger. */
    static void setPolicy(ManagedLedgerConfig config, QuorumPolicy policy) {
        config.setEnsembleSize(policy.ensembleSize());
        config.setWriteQuorumSize(policy.writeQuorum());
        config.setAckQuorumSize(policy.ackQuorum());
    }

    /** The policy of the next ledger. */
    static QuorumPolicy policy(ManagedLedgerConfig config) {
        return new QuorumPolicy(config.getEnsembleSize(), config.getWriteQuorumSize(), config.getAckQuorumSize());
    }

    /**
     * @param limit −1 to keep everything, 0 to keep only what a cursor holds back
     */
    private static void retain(ManagedLedgerConfig config, int limit) {
        config.setRetentionTime(limit, TimeUnit.MILLISECONDS);
        config.setRetentionSizeInMB(limit);
    }

    /** Fences the former writer and recovers its last ledger. */
    ManagedLedgerImpl open(String name, ManagedLedgerConfig config, Deadline deadline)
            throws ExecutionException, TimeoutException {
        CompletableFuture<ManagedLedgerImpl> opened =
                call(OpenLedgerCallback.class, c -> factory.asyncOpen(name, config, c, null, null));
        try {
            return deadline.get(opened);
        } catch (TimeoutException e) {
            // The library would return this instance to the next caller, however old it is by then.
            var ignored = opened.thenCompose(late -> call(CloseCallback.class, c -> late.asyncClose(c, null)));
            throw e;
        }
    }

    /** The list of ledgers, without opening them; null if there is no managed ledger of this name. */
    @Nullable
    ManagedLedgerInfo info(String name, Deadline deadline) {
        try {
            return deadline.get(
                    call(ManagedLedgerInfoCallback.class, c -> factory.asyncGetManagedLedgerInfo(name, c, null)));
        } catch (ExecutionException | TimeoutException e) {
            if (isMissing(e.getCause())) {
                return null;
            }
            throw ClusterErrors.unavailable("The ledgers of " + name + " cannot be listed", e);
        }
    }

    /** Deletes a managed ledger with all its ledgers. Does nothing if it does not exist. */
    void delete(String name, Deadline deadline) {
        try {
            deadline.get(call(DeleteLedgerCallback.class, c -> factory.asyncDelete(name, c, null)));
        } catch (ExecutionException | TimeoutException e) {
            if (!isMissing(e.getCause())) {
                throw ClusterErrors.unavailable("The ledgers of " + name + " cannot be deleted", e);
            }
        }
    }

    static boolean isMissing(@Nullable Throwable cause) {
        return cause instanceof ManagedLedgerException.ManagedLedgerNotFoundException
                || cause instanceof ManagedLedgerException.MetadataNotFoundException;
    }

    /** Nothing depends on the success: the next owner recovers the last ledger, closed or not. */
    static void close(ManagedLedgerImpl ledger, Deadline deadline) {
        try {
            deadline.get(call(CloseCallback.class, c -> ledger.asyncClose(c, null)));
        } catch (ExecutionException | TimeoutException e) {
            LOG.info("{} was not closed; its next owner recovers it: {}", ledger.getName(), e.toString());
        }
    }

    /** Ledger → number of confirmed entries, oldest first, without empty ledgers. */
    static NavigableMap<Long, Long> entries(ManagedLedgerImpl ledger) {
        Position last = ledger.getLastConfirmedEntry();
        var entries = new TreeMap<Long, Long>();
        for (LedgerInfo info : ledger.getLedgersInfo().values()) {
            // The library counts the entries of a ledger when it closes it.
            long count = info.getLedgerId() == last.getLedgerId() && info.getEntries() == 0
                    ? last.getEntryId() + 1
                    : info.getEntries();
            if (count > 0) {
                entries.put(info.getLedgerId(), count);
            }
        }
        return entries;
    }

    /**
     * Deletes the ledgers that hold nothing after an entry. The library deletes what its retention settings and the slowest durable cursor both let go.
     * The settings keep everything except during a trim, and the cursor passes entries only here, so nothing else is ever deleted.
     *
     * @param properties are stored first, because the entries that say where the log ends may be deleted as well
     */
    static void trim(ManagedLedgerImpl ledger, EntryPosition last, Map<String, String> properties, Deadline deadline)
            throws ExecutionException, TimeoutException {
        deadline.get(setProperties(ledger, properties));
        ManagedCursor cursor = deadline.get(call(
                OpenCursorCallback.class, c -> ledger.asyncOpenCursor(TRIM_CURSOR, InitialPosition.Earliest, c, null)));
        Position through = PositionFactory.create(last.ledgerId(), last.entryId());
        try {
            deadline.get(call(MarkDeleteCallback.class, c -> cursor.asyncMarkDelete(through, c, null)));
        } catch (ExecutionException e) {
            // An earlier trim was not finished. The library moves a cursor from the end of a ledger to the start of the
            // next, and never back.
            if (cursor.getMarkDeletedPosition().compareTo(through) <= 0) {
                throw e;
            }
        }
        ManagedLedgerConfig config = ledger.getConfig();
        try {
            retain(config, 0);
            var trimmed = new CompletableFuture<Void>();
            ledger.trimConsumedLedgersInBackground(trimmed);
            deadline.get(trimmed);
        } finally {
            retain(config, -1);
        }
    }

    static CompletableFuture<Object> setProperties(ManagedLedgerImpl ledger, Map<String, String> properties) {
        return call(UpdatePropertiesCallback.class, c -> ledger.asyncSetProperties(properties, c, null));
    }

    void close() {
        try {
            factory.shutdown();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        } catch (ManagedLedgerException e) {
            LOG.info("The managed ledgers were not closed cleanly: {}", e.toString());
        }
    }

    /**
     * Turns one of the library's callbacks into a future. All of them have two methods, {@code …Complete(result, context)} or {@code
     * …Complete(context)}, and {@code …Failed(exception, context)}.
     *
     * @param operation starts the asynchronous operation with the callback
     */
    @SuppressWarnings("unchecked")
    private static <C, T> CompletableFuture<T> call(Class<C> callback, Consumer<C> operation) {
        var answer = new CompletableFuture<T>();
        Object proxy = Proxy.newProxyInstance(
                ManagedLedgers.class.getClassLoader(), new Class<?>[] {callback}, (self, method, arguments) -> {
                    if (method.getDeclaringClass() == Object.class) {
                        return method.invoke(answer, arguments);
                    }
                    if (arguments[0] instanceof ManagedLedgerException e) {
                        answer.completeExceptionally(e);
                    } else {
                        answer.complete((T) arguments[0]);
                    }
                    return null;
                });
        operation.accept(callback.cast(proxy));
        return answer;
    }
}

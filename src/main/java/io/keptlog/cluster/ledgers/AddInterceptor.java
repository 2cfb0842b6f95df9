// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.ledgers;

import io.netty.buffer.ByteBuf;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.bookkeeper.mledger.ManagedLedgerConfig;
import org.apache.bookkeeper.mledger.impl.ManagedLedgerImpl;
import org.apache.bookkeeper.mledger.intercept.ManagedLedgerInterceptor;
import org.jspecify.annotations.Nullable;

/**
 * A hook that the managed ledger calls on its own thread before each append. It refuses appends that were queued behind a failed one, so that no frame is
 * stored after a missing one. It also forces a rollover, by lowering the limit of entries for exactly one append.
 */
final class AddInterceptor implements ManagedLedgerInterceptor {
    private final ManagedLedgerConfig config;
    private final AtomicInteger generation = new AtomicInteger();
    private volatile boolean rollWanted;

    AddInterceptor(ManagedLedgerConfig config) {
        this.config = config;
    }

    int generation() {
        return generation.get();
    }

    /** Refuses the appends of a generation that have not reached a ledger yet. */
    void refuse(int failed) {
        generation.compareAndSet(failed, failed + 1);
    }

    /** Makes the next append the last one of its ledger. */
    void rollWithNextAppend() {
        rollWanted = true;
    }

    /** Ends the ledger now. No append may be in flight. */
    void roll(ManagedLedgerImpl ledger) {
        config.setMaxEntriesPerLedger(1);
        ledger.rollCurrentLedgerIfFull();
        config.setMaxEntriesPerLedger(ManagedLedgers.UNLIMITED);
    }

    @Override
    public void beforeAddEntry(AddEntryOperation operation, int numberOfMessages) {
        var append = (PendingAppend) operation.getCtx();
        if (append.generation != generation.get()) {
            throw new IllegalStateException("an earlier append has failed");
        }
        if (rollWanted) {
            rollWanted = false;
            config.setMaxEntriesPerLedger(1);
        }
    }

    @Override
    public @Nullable PayloadProcessorHandle processPayloadBeforeLedgerWrite(@Nullable Object context, ByteBuf data) {
        if (context instanceof PendingAppend append) {
            append.sent = true;
        }
        config.setMaxEntriesPerLedger(ManagedLedgers.UNLIMITED);
        return null;
    }

    @Override
    public void onManagedLedgerPropertiesInitialize(Map<String, String> properties) {}

    @Override
    public CompletableFuture<Void> onManagedLedgerLastLedgerInitialize(String name, LastEntryHandle last) {
        return CompletableFuture.completedFuture(null);
    }

    @Override
    public void onUpdateManagedLedgerInfo(Map<String, String> properties) {}
}

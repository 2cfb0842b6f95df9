// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage;

import io.keptlog.domain.Fault;
import io.keptlog.domain.catalog.CatalogChange;
import io.keptlog.domain.catalog.CatalogState;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** A catalog for tests that forgets everything with the process. Keeps the order and atomicity of the real one. */
public final class InMemoryCatalog implements Catalog {
    private volatile CatalogState state = CatalogState.EMPTY;
    private final List<CatalogChange> changes = new ArrayList<>();
    private final List<Fault> faults = new CopyOnWriteArrayList<>();
    private volatile @Nullable String damage;
    private volatile int catalogVersion = Integer.MAX_VALUE;

    /** Acts like a cluster that still has a broker from before events, or no longer. */
    public void upgrading(boolean value) {
        catalogVersion = value ? 0 : Integer.MAX_VALUE;
    }

    /** Acts like a cluster whose oldest broker knows no later format than this. */
    public void upgradingFrom(Format format) {
        catalogVersion = format.catalogVersion();
    }

    @Override
    public boolean uses(Format format) {
        return catalogVersion >= format.catalogVersion();
    }

    @Override
    public CatalogState state() {
        return state;
    }

    @Override
    public synchronized <C extends CatalogChange> C change(Function<CatalogState, C> decide, Runnable late) {
        C change = decide.apply(state);
        CatalogState next = state.apply(change);
        changes.add(change);
        state = next;
        return change;
    }

    /** Every change made so far, oldest first. */
    public synchronized List<CatalogChange> changes() {
        return List.copyOf(changes);
    }

    /** Makes {@link #faults} report this one. */
    public void report(Fault fault) {
        faults.add(fault);
    }

    public void damage(String what) {
        damage = what;
    }

    @Override
    public @Nullable String damage() {
        return damage;
    }

    @Override
    public List<Fault> faults() {
        return List.copyOf(faults);
    }

    @Override
    public void close() {}
}

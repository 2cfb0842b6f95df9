// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage;

import io.keptlog.domain.Fault;
import io.keptlog.domain.catalog.CatalogChange;
import io.keptlog.domain.catalog.CatalogState;
import java.util.List;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** Lets a single server's catalog, which always uses the newest format, answer like that of a cluster with older brokers. */
public final class UpgradingCatalog implements Catalog {
    private final Catalog stored;
    private volatile boolean upgrading;

    public UpgradingCatalog(Catalog stored) {
        this.stored = stored;
    }

    /** Acts like a cluster that still has a broker of the previous release, or no longer. */
    public void upgrading(boolean value) {
        upgrading = value;
    }

    @Override
    public boolean uses(Format format) {
        return !upgrading;
    }

    @Override
    public CatalogState state() {
        return stored.state();
    }

    @Override
    public <C extends CatalogChange> C change(Function<CatalogState, C> decide, Runnable late) {
        return stored.change(decide, late);
    }

    @Override
    public @Nullable String damage() {
        return stored.damage();
    }

    @Override
    public List<Fault> faults() {
        return stored.faults();
    }

    @Override
    public void close() {
        stored.close();
    }
}

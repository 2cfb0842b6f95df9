// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage;

import io.keptlog.domain.catalog.CatalogState;
import java.util.Optional;
import java.util.function.Supplier;

/**
 * Runs at a start, before the store opens and raises its format. If it refuses the start, the earlier release can still
 * open the data.
 */
@FunctionalInterface
public interface UpgradeCheck {
    /**
     * @param earlierCatalog reads the stored catalog. It is empty if the start raises no format
     * @throws io.keptlog.domain.KeptlogException INVALID_CONFIGURATION
     */
    void run(Supplier<Optional<CatalogState>> earlierCatalog);
}

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain.catalog;

import io.keptlog.domain.Deadline;
import java.time.Duration;
import java.util.function.Consumer;

/**
 * Lets requests rely on this broker's copy of the catalog and of the signing key. A request begins only while the
 * broker trusts its copy, and a change is answered only when no broker trusts an older one. Thread-safe.
 */
public interface CatalogLease {
    /** The revision of a catalog that has no copies, or of a caller that does not tell its revision. */
    long NO_REVISION = 0;

    /** A single node's copy is the catalog itself. */
    CatalogLease OF_ONE_NODE = new CatalogLease() {
        @Override
        public long require(Duration patience) {
            return NO_REVISION;
        }

        @Override
        public void awaitBrokers() {}
    };

    /** How long a request waits for a broker to refresh its copy. */
    Duration PATIENCE = Duration.ofSeconds(8);

    /**
     * Returns when this broker has every change that any broker has answered. It usually only reads the clocks.
     *
     * @return the revision of the catalog, which grows with each change
     * @throws io.keptlog.domain.KeptlogException QUORUM_UNAVAILABLE if the copy could not be refreshed in time
     */
    long require(Duration patience);

    default long require() {
        return require(PATIENCE);
    }

    /** Returns when every broker has the changes that this broker knows, or no longer trusts its copy. Never throws. */
    void awaitBrokers();

    /** Sets a step that this broker runs when it has another broker's change, and before it tells that broker so. */
    default void beforeConfirming(Consumer<Deadline> step) {}
}

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service;

import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.storage.Catalog;
import io.keptlog.storage.Format;

/**
 * Keeps what a stored format adds out of a cluster until all of its brokers can read it. On one node the gate is always open, and it never closes
 * again. Thread-safe.
 */
public final class FormatGate {
    private static final int RETRY_SECONDS = 5;

    private final Catalog catalog;

    public FormatGate(Catalog catalog) {
        this.catalog = catalog;
    }

    public boolean isOpen(Format needed) {
        return catalog.uses(needed);
    }

    /**
     * @param feature a plural that starts the error's reason, such as "Priorities"
     * @throws KeptlogException UPGRADE_IN_PROGRESS
     */
    public void require(Format needed, String feature) {
        if (!isOpen(needed)) {
            throw KeptlogException.retryable(
                    ErrorCode.UPGRADE_IN_PROGRESS,
                    feature + " are not available until every broker of the cluster is upgraded. Nothing was changed.",
                    RETRY_SECONDS);
        }
    }
}

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.log.recovery;

import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.catalog.CatalogState.Tombstone;
import java.util.List;

/**
 * The partitions that exist according to the catalog.
 *
 * @param removals deleted partitions whose files may still be there
 * @param complete false when the catalog is damaged. Then a directory that it does not name may belong to a lost record, and is left alone
 */
public record CatalogView(List<PartitionSpec> specs, List<Tombstone> removals, boolean complete) {
    public CatalogView {
        specs = List.copyOf(specs);
        removals = List.copyOf(removals);
    }
}

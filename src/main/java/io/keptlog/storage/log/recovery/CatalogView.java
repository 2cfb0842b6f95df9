// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.log.recovery;

import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.catalog.CatalogState.Tombstone;
import java.util.List;

/**
 * The partitions that exist according to the catalog.
 *
 * @param removals deleted partitions whose files may still be there
 * @param complete false when the catalog is damaged. Recovery then leaves unknown directories alone, because the
 *     catalog may have lost their records
 */
public record CatalogView(List<PartitionSpec> specs, List<Tombstone> removals, boolean complete) {
    public CatalogView {
        specs = List.copyOf(specs);
        removals = List.copyOf(removals);
    }
}

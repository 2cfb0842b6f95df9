// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.metadata;

import java.util.List;

/** A broker's copy of values that all brokers share in the metadata store. */
public interface LocalCopy {
    /**
     * Reads the values if they have changed. The copy then has every change that was made before this broker's last
     * sync with ZooKeeper. Only one thread may call this.
     */
    void refreshIfChanged();

    /** Returns the store's version of each value in the copy. Brokers compare these lists, so their order must not change. */
    List<Long> versions();
}

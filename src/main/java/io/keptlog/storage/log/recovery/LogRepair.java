// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.log.recovery;

import io.keptlog.domain.PartitionSpec;
import java.io.IOException;

/** Repairs, during a start, the logs whose repair needs no decision of an operator. Thread-safe. */
public interface LogRepair {
    LogRepair NONE = spec -> false;

    /** Completes a repair that a crash has interrupted. It is called before each log is recovered. */
    default void finish(PartitionSpec spec) throws IOException {}

    /** Is called for each damaged log. Returns whether it has repaired the log, which must then be recovered again. */
    boolean repair(PartitionSpec spec) throws IOException;
}

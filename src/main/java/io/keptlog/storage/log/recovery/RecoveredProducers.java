// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.log.recovery;

import io.keptlog.storage.producer.ProducerStates;

/**
 * The state of a log's producers after recovery.
 *
 * @param seen whether any frame of the log carries a producer, or may
 * @param forgotten whether some producers were known only to a snapshot that could not be used, because their frames are deleted
 * @param snapshotEnd end offset of the snapshot on disk that was used, −1 when none was
 */
public record RecoveredProducers(ProducerStates states, boolean seen, boolean forgotten, long snapshotEnd) {
    /** No producer has written. */
    public static RecoveredProducers none() {
        return new RecoveredProducers(new ProducerStates(), false, false, -1);
    }
}

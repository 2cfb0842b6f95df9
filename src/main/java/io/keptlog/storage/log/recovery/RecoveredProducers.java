// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.log.recovery;

import io.keptlog.storage.producer.ProducerStates;

/**
 * The state with which a log detects duplicate sends, as recovery has restored it.
 *
 * @param seen whether any frame of the log affects this state, or might
 * @param forgotten whether a part of the state is lost, because its frames were deleted and the snapshot was unusable
 * @param snapshotEnd the end offset of the snapshot that was used, or −1 if none was
 */
public record RecoveredProducers(ProducerStates states, boolean seen, boolean forgotten, long snapshotEnd) {
    /** Returns the state of a log that has no frames for which duplicates are detected. */
    public static RecoveredProducers none() {
        return new RecoveredProducers(new ProducerStates(), false, false, -1);
    }
}

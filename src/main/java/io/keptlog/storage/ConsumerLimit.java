// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage;

import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;

/**
 * How many consumers can have an offset in one partition. Every user who may read a partition can store offsets under any number of names, so
 * this leaves space for others. Offsets beyond the limit, from an earlier version or a higher setting, are kept and can be changed.
 */
public record ConsumerLimit(int perPartition) {
    public static final int DEFAULT_PER_PARTITION = 10_000;
    public static final ConsumerLimit DEFAULT = new ConsumerLimit(DEFAULT_PER_PARTITION);

    /**
     * @param consumers how many have an offset in the partition
     * @throws KeptlogException TOO_MANY_CONSUMER_OFFSETS
     */
    public void requireRoomForAnother(int consumers) {
        if (consumers >= perPartition) {
            throw new KeptlogException(
                    ErrorCode.TOO_MANY_CONSUMER_OFFSETS,
                    "A partition keeps the offsets of at most " + perPartition
                            + " consumers; delete some, or raise keptlog.max-consumers-per-partition.",
                    "consumer_id");
        }
    }
}

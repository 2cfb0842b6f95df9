// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage;

import io.keptlog.domain.PartitionRef;
import java.util.function.ToIntBiFunction;

/**
 * Tells which broker would own a partition, among the brokers of one moment.
 *
 * @param owner gets the partition and its incarnation, and returns a broker's number, which is less than {@code brokers}
 */
public record Placement(int brokers, ToIntBiFunction<PartitionRef, Long> owner) {
    public static final Placement ONE_SERVER = new Placement(1, (partition, incarnation) -> 0);
}

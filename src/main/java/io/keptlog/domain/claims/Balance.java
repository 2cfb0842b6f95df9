// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain.claims;

/**
 * What has become of the jobs that a group was given since it was last reset. The other components add up to
 * {@code given}.
 *
 * @param skipped by an operator, or by the option {@code on_dead_letter}
 * @param discarded by a purge, or in their dead letter queue
 * @param handedOver another group has them, or has decided about them
 * @param lost including the losses that were cleared
 */
public record Balance(long given, long done, long skipped, long discarded, long handedOver, long lost, long open) {
    public static final Balance NONE = new Balance(0, 0, 0, 0, 0, 0, 0);

    public Balance plus(Balance other) {
        return new Balance(
                given + other.given,
                done + other.done,
                skipped + other.skipped,
                discarded + other.discarded,
                handedOver + other.handedOver,
                lost + other.lost,
                open + other.open);
    }
}

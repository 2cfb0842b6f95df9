// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.bookies;

/**
 * How the copies of an entry are spread over racks.
 *
 * @param minRacksPerWriteQuorum the number of racks; a smaller write quorum needs only as many as it has bookies
 * @param enforced whether to refuse a new ledger that cannot be spread like this. Otherwise, it is spread as well as possible
 */
public record RackPolicy(int minRacksPerWriteQuorum, boolean enforced) {
    public static final RackPolicy DEFAULT = new RackPolicy(2, false);

    public RackPolicy {
        if (minRacksPerWriteQuorum < 1 || minRacksPerWriteQuorum > 100) {
            throw new IllegalArgumentException(
                    "min-racks-per-write-quorum must be from 1 to 100, but is " + minRacksPerWriteQuorum);
        }
    }
}

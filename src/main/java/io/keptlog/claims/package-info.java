// SPDX-License-Identifier: Apache-2.0
/**
 * Claims: a group hands out the messages of a partition on leases. This runs where the partition is written, the same
 * on one node and in a cluster.
 *
 * <p>{@link io.keptlog.claims.PartitionClaims} passes each call to the class that carries it out. Those classes use the
 * packages {@code history}, {@code steps}, {@code rules}, {@code search} and {@code state}, each of which knows only
 * the ones after it in this list.
 *
 * <p>Nothing here knows HTTP. Claims and the calls of SQS both arrive through {@code service.groups}. For a new job
 * state, begin at {@link io.keptlog.claims.search.JobStates}.
 */
@NullMarked
package io.keptlog.claims;

import org.jspecify.annotations.NullMarked;

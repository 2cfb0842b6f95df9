// SPDX-License-Identifier: Apache-2.0
/** Which broker owns a partition: locks and leases, balancing, hand-over, and routing calls to the owner. */
@NullMarked
package io.keptlog.cluster.ownership;

import org.jspecify.annotations.NullMarked;

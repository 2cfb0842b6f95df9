// SPDX-License-Identifier: Apache-2.0
/** The copies of entries: finds missing ones, restores them, and reports on them to administrators. */
@NullMarked
package io.keptlog.cluster.replication;

import org.jspecify.annotations.NullMarked;

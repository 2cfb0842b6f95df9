// SPDX-License-Identifier: Apache-2.0
/** What the cluster keeps in ZooKeeper for all brokers: the catalog, recovery reports and shared secrets. */
@NullMarked
package io.keptlog.cluster.metadata;

import org.jspecify.annotations.NullMarked;

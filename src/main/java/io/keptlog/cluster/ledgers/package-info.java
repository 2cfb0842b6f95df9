// SPDX-License-Identifier: Apache-2.0
/** The messages and consumer offsets of a partition in ledgers: opening, appending, rolling, reading and trimming. */
@NullMarked
package io.keptlog.cluster.ledgers;

import org.jspecify.annotations.NullMarked;

// SPDX-License-Identifier: Apache-2.0
/** The bookies as a broker sees them: which are available, their racks, how fast they answer, and whether they sync. */
@NullMarked
package io.keptlog.cluster.bookies;

import org.jspecify.annotations.NullMarked;

// SPDX-License-Identifier: Apache-2.0
/** Finds threads that stand still, and ends a process that cannot recover. */
@NullMarked
package io.keptlog.watchdog;

import org.jspecify.annotations.NullMarked;

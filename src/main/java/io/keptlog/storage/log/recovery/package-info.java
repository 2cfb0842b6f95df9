// SPDX-License-Identifier: Apache-2.0
/**
 * Turns the files that a stop or a crash left into logs that can be opened.
 *
 * <p>{@link io.keptlog.storage.log.recovery.LogLoader} finds all partitions, and {@link io.keptlog.storage.log.recovery.LogRecovery}
 * recovers one: {@link io.keptlog.storage.log.recovery.TailCheck} finds its end, {@link io.keptlog.storage.log.recovery.TailVerdict} decides
 * whether that is torn or damaged, and {@link io.keptlog.storage.log.recovery.TailTruncation} cuts a torn one.
 */
@NullMarked
package io.keptlog.storage.log.recovery;

import org.jspecify.annotations.NullMarked;

// SPDX-License-Identifier: Apache-2.0
/**
 * The messages of waiting jobs that were carried out of a partition before retention deleted their segments (docs/adr/0200). They lie in an ordinary log
 * beside the partition, which either store writes, checks and archives like any other.
 *
 * <p>{@link io.keptlog.storage.carry.CarryLog} finds a message by its first offset, {@link io.keptlog.storage.carry.CarryWriter} adds and drops messages,
 * and {@link io.keptlog.storage.carry.BatchDirectory} describes the bytes.
 */
@NullMarked
package io.keptlog.storage.carry;

import org.jspecify.annotations.NullMarked;

// SPDX-License-Identifier: Apache-2.0
/**
 * The open partition logs of one node: segment files that are appended to by position and read through mappings.
 *
 * <p>{@link io.keptlog.storage.log.LogManager} opens and closes all logs. {@link io.keptlog.storage.log.SegmentedLog} is one of them:
 * {@link io.keptlog.storage.log.LogAppender} writes to it and puts it on stable storage, {@link io.keptlog.storage.log.LogReader} reads
 * from it. The package {@code format} has the files of a partition, and {@code recovery} examines them at startup.
 */
@NullMarked
package io.keptlog.storage.log;

import org.jspecify.annotations.NullMarked;

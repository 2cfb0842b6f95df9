// SPDX-License-Identifier: Apache-2.0
/**
 * The files of a partition: their names, their bytes, and how to read and write them. Knows nothing of an open log.
 *
 * <pre>
 * streams/{stream}/topics/{topic}/partitions/{partition}/
 *   {20-digit base offset}.log        a segment: header, frames, then zeros
 *   {20-digit base offset}.index      sparse offset index of a sealed segment; rebuilt when it is missing or wrong
 *   checkpoint, epochs, producers, …  small files with a checksum, see {@link io.keptlog.storage.log.format.PartitionPaths}
 * </pre>
 */
@NullMarked
package io.keptlog.storage.log.format;

import org.jspecify.annotations.NullMarked;

// SPDX-License-Identifier: Apache-2.0
/**
 * The results of jobs that are done (docs/adr/0310). They lie in an ordinary log beside the partition, which either store writes, checks and archives like
 * any other. {@link io.keptlog.storage.results.ResultLog} describes the tree in that log.
 */
@NullMarked
package io.keptlog.storage.results;

import org.jspecify.annotations.NullMarked;

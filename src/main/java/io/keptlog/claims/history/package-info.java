// SPDX-License-Identifier: Apache-2.0
/**
 * The history and the results of jobs.
 * {@link io.keptlog.claims.history.HistoryCalls} answers lookups and lists the finished jobs,
 * and {@link io.keptlog.claims.history.ResultStore} moves their results to the result log and finds them there.
 */
@NullMarked
package io.keptlog.claims.history;

import org.jspecify.annotations.NullMarked;

// SPDX-License-Identifier: Apache-2.0
/**
 * Finds the unfinished jobs that an operator has chosen, and derives the state and the cause of the wait that users
 * see. Nothing here changes a job.
 */
@NullMarked
package io.keptlog.claims.search;

import org.jspecify.annotations.NullMarked;

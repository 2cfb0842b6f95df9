// SPDX-License-Identifier: Apache-2.0
/**
 * The rules by which jobs are taken in, handed out and ended. {@link io.keptlog.claims.rules.ClaimMachine} and its
 * parts do no I/O, and express each decision as {@link io.keptlog.claims.state.Change}s.
 */
@NullMarked
package io.keptlog.claims.rules;

import org.jspecify.annotations.NullMarked;

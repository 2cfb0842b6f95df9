// SPDX-License-Identifier: Apache-2.0
/**
 * The state of one group's jobs in one partition, and its stored form. No class here does I/O or takes a lock.
 *
 * <p>{@link io.keptlog.claims.state.ClaimState} applies each {@link io.keptlog.claims.state.Change} at once, and again
 * in a replay. Its {@link io.keptlog.claims.state.Window} has every unfinished job, whatever it waits for, in the
 * packed pages of {@link io.keptlog.claims.state.JobPages}. {@link io.keptlog.claims.state.Phase} names the states of a
 * job, and lists their transitions.
 */
@NullMarked
package io.keptlog.claims.state;

import org.jspecify.annotations.NullMarked;

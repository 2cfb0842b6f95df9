// SPDX-License-Identifier: Apache-2.0
/**
 * Claims: a group hands out the messages of a partition on leases. This runs where the partition is written, the same
 * on one node and in a cluster.
 *
 * <p>{@link io.keptlog.claims.ClaimMachine} has the rules and does no I/O. It expresses each decision as {@link
 * io.keptlog.claims.Change}s, which {@link io.keptlog.claims.ClaimState} applies at once and again in a replay. Its
 * {@link io.keptlog.claims.Window} has every unfinished job, whatever it waits for, in the packed pages of {@link
 * io.keptlog.claims.JobPages}. {@link io.keptlog.claims.Phase} names the states of a job, and lists their transitions.
 *
 * <p>{@link io.keptlog.claims.PartitionClaims} passes each call to the class that carries it out, in steps under the
 * lock of {@link io.keptlog.claims.StepExecutor}. {@link io.keptlog.claims.JobFetcher} reads the log for the machine,
 * and {@link io.keptlog.claims.PersistentMachine} stores its changes in a {@link io.keptlog.storage.ClaimLog}.
 *
 * <p>Nothing here knows HTTP. Claims and the calls of SQS both arrive through {@code service.groups}. For a new job
 * state, begin at {@link io.keptlog.claims.JobStates}.
 */
@NullMarked
package io.keptlog.claims;

import org.jspecify.annotations.NullMarked;

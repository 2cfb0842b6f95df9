// SPDX-License-Identifier: Apache-2.0
/**
 * Runs the rules in steps, under the lock of {@link io.keptlog.claims.steps.StepExecutor}, and connects them to the
 * rest of the server. {@link io.keptlog.claims.steps.JobFetcher} reads the log for the machine, and {@link
 * io.keptlog.claims.steps.PersistentMachine} stores its changes in a {@link io.keptlog.storage.ClaimLog}. The services
 * implement {@link io.keptlog.claims.steps.GroupActions}.
 */
@NullMarked
package io.keptlog.claims.steps;

import org.jspecify.annotations.NullMarked;

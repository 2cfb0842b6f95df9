// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client.tasks;

/**
 * Sees each job in its sender's thread before it is stored, and can change its headers. It does not see the jobs of
 * schedules. If it throws, the send throws that exception and stores none of its jobs.
 */
@FunctionalInterface
public interface SendHook {
    void beforeSend(OutgoingJob job);
}

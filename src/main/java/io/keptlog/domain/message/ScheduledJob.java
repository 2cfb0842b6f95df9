// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain.message;

/**
 * The last job that a schedule has stored in a partition. Retention may have deleted its message.
 *
 * @param epoch the log's epoch when the job was written
 */
public record ScheduledJob(ScheduleStamp stamp, long offset, long epoch) {}

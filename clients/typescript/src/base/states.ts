// SPDX-License-Identifier: Apache-2.0

export const OPEN_STATES = ["scheduled", "ready", "held", "running", "retrying"] as const;

/**
 * A job is `scheduled` until its time, and then `ready`, or `held` behind a failed job of its key or the other jobs of
 * its batch. After `running`, it is `done`, `retrying` or `dead`. A job that is cancelled, expires or gives way to another
 * ends as `skipped`. The other states come from operators and faults.
 */
export type JobState =
  (typeof OPEN_STATES)[number] | "done" | "dead" | "skipped" | "discarded" | "handed_over" | "lost" | "finished";

/** Why the server has skipped a job: another job of its name runs instead, or it had not begun in time. */
export type SkipReason = "gave_way" | "expired";

// SPDX-License-Identifier: Apache-2.0
import type { RunningJob } from "./task.js";
import { JobContext } from "./worker/context.js";

/** The job of the handler, hook or `onDead` that has led to this call. It is undefined anywhere else. */
export function currentJob(): RunningJob | undefined {
  return JobContext.job;
}

/** The fields that name the current job in a line of a log, as in `pino({ mixin: logFields })`. Outside a job, it has none. */
export function logFields(): { keptlog_job?: string; keptlog_task?: string } {
  const job = currentJob();
  return job === undefined ? {} : { keptlog_job: job.id, keptlog_task: job.task };
}

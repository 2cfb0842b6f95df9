// SPDX-License-Identifier: Apache-2.0
import { JobContext } from "../remote/job-context.js";
import type { RunningJob } from "./handler.js";

/** The job of the handler, hook or `onDead` that has led to this call. It is undefined anywhere else. */
export function currentJob(): RunningJob | undefined {
  return JobContext.job as RunningJob | undefined;
}

/** The fields that name the current job in a line of a log, as in `pino({ mixin: logFields })`. Outside a job, it has none. */
export function logFields(): { keptlog_job?: string; keptlog_task?: string } {
  const job = currentJob();
  return job === undefined ? {} : { keptlog_job: job.id, keptlog_task: job.task };
}

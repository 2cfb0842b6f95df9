// SPDX-License-Identifier: Apache-2.0
export type { Duration, Time } from "./base/duration.js";
export {
  InvalidInput,
  JobFailed,
  JobNotFound,
  KeptlogError,
  Reject,
  RequestFailed,
  ResultGone,
  Retry,
  SendUnconfirmed,
  Snooze,
  TimeoutError,
} from "./base/errors.js";
export type { AsJson } from "./base/json.js";
export type { JobState, SkipReason } from "./base/states.js";
export type { JobStatus } from "./base/status.js";
export type { Logger } from "./http/log.js";
export type { Counts, JobSelection, ListOptions, PauseOptions, TaskCounts, WorkerStatus } from "./jobs/admin.js";
export type { Batch } from "./jobs/batch.js";
export type { Job, ResultOptions, SentJob } from "./jobs/job.js";
export type { Queryable, TransactionClient, TransactionOptions } from "./outbox/database.js";
export type { OutboxHealth } from "./outbox/health.js";
export { Outbox } from "./outbox/outbox.js";
export { Queue } from "./queue.js";
export { Client, type ClientOptions } from "./remote/client.js";
export { currentJob, logFields } from "./tasks/current-job.js";
export type { QueueOptions } from "./tasks/declared-queue.js";
export type { AroundHook, Handler, OutgoingJob, RunningJob, SendHook } from "./tasks/handler.js";
export type { NamedJob, NamedOptions } from "./tasks/named-job.js";
export type { PreparedJob, SendOptions } from "./tasks/prepared-job.js";
export type { ScheduleOptions, ScheduleStatus } from "./tasks/schedule.js";
export type { SendManyOptions, SentJobs } from "./tasks/send-many.js";
export type { Task, TaskOptions } from "./tasks/task.js";
export { work, type WorkOptions } from "./worker/work.js";

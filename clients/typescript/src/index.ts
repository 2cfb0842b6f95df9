// SPDX-License-Identifier: Apache-2.0
export type { Counts, JobSelection, ListOptions, PauseOptions, TaskCounts, WorkerStatus } from "./admin.js";
export type { Batch } from "./batch.js";
export { Client, type ClientOptions } from "./client.js";
export { currentJob, logFields } from "./current-job.js";
export type { Duration, Time } from "./duration.js";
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
} from "./errors.js";
export type { Logger } from "./http/log.js";
export type { Job, ResultOptions } from "./job.js";
export type { AsJson } from "./json.js";
export type { NamedJob, NamedOptions } from "./named-job.js";
export type { Queryable, TransactionClient } from "./outbox/database.js";
export { Outbox, type OutboxHealth } from "./outbox/outbox.js";
export type { OutgoingJob, PreparedJob, SendHook, SendOptions, TransactionOptions } from "./prepared-job.js";
export { Queue, type QueueOptions } from "./queue.js";
export type { ScheduleOptions, ScheduleStatus } from "./schedule.js";
export type { SendManyOptions, SentJobs } from "./send-many.js";
export type { SentJob } from "./send.js";
export type { JobState, JobStatus, SkipReason } from "./status.js";
export type { AroundHook, Handler, RunningJob, Task, TaskOptions } from "./task.js";
export { work, type WorkOptions } from "./work.js";

// SPDX-License-Identifier: Apache-2.0
export { Client, type ClientOptions } from "./client.js";
export type { Duration } from "./duration.js";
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
export type { Job, JobState, JobStatus, ResultOptions } from "./job.js";
export type { AsJson } from "./json.js";
export { Queue, type QueueOptions } from "./queue.js";
export type { ScheduleOptions } from "./schedule.js";
export type { SendOptions, SentJob } from "./send.js";
export type { AroundHook, Handler, RunningJob, Task, TaskOptions } from "./task.js";
export { work, type WorkOptions } from "./work.js";

// SPDX-License-Identifier: Apache-2.0
import { JobFailed, KeptlogError, ResultGone } from "./errors.js";
import { roundingIn, withDigits } from "./json.js";
import { type JobState, OPEN_STATES, type SkipReason } from "./states.js";
import { NO_ID, payloadOf, textOf, type WireJob } from "./wire.js";

/** A job at one moment. Members that do not apply are undefined. */
export interface JobStatus<Result = unknown> {
  id: string;
  state: JobState;
  /** Whether the job will not run again by itself, so that `result` does not wait. */
  ended: boolean;
  task: string | undefined;
  input: unknown;
  key: string | undefined;
  /** How many tries have begun. It is 0 if the server no longer knows. */
  deliveryCount: number;
  /** The newest value that a running job has reported. */
  progress: unknown;
  /** Whether a running job has been cancelled. It is `skipped` once its handler has stopped. */
  cancelled: boolean;
  /** It is undefined for a job that somebody has cancelled or skipped. */
  skipReason: SkipReason | undefined;
  /** The id of the job that runs instead of one that has given way, while the server knows it. */
  gaveWayTo: string | undefined;
  /** The last job of a batch counts the other jobs here. */
  batch: { total: number; done: number; failed: number; open: number } | undefined;
  /** The result of a job that is done, unless `resultGone` is true. */
  result: Result | undefined;
  /** Whether the job has finished, but its result has expired, was lost or could not be kept. */
  resultGone: boolean;
  /** Why the result could not be kept, for example because it is not JSON. */
  resultError: string | undefined;
  /** Why the last try has failed. */
  reason: string | undefined;
  /** The last ten failed tries, newest first. The `detail` of a thrown error is its stack. */
  failures: { time: Date; reason: string | undefined; detail: string | undefined }[];
  sentAt: Date | undefined;
  /** The time at which a scheduled or retrying job becomes due. */
  dueAt: Date | undefined;
  startedAt: Date | undefined;
  endedAt: Date | undefined;
}

/** @internal */
export function hasEnded({ state }: WireJob): boolean {
  return !(OPEN_STATES as readonly string[]).includes(state);
}

/** @internal */
export function statusOf<Result>(job: WireJob, id = job.message_id ?? NO_ID): JobStatus<Result> {
  const { batch } = job;
  return {
    id,
    state: job.state,
    ended: hasEnded(job),
    task: job.task,
    input: withDigits(payloadOf(job)),
    key: textOf(job.key),
    deliveryCount: job.delivery_count ?? 0,
    progress: withDigits(job.progress),
    cancelled: job.cancelled ?? false,
    skipReason: job.skip_reason,
    gaveWayTo: job.gave_way_to_id,
    batch: batch && { total: batch.total, done: batch.done, failed: batch.failed, open: batch.open },
    result: withDigits(job.result) as Result | undefined,
    resultGone: isResultGone(job),
    resultError: job.result_error,
    reason: job.reason,
    failures: (job.failures ?? []).map(({ time, reason, detail }) => ({
      time: new Date(time),
      reason: reason ?? undefined,
      detail,
    })),
    sentAt: dateOf(job.time),
    dueAt: dateOf(job.due),
    startedAt: dateOf(job.started),
    endedAt: dateOf(job.ended),
  };
}

/** @internal Returns the error for a job that has ended without being done. */
export function failureOf(job: WireJob, id = job.message_id ?? NO_ID): JobFailed | undefined {
  const { state, skip_reason: skipReason } = job;
  if (state === "done" || isOutcomeForgotten(job)) return undefined;
  const why = { gave_way: "It gave way to another job of its name.", expired: "It expired before it began." };
  return new JobFailed(id, state, (skipReason && why[skipReason]) ?? job.reason, skipReason);
}

/** @internal Returns the result of a job that has ended, or throws why it has none. */
export function resultOf(job: WireJob, id = job.message_id ?? NO_ID): unknown {
  if (job.result_error !== undefined) {
    throw new ResultGone(`The job ${id} is done, but its result could not be kept. ${job.result_error}`);
  }
  if (isResultGone(job)) throw new ResultGone(`The job ${id} has finished, but its result is no longer kept.`);
  const failure = failureOf(job, id);
  if (failure !== undefined) throw failure;
  const rounding = roundingIn(job.result);
  if (rounding !== undefined) throw new KeptlogError(`The job ${id} is done, but its result ${rounding}`);
  return job.result;
}

function isResultGone(job: WireJob): boolean {
  return job.result_gone === true || job.result_error !== undefined || isOutcomeForgotten(job);
}

/** The outcome of a job that gave way is that of its survivor, which the server knows only for a while. */
function isOutcomeForgotten(job: WireJob): boolean {
  return job.state === "finished" || (job.skip_reason === "gave_way" && job.gave_way_to_id === undefined);
}

/** @internal */
export function dateOf(time: string | null | undefined): Date | undefined {
  return time ? new Date(time) : undefined;
}
